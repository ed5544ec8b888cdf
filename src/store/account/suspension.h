/* What other commands need to know of a suspension (model/account/suspension.h). Private to store/.
 */
#ifndef STORE_SUSPENSION_H
#define STORE_SUSPENSION_H

#include "model/account/suspension.h"
#include "store/cmd.h"

bool account_is_suspended(struct command_env *c, struct str login);
/* EPERM, naming `what`, if the caller's account is suspended. */
int suspension_refuse(struct command_env *c, const char *what, struct err *e);

/* These two are in cmd/life.c. They also work on a lost node, which heeds them when it is back,
 * and they save the container. */
int container_wish_stop(struct command_env *c, struct container *ct, struct err *e);
int container_wish_start(struct command_env *c, struct container *ct, struct err *e);

#endif
