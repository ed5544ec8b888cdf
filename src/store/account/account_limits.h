/* Judges what a command has added to an account's holdings (sched/limits.h) by its limits.
 *
 * Every new container must fit, also that of a wake, of a job's next run and of a restart. A task
 * that has ended holds nothing, so the account may have given its room to something else.
 *
 * There is one exception. Release 0.4.0 did not count standbys, and what fitted then must run on.
 * So a task that only takes the place of one of that time is judged without them, until an operator
 * sets the disk limit or the account adds anything else to its disk. Both set `counts_standbys` in
 * the account. The same member of a template marks a service that is new or has grown since. */
#ifndef STORE_ACCOUNT_LIMITS_H
#define STORE_ACCOUNT_LIMITS_H

#include "model/service/service.h"
#include "store/cmd.h"

/* `before` is what books_read() said before the change. Errors: EPERM, and those of the books. */
int account_limits_check(struct command_env *c, struct str login, const struct limits *before,
                         struct err *e);

/* Sets next->counts_standbys before it is stored as the template of the present spec of `s`. */
int template_growth_note(struct command_env *c, const struct service *s, struct task_template *next,
                         struct err *e);

#endif
