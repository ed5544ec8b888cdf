#include "api/transfer/restores.h"

#include "api/handler.h"
#include "api/sizes.h"
#include "api/transfer/volume_archive.h"
#include "api/transfer/volume_snapshots.h"
#include "base/version.h"

#include <errno.h>

int api_restore_begin(struct req *r, struct str volume, struct str snapshot,
                      struct volume_restore *out, struct err *e)
{
	struct volume_restore q = { .volume = volume };
	struct volume_snapshot s;
	struct volume v = { 0 };
	struct object archive;

	/* Who restores after the loss of a node wants the files that the volume had last, and not
	 * those that an earlier restore has discarded. */
	if (!snapshot.n && api_volume_find(r, volume, &v, e) == 0 && api_node_is_lost(r, v.node) &&
	    api_restore_newest(r, volume, &s, e) == 0)
		snapshot = arena_printf(&r->arena, "%.*s@%.*s", STR_ARG(s.volume), STR_ARG(s.name));
	if (str_find(snapshot, '@') < 0)
		snapshot = arena_printf(&r->arena, "%.*s@%.*s", STR_ARG(volume),
		                        STR_ARG(snapshot.n ? snapshot : STR("latest")));
	if (records_need(r, RECORDS_RESTORE, "a restore in place", e) ||
	    api_volume_snapshot_find(r, snapshot, &s, e) ||
	    object_stat(OBJECTS_OF(r), s.path, &archive, e))
		return -1;
	q.snapshot = arena_printf(&r->arena, "%.*s@%.*s", STR_ARG(s.volume), STR_ARG(s.name));
	q.taken = s.created;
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
	struct str ref = arena_printf(&r->arena, "%.*s@latest", STR_ARG(volume));
	struct volume_restore last;
	struct volume v = { 0 };

	if (api_volume_find(r, volume, &v, e) ||
	    (api_restore_find(r, volume, &last, e) && e->code != ENOENT) ||
	    (api_volume_snapshot_find(r, ref, out, e) && e->code != ENOENT))
		return -1;
	if (last.origin.n && out->order < last.origin_installed.ns)
		return api_volume_snapshot_find(r, last.origin, out, e);
	if (out->order < last.origin_installed.ns)
		return err_set(e, ENOENT, "no snapshot was taken since the volume was undeleted");
	if (out->order < v.created.ns)
		return err_set(e, ENOENT, "no snapshot was taken since the volume was created");
	return 0;
}
