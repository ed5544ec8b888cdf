#include "store/volume/places.h"

#include "model/backup/backup.h"
#include "model/keys.h"
#include "store/backup/restored.h"
#include "store/cmd/object.h"
#include "store/volume/volume_copy.h"

int site_read(struct object_tree state, struct str account, struct str volume, struct site *out,
              struct err *e)
{
	struct str key = key_make(state.a, KEY_VOLUME, account, volume);
	struct backup_status backups = { 0 };

	*out = (struct site){ 0 };
	if (state.get(state.txn, state.a, key, volume_fields, &out->volume, e) < 0)
		return -1;
	if (!out->volume.node.n)
		return 0;
	key = key_make(state.a, KEY_NODE, out->volume.node);
	if (state.get(state.txn, state.a, key, node_fields, &out->home, e) < 0)
		return -1;
	if (!str_is(out->home.state, "lost"))
		return 0;
	if (state.get(state.txn, state.a, STR(KEY_BACKUP), backup_status_fields, &backups, e) < 0)
		return -1;
	if (volume_awaits_backup(&out->volume, &backups))
		out->awaited = backups.restoring;
	return volume_newest_copy(state, &out->volume, (struct copy_query){ .restorable = true },
	                          &out->copy, e);
}

int sites_read(struct object_tree state, const struct container *c, struct sites *out,
               struct err *e)
{
	struct site *each = arena_new_n(state.a, struct site, c->mounts.n);

	*out = (struct sites){ each };
	for (size_t i = 0; i < c->mounts.n; i++) {
		const struct mount_point *m = &c->mounts.v[i];

		if (str_is(m->type, "volume") && m->name.n &&
		    site_read(state, c->account, m->name, &each[i], e))
			return -1;
	}
	return 0;
}

int reach_read(struct object_tree state, const struct container *c, struct str node,
               struct reach *out, struct err *e)
{
	struct sites sites;

	if (sites_read(state, c, &sites, e))
		return -1;
	*out = reach_on(c, &sites, node);
	return 0;
}

struct object_tree command_state(struct command_env *c)
{
	return edit_of(c, c->account).tree;
}
