/* What other commands may do with images. */
#ifndef STORE_CMD_IMAGE_H
#define STORE_CMD_IMAGE_H

#include "store/cmd.h"

/* Deletes each of these images with its references, if nothing needs it and `agrees` returns true.
 * Its parent is then offered in the same way. */
typedef bool image_agree_fn(void *ctx, struct str id, const struct strs *refs);
int images_delete_unneeded(struct command_env *c, const struct strs *ids, image_agree_fn *agrees,
                           void *ctx, struct err *e);

#endif
