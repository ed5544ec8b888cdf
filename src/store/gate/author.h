/* What the gate asks about authors (gate.h). Every refusal is EPERM. */
#ifndef STORE_GATE_AUTHOR_H
#define STORE_GATE_AUTHOR_H

#include "store/gate/gate.h"
#include "store/gate/judge.h"

/* A new container or template must name its author, and a user can name nobody else. */
int author_check_named(struct command_env *c, const struct container *ct, struct err *e);

/* Somebody else's command gives these effects to code that this user has written. `state` is as it
 * was before that command. */
int author_check_effects(struct command_env *c, struct object_tree state, struct str user_id,
                         const struct effects *effects, struct err *e);

#endif
