#include "api/volume/volume_snapshots.h"

#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/volume/restores.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/log.h"
#include "object/reserved.h"
#include "store/state_walk.h"
#include "store/volume/snapshot_doubt.h"
#include "store/volume/snapshot_list.h"

#include <errno.h>
#include <sys/param.h>
#include <time.h>

struct str volume_snapshot_path(struct req *r, struct str volume, struct str name)
{
	return arena_printf(&r->arena, "/%.*s/stor/volume-snapshots/%.*s/%.*s",
	                    STR_ARG(who(r)->login), STR_ARG(volume), STR_ARG(name));
}

struct str volume_snapshot_timestamp(struct arena *a, int64_t ns)
{
	struct tm t;

	gmtime_r(&(time_t){ ns / NS_PER_SECOND }, &t);
	return arena_printf(a, "%d%02d%02d-%02d%02d%02d.%03d", t.tm_year + 1900, t.tm_mon + 1,
	                    t.tm_mday, t.tm_hour, t.tm_min, t.tm_sec, (int)(ns / 1000000 % 1000));
}

int api_volume_snapshots(struct req *r, struct str volume, struct volume_snapshots *out,
                         struct err *e)
{
	auto_view t = { 0 };

	*out = (struct volume_snapshots){ 0 };
	if (volume.n && volume_name_check(volume, e))
		return err_set(e, EINVAL, "\"%.*s\" is not the name of a volume",
		               STR_ARG(str_head(volume, 128)));
	if (view_begin(api_of(r)->view, &t, e))
		return -1;
	return snapshots_list(object_tree_of(&t, &r->arena), who(r)->login, volume, out, e);
}

int api_volume_snapshot_find(struct req *r, struct str ref, struct volume_snapshot *out,
                             struct err *e)
{
	struct volume_snapshots all;
	struct str volume, name;

	*out = (struct volume_snapshot){ 0 };
	if (!str_cut(ref, '@', &volume, &name) || !volume.n)
		return err_set(e, EINVAL,
		               "invalid snapshot \"%.*s\": write VOLUME@NAME or VOLUME@latest",
		               STR_ARG(str_head(ref, 128)));
	if (api_volume_snapshots(r, volume, &all, e))
		return -1;
	for (size_t i = all.n; i-- > 0;)
		if ((str_is(name, "latest") && !all.v[i].foreign) || str_eq(name, all.v[i].name)) {
			*out = all.v[i];
			return 0;
		}
	return err_set(e, ENOENT, "no such snapshot: %.*s; %s", STR_ARG(str_head(ref, 180)),
	               str_find(name, ',') < 0 ? "`triton volume snapshots` lists them"
	                                       : "give each option its own -o");
}

/* Gives the snapshot a second name, as the newest one of the volume's schedule. */
static int hand_on(struct req *r, const struct volume_snapshot *s, const struct volume_restore *to,
                   struct err *e)
{
	struct arena *a = &r->arena;
	struct str name = arena_printf(a, "restored-%s",
	                               volume_snapshot_timestamp(a, to->origin_installed.ns).p);
	struct object_change link = { .path = volume_snapshot_path(r, to->volume, name),
		                      .source = s->path,
		                      .parents = true,
		                      .set_meta = true };
	struct pairs *headers = &link.object.meta.headers;
	struct snapshot_schedule schedule;
	struct volume_snapshots others;
	struct volume_snapshot newest;
	struct volume v = { 0 };
	struct object source;

	if (api_volume_find(r, to->volume, &v, e) || api_restore_newest(r, v.name, &newest, e) ||
	    snapshot_schedule_effective(&v.options, &schedule, e))
		return -1;
	if (!schedule.interval_ns || s->by_default || !str_eq(newest.path, s->path))
		return 0;
	if (api_volume_snapshots(r, v.name, &others, e))
		return -1;
	if (!schedule.failover && others.n == (str_eq(s->volume, v.name) ? 1 : 0))
		return 0; /* there is none that could be mistaken for it */
	if (object_stat(OBJECTS_OF(r), s->path, &source, e))
		return -1;
	for (size_t i = 0; i < source.meta.headers.n; i++)
		if (!str_is(source.meta.headers.v[i].key, SNAPSHOT_FOREIGN_HEADER) &&
		    !str_is(source.meta.headers.v[i].key, SNAPSHOT_WITH_HEADER))
			ARENA_APPEND(a, headers, source.meta.headers.v[i]);
	pairs_set(a, headers, STR(SNAPSHOT_AFTER_HEADER),
	          arena_printf(a, "%lld", (long long)MAX(v.created.ns, restore_first_order(to))));
	pairs_set(a, headers, STR(SNAPSHOT_SCHEDULE_HEADER),
	          arena_printf(a, "%lld", (long long)volume_id(&v)));
	return object_command(OBJECTS_OF(r), CMD_OBJECT_LINK, &link, NULL, e);
}

/* Until its schedule takes the next one, a restored volume has its files in no other snapshot than
 * the one that it was restored from. A failover would find none, and `restore` an older one. An
 * account that is over its storage limit must still be able to remove a snapshot. */
int api_volume_snapshot_release(struct req *r, const struct volume_snapshot *s, struct err *e)
{
	struct str ref = arena_printf(&r->arena, "%.*s@%.*s", STR_ARG(s->volume), STR_ARG(s->name));
	struct volume_restores all = { 0 };

	if (api_list(r, key_prefix(&r->arena, KEY_RESTORE, who(r)->login), volume_restore_fields,
	             sizeof *all.v, &all, e))
		return -1;
	for (const struct volume_restore *it = all.v; it < all.v + all.n; it++)
		if (str_eq(it->origin, ref) && hand_on(r, s, it, e) && e->code != EDQUOT &&
		    e->code != ENOENT)
			return err_wrap(e, "volume %.*s still needs it", STR_ARG(it->volume));
	return 0;
}

int api_volume_snapshot_remove(struct req *r, const struct volume_snapshot *s, struct err *e)
{
	if (api_volume_snapshot_release(r, s, e))
		return -1;
	return object_command(OBJECTS_OF(r), CMD_OBJECT_REMOVE,
	                      &(struct object_change){ .path = s->path, .parents = true }, NULL, e);
}

void api_snapshots_distrust(struct req *r, struct str node)
{
	const char *const failure = "snapshots that may be wrong could not be marked";
	struct snapshot_marks all = { 0 };
	struct str failed = STR_NONE;
	auto_view t = { 0 };
	struct err e;

	if (api_view(r, &t, &e) ||
	    snapshot_marks_plan(object_tree_of(&t, &r->arena), node, &all, &e))
		log_failed(failure, &e);
	view_end(&t);
	for (const struct snapshot_mark *it = all.v; it < all.v + all.n; it++) {
		if (str_eq(it->volume, failed) ||
		    object_command(OBJECTS_OF(r), CMD_OBJECT_UPDATE, &it->change, NULL, &e) == 0 ||
		    e.code == ENOENT)
			continue;
		failed = it->volume;
		log_failed(failure, &e, L("path", it->change.path));
	}
}

static int name_check_unused(struct req *r, struct str volume, struct str name, struct err *e)
{
	struct object existing;
	struct err absent;

	if (volume_name_check(volume, e))
		return -1;
	if (object_stat(OBJECTS_OF(r), volume_snapshot_path(r, volume, name), &existing, &absent))
		return 0;
	return err_set(e, EEXIST, "snapshot %.*s@%.*s exists; choose another name", STR_ARG(volume),
	               STR_ARG(name));
}

int api_volume_snapshot(struct req *r, struct snapshot_plan q, struct snapshot_plan *out,
                        struct err *e)
{
	if (!q.name.n)
		q.name = volume_snapshot_timestamp(&r->arena, agreed_now_ns());
	if (!str_is_name(q.name, 1, 128) || str_is(q.name, "latest"))
		return err_set(e, EINVAL,
		               "invalid snapshot name \"%.*s\": use up to 128 letters, digits, "
		               "'.', '_' and '-', and not \"latest\"",
		               STR_ARG(str_head(q.name, 128)));
	if (snapshot_name_check_free(q.name, e) || name_check_unused(r, q.volume, q.name, e))
		return -1;
	for (size_t i = 0; i < q.with.n; i++)
		if (name_check_unused(r, q.with.v[i], q.name, e))
			return -1;
	return api_command(r, CMD_VOLUME_SNAPSHOT, snapshot_plan_fields, &q, snapshot_plan_fields,
	                   out, e);
}

int api_snapshot_plan(struct req *r, struct str volume, struct snapshot_plan *out, struct err *e)
{
	*out = (struct snapshot_plan){ .volume = volume };
	return api_volume_record(r, KEY_SNAPSHOT_PLAN, volume, snapshot_plan_fields, out, e) < 0
	               ? -1
	               : 0;
}
