/* New packs are the parts of a multipart upload, so they are recorded, charged and repaired from
 * the start, and the upload's commit makes the snapshot. */
#include "api/transfer/volume_snapshot_store.h"

#include "api/handler.h"
#include "api/object/archive.h"
#include "api/object/blobs.h"
#include "api/transfer/volume_snapshots.h"
#include "base/version.h"
#include "model/volume_default.h"
#include "model/write_tracking.h"

#include <errno.h>

static struct objects objects_of(const struct snapshot_store *s)
{
	return OBJECTS_OF(s->packing.transfer.r);
}

static struct str owner_of(const struct snapshot_store *s)
{
	struct str login, rest;

	str_cut(str_drop(s->write.path, 1), '/', &login, &rest);
	return login;
}

/* --- the previous snapshot --- */

/* A new snapshot must not inherit damage. It may inherit a pack that repair will see to. */
static bool is_sound(const struct snapshot_store *s, const struct holders *all, struct str id)
{
	auto_arena a = ARENA_INIT;
	struct err ignored;
	struct blob b;
	int64_t readable;

	if (blob_get((struct objects){ .api = objects_of(s).api, .a = &a }, id, &b, &ignored))
		return false;
	readable = placement_judge(all, &b.copies).readable;
	return readable > (s->leaving && strs_has(&b.copies.holders, s->packing.transfer.source));
}

/* Returns the reader of its manifest, or NULL if there is nothing to build on. */
static struct object_reader *previous_open(struct snapshot_store *s, struct object *previous)
{
	struct packs *available = &s->packing.available;
	struct objects o = objects_of(s);
	struct storage_view storage;
	struct err e;
	struct blob b;

	if (!s->previous.n || object_stat(o, s->previous, previous, &e) || !previous->blob.n ||
	    blob_get(o, previous->blob, &b, &e) || !b.packed || storage_view_get(o, &storage, &e))
		return NULL;
	available->v = arena_new_n(o.a, struct pack, b.parts.n);
	for (const struct blob_part *part = b.parts.v + 1; part < b.parts.v + b.parts.n; part++)
		if (is_sound(s, &storage.holders, part->id)) {
			available->v[available->n++] = (struct pack){ part->pack, part->size };
			ARENA_APPEND(o.a, &s->parts, *part);
		}
	if (!is_sound(s, &storage.holders, b.parts.v->id))
		previous->id = STR_NONE;
	return object_open_part(o, STR_NONE, b.parts.v, &e);
}

/* --- the upload --- */

/* What an interrupted snapshot of this volume has left would count against the quota for a week. */
static void uploads_abandon(struct snapshot_store *s)
{
	struct str folder = str_head(s->write.path, (size_t)str_rfind(s->write.path, '/') + 1);
	struct str login = owner_of(s);

	for (int digit = 0; digit < 16; digit++) {
		auto_arena a = ARENA_INIT;
		const struct objects o = { .api = objects_of(s).api, .a = &a };
		struct object_page all = { 0 };
		struct err ignored;

		object_list(o, arena_printf(&a, "/%.*s/uploads/%x", STR_ARG(login), digit),
		            &(struct object_query){ .limit = 1000 }, &all, &ignored);
		for (const struct object *it = all.v; it < all.v + all.n; it++)
			if (str_starts(it->upload.target, folder) &&
			    str_eq(it->meta.type, s->write.meta.type) &&
			    pairs_get(&it->meta.headers, STR(SNAPSHOT_TAKING_HEADER)))
				upload_abort(o, upload_path(&a, login, it->id), &ignored);
	}
}

static int upload_open(struct snapshot_store *s, struct err *e)
{
	struct objects o = objects_of(s);
	struct object_write w = s->write;
	struct object upload;

	w.meta.headers = (struct pairs){ 0 };
	pairs_add(o.a, &w.meta.headers, STR(SNAPSHOT_TAKING_HEADER), STR("true"));
	if (upload_begin(o, &w, &upload, e))
		return -1;
	s->upload = upload_path(o.a, owner_of(s), upload.id);
	return 0;
}

static int store_pack(struct packing *p, struct pack pack, struct source bytes, struct err *e)
{
	struct snapshot_store *s = (struct snapshot_store *)p;
	auto_arena a = ARENA_INIT;
	struct object_write w = { .size = pack.size };
	struct object part;
	struct err none;

	if (!pack.id && p->unchanged && s->link_id.n)
		return source_drain(bytes, SIZE_MAX, e) < 0 ? -1 : 0;
	if ((s->admit && s->admit(s, pack.size, e)) || (!s->upload.n && upload_open(s, e)))
		return -1;
	/* The manifest has a SHA-256 of each block, and an MD5 would cost more than that. */
	w.late_md5 = !records_need(p->transfer.r, RECORDS_LATE_MD5, "packs without MD5", &none);
	w.path = arena_printf(&a, "%.*s/%zu", STR_ARG(s->upload), s->parts.n - s->shared);
	if (object_put((struct objects){ .api = objects_of(s).api, .a = &a }, &w, bytes, &part, e))
		return -1;
	ARENA_APPEND(objects_of(s).a, &s->parts,
	             (struct blob_part){ .id = arena_str(objects_of(s).a, part.id),
	                                 .size = pack.size,
	                                 .pack = pack.id });
	return 0;
}

/* The manifest, which came last, and then the packs that it uses. */
static int parts_choose(struct snapshot_store *s, struct blob_parts *out, int64_t *added,
                        struct err *e)
{
	const struct packs *used = &s->packing.used;

	out->v = arena_new_n(objects_of(s).a, struct blob_part, used->n + 1);
	for (out->n = 0; out->n <= used->n; out->n++) {
		uint64_t id = out->n ? used->v[out->n - 1].id : 0;
		size_t i = 0;

		while (i < s->parts.n && s->parts.v[i].pack != id)
			i++;
		if (i == s->parts.n)
			return err_set(e, EPROTO, "a pack of the snapshot was not delivered");
		out->v[out->n] = s->parts.v[i];
		*added += i < s->shared ? 0 : s->parts.v[i].size;
	}
	return 0;
}

/* A snapshot that equals the previous one is a link to it. */
static int commit(struct snapshot_store *s, struct err *e)
{
	struct objects o = objects_of(s);
	struct object_change c = { .path = s->upload.n ? s->upload : s->write.path,
		                   .source = s->previous,

		                   .conditions = s->write.conditions,
		                   .parents = true,
		                   .set_meta = true,
		                   .set_roles = true,
		                   .set_tags = true };
	const struct pairs *headers = &s->write.meta.headers;
	int64_t added = 0;

	if (s->confirm(s, e) || (s->upload.n && parts_choose(s, &c.packed, &added, e)))
		return -1;
	c.object = (struct object){ .id = s->link_id, .size = s->packing.archive_size };
	c.object.meta.type = s->write.meta.type;
	for (size_t i = 0; i < headers->n; i++)
		pairs_add(o.a, &c.object.meta.headers, headers->v[i].key, headers->v[i].val);
	pairs_add(o.a, &c.object.meta.headers, STR(SNAPSHOT_ADDED_HEADER),
	          arena_printf(o.a, "%lld", (long long)added));
	if (s->packing.tracked)
		pairs_add(o.a, &c.object.meta.headers, STR(SNAPSHOT_TRACKER_HEADER),
		          s->packing.transfer.source);
	if (s->packing.tracking == TRACKING_AUDITED)
		pairs_add(o.a, &c.object.meta.headers, STR(SNAPSHOT_AUDITED_HEADER), STR("true"));
	if (s->packing.has_draft)
		pairs_add(o.a, &c.object.meta.headers, STR(DEFAULT_DRAFT_HEADER), STR("true"));
	c.object.parts_etag = late_md5_etag(o.a);
	if (object_command(o, s->upload.n ? CMD_UPLOAD_END : CMD_OBJECT_LINK, &c, NULL, e) == 0)
		return 0;
	return e->code == ENOLINK
	               ? err_set(e, EAGAIN, "the previous snapshot was removed meanwhile")
	               : -1;
}

int snapshot_store_run(struct snapshot_store *s, struct err *e)
{
	struct object previous = { 0 };
	auto_reader *manifest = previous_open(s, &previous);
	struct err ignored;

	if (manifest) {
		s->packing.previous = object_source(manifest);
		if (!pairs_get(&previous.meta.headers, STR(DEFAULT_DRAFT_HEADER)))
			s->link_id = previous.id;
	}
	s->shared = s->parts.n;
	s->packing.store = store_pack;
	s->packing.skip_unchanged = s->packing.gentle && s->link_id.n;
	uploads_abandon(s);
	if (packing_run(&s->packing, e) == 0) {
		s->skipped = s->packing.unchanged && s->packing.skip_unchanged;
		if (s->skipped || commit(s, e) == 0)
			return 0;
	}
	if (s->upload.n && !(s->packing.has_draft && commit(s, &ignored) == 0))
		upload_abort(objects_of(s), s->upload, &ignored);
	return -1;
}
