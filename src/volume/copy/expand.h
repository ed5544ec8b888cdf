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

/* Leaves out what is neither above nor below `path`, such as "./a/b", which it borrows. Call it
 * before the first frame, and only without a base. */
void expander_narrow(struct expander *x, struct str path);

/* From COPY_BEGIN to COPY_END; `f` is valid until the next call. A COPY_DATA has only data.n. */
int expander_next(struct expander *x, struct copy_frame *f, struct err *e);

/* Where the bytes of the last COPY_DATA are: returns the layer that has its byte at `offset` in the
 * file, and in *end the offset up to which it has them all. With a pack of 0 they are zeros. */
struct manifest_layer expander_place(const struct expander *x, int64_t offset, int64_t *end);

/* After the first frame: how many snapshots may have patches in this one. */
int64_t expander_generations(const struct expander *x);

/* Completes the last COPY_DATA. EBADMSG: the block does not match its hash. */
int expander_load(struct expander *x, struct copy_frame *f, pack_read_fn *read, void *ctx,
                  struct err *e);
/* Faster, for a receiver that uses nothing without the COPY_END: that error may then come from any
 * later call, at the latest in place of that frame. */
void expander_check_late(struct expander *x);

#endif
