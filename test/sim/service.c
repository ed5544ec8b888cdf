/* Two services through the faults: a replicated one, which a client keeps updating, and a global
 * one. Each machine plays its node role, and the leader its scheduler, by what its own replica
 * shows. A command whose outcome is lost is simply sent again. */
#include "sim/world.h"

#include "base/version.h"
#include "codec/rec.h"
#include "model/account/author.h"
#include "model/command.h"
#include "model/service/service_endpoint.h"
#include "model/service/task_ended.h"
#include "replica/parts.h"
#include "sched/watch.h"
#include "store/lmdb.h"

#include <stdio.h>
#include <stdlib.h>

#define TICK_MS  250
#define ACCOUNT  "operator"
#define IMAGE    "sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"
#define FINAL    "final" /* a template; those that begin with "bad" exit at once */
#define REPLICAS 3       /* of that one */

static bool finishing;

static void *list(struct machine *n, struct arena *a, const char *prefix, const struct field *f,
                  size_t size, size_t *count)
{
	MDB_val key = lmdb_val(str_of(prefix)), val;
	MDB_cursor *c;
	MDB_txn *t;
	char *v = NULL;

	*count = 0;
	if (mdb_txn_begin(n->r->db.env, NULL, MDB_RDONLY, &t) ||
	    mdb_cursor_open(t, n->r->db.dbi, &c))
		abort();
	for (int rc = mdb_cursor_get(c, &key, &val, MDB_SET_RANGE);
	     rc == 0 && str_starts(lmdb_str(key), str_of(prefix));
	     rc = mdb_cursor_get(c, &key, &val, MDB_NEXT)) {
		v = arena_more(a, v, *count, size);
		if (rec_decode(a, arena_str(a, lmdb_str(val)), f,
		               memset(v + (*count)++ * size, 0, size), NULL))
			abort();
	}
	mdb_cursor_close(c);
	mdb_txn_abort(t);
	return v;
}
#define LIST(machine, a, prefix, type, out) \
	((out).v = list(machine, a, prefix, type##_fields, sizeof(struct type), &(out).n))

static void send_after(struct machine *n, const struct machine *silent, int cmd,
                       const struct field *f, const void *in)
{
	auto_arena a = ARENA_INIT;

	replica_command(n->r, &(struct replica_call){ .ticket = LEASE_TICKET,
	                                              .cmd = cmd,
	                                              .account = STR(ACCOUNT),
	                                              .operator_ = true,
	                                              .from_node = true,
	                                              .node = str_of(n->id),
	                                              .payload = rec_encode_arena(&a, f, in),
	                                              .silent = silent ? silent->server : 0,
	                                              .silent_ms = silent ? WATCH_REPLACE_MS : 0 });
	n->dirty = true;
}
#define SEND(machine, cmd, type, ...) \
	send_after(machine, NULL, cmd, type##_fields, &(struct type)__VA_ARGS__)

/* --- the client --- */

/* The order is fixed for a seed, so that the check knows how many tasks a slot may have. */
static bool starts_first(const struct world *w)
{
	return w->seed % 4 < 2;
}

static void deploy(struct machine *n, const struct service *old, enum service_mode mode,
                   struct str template)
{
	struct world *w = n->w;
	const struct update_policy policy = { .parallelism = (int64_t)roll(w, 3),
		                              .monitor_ns = 500000000,
		                              .start_first = starts_first(w) };
	struct service_put put = {
		.id = old ? old->id : STR_NONE,
		.version = old ? old->version : 0,
		.spec = { .name = mode == MODE_GLOBAL ? STR("agent") : STR("web"),
		          .mode = mode,
		          .replicas = finishing ? REPLICAS : (int64_t)roll(w, 5),
		          .template = template,
		          .update = policy,
		          .rollback = policy,
		          .restart.delay_ns = 2000000000 },
		.template = { .hash = template, .container.image_id = STR(IMAGE) },
	};

	put.spec.update.failure_action = (int64_t)roll(w, 3);
	put.template.container.author = STR(AUTHOR_ACCOUNT);
	put.template.container.config.image = template;
	put.template.container.host.network_mode = STR("none");
	send_after(n, NULL, CMD_SERVICE_PUT, service_put_fields, &put);
}

static void client(struct machine *n, struct arena *a, enum service_mode mode)
{
	struct world *w = n->w;
	const struct service *s = NULL;
	LIST_OF(struct image) images;
	struct services all;

	LIST(n, a, "i/" ACCOUNT "/", image, images);
	LIST(n, a, KEY_SERVICE "/", service, all);
	for (size_t i = 0; i < all.n; i++)
		if (all.v[i].spec.mode == mode)
			s = &all.v[i];
	if (!images.n || images.v[0].restored_on.n) /* its only node has been removed */
		SEND(n, CMD_IMAGE_PUT, image_put, { .image.id = STR(IMAGE) });
	else if (finishing ? !s || !str_is(s->spec.template, FINAL) : !s || roll(w, 24) == 0)
		deploy(n, s, mode,
		       finishing ? STR(FINAL)
		                 : arena_printf(a, "%s-%d", roll(w, 3) ? "good" : "bad",
		                                (int)roll(w, 4)));
}

/* --- the node role and the scheduler --- */

static void run(struct machine *n, const struct container *c)
{
	struct node_report r = { .id = c->id, .gen = c->start_gen, .started.ns = n->w->now };
	bool crashes = str_starts(c->config.image, STR("bad")) || (!finishing && !roll(n->w, 200));

	r.running = c->want == WANT_RUNNING && !container_is_running(c);
	r.exited = container_is_running(c) && (c->want != WANT_RUNNING || crashes);
	r.exit_code = 1;
	r.removed = c->want == WANT_REMOVED;
	if (r.running || r.exited || r.removed)
		send_after(n, NULL, CMD_NODE_REPORT, node_report_fields, &r);
}

static void fail_over(struct machine *n, const struct container *c)
{
	for (int i = 0; i < NODES_MAX; i++) {
		const struct machine *k = &n->w->nodes[i];

		if (k != n && str_is(c->node, k->id) && container_moves(c) &&
		    replica_heard(n->r, k->server) >= WATCH_MOVE_MS)
			send_after(n, k, CMD_CONTAINER_MOVE, container_move_fields,
			           &(struct container_move){ c->id, c->account, c->node, true,
			                                     false });
	}
}

static void machine_work(struct machine *n, struct arena *a)
{
	bool leads = replica_status(n->r).leader;
	struct {
		struct container *v;
		size_t n;
	} containers;
	bool draining = false;
	struct services services;
	struct tasks tasks;

	if (!node_count(n, arena_printf(a, "R/%s", n->id).p, true))
		SEND(n, CMD_NODE_REGISTER, node,
		     { .id = str_of(n->id), .records = triton_records });
	LIST(n, a, "c/", container, containers);
	LIST(n, a, KEY_TASK "/", task, tasks);
	LIST(n, a, KEY_SERVICE "/", service, services);
	for (size_t i = 0; i < containers.n; i++)
		if (str_is(containers.v[i].node, n->id))
			run(n, &containers.v[i]);
		else if (leads)
			fail_over(n, &containers.v[i]);
	for (const struct task *t = tasks.v; t && t < tasks.v + tasks.n; t++)
		draining |= t->draining.ns && !t->signalled && !task_has_ended(t);
	if (draining)
		SEND(n, CMD_TASK_RELEASE, task_release,
		     { .revision = replica_status(n->r).revision });
	for (size_t i = 0; i < services.n;
	     i++) /* now and then also from one that has lost its office */
		if (leads || roll(n->w, 50) == 0)
			SEND(n, CMD_SERVICE_STEP, by_id, { services.v[i].id });
}

static bool works(const struct machine *n)
{
	return n && n->life == UP && n->r && !n->expelled && n->busy_until <= n->w->now;
}

void service_work(struct world *w)
{
	auto_arena a = ARENA_INIT;
	struct machine *asked = node_up(w);

	w->service_at = w->now + TICK_MS;
	if (works(asked) && node_count(asked, "m/cluster", true))
		client(asked, &a, roll(w, 3) ? MODE_REPLICATED : MODE_GLOBAL);
	for (int i = 0; i < NODES_MAX; i++)
		if (works(&w->nodes[i]))
			machine_work(&w->nodes[i], &a);
}

/* --- what must hold --- */

static bool is_live(const struct task *t)
{
	return t->container.n && !task_has_ended(t);
}

/* Each revision is looked at once, by the first that applies it. */
void service_check(struct machine *n)
{
	static int64_t checked;
	auto_arena a = ARENA_INIT;
	struct tasks tasks;
	int with_container = 0, serving = 0, awaited = 0;

	if (n->w->seed < SERVICE_SEEDS || !n->r || n->told <= checked)
		return;
	checked = n->told;
	LIST(n, &a, KEY_TASK "/", task, tasks);
	for (size_t i = 0; i < tasks.n; i++) {
		const struct task *t = &tasks.v[i];
		int live = 0;

		with_container += t->container.n != 0;
		serving += t->serving;
		awaited += task_has_ended(t) && task_log_is_open(t);
		for (const struct task *o = tasks.v; is_live(t) && o < tasks.v + tasks.n; o++)
			live += is_live(o) && str_eq(o->service, t->service) &&
			        o->slot == t->slot && (t->slot || str_eq(o->node, t->node));
		if (live > 1 + starts_first(n->w))
			fail(n->w, "%d tasks are live in the slot of task %s", live,
			     arena_cstr(&a, t->id));
	}
	if (with_container != node_count(n, "c/", false))
		fail(n->w, "%d tasks have a container, but there are %d", with_container,
		     node_count(n, "c/", false));
	if (serving != node_count(n, KEY_TASK_SERVING "/", false))
		fail(n->w, "%d tasks serve, but the nodes are told of %d", serving,
		     node_count(n, KEY_TASK_SERVING "/", false));
	if (awaited != node_count(n, KEY_TASK_ENDED "/", false))
		fail(n->w, "%d tasks have ended with an open log, but the index has %d", awaited,
		     node_count(n, KEY_TASK_ENDED "/", false));
}

bool service_converged(struct world *w)
{
	static int64_t next;
	auto_arena a = ARENA_INIT;
	struct machine *n = node_leader(w);
	struct tasks tasks;
	int serving = 0;

	finishing = true;
	if (!n || w->now < next)
		return false;
	next = w->now + TICK_MS;
	LIST(n, &a, KEY_TASK "/", task, tasks);
	for (size_t i = 0; i < tasks.n; i++) {
		if (!task_has_ended(&tasks.v[i]) &&
		    !(tasks.v[i].serving && str_is(tasks.v[i].template, FINAL))) {
			trace(w, "a task of %s is %s on %s: %s",
			      arena_cstr(&a, tasks.v[i].template),
			      task_state_name(tasks.v[i].state), arena_cstr(&a, tasks.v[i].node),
			      arena_cstr(&a, tasks.v[i].error));
			return false;
		}
		serving += tasks.v[i].serving;
	}
	trace(w, "%d tasks serve, of %zu", serving, tasks.n);
	return serving == REPLICAS + node_count(n, "d/", false) &&
	       !node_count(n, KEY_SERVICE_DUE "/", false);
}

void service_describe(struct machine *n)
{
	auto_arena a = ARENA_INIT;
	struct services services;
	struct tasks tasks;

	LIST(n, &a, KEY_SERVICE "/", service, services);
	LIST(n, &a, KEY_TASK "/", task, tasks);
	for (const struct service *s = services.v; s && s < services.v + services.n; s++) {
		printf("#   %.*s of %.*s: %.*s\n", STR_ARG(s->spec.name), STR_ARG(s->spec.template),
		       STR_ARG(s->status.message));
		for (const struct task *t = tasks.v; t && t < tasks.v + tasks.n; t++)
			if (str_eq(t->service, s->id))
				printf("#     task %d of %.*s, slot %d on %.*s: %s, goal %d %.*s\n",
				       (int)t->serial, STR_ARG(t->template), (int)t->slot,
				       STR_ARG(t->node), task_state_name(t->state), (int)t->goal,
				       STR_ARG(t->error));
	}
}
