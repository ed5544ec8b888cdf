/* What only virtual machines have in CloudAPI: disks and VNC. */
#ifndef CLOUD_VM_H
#define CLOUD_VM_H

#include "api/vm.h"
#include "cloud/machine.h"

/* For CreateMachine: sets the runtime and the disks, by the image and the parameters. */
int cloud_vm_request(struct params *p, const struct image *image, struct create_request *q,
                     struct err *e);

endpoint_fn cloud_disk_list, cloud_disk_get, cloud_disk_add, cloud_disk_resize, cloud_disk_delete;
endpoint_fn cloud_vnc;

#endif
