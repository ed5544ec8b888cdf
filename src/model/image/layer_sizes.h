/* What each layer of an image holds, as far as its history tells. Pure.
 *
 * A history is optional, and a build adds only its own steps to it. So its entries stand for the
 * uppermost layers, and of those below only the sum is known. */
#ifndef MODEL_LAYER_SIZES_H
#define MODEL_LAYER_SIZES_H

#include "model/image/image.h"

/* How many of its lowest layers have no entry. */
size_t image_untold_layers(const struct image *img);

/* One size for each layer, in `a`. The sum of the untold ones stands at the last of those. */
int64_t *image_layer_sizes(struct arena *a, const struct image *img);

#endif
