/* The standby of a volume with failover=snapshot: a second node that keeps the newest snapshot
 * unpacked in a staging directory, so that a restore there finds little or nothing to do.
 *
 * That copy is only a cache. A restore unpacks into the same directory, and installs it only once
 * it is verified, so nothing that the record says of its content decides what a container gets. The
 * record begins with the first snapshot, and ends with the volume or its option. Plain data. */
#ifndef MODEL_VOLUME_STANDBY_H
#define MODEL_VOLUME_STANDBY_H

#include "base/clock.h"
#include "codec/field.h"

#define KEY_STANDBY "standby" /* /<account>/<volume>: struct volume_standby */

/* For a node that is shut down to return, and before a node that was full is tried again. */
#define STANDBY_PATIENCE_NS (10 * NS_PER_MINUTE)

struct volume_standby {
	struct str account, volume;
	struct str home, node; /* ids. Without a node, none could be the standby */
	struct str problem;    /* why no node could take the volume's containers */
	struct str id;         /* of the staging directory; new with each node */
	int64_t wanted, done;  /* they differ while an update is due */
	struct str snapshot;   /* VOLUME@NAME that it has; empty after a failure */
	struct str fetching;   /* the path of one that it is getting, which the schedule must not
	                          delete */
	struct str error;
	int64_t failures; /* in a row */
	struct field_time retry;
	struct field_time absent; /* since when the node is shut down */
	struct strs full;         /* nodes that had no room */
	struct field_time full_since;
	struct str unknown;
};
extern const struct field volume_standby_fields[];

DEFINE_LIST(volume_standbys, struct volume_standby);

#endif
