/* Writing and removing entries, and each account's usage. */
#include "store/cmd/object.h"

#include "billing/stored.h"
#include "billing/tally.h"
#include "object/lock.h"
#include "store/billing/ledger.h"
#include "store/record.h"

#include <errno.h>

#define DIRECTORY_ID_DIGITS 20

static int tree_get(void *txn, struct arena *a, struct str key, const struct field *f, void *out,
                    struct err *e)
{
	return txn_get(txn, a, key, f, out, e);
}

static int tree_first(void *txn, struct str prefix, struct str from, struct pair *out,
                      struct err *e)
{
	return scan_first(txn, prefix, from, out, e);
}

struct edit edit_of(struct command_env *c, struct str login)
{
	return (struct edit){ .c = c,
		              .tree = { tree_get, tree_first, c->t, .a = c->a },
		              .login = login };
}

int edit_begin(struct edit *x, struct command_env *c, struct str path, struct object_walk *w,
               struct err *e)
{
	return edit_locate(x, c, &(struct object_change){ .path = path }, w, e);
}

int edit_locate(struct edit *x, struct command_env *c, const struct object_change *q,
                struct object_walk *w, struct err *e)
{
	struct object_name name = { q->path, q->flat, q->version };

	*x = edit_of(c, STR_NONE);
	if (object_locate(x->tree, name, q->object.directory, w, e))
		return -1;
	x->bypass = q->bypass;
	x->at_once = q->at_once;
	x->login = w->path.login;
	x->account = object_walk_account(c->a, w);
	if (!c->operator_ && !str_eq(x->login, c->account))
		return err_set(e, ENOENT, "/%.*s does not exist", STR_ARG(x->login));
	return 0;
}

/* Charges the time up to now at the old size. `last`: the account is being removed. */
static int usage_update(struct edit *x, bool last, struct err *e)
{
	struct command_env *c = x->c;
	struct str key = key_make(c->a, KEY_STORED, x->login);
	struct object_usage u = { 0 };
	struct account owner = { 0 };
	struct stored_charges due;
	struct billing b;
	int64_t open_ns;

	if (txn_get(c->t, c->a, key, object_usage_fields, &u, e) < 0 ||
	    account_get(c, x->login, &owner, e) < 0 || billing_load(c, &b, e))
		return -1;
	u.account_id = owner.id;
	open_ns = tally_earliest_ns(&b);
	due = stored_accrue(&u, x->login, c->now_ns > open_ns ? c->now_ns : open_ns, last);
	u.objects += x->objects;
	u.bytes += x->bytes;
	if (stored_is_billed(x->login) && ledger_add(c, due.v, due.n, e))
		return -1;
	return last ? txn_del(c->t, key, e) : txn_put(c->t, key, object_usage_fields, &u, e);
}

int edit_close_usage(struct edit *x, struct err *e)
{
	return usage_update(x, true, e);
}

int edit_record(struct edit *x, struct err *e)
{
	struct storage all;

	if (!x->objects && !x->bytes)
		return 0;
	if (usage_update(x, false, e) || storage_load(x->c, &all, e))
		return -1;
	all.objects += x->objects;
	return storage_save(x->c, &all, e);
}

int edit_finish(struct edit *x, struct err *e)
{
	if ((x->objects > 0 || x->bytes > 0) &&
	    object_quota_check(x->tree, x->login, x->objects, x->bytes, e))
		return -1;
	return edit_record(x, e);
}

/* Every node stores every entry, so one with much metadata counts for more. A top-level directory,
 * whose id is its name, is free. */
int64_t object_weight(const struct object *obj)
{
	size_t bytes = object_meta_bytes(&obj->meta);

	if (obj->id.n < DIRECTORY_ID_DIGITS)
		return 0;
	for (size_t i = 0; i < obj->meta.tags.n; i++)
		bytes += obj->meta.tags.v[i].key.n + obj->meta.tags.v[i].val.n;
	return 1 + (int64_t)bytes / 1024;
}

int edit_save(struct edit *x, const struct object_walk *w, struct err *e)
{
	return txn_put(x->c->t, w->keys[w->depth], object_fields, &w->chain[w->depth], e);
}

void edit_count(struct edit *x, const struct object *obj)
{
	x->objects += object_weight(obj);
	x->bytes += (int64_t)obj->data.n;
}

int edit_release(struct edit *x, const struct object *obj, struct err *e)
{
	struct command_env *c = x->c;

	/* The lock of an upload is for the object to be. */
	if (!obj->directory && !x->forgetting && lock_check(&obj->lock, c->now_ns, x->bypass, e))
		return -1;
	x->objects -= object_weight(obj);
	x->bytes -= (int64_t)obj->data.n;
	if (obj->upload.expires.ns)
		return txn_del(c->t, expiry_key(c->a, obj->upload.expires.ns, obj->id), e);
	return obj->blob.n ? blob_release(x, obj->blob, e) : 0;
}

struct object directory_new(struct command_env *c)
{
	return (struct object){
		.id = str_head(alloc_id(c), DIRECTORY_ID_DIGITS),
		.directory = true,
		.mtime.ns = c->now_ns,
	};
}

int flat_branches_add(struct command_env *c, const struct flat_map *m, struct str key,
                      struct err *e)
{
	struct object branch = { .directory = true };

	for (size_t level = 1; level <= key.n / FLAT_CHUNK; level++)
		if (txn_put(c->t, flat_branch_key(c->a, m, key, level), object_fields, &branch, e))
			return -1;
	return 0;
}

int flat_delete(struct command_env *c, const struct flat_map *m, struct str key, struct err *e)
{
	if (txn_del(c->t, flat_entry_key(c->a, m, key), e))
		return -1;
	for (size_t level = key.n / FLAT_CHUNK; level; level--) {
		struct strs others;

		if (txn_keys(c->t, c->a, flat_branch_prefix(c->a, m, key, level), 1, &others, e) ||
		    (!others.n && txn_del(c->t, flat_branch_key(c->a, m, key, level), e)))
			return -1;
	}
	return 0;
}

/* Extends the walk by one entry, which the caller fills in and saves. */
static int extend(struct edit *x, struct object_walk *w, struct err *e)
{
	struct flat_map m;

	if (w->place == PLACE_TREE && !object_walk_is_twin(w, w->depth + 1)) {
		w->chain[w->depth].size++;
		if (edit_save(x, w, e))
			return -1;
	} else {
		m = walk_map(w, FLAT_CURRENT);
		if (w->place == PLACE_FLAT && flat_branches_add(x->c, &m, w->key, e))
			return -1;
	}
	w->depth++;
	return 0;
}

int edit_link(struct edit *x, struct object_walk *w, const struct object *obj, struct err *e)
{
	while (!object_walk_end(w)) {
		struct object *dir;

		if (extend(x, w, e))
			return -1;
		if (object_walk_end(w))
			break;
		dir = &w->chain[w->depth];
		*dir = directory_new(x->c);
		dir->meta.roles = dir[-1].meta.roles;
		edit_count(x, dir);
		w->keys[w->depth + 1] =
			object_key(x->c->a, x->login, dir->id, w->path.names.v[w->depth]);
	}
	w->chain[w->depth] = *obj;
	return edit_save(x, w, e);
}

int edit_write(struct edit *x, struct object_walk *w, struct object *obj, struct err *e)
{
	const struct object *old = object_walk_end(w);
	struct object_name name;

	obj->mtime.ns = x->c->now_ns;
	obj->version = (struct object_version){ 0 };
	if (!obj->directory && object_walk_is_versioned(w)
	            ? version_supersede(x, w, obj, e)
	            : old && !old->directory && edit_release(x, old, e))
		return -1;
	if (old && old->directory) { /* an object takes the key of a folder */
		name = walk_name(x->c->a, w);
		if (folder_remove(x, w, e) || object_locate(x->tree, name, false, w, e))
			return -1;
	}
	edit_count(x, obj);
	return edit_link(x, w, obj, e);
}

int edit_delete(struct edit *x, struct str key, struct err *e)
{
	struct object obj = { 0 };
	int found = txn_get(x->c->t, x->c->a, key, object_fields, &obj, e);

	if (found <= 0)
		return found;
	return edit_release(x, &obj, e) ? -1 : txn_del(x->c->t, key, e);
}

/* As edit_link() makes a missing parent: it has only the role tags of the directory above. */
static bool is_implicit(const struct object *dir, const struct object *above)
{
	return !dir->meta.type.n && !dir->meta.headers.n &&
	       (!dir->meta.roles.n || strs_eq(&dir->meta.roles, &above->meta.roles));
}

/* Deletes the last entry of the walk. 1: its name is free; 0: the other of two twins has it. */
static int vacate(struct edit *x, const struct object_walk *w, struct err *e)
{
	struct command_env *c = x->c;
	struct str key = w->keys[w->depth], twin_key = key_join(c->a, key, STR("/")), twin;
	int found;

	if (object_walk_is_twin(w, w->depth))
		return txn_del(c->t, key, e);
	found = txn_get_raw(c->t, twin_key, &twin, e);
	if (found > 0)
		return txn_put_raw(c->t, key, arena_str(c->a, twin), e)
		               ?: txn_del(c->t, twin_key, e);
	return found < 0 || txn_del(c->t, key, e) ? -1 : 1;
}

int edit_unlink(struct edit *x, struct object_walk *w, size_t keep, struct err *e)
{
	struct flat_map m;
	int rc;

	if (w->place == PLACE_FLAT) {
		m = walk_map(w, FLAT_CURRENT);
		return flat_delete(x->c, &m, w->key, e);
	}
	while ((rc = vacate(x, w, e)) > 0) {
		struct object *parent = &w->chain[--w->depth];

		if (--parent->size || w->depth <= keep || !is_implicit(parent, parent - 1))
			return edit_save(x, w, e);
		if (edit_release(x, parent, e))
			return -1;
	}
	return rc;
}

int edit_remove(struct edit *x, struct object_walk *w, size_t keep, struct err *e)
{
	struct object marker;

	if (!w->chain[w->depth].directory && object_walk_is_versioned(w))
		return version_hide(x, w, keep, &marker, e);
	return edit_release(x, &w->chain[w->depth], e) ?: edit_unlink(x, w, keep, e);
}

int folder_remove(struct edit *x, struct object_walk *w, struct err *e)
{
	struct object *dir = &w->chain[w->depth];

	if (!dir->size)
		return edit_remove(x, w, BUCKET_DEPTH, e);
	x->objects -= object_weight(dir);
	dir->meta = (struct object_meta){ .type = dir->meta.type, .roles = dir->meta.roles };
	x->objects += object_weight(dir);
	return edit_save(x, w, e);
}
