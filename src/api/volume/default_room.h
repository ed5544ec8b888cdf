/* The room of default snapshots, and whose go when it is short. Between the files that take and
 * delete them. */
#ifndef API_DEFAULT_ROOM_H
#define API_DEFAULT_ROOM_H

#include "api/object/blobs.h"

#define NO_ALLOWANCE INT64_MAX

struct snapshot_room {
	struct holders holders;
	int64_t allowance; /* on a single server */
};

int64_t snapshot_bytes_used(struct object_tree state);
int snapshot_room_read(struct view_txn *t, struct arena *a, struct snapshot_room *out,
                       struct err *e);
/* The same with the free space as it is now. Blocks. */
int snapshot_room_measure(struct objects o, struct snapshot_room *out, int64_t *used,
                          struct err *e);

/* History goes before the allowance is used up, so that the next snapshot still fits. */
enum disk_pressure snapshot_pressure_on(const struct snapshot_room *room, const struct holder *h,
                                        int64_t used);
enum disk_pressure snapshot_pressure(const struct snapshot_room *room,
                                     int64_t used); /* the worst */

/* Without the packs that the account's own snapshots keep, since no deletion here frees those. */
struct blob_parts snapshot_parts_expendable(struct object_tree state, const struct blob_parts *all);

/* The names below a directory of default snapshots: accounts, or volumes. */
int snapshot_directories_get(struct objects o, struct str path, struct strs *out, struct err *e);

/* An account with default snapshots. What it holds on a disk is these and what the node reports. */
struct snapshot_owner {
	struct str account;
	struct strs pays_on; /* the ids of the holders under pressure for which it gives them up */
	bool is_small;       /* it holds less than the average on each holder under pressure */
	bool has_neighbour;
	int64_t growth; /* that it can have on each of those and stay small */
};
DEFINE_LIST(snapshot_owners, struct snapshot_owner);

int snapshot_owners_read(struct objects o, const struct snapshot_room *room, int64_t used,
                         struct snapshot_owners *out, struct err *e);

#endif
