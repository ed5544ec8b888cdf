/* Multipart uploads, and what expires: uploads, and the parts of deleted objects. */
#include "store/cmd/object.h"

#include "base/clock.h"
#include "base/map_values.h"
#include "codec/rec.h"
#include "model/volume/snapshot_lineage.h"
#include "object/reserved.h"

#include <errno.h>

#define OPEN_NS  (7 * NS_PER_DAY)
#define ENDED_NS (10 * NS_PER_MINUTE) /* for a client that repeats its commit */

struct str expiry_key(struct arena *a, int64_t ns, struct str id)
{
	return arena_printf(a, KEY_EXPIRY "/%020lld/%.*s", (long long)ns, STR_ARG(id));
}

static int expire_after(struct edit *x, struct object *upload, int64_t ns, struct err *e)
{
	struct command_env *c = x->c;

	upload->upload.expires.ns = c->now_ns + ns;
	return txn_put_raw(c->t, expiry_key(c->a, c->now_ns + ns, upload->id), x->login, e);
}

COMMAND(cmd_upload_begin)
{
	struct object_change *q = in;
	struct object upload = {
		.id = alloc_uuid(c),
		.directory = true,
		.md5 = str_head(q->object.md5, 16),
		.checksum = q->object.checksum,
		.copies = q->object.copies,
		.meta = q->object.meta,
		.upload = { .size = q->object.size, .flat = q->flat },
		.lock = q->object.lock,
	};
	struct object_walk w;
	struct edit x;

	q->parents = true; /* they must exist only at the commit */
	q->object.directory = false;
	if (edit_locate(&x, c, q, &w, e) || object_put_check(x.tree, &w, q, e))
		return -1;
	if (object_path_in(&w.path, "uploads"))
		return err_set(e, EINVAL, "the target of an upload cannot be in uploads");
	upload.upload.target = q->flat ? q->path : w.path.text;
	if (object_walk(x.tree, upload_path(c->a, x.login, upload.id), &w, e) ||
	    expire_after(&x, &upload, OPEN_NS, e) || edit_write(&x, &w, &upload, e))
		return -1;
	*result = rec_encode_arena(c->a, object_fields, &upload);
	return edit_finish(&x, e);
}

/* Deletes the entries of all parts, but not their blobs. `parts` maps etags to the entries. */
static int take_parts(struct edit *x, const struct object *upload, struct map *parts,
                      struct strs *etags, struct err *e)
{
	struct command_env *c = x->c;
	auto_scan s =
		scan_copies(c, object_key(c->a, x->login, upload->id, STR_NONE), object_fields, e);
	struct object *part = arena_new_n(c->a, struct object, s.keys.n);

	for (; SCAN_NEXT(&s, part); part++) {
		if (txn_del(c->t, s.key, e))
			return -1;
		x->objects -= object_weight(part);
		map_put(parts, part->id, part);
		strs_add(c->a, etags, part->id);
	}
	return s.rc;
}

/* Moves those of `etags` that are in `parts` into a new blob, and sets obj->blob and obj->size. */
static int join_parts(struct edit *x, struct map *parts, const struct strs *etags,
                      struct object *obj, struct err *e)
{
	struct command_env *c = x->c;
	struct blob whole = { .links = 1,
		              .parts.v = arena_new_n(c->a, struct blob_part, etags->n) };

	for (size_t i = 0; i < etags->n; i++) {
		const struct object *part = map_del(parts, etags->v[i]);
		struct blob b;

		if (!part)
			continue;
		if (blob_load(c, part->blob, &b, e))
			return -1;
		whole.parts.v[whole.parts.n++] =
			(struct blob_part){ part->blob, b.size, part->checksum, 0 };
		whole.size += b.size;
		whole.charged += b.charged;
	}
	if (!whole.parts.n)
		return 0;
	whole.copies.expendable = str_is(x->login, EXPENDABLE_LOGIN);
	x->objects += (int64_t)whole.parts.n - 1;
	obj->blob = str_head(alloc_id(c), BLOB_ID_DIGITS);
	obj->size = whole.size;
	return blob_save(c, obj->blob, &whole, e);
}

static bool may_share(struct edit *x, const struct object_path *source, struct str target)
{
	struct object_path to;

	return str_eq(source->login, x->login) ||
	       (object_path_parse(x->c->a, target, &to, &(struct err){ 0 }) == 0 &&
	        str_eq(object_path_account(source), object_path_account(&to)));
}

/* Returns the id of the packed blob at q->source, if `target` may build on it, and sets `parts`. */
static struct str source_find(struct edit *x, const struct object_change *q, struct str target,
                              struct blob_parts *parts)
{
	const struct object *source;
	struct object_walk w;
	struct err ignored;
	struct blob b;

	source = q->source.n ? object_find(x->tree, q->source, &w, &ignored) : NULL;
	if (!source || !may_share(x, &w.path, target) || !source->blob.n ||
	    blob_load(x->c, source->blob, &b, &ignored) || !b.packed)
		return STR("");
	*parts = b.parts;
	return source->blob;
}

/* Makes a packed blob of q->packed. The upload's parts keep their one link, and others gain one. */
static int join_packed(struct edit *x, struct map *parts, struct object_change *q,
                       struct str target, int64_t size, struct err *e)
{
	struct blob whole = { .size = size, .links = 1, .parts = q->packed, .packed = true };
	auto_map shareable = { 0 };
	struct blob_parts before = { 0 };
	struct str lineage = str_head(source_find(x, q, target, &before), SNAPSHOT_LINEAGE_DIGITS);
	struct strs shared = { 0 };
	struct command_env *c = x->c;

	if (size < 0)
		return err_set(e, EINVAL, "snapshots share packs only when every node is upgraded");
	for (size_t i = 1; i < before.n; i++)
		map_put(&shareable, before.v[i].id, &before.v[i]);
	for (struct blob_part *it = whole.parts.v; it < whole.parts.v + whole.parts.n; it++) {
		const struct object *own = map_del(parts, it->id);
		struct blob b;

		if (!own && (it == whole.parts.v || !map_del(&shareable, it->id)))
			return err_set(e, ENOLINK,
			               "a part is neither in the upload nor in its source");
		it->id = own ? own->blob : it->id;
		if (blob_load(c, it->id, &b, e))
			return -1;
		it->size = b.size;
		x->objects += own && it != whole.parts.v;
		if (!own)
			strs_add(c->a, &shared, it->id);
	}
	if (packs_link(x, &shared, e))
		return -1;
	q->object.blob = arena_printf(c->a, "%.*s%.*s", STR_ARG(lineage),
	                              BLOB_ID_DIGITS - (int)lineage.n, alloc_id(c).p);
	q->object.size = size;
	whole.copies.expendable = str_is(x->login, EXPENDABLE_LOGIN);
	return blob_save(c, q->object.blob, &whole, e);
}

static int commit(struct edit *x, const struct object *upload, struct map *parts,
                  struct object_change *q, struct err *e)
{
	struct object *obj = &q->object;
	size_t before = parts->n;
	int64_t size = obj->size;
	struct object_walk w;

	*obj = (struct object){
		.id = upload->id,
		.md5 = obj->md5,
		.parts_etag = obj->parts_etag,
		.checksum = obj->checksum,
		.copies = upload->copies,
		.meta = q->packed.n ? obj->meta : upload->meta,
		.lock = upload->lock,
	};
	if (q->packed.n ? join_packed(x, parts, q, upload->upload.target, size, e)
	                : join_parts(x, parts, &q->parts, obj, e))
		return -1;
	if (!q->packed.n && before - parts->n != q->parts.n)
		return err_set(e, EDOM, "a part was replaced, or is listed twice");
	if (obj->size > OBJECT_SIZE_MAX)
		return err_set(e, EFBIG, "an object has at most %d TiB",
		               (int)(OBJECT_SIZE_MAX >> 40));
	if (upload->upload.size >= 0 && upload->upload.size != obj->size)
		return err_set(e, EDOM, "the parts have %lld bytes, but %lld were announced",
		               (long long)obj->size, (long long)upload->upload.size);
	if (obj->md5.n != (obj->parts_etag.n ? 0 : 16) ||
	    (upload->md5.n && !str_eq(upload->md5, obj->md5)))
		return err_set(e, EILSEQ, "the parts do not have the MD5 that was announced");
	if (object_locate(x->tree, upload_target(upload), false, &w, e) ||
	    object_put_check(x->tree, &w, q, e))
		return -1;
	snapshot_headers_confine(x->c->a, &w.path, q, &obj->meta.headers);
	return edit_write(x, &w, obj, e);
}

static int upload_end(struct edit *x, struct object_walk *w, struct object_change *q, struct err *e)
{
	auto_map parts = { 0 };
	struct object *upload = object_walk_upload(x->tree, w, e), unused = { 0 };
	struct strs etags = { 0 };
	struct str key;

	if (!upload)
		return -1;
	w->depth = (size_t)(upload - w->chain);
	if (take_parts(x, upload, &parts, &etags, e) ||
	    (!q->abort && commit(x, upload, &parts, q, e)) ||
	    join_parts(x, &parts, &etags, &unused, e) ||
	    (unused.blob.n && blob_release(x, unused.blob, e)) || edit_remove(x, w, 1, e) ||
	    expire_after(x, upload, ENDED_NS, e))
		return -1;
	upload->upload.result = q->abort ? STR("aborted") : STR("committed");
	upload->size = 0;
	x->objects += object_weight(upload);
	key = object_key(x->c->a, x->login, STR(DIRECTORY_ENDED), upload->id);
	return txn_put(x->c->t, key, object_fields, upload, e) ? -1 : edit_finish(x, e);
}

COMMAND(cmd_upload_end)
{
	struct object_change *q = in;
	struct object_walk w;
	struct edit x;

	if (edit_begin(&x, c, q->path, &w, e) || upload_end(&x, &w, q, e))
		return -1;
	*result = rec_encode_arena(c->a, object_fields, &q->object);
	return 0;
}

static int upload_expire(struct command_env *c, struct str login, struct str id, struct err *e)
{
	struct edit x = edit_of(c, login);
	struct object_walk w;

	if (object_find(x.tree, upload_path(c->a, login, id), &w, e))
		return upload_end(&x, &w, &(struct object_change){ .abort = true }, e);
	if (e->code != ENOENT ||
	    edit_delete(&x, object_key(c->a, login, STR(DIRECTORY_ENDED), id), e))
		return -1;
	return edit_finish(&x, e);
}

COMMAND(cmd_storage_expire)
{
	struct str id, login;
	struct strs first;
	int rc;

	if (operators_only(c, e) || txn_keys(c->t, c->a, STR(KEY_EXPIRY "/"), 1, &first, e))
		return -1;
	if (!first.n || str_cmp(first.v[0], expiry_key(c->a, c->now_ns, STR(""))) > 0)
		return 0;
	if (txn_get_raw(c->t, first.v[0], &login, e) < 0)
		return -1;
	id = str_drop(first.v[0], (size_t)str_rfind(first.v[0], '/') + 1);
	rc = login.n ? upload_expire(c, arena_str(c->a, login), id, e) : blob_expire(c, id, e);
	*result = rec_encode_arena(c->a, removal_fields, &(struct removal){ true });
	if (rc)
		return rc < 0 ? -1 : 0;
	return txn_del(c->t, first.v[0], e);
}
