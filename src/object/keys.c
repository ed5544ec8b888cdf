#include "object/keys.h"

#include <errno.h>
#include <stdlib.h>

#define BUCKET_SLASHES 3 /* in "/LOGIN/stor/BUCKET" */
#define ORDER_DIGITS   16

static size_t bucket_length(struct str path)
{
	int slashes = 0;

	for (size_t i = 0; i < path.n; i++)
		if (path.p[i] == '/' && ++slashes > BUCKET_SLASHES)
			return i;
	return path.n;
}

int key_path_split(struct arena *a, struct str path, struct object_path *bucket, struct str *key,
                   struct err *e)
{
	size_t n = bucket_length(path);

	*key = str_drop(path, n + 1);
	if (object_path_parse(a, str_head(path, n), bucket, e))
		return -1;
	if (key->n > OBJECT_KEY_MAX)
		return err_set(e, ENAMETOOLONG, "the key has %zu bytes; the limit is %d", key->n,
		               OBJECT_KEY_MAX);
	if (key->n && (str_has_nul(*key) || !str_is_utf8(*key)))
		return err_set(e, EINVAL, "a key is UTF-8 without NUL");
	if (key->n && (bucket->names.n != 2 || !object_path_in(bucket, "stor")))
		return err_set(e, EINVAL, "a key needs a bucket");
	return 0;
}

int object_name_parse(struct arena *a, struct object_name name, struct object_path *out,
                      struct err *e)
{
	struct str key;

	return name.flat ? key_path_split(a, name.path, out, &key, e)
	                 : object_path_parse(a, name.path, out, e);
}

static bool is_name(struct str name)
{
	return name.n && name.n <= OBJECT_NAME_MAX && !str_is(name, ".") && !str_is(name, "..");
}

/* The bytes of the longest start of `path` that consists of whole names. */
static size_t ordinary_length(struct str path)
{
	size_t n = 0;

	while (n < path.n) {
		struct str name, rest;

		str_cut(str_drop(path, n + 1), '/', &name, &rest);
		if (!is_name(name) || n + 1 + name.n > OBJECT_PATH_MAX)
			break;
		n += 1 + name.n;
	}
	return n;
}

bool key_is_folder_name(struct str key)
{
	return str_ends(key, STR("/"));
}

bool key_path_is_ordinary(struct str path)
{
	return path.n <= OBJECT_PATH_MAX &&
	       ordinary_length(path) + key_is_folder_name(path) == path.n;
}

bool object_is_folder(const struct object *dir)
{
	return dir->directory && (!dir->size || pairs_get(&dir->meta.headers, STR(FOLDER_MARK)));
}

struct pairs folder_headers(struct arena *a, const struct object *dir)
{
	const struct pairs *all = &dir->meta.headers;
	struct pairs out = { 0 };

	for (size_t i = 0; i < all->n; i++)
		if (!str_is(all->v[i].key, FOLDER_MARK))
			pairs_add(a, &out, all->v[i].key, all->v[i].val);
	return out;
}

struct flat_map walk_map(const struct object_walk *w, enum flat_kind kind)
{
	return (struct flat_map){ w->path.login, w->chain[BUCKET_DEPTH].id, kind };
}

struct object_name walk_name(struct arena *a, const struct object_walk *w)
{
	struct str bucket = object_path_head(&w->path, BUCKET_DEPTH);

	return (struct object_name){
		.path = arena_printf(a, "%.*s/%.*s", STR_ARG(bucket), STR_ARG(w->key)),
		.flat = true,
	};
}

/* Keeps the directories of the walk, for their role tags, and ends it at `state_key`. */
static int walk_aside(struct object_tree t, struct object_walk *w, enum object_place place,
                      struct str state_key, struct err *e)
{
	struct str text = walk_name(t.a, w).path;
	struct strs names = { 0 };
	int found;

	if (!w->chain[w->depth].directory)
		w->depth--;
	for (size_t i = 0; i < w->depth; i++)
		strs_add(t.a, &names,
		         str_make(text.p + (w->path.names.v[i].p - w->path.text.p),
		                  w->path.names.v[i].n));
	strs_add(t.a, &names, str_drop(text, text.n - w->key.n));
	w->path = (struct object_path){ text, str_make(text.p + 1, w->path.login.n), names };
	w->place = place;
	w->flat = true;
	w->keys[names.n] = state_key;
	w->chain[names.n] = (struct object){ .name = w->key };
	found = t.get(t.txn, t.a, state_key, object_fields, &w->chain[names.n], e);
	w->depth += found > 0;
	return found < 0 ? -1 : 0;
}

int object_walk_flat(struct object_tree t, struct object_walk *w, struct err *e)
{
	struct flat_map m = walk_map(w, FLAT_CURRENT);

	return walk_aside(t, w, PLACE_FLAT, flat_entry_key(t.a, &m, w->key), e);
}

static bool has_flat_entry(struct object_tree t, const struct object_walk *w)
{
	struct flat_map m = walk_map(w, FLAT_CURRENT);
	struct object obj = { 0 };
	struct err ignored; /* reading it again reports that */

	return t.get(t.txn, t.a, flat_entry_key(t.a, &m, w->key), object_fields, &obj, &ignored);
}

static int locate_current(struct object_tree t, struct str path, bool directory,
                          struct object_walk *w, struct err *e)
{
	bool ordinary = key_path_is_ordinary(path);
	struct object_path bucket;
	const struct object *end;
	struct str key;

	if (key_path_split(t.a, path, &bucket, &key, e))
		return -1;
	if (!key.n)
		return object_walk(t, path, w, e);
	if (object_walk_for(t, str_head(path, ordinary_length(path)),
	                    ordinary && !key_is_folder_name(key) ? WANT_OBJECT : WANT_DIRECTORY, w,
	                    e))
		return -1;
	w->key = key;
	if (w->depth >= BUCKET_DEPTH && !w->chain[BUCKET_DEPTH].directory)
		w->depth = BUCKET_DEPTH - 1;
	if (w->depth < BUCKET_DEPTH || (ordinary && (directory || !key_is_folder_name(key))))
		return 0;
	end = object_walk_end(w);
	if (ordinary && end && object_is_folder(end) && !has_flat_entry(t, w))
		return 0;
	return object_walk_flat(t, w, e);
}

int object_locate(struct object_tree t, struct object_name name, bool directory,
                  struct object_walk *w, struct err *e)
{
	struct str id = name.version;
	struct flat_map m;

	if (!name.flat)
		return object_walk(t, name.path, w, e);
	if (locate_current(t, name.path, directory, w, e))
		return -1;
	if (!id.n || !object_walk_bucket(w) ||
	    (object_walk_end(w) && str_eq(version_name(object_walk_end(w)), id)))
		return 0;
	m = walk_map(w, FLAT_HISTORY);
	if (str_is(id, VERSION_NULL) && history_null_id(t, &m, w->key, &id, e))
		return -1;
	return walk_aside(t, w, PLACE_HISTORY,
	                  key_join(t.a, flat_versions_prefix(t.a, &m, w->key), id), e);
}

struct object *object_lookup(struct object_tree t, struct object_name name, struct object_walk *w,
                             struct err *e)
{
	if (object_locate(t, name, false, w, e))
		return NULL;
	return object_walk_end(w)
	               ?: err_set_null(e, ENOENT, "%.*s was not found",
	                               STR_ARG(str_head(name.path, 200)));
}

bool version_is_null(const struct object *obj)
{
	return !obj->version.id.n || obj->version.null;
}

struct str version_name(const struct object *obj)
{
	return version_is_null(obj) ? STR(VERSION_NULL) : obj->version.id;
}

bool version_name_is_valid(struct str name)
{
	return str_is(name, VERSION_NULL) || str_is_hex(name, VERSION_DIGITS);
}

/* The complement of the time comes first. If the clock has not moved forward, the order wins. */
struct str version_id_new(struct arena *a, struct str newest, int64_t now_ns, struct str random)
{
	unsigned long long order = ~(unsigned long long)now_ns, last;

	if (newest.n) {
		last = strtoull(arena_cstr(a, str_head(newest, ORDER_DIGITS)), NULL, 16);
		order = order < last ? order : last - 1;
	}
	return arena_printf(a, "%0*llx%.*s", ORDER_DIGITS, order, VERSION_DIGITS - ORDER_DIGITS,
	                    random.p);
}

int history_next(struct object_tree t, const struct flat_map *m, struct str key, struct str after,
                 struct object *out, struct err *e)
{
	int found = entry_first(t, flat_versions_prefix(t.a, m, key),
	                        key_join(t.a, after, KEY_JUST_AFTER), out, e);

	out->name = key;
	return found;
}

int history_null_id(struct object_tree t, const struct flat_map *m, struct str key, struct str *out,
                    struct err *e)
{
	struct object head = { 0 };
	int found = t.get(t.txn, t.a, flat_entry_key(t.a, m, key), object_fields, &head, e);

	*out = head.version.id;
	return found < 0 ? -1 : 0;
}
