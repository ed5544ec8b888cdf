/* The account's fabric: VLANs, and creating and deleting the networks in them. */
#ifndef CLOUD_FABRICS_H
#define CLOUD_FABRICS_H

#include "cloud/machine.h"
#include "model/fabric.h"

int cloud_vlan_of(struct req *r, struct fabric_vlan *out, struct err *e); /* the path's {vlan} */
int cloud_network_of(struct req *r, struct network *out, struct err *e);  /* its {id}, in that */
int cloud_network_reply(struct req *r, int status, const struct network *n, struct err *e);

endpoint_fn cloud_vlan_list, cloud_vlan_get, cloud_vlan_put, cloud_vlan_delete;
endpoint_fn cloud_network_create, cloud_network_delete, cloud_network_ip_update;

#endif
