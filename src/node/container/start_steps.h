/* What a container's start needs beyond its spec and its networks: files, secrets, and for a VM its
 * emulator. */
#ifndef NODE_START_STEPS_H
#define NODE_START_STEPS_H

#include "model/container/vm.h"
#include "node/node.h"

/* --- initial_files.c --- */

/* The last thing to ask before a start, with the image here. 0: nothing is missing; 1: a worker
 * runs, and the scan comes again when it ends; -1. After 0 or -1 the next call begins anew. */
int initial_files_unpack(struct local *l, struct view_txn *t, struct err *e);

/* --- own_egress.c --- */

/* Gives the door and the scheduled backups the node's proxy and trusted CAs. */
void own_egress_add(const struct node_role *n, struct arena *a, const struct container *c,
                    struct runtime_spec *s);

/* --- secrets.c --- */

/* For spec_make(): without their bytes. */
void secret_mounts_add(struct arena *a, const struct container *c, struct runtime_spec *s);
/* For a start. ENOENT: one has been removed. */
int secret_mounts_fill(const struct node_role *n, struct view_txn *t, struct arena *a,
                       const struct container *c, struct runtime_spec *s, struct err *e);

/* A child opens it, so that this process never has the key. The caller wipes `plain`. */
int secret_unseal(const struct node_role *n, struct arena *a, struct str sealed, struct str *plain,
                  struct err *e);

/* --- resealed.c; on a manager the first two functions do nothing --- */

/* 0: all that `c` needs to start is here. 1: it is on its way, and a scan follows. -1: it cannot be
 * had. */
int resealed_fetch(struct node_role *n, struct view_txn *t, const struct container *c,
                   struct err *e);

/* Replaces the bytes of the record `key` by what this node can open. They are copied to `a`. */
int resealed_take(const struct node_role *n, struct arena *a, struct str key, struct str *sealed,
                  struct err *e);

int op_reseal(struct ipc_req *r, void *in, struct err *e); /* the manager's side */

/* --- vm.c --- */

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
