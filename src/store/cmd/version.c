/* Versions of objects (object/keys.h), their locks, and their expiry by lifecycle rules. */
#include "store/cmd/object.h"

#include "codec/rec.h"
#include "model/object/s3_setting.h"
#include "object/lifecycle.h"
#include "object/lock.h"

#include <errno.h>

#define MD5_OF_NOTHING STR("\xd4\x1d\x8c\xd9\x8f\x00\xb2\x04\xe9\x80\x09\x98\xec\xf8\x42\x7e")

/* The history of one key. */
struct history {
	struct edit *x;
	struct flat_map map;
	struct str key, prefix;
};

static struct history history_of(struct edit *x, const struct object_walk *w)
{
	struct history h = { .x = x, .map = walk_map(w, FLAT_HISTORY), .key = w->key };

	h.prefix = flat_versions_prefix(x->c->a, &h.map, h.key);
	return h;
}

static int history_newest(const struct history *h, struct object *out, struct err *e)
{
	return history_next(h->x->tree, &h->map, h->key, STR(""), out, e);
}

static int history_save(const struct history *h, const struct object *version, struct err *e)
{
	struct command_env *c = h->x->c;

	return txn_put(c->t, key_join(c->a, h->prefix, version->version.id), object_fields, version,
	               e);
}

/* The key's entry in the map says where its null version is. */
static int head_save(const struct history *h, struct str null_id, struct err *e)
{
	struct object head = { .directory = true, .version.id = null_id };
	struct command_env *c = h->x->c;

	if (flat_branches_add(c, &h->map, h->key, e))
		return -1;
	return txn_put(c->t, flat_entry_key(c->a, &h->map, h->key), object_fields, &head, e);
}

/* These two leave the accounting to the caller. */
static int history_add(const struct history *h, const struct object *version, struct err *e)
{
	struct str null_id = version->version.id;

	if (!version->version.null && history_null_id(h->x->tree, &h->map, h->key, &null_id, e))
		return -1;
	return head_save(h, null_id, e) ?: history_save(h, version, e);
}

static int history_unlink(const struct history *h, const struct object *version, struct err *e)
{
	struct command_env *c = h->x->c;
	struct object other;
	int more;

	if (txn_del(c->t, key_join(c->a, h->prefix, version->version.id), e) ||
	    (more = history_newest(h, &other, e)) < 0)
		return -1;
	if (!more)
		return flat_delete(c, &h->map, h->key, e);
	return version->version.null ? head_save(h, STR_NONE, e) : 0;
}

static int history_drop_null(const struct history *h, struct err *e)
{
	struct command_env *c = h->x->c;
	struct object null = { 0 };
	struct str id;

	if (history_null_id(h->x->tree, &h->map, h->key, &id, e))
		return -1;
	if (!id.n)
		return 0;
	if (txn_get(c->t, c->a, key_join(c->a, h->prefix, id), object_fields, &null, e) < 0)
		return -1;
	return edit_release(h->x, &null, e) ?: history_unlink(h, &null, e);
}

/* A folder stays a directory, and an empty object takes its place in the history. */
static struct object object_of_folder(struct edit *x, const struct object *dir)
{
	struct object obj = {
		.id = alloc_uuid(x->c),
		.md5 = MD5_OF_NOTHING,
		.mtime = dir->mtime,
		.copies = OBJECT_COPIES_DEFAULT,
		.meta = dir->meta,
	};

	obj.meta.headers = folder_headers(x->c->a, dir);
	edit_count(x, &obj);
	return obj;
}

/* Copies the current object into the history. One from before versioning gets its place there. */
static int archive(const struct history *h, struct object old, struct str *newest, struct err *e)
{
	struct command_env *c = h->x->c;
	struct str null_id;

	if (old.directory)
		old = object_of_folder(h->x, &old);
	if (!old.version.id.n) {
		if (history_null_id(h->x->tree, &h->map, h->key, &null_id, e))
			return -1;
		old.version.id = version_id_new(c->a, *newest, old.mtime.ns, alloc_id(c));
		old.version.null = !null_id.n;
	}
	old.version.superseded.ns = c->now_ns;
	*newest = old.version.id;
	return history_add(h, &old, e);
}

int version_supersede(struct edit *x, const struct object_walk *w, struct object *next,
                      struct err *e)
{
	const struct bucket_versioning *bucket = &object_walk_bucket(w)->versioning;
	bool suspended = bucket->status == VERSIONING_SUSPENDED;
	const struct object *old = object_walk_end(w);
	struct history h = history_of(x, w);
	struct command_env *c = x->c;
	struct object newest;
	int found;

	if ((suspended && history_drop_null(&h, e)) || (found = history_newest(&h, &newest, e)) < 0)
		return -1;
	if (found && !newest.version.superseded.ns) {
		newest.version.superseded.ns = c->now_ns;
		if (history_save(&h, &newest, e))
			return -1;
	}
	if (old && suspended && version_is_null(old)) {
		if (!old->directory && edit_release(x, old, e))
			return -1;
	} else if (old && archive(&h, *old, &newest.version.id, e)) {
		return -1;
	}
	next->version.id = version_id_new(c->a, newest.version.id, c->now_ns, alloc_id(c));
	next->version.null = suspended;
	if (!next->version.marker)
		lock_apply_default(&next->lock, bucket, c->now_ns);
	return 0;
}

int version_hide(struct edit *x, struct object_walk *w, size_t keep, struct object *marker,
                 struct err *e)
{
	struct history h = history_of(x, w);

	*marker = (struct object){
		.id = alloc_uuid(x->c),
		.mtime.ns = x->c->now_ns,
		.meta.roles = w->chain[w->depth].meta.roles,
		.version.marker = true,
	};
	if (version_supersede(x, w, marker, e) || history_add(&h, marker, e))
		return -1;
	edit_count(x, marker);
	if (!object_walk_end(w))
		return 0;
	return object_walk_end(w)->directory ? folder_remove(x, w, e) : edit_unlink(x, w, keep, e);
}

/* If the key has no current object, the newest version in its history becomes the latest. */
static int promote(const struct history *h, struct object_name name, struct err *e)
{
	struct object newest;
	struct object_walk w;
	int found = history_newest(h, &newest, e);

	if (found <= 0 || object_locate(h->x->tree, name, false, &w, e))
		return found ? -1 : 0;
	if (object_walk_end(&w) && !object_walk_end(&w)->directory)
		return 0;
	newest.version.superseded.ns = 0;
	if (newest.version.marker)
		return history_save(h, &newest, e);
	if (object_walk_end(&w) && object_walk_flat(h->x->tree, &w, e))
		return -1;
	return history_unlink(h, &newest, e) ?: edit_link(h->x, &w, &newest, e);
}

static int version_destroy(struct edit *x, struct object_walk *w, struct err *e)
{
	struct object_name name = walk_name(x->c->a, w);
	const struct object *version = object_walk_end(w);
	struct history h = history_of(x, w);

	if (version->directory ? folder_remove(x, w, e) : edit_release(x, version, e))
		return -1;
	if (w->place == PLACE_HISTORY ? history_unlink(&h, version, e)
	                              : !version->directory && edit_unlink(x, w, BUCKET_DEPTH, e))
		return -1;
	return promote(&h, name, e);
}

int key_remove(struct edit *x, struct object_walk *w, bool destroy, struct object *out,
               struct err *e)
{
	if (!destroy && object_walk_is_versioned(w))
		return version_hide(x, w, BUCKET_DEPTH, out, e);
	if (!object_walk_end(w))
		return err_set(e, ENOENT, "the key or version was not found");
	*out = (struct object){ .version = object_walk_end(w)->version };
	return version_destroy(x, w, e);
}

int bucket_check_empty(struct edit *x, const struct object_walk *w, struct err *e)
{
	struct flat_map current = walk_map(w, FLAT_CURRENT), history = walk_map(w, FLAT_HISTORY);
	struct object any;
	int found = flat_seek(x->tree, &current, STR(""), &any, e)
	                    ?: flat_seek(x->tree, &history, STR(""), &any, e);

	if (found > 0)
		return err_set(e, ENOTEMPTY,
		               "%.*s has versions or keys that only S3 shows; delete them with an "
		               "S3 client",
		               STR_ARG(w->path.text));
	return found;
}

int bucket_versioning_check(const struct bucket_versioning *v, struct err *e)
{
	if (v->status < 0 || v->status > VERSIONING_SUSPENDED || v->days < 0 || v->years < 0 ||
	    v->days > LOCK_YEARS_MAX * 365 || v->years > LOCK_YEARS_MAX)
		return err_set(e, EINVAL, "a retention has at most %d years", LOCK_YEARS_MAX);
	if (v->lock && v->status != VERSIONING_ENABLED)
		return err_set(e, EALREADY, "object lock needs versioning to be and stay enabled");
	return 0;
}

static int bucket_edit(struct edit *x, struct command_env *c, struct str path,
                       struct object_walk *w, struct err *e)
{
	if (edit_begin(x, c, path, w, e))
		return -1;
	if (!object_walk_is_bucket(w))
		return err_set(e, ESRCH, "bucket %.*s does not exist", STR_ARG(path));
	return 0;
}

/* Neither versioning nor object lock can be turned off again. */
COMMAND(cmd_bucket_versioning)
{
	const struct object_change *q = in;
	struct bucket_versioning *now, wanted = q->object.versioning;
	struct object_walk w;
	struct edit x;

	if (bucket_edit(&x, c, q->path, &w, e))
		return -1;
	now = &w.chain[BUCKET_DEPTH].versioning;
	wanted.status = wanted.status ?: now->status;
	if (wanted.lock)
		*now = wanted;
	now->status = wanted.status;
	return bucket_versioning_check(now, e) ?: edit_save(&x, &w, e);
}

COMMAND(cmd_object_lock)
{
	const struct object_change *q = in;
	const struct object_lock *wanted = &q->object.lock;
	struct object_walk w;
	struct object *obj;
	struct edit x;

	if (edit_locate(&x, c, q, &w, e))
		return -1;
	obj = object_walk_end(&w);
	if (!obj || obj->version.marker)
		return err_set(e, ENOENT, "the key or version was not found");
	if (obj->directory || !object_walk_bucket(&w) || !object_walk_bucket(&w)->versioning.lock)
		return err_set(e, EINVAL, "only an object in a bucket with object lock has one");
	if (wanted->hold) {
		obj->lock.hold = wanted->hold;
	} else {
		if (lock_change_check(&obj->lock, wanted, c->now_ns, q->bypass, e))
			return -1;
		obj->lock.mode = wanted->mode;
		obj->lock.until = wanted->until;
	}
	return edit_save(&x, &w, e);
}

static int expire(struct edit *x, const struct lifecycle *rules, struct object_name name,
                  struct err *e)
{
	struct object_walk w;
	const struct object *version = object_lookup(x->tree, name, &w, e);
	struct flat_map history;
	struct object ignored;
	int due;

	if (!version || !object_walk_bucket(&w))
		return version || e->code == ENOENT ? 0 : -1;
	history = walk_map(&w, FLAT_HISTORY);
	due = lifecycle_is_due(x->tree, &history, rules, w.key, version,
	                       !version->version.superseded.ns, x->c->now_ns, e);
	return due <= 0 ? due : key_remove(x, &w, w.place == PLACE_HISTORY, &ignored, e);
}

/* No quota holds back a delete marker here. */
COMMAND(cmd_lifecycle_expire)
{
	const struct lifecycle_batch *q = in;
	struct lifecycle rules = { 0 };
	struct object_walk w;
	struct str record;
	struct edit x;

	if (q->versions.n > LIFECYCLE_BATCH_MAX)
		return err_set(e, EINVAL, "too many versions in one command");
	if (bucket_edit(&x, c, q->bucket, &w, e) ||
	    s3_setting_load(&x, w.chain[BUCKET_DEPTH].name, S3_LIFECYCLE, &record, e) ||
	    rec_decode(c->a, record, lifecycle_fields, &rules, e))
		return -1;
	for (const struct pair *v = q->versions.v; v < q->versions.v + q->versions.n; v++) {
		struct object_name name = {
			.path = arena_printf(c->a, "%.*s/%.*s", STR_ARG(w.path.text),
			                     STR_ARG(v->key)),
			.flat = true,
			.version = v->val,
		};

		if (expire(&x, &rules, name, e))
			return -1;
	}
	return edit_record(&x, e);
}
