/* A manifest describes a tree whose contents are in packs. A pack is plain bytes, named by a random
 * number other than 0, and any number of manifests may refer to it.
 *
 * A manifest is frames (volume/copy/stream.h), and is stored, so its form is permanent:
 *
 *   COPY_BEGIN   size, count: as in an archive; data: the origin, for which the stamps hold
 *   COPY_ENTRY   one for each name, a directory before its entries, and those sorted. count: the
 *                depth; path: the name; attributes, size and stamp; data: the target of a symbolic
 *                link. The root has depth 0. Without a mode it is a hard link to the path in data
 *   COPY_BLOCKS  after the entry of a file; data: struct manifest_block, in ascending order
 *   COPY_END     data: the digest, as in an archive
 *
 * The reader trusts nothing (EBADMSG), and its memory does not grow with the manifest. */
#ifndef VOLUME_COPY_MANIFEST_H
#define VOLUME_COPY_MANIFEST_H

#include "volume/copy/index.h"

#define MANIFEST_PAGE (COPY_BLOCK / 64)

/* Little-endian. Holes have none. */
struct manifest_block {
	int64_t offset; /* in the file: a multiple of COPY_BLOCK */
	uint64_t pages; /* a bit for each page that is no hole; the pack has only these */
	uint64_t pack;  /* 0: the block is all zeros */
	int64_t at;     /* in the pack */
	unsigned char hash[COPY_HASH]; /* as in struct copy_block */
};

struct pack {
	uint64_t id;
	int64_t size;
};

DEFINE_LIST(packs, struct pack);

struct manifest_reader {
	struct copy_stream stream;
	struct copy_frame frame; /* the current one */
	struct str blocks;       /* what is left of it, if it is COPY_BLOCKS */
	int64_t next_offset;
};

/* The current frame is then COPY_BEGIN. Release the stream afterwards, also after an error. */
int manifest_open(struct manifest_reader *m, struct source from, struct err *e);
/* Goes on to the next COPY_ENTRY or to COPY_END, where it stays. */
int manifest_next_entry(struct manifest_reader *m, struct err *e);
/* After manifest_begin_blocks() at the entry of a file: 1 and its next block, or 0 when the reader
 * has arrived at the next entry. */
int manifest_begin_blocks(struct manifest_reader *m, struct err *e);
int manifest_next_block(struct manifest_reader *m, struct manifest_block *out, struct err *e);
int manifest_skip(struct manifest_reader *m, struct err *e);         /* an entry and all below it */
bool manifest_is_at(const struct manifest_reader *m, int64_t depth); /* an entry of that depth */
int manifest_malformed(struct err *e);

/* The COPY_ATTRS, COPY_SPECIAL or COPY_LINK of an entry, without a path. */
struct copy_frame manifest_attrs(const struct copy_frame *entry);

/* The bytes that a pack has of a block, in a file of `size` bytes. */
int64_t manifest_block_bytes(const struct manifest_block *b, int64_t size);
/* The next run of pages from *start on, as offsets in the block. False: there is none. */
bool manifest_block_run(const struct manifest_block *b, int64_t size, int64_t *start, int64_t *end);

#endif
