#include "volume/copy/layer_batch.h"

#include "codec/crypto/sha256_many.h"

#include <stdlib.h>

#define SMALL_PAGES 4 /* a larger patch is rare, and is checked by itself */

/* Copies of layers of one length. */
struct bin {
	size_t length, count;
	char *bytes;
	unsigned char hashes[SHA256_LANES][COPY_HASH];
};

struct layer_batch {
	struct bin bins[1 + SMALL_PAGES]; /* whole blocks, and patches by their number of pages */
};

struct layer_batch *layer_batch_new(void)
{
	struct layer_batch *b = or_die(calloc(1, sizeof *b));

	for (size_t i = 0; i <= SMALL_PAGES; i++)
		b->bins[i].length = i ? i * MANIFEST_PAGE : COPY_BLOCK;
	return b;
}

void layer_batch_free(struct layer_batch *b)
{
	for (size_t i = 0; b && i <= SMALL_PAGES; i++)
		free(b->bins[i].bytes);
	free(b);
}

static struct bin *bin_of(struct layer_batch *b, const struct manifest_layer *l)
{
	const int pages = __builtin_popcountll(l->block.pages);

	if (!l->block.pack || l->length != COPY_BLOCK)
		return NULL;
	if (l->block.pages == UINT64_MAX)
		return b->bins;
	return l->is_patch && pages && pages <= SMALL_PAGES ? &b->bins[pages] : NULL;
}

static int bin_check(struct bin *bin, struct err *e)
{
	struct sha256_job jobs[SHA256_LANES];
	const size_t count = bin->count;

	bin->count = 0;
	for (size_t i = 0; i < count; i++)
		jobs[i].message = bin->bytes + i * bin->length;
	sha256_many(jobs, count, bin->length);
	for (size_t i = 0; i < count; i++)
		if (memcmp(jobs[i].digest, bin->hashes[i], COPY_HASH) != 0)
			return manifest_mismatch(e);
	return 0;
}

int layer_batch_load(struct layer_batch *b, const struct manifest_layer *l, char *block,
                     pack_read_fn *read, void *ctx, struct err *e)
{
	struct bin *bin = bin_of(b, l);
	char *copy;

	if (!bin)
		return manifest_layer_load(l, block, read, ctx, e);
	bin->bytes = bin->bytes ?: or_die(malloc(SHA256_LANES * bin->length));
	copy = bin->bytes + bin->count * bin->length;
	if (read(ctx, l->block.pack, l->block.at, copy, bin->length, e))
		return -1;
	for (int64_t start = 0, end; manifest_block_run(&l->block, INT64_MAX, &start, &end);
	     start = end) {
		memcpy(block + start, copy, (size_t)(end - start));
		copy += end - start;
	}
	memcpy(bin->hashes[bin->count++], l->block.hash, COPY_HASH);
	return bin->count == SHA256_LANES ? bin_check(bin, e) : 0;
}

int layer_batch_flush(struct layer_batch *b, struct err *e)
{
	for (size_t i = 0; i <= SMALL_PAGES; i++)
		if (bin_check(&b->bins[i], e))
			return -1;
	return 0;
}
