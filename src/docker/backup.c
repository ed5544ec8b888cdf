/* `docker save` and `docker load` for any account, which backups with data need. */
#include "docker/docker.h"

#include "admin/admin.h"
#include "base/clock.h"
#include "model/backup/backup.h"
#include "model/keys.h"
#include "model/messages.h"
#include "store/image/image_census.h"

#include <errno.h>

#define LOAD_MS (6 * 3600 * 1000) /* in all: the client pauses while restic seeks a layer */

/* Lost and drained nodes count too, and its maker need not have reported its copy yet. */
static bool may_be_on_a_node(struct view_txn *t, struct arena *a, const struct image_census *census,
                             const struct census_image *m)
{
	for (const struct node *n = census->nodes.v; n < census->nodes.v + census->nodes.n; n++)
		if (str_eq(n->id, m->made_on) ||
		    view_count(t, key_make(a, KEY_IMAGE_COPY, n->id, m->account, m->id)))
			return true;
	return false;
}

/* Why a backup is complete without an image that cannot be read, or NULL. An unused build step has
 * one copy, and is lost with its node. */
static const char *excuse(struct req *r, struct str id, const struct err *failure)
{
	struct image_census census;
	auto_view t = { 0 };
	struct err ignored;

	if (api_view(r, &t, &ignored) || image_census_take(&t, &r->arena, &census, &ignored))
		return NULL;
	for (const struct census_image *m = census.images.v; m < census.images.v + census.images.n;
	     m++) {
		if (!str_eq(m->id, id) || !str_eq(m->account, who(r)->login))
			continue;
		if (!m->wanted)
			return "no node has this build step";
		if ((failure->code == ENODATA || m->restored_on.n) &&
		    !may_be_on_a_node(&t, &r->arena, &census, m))
			return BACKUP_IMAGE_LOST;
	}
	return NULL;
}

int backup_image_save(struct req *r, struct err *e)
{
	struct str id = req_var(r, "name");
	const char *why;

	if (admin_choose_account(r, e))
		return -1;
	if (image_save(r, e) == 0)
		return 0;
	why = excuse(r, id, e);
	return why ? err_set(e, ENOENT, MSG_NO_SUCH_IMAGE ": %.*s: %s", STR_ARG(id), why) : -1;
}

int backup_image_load(struct req *r, struct err *e)
{
	r->body_until_ms = clock_mono_ms() + LOAD_MS;
	return admin_choose_account(r, e) ? -1 : image_load(r, e);
}
