/* The build cache as BuildKit lists it: steps, cache mounts and mirrored contexts. A step is the
 * record of an image, and counts only while no image or container needs it. Classic builds have no
 * part in this. */
#include "docker/buildkit/buildkit.h"

#include "api/auth/users.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/map_values.h"
#include "base/scan.h"
#include "codec/json_format.h"
#include "docker/builder/holds.h"
#include "docker/buildkit/context_cache.h"
#include "store/service/images.h"

#include <errno.h>
#include <stdlib.h>

#define STEP    "regular"
#define MOUNT   "exec.cachemount"
#define CONTEXT "source.local"

struct record {
	struct str id, type, description;
	struct str object; /* the image, volume or scratch root */
	struct field_time created;
	int64_t size;
	bool mutable_, in_use, shared;
};
static const struct field record_fields[] = {
	FIELD(1, record, id, "ID", 0),
	FIELD(2, record, mutable_, "", FIELD_NO_JSON),
	FIELD(3, record, in_use, "InUse", 0),
	FIELD(4, record, size, "Size", 0),
	FIELD(6, record, created, "CreatedAt", 0),
	FIELD(7, record, created, "LastUsedAt", 0),
	FIELD(9, record, description, "Description", 0),
	FIELD(10, record, type, "Type", 0),
	FIELD(11, record, shared, "Shared", 0),
	FIELD_END,
};

struct records {
	struct record *v;
	size_t n;
	struct arena *a;
};

struct selection {
	struct strs filters; /* any of them: "type==regular,id~=abc" */
	int64_t age_ns, reserved, max_used, min_free;
	bool all;
};
static const struct field usage_request_fields[] = {
	PROTO(1, selection, filters),
	PROTO(2, selection, age_ns),
	FIELD_END,
};
static const struct field prune_request_fields[] = {
	PROTO(1, selection, filters),
	PROTO(3, selection, age_ns),
	PROTO(4, selection, reserved),
	PROTO(5, selection, max_used),
	PROTO(6, selection, min_free),
	PROTO(2, selection, all),
	FIELD_END,
};

/* --- listing --- */

static void add(struct records *all, struct record one)
{
	one.id = str_drop(one.object, one.object.n > 25 ? one.object.n - 25 : 0);
	one.mutable_ = !str_is(one.type, STEP);
	one.description = utf8_head(one.description, 200);
	ARENA_APPEND(all->a, all, one);
}

/* Takes an image and its ancestors out of the candidates. */
static void spare(struct map *unused, struct str id)
{
	for (const struct image *i; id.n && (i = map_del(unused, id));)
		id = i->parent;
}

static int add_steps(struct req *r, struct view_txn *t, struct records *all, struct err *e)
{
	LIST_OF(struct image) images = { 0 };
	struct containers containers = { 0 };
	struct image_tags tags = { 0 };
	auto_map unused = { 0 };
	struct pairs needed = { 0 };

	if (service_images_view(t, all->a, who(r)->login, &needed, e) ||
	    release_images_view(t, all->a, who(r)->login, &needed, e))
		return -1;
	if (view_list(t, all->a, key_prefix(all->a, KEY_IMAGE, who(r)->login), image_fields,
	              sizeof(*images.v), &images, e) ||
	    view_list(t, all->a, key_prefix(all->a, KEY_IMAGE_TAG, who(r)->login), image_tag_fields,
	              sizeof(*tags.v), &tags, e) ||
	    containers_read(r, t, &containers, e))
		return -1;
	for (size_t i = 0; i < images.n; i++)
		map_put(&unused, images.v[i].id, &images.v[i]);
	for (size_t i = 0; i < tags.n; i++)
		spare(&unused, tags.v[i].image_id);
	for (size_t i = 0; i < containers.n; i++)
		spare(&unused, containers.v[i].image_id);
	for (size_t i = 0; i < needed.n; i++)
		spare(&unused, needed.v[i].key);
	for (const struct image *i = images.v; i < images.v + images.n; i++)
		if (!i->is_cache)
			spare(&unused, i->id);
	for (const struct image *i = images.v; i < images.v + images.n; i++) {
		struct record one = { .type = STR(STEP),
			              .object = i->id,
			              .description = STR("base image"),
			              .created = i->created.ns > 0 ? i->created : i->put,
			              .size = i->size };

		if (is_modern_step(i->step, i->comment) && i->history.n) {
			one.description = i->history.v[i->history.n - 1].created_by;
			one.size = i->history.v[i->history.n - 1].size;
			one.created = i->put;
		}
		if (map_get(&unused, i->id))
			add(all, one);
	}
	return 0;
}

static bool add_context(void *ctx, const struct context_cache *m)
{
	struct records *all = ctx;

	add(all,
	    (struct record){ .type = STR(CONTEXT),
	                     .object = arena_str(all->a, m->root),
	                     .description = arena_printf(all->a, "local source for %s", m->name.p),
	                     .created.ns = m->used_ns,
	                     .size = m->bytes });
	return false;
}

static int newest_first(const void *first, const void *second)
{
	const struct record *x = first, *y = second;

	return (x->created.ns < y->created.ns) - (x->created.ns > y->created.ns);
}

static int records_read(struct req *r, struct records *all, struct err *e)
{
	struct volumes volumes = { 0 };
	auto_users users = { 0 };
	auto_holds holds = { 0 };
	auto_view t = { 0 };

	*all = (struct records){ .a = &r->arena };
	if (api_view(r, &t, e) || add_steps(r, &t, all, e) || volumes_read(r, &t, &volumes, e) ||
	    users_read(r, &t, &users, e))
		return -1;
	view_end(&t);
	for (const struct volume *v = volumes.v; v < volumes.v + volumes.n; v++) {
		const struct str *id = pairs_get(&v->labels, STR(LABEL_BUILD_CACHE));
		int64_t size = id ? volume_bytes(r, v) : 0;

		if (id)
			add(all,
			    (struct record){ .type = STR(MOUNT),
			                     .object = v->name,
			                     .description = arena_printf(
						     all->a, "cached mount %.*s", STR_ARG(*id)),
			                     .created = v->created,
			                     .size = size > 0 ? size : 0,
			                     .in_use = users_of_volume(&users, v->name) });
	}
	for (struct record *one = all->v; one < all->v + all->n; one++)
		one->in_use |= holds_have(r, &holds, one->object);
	context_caches_visit(r, add_context, all);
	qsort(all->v, all->n, sizeof(*all->v), newest_first);
	return 0;
}

/* --- selecting --- */

/* "key==value", "key!=value" or "key~=part": 1, 0 or -1. */
static int term_matches(const struct record *one, struct str term, struct err *e)
{
	struct pair values[] = { { STR("id"), one->id },
		                 { STR("type"), one->type },
		                 { STR("description"), one->description } };
	ptrdiff_t equals = str_find(term, '=');
	size_t at = equals > 0 ? (size_t)equals - (strchr("!~", term.p[equals - 1]) != NULL) : 0;
	const struct str *have = pairs_get(&(struct pairs){ values, 3 }, str_head(term, at));
	struct str wanted = str_drop(term, at + 2);

	if (!have)
		return err_set(
			e, EINVAL,
			"the filter %.*s is not supported: use id, type, description or until",
			STR_ARG(str_head(term, 100)));
	if (wanted.n >= 2 && wanted.p[0] == '"')
		wanted = str_make(wanted.p + 1, wanted.n - 2);
	if (term.p[at] == '~')
		return str_find_str(*have, wanted) >= 0;
	return str_eq(*have, wanted) == (term.p[at] == '=');
}

static int is_selected(const struct record *one, const struct selection *s, struct err *e)
{
	bool any = !s->filters.n;
	size_t terms = 0;

	for (size_t i = 0; i < s->filters.n; i++) {
		struct str rest = s->filters.v[i], term;
		bool all = true;

		while (str_next(&rest, ',', &term)) {
			int rc = term.n ? term_matches(one, term, e) : 1;

			if (rc < 0 || ++terms > FILTERS_MAX)
				return rc < 0 ? -1 : err_set(e, EINVAL, "too many filters");
			all &= rc;
		}
		any |= all;
	}
	return any && (!s->age_ns || agreed_now_ns() - one->created.ns >= s->age_ns);
}

int usage_report(struct req *r, struct grpc_call *c, struct err *e)
{
	auto_buf b = BUF_INIT(SIZE_MAX / 4);
	struct selection s = { 0 };
	struct records all;

	if (grpc_recv_one(c, &r->arena, usage_request_fields, &s, e) || records_read(r, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		int rc = is_selected(&all.v[i], &s, e);

		if (rc < 0)
			return -1;
		if (rc)
			proto_embed(&b, 1, record_fields, &all.v[i]);
	}
	return grpc_send_bytes(c, buf_as_str(&b), e);
}

int build_cache_usage(struct req *r, struct buf *b, struct err *e)
{
	struct records all;

	if (records_read(r, &all, e))
		return -1;
	json_encode_list(b, record_fields, sizeof(*all.v), &all);
	return 0;
}

/* --- pruning --- */

static bool has_root(void *root, const struct context_cache *m)
{
	return str_eq(*(struct str *)root, m->root);
}

/* 1, 0 if it is in use or gone, or -1. */
static int record_remove(struct req *r, struct holds *holds, struct record *one, struct err *e)
{
	const struct image_remove step = {
		.given = one->object, .image_id = one->object, .no_prune = true, .of_cache = true
	};
	int rc = 0;

	if (one->in_use || holds_have(r, holds, one->object))
		return 0;
	if (str_is(one->type, STEP))
		rc = api_command(r, CMD_IMAGE_REMOVE, image_remove_fields, &step, NULL, NULL, e);
	else if (str_is(one->type, MOUNT))
		rc = api_command(r, CMD_VOLUME_REMOVE, by_name_fields,
		                 &(struct by_name){ one->object }, NULL, NULL, e);
	else
		context_caches_visit(r, has_root, &one->object);
	if (rc == 0)
		return 1;
	return e->code == EBUSY || e->code == ENOENT ? 0 : -1;
}

/* The steps that images still need stay, but no build finds them any more. */
static int steps_forget(struct req *r, const struct selection *s, struct holds *holds,
                        struct err *e)
{
	LIST_OF(struct image_step) steps = { 0 };
	struct records all = { .a = &r->arena };
	auto_view t = { 0 };

	if (api_view(r, &t, e) || view_list(&t, all.a, key_prefix(all.a, KEY_IMAGE, who(r)->login),
	                                    image_step_fields, sizeof *steps.v, &steps, e))
		return -1;
	view_end(&t);
	for (const struct image_step *i = steps.v; i < steps.v + steps.n; i++)
		if (is_modern_step(i->step, i->comment) && !str_is(i->step, STEP_FORGOTTEN))
			add(&all, (struct record){
					  .type = STR(STEP), .object = i->id, .created = i->put });
	for (const struct record *one = all.v; one < all.v + all.n; one++)
		if (is_selected(one, s, e) == 1 && !holds_have(r, holds, one->object) &&
		    api_command(r, CMD_IMAGE_PARENT, image_step_fields,
		                &(struct image_step){ .id = one->object }, NULL, NULL, e) &&
		    e->code != ENOENT)
			return -1;
	return 0;
}

/* The newest records fill the space that may stay. That order also removes children first. */
static int prune(struct req *r, const struct selection *s, struct records *removed, struct err *e)
{
	int64_t room = s->reserved > s->max_used ? s->reserved : s->max_used;
	auto_holds holds = { 0 };
	struct records all;

	if (s->min_free)
		return err_set(e, ENOTSUP,
		               "--min-free-space is not supported: use --max-used-space");
	if (records_read(r, &all, e))
		return -1;
	*removed = (struct records){ .v = all.v };
	for (struct record *one = all.v; one < all.v + all.n; one++) {
		int rc = room > 0 && (room -= one->size) >= 0 ? 0 : is_selected(one, s, e);

		if (rc < 0 || (rc && (rc = record_remove(r, &holds, one, e)) < 0))
			return -1;
		if (rc)
			removed->v[removed->n++] = *one;
	}
	return s->all && s->reserved <= 0 && s->max_used <= 0 ? steps_forget(r, s, &holds, e) : 0;
}

int usage_prune(struct req *r, struct grpc_call *c, struct err *e)
{
	struct selection s = { 0 };
	struct records removed = { 0 };

	if (grpc_recv_one(c, &r->arena, prune_request_fields, &s, e) || prune(r, &s, &removed, e))
		return -1;
	for (size_t i = 0; i < removed.n; i++)
		if (grpc_send(c, record_fields, &removed.v[i], e))
			return -1;
	return 0;
}

static int selection_of_query(struct req *r, struct selection *s, struct err *e)
{
	static const char *const known[] = { "description", "id",     "inuse",      "label",
		                             "label!",      "parent", "private",    "shared",
		                             "type",        "until",  "unused-for", NULL };
	struct arena *a = &r->arena;
	struct strs terms = { 0 };
	struct filters all;

	if (filters_parse(a, req_query(r, "filters"), known, &all, e) ||
	    req_query_i64(r, "keep-storage", 0, &s->reserved, e) ||
	    req_query_i64(r, "reserved-space", s->reserved, &s->reserved, e) ||
	    req_query_i64(r, "max-used-space", 0, &s->max_used, e) ||
	    req_query_i64(r, "min-free-space", 0, &s->min_free, e))
		return -1;
	for (const struct filter *f = all.v; f < all.v + all.n; f++) {
		struct str value = f->values.n ? f->values.v[0] : STR("");
		int64_t until;

		if (str_is(f->name, "until") || str_is(f->name, "unused-for")) {
			if (!clock_parse_until(value, &until))
				return err_set(e, EINVAL, "invalid filter 'until=%.*s'",
				               STR_ARG(str_head(value, 40)));
			s->age_ns = agreed_now_ns() - until;
		} else if (str_is(f->name, "label")) {
			/* `docker system prune` sends it, and no record has one. */
			strs_add(a, &terms, STR("id=="));
		} else if (!str_is(f->name, "label!")) {
			strs_add(a, &terms,
			         arena_printf(a, "%.*s==%.*s", STR_ARG(f->name), STR_ARG(value)));
		}
	}
	strs_add(a, &s->filters, strs_join(a, &terms, ','));
	return 0;
}

int build_prune(struct req *r, struct err *e)
{
	struct selection s = { .all = req_query_bool(r, "all") };
	struct records removed = { 0 };
	struct buf *b = reply_buf(r, 64 << 20);
	struct strs ids = { 0 };
	long long reclaimed = 0;

	if (selection_of_query(r, &s, e) || prune(r, &s, &removed, e))
		return -1;
	for (size_t i = 0; i < removed.n; i++) {
		strs_add(&r->arena, &ids, removed.v[i].id);
		reclaimed += removed.v[i].size;
	}
	json_printf(b, "{'CachesDeleted':%s,'SpaceReclaimed':%lld}",
	            ids.n ? json_strings(&r->arena, ids).p : "null", reclaimed);
	return reply_json(r, 200, b, e);
}
