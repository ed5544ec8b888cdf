/* Starts a VM as a container that runs `triton vmm`. */
#ifndef NODE_VM_H
#define NODE_VM_H

#include "model/vm.h"
#include "node/node.h"

struct str vm_accelerator(void); /* of this machine, as node_accelerator() */

/* As fetch_images(), for qemu's image. */
int vm_fetch(struct node_role *n, struct view_txn *t, struct err *e);

/* After spec_make(): qemu's image becomes the root, and the container's own a mount. */
int vm_spec(struct node_role *n, struct view_txn *t, struct arena *a, const struct container *c,
            struct runtime_spec *s, struct err *e);

/* Adds the layers of qemu that this node's VMs last started with. Their image may be gone. */
int vm_pinned_layers(struct node_role *n, struct arena *a, struct strs *layers, struct err *e);

/* Once the namespace has its links. */
int vm_attach(const struct container *c, const struct runtime_spec *s, int netns, struct err *e);

#endif
