/* The barrier (model/barrier.h). It only reads, at the cost of its caller, so it makes no work for
 * other accounts. An operator waits for everything, any other caller for what it may see. */
#ifndef API_BARRIER_BARRIER_H
#define API_BARRIER_BARRIER_H

#include "api/api.h"
#include "model/barrier.h"

#define BUSY_MAX 100 /* things that one round names */

/* Blocks until nothing is busy, or for about `timeout_ms`, and then lists what still is.
 * Errors: ENOTSUP on a worker; EPIPE if the client has gone. */
int barrier_wait(struct req *r, int64_t timeout_ms, struct barrier *out, struct err *e);

/* --- between its files --- */

/* One look at all that may be busy. */
struct barrier_round {
	struct req *r;
	struct arena a;
	struct str account; /* empty: all accounts */
	int64_t revision;
	struct nodes nodes;
	bool has_asked; /* the nodes */
	struct problems busy;
};

/* Copies its arguments. Drops what the caller may not see. */
void barrier_note(struct barrier_round *round, struct str account, const char *kind,
                  struct str name, const char *text);

/* Notes the work that the records show (records.c). `round` must have its nodes. */
int barrier_read_records(struct barrier_round *round, struct view_txn *t, struct err *e);

#endif
