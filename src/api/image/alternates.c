/* An image's alternates for other architectures (model/image/image.h), as the APIs look them up. */
#include "api/container/create_steps.h"

#include "image/manifest.h"

int image_take_alternate(struct req *r, struct view_txn *t, struct str platform,
                         struct image *image, struct err *e)
{
	struct arena *a = &r->arena;
	struct platform want;

	if (platform_parse(a, platform, &want, e))
		return -1;
	for (size_t i = 0; i < image->alternates.n; i++) {
		struct str key = key_make(a, KEY_IMAGE, image->account, image->alternates.v[i]);
		struct image other = { 0 };

		if (view_get(t, a, key, image_fields, &other, e) < 0)
			return -1;
		if (platform_fits(&want, &(struct platform){ other.os, other.architecture,
		                                             other.variant })) {
			*image = other;
			break;
		}
	}
	return 0;
}
