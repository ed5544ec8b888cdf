/* The commands on names: objects, directories and links. */
#include "store/cmd/object.h"

#include "codec/rec.h"
#include "object/lock.h"
#include "object/reserved.h"

#include <errno.h>

#define FORGET_STEP 32 /* objects; each dirties pages of its own, and containers wait */

static void meta_apply(struct object_meta *to, const struct object_change *q)
{
	if (q->set_meta) {
		to->headers = q->object.meta.headers;
		if (q->object.meta.type.n)
			to->type = q->object.meta.type;
	}
	if (q->set_roles)
		to->roles = q->object.meta.roles;
	if (q->set_tags)
		to->tags = q->object.meta.tags;
	if (q->set_acl)
		to->acl = q->object.meta.acl;
}

static int update(struct edit *x, struct object_walk *w, struct object_change *q, struct err *e)
{
	struct object *obj = object_walk_end(w);

	if (obj->version.marker)
		return err_set(e, ENOENT, "that version is a delete marker");
	/* Another type or encoding could make the bytes useless. */
	if (q->set_meta && lock_check(&obj->lock, x->c->now_ns, false, e))
		return -1;
	/* A tag could make one of the account's lifecycle rules delete it. */
	if ((q->set_meta || q->set_tags) && snapshot_check_untouched(&w->path, obj, q, e))
		return -1;
	x->objects -= object_weight(obj);
	meta_apply(&obj->meta, q);
	if (q->set_meta)
		snapshot_headers_confine(x->c->a, &w->path, q, &obj->meta.headers);
	x->objects += object_weight(obj);
	if (obj->parts_etag.n && !obj->md5.n && q->object.md5.n == 16)
		obj->md5 = q->object.md5;
	q->object = *obj;
	return object_meta_check(&obj->meta, e) ? -1 : edit_save(x, w, e);
}

static bool has_md5_now_or_later(const struct object *obj, bool in_entry)
{
	return obj->md5.n == 16 || (!obj->md5.n && obj->parts_etag.n && !in_entry);
}

static int put(struct edit *x, struct object_walk *w, struct object_change *q, struct err *e)
{
	struct object *obj = &q->object;
	struct object_meta meta = obj->meta;
	struct bucket_versioning versioning = obj->versioning;
	bool in_entry = !obj->blob.n;

	if (object_put_check(x->tree, w, q, e))
		return -1;
	if (versioning.status && object_walk_end(w))
		return err_set(e, EEXIST, "%.*s exists", STR_ARG(w->path.text));
	if (obj->directory && object_walk_end(w))
		return update(x, w, q, e);
	if (obj->directory) {
		*obj = directory_new(x->c);
		obj->meta = meta;
		obj->versioning = versioning;
		return bucket_versioning_check(&versioning, e) ?: edit_write(x, w, obj, e);
	}
	if (!has_md5_now_or_later(obj, in_entry) || obj->size < 0 ||
	    obj->size > (in_entry ? OBJECT_INLINE_MAX : OBJECT_SIZE_MAX) ||
	    (int64_t)obj->data.n != (in_entry ? obj->size : 0) ||
	    (in_entry && object_path_in(&w->path, "uploads")))
		return err_set(e, EINVAL, "the object's size does not fit its content");
	snapshot_headers_confine(x->c->a, &w->path, q, &obj->meta.headers);
	obj->id = alloc_uuid(x->c);
	obj->upload = (struct object_upload){ 0 };
	return !in_entry && blob_create(x, q, e) ? -1 : edit_write(x, w, obj, e);
}

int object_apply_put(struct command_env *c, struct object_change *q, struct err *e)
{
	struct object_walk w;
	struct edit x;

	return edit_locate(&x, c, q, &w, e) || put(&x, &w, q, e) ? -1 : edit_finish(&x, e);
}

COMMAND(cmd_object_put)
{
	struct object_change *q = in;

	if (object_apply_put(c, q, e))
		return -1;
	*result = rec_encode_arena(c->a, object_fields, &q->object);
	return 0;
}

/* No quota keeps bytes that are on a disk from getting a name again. */
COMMAND(cmd_blob_adopt)
{
	struct object_change *q = in;
	struct object_walk w;
	struct edit x;

	if (operators_only(c, e) || edit_begin(&x, c, q->path, &w, e) || put(&x, &w, q, e))
		return -1;
	return edit_record(&x, e);
}

static int outside_uploads(const struct object_walk *w, struct err *e)
{
	if (w->path.names.n > 1 && object_path_in(&w->path, "uploads"))
		return err_set(e, EINVAL, "%.*s belongs to an upload; commit or abort that",
		               STR_ARG(w->path.text));
	return 0;
}

static struct object *link_source(struct edit *x, const struct object_change *q, struct err *e)
{
	struct object_name name = { q->source, q->flat, q->source_version };
	struct object_walk w;
	struct object *source;

	if (object_name_parse(x->c->a, name, &w.path, e) || outside_uploads(&w, e))
		return NULL;
	if (!str_eq(w.path.login, x->login))
		return err_set_null(e, EPERM, "a link cannot cross accounts; copy the object");
	source = object_lookup(x->tree, name, &w, e);
	if (!source && e->code == ENOENT)
		e->code = ENOLINK;
	if (source && (source->directory || source->version.marker))
		return err_set_null(e, EMLINK, "%.*s is not an object", STR_ARG(name.path));
	return source;
}

COMMAND(cmd_object_link)
{
	struct object_change *q = in;
	struct object *obj;
	struct object_walk w;
	struct edit x;
	struct blob b;

	if (edit_locate(&x, c, q, &w, e) || outside_uploads(&w, e) ||
	    !(obj = link_source(&x, q, e)))
		return -1;
	if (q->object.id.n && !str_eq(q->object.id, obj->id))
		return err_set(e, ESTALE, "the source was replaced meanwhile");
	obj->lock = q->object.lock;
	q->set_acl = true; /* a new name is private unless it says otherwise */
	meta_apply(&obj->meta, q);
	snapshot_headers_confine(c->a, &w.path, q, &obj->meta.headers);
	if (q->object.checksum.n)
		obj->checksum = q->object.checksum;
	q->object = *obj;
	if (object_put_check(x.tree, &w, q, e))
		return -1;
	if (obj->blob.n) {
		if (blob_load(c, obj->blob, &b, e))
			return -1;
		b.links++;
		if (blob_save(c, obj->blob, &b, e))
			return -1;
	}
	if (edit_write(&x, &w, obj, e))
		return -1;
	*result = rec_encode_arena(c->a, object_fields, obj);
	return edit_finish(&x, e);
}

/* For a change of an entry that exists at `least_depth` or below. */
static int edit_existing(struct edit *x, struct command_env *c, const struct object_change *q,
                         size_t least_depth, struct object_walk *w, struct err *e)
{
	if (edit_locate(x, c, q, w, e) || outside_uploads(w, e))
		return -1;
	if (!object_walk_end(w))
		return err_set(e, ENOENT, "%.*s was not found", STR_ARG(w->path.text));
	if (w->depth < least_depth)
		return err_set(e, EROFS, "%.*s is a fixed directory", STR_ARG(w->path.text));
	return object_conditions_check(&q->conditions, object_walk_end(w), e);
}

COMMAND(cmd_object_update)
{
	struct object_change *q = in;
	struct object_walk w;
	struct edit x;

	if (edit_existing(&x, c, q, 1, &w, e) || update(&x, &w, q, e))
		return -1;
	*result = rec_encode_arena(c->a, object_fields, &q->object);
	return edit_finish(&x, e);
}

static int remove_key(struct command_env *c, const struct object_change *q, struct str *result,
                      struct err *e)
{
	struct object_walk w;
	struct object out;
	struct edit x;

	if (edit_locate(&x, c, q, &w, e))
		return -1;
	if (!object_walk_bucket(&w))
		return err_set(e, ESRCH, "the bucket does not exist");
	if (snapshot_check_untouched(&w.path, object_walk_end(&w), q, e) ||
	    object_conditions_check(&q->conditions, object_walk_end(&w), e) ||
	    key_remove(&x, &w, q->version.n, &out, e))
		return -1;
	*result = rec_encode_arena(c->a, object_fields, &out);
	/* The version that comes back may need directories, and no quota may prevent that. */
	return q->version.n ? edit_record(&x, e) : edit_finish(&x, e);
}

COMMAND(cmd_object_remove)
{
	const struct object_change *q = in;
	struct object_walk w;
	struct edit x;

	if (q->flat)
		return remove_key(c, q, result, e);
	if (edit_existing(&x, c, q, 2, &w, e) ||
	    snapshot_check_untouched(&w.path, object_walk_end(&w), q, e))
		return -1;
	if (w.chain[w.depth].directory && w.chain[w.depth].size)
		return err_set(e, ENOTEMPTY, "%.*s is not empty", STR_ARG(w.path.text));
	if (object_walk_is_bucket(&w) &&
	    (bucket_check_empty(&x, &w, e) ||
	     s3_settings_forget(&x, w.chain[BUCKET_DEPTH].name, SIZE_MAX, e)))
		return -1;
	/* A directory right below a top-level one stays: it may be a bucket. */
	return edit_remove(&x, &w, q->parents ? BUCKET_DEPTH : w.depth, e) ? -1
	                                                                   : edit_finish(&x, e);
}

int objects_forget_account(struct command_env *c, struct str login, struct err *e)
{
	struct str prefix = key_prefix(c->a, KEY_OBJECT, login);
	struct edit x = edit_of(c, login);
	int more = s3_settings_forget(&x, STR_NONE, FORGET_STEP, e);
	struct strs keys;

	x.forgetting = true;
	if (more < 0 || s3_login_retire(&x, e) ||
	    txn_keys(c->t, c->a, prefix, FORGET_STEP, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n; i++)
		if (edit_delete(&x, keys.v[i], e))
			return -1;
	if (edit_record(&x, e))
		return -1;
	return more || keys.n == FORGET_STEP ? 1 : edit_close_usage(&x, e);
}
