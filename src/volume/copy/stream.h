/* The frames of a tree copy: a length (4 bytes, big-endian) and a record. Snapshots are stored in
 * this format, so numbers and tags are permanent. */
#ifndef VOLUME_COPY_STREAM_H
#define VOLUME_COPY_STREAM_H

#include "codec/field.h"
#include "codec/source.h"

#define COPY_FRAME_MAX (1u << 20)
#define COPY_PATH_MAX  4095
#define COPY_BLOCK     (INT64_C(256) << 10)
#define COPY_DIGEST    32

/* The `version` of a move's COPY_BEGIN. Release 0.7.0 has none, and may leave out the page in which
 * a patched file has ended before it grew. */
#define COPY_SENDER_VERSION 1

enum copy_frame_type {
	/* from the sender */
	COPY_BEGIN = 1,   /* size, count: the disk space and inodes needed */
	COPY_TREE = 2,    /* count: the number of the tree that the following paths are in */
	COPY_REMOVE = 3,  /* path */
	COPY_MKDIR = 4,   /* path */
	COPY_FILE = 5,    /* path, size: opens or creates it for COPY_DATA and COPY_HOLE */
	COPY_DATA = 6,    /* offset, data */
	COPY_HOLE = 7,    /* offset, size */
	COPY_ATTRS = 8,   /* path, attributes: of the open file, or else of a file or directory */
	COPY_SPECIAL = 9, /* path, attributes, rdev; data: the target of a symbolic link */
	COPY_LINK = 10,   /* path; data: an earlier path of the same inode */
	COPY_END = 11,    /* of a pass; data: the digest; size: an archive's patched bytes */
	/* from the receiver */
	COPY_NODE = 12,     /* see copy_index_send() */
	COPY_BLOCKS = 13,   /* likewise */
	COPY_VERIFIED = 14, /* data: the digest */
	COPY_BUSY = 15,     /* it is still reading */
	COPY_ERROR = 16,    /* count: errno; data: the message */
	/* see volume/copy/manifest.h and volume/copy/pack.h */
	COPY_ENTRY = 17,
	COPY_PACK = 18,
	COPY_PASS = 19,
	COPY_BORROW = 20,
};

struct copy_frame {
	uint32_t type;
	struct str path, data;
	int64_t offset, size, count;
	uint32_t mode, uid, gid;
	uint64_t rdev;
	int64_t mtime_s, mtime_ns, atime_s, atime_ns;
	struct pairs xattrs;
	struct str stamp; /* a struct copy_stamp: the file is unchanged while it has that */
	/* Of a COPY_FILE or COPY_ENTRY: the sender has not read all of the file, so its contents
	 * are not in the digest. Instead, each of its COPY_DATA has a checksum. */
	bool patched;
	uint64_t checksum;
	uint64_t version; /* of a COPY_ENTRY (volume/track/changes.h) */
	uint32_t run;     /* likewise, and never stored (volume/copy/shelf.h) */
};
extern const struct field copy_frame_fields[];

struct copy_stream {
	int fd;             /* borrowed */
	struct source from; /* if it has a read function, that is read instead */
	struct buf in, out;
	size_t consumed;
	struct arena arena;
};

struct copy_stream copy_stream_of(int fd);
void copy_stream_release(struct copy_stream *s);
int copy_stream_put(struct copy_stream *s, const struct copy_frame *f, struct err *e);
int copy_stream_flush(struct copy_stream *s, struct err *e);
int copy_stream_send(struct copy_stream *s, const struct copy_frame *f, struct err *e); /* both */
int copy_frame_encode(struct buf *out, const struct copy_frame *f, struct err *e); /* appends */
size_t copy_frame_size(const struct copy_frame *f); /* in a stream; data.p is not read */
/* Of a COPY_DATA. All have this bit, so that their size in a stream is known without the data. */
#define COPY_CHECKSUM_BIT (UINT64_C(1) << 32)
uint64_t copy_frame_checksum(const struct copy_frame *f);
/* `f` is valid until the next call. ECONNRESET at the end; COPY_ERROR becomes the error. */
int copy_stream_get(struct copy_stream *s, struct copy_frame *f, struct err *e);

#endif
