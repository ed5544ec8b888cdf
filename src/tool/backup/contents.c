#include "tool/backup/contents.h"

#include "base/map.h"
#include "codec/rec.h"
#include "model/account/account.h"
#include "model/backup/backup_gaps.h"
#include "model/backup/disk_restore.h"
#include "model/keys.h"
#include "model/project/project.h"
#include "object/flat.h"
#include "store/backup/backup.h"

#include <errno.h>
#include <stdlib.h>

struct str blob_piece(struct arena *a, struct str id)
{
	return arena_printf(a, "blobs/%.*s", STR_ARG(id));
}

struct str layer_piece(struct arena *a, struct str digest)
{
	return arena_printf(a, "layers/%.*s", STR_ARG(digest));
}

static void add_tree(struct contents *c, struct state_tree t, struct str name)
{
	t.account = arena_str(c->a, t.account);
	t.id = arena_str(c->a, t.id);
	t.kind = t.is_disk ? "instance" : "volume";
	t.name = arena_printf(c->a, "%s/%s/%s", t.is_disk ? "disks" : "volumes", t.account.p,
	                      t.id.p);
	t.shown = arena_printf(c->a, "%s/%.*s", t.account.p, STR_ARG(name));
	t.group = t.is_disk ? backup_group_of_disk(c->a, t.id)
	                    : backup_group_of_volume(c->a, &t.volume);
	ARENA_APPEND(c->a, &c->trees, t);
}

static int note_record(void *ctx, struct str key, struct str val, struct err *e)
{
	struct contents *out = ctx;
	struct arena *keep = out->a;
	auto_arena a = ARENA_INIT;

	if (str_starts(key, STR(KEY_IMAGE "/"))) {
		struct saved_image saved = { 0 };
		struct image image = { 0 };

		if (rec_decode(&a, val, image_files_fields, &image, e))
			return -1;
		str_cut(arena_str(keep, str_drop(key, 2)), '/', &saved.account, &saved.id);
		for (size_t i = 0; i < image.blobs.n; i++)
			strs_add(keep, &saved.digests, arena_str(keep, image.blobs.v[i]));
		strs_add(keep, &saved.digests, saved.id);
		ARENA_APPEND(keep, &out->images, saved);
	} else if (str_starts(key, STR(KEY_VOLUME "/"))) {
		struct volume v = { 0 };

		if (rec_decode(keep, arena_str(keep, val), volume_fields, &v, e))
			return -1;
		if (volume_is_of_copy(&v))
			ARENA_APPEND(keep, &out->unsaved, v);
		else if (v.node.n && !pairs_get(&v.options, STR("type")))
			add_tree(out,
			         (struct state_tree){
					 .account = v.account, .id = v.name, .volume = v },
			         v.name);
	} else if (str_starts(key, STR(KEY_CONTAINER "/"))) {
		struct container c = { 0 };

		if (rec_decode(&a, val, container_fields, &c, e))
			return -1;
		if (container_has_disk(&c))
			add_tree(out,
			         (struct state_tree){ .account = c.account,
			                              .id = c.id,
			                              .is_disk = true,
			                              .running = c.want == WANT_RUNNING },
			         c.name);
	} else if (str_starts(key, STR(KEY_NODE "/"))) {
		strs_add(keep, &out->nodes, arena_str(keep, str_drop(key, strlen(KEY_NODE "/"))));
	} else if (str_starts(key, STR(KEY_ACCOUNT "/"))) {
		struct account it = { 0 };

		if (rec_decode(&a, val, account_fields, &it, e))
			return -1;
		pairs_add(keep, &out->accounts, arena_str(keep, it.login), arena_str(keep, it.id));
	} else if (str_is(key, KEY_BACKUP)) {
		return rec_decode(keep, arena_str(keep, val), backup_status_fields, &out->backups,
		                  e);
	} else if (str_is(key, KEY_CLUSTER)) {
		return rec_decode(keep, arena_str(keep, val), cluster_fields, &out->cluster, e);
	}
	return 0;
}

int contents_read(const char *state, struct arena *a, struct contents *out, struct err *e)
{
	*out = (struct contents){ .a = a };
	return backup_scan(state, note_record, out, e);
}

static int note_snapshot(void *pieces, struct str key, struct str val, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct blob blob = { 0 };

	if (!str_starts(key, STR(KEY_BLOB "/")))
		return 0;
	if (rec_decode(&a, val, blob_fields, &blob, e))
		return -1;
	for (size_t i = 0; blob.packed && i < blob.parts.n; i++)
		map_put(pieces, blob_piece(&a, blob.parts.v[i].id), pieces);
	return 0;
}

int contents_snapshot_pieces(const char *state, struct map *out, struct err *e)
{
	return backup_scan(state, note_snapshot, out, e);
}

/* --- objects: the first scan finds the account's directories, the second what is wanted --- */

struct directory {
	struct str parent, name; /* the id of the one that it is in */
};

struct search {
	struct arena *a;
	struct str login, path, prefix;
	struct map directories; /* by id */
	struct map blobs;       /* id -> struct blob, of those that have parts */
	struct saved_objects *out;
};

/* A twin (object/tree.h) has a slash after its name, and only S3's rules reach it. */
static struct str path_join(struct arena *a, struct str path, struct str name, bool *flat)
{
	*flat |= str_ends(name, STR("/"));
	name.n -= str_ends(name, STR("/"));
	return arena_printf(a, "%.*s/%.*s", STR_ARG(path), STR_ARG(name));
}

/* Empty if no path leads there, as to the versions of a key. */
static struct str path_of(const struct search *s, struct arena *a, struct str id, bool *flat)
{
	const struct directory *d = map_get(&s->directories, id);
	struct str above;

	if (str_is(id, DIRECTORY_ROOT))
		return arena_printf(a, "/%.*s", STR_ARG(s->login));
	for (size_t i = 0; !d && i < OBJECT_TOPS; i++) /* these need no record */
		if (str_is(id, object_tops[i]))
			return arena_printf(a, "/%.*s/%s", STR_ARG(s->login), object_tops[i]);
	above = d ? path_of(s, a, d->parent, flat) : STR_NONE;
	return above.n ? path_join(a, above, d->name, flat) : STR_NONE;
}

static int note_directory(void *ctx, struct str key, struct str val, struct err *e)
{
	struct search *s = ctx;
	auto_arena a = ARENA_INIT;
	struct object object = { 0 };
	struct directory *d;

	if (!str_starts(key, s->prefix))
		return 0;
	if (rec_decode(&a, val, object_fields, &object, e))
		return -1;
	if (!object.directory)
		return 0;
	d = arena_new(s->a, struct directory);
	str_cut(arena_str(s->a, str_drop(key, s->prefix.n)), '/', &d->parent, &d->name);
	map_put(&s->directories, object.id, d);
	return 0;
}

static int note_blob(struct search *s, struct str id, struct str val, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct blob blob = { 0 }, *kept;

	if (rec_decode(&a, val, blob_fields, &blob, e))
		return -1;
	if (!blob.parts.n)
		return 0;
	kept = arena_new(s->a, struct blob);
	map_put(&s->blobs, id, kept);
	return rec_decode(s->a, arena_str(s->a, val), blob_fields, kept, e);
}

static int note_object(void *ctx, struct str key, struct str val, struct err *e)
{
	struct search *s = ctx;
	auto_arena a = ARENA_INIT;
	struct saved_object found = { 0 };
	struct str directory, name, path;
	const struct blob *blob;
	bool is_key; /* of S3, which is no path */

	if (str_starts(key, STR(KEY_BLOB "/")))
		return note_blob(s, str_drop(key, strlen(KEY_BLOB "/")), val, e);
	if (!str_starts(key, s->prefix))
		return 0;
	str_cut(str_drop(key, s->prefix.n), '/', &directory, &name);
	found.flat = is_key = str_ends(directory, STR(".c"));
	path = path_of(s, &a, str_head(directory, directory.n - (is_key ? 2 : 0)), &found.flat);
	if (!path.n)
		return 0;
	path = is_key ? arena_printf(&a, "%s/%.*s", path.p, STR_ARG(name))
	              : path_join(&a, path, name, &found.flat);
	if (!str_starts(path, s->path) || (path.n > s->path.n && path.p[s->path.n] != '/'))
		return 0;
	if (is_key && name.n == FLAT_CHUNK)
		return err_set(
			e, ENAMETOOLONG,
			"%.*s has keys of %d bytes or more, which only a whole restore brings "
			"back; name a path below it",
			STR_ARG(s->path), FLAT_CHUNK);
	found.path = arena_str(s->a, path);
	if (rec_decode(s->a, arena_str(s->a, val), object_fields, &found.object, e))
		return -1;
	blob = map_get(&s->blobs, found.object.blob);
	found.blob = blob ? *blob : found.blob;
	ARENA_APPEND(s->a, s->out, found);
	return 0;
}

int contents_objects(const char *state, struct arena *a, struct str path, struct saved_objects *out,
                     struct err *e)
{
	struct search s = { .a = a, .path = path, .out = out };
	struct str rest;
	int rc;

	*out = (struct saved_objects){ 0 };
	str_cut(str_drop(path, 1), '/', &s.login, &rest);
	s.prefix = key_prefix(a, KEY_OBJECT, s.login);
	rc = backup_scan(state, note_directory, &s, e) || backup_scan(state, note_object, &s, e);
	map_release(&s.directories);
	map_release(&s.blobs);
	if (!rc && !out->n)
		return err_set(e, ENOENT, "it has nothing at %.*s", STR_ARG(path));
	if (!rc)
		qsort(out->v, out->n, sizeof *out->v, str_order);
	return rc ? -1 : 0;
}
