/* A manifest describes a tree whose contents are in packs. A pack is plain bytes, named by a random
 * number other than 0, and any number of manifests may refer to it.
 *
 * A manifest is frames (volume/copy/stream.h), and is stored, so its form is permanent:
 *
 *   COPY_BEGIN   size, count: as in an archive; data: the origin, for which the stamps hold.
 *                With tracked files, rdev: the tracker's mark; mtime_s: when they were last read
 *                whole, in seconds since the boot; offset: the manifests since then, with this one
 *   COPY_ENTRY   one for each name, a directory before its entries, and those sorted. count: the
 *                depth; path: the name; attributes, size and stamp; data: the target of a symbolic
 *                link. The root has depth 0. Without a mode it is a hard link to the path in data
 *   COPY_BLOCKS  after the entry of a file; data: struct manifest_block, in ascending order
 *   COPY_END     data: the digest, as in an archive
 *
 * In a file that is `patched`, a block of full length may have patches, which replace some of its
 * pages. Their number is added to its offset, and they follow it, oldest first. So a manifest needs
 * no other manifest, and readers that know no patches refuse it.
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

#define MANIFEST_PATCHES_MAX 64

/* A block, and then its patches. A patch has a pack, and its hash is that of its pages alone. */
struct manifest_stack {
	size_t patches;
	struct manifest_block layers[1 + MANIFEST_PATCHES_MAX];
};

void manifest_stack_reset(struct manifest_stack *s, struct manifest_block block);
/* Drops the patches of which no page is left. */
void manifest_stack_push(struct manifest_stack *s, const struct manifest_block *patch);
uint64_t manifest_stack_pages(const struct manifest_stack *s);
size_t manifest_stack_top(const struct manifest_stack *s, int page); /* the layer that counts */
void manifest_patch_hash(const struct manifest_block *patch, const char *block,
                         unsigned char out[COPY_HASH]);

/* One layer of a stack, with all that it takes to read it. */
struct manifest_layer {
	struct manifest_block block;
	int32_t length; /* of the block in its file */
	bool is_patch;
};

/* Puts its pages at their places in `block`. EBADMSG: they do not match their hash. */
typedef int pack_read_fn(void *ctx, uint64_t pack, int64_t at, void *p, size_t n, struct err *e);
int manifest_layer_load(const struct manifest_layer *l, char *block, pack_read_fn *read, void *ctx,
                        struct err *e);
int manifest_mismatch(struct err *e); /* that error */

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
	int64_t patched_size; /* of the current file; 0 unless it is patched */
};

/* The current frame is then COPY_BEGIN. Release the stream afterwards, also after an error. */
int manifest_open(struct manifest_reader *m, struct source from, struct err *e);
/* Goes on to the next COPY_ENTRY or to COPY_END, where it stays. */
int manifest_next_entry(struct manifest_reader *m, struct err *e);
/* After manifest_begin_blocks() at the entry of a file: 1 and its next block, or 0 when the reader
 * has arrived at the next entry. */
int manifest_begin_blocks(struct manifest_reader *m, struct err *e);
int manifest_next_block(struct manifest_reader *m, struct manifest_stack *out, struct err *e);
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
