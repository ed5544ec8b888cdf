/* The node role's work on images beyond pulls and pushes (node/handlers.h): building them, pulling
 * them again after a restore, and deleting them for room. */
#ifndef NODE_IMAGE_PARTS_H
#define NODE_IMAGE_PARTS_H

#include "model/image/build.h"
#include "node/node.h"

/* --- builds by BuildKit's rules (build.c, build_inputs.c) --- */

int op_build_hold(struct ipc_req *r, void *in, struct err *e);
int op_build_holds(struct ipc_req *r, void *in, struct err *e);
int op_build_inputs(struct ipc_req *r, void *in, struct err *e);
int op_build_accept(struct ipc_req *r, void *in, struct err *e);
int op_build_export(struct ipc_req *r, void *in, struct err *e);

/* Adds what OP_BUILD_INPUTS brought for this container, if anything, as a copy in `a`. */
void build_inputs_add(struct arena *a, struct runtime_spec *s);
bool build_step_has_all_cpus(struct str container);

/* The directory names of the layers of an account's image. "" is scratch. */
int build_layers_of(struct ipc_req *r, struct str account, struct str id, struct strs *out,
                    struct err *e);

/* --- repull.c --- */

/* When this node has registered, or another is removed. It ends when no such image is left. */
void repull_start(struct node_role *n);

/* --- making room before the node's disk fills (tidy.c, model/node/tidy.h) --- */

int64_t tidy_bytes_lacking(const struct node_role *n); /* 0: the disk has room */
bool tidy_is_urgent(const struct node_role *n);        /* disk_is_nearly_full() */

/* Begins a round if the disk is short of space, and the last round is over. */
void tidy_sweep(struct node_role *n, struct view_txn *t);
/* The same, but only until a round of this shortage has freed nothing. Then it is exhausted, and
 * accounts begin to pay. */
void tidy_follow_disk(struct node_role *n, struct view_txn *t, bool is_short);
bool tidy_is_exhausted(void);

/* As images_sweep(), and at once. It keeps nothing for the images whose keys are in `elsewhere`, or
 * for the containers of other nodes. */
void images_sweep_without(struct node_role *n, const struct map *elsewhere);

#endif
