/* The files of a container that has never started. Its node fetches the image and fills the volumes
 * only at the first start, so whoever needs them earlier asks for that here. */
#include "api/container/create_steps.h"

#include "base/budget.h"
#include "base/clock.h"
#include "model/volume/drbd_volume.h"

#include <errno.h>

#define FETCH_TIMEOUT_MS 600000
#define MOUNT_TIMEOUT_MS 60000
#define MOUNT_POLL_MS    200

static int fetch_image(struct req *r, const struct container *c, struct str id, struct err *e)
{
	struct image_call call = { .account = c->account, .image = id };

	if (api_on(r, c->node, OP_IMAGE_HERE, image_call_fields, &call, NULL, NULL, NULL, 0, NULL,
	           NULL, FETCH_TIMEOUT_MS, e) == 0)
		return 0;
	/* An image that was removed by force may still have its layers on the node. */
	return e->code == ENOENT ? 0 : -1;
}

/* A look at any path mounts the volumes, which fills them. */
static int look_inside(struct req *r, const struct container *c, struct err *e)
{
	struct archive_call call = { .id = c->id, .account = c->account, .path = STR("/") };
	struct archive_stat root = { 0 };

	return api_on(r, c->node, OP_ARCHIVE_STAT, archive_call_fields, &call, archive_stat_fields,
	              &root, NULL, 0, NULL, NULL, FETCH_TIMEOUT_MS, e);
}

/* A new volume with two copies gets its file system after the container is created. */
static void await_drbd_volumes(struct req *r, const struct container *c)
{
	int64_t until_ms = clock_mono_ms() + MOUNT_TIMEOUT_MS;
	bool any = false;
	struct err why;

	for (size_t i = 0; i < c->mounts.n; i++)
		any |= volume_has_two_copies(&c->mounts.v[i].options);
	while (any && look_inside(r, c, &why) && why.code == EAGAIN && clock_mono_ms() < until_ms) {
		budget_rest();
		clock_sleep_ms(MOUNT_POLL_MS);
	}
}

int container_fetch_images(struct req *r, const struct container *c, struct err *e)
{
	if (c->started.ns)
		return 0;
	for (size_t i = 0; i < c->mounts.n; i++)
		if (c->mounts.v[i].image_id.n && fetch_image(r, c, c->mounts.v[i].image_id, e))
			return -1;
	if (fetch_image(r, c, c->image_id, e))
		return -1;
	await_drbd_volumes(r, c);
	return 0;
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
		if (!from.started.ns && from.mounts.n &&
		    (container_fetch_images(r, &from, e) || look_inside(r, &from, e)))
			return err_wrap(e, "fill the volumes of container %.*s",
			                STR_ARG(from.name));
	}
	return 0;
}
