/* Judges what a command has added to an account's holdings (sched/limits.h) by its limits.
 *
 * Every new container must fit, also that of a wake, of a job's next run and of a restart. A task
 * that has ended holds nothing, so the account may have given its room to something else. */
#ifndef STORE_ACCOUNT_LIMITS_H
#define STORE_ACCOUNT_LIMITS_H

#include "store/cmd.h"

/* `before` is what books_read() said before the change. Errors: EPERM, and those of the books. */
int account_limits_check(struct command_env *c, struct str login, const struct limits *before,
                         struct err *e);

/* EPERM if the caller's account has used up its disk limit, before it gets files of unknown size.
 */
int account_check_disk_room(struct command_env *c, struct err *e);

#endif
