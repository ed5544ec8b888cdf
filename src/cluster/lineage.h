/* A log's lineage: the forced recoveries (`triton recover`) that it descends from, oldest first,
 * each a random id of LINEAGE_ID hex digits. It is empty if there never was one.
 *
 * A forced recovery breaks Raft's rules: the logs before and after it may hold different committed
 * entries at one index. So nodes exchange Raft messages only within one lineage. A node that meets
 * a descendant of its own sets its log aside and catches up from nothing. It may keep its server
 * id, because it has neither voted nor acknowledged an entry in the new lineage.
 *
 * Below the state directory:
 *   log/lineage        absent: empty
 *   log/rejoin         this log yields to a diverged lineage, too
 *   log-before-<id>/   the log that recovery <id> replaced; never read again */
#ifndef CLUSTER_LINEAGE_H
#define CLUSTER_LINEAGE_H

#include "base/arena.h"
#include "base/err.h"

#define LINEAGE_ID     8
#define LINEAGE_MAX    2048 /* digits: 256 recoveries */
#define LINEAGE_REJOIN "log/rejoin"

enum lineage_relation {
	LINEAGE_SAME,
	LINEAGE_OLDER,
	LINEAGE_NEWER,
	LINEAGE_DIVERGED, /* each side was recovered without the other */
	LINEAGE_INVALID,
};

/* What `theirs`, which may be any bytes, is to `ours`. */
enum lineage_relation lineage_compare(struct str ours, struct str theirs);

/* The rest takes a descriptor of the state directory and blocks on the disk. */
int lineage_read(struct arena *a, int state, struct str *out, struct err *e);

/* For a node that is joining and has no log yet. */
int lineage_write(int state, struct str lineage, struct err *e);

/* Replacing the log, while no role runs. lineage_stage returns a descriptor of a new directory with
 * an empty log. lineage_commit drops the database and swaps the two logs in one step, so a crash
 * never leaves a log under the wrong lineage. */
int lineage_stage(int state, struct str lineage, struct err *e);
int lineage_commit(int state, struct str lineage, struct err *e);

#endif
