/* Writes loss records (model/account/loss.h), and keeps their number within the limit. */
#ifndef STORE_LOSS_H
#define STORE_LOSS_H

#include "model/account/loss.h"
#include "store/commands.h"

/* Gives each its id, time and revision. It leaves out those whose account is gone. */
int losses_record(struct command_env *c, const struct losses *all, struct err *e);

/* "Project shop stays at release 4, ..." if the volume's project has had a deploy since `taken_ns`;
 * otherwise empty. It lives in state.a. */
struct object_tree;
struct str loss_release_warning(struct object_tree state, const struct volume *v, int64_t taken_ns);

/* --- lost_objects.c --- */

/* Records the objects whose last copy goes with the node. Objects have no key by holder, so this
 * reads them all, in steps. 1: call it again. */
int lost_objects_record(struct command_env *c, const struct node *n, struct err *e);

#endif
