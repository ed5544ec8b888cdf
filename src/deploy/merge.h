/* What a deploy does to each file of a bound path. Pure.
 *
 * A writable bind is data, so three sides are compared: what the release wants there, what deploys
 * have sent (the ledger), and what is there now.
 *
 * 1. What a container has written is never deleted, and is overwritten only on request.
 * 2. What a container has deleted stays deleted, unless it is requested.
 * 3. A file is deleted only if a deploy has sent it, it is not ignored, and git tracked it or this
 *    very folder sent it. --prune lifts the last condition.
 * 4. The ledger is in the same volume as the files, so a restore takes both back, and the next
 * deploy sends what has been lost. Without a ledger, nothing is deleted. */
#ifndef DEPLOY_MERGE_H
#define DEPLOY_MERGE_H

#include "base/map.h"
#include "volume/sync/protocol.h"

#define BOUND_ENTRIES_MAX 1000000 /* of one bound path */

struct file_state {
	uint32_t mode; /* 0: absent */
	uint32_t uid, gid;
	unsigned char digest[32]; /* of its contents, or of a link's target; zeros: unknown */
};

enum file_fate {
	FILE_STAYS,
	FILE_SENT,
	FILE_DELETED,
	FILE_SPARED,        /* the release lacks it, but may not delete it */
	FILE_CONFLICTS,     /* both sides have changed what a deploy has sent */
	FILE_FOREIGN,       /* a container has made another one in its place */
	FILE_STAYS_DELETED, /* although the release has changed it */
};

struct file_row {
	struct str path;                               /* below the bound path: "" or "/a/b" */
	struct file_state wanted, stored, sent, there; /* stored: in the version that runs */
	struct str link;                               /* these three are of `wanted` */
	int64_t size, mtime_ns;
	uint32_t sender;     /* the folder that has sent it; 0: unknown */
	bool tracked;        /* by git, in the last checkout that had it */
	bool written;        /* `there`, by a container */
	bool ignored;        /* the release says nothing about it */
	bool requested;      /* by --overwrite, or to undo its creation */
	bool leaves_version; /* these two are the results */
	enum file_fate fate;
};

struct file_table { /* zeroed */
	struct arena arena;
	struct file_row **v;
	size_t n;
	struct map index;
};
void file_table_release(struct file_table *t);
struct file_row *file_row_find(const struct file_table *t, struct str path);
struct file_row *file_row_get(struct file_table *t, struct str path); /* adds it if need be */
struct file_row *file_row_parent(const struct file_table *t, const struct file_row *row);

struct file_state file_state_of(const struct sync_message *entry);
bool file_has_digest(const struct file_state *s);
/* Leaves out what differs between two checkouts: times, owners and the umask. */
bool file_is_same(const struct file_state *x, const struct file_state *y);

struct merge_rules {
	bool writable; /* otherwise the version is all there is */
	bool prune;
	bool sets_owner;
	uint32_t folder;
};

/* Sorts the rows, parents first, and decides each. */
void files_merge(struct file_table *t, const struct merge_rules *rules);
/* Whether the next version differs from the stored one in this row. */
bool file_changes_version(const struct file_row *row, const struct merge_rules *rules);
/* Makes `sent` what it is once the fates are carried out. Returns whether that changes anything. */
bool files_note_sent(struct file_table *t, const struct merge_rules *rules);

/* --- ledger.c --- */

#define LEDGER_BYTES_MAX (256 << 20)

/* `version` is the one that it was written for. With `before`, it leaves out what is about to be
 * deleted, which would otherwise look deleted by a container after an interruption. */
void ledger_encode(struct buf *b, const struct file_table *t, struct str version, bool before);
/* Fills `sent`, `sender` and `tracked`. A damaged ledger fills nothing, and is EBADMSG. */
int ledger_decode(struct file_table *t, struct str bytes, struct str *version, struct err *e);

#endif
