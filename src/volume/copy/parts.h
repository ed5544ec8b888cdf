/* Shared by the files of the tree copier. */
#ifndef VOLUME_COPY_PARTS_H
#define VOLUME_COPY_PARTS_H

#include "base/map.h"
#include "volume/copy/block_reader.h"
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

/* What the receiver has changed in an inode since its last scan. */
enum copy_touch {
	COPY_UNTOUCHED,
	COPY_TOUCHED_ATTRS,
	COPY_TOUCHED_BLOCKS,  /* its size, and the blocks that have a key of their own */
	COPY_TOUCHED_DATA,    /* any of it */
	COPY_TOUCHED_PATCHED, /* it is not read back */
};

struct copy_block_key {
	uint64_t inode;
	int64_t offset;
};

struct copy_scan_options {
	/* The receiver's: inode number or struct copy_block_key -> enum copy_touch. NULL: the
	 * sender. */
	const struct map *touched;
	bool sync; /* what was touched */
	bool last; /* no scan follows */
};

/* What copy_index_hash() adds before the node's children. */
void copy_node_hash(const struct copy_node *n, struct sha256 *sum);

/* Brings the indexes and the digest up to date. The sender also sends the differences. The receiver
 * of an archive gets only the digest, so that it can restore any number of files. */
int copy_scan(struct copy *c, struct copy_scan_options options, struct err *e);
/* Adds the trees' disk space and inodes to f->size and f->count. */
int copy_measure(struct copy *c, struct copy_frame *f, struct err *e);
struct block_reader *copy_reader(struct copy *c);
int copy_report(struct copy *c, struct err *e); /* calls c->report if that is due */
/* ENOSPC unless the disk can spare so much more. */
int copy_check_room(const struct copy *c, int64_t bytes, int64_t inodes, struct err *e);

#endif
