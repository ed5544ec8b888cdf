/* What the removal of a node must not delete. CMD_NODE_REMOVE decides it in its transaction. */
#ifndef STORE_NODE_RESCUE_H
#define STORE_NODE_RESCUE_H

#include "model/command.h"
#include "object/tree.h"

struct command_env;
struct containers;

/* Whether its removal restores volumes and reschedules containers. A node that is known only from a
 * backup never had their files. */
bool node_needs_rescue(const struct node *n);

/* Whether such a removal reschedules the container by itself, rather than with a volume. */
bool container_is_rescued(struct object_tree state, const struct container *c);

/* Reschedules those, and leaves the rest in `all`. 1: there are more. Without q->force, EBUSY if
 * one has nowhere to go. */
int node_rescue_containers(struct command_env *c, const struct node *n, const struct node_update *q,
                           struct containers *all, struct err *e);

/* EBUSY if the removal of a lost node would delete one of `left` that has deletion protection. */
int node_check_protected(struct command_env *c, const struct node *n, const struct node_update *q,
                         const struct containers *left, struct err *e);

/* EBUSY if the node has a lasting volume that is not in q->given_up. */
int node_check_given_up(struct command_env *c, const struct node *n, const struct node_update *q,
                        struct err *e);

/* EBUSY if it has the last copy of a volume whose own node is lost. */
int node_check_last_copies(struct command_env *c, const struct node *n, struct err *e);

#endif
