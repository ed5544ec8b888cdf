#include "api/volume/restores.h"

#include "api/container/sizes.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/volume/volume_archive.h"
#include "api/volume/volume_snapshots.h"
#include "store/volume/snapshot_list.h"
#include "store/volume/volume_copy.h"

#include <errno.h>

int api_restore_copy(struct req *r, const struct volume *v, const struct volume_copy *copy,
                     struct volume_restore *out, struct err *e)
{
	struct copy_restore q = volume_copy_restore(&r->arena, v, copy);

	if (copy->manual)
		return err_set(e, ENOENT,
		               "no such snapshot: %.*s@latest; an operator can restore %s with %s",
		               STR_ARG(v->name), volume_copy_describe(&r->arena, copy).p,
		               volume_copy_manual_remedy(&r->arena, v->account, v->name).p);
	if (api_command(r, q.cmd, q.fields, q.payload, NULL, NULL, e))
		return -1;
	return api_restore_find(r, v->name, out, e);
}

static int latest_check(struct req *r, const struct volume_snapshot *latest, struct err *e)
{
	struct volume_restore last = { 0 };

	if (api_volume_record(r, KEY_RESTORE, latest->volume, volume_restore_fields, &last, e) < 0)
		return -1;
	restore_settle_origin(&last);
	if (latest->order >= restore_first_order(&last))
		return 0;
	return err_set(
		e, ENOENT,
		"no snapshot of the present files of %.*s can be read, and its latest, %.*s, is "
		"from before its last restore; name one of `triton volume snapshots`",
		STR_ARG(latest->volume), STR_ARG(latest->name));
}

/* Who restores after the loss of a node wants the files that the volume had last, wherever they
 * are. Otherwise it goes back to the latest snapshot, for which `out` stays empty. */
static int source_choose(struct req *r, const struct volume *v, struct volume_copy *out,
                         struct err *e)
{
	const struct copy_query q = { .restorable = true };
	bool lost = api_node_is_lost(r, v->node);
	struct volume_snapshots all;
	auto_view t = { 0 };

	if (api_view(r, &t, e) ||
	    snapshots_list_own(object_tree_of(&t, &r->arena), v->account, v->name, &all, e))
		return -1;
	if (!lost)
		return all.n ? 0 : volume_backup_copy(object_tree_of(&t, &r->arena), v, q, out, e);
	if (volume_newest_copy(object_tree_of(&t, &r->arena), v, q, out, e))
		return -1;
	view_end(&t);
	if (!all.n || (out->kind != VOLUME_COPY_NONE && !out->manual))
		return 0;
	*out = (struct volume_copy){ 0 };
	return latest_check(r, &all.v[all.n - 1], e);
}

int api_restore_begin(struct req *r, struct str volume, struct str snapshot,
                      struct volume_restore *out, struct err *e)
{
	struct volume_restore q = { .volume = volume };
	struct volume_copy copy = { 0 };
	struct volume_snapshot s;
	struct volume v = { 0 };
	struct object archive;

	if (!snapshot.n && api_volume_find(r, volume, &v, e) == 0 && source_choose(r, &v, &copy, e))
		return -1;
	if (copy.kind != VOLUME_COPY_NONE)
		return api_restore_copy(r, &v, &copy, out, e);
	if (str_find(snapshot, '@') < 0)
		snapshot = arena_printf(&r->arena, "%.*s@%.*s", STR_ARG(volume),
		                        STR_ARG(snapshot.n ? snapshot : STR("latest")));
	if (api_volume_snapshot_find(r, snapshot, &s, e) || snapshot_check_trusted(&s, e) ||
	    object_stat(OBJECTS_OF(r), s.path, &archive, e))
		return -1;
	q.snapshot = arena_printf(&r->arena, "%.*s@%.*s", STR_ARG(s.volume), STR_ARG(s.name));
	q.taken = s.began;
	q.disk = volume_archive_quota(&archive);
	*out = (struct volume_restore){ 0 };
	return api_command(r, CMD_RESTORE_BEGIN, volume_restore_fields, &q, volume_restore_fields,
	                   out, e);
}

int api_volume_record(struct req *r, const char *kind, struct str volume, const struct field *f,
                      void *out, struct err *e)
{
	return api_get(r, key_make(&r->arena, kind, who(r)->login, volume), f, out, e);
}

int api_restore_find(struct req *r, struct str volume, struct volume_restore *out, struct err *e)
{
	int found;

	*out = (struct volume_restore){ 0 };
	found = api_volume_record(r, KEY_RESTORE, volume, volume_restore_fields, out, e);
	if (found == 0)
		return err_set(e, ENOENT, "volume %.*s has not been restored", STR_ARG(volume));
	return found < 0 ? -1 : 0;
}

int api_restore_newest(struct req *r, struct str volume, struct volume_snapshot *out, struct err *e)
{
	struct copy_query q = { .snapshots = true, .unattended = true };
	struct volume_copy copy;
	struct volume v = { 0 };
	auto_view t = { 0 };

	if (api_volume_find(r, volume, &v, e))
		return -1;
	q.patient = !api_node_is_lost(r, v.node);
	if (api_view(r, &t, e) ||
	    volume_newest_copy(object_tree_of(&t, &r->arena), &v, q, &copy, e))
		return -1;
	view_end(&t);
	if (copy.kind == VOLUME_COPY_NONE)
		return err_set(e, ENOENT, "no snapshot of the volume's present files can be read");
	if (copy.kind == VOLUME_COPY_BACKUP)
		return err_set(e, EBUSY,
		               "the last backup is newer than all snapshots that can be read; wait "
		               "for the lost nodes, or remove them, which restores that backup");
	return api_volume_snapshot_find(r, copy.ref, out, e);
}
