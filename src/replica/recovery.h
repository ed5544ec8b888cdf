/* Forced recovery from a lost quorum: everything in a stopped node's log, committed or not, becomes
 * the first snapshot of a new lineage (cluster/lineage.h) with this node as its only voter.
 *
 * Appending a configuration to the old log would not do: nodes that replay it to catch up would
 * pass through the old configurations and could elect a leader among themselves. */
#ifndef REPLICA_RECOVERY_H
#define REPLICA_RECOVERY_H

#include "model/image/image.h"
#include "store/db.h"

struct recovery_node {
	struct node record;
	bool voter;
	bool reachable; /* set by the caller; the others are marked lost */
};

struct recovery {
	struct arena arena;
	int state;    /* the state directory */
	struct db db; /* a scratch copy */
	uint64_t server, term;
	struct str lineage;
	struct cluster cluster;
	struct recovery_node *nodes, *self;
	size_t n_nodes, voters;
};

/* Replays the log into a scratch database and changes nothing else. Call recovery_close even if it
 * fails. Errors: EUCLEAN (damage), ENODATA (the log does not list this node), EPERM (newer format).
 */
int recovery_open(struct recovery *r, const char *state_dir, struct err *e);
int recovery_commit(struct recovery *r, struct err *e);
void recovery_close(struct recovery *r);

#endif
