/* Turns a manifest into the frames of an archive (volume/copy/copy.h). Equal manifests give equal
 * bytes in every release, because a snapshot's size and MD5 are stored.
 *
 * With a base, the frames change a tree that equals the base into that of the manifest.
 *
 * It only reads its sources, so the client can use it too. EBADMSG: a manifest is malformed. */
#ifndef VOLUME_COPY_EXPAND_H
#define VOLUME_COPY_EXPAND_H

#include "volume/copy/manifest.h"

struct expander;

/* `base` has no read function if there is none. */
struct expander *expander_new(struct source manifest, struct source base);
void expander_free(struct expander *x);

/* From COPY_BEGIN to COPY_END; `f` is valid until the next call. A COPY_DATA has only data.n. */
int expander_next(struct expander *x, struct copy_frame *f, struct err *e);

/* Where the bytes of the last COPY_DATA are. With a pack of 0 they are zeros. */
void expander_place(const struct expander *x, uint64_t *pack, int64_t *at);

/* Sets f->data of the last COPY_DATA. EBADMSG: the block does not match its hash. */
typedef int pack_read_fn(void *ctx, uint64_t pack, int64_t at, void *p, size_t n, struct err *e);
int expander_load(struct expander *x, struct copy_frame *f, pack_read_fn *read, void *ctx,
                  struct err *e);

#endif
