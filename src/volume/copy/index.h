/* What the receiver of a tree copy holds, in memory. Each side has its own index: the sender's is
 * built from what it sent, the receiver's from what it reads back. */
#ifndef VOLUME_COPY_INDEX_H
#define VOLUME_COPY_INDEX_H

#include "codec/crypto/sha256.h"
#include "volume/copy/stamp.h"
#include "volume/copy/stream.h"

#include <time.h>

#define COPY_HASH 16 /* bytes of a SHA-256 */

enum copy_kind { COPY_ABSENT, COPY_IS_DIR, COPY_IS_FILE, COPY_IS_SPECIAL, COPY_IS_LINK };

struct copy_block {
	int64_t offset;                /* little-endian in the stream */
	unsigned char hash[COPY_HASH]; /* zero for a block of zeros */
};

struct copy_node {
	char *name;
	enum copy_kind kind;
	bool settled;  /* its stamp vouches for what was read */
	bool created;  /* by the current pass */
	bool verified; /* the receiver has read it back, and has not written to it or below it since
	                */
	bool patched;  /* as in struct copy_frame; it stays so */
	uint32_t doubts; /* these three are the sender's, from when it last read the file */
	uint64_t version;
	struct page_sums *sums; /* NULL unless it is tracked */
	unsigned char attrs[COPY_HASH];
	int64_t size;
	struct copy_stamp stamp;
	struct timespec atime;
	struct copy_node *children; /* sorted by name */
	struct copy_block *blocks;  /* sorted; holes have none */
	size_t nchildren, nblocks;
};

void copy_hash(struct str bytes, unsigned char out[COPY_HASH]); /* manifest.c */

void copy_node_clear(struct copy_node *n); /* frees all but its name */
void copy_node_release(struct copy_node *n);
struct copy_node *copy_node_add_child(struct copy_node *n); /* zeroed; may move the others */
void copy_node_add_block(struct copy_node *n, const struct copy_block *b);
void copy_node_set_name(struct copy_node *n, struct str name);
struct copy_node *copy_node_find_child(const struct copy_node *n, struct str name); /* or NULL */

/* Leaves out access times, and whether zeros are allocated: file systems differ in both. */
void copy_index_hash(const struct copy_node *n, struct sha256 *sum);

/* Depth first: a COPY_NODE with the count of its children or blocks, and then these. */
int copy_index_send(const struct copy_node *n, struct copy_stream *s, struct err *e);
int copy_index_receive(struct copy_node *n, struct copy_stream *s, struct err *e);

#endif
