/* Reads from the state what model/container/reach.h needs to know. The leader and the API use the
 * same code, so what the commands decide and what users are told cannot differ. */
#ifndef STORE_SITES_H
#define STORE_SITES_H

#include "model/container/reach.h"
#include "object/tree.h"

struct command_env;

int site_read(struct object_tree state, struct str account, struct str volume, struct site *out,
              struct err *e);
int sites_read(struct object_tree state, const struct container *c, struct sites *out,
               struct err *e);
/* Reads the container's sites and calls reach_on(). */
int reach_read(struct object_tree state, const struct container *c, struct str node,
               struct reach *out, struct err *e);

/* Returns a reader of the command's transaction. */
struct object_tree command_state(struct command_env *c);

#endif
