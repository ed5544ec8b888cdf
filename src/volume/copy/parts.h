/* Shared by the files of the tree copier. */
#ifndef VOLUME_COPY_PARTS_H
#define VOLUME_COPY_PARTS_H

#include "base/map.h"
#include "volume/copy/copy.h"

#include <sys/stat.h>

/* An open file or directory, or with fd -1 a name in the current directory: special files cannot be
 * opened, and Linux 6.1 has no setxattrat(2). */
struct copy_inode {
	int fd;
	const char *name;
};

int copy_attrs_read(struct arena *a, struct copy_inode at, const struct stat *st,
                    struct copy_frame *f, struct err *e);
int copy_attrs_write(struct arena *a, struct copy_inode at, const struct copy_frame *f,
                     struct err *e);

#define VANISHED 1 /* beside 0 and -1: removed or replaced since it was listed */

/* Opens what `st` describes, and refreshes `st`. */
int copy_reopen(int dir, const char *name, struct stat *st, int *fd, struct err *e);

enum copy_touch { COPY_UNTOUCHED, COPY_TOUCHED_ATTRS, COPY_TOUCHED_DATA };

struct copy_scan_options {
	const struct map
		*touched; /* the receiver's: inode number -> enum copy_touch; NULL: the sender */
	bool sync;        /* what was touched */
	bool last;        /* no scan follows */
};

/* Brings the indexes and the digest up to date. The sender also sends the differences. */
int copy_scan(struct copy *c, struct copy_scan_options options, struct err *e);
/* Adds the trees' disk space and inodes to f->size and f->count. */
int copy_measure(struct copy *c, struct copy_frame *f, struct err *e);
int copy_report(struct copy *c, struct err *e); /* calls c->report if that is due */
/* ENOSPC unless the disk can spare so much more. */
int copy_check_room(const struct copy *c, int64_t bytes, int64_t inodes, struct err *e);

#endif
