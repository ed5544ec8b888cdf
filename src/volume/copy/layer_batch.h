/* Loads the layers of a manifest at once, and checks their hashes later, several at a time
 * (codec/crypto/sha256_many.h). Nothing that it has loaded may be trusted before the flush. */
#ifndef VOLUME_COPY_LAYER_BATCH_H
#define VOLUME_COPY_LAYER_BATCH_H

#include "volume/copy/manifest.h"

struct layer_batch; /* of up to 5 MiB */

struct layer_batch *layer_batch_new(void);
void layer_batch_free(struct layer_batch *b);

/* As manifest_layer_load(), but an EBADMSG may be that of an earlier layer. */
int layer_batch_load(struct layer_batch *b, const struct manifest_layer *l, char *block,
                     pack_read_fn *read, void *ctx, struct err *e);
int layer_batch_flush(struct layer_batch *b, struct err *e);

#endif
