/* Containers: inspect and every change of one. create is in container_create.c, the list in list.c, streams in streams.c, files in archive.c. */
#include "api/container/create_steps.h"
#include "api/auth/resource.h"
#include "api/auth/variables.h"
#include "base/agreed_time.h"
#include "docker/compose_tasks.h"
#include "docker/docker.h"

#include "api/container/sizes.h"
#include "base/clock.h"
#include "codec/json.h"
#include "codec/rec.h"
#include "docker/builder/holds.h"
#include "store/view_records.h"

#include <errno.h>

/* --- inspect ------------------------------------------------------------------------------------------ */

int container_sizes(struct req *r, const struct container *c, int64_t rw, struct render_env *env, struct err *e)
{
	auto_view t = { 0 };
	auto_arena a = ARENA_INIT;
	struct image image = { 0 };

	env->size.rw = env->size.root = (struct raw){ 0 };
	if (rw < 0 && api_node_is_lost(r, c->node))
		return 0;
	if (rw < 0 && api_count(r, c->node, OP_SIZE, by_id_fields, &(struct by_id){ c->id }, &rw, e))
		return err_wrap(e, "container %.*s", STR_ARG(c->name));
	if (api_view(r, &t, e) || view_get(&t, &a, key_make(&a, "i", who(r)->login, c->image_id, STR_NONE), image_fields, &image, e) < 0)
		return -1;
	env->size.rw.json = arena_printf(&r->arena, "%lld", (long long)rw);
	env->size.root.json = arena_printf(&r->arena, "%lld", (long long)(rw + image.size));
	return 0;
}

/* The last results: of a running container from its shim, else, or when that cannot be asked, as they were recorded. */
static int health_of(struct req *r, struct view_txn *t, const struct container *c, struct health *h, struct err *e)
{
	struct err ignored;

	if (view_get(t, &r->arena, key_make(&r->arena, "h", c->account, c->id, STR_NONE), health_fields, h, e) < 0)
		return -1;
	view_end(t);
	if (container_is_running(c)) {
		struct health now = { 0 };

		if (api_on(r, c->node, OP_HEALTH, by_id_fields, &(struct by_id){ c->id }, health_fields, &now, NULL, 0, NULL, NULL, 2000, &ignored) == 0 &&
		    now.status.n) {
			*h = now;
			return 0;
		}
	}
	h->status = c->health;
	return 0;
}

/* A node without peers has no address for them. nginx-proxy looks here for where published ports are: at that of its API. */
static const struct node *node_addressed(struct req *r, const struct node *n)
{
	struct node *out;

	if (!n || n->address.n)
		return n;
	out = arena_new(&r->arena, struct node);
	*out = *n;
	out->address = api_of(r)->docker_endpoint;
	return out;
}

int container_inspect(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct buf *b = reply_buf(r, 16 << 20);
	struct render_env env = render_env_of(r);
	struct container c = { 0 };
	struct nodes_seen nodes = { 0 };

	if (api_view(r, &t, e) || container_find(r, &t, req_var(r, "id"), &c, e))
		return -1;
	auto_records s = view_keys(&t, key_prefix(&r->arena, "x", who(r)->login, STR_NONE), e);

	if (s.failed)
		return -1;
	while (view_keys_next(&s)) {
		struct exec x = { 0 };
		struct err ignored;

		if (rec_decode(&r->arena, s.val, exec_fields, &x, &ignored) == 0 && str_eq(x.container, c.id) && !x.exited)
			strs_add(&r->arena, &env.exec_ids, arena_str(&r->arena, x.id));
	}
	view_records_end(&s);
	env.node = node_addressed(r, node_seen(r, &t, &nodes, c.node));
	env.served = served_volumes(r, &t, &c);
	env.names_in_aliases = api_before(r, 45);
	links_update_names(r, &t, &c);
	if (compose_task_show(r, &t, &c, e) || (c.health.n && health_of(r, &t, &c, &env.health, e)))
		return -1;
	container_variables_conceal(r, &t, &c);
	view_end(&t);                                 /* counting takes its time, and so may the client */
	if (req_query_bool(r, "size") && container_sizes(r, &c, -1, &env, e))
		return -1;
	render_container(&env, b, &c);
	return reply_json(r, 200, b, e);
}

/* --- changes ------------------------------------------------------------------------------------------ */

static int stop_request(struct req *r, const struct container *c, struct container_stop *in, struct err *e)
{
	in->id = c->id;
	in->signal = req_query(r, "signal");
	in->has_timeout = req_query(r, "t").n != 0;
	if (in->signal.n && signal_parse(in->signal, e) < 0)
		return -1;
	return req_query_i64(r, "t", 10, &in->timeout_s, e);
}

int container_stop(struct req *r, struct err *e)
{
	struct container c = { 0 };
	struct container_stop in = { 0 };

	if (container_of(r, &c, e) || stop_request(r, &c, &in, e) || compose_task_refuse_stop(r, &c, e) || api_container_stop(r, &c, &in, e))
		return -1;
	return reply_empty(r, 204, e);
}

int container_restart(struct req *r, struct err *e)
{
	struct container c = { 0 };
	struct container_stop in = { 0 };

	if (container_of(r, &c, e) || stop_request(r, &c, &in, e))
		return -1;
	if (!compose_task_is_done(r, &c) && (compose_task_refuse_start(r, &c, e) || api_container_restart(r, &c, &in, e)))
		return -1;
	return reply_empty(r, 204, e);
}

int container_kill(struct req *r, struct err *e)
{
	struct container c = { 0 };
	struct container_kill in = { .signal = 9 };
	struct str name = req_query(r, "signal");

	if (container_of(r, &c, e))
		return -1;
	in.id = c.id;
	if (name.n && (in.signal = signal_parse(name, e)) < 0)
		return -1;
	if (compose_task_refuse_kill(r, &c, in.signal, e) || api_container_kill(r, &c, &in, e))
		return -1;
	return reply_empty(r, 204, e);
}

int container_start(struct req *r, struct err *e)
{
	struct container c = { 0 };

	if (req_query(r, "checkpoint").n)
		return err_set(e, EINVAL, "checkpoint is only supported in experimental mode");
	return container_of(r, &c, e) || compose_task_refuse_start(r, &c, e) || api_container_start(r, &c, e) ? -1 : reply_empty(r, 204, e);
}

int container_remove(struct req *r, struct err *e)
{
	struct container c = { 0 };

	if (req_query_bool(r, "link"))
		return api_link_remove(r, req_var(r, "id"), e) ? -1 : reply_empty(r, 204, e);
	if (container_of(r, &c, e) || compose_task_refuse_stop(r, &c, e) ||
	    remove_and_wait(r, &c, req_query_bool(r, "force"), req_query_bool(r, "v"), e))
		return -1;
	return reply_empty(r, 204, e);
}

int container_rename(struct req *r, struct err *e)
{
	struct container c = { 0 };

	if (container_of(r, &c, e) || api_container_rename(r, &c, req_query(r, "name"), e))
		return -1;
	return reply_empty(r, 204, e);
}

int container_pause(struct req *r, struct err *e)
{
	struct container c = { 0 };

	return container_of(r, &c, e) || container_freeze(r, &c, true, false, e) ? -1 : reply_empty(r, 204, e);
}

int container_unpause(struct req *r, struct err *e)
{
	struct container c = { 0 };

	return container_of(r, &c, e) || container_freeze(r, &c, false, false, e) ? -1 : reply_empty(r, 204, e);
}

struct warnings { struct strs warnings; };
static const struct field warnings_fields[] = { FIELD(1, warnings, warnings, "Warnings", FIELD_NULL_EMPTY), FIELD_END };

int container_update(struct req *r, struct err *e)
{
	struct container c = { 0 };
	struct host_config host = { 0 };
	struct warnings out = { 0 };

	if (container_of(r, &c, e) || req_json(r, host_config_fields, &host, e) || api_container_update(r, &c, &host, &out.warnings, e))
		return -1;
	return reply(r, 200, warnings_fields, &out, e);
}

struct pruned { struct strs ids; int64_t reclaimed; };
static const struct field pruned_fields[] = {
	FIELD(1, pruned, ids,       "ContainersDeleted", FIELD_NULL_EMPTY),
	FIELD(2, pruned, reclaimed, "SpaceReclaimed",    0),
	FIELD_END
};

int container_prune(struct req *r, struct err *e)
{
	static const char *const allowed[] = { "label", "label!", "until", NULL };
	auto_view t = { 0 };
	struct filters f;
	struct containers all = { 0 };
	struct pruned out = { 0 };
	auto_holds holds = { 0 };
	const struct strs *until;
	int64_t before = 0;

	if (filters_parse(&r->arena, req_query(r, "filters"), allowed, &f, e) || api_view(r, &t, e) ||
	    view_list(&t, &r->arena, key_prefix(&r->arena, "c", who(r)->login, STR_NONE), container_brief_fields, sizeof(*all.v), &all, e))
		return -1;
	view_end(&t);
	if ((until = filters_get(&f, "until")) && !clock_parse_until(until->v[0], &before))
		return err_set(e, EINVAL, "invalid filter 'until=%.*s'", STR_ARG(str_head(until->v[0], 40)));
	for (size_t i = 0; i < all.n; i++) {
		const struct container *c = &all.v[i];
		struct str build = pairs_value(&c->config.labels, LABEL_BUILD);
		struct err ignored;
		int64_t bytes = 0;

		if (c->is_system || container_is_running(c) || c->status == STATUS_RESTARTING || (before && c->created.ns >= before) ||
		    !filters_match_labels(&f, &c->config.labels) || !resource_allows(r, "deletemachine", "machines", c->id) ||
		    (build.n && holds_have(r, &holds, build)))
			continue;
		api_count(r, c->node, OP_SIZE, by_id_fields, &(struct by_id){ c->id }, &bytes, &ignored);
		if (remove_and_wait(r, c, false, false, &ignored))
			continue;
		strs_add(&r->arena, &out.ids, c->id);
		out.reclaimed += bytes;
	}
	return reply(r, 200, pruned_fields, &out, e);
}

/* --- wait --------------------------------------------------------------------------------------------- */

struct wait_error { struct str message; };
struct waited { int64_t code; struct raw error; };
static const struct field waited_fields[] = {
	FIELD(1, waited, code,  "StatusCode", 0),
	FIELD(2, waited, error, "Error",      0),
	FIELD_END
};

#define GONE_REVISIONS 500                            /* how far back the end of one that is gone is looked for */
#define GONE_NS        (5 * 1000000000ll)

enum wait_for { WAIT_NOT_RUNNING, WAIT_NEXT_EXIT, WAIT_REMOVED };

/* The code of the first end after `since`, if there is an event of one (still). */
static void first_end(struct view_txn *t, struct arena *a, int64_t since, struct str id, int64_t *code)
{
	struct event ev = { 0 };
	const struct str *text;
	struct err ignored;

	if (event_since(t, a, since + 1, id, "die", &ev, &ignored) == 1 && (text = pairs_get(&ev.attributes, STR("exitCode"))))
		str_to_i64(*text, code);
}

/* One look: 1 when it is over and *code is known. */
static int wait_look(struct view_txn *t, const struct container *start, enum wait_for what, int64_t since, int64_t *code, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct container c = { 0 };
	int found = view_get(t, &a, key_make(&a, "c", start->account, start->id, STR_NONE), container_fields, &c, e);

	if (found < 0)
		return -1;
	if (found) {
		bool down = !container_is_running(&c) && c.status != STATUS_RESTARTING, ended = c.exits > start->exits;

		*code = c.exit_code;
		if (ended)                            /* it may run again already: then its record has forgotten the code */
			first_end(t, &a, since, start->id, code);
		return what == WAIT_NOT_RUNNING ? down || ended : what == WAIT_NEXT_EXIT && ended;
	}
	/* Gone: --rm takes the record away with the exit itself, so the event tells the code. */
	first_end(t, &a, since, start->id, code);
	return 1;
}

/* A client that starts a container with --rm and asks for its end then may come too late, for that took no longer than its request: the
 * event of the last seconds tells it. 1 when there was one. */
static int wait_gone(struct req *r, struct view_txn *t, struct str id, int64_t *code, struct err *e)
{
	struct event ev = { 0 };
	struct err none;
	int64_t revision = view_revision(t) - GONE_REVISIONS;
	const struct str *text;

	if (id.n != 64 || e->code != ENOENT || event_since(t, &r->arena, revision > 0 ? revision : 0, id, "die", &ev, &none) != 1 ||
	    !str_eq(ev.account, who(r)->login) || agreed_now_ns() - ev.time.ns > GONE_NS)
		return 0;
	text = pairs_get(&ev.attributes, STR("exitCode"));
	return text && str_to_i64(*text, code);
}

int container_wait(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(4096);
	struct str condition = req_query(r, "condition");
	enum wait_for what = WAIT_NOT_RUNNING;
	struct container start = { 0 };
	struct waited out = { 0 };
	int64_t since;
	int over;
	bool gone;

	if (str_is(condition, "next-exit"))
		what = WAIT_NEXT_EXIT;
	else if (str_is(condition, "removed"))
		what = WAIT_REMOVED;
	else if (condition.n && !str_is(condition, "not-running"))
		return err_set(e, EINVAL, "invalid condition: \"%.*s\"", STR_ARG(str_head(condition, 40)));
	if (api_view(r, &t, e))
		return -1;
	if (container_find(r, &t, req_var(r, "id"), &start, e)) {
		gone = what != WAIT_NEXT_EXIT && wait_gone(r, &t, req_var(r, "id"), &out.code, e);
		view_end(&t);
		return gone ? reply(r, 200, waited_fields, &out, e) : -1;
	}
	since = view_revision(&t);
	out.code = start.exit_code;
	view_end(&t);
	/* The head goes out at once: clients start the container only when they have seen it. */
	if (reply_begin(r, 200, "application/json", e) || api_view(r, &t, e))
		return -1;
	while ((over = wait_look(&t, &start, what, since, &out.code, e)) == 0) {
		int64_t seen = view_revision(&t);

		view_end(&t);
		if (api_wait(r, seen, e) || api_view(r, &t, e))
			return -1;
	}
	view_end(&t);
	if (over < 0)
		return -1;
	json_encode(&b, waited_fields, &out);
	buf_char(&b, '\n');
	return reply_write(r, b.p, b.n, e) || reply_end(r, e) ? -1 : 0;
}
