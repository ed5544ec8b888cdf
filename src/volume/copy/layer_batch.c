#include "volume/copy/layer_batch.h"

#include "codec/crypto/sha256_many.h"

#include <stdlib.h>

#define BATCH_BYTES (SHA256_LANES * COPY_BLOCK)
#define LAYERS_MAX  (BATCH_BYTES / MANIFEST_PAGE)

struct layer_batch {
	struct shelf *shelf;
	size_t count, used;
	struct manifest_block layers[LAYERS_MAX];
	struct sha256_job jobs[LAYERS_MAX];
	char bytes[BATCH_BYTES];
};

struct layer_batch *layer_batch_new(struct shelf *shelf)
{
	struct layer_batch *b = or_die(malloc(sizeof *b));

	b->shelf = shelf;
	b->count = b->used = 0;
	return b;
}

void layer_batch_free(struct layer_batch *b)
{
	free(b);
}

static size_t length_of(const struct manifest_block *layer)
{
	return (size_t)__builtin_popcountll(layer->pages) * MANIFEST_PAGE;
}

/* Returns the place for its pages, or NULL. */
static char *layer_add(struct layer_batch *b, const struct manifest_block *layer, struct err *e)
{
	const size_t length = length_of(layer);
	char *copy;

	if ((b->count == LAYERS_MAX || length > BATCH_BYTES - b->used) && layer_batch_flush(b, e))
		return NULL;
	copy = b->bytes + b->used;
	b->used += length;
	b->layers[b->count] = *layer;
	b->jobs[b->count++] = (struct sha256_job){ .message = copy, .length = length };
	return copy;
}

int layer_batch_load(struct layer_batch *b, const struct manifest_layer *l, char *block,
                     pack_read_fn *read, void *ctx, struct err *e)
{
	char *copy;

	/* The hash of a block with holes covers their zeros too. */
	if (!l->block.pack || l->length != COPY_BLOCK ||
	    !(l->is_patch || l->block.pages == UINT64_MAX))
		return manifest_layer_load(l, block, read, ctx, e);
	copy = layer_add(b, &l->block, e);
	if (!copy || read(ctx, l->block.pack, l->block.at, copy, length_of(&l->block), e))
		return -1;
	for (int64_t start = 0, end; manifest_block_run(&l->block, INT64_MAX, &start, &end);
	     start = end) {
		memcpy(block + start, copy, (size_t)(end - start));
		copy += end - start;
	}
	return 0;
}

int layer_batch_put_patch(struct layer_batch *b, const struct manifest_block *patch,
                          const char *block, struct err *e)
{
	char *copy = layer_add(b, patch, e);

	if (!copy)
		return -1;
	for (int64_t start = 0, end; manifest_block_run(patch, INT64_MAX, &start, &end);
	     start = end)
		copy = mempcpy(copy, block + start, (size_t)(end - start));
	return 0;
}

int layer_batch_flush(struct layer_batch *b, struct err *e)
{
	const size_t count = b->count;

	b->count = b->used = 0;
	sha256_many(b->jobs, count);
	for (size_t i = 0; i < count; i++) {
		struct manifest_block *layer = &b->layers[i];

		if (b->shelf) {
			memcpy(layer->hash, b->jobs[i].digest, COPY_HASH);
			if (shelf_put_patch(b->shelf, layer, e))
				return -1;
		} else if (memcmp(layer->hash, b->jobs[i].digest, COPY_HASH) != 0) {
			return manifest_mismatch(e);
		}
	}
	return 0;
}
