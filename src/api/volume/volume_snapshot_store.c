/* New packs are the parts of a multipart upload, so they are recorded, charged and repaired from
 * the start, and the upload's commit makes the snapshot. */
#include "api/volume/volume_snapshot_store.h"

#include "api/handler.h"
#include "api/object/archive.h"
#include "api/object/blobs.h"
#include "api/volume/volume_snapshots.h"
#include "base/agreed_time.h"
#include "model/volume/volume_default.h"
#include "model/volume/write_tracking.h"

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

/* --- the upload --- */

/* Exports run beside each other, and beside the volume's other snapshots. */
static bool may_be_running(const struct snapshot_store *s, const struct object *upload)
{
	return (snapshot_path_is_export(s->write.path) ||
	        snapshot_path_is_export(upload->upload.target)) &&
	       agreed_now_ns() - upload->mtime.ns < NS_PER_DAY;
}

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
			    pairs_get(&it->meta.headers, STR(SNAPSHOT_TAKING_HEADER)) &&
			    !may_be_running(s, it))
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

	if (!pack.id && p->unchanged && s->link_id.n)
		return source_drain(bytes, SIZE_MAX, e) < 0 ? -1 : 0;
	if ((s->admit && s->admit(s, pack.size, e)) || (!s->upload.n && upload_open(s, e)))
		return -1;
	/* The manifest has a SHA-256 of each block, and an MD5 would cost more than that. */
	w.late_md5 = true;
	w.is_fair_share = s->is_fair_share;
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

/* A snapshot that equals its base is a link to it, unless only one of them is a default one. */
static int commit(struct snapshot_store *s, struct err *e)
{
	struct objects o = objects_of(s);
	struct object_change c = { .path = s->upload.n ? s->upload : s->write.path,
		                   .source = s->base.snapshot.path,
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
	if (s->packing.unchanged && s->base.snapshot.content.n)
		pairs_add(o.a, &c.object.meta.headers, STR(SNAPSHOT_CONTENT_HEADER),
		          s->base.snapshot.content);
	if (s->packing.tracked)
		pairs_add(o.a, &c.object.meta.headers, STR(SNAPSHOT_TRACKER_HEADER),
		          s->packing.transfer.source);
	if (s->packing.tracking == TRACKING_AUDITED)
		pairs_add(o.a, &c.object.meta.headers, STR(SNAPSHOT_AUDITED_HEADER), STR("true"));
	if (s->packing.has_draft || snapshot_path_is_export(s->write.path))
		pairs_add(o.a, &c.object.meta.headers, STR(DEFAULT_DRAFT_HEADER), STR("true"));
	c.object.parts_etag = late_md5_etag(o.a);
	if (object_command(o, s->upload.n ? CMD_UPLOAD_END : CMD_OBJECT_LINK, &c, NULL, e) == 0)
		return 0;
	s->lost_base = e->code == ENOLINK;
	return s->lost_base ? err_set(e, EAGAIN, "the previous snapshot was removed meanwhile")
	                    : -1;
}

/* Returns the reader of its manifest, or NULL if there is nothing to build on. */
static struct object_reader *base_open(struct snapshot_store *s)
{
	const struct snapshot_base *base = &s->base;
	struct objects o = objects_of(s);
	struct object_reader *manifest;

	if (!base->snapshot.path.n ||
	    !(manifest = object_open_part(o, STR_NONE, &base->manifest, &(struct err){ 0 })))
		return NULL;
	s->packing.available = snapshot_base_packs(o.a, base);
	s->packing.skip_unchanged = s->may_skip;
	for (size_t i = 0; i < base->packs.n; i++)
		ARENA_APPEND(o.a, &s->parts, base->packs.v[i]);
	if (base->manifest_is_sound && !base->snapshot.draft &&
	    base->snapshot.by_default == str_is(owner_of(s), EXPENDABLE_LOGIN))
		s->link_id = base->etag;
	return manifest;
}

static struct packing *store_open(struct snapshot_store *s)
{
	if ((s->manifest = base_open(s)))
		s->packing.previous = object_source(s->manifest);
	s->shared = s->parts.n;
	s->packing.store = store_pack;
	uploads_abandon(s);
	return &s->packing;
}

static void store_close(struct snapshot_store *s)
{
	struct err ignored;

	if (!s->is_stored && s->upload.n && !(s->packing.has_draft && commit(s, &ignored) == 0))
		upload_abort(objects_of(s), s->upload, &ignored);
	object_close(&s->manifest);
}

int snapshot_stores_run(struct snapshot_store *const *all, size_t count, struct err *e)
{
	struct packing **packings = arena_new_n(objects_of(*all).a, struct packing *, count);
	int rc;

	for (size_t i = 0; i < count; i++)
		packings[i] = store_open(all[i]);
	rc = packings_run(packings, count, e);
	for (size_t i = 0; i < count; i++) {
		struct snapshot_store *s = all[i];

		if (!rc) {
			s->skipped = s->packing.unchanged && s->packing.skip_unchanged;
			rc = s->skipped ? 0 : commit(s, e);
			s->is_stored = !rc;
			s->packing.has_failed = rc;
		}
		store_close(s);
	}
	return rc;
}
