/* /triton/v1/storage: the object store for operators. */
#include "admin/door/routes.h"

#include "api/auth/credentials.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/volume/restores.h"
#include "codec/json.h"
#include "model/admin.h"
#include "model/object/storage_report.h"
#include "object/cursor.h"
#include "object/s3_client.h"

#include <errno.h>
#include <stdlib.h>

#define PAGE           256
#define PROBLEMS_BYTES (32 << 20)

static int by_name(const void *a, const void *b)
{
	return node_name_compare(((const struct holder *)a)->name,
	                         ((const struct holder *)b)->name);
}

static struct storage_node node_report(const struct holders *all, const struct holder *h,
                                       const struct blob_groups *groups)
{
	struct storage_node n = { .id = h->id, .name = h->name, .free = h->free };

	n.state = !h->up ? STR("lost") : h->draining ? STR("drain") : STR("up");
	for (const struct blob_group *g = groups->v; g < groups->v + groups->n; g++) {
		if (!strs_has(&g->copies.holders, h->id))
			continue;
		n.copies += g->blobs;
		n.bytes += g->bytes;
		if (placement_judge(all, &g->copies).readable == h->up)
			n.only_copies += g->blobs;
	}
	return n;
}

static int buckets_report(struct view_txn *t, struct arena *a, const struct blob_groups *groups,
                          struct storage_report *out, struct err *e)
{
	struct buckets all = { 0 };

	if (view_list(t, a, STR(KEY_BUCKET "/"), bucket_public_fields, sizeof(*all.v), &all, e))
		return -1;
	out->buckets.v = arena_new_n(a, struct storage_node, all.n);
	for (size_t i = 0; i < all.n; i++) {
		struct holder h = {
			.id = all.v[i].id, .name = all.v[i].url, .free = -1, .up = true
		};
		struct storage_node *n = &out->buckets.v[out->buckets.n++];

		*n = node_report(&(struct holders){ 0 }, &h, groups);
		n->state = str_eq(h.id, out->settings.bucket) ? STR("current") : STR("former");
		if (all.v[i].inherited)
			n->state = STR("read-only");
		n->versioned = all.v[i].versioned;
	}
	return 0;
}

int admin_storage_show(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct arena *a = &r->arena;
	struct storage_report out = { 0 };
	struct blob_groups groups;
	struct storage_view s;

	if (api_view(r, &t, e) || storage_view_read(&t, a, &s, e) ||
	    blob_groups_read(&t, a, &groups, e) || storage_health_read(&t, &out.health, e))
		return -1;
	if (s.holders.n)
		qsort(s.holders.v, s.holders.n, sizeof(*s.holders.v), by_name);
	out.settings = s.settings;
	if (buckets_report(&t, a, &groups, &out, e))
		return -1;
	out.nodes.v = arena_new_n(a, struct storage_node, s.holders.n);
	for (; out.nodes.n < s.holders.n; out.nodes.n++) {
		const struct holder *h = &s.holders.v[out.nodes.n];
		struct storage_node *n = &out.nodes.v[out.nodes.n];
		struct str key = key_make(a, KEY_DISK, h->id);
		struct blob_disk disk = { 0 };

		if (view_get(&t, a, key, blob_disk_fields, &disk, e) < 0)
			return -1;
		*n = node_report(&s.holders, h, &groups);
		n->free = disk.scrubbed.ns ? disk.free : -1;
		n->scrubbing = h->up && disk.scrubs != s.settings.scrubs;
		n->unchecked = h->up ? disk.unchecked : 0;
	}
	view_end(&t);
	return reply(r, 200, storage_report_fields, &out, e);
}

int admin_storage_set(struct req *r, struct err *e)
{
	struct storage in = { 0 };

	if (req_json(r, storage_fields, &in, e) ||
	    api_command(r, CMD_STORAGE_SET, storage_fields, &in, NULL, NULL, e))
		return -1;
	return admin_storage_show(r, e);
}

static int bucket_read(struct req *r, struct bucket *b, struct err *e)
{
	struct s3_client checked;

	if (req_json(r, bucket_fields, b, e))
		return -1;
	while (str_ends(b->url, STR("/")))
		b->url.n--;
	if (s3_client_init(&checked, &r->arena, b, e))
		return -1;
	if (bucket_probe(OBJECTS_OF(r), b, e) == 0)
		return 0;
	e->code = EINVAL;
	return err_wrap(e, "%.*s cannot be used, and nothing was changed", STR_ARG(b->url));
}

int admin_storage_bucket(struct req *r, struct err *e)
{
	struct bucket b = { 0 };

	if ((str_is(r->head.method, "PUT") && bucket_read(r, &b, e)) ||
	    credential_seal(r, &b.secret, &b.sealed, e) ||
	    api_command(r, CMD_BUCKET_SET, bucket_fields, &b, NULL, NULL, e))
		return -1;
	return reply_empty(r, 204, e);
}

struct check {
	struct objects o;
	struct storage_view storage;
	enum blob_health least;  /* that is listed */
	struct strs directories; /* still to visit */
	struct buf *out;
	bool prunes;
	struct strs lost; /* what it is to delete then */
};

/* That of its worst part. */
static enum blob_health health_of(const struct check *c, struct str id, bool is_part)
{
	auto_arena a = ARENA_INIT;
	enum blob_health worst = BLOB_HEALTHY;
	struct err ignored;
	struct blob b;

	if (blob_get((struct objects){ .api = c->o.api, .a = &a }, id, &b, &ignored))
		return worst; /* deleted meanwhile */
	if (!b.parts.n || is_part)
		return placement_judge(&c->storage.holders, &b.copies).health;
	for (size_t i = 0; i < b.parts.n; i++) {
		enum blob_health part = health_of(c, b.parts.v[i].id, true);

		worst = part > worst ? part : worst;
	}
	return worst;
}

/* An account can delete its other objects itself, or may want them back from a backup. */
static bool is_snapshot_or_log(struct str path)
{
	struct str login, rest;

	return str_cut(str_drop(path, 1), '/', &login, &rest) &&
	       (str_starts(rest, STR("stor/volume-snapshots/")) ||
	        str_starts(rest, STR("reports/logs/")));
}

static void check_entry(struct check *c, struct str path, const struct object *obj)
{
	static const char *const names[] = { "", "degraded", "unavailable", "lost" };
	enum blob_health health = obj->blob.n ? health_of(c, obj->blob, false) : BLOB_HEALTHY;

	if (obj->directory)
		strs_add(c->o.a, &c->directories, arena_str(c->o.a, path));
	if (health < c->least || (c->prunes && !is_snapshot_or_log(path)))
		return;
	if (c->prunes)
		strs_add(c->o.a, &c->lost, arena_str(c->o.a, path));
	json_encode(json_array_next(c->out), storage_problem_fields,
	            &(struct storage_problem){ path, str_of(names[health]) });
}

/* The keys of a bucket that begin with `prefix`, and all their versions. */
static int check_keys(struct check *c, struct str bucket, struct key_cursor start,
                      struct str prefix, struct err *e)
{
	auto_arena position = ARENA_INIT;
	struct object last = { 0 };

	for (;;) {
		auto_arena a = ARENA_INIT;
		struct key_cursor cursor = start;
		struct object v;
		auto_view t = { 0 };
		struct object_tree tree = object_tree_of(&t, &a);
		bool latest = true;
		int found;

		if (view_begin(c->o.api->view, &t, e))
			return -1;
		found = last.name.n ? version_after(tree, &cursor, last.name, last.version.id, &v,
		                                    &latest, e)
		                    : version_seek(tree, &cursor, prefix, &v, e);
		view_end(&t);
		if (found <= 0 || !str_starts(v.name, prefix))
			return found < 0 ? -1 : 0;
		if (!v.directory)
			check_entry(c,
			            arena_printf(&a, "%.*s/%.*s%s%.*s", STR_ARG(bucket),
			                         STR_ARG(v.name), latest ? "" : "?versionId=",
			                         STR_ARG((latest ? STR("") : version_name(&v)))),
			            &v);
		arena_release(&position);
		last.name = arena_str(&position, v.name);
		last.version.id = arena_str(&position, v.version.id);
	}
}

static int check_directory(struct check *c, struct str path, struct err *e)
{
	auto_arena walked = ARENA_INIT;
	auto_view t = { 0 };
	struct object_walk w;

	if (view_begin(c->o.api->view, &t, e) ||
	    object_walk(object_tree_of(&t, &walked), path, &w, e))
		return e->code == ENOENT ? 0 : -1;
	view_end(&t);
	if (object_walk_is_bucket(&w) || object_walk_bucket(&w))
		return check_keys(c, object_path_head(&w.path, BUCKET_DEPTH),
		                  (struct key_cursor){ .login = w.path.login,
		                                       .bucket_id = w.chain[BUCKET_DEPTH].id },
		                  w.key.n ? key_join(&walked, w.key, STR("/")) : STR(""), e);
	for (struct object_query q = { .limit = PAGE + 1 };;) {
		auto_arena a = ARENA_INIT;
		struct object_page page;

		if (object_list((struct objects){ .api = c->o.api, .a = &a }, path, &q, &page, e))
			return e->code == ENOENT || e->code == ENOTDIR ? 0 : -1;
		for (size_t i = 0; i < page.n && i < PAGE; i++)
			check_entry(c,
			            arena_printf(&a, "%.*s/%.*s", STR_ARG(path),
			                         STR_ARG(page.v[i].name)),
			            &page.v[i]);
		if (page.n <= PAGE)
			return 0;
		q.marker = arena_str(c->o.a, page.v[PAGE].name);
	}
}

static int check_all(struct req *r, enum blob_health least, bool prunes, struct err *e)
{
	struct check c = {
		.o = OBJECTS_OF(r),
		.least = least,
		.prunes = prunes,
		.out = reply_buf(r, PROBLEMS_BYTES),
	};
	struct str below = req_query(r, "path");
	struct accounts all = { 0 };
	struct storage_health health;
	auto_view t = { 0 };

	if (api_view(r, &t, e) || storage_view_read(&t, &r->arena, &c.storage, e) ||
	    storage_health_read(&t, &health, e) ||
	    (!below.n && view_list(&t, &r->arena, STR(KEY_ACCOUNT "/"), account_fields,
	                           sizeof(*all.v), &all, e)))
		return -1;
	if (below.n) {
		struct object_walk w;
		const struct object *obj = object_find(object_tree_of(&t, &r->arena), below, &w, e);

		if (!obj)
			return -1;
		check_entry(&c, w.path.text, obj);
	}
	view_end(&t);
	for (size_t i = 0; i < all.n; i++)
		strs_add(&r->arena, &c.directories,
		         arena_printf(&r->arena, "/%.*s", STR_ARG(all.v[i].login)));
	if (!health.lost && !health.unavailable && (!health.degraded || c.least > BLOB_DEGRADED))
		c.directories.n = 0; /* the walk would find nothing */
	for (size_t i = 0; i < c.directories.n; i++)
		if (check_directory(&c, c.directories.v[i], e))
			return -1;
	if (!buf_ok(json_array_end(c.out)))
		return err_set(e, EINVAL,
		               "too many objects are affected; check one path at a time");
	for (size_t i = 0; i < c.lost.n; i++) {
		struct object_change q = { .path = c.lost.v[i], .at_once = true };

		if (object_command(c.o, CMD_OBJECT_REMOVE, &q, NULL, e) && e->code != ENOENT)
			return -1;
	}
	return reply_json(r, 200, c.out, e);
}

int admin_storage_check(struct req *r, struct err *e)
{
	return check_all(r, req_query_bool(r, "all") ? BLOB_DEGRADED : BLOB_UNAVAILABLE, false, e);
}

/* After a restore, everything counts as lost until its data is back. */
int admin_storage_prune(struct req *r, struct err *e)
{
	struct storage_health health;
	struct nodes all = { 0 };
	auto_view t = { 0 };

	if (api_view(r, &t, e) || view_nodes(&t, &r->arena, &all, e) ||
	    storage_health_read(&t, &health, e))
		return -1;
	view_end(&t);
	for (size_t i = 0; i < all.n; i++)
		if (!all.v[i].server && str_is(all.v[i].state, "lost"))
			return err_set(e, EBUSY,
			               "node %.*s is known only from a backup; finish the "
			               "restore and remove that node first",
			               STR_ARG(all.v[i].name));
	if (health.lost && backup_fetch_objects(r, e))
		return err_wrap(e, "nothing is deleted until the scheduled backup can be read, or "
		                   "after `triton backup schedule --off`");
	return check_all(r, BLOB_LOST, true, e);
}
