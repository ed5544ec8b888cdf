/* How a copy process asks its helper which pages of a large file have changed
 * (volume/track/changes.h). Whenever there is no answer, the caller reads the whole file. */
#ifndef VOLUME_COPY_TRACKING_H
#define VOLUME_COPY_TRACKING_H

#include "base/err.h"
#include "base/page_set.h"
#include "model/volume/write_tracking.h"

#include <sys/stat.h>

#define TRACKED_TREE_BYTES (256 << 20) /* a smaller tree is soon read */
#define TRACKED_CONFIRM_MS 30000

struct copy_tracking {
	int helper;
	int64_t from_bytes;    /* of the trees; 0: there is no tracking */
	uint32_t confirm_ms;   /* how long tracking_confirm() may wait */
	enum tracking refusal; /* why not to ask, or not any more; or 0 */

	bool begun;
	enum tracking outcome; /* the worst for any file */
	/* When this grows, all that rests on earlier answers must be read again. */
	uint32_t doubts;
	uint32_t losses;
};

/* A word of a page set is a COPY_BLOCK. */
struct file_changes {
	int64_t size;
	uint64_t version;
	struct page_set placed;  /* the others must be taken for holes */
	bool known;              /* otherwise every page may have changed */
	struct page_set changed; /* all that must be read, whatever has become of the size */
};

void file_changes_release(struct file_changes *f);
#define auto_changes __attribute__((cleanup(file_changes_release))) struct file_changes

/* Optional, and first. Returns whether the versions of the copy that kept `mark` still hold. */
bool tracking_resume(struct copy_tracking *t, uint64_t mark);
bool tracking_is_on(const struct copy_tracking *t);
void tracking_note(struct copy_tracking *t, enum tracking outcome);

/* Whether to ask about a file in trees of `tree_bytes`. `busy`: it is likely to change again. */
bool tracking_covers(struct copy_tracking *t, const struct stat *st, bool busy, int64_t tree_bytes);
/* Waits for the disk. `final`: also for every write that has begun, even without an answer. */
bool tracking_ask(struct copy_tracking *t, int fd, uint64_t version, bool final,
                  struct file_changes *out);

/* After the last answer. Adds a doubt unless the device's count confirms all answers. */
void tracking_confirm(struct copy_tracking *t);
uint64_t tracking_keep(struct copy_tracking *t); /* then: a mark, or 0 */
void tracking_distrust(struct copy_tracking *t); /* an answer was wrong */

/* What lies beyond the file's end reads as zeros. */
int file_read_padded(int fd, int64_t offset, char *to, size_t length, struct err *e);
/* Reads scattered pages, with many requests in flight. `fn` gets each block's pages, at their
 * places in `block`. What the file has lost meanwhile reads as zeros. */
typedef int pages_fn(void *ctx, int64_t offset, uint64_t pages, char *block, struct err *e);
int pages_read(int fd, const struct page_set *pages, char *block, pages_fn *fn, void *ctx,
               struct err *e);

#endif
