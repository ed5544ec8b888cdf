/* Reads the loss records (model/account/loss.h) for the status, the portal and the alerts. */
#ifndef API_PROBLEM_LOSSES_H
#define API_PROBLEM_LOSSES_H

#include "api/api.h"
#include "model/account/loss.h"

#define LOSSES_SHOWN 200 /* in one list; a last entry counts the others */

struct loss_query {
	bool own;         /* an operator otherwise gets those of all accounts */
	int64_t after;    /* a revision */
	int64_t since_ns; /* or 0 */
};

/* Those of the last week that the caller may see, newest first. Each has the recovery that works
 * now, also in its text. Call it without an open view. */
int losses_read(struct req *r, struct loss_query q, struct losses *out, struct err *e);

#endif
