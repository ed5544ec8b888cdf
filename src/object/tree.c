#include "object/tree.h"

#include "codec/rec.h"
#include "model/account/account.h"
#include "model/keys.h"
#include "object/reserved.h"

#include <errno.h>
#include <sys/param.h>

#define OBJECTS_FEW 1000 /* an account gets these as long as any are left */

struct str object_key(struct arena *a, struct str login, struct str directory, struct str name)
{
	return key_make(a, KEY_OBJECT, login, directory, name.n ? name : STR(""));
}

struct str key_join(struct arena *a, struct str left, struct str right)
{
	char *p = arena_alloc(a, left.n + right.n + 1);

	bytes_copy(p, left.p, left.n);
	bytes_copy(p + left.n, right.p, right.n);
	return str_make(p, left.n + right.n);
}

struct str blob_key(struct arena *a, struct str id)
{
	return key_make(a, KEY_BLOB, id);
}

struct str garbage_key(struct arena *a, struct str holder, struct str id)
{
	return key_make(a, KEY_GARBAGE, holder, id);
}

static int account_get(struct object_tree t, struct str login, struct account *out, struct err *e)
{
	struct str key = key_make(t.a, KEY_ACCOUNT, login);
	int found = t.get(t.txn, t.a, key, account_fields, out, e);

	if (!found && str_is(login, EXPENDABLE_LOGIN))
		out->login = login;
	else if (!found)
		return err_set(e, ENOENT, "/%.*s does not exist", STR_ARG(login));
	return found < 0 ? -1 : 0;
}

/* Reads the entry that follows the last one of the walk. 1, 0, -1. */
static int step(struct object_tree t, struct object_walk *w, enum object_want want, struct err *e)
{
	struct object *next = &w->chain[w->depth + 1], twin = { 0 };
	struct str *key = &w->keys[w->depth + 1], twin_key;
	int found;

	*key = object_key(t.a, w->path.login, w->chain[w->depth].id, w->path.names.v[w->depth]);
	found = t.get(t.txn, t.a, *key, object_fields, next, e);
	if (found <= 0 || want == WANT_ANY || next->directory == (want == WANT_DIRECTORY) ||
	    w->depth < BUCKET_DEPTH)
		return found;
	twin_key = key_join(t.a, *key, STR("/"));
	found = t.get(t.txn, t.a, twin_key, object_fields, &twin, e);
	if (!found && !w->flat)
		return 1;
	*key = twin_key;
	*next = twin;
	return found;
}

int object_walk(struct object_tree t, struct str path, struct object_walk *w, struct err *e)
{
	return object_walk_for(t, path, WANT_ANY, w, e);
}

int object_walk_for(struct object_tree t, struct str path, enum object_want want,
                    struct object_walk *w, struct err *e)
{
	struct account owner = { 0 };

	*w = (struct object_walk){ .flat = want != WANT_ANY };
	if (object_path_parse(t.a, path, &w->path, e) || account_get(t, w->path.login, &owner, e))
		return -1;
	if (object_path_in(&w->path, "stor") && w->path.names.n > BUCKET_DEPTH)
		w->key = str_drop(w->path.text, object_path_head(&w->path, BUCKET_DEPTH).n + 1);
	w->chain = arena_new_n(t.a, struct object, w->path.names.n + 2); /* one for keys.c */
	w->keys = arena_new_n(t.a, struct str, w->path.names.n + 2);
	w->chain[0] = (struct object){
		.name = w->path.login,
		.id = STR(DIRECTORY_ROOT),
		.directory = true,
		.size = OBJECT_TOPS,
		.mtime = owner.created,
	};
	for (w->depth = 0; w->depth < w->path.names.n && w->chain[w->depth].directory; w->depth++) {
		struct object *next = &w->chain[w->depth + 1];
		struct str name = w->path.names.v[w->depth];
		int found = step(t, w, w->depth + 1 < w->path.names.n ? WANT_DIRECTORY : want, e);

		if (!found && !w->depth &&
		    object_is_top(name)) /* it has no record until it is used */
			*next = (struct object){
				.id = name,
				.directory = true,
				.mtime = owner.created,
			};
		else if (found <= 0)
			return found;
		next->name = name;
	}
	return 0;
}

struct object *object_walk_end(const struct object_walk *w)
{
	return w->depth == w->path.names.n ? &w->chain[w->depth] : NULL;
}

bool object_walk_is_twin(const struct object_walk *w, size_t depth)
{
	return (w->place == PLACE_TREE || depth < w->path.names.n) &&
	       str_ends(w->keys[depth], STR("/"));
}

bool object_walk_is_bucket(const struct object_walk *w)
{
	return object_walk_end(w) && w->depth == BUCKET_DEPTH && object_path_in(&w->path, "stor") &&
	       w->chain[BUCKET_DEPTH].directory;
}

struct object *object_walk_bucket(const struct object_walk *w)
{
	return w->key.n && w->depth >= BUCKET_DEPTH && w->chain[BUCKET_DEPTH].directory
	               ? &w->chain[BUCKET_DEPTH]
	               : NULL;
}

bool object_walk_is_versioned(const struct object_walk *w)
{
	return object_walk_bucket(w) && object_walk_bucket(w)->versioning.status;
}

int entry_first(struct object_tree t, struct str prefix, struct str from, struct object *out,
                struct err *e)
{
	struct pair record;
	int found = t.first(t.txn, prefix, key_join(t.a, prefix, from), &record, e);

	*out = (struct object){ 0 };
	if (found <= 0)
		return found;
	out->name = arena_str(t.a, str_drop(record.key, prefix.n));
	return rec_decode(t.a, arena_str(t.a, record.val), object_fields, out, e) ? -1 : 1;
}

struct object *object_find(struct object_tree t, struct str path, struct object_walk *w,
                           struct err *e)
{
	if (object_walk(t, path, w, e))
		return NULL;
	return object_walk_end(w) ?: err_set_null(e, ENOENT, "%.*s was not found", STR_ARG(path));
}

struct object *object_walk_upload(struct object_tree t, const struct object_walk *w, struct err *e)
{
	struct object ended = { 0 };
	struct str id, key;

	if (!object_path_in(&w->path, "uploads") || w->path.names.n < 3)
		return err_set_null(e, ENOENT, "%.*s is not an upload", STR_ARG(w->path.text));
	if (w->depth >= 3)
		return &w->chain[3];
	id = w->path.names.v[2];
	key = object_key(t.a, w->path.login, STR(DIRECTORY_ENDED), id);
	if (t.get(t.txn, t.a, key, object_fields, &ended, e) == 1)
		return err_set_null(e, EBUSY, "upload %.*s was already %.*s", STR_ARG(id),
		                    STR_ARG(ended.upload.result));
	return err_set_null(e, ENOENT, "upload %.*s was not found", STR_ARG(id));
}

static int part_check(struct object_tree t, const struct object_walk *w, const struct object *part,
                      struct err *e)
{
	struct str name = w->path.names.v[w->path.names.n - 1];
	uint64_t number;

	if (w->path.names.n != 4 || part->directory || !str_to_u64(name, &number) ||
	    number > UPLOAD_PARTS_MAX || (name.n > 1 && name.p[0] == '0'))
		return err_set(e, EINVAL, "uploads holds only parts, numbered from 0 to %d",
		               UPLOAD_PARTS_MAX);
	return object_walk_upload(t, w, e) ? 0 : -1;
}

int object_put_check(struct object_tree t, const struct object_walk *w,
                     const struct object_change *c, struct err *e)
{
	const struct object *old = object_walk_end(w);
	size_t names = w->path.names.n;

	if (!w->depth)
		return err_set(e, EROFS, "%.*s cannot be written; use /%.*s/stor",
		               STR_ARG(w->path.text), STR_ARG(w->path.login));
	if (w->flat && !object_walk_bucket(w))
		return err_set(e, ESRCH, "bucket %.*s does not exist", STR_ARG(w->path.names.v[1]));
	if ((c->object.lock.mode || c->object.lock.hold) &&
	    !(object_walk_bucket(w) && object_walk_bucket(w)->versioning.lock))
		return err_set(e, EINVAL, "the bucket has no object lock");
	if (snapshot_check_untouched(&w->path, old, c, e) ||
	    snapshot_check_addition(&w->path, c, e) || object_meta_check(&c->object.meta, e) ||
	    (names > 1 && object_path_in(&w->path, "uploads") && part_check(t, w, &c->object, e)))
		return -1;
	if (!c->object.directory && (c->object.copies < 1 || c->object.copies > OBJECT_COPIES_MAX))
		return err_set(e, EINVAL, "an object has 1 to %d copies", OBJECT_COPIES_MAX);
	if (!old && !w->chain[w->depth].directory)
		return err_set(e, ENOTDIR, "%.*s is not a directory",
		               STR_ARG(object_path_head(&w->path, w->depth)));
	if (w->depth + 1 < names && !c->parents)
		return err_set(e, ESRCH, "directory %.*s does not exist",
		               STR_ARG(object_path_head(&w->path, names - 1)));
	if (old && old->directory != c->object.directory && !(w->flat && old->directory))
		return err_set(e, old->directory ? EISDIR : EEXIST, "%.*s is %s",
		               STR_ARG(w->path.text), old->directory ? "a directory" : "an object");
	return object_conditions_check(&c->conditions, old, e);
}

int object_quota_check(struct object_tree t, struct str login, int64_t objects, int64_t bytes,
                       struct err *e)
{
	struct str key = key_make(t.a, KEY_STORED, login);
	struct storage all = STORAGE_DEFAULTS;
	struct object_usage used = { 0 };
	struct account owner = { 0 };
	int64_t most, left;

	if (account_get(t, login, &owner, e) ||
	    t.get(t.txn, t.a, key, object_usage_fields, &used, e) < 0 ||
	    t.get(t.txn, t.a, STR(KEY_STORAGE), storage_fields, &all, e) < 0)
		return -1;
	most = owner.limits.objects ?: OBJECTS_PER_ACCOUNT;
	if (bytes > 0 && owner.limits.storage && bytes > owner.limits.storage - used.bytes)
		return err_set(e, EDQUOT,
		               "account %.*s would exceed its storage limit (%lld of %lld bytes "
		               "are used, counting every copy); remove objects or ask an operator",
		               STR_ARG(login), (long long)used.bytes,
		               (long long)owner.limits.storage);
	if (objects > 0 && used.objects + objects > most)
		return err_set(e, EDQUOT,
		               "account %.*s would exceed its limit of %lld objects and "
		               "directories; remove some or ask an operator",
		               STR_ARG(login), (long long)most);
	if (objects > 0 && all.objects + objects > all.ceiling)
		return err_set(e, EDQUOT,
		               "the data center has reached its ceiling of %lld objects and "
		               "directories; remove some or ask an operator",
		               (long long)all.ceiling);
	left = all.ceiling - all.objects - objects;
	if (objects > 0 && !owner.operator_ && left < all.ceiling / 4 &&
	    used.objects + objects > MAX(left, OBJECTS_FEW))
		return err_set(
			e, EDQUOT,
			"the data center is near its ceiling of %lld objects and directories, "
			"and account %.*s has its share of them; remove some or ask an "
			"operator",
			(long long)all.ceiling, STR_ARG(login));
	return 0;
}

struct str object_path_account(const struct object_path *p)
{
	return str_is(p->login, EXPENDABLE_LOGIN) && p->names.n > 1 ? p->names.v[1] : p->login;
}

struct str object_walk_account(struct arena *a, const struct object_walk *w)
{
	struct object_path target;

	for (size_t i = 0; i <= w->depth && str_is(w->path.login, EXPENDABLE_LOGIN); i++)
		if (w->chain[i].upload.target.n &&
		    object_path_parse(a, w->chain[i].upload.target, &target, &(struct err){ 0 }) ==
		            0)
			return object_path_account(&target);
	return object_path_account(&w->path);
}
