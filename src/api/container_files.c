/* See container_files.h. */
#include "api/container_files.h"

#include <errno.h>

#define FETCH_TIMEOUT_MS 600000

static int fetch_image(struct req *r, const struct container *c, struct str id, struct err *e)
{
	struct image_call call = { .account = c->account, .image = id };

	if (api_on(r, c->node, OP_IMAGE_HERE, image_call_fields, &call, NULL, NULL, NULL, 0, NULL,
	           NULL, FETCH_TIMEOUT_MS, e) == 0)
		return 0;
	return e->code == ENOENT ? 0
	                         : -1; /* removed by force: the node may still have its layers */
}

int container_fetch_images(struct req *r, const struct container *c, struct err *e)
{
	if (c->started.ns)
		return 0;
	for (size_t i = 0; i < c->mounts.n; i++)
		if (c->mounts.v[i].image_id.n && fetch_image(r, c, c->mounts.v[i].image_id, e))
			return -1;
	return fetch_image(r, c, c->image_id, e);
}

/* A look at any path mounts the volumes, which fills them. */
static int fill_volumes(struct req *r, const struct container *c, struct err *e)
{
	struct archive_call call = { .id = c->id, .account = c->account, .path = STR("/") };
	struct archive_stat root = { 0 };

	if (container_fetch_images(r, c, e))
		return -1;
	return api_on(r, c->node, OP_ARCHIVE_STAT, archive_call_fields, &call, archive_stat_fields,
	              &root, NULL, 0, NULL, NULL, FETCH_TIMEOUT_MS, e);
}

int volumes_from_fill(struct req *r, const struct host_config *h, struct err *e)
{
	for (size_t i = 0; i < h->volumes_from.n; i++) {
		auto_view t = { 0 };
		struct container from = { 0 };
		struct str ref, mode;

		str_cut(h->volumes_from.v[i], ':', &ref, &mode);
		if (api_view(r, &t, e) || container_find(r, &t, ref, &from, e))
			return -1;
		view_end(&t);
		if (!from.started.ns && from.mounts.n && fill_volumes(r, &from, e))
			return err_wrap(e, "fill the volumes of container %.*s",
			                STR_ARG(from.name));
	}
	return 0;
}
