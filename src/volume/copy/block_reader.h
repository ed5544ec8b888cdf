/* Reads and hashes the blocks of a file on several threads, and returns them in order.
 *
 * SHA-256 is far slower than memory, and a pass over a busy file finds most blocks as the pass
 * before left them. So the reader can cache each block's hash under a fingerprint: XXH3 with 128
 * bits and a random secret. Fingerprints never leave the process, and each is compared only with
 * that of the same place in the same file. */
#ifndef VOLUME_COPY_BLOCK_READER_H
#define VOLUME_COPY_BLOCK_READER_H

#include "base/page_set.h"
#include "volume/copy/index.h"

#define BLOCK_SECTOR 512 /* no file system has smaller holes */

struct file_block {
	int64_t offset, length;
	uint64_t sectors[COPY_BLOCK / BLOCK_SECTOR / 64]; /* a bit for each that is no hole */
	unsigned char hash[COPY_HASH];                    /* as in struct copy_block */
	const char *data; /* with zeros for the holes; NULL if the hash was known */
};

struct block_range {
	int fd;
	int64_t base;            /* where the file begins in `fd` */
	int64_t from, to;        /* in the file; `from` is a multiple of COPY_BLOCK */
	const struct stat *file; /* if it is set, hashes are cached for this file's next reading */
	/* May be NULL. It is asked for each block in turn, and spares reading it by returning its
	 * hash. */
	const unsigned char *(*known_hash)(void *ctx, int64_t offset);
	void *ctx;
	const struct page_set *pages; /* if it is set, exactly the others are taken for holes */
};

struct block_reader;

struct block_reader *block_reader_new(void);
void block_reader_free(struct block_reader *r); /* fine with NULL */

void block_reader_start(struct block_reader *r, struct block_range range);
/* 1 and the next block that is not wholly a hole, which is valid until the next call; 0 at the
 * end. What a file has lost meanwhile reads as zeros. */
int block_reader_next(struct block_reader *r, struct file_block **out, struct err *e);
/* Gives the current block its data, if it has none. The hash is then of these bytes. */
int block_reader_load(struct block_reader *r, struct file_block *b, struct err *e);

/* The next run of data from *start on, as offsets in the block. False: there is none. */
bool file_block_run(const struct file_block *b, int64_t *start, int64_t *end);
int64_t file_block_bytes(const struct file_block *b); /* of all its runs */
bool file_block_is_zeros(const struct file_block *b);

#endif
