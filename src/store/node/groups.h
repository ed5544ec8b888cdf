/* Groups (model/node/group.h) in the leader's transaction. Only these functions may set the members
 * `group` and `former_group`, since they also tell the workers whose records change. */
#ifndef STORE_GROUPS_H
#define STORE_GROUPS_H

#include "model/node/group.h"
#include "store/commands.h"

/* `former` is empty, or the name of a group. Both save the record. */
int node_regroup(struct command_env *c, struct node *n, struct str group, struct str former,
                 struct err *e);
int account_regroup(struct command_env *c, struct account *a, struct str group, struct str former,
                    struct err *e);

/* Checks the group of a node or an account that is about to be stored for the first time. */
int group_admit(struct command_env *c, struct str *group, struct err *e);
int group_admit_account(struct command_env *c, struct account *a, struct err *e);
int group_forget_account(struct command_env *c, const struct account *a, struct err *e);

int groups_renew_all(struct command_env *c,
                     struct err *e); /* somebody becomes an operator, or stops */

/* GROUP_MANAGERS if they are dedicated, else empty. New managers and operators go there. */
struct str group_of_managers(struct command_env *c);

/* node_knows(), group_takes() and group_suits() by their names. With groups, false if either is
 * unknown. */
bool group_knows_on(struct command_env *c, struct str node, struct str login);
bool group_takes_on(struct command_env *c, struct str node, struct str login);
bool group_suits_on(struct command_env *c, struct str node, struct str login);

/* ENOSPC: the command's account has no other active node. With groups, the message names the
 * account's. `purpose` is empty, or continues the sentence after a blank. */
int group_lacks_node(struct command_env *c, struct str purpose, struct err *e);

#endif
