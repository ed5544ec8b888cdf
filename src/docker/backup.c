/* `docker save` and `docker load` for any account, which backups with data need. */
#include "docker/docker.h"

#include "admin/admin.h"
#include "base/clock.h"

#define LOAD_MS (6 * 3600 * 1000) /* in all: the client pauses while restic seeks a layer */

int backup_image_save(struct req *r, struct err *e)
{
	return admin_choose_account(r, e) ? -1 : image_save(r, e);
}

int backup_image_load(struct req *r, struct err *e)
{
	r->body_until_ms = clock_mono_ms() + LOAD_MS;
	return admin_choose_account(r, e) ? -1 : image_load(r, e);
}
