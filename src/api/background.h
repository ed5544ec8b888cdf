/* Background threads for the work that the state assigns to this node. They keep nothing of their
 * own, so a restarted api role simply finds the work again. */
#ifndef API_BACKGROUND_H
#define API_BACKGROUND_H

#include "api/api.h"

/* Looks for one kind of work and calls background_run() for what it finds. Must not block. */
typedef void background_scan_fn(struct api *api, struct view_txn *t);
/* Starts the thread that calls `scanners` (ends with NULL; kept) after each change of the state. */
int background_start(struct api *api, background_scan_fn *const *scanners, struct err *e);

/* `r` has no connection, only an arena and the account as its caller. */
typedef void background_fn(struct req *r, struct str id);
/* Runs `fn` in a thread, unless it does so already or too many do; the next scan tries again. */
void background_run(struct api *api, background_fn *fn, struct str account, struct str id);

struct background_limits {
	size_t all, per_account; /* threads that run the same function */
	bool lasting;            /* nothing waits for these to end, so scans need not hurry */
	bool without_quorum;     /* it also starts on a state that may be old */
};
void background_run_within(struct api *api, background_fn *fn, struct str account, struct str id,
                           struct background_limits limits);
bool background_is_running(background_fn *fn, struct str account, struct str id); /* for scanners */

/* Is that node this one, or a worker that is up and whose deputy this one is? */
bool background_node_is_ours(const struct api *api, struct view_txn *t, struct str node);

/* Is that node this one, or is it no manager that is up, while this is the first one that is? */
bool background_drives(const struct api *api, const struct nodes *all, struct str node);

#endif
