/* A trial runs the leader's commands on a reader's view of the state, to find out what they would
 * do. Its writes stay in memory, where its own reads see them, and end with it. So whoever wants to
 * foresee a decision asks the code that will make it, and needs neither a leader nor a second copy
 * of the rules. One thread uses a trial; nothing blocks. */
#ifndef STORE_TRIAL_H
#define STORE_TRIAL_H

#include "store/commands.h"
#include "store/view.h"

struct trial;

/* It must end before the view does. */
struct trial *trial_new(struct view_txn *view, int64_t now_ns, struct err *e);
void trial_free(struct trial *t);

static inline void trial_cleanup(struct trial **t)
{
	trial_free(*t);
}
#define auto_trial __attribute__((cleanup(trial_cleanup))) struct trial

/* Commands run in it as the scheduler's do. */
struct command_env trial_env(struct trial *t, struct arena *a, struct str account);

/* Undoes all writes and frees their memory. That is cheaper than a new trial, whose commands would
 * count the accounts' holdings and the routes again. */
int trial_rewind(struct trial *t, struct err *e);

/* How many records it has read and written, as a measure of its cost. */
int64_t trial_work(const struct trial *t);

/* --- for the transaction (txn.c, scan.c); values last until it is rewound --- */

int trial_get(struct trial *t, struct str key, struct str *val, struct err *e); /* 1, 0, -1 */
void trial_put(struct trial *t, struct str key, struct str val); /* STR_NONE deletes */

enum trial_way { TRIAL_FROM, TRIAL_ABOVE, TRIAL_BELOW };

/* Finds the nearest record that is not below `key`, or above it, or below it. 1, 0, -1. */
int trial_seek(struct trial *t, struct str key, enum trial_way way, struct pair *out,
               struct err *e);

#endif
