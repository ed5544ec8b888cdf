/* The node's part in builds by BuildKit's rules: node/image/build.c and node/image/build_inputs.c.
 */
#ifndef NODE_IMAGE_BUILD_H
#define NODE_IMAGE_BUILD_H

#include "model/build.h"
#include "node/node.h"

int op_build_inputs(struct ipc_req *r, void *in, struct err *e);
int op_build_export(struct ipc_req *r, void *in, struct err *e);

/* Adds what OP_BUILD_INPUTS brought for this container, if anything, as a copy in `a`. */
void build_inputs_add(struct arena *a, struct runtime_spec *s);
bool build_step_has_all_cpus(struct str container);

/* The directory names of the layers of an account's image. "" is scratch. */
int build_layers_of(struct ipc_req *r, struct str account, struct str id, struct strs *out,
                    struct err *e);

#endif
