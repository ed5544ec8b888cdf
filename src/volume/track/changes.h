/* Which pages of a file have changed. This runs in the helper of a copy process
 * (volume/copy/barrier.h), so that the copy process learns nothing of other files.
 *
 * The rule: a page is unchanged if it has the same place on the disk as at the last answer, and the
 * tracker has seen no write to that place since. A page without a place counts as zeros, whatever
 * the page cache holds: it could vanish from there without a trace. If the size differs, the pages
 * of the former end and of the new one have changed too.
 *
 * Each answer names a version, which stands for what the caller holds once it has read the changed
 * pages. Changes are told only since the last version or the one before. So a caller may ignore an
 * answer, and one that confuses two files only reads more. */
#ifndef VOLUME_TRACK_CHANGES_H
#define VOLUME_TRACK_CHANGES_H

#include "base/map.h"
#include "os/writers.h"
#include "volume/track/tracker.h"

enum changes_op {
	CHANGES_BEGIN = 1, /* id: the mark of an earlier copy, whose versions then hold; or 0 */
	CHANGES_LIVE,      /* with a file; id: a version, or 0 */
	CHANGES_FINAL,     /* the same, and it includes every write that has begun */
	CHANGES_CONFIRM,   /* that no loss can show later; id: the ms to wait for that */
	CHANGES_KEEP,      /* the answer's id is a mark */
	CHANGES_DISTRUST,
};

struct changes_request {
	uint64_t op, id;
};

/* That about a file comes with a file of two page sets: the pages that have a place, and the
 * changed ones, which may lie beyond its end. */
struct changes_answer {
	uint32_t status; /* TRACKING_WORKS; TRACKING_BEGUN: `id` was unknown; or why not at all */
	uint32_t losses; /* so far. Each puts all earlier answers in doubt */
	uint64_t id;
	int64_t size;
};

struct changes {
	int tracker; /* set by the caller */
	struct tracker_answer last;
	uint32_t losses;
	struct map files; /* inode number -> struct watched */
	size_t extents;
};

/* Blocks. `fd` is the request's file, and *sets gets the answer's. */
struct changes_answer changes_serve(struct changes *c, struct changes_request q, int fd,
                                    struct write_barrier *barrier, int *sets);

#endif
