/* Exact, incremental copies of directory trees over a stream.
 *
 * The receiver begins by describing what it already has, so an interrupted copy resumes without any
 * state on disk. The sender then makes passes, each of which sends the blocks and attributes that
 * differ. After a pass the receiver syncs, reads back what it wrote, and answers with a digest of
 * its trees. Only a pass over trees that nobody is changing gives a consistent copy.
 *
 * An archive is the stream of a first pass to a receiver that has nothing.
 *
 * Everything blocks and may change the current directory. After an error, only copy_release(). */
#ifndef VOLUME_COPY_H
#define VOLUME_COPY_H

#include "volume/copy/index.h"
#include "volume/copy/tracking.h"

struct copy_tree {
	int read_fd;      /* on a read-only mount, which leaves access times alone */
	int write_fd;     /* the receiver's */
	struct strs skip; /* top-level names that are not copied */
	struct copy_node index;
};

struct copy_progress {
	int64_t total, done; /* bytes of files: all, and those that this pass has dealt with */
	int64_t sent;        /* by this pass */
};

struct copy {
	struct copy_tree *trees;
	size_t count;
	struct copy_stream stream;
	int disk_fd; /* the receiver's: any file on the trees' disk that is outside their quotas */
	struct str node; /* the name of the one that has this disk, for messages; may be empty */
	int64_t reclaimable; /* bytes that the node frees on that disk as it fills up */
	bool archive;        /* the sender hears no answers; the receiver gives only the digest */
	/* A receiver of an archive that has a note starts by sending it as a COPY_VERIFIED. The
	 * note names the archive that the tree holds, and is empty if that is not known. The
	 * COPY_BEGIN has the next note as `path`. If it has the current one as `data`, the archive
	 * is a patch (volume/copy/expand.h), whose result is not read back. Otherwise the tree is
	 * emptied. */
	bool has_note;
	int note_fd;
	int (*report)(struct copy *c, struct err *e); /* a few times a second; may be NULL */
	/* As write_barrier_wait() in os/writers.h. If it is NULL, every pass reads the files that
	 * are open for writing. */
	bool (*await_writes)(struct copy *c, int fd);
	struct copy_tracking tracking;
	struct copy_progress progress;
	int64_t reported_ms;
	struct block_reader *reader;       /* made when it is first needed */
	unsigned char digest[COPY_DIGEST]; /* after a pass */
};

int copy_send_begin(struct copy *c, struct err *e); /* ENOSPC: the receiver has no room */
/* `last`: it does nothing to make a further pass faster. EILSEQ: the receiver's trees differ. */
int copy_send_pass(struct copy *c, bool last, struct err *e);
/* After the last pass, while nobody writes to the trees: compares the files that were patched with
 * what was sent of them. It does not use the stream. EILSEQ: one differs; that ends the tracking.
 * ENOBUFS: none does, as far as they could be compared. */
int copy_check(struct copy *c, struct err *e);
bool copy_needs_check(const struct copy *c); /* there are such files */
/* Until the stream or the archive ends. The stream is not trusted. An error is also sent to the
 * sender. */
int copy_receive(struct copy *c, struct err *e);
void copy_send_error(struct copy *c, const struct err *e);
int copy_discard(struct copy *c, struct err *e); /* empties the receiver's trees */
void copy_release(struct copy *c);

#endif
