/* The suspension of an account. Plain data.
 *
 * While account.suspended is set, no container of the account can be started, the planner keeps
 * the tasks of its services dormant (model/service/service.h), and its compute jobs wait. The
 * containers that ran are ordinary stopped ones, marked with container.suspended, so that
 * failovers, drains and restores need not know about suspensions. Each command does a bounded part
 * of the work, and may be repeated. */
#ifndef MODEL_SUSPENSION_H
#define MODEL_SUSPENSION_H

#include "codec/field.h"

#define SUSPENSION_GRACE_S 20 /* the longest stop timeout, whatever a container asks for */
#define SUSPENSION_ORDER_S 22 /* the longest that a project's service waits for its dependents */

/* With `goes_on`, these two are refused if the other has come between their steps. */
struct account_suspend {
	struct str login;
	bool goes_on;
};
extern const struct field account_suspend_fields[];

struct account_resume {
	struct str login;
	bool impatient; /* containers no longer wait for those that they may depend on */
	bool goes_on;
};
extern const struct field account_resume_fields[];

struct suspension_progress {
	bool more;           /* send the command again */
	int64_t containers;  /* that were stopped or started, without tasks */
	int64_t services;    /* of the account */
	struct pairs failed; /* container's name -> why it has not stopped, or not started */
};
extern const struct field suspension_progress_fields[];

#endif
