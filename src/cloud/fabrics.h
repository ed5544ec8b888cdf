/* The account's fabric, with its VLANs and their networks, and the public networks. */
#ifndef CLOUD_FABRICS_H
#define CLOUD_FABRICS_H

#include "cloud/machine.h"
#include "model/network/fabric.h"
#include "model/network/pool.h"

/* Address pools are the public networks. An account sees those that admit it. */
int cloud_pools_read(struct req *r, struct pools *out, struct err *e);
const struct pool *cloud_pool_pick(const struct pools *all, struct str id); /* or NULL */

int cloud_vlan_of(struct req *r, struct fabric_vlan *out, struct err *e); /* the path's {vlan} */
int cloud_network_of(struct req *r, struct network *out, struct err *e);  /* its {id}, in that */
int cloud_network_reply(struct req *r, int status, const struct network *n, struct err *e);

endpoint_fn cloud_vlan_list, cloud_vlan_get, cloud_vlan_put, cloud_vlan_delete;
endpoint_fn cloud_network_create, cloud_network_delete, cloud_network_ip_update;

#endif
