/* A file system of a few read-only files whose text is made when somebody reads them (kernel documentation,
 * filesystems/fuse.rst, and <linux/fuse.h>). Nothing costs anything while nobody reads.
 *
 * The kernel keeps the text in its page cache and opens and closes without asking, so most reads cause no request. An open
 * renews a text that is 10 ms old, a read only one that is 100 ms old: so a reader sees one version from open to end of
 * file, unless it is slower than that or another process renews the text meanwhile.
 *
 * A mapping of such a file waits for fuse_serve(): the thread that serves must never touch the memory of a
 * process that can open them. Nor use a pipe of one: sendfile(2) from such a file holds the pipe until the answer comes. */
#ifndef OS_FUSE_H
#define OS_FUSE_H

#include "base/buf.h"
#include "base/err.h"

#include <sys/types.h>

#define FUSE_FILES_MAX 8
#define FUSE_TEXT_MAX  (1 << 20)

struct fuse {
	int    fd;                                    /* -1: none. Readable: call fuse_serve() */
	const char *const *names;                     /* of the files, all in the root directory; borrowed */
	size_t n;
	uid_t  owner;                                 /* as this process sees it */
	void (*render)(void *ctx, size_t file, struct buf *out);
	void  *ctx;
	uint64_t made;                                /* unix time of fuse_open() */
	struct fuse_snapshot {
		struct buf text;
		uint32_t   version;                   /* changes with the text; shown as the nanoseconds of mtime */
		int64_t    expires_ns;                /* monotonic; 0: not rendered yet */
	} snapshots[FUSE_FILES_MAX];
};

/* Open a connection for the names, owner and render that are set. Returns the detached mount, read only. The first who looks a
 * file up there waits for fuse_serve(): it must be another process. */
int fuse_open(struct fuse *f, struct err *e);

/* Answer one request, if there is one. Does not block. 1 answered, 0 nothing there, -1 the end (nothing is mounted any more). */
int fuse_serve(struct fuse *f);

void fuse_close(struct fuse *f);

#endif
