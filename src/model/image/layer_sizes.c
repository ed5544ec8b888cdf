#include "model/image/layer_sizes.h"

size_t image_untold_layers(const struct image *img)
{
	size_t untold = img->layers.n;

	for (size_t i = 0; i < img->history.n && untold; i++)
		untold -= !img->history.v[i].empty_layer;
	return untold;
}

int64_t *image_layer_sizes(struct arena *a, const struct image *img)
{
	int64_t rest = img->size, *sizes = arena_new_n(a, int64_t, img->layers.n);
	size_t untold = image_untold_layers(img), k = untold;

	for (size_t i = 0; i < img->history.n && k < img->layers.n; i++)
		if (!img->history.v[i].empty_layer)
			rest -= sizes[k++] = img->history.v[i].size;
	if (img->layers.n && rest > 0)
		sizes[(untold ?: img->layers.n) - 1] += rest;
	return sizes;
}
