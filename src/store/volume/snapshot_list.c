#include "store/volume/snapshot_list.h"

#include "model/keys.h"
#include "model/volume/removed_volume.h"
#include "model/volume/volume_default.h"
#include "object/reserved.h"
#include "store/state_walk.h"

#include <errno.h>
#include <stdlib.h>

#define LIST_MAX 100000

static int by_age(const void *a, const void *b)
{
	const struct volume_snapshot *x = a, *y = b;

	return str_cmp(x->volume, y->volume) ?: (x->order > y->order) - (x->order < y->order);
}

static int64_t order_of(const struct object *o)
{
	const struct str *after = pairs_get(&o->meta.headers, STR(SNAPSHOT_AFTER_HEADER));
	int64_t ns;

	if (after && str_to_i64(*after, &ns) && ns >= o->mtime.ns && ns < INT64_MAX)
		return ns + 1;
	return o->mtime.ns;
}

static struct field_time beginning_of(const struct object *o)
{
	int64_t ns;

	if (str_to_i64(pairs_value(&o->meta.headers, SNAPSHOT_BEGAN_HEADER), &ns) && ns > 0 &&
	    ns < o->mtime.ns)
		return (struct field_time){ ns };
	return o->mtime;
}

static bool is_draft(struct str directory, const struct object *o)
{
	return str_starts(directory, STR(DEFAULT_SNAPSHOT_ROOT)) &&
	       pairs_get(&o->meta.headers, STR(DEFAULT_DRAFT_HEADER));
}

static struct volume_snapshot snapshot_of(struct arena *a, struct str directory, struct str name,
                                          const struct object *o)
{
	struct str header = pairs_value(&o->meta.headers, SNAPSHOT_ADDED_HEADER);
	struct str content = pairs_value(&o->meta.headers, SNAPSHOT_CONTENT_HEADER);
	int64_t added;

	return (struct volume_snapshot){
		.volume = str_drop(directory, (size_t)str_rfind(directory, '/') + 1),
		.name = arena_str(a, name),
		.path = arena_printf(a, "%.*s/%.*s", STR_ARG(directory), STR_ARG(name)),
		.created = o->mtime,
		.order = order_of(o),
		.began = beginning_of(o),
		.size = o->size,
		.added = o->parts_etag.n && str_to_i64(header, &added) ? added : o->size,
		.schedule = arena_str(a, pairs_value(&o->meta.headers, SNAPSHOT_SCHEDULE_HEADER)),
		.scheduled = pairs_get(&o->meta.headers, STR(SNAPSHOT_SCHEDULE_HEADER)),
		.by_default = str_starts(directory, STR(DEFAULT_SNAPSHOT_ROOT)),
		.draft = is_draft(directory, o),
		.blob = arena_str(a, o->blob),
		.content = arena_str(a, content.n ? content : o->blob),
		.tracker = arena_str(a, pairs_value(&o->meta.headers, SNAPSHOT_TRACKER_HEADER)),
		.with = arena_str(a, pairs_value(&o->meta.headers, SNAPSHOT_WITH_HEADER)),
		.audited = pairs_get(&o->meta.headers, STR(SNAPSHOT_AUDITED_HEADER)),
		.suspect = pairs_get(&o->meta.headers, STR(SNAPSHOT_SUSPECT_HEADER)),
		.foreign = pairs_get(&o->meta.headers, STR(SNAPSHOT_FOREIGN_HEADER)),
	};
}

/* Points the walk at the entries of a directory. 0: there is no such directory. */
static int directory_open(struct state_walk *entries, struct str path, struct err *e)
{
	struct object_walk w;
	struct err why;
	const struct object *dir = object_find(entries->state, path, &w, &why);

	if (!dir && why.code != ENOENT)
		return err_set(e, why.code, "%s", why.msg);
	if (!dir || !dir->directory)
		return 0;
	entries->prefix = object_key(entries->state.a, w.path.login, dir->id, STR(""));
	return 1;
}

static bool is_twin(struct str name)
{
	return str_ends(name, STR("/"));
}

int snapshot_directories(struct object_tree state, struct str path, struct strs *out, struct err *e)
{
	auto_state_walk entries = { .state = state };
	int more = directory_open(&entries, path, e);
	struct object o;

	*out = (struct strs){ 0 };
	while (more > 0 && (more = STATE_NEXT(&entries, object_fields, &o, e)) > 0)
		if (o.directory && !is_twin(entries.name))
			strs_add(state.a, out, arena_str(state.a, entries.name));
	return more;
}

static int directory_collect(struct object_tree state, struct str path, bool drafts,
                             struct volume_snapshots *out, struct err *e)
{
	auto_state_walk entries = { .state = state };
	int more = directory_open(&entries, path, e);
	struct object o;

	while (more > 0 && (more = STATE_NEXT(&entries, object_fields, &o, e)) > 0) {
		if (out->n == LIST_MAX)
			return err_set(
				e, EINVAL,
				"there are more than %d snapshots; name a volume, or list them "
				"with mls",
				LIST_MAX);
		if (!o.directory && !is_twin(entries.name) && is_draft(path, &o) == drafts)
			ARENA_APPEND(state.a, out, snapshot_of(state.a, path, entries.name, &o));
	}
	return more;
}

/* Adds those below `top` to `out`, and sorts that. */
static int collect(struct object_tree state, struct str top, struct str volume, bool drafts,
                   struct volume_snapshots *out, struct err *e)
{
	struct strs volumes = { &volume, 1 };

	if (!volume.n && snapshot_directories(state, top, &volumes, e))
		return -1;
	for (size_t i = 0; i < volumes.n; i++) {
		struct str path = arena_printf(state.a, "%s/%.*s", top.p, STR_ARG(volumes.v[i]));

		if (directory_collect(state, path, drafts, out, e))
			return -1;
	}
	if (out->n)
		qsort(out->v, out->n, sizeof *out->v, by_age);
	return 0;
}

int snapshots_list_default(struct object_tree state, struct str account, struct str volume,
                           struct volume_snapshots *out, struct err *e)
{
	struct str top = arena_printf(state.a, DEFAULT_SNAPSHOT_ROOT "/%.*s", STR_ARG(account));

	*out = (struct volume_snapshots){ 0 };
	return collect(state, top, volume, false, out, e);
}

int snapshots_list_drafts(struct object_tree state, struct str account, struct str volume,
                          struct volume_snapshots *out, struct err *e)
{
	struct str top = arena_printf(state.a, DEFAULT_SNAPSHOT_ROOT "/%.*s", STR_ARG(account));

	*out = (struct volume_snapshots){ 0 };
	return collect(state, top, volume, true, out, e);
}

bool snapshot_is_of(const struct volume_snapshot *s, const struct volume *v)
{
	int64_t ns;

	return str_to_i64(s->schedule, &ns) && ns == volume_id(v);
}

int snapshot_is_orphan(struct object_tree state, struct str account,
                       const struct volume_snapshot *s, struct err *e)
{
	auto_state_walk removed = { .state = state,
		                    .prefix = key_prefix(state.a, KEY_REMOVED, account) };
	struct removed_volume it;
	struct volume v = { 0 };
	int more;

	if (state_get(state, key_make(state.a, KEY_VOLUME, account, s->volume), volume_fields, &v,
	              e) < 0)
		return -1;
	if (snapshot_is_of(s, &v))
		return 0;
	while ((more = STATE_NEXT(&removed, removed_volume_fields, &it, e)) > 0)
		if (snapshot_is_of(s, &it.volume))
			return 0;
	return more < 0 ? -1 : 1;
}

int snapshots_list(struct object_tree state, struct str account, struct str volume,
                   struct volume_snapshots *out, struct err *e)
{
	struct str top = arena_printf(state.a, "/%.*s/stor/" SNAPSHOTS_BUCKET, STR_ARG(account));
	struct volume_snapshots defaults;
	int orphan = 0;

	*out = (struct volume_snapshots){ 0 };
	if (snapshots_list_default(state, account, volume, &defaults, e))
		return -1;
	for (size_t i = 0; i < defaults.n; i++) {
		if (!i || !str_eq(defaults.v[i].schedule, defaults.v[i - 1].schedule))
			orphan = snapshot_is_orphan(state, account, &defaults.v[i], e);
		if (orphan < 0)
			return -1;
		if (!orphan)
			ARENA_APPEND(state.a, out, defaults.v[i]);
	}
	return collect(state, top, volume, false, out, e);
}

int snapshots_list_own(struct object_tree state, struct str account, struct str volume,
                       struct volume_snapshots *out, struct err *e)
{
	size_t kept = 0;

	if (snapshots_list(state, account, volume, out, e))
		return -1;
	for (size_t i = 0; i < out->n; i++)
		if (!out->v[i].foreign)
			out->v[kept++] = out->v[i];
	out->n = kept;
	return 0;
}

int snapshot_parts(struct object_tree state, const struct volume_snapshot *s,
                   struct blob_parts *out, struct err *e)
{
	struct blob whole = { 0 };

	if (s->blob.n && state_get(state, blob_key(state.a, s->blob), blob_fields, &whole, e) < 0)
		return -1;
	*out = whole.parts;
	if (s->blob.n && !out->n)
		ARENA_APPEND(state.a, out, (struct blob_part){ .id = s->blob, .size = s->size });
	return 0;
}
