/* `docker save` and `docker load` for any account, which backups with data need. */
#include "docker/docker.h"

#include "admin/admin.h"
#include "base/clock.h"
#include "model/messages.h"
#include "store/image_census.h"

#include <errno.h>

#define LOAD_MS (6 * 3600 * 1000) /* in all: the client pauses while restic seeks a layer */

static bool is_unused_build_step(struct req *r, struct str id)
{
	struct image_census census;
	auto_view t = { 0 };
	struct err ignored;

	if (api_view(r, &t, &ignored) || image_census_take(&t, &r->arena, &census, &ignored))
		return false;
	for (const struct census_image *m = census.images.v; m < census.images.v + census.images.n;
	     m++)
		if (str_eq(m->id, id) && str_eq(m->account, who(r)->login))
			return !m->wanted;
	return false;
}

/* An unused build step has one copy, and is lost with its node. A backup is complete without it, as
 * it is without an image that has been removed. */
int backup_image_save(struct req *r, struct err *e)
{
	struct str id = req_var(r, "name");

	if (admin_choose_account(r, e))
		return -1;
	if (image_save(r, e) == 0)
		return 0;
	if (is_unused_build_step(r, id))
		return err_set(e, ENOENT, MSG_NO_SUCH_IMAGE ": no node has the build step %.*s",
		               STR_ARG(id));
	return -1;
}

int backup_image_load(struct req *r, struct err *e)
{
	r->body_until_ms = clock_mono_ms() + LOAD_MS;
	return admin_choose_account(r, e) ? -1 : image_load(r, e);
}
