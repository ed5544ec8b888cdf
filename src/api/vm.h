/* Creating a VM. */
#ifndef API_VM_H
#define API_VM_H

#include "api/api.h"
#include "model/vm.h"

/* Before create_plan(). Refuses the options that a VM cannot have, rewrites the request and the
 * image's configuration to run the VMM on a suitable node, and fills in c->vm. */
int vm_plan(struct req *r, struct view_txn *t, struct create_request *q, struct image *image,
            struct container *c, struct err *e);

struct str vm_disk_id_new(struct arena *a);

#endif
