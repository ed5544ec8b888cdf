/* Which of the containers that are to leave their nodes are asked to now. Some may never find a place, and asking may be slow for some accounts: neither
 * is to keep the others where they are. So those go first that were asked longest ago, and an account whose answers are still to come waits. Pure. */
#ifndef SCHED_MOVES_H
#define SCHED_MOVES_H

#include "base/map.h"
#include "model/image/image.h"

#define MOVES_ACCOUNT 128                             /* on their way at once, of one account */
#define MOVES_MAX     1024                            /* and of all */
#define MOVES_PASS_MS 5000                            /* until those that stayed are asked again */

struct move {
	struct str         id, account;
	const struct node *from;
	size_t             asked;                     /* for moves_choose() */
	int64_t            silent_ms;                 /* how long `from` must have been silent; 0: it is drained */
};

struct moves {                                        /* zeroed at first */
	struct map asked;                             /* container -> the pass in which it last was */
	struct map open;                              /* account -> how many of its answers are to come */
	size_t     passes, n_open;
	bool       backlog;                           /* the last pass left out one that was never asked */
};

/* `v`: all that are to leave; others are forgotten. Puts those first that are to be asked now and returns how many they are; moves_answered() is due for each. */
size_t moves_choose(struct moves *m, struct move *v, size_t n);
/* True: that was the last answer and there is a backlog, so the next pass need not wait. */
bool   moves_answered(struct moves *m, struct str account);
void   moves_release(struct moves *m);

#endif
