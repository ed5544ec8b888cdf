/* What other commands have to do about kept logs (model/kept_log.h). */
#ifndef STORE_CMD_KEPT_LOG_H
#define STORE_CMD_KEPT_LOG_H

#include "model/service.h"
#include "store/cmd.h"

/* Returns 1 while the removal of an ended task's container should wait for its log to be kept. The
 * service is due again when that has happened, or has taken too long. */
int kept_log_await(struct command_env *c, const struct service *s, const struct task *t,
                   struct err *e);
int kept_log_forget_task(struct command_env *c, const struct task *t, struct err *e);
int kept_log_forget_account(struct command_env *c, struct str login, struct err *e); /* 1: more */

#endif
