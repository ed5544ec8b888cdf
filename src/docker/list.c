/* GET /containers/json: which containers a list has, in which order. */
#include "api/project/projects.h"
#include "api/service/compose_view.h"
#include "api/container/sizes.h"
#include "base/budget.h"
#include "docker/docker.h"
#include "api/container/create_steps.h"
#include "api/network/ports.h"

#include "base/map.h"
#include "codec/rec.h"
#include "image/reference.h"
#include "docker/compose_events.h"
#include "model/volume/node_volume.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>

#define ROW_BYTES (64 << 10)                          /* what most containers need, and is kept from one to the next */

static const char *const list_filters[] = { "ancestor", "before", "exited", "expose", "health", "id", "is-task", "label", "label!",
	"isolation", "name", "network", "publish", "since", "status", "volume", NULL };

struct port_range { struct str proto; int64_t from, to; };
struct port_ranges { struct port_range *v; size_t n; };

struct listing {
	struct filters f;
	struct patterns names;
	struct port_ranges published, exposed;
	int64_t before_ns, since_ns;                  /* 0: open */
	struct strs ancestors;                        /* image ids */
	struct compose_replicas replicas;             /* only for Compose */
	bool all;
	bool limited;                                 /* to some projects, so the answer is not for other callers */
};

/* "80", "80/udp", "8000-8010". */
static int port_ranges_of(struct arena *a, const struct filters *f, const char *name, struct port_ranges *out, struct err *e)
{
	const struct strs *want = filters_get(f, name);

	out->n = want ? want->n : 0;
	out->v = arena_new_n(a, struct port_range, out->n);
	for (size_t i = 0; i < out->n; i++) {
		struct port_range *p = &out->v[i];
		struct str range, from, to;

		if (!str_cut(want->v[i], '/', &range, &p->proto))
			p->proto = STR("tcp");
		if (!str_cut(range, '-', &from, &to))
			to = from;
		if (!str_to_i64(from, &p->from) || !str_to_i64(to, &p->to) || p->from < 0 || p->to < p->from || p->to > 65535)
			return err_set(e, EINVAL, "invalid filter '%s=%.*s'", name, STR_ARG(str_head(want->v[i], 40)));
	}
	return 0;
}

static bool in_ranges(const struct port_ranges *want, struct str proto, int64_t port)
{
	for (size_t i = 0; i < want->n; i++)
		if (str_eq(want->v[i].proto, proto) && port >= want->v[i].from && port <= want->v[i].to)
			return true;
	return false;
}

static bool ports_match(const struct listing *l, const struct container *c)
{
	bool published = l->published.n == 0, exposed = l->exposed.n == 0;

	for (size_t i = 0; !published && i < c->ports.n; i++)
		published = in_ranges(&l->published, c->ports.v[i].proto, c->ports.v[i].host_port);
	for (size_t i = 0; !exposed && i < c->config.exposed_ports.n; i++) {
		struct err ignored;
		struct str proto;
		int64_t port;

		exposed = port_parse(c->config.exposed_ports.v[i].key, &proto, &port, &ignored) == 0 && in_ranges(&l->exposed, proto, port);
	}
	return published && exposed;
}

/* With and without the slash that Docker has before it. */
static bool name_matches(struct arena *a, const struct listing *l, const struct container *c)
{
	return !l->names.texts || patterns_match(&l->names, c->name) || patterns_match(&l->names, arena_printf(a, "/%.*s", STR_ARG(c->name)));
}

static bool volume_matches(const struct filters *f, const struct container *c)
{
	const struct strs *want = filters_get(f, "volume");

	for (size_t i = 0; want && i < c->mounts.n; i++)
		if (strs_has(want, c->mounts.v[i].name) || strs_has(want, mount_volume_name(&c->mounts.v[i])) ||
		    strs_has(want, c->mounts.v[i].destination) || (c->mounts.v[i].source.n && strs_has(want, c->mounts.v[i].source)))
			return true;
	return !want;
}

static bool network_matches(const struct filters *f, const struct container *c)
{
	const struct strs *want = filters_get(f, "network");

	for (size_t i = 0; want && i < want->n; i++) {
		if (str_eq(c->host.network_mode, want->v[i]))
			return true;
		for (size_t k = 0; k < c->endpoints.n; k++)
			if (str_eq(c->endpoints.v[k].network, want->v[i]) || str_starts(c->endpoints.v[k].network_id, want->v[i]))
				return true;
	}
	return !want;
}

static bool exited_matches(struct arena *a, const struct filters *f, const struct container *c)
{
	const struct strs *want = filters_get(f, "exited");

	return !want || ((c->status == STATUS_EXITED || c->status == STATUS_DEAD) &&
			 strs_has(want, arena_printf(a, "%lld", (long long)c->exit_code)));
}

static bool id_matches(const struct filters *f, const struct container *c)
{
	const struct strs *want = filters_get(f, "id");

	for (size_t i = 0; want && i < want->n; i++)
		if (str_starts(c->id, want->v[i]))
			return true;
	return !want;
}

static bool listed(struct arena *a, const struct listing *l, const struct container *c)
{
	const struct filters *f = &l->f;
	struct str status = str_of(container_status_name(c->status));

	if (filters_get(f, "status") ? !filters_match(f, "status", status)
				     : !l->all && !filters_get(f, "exited") && !container_is_running(c) && c->status != STATUS_RESTARTING)
		return false;
	if ((l->before_ns && c->created.ns >= l->before_ns) || (l->since_ns && c->created.ns <= l->since_ns))
		return false;
	if (filters_get(f, "ancestor") && !strs_has(&l->ancestors, container_named_image(c)))
		return false;
	return id_matches(f, c) && name_matches(a, l, c) && filters_match_labels(f, &c->config.labels) && volume_matches(f, c) &&
	       network_matches(f, c) && exited_matches(a, f, c) && ports_match(l, c) && filters_match(f, "health", c->health.n ? c->health : STR("none")) &&
	       filters_match(f, "is-task", STR("false")) && filters_match(f, "isolation", STR("default"));
}

/* A value that none can have would be an empty list, and look like an answer. */
static int values_check(const struct filters *f, struct err *e)
{
	static const char *const states[] = { "none", "starting", "healthy", "unhealthy" };
	const struct strs *status = filters_get(f, "status"), *exited = filters_get(f, "exited"), *health = filters_get(f, "health");
	bool given, on;

	for (size_t i = 0; status && i < status->n; i++) {
		int64_t s = STATUS_CREATED;

		while (s <= STATUS_DEAD && !str_is(status->v[i], container_status_name(s)))
			s++;
		if (s > STATUS_DEAD)
			return err_set(e, EINVAL, "invalid filter 'status=%.*s'", STR_ARG(str_head(status->v[i], 40)));
	}
	for (size_t i = 0; exited && i < exited->n; i++) {
		int64_t code;

		if (!str_to_i64(exited->v[i], &code))
			return err_set(e, EINVAL, "invalid filter 'exited=%.*s'", STR_ARG(str_head(exited->v[i], 40)));
	}
	for (size_t i = 0; health && i < health->n; i++) {
		size_t s = 0;

		while (s < sizeof(states) / sizeof(*states) && !str_is(health->v[i], states[s]))
			s++;
		if (s == sizeof(states) / sizeof(*states))
			return err_set(e, EINVAL, "unrecognized filter value for health: %.*s", STR_ARG(str_head(health->v[i], 40)));
	}
	return filters_bool(f, "is-task", &given, &on, e);
}

/* With an image all that was built of it. */
static int descendants_add(struct req *r, struct view_txn *t, struct strs *ids, struct err *e)
{
	const struct strs named = *ids;
	struct { struct image_step *v; size_t n; } all = { 0 };
	struct map steps = { 0 };

	if (view_list(t, &r->arena, key_prefix(&r->arena, "i", who(r)->login, STR_NONE), image_step_fields, sizeof(*all.v), &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		map_put(&steps, all.v[i].id, &all.v[i]);
	for (size_t i = 0; i < all.n; i++) {
		const struct image_step *s = &all.v[i];
		size_t left = all.n;                  /* in a circle there would be no end */

		while (s && s->parent.n && !strs_has(&named, s->parent))
			s = left-- ? map_get(&steps, s->parent) : NULL;
		if (s && s->parent.n)
			strs_add(&r->arena, ids, all.v[i].id);
		all.v[i].parent = s ? s->parent : STR_NONE; /* who comes by later has not far to go */
	}
	map_release(&steps);
	return 0;
}

static int listing_of(struct req *r, struct view_txn *t, struct listing *l, struct err *e)
{
	const struct strs *ref;
	struct container c = { 0 };

	if (filters_parse(&r->arena, req_query(r, "filters"), list_filters, &l->f, e) || values_check(&l->f, e) ||
	    filters_patterns(&r->arena, &l->f, "name", &l->names, e) || port_ranges_of(&r->arena, &l->f, "publish", &l->published, e) ||
	    port_ranges_of(&r->arena, &l->f, "expose", &l->exposed, e))
		return -1;
	if ((ref = filters_get(&l->f, "before"))) {
		if (container_find(r, t, ref->v[0], &c, e))
			return -1;
		l->before_ns = c.created.ns;
	}
	if ((ref = filters_get(&l->f, "since"))) {
		if (container_find(r, t, ref->v[0], &c, e))
			return -1;
		l->since_ns = c.created.ns;
	}
	for (size_t i = 0; (ref = filters_get(&l->f, "ancestor")) && i < ref->n; i++) {
		struct image image = { 0 };
		struct err ignored;

		if (image_find(r, t, ref->v[i], &image, &ignored) == 0)
			strs_add(&r->arena, &l->ancestors, image.id);
	}
	return l->ancestors.n ? descendants_add(r, t, &l->ancestors, e) : 0;
}

/* What its image is called: by its id, when the name that was given means another one by now, or none. */
static struct str image_shown(struct req *r, struct view_txn *t, const struct container *c)
{
	struct str name = c->config.image, hex = str_starts(name, STR("sha256:")) ? str_drop(name, 7) : name;
	struct image_tag tag = { 0 };
	struct reference ref;
	struct err ignored;

	if (str_starts(str_drop(container_named_image(c), 7), hex) || reference_parse(&r->arena, name, &ref, &ignored))
		return name;
	reference_default_tag(&ref);
	name = key_make(&r->arena, "t", who(r)->login, reference_familiar(&r->arena, &ref), STR_NONE);
	return view_get(t, &r->arena, name, image_tag_fields, &tag, &ignored) == 1 && str_eq(tag.image_id, container_named_image(c)) ? c->config.image : container_named_image(c);
}

struct row { int64_t created_ns; struct str id, record, image; };
struct rows { struct row *v; size_t n; };

static int newest_first(const void *x, const void *y)
{
	const struct row *a = x, *b = y;

	return a->created_ns < b->created_ns ? 1 : a->created_ns > b->created_ns ? -1 : str_cmp(b->id, a->id);
}

/* The caller's records in the order of the list. They are decoded one by one when their turn comes: that is cheaper than to
 * hold them all, and what `limit` cuts off is never looked at. They lie in the view's map, or, with `copy`, outlive the
 * transaction. */
static int rows_of(struct req *r, struct view_txn *t, bool copy, struct rows *out, struct err *e)
{
	struct str prefix = key_prefix(&r->arena, "c", who(r)->login, STR_NONE);
	size_t room = view_count(t, prefix);
	struct container c = { 0 };
	auto_records s = view_keys(t, prefix, e);
	int rc = 0;

	out->v = arena_new_n(&r->arena, struct row, room);
	if (s.failed)
		return -1;
	while (rc == 0 && out->n < room && view_keys_next(&s)) {
		struct str key = s.key, val = s.val;

		rc = budget_check(e) ? -1 : rec_decode_one(&r->arena, val, container_age_fields, &c, e);
		if (copy) {
			key = arena_str(&r->arena, key);
			val = arena_str(&r->arena, val);
		}
		out->v[out->n++] = (struct row){ .created_ns = c.created.ns, .id = str_drop(key, prefix.n), .record = val };
	}
	qsort(out->v, out->n, sizeof(*out->v), newest_first);
	return rc;
}

static int rows_keep_visible(struct req *r, struct view_txn *t, struct rows *rows, struct err *e)
{
	size_t kept = 0;

	for (size_t i = 0; i < rows->n; i++) {
		auto_arena a = ARENA_INIT;
		struct container c = { 0 };

		if (rec_decode(&a, rows->v[i].record, container_listed_fields, &c, e))
			return -1;
		if (project_is_visible(r, t, labels_project(&c.config.labels)))
			rows->v[kept++] = rows->v[i];
	}
	rows->n = kept;
	return 0;
}

/* The size of each row that will be listed. Counting takes time, so this reads what the list needs of the state and ends `t` first. */
static const struct size_query *rows_measure(struct req *r, struct view_txn *t, const struct listing *l, int64_t limit, struct rows *rows,
					     struct nodes_seen *nodes, struct err *e)
{
	struct size_query *sizes = arena_new_n(&r->arena, struct size_query, rows->n + 1);
	auto_arena row = ARENA_INIT;
	int64_t n = 0;

	for (size_t i = 0; i < rows->n; i++) {
		struct container c = { 0 };
		const struct node *node;

		arena_reset(&row, ROW_BYTES);
		if (rec_decode(&row, rows->v[i].record, container_listed_fields, &c, e))
			return NULL;
		node = node_seen(r, t, nodes, c.node);
		rows->v[i].image = arena_str(&r->arena, image_shown(r, t, &c));
		sizes[i] = (struct size_query){ .name = rows->v[i].id, .bytes = -1 };
		if (node)
			pairs_set(&row, &c.config.labels, STR(NODE_LABEL), node->name);
		compose_replica_show(&row, &l->replicas, &c);
		if (node && listed(&row, l, &c) && (limit <= 0 || n++ < limit))
			sizes[i].node = node->id;
	}
	view_end(t);
	api_container_sizes(r, sizes, rows->n);
	return sizes;
}

/* Lowers *until_ns to when a word of it changes by itself. */
static int list_render(struct req *r, struct view_txn *t, const struct listing *l, int64_t limit, bool size, struct render_env env,
		       struct buf *b, int64_t *until_ns, struct err *e)
{
	struct nodes_seen nodes = { 0 };
	struct rows rows = { 0 };
	auto_arena row = ARENA_INIT;                  /* of one container: they may be large, all together more than there is memory */
	const struct size_query *sizes = NULL;
	int64_t n = 0, until;

	if (rows_of(r, t, size, &rows, e) || (l->limited && rows_keep_visible(r, t, &rows, e)))
		return -1;
	for (size_t i = 0; i < rows.n; i++)
		if (links_collect(&r->arena, rows.v[i].record, &env.link_names, e))
			return -1;
	if (size && !(sizes = rows_measure(r, t, l, limit, &rows, &nodes, e)))
		return -1;
	buf_char(b, '[');
	env.a = &row;
	for (size_t i = 0; i < rows.n && (limit <= 0 || n < limit); i++) {
		struct container c = { 0 };

		arena_reset(&row, ROW_BYTES);
		if (budget_check(e) || rec_decode(&row, rows.v[i].record, container_listed_fields, &c, e))
			return -1;
		env.node = node_seen(r, t, &nodes, c.node);
		if (env.node)
			pairs_set(&row, &c.config.labels, STR(NODE_LABEL), env.node->name);
		compose_replica_show(&row, &l->replicas, &c);
		if (!listed(&row, l, &c))
			continue;
		c.config.image = size ? rows.v[i].image : image_shown(r, t, &c);
		if (size && container_sizes(r, &c, sizes[i].bytes, &env, e)) {
			if (e->code != ENOENT)
				return -1;
			continue;                     /* removed meanwhile */
		}
		if (n++)
			buf_char(b, ',');
		render_container_item(&env, b, &c);
		until = render_status_until(&c, env.now_ns);
		if (until < *until_ns)
			*until_ns = until;
	}
	buf_char(b, ']');
	return patterns_spent(&l->names, e);
}

int containers_get(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct buf *b = reply_buf(r, 256 << 20);
	struct render_env env = render_env_of(r);
	struct listing l = { .all = req_query_bool(r, "all") };
	struct str key = arena_printf(&r->arena, "%.*s %d %.*s", STR_ARG(who(r)->login), client_is_compose(r), STR_ARG(r->head.query));
	bool size = req_query_bool(r, "size");        /* not of the state, so never kept */
	int64_t limit, revision, until_ns = INT64_MAX;
	struct answer_body *kept;
	int rc;

	if (req_query_i64(r, "limit", 0, &limit, e) || api_view(r, &t, e))
		return -1;
	revision = view_revision(&t);
	l.limited = !projects_are_all_visible(r, &t);
	kept = size || l.limited ? NULL : answers_get(&api_of(r)->lists, key, revision, env.now_ns);
	if (kept) {
		view_end(&t);
		rc = reply_text(r, 200, "application/json", str_make(kept->p, kept->n), e);
		answers_done(&api_of(r)->lists, kept);
		return rc;
	}
	if (limit > 0)
		l.all = true;
	env.for_compose = client_is_compose(r);
	if (env.for_compose && compose_replicas_read(r, &t, &l.replicas, e))
		return -1;
	if (listing_of(r, &t, &l, e) || list_render(r, &t, &l, limit, size, env, b, &until_ns, e))
		return -1;
	view_end(&t);
	if (size || l.limited || !buf_ok(b))
		return reply_json(r, 200, b, e);
	buf_char(b, '\n');
	answers_keep(&api_of(r)->lists, key, revision, env.now_ns, until_ns, buf_as_str(b));
	return reply_text(r, 200, "application/json", buf_as_str(b), e);
}
