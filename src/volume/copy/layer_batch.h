/* Keeps copies of the layers of a manifest, and hashes them later, several at a time
 * (codec/crypto/sha256_many.h). One batch serves either a reader or a writer. */
#ifndef VOLUME_COPY_LAYER_BATCH_H
#define VOLUME_COPY_LAYER_BATCH_H

#include "volume/copy/shelf.h"

struct layer_batch; /* of up to 4 MiB */

/* `shelf` is a writer's, or NULL. */
struct layer_batch *layer_batch_new(struct shelf *shelf);
void layer_batch_free(struct layer_batch *b);

/* As manifest_layer_load(), but an EBADMSG may be that of an earlier layer. Nothing that it has
 * loaded may be trusted before the flush. */
int layer_batch_load(struct layer_batch *b, const struct manifest_layer *l, char *block,
                     pack_read_fn *read, void *ctx, struct err *e);
/* As manifest_patch_hash() and shelf_put_patch(), in order, and at the latest in the flush. */
int layer_batch_put_patch(struct layer_batch *b, const struct manifest_block *patch,
                          const char *block, struct err *e);
int layer_batch_flush(struct layer_batch *b, struct err *e);

#endif
