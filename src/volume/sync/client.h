/* The sending side of a sync: compares two listings and sends the difference. Blocks. */
#ifndef VOLUME_SYNC_CLIENT_H
#define VOLUME_SYNC_CLIENT_H

#include "base/map.h"
#include "volume/sync/protocol.h"

struct sync_listing { /* zeroed */
	struct arena arena;
	struct sync_message *v; /* parents first */
	size_t n;
	struct map index; /* path -> 1 + its place in v */
};
void sync_listing_release(struct sync_listing *l);
#define auto_sync_listing __attribute__((cleanup(sync_listing_release))) struct sync_listing

const struct sync_message *sync_listing_find(const struct sync_listing *l, struct str path);

int sync_list_local(struct str root, struct str excludes, struct sync_listing *out, struct err *e);
int sync_list_remote(struct sync_stream *s, struct str root, struct str excludes,
                     struct sync_listing *out, struct err *e);

struct sync_plan {
	const struct sync_message **send;
	size_t n;
	struct strs prune; /* children first */
	int64_t bytes, unchanged;
	bool spare;          /* as in a message */
	struct str from, to; /* if set, the files below `to` are read below `from` */
};

/* What turns `old` into `now`; borrows from both. Pure. */
struct sync_plan sync_compare(struct arena *a, const struct sync_listing *old,
                              const struct sync_listing *now, bool prune);

/* Returns the paths of those files in the plan that a container wrote last, by the tree's listing
 * `there`. With `spare`, it takes them out of the plan, together with those of an unknown writer.
 */
struct strs sync_find_changed(struct arena *a, struct sync_plan *plan,
                              const struct sync_listing *there, bool spare);

struct sync_totals {
	int64_t files, bytes, deleted, unchanged; /* links count as files */
};

/* Adds to `totals`. `progress` may be NULL. */
typedef void sync_progress_fn(int64_t bytes_sent, int64_t bytes_planned);
int sync_push(struct sync_stream *s, const struct sync_plan *plan, sync_progress_fn *progress,
              struct sync_totals *totals, struct err *e);

#endif
