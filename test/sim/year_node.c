/* What a machine sends to the leader. It has no files and no processes: it takes what it runs from
 * the records, and each of its jobs advances by one command in a tick. */
#include "sim/year.h"

#include "base/clock.h"
#include "base/version.h"
#include "codec/crypto/pubkey.h"
#include "codec/rec.h"
#include "model/node/failover.h"
#include "model/node/room.h"
#include "model/node/shutdown.h"

#define JOB_MS 3000
#define RUN_MS 20000 /* of `triton service run` */

/* Of a container that will end by itself. */
struct ending {
	struct str id;
	int64_t gen, at_ms;
};
static LIST_OF(struct ending) endings;

bool host_is_reachable(const struct host *h)
{
	return h && !h->removed && !h->off && !h->cut;
}

bool host_is_working(const struct host *h)
{
	return host_is_reachable(h) && !h->booted;
}

bool host_is_open(const struct host *h)
{
	struct node n = node_of(h);

	return host_is_reachable(h) && !node_is_leaving(&n);
}

/* --- containers --- */

static void report(const struct host *h, struct str id, struct node_report r)
{
	r.id = id;
	r.account = STR(OWNER);
	r.started.ns = r.finished.ns = clock_wall_ns();
	if (!year_send(h, OWNER, CMD_NODE_REPORT, node_report_fields, &r))
		year_fail("a node's report is refused: %s", year.e.msg);
}

static struct str start_error(const struct host *h, const struct container *c)
{
	if (str_starts(c->config.image, STR("unstartable")))
		return STR("executable file not found");
	if (c->mounts.n && !host_is_reachable(home_of(c->mounts.v[0].name)))
		return STR("the home of a volume does not answer");
	return h->disk_full ? STR(DISK_FULL) : STR_NONE;
}

void container_crash(const struct container *c)
{
	report(host_named(c->node), c->id,
	       (struct node_report){ .exited = true, .gen = c->start_gen, .exit_code = 1 });
}

/* However a run has come about, it gets no request before its port is open. */
static void port_open(const struct host *h, const struct container *c)
{
	struct tasks all =
		tasks_of(&(struct service){ .account = c->account, .id = c->task.service });

	EACH_IN (t, all) {
		if (!t->probed || !str_eq(t->container, c->id))
			continue;
		if (t->listens)
			year_fail("%.*s counts as listening from its start", STR_ARG(c->name));
		AS_OWNER(h, CMD_TASK_LISTENS, task_listens, { .id = c->id });
	}
}

static void start(const struct host *h, const struct container *c)
{
	struct node_report r = { .gen = c->start_gen, .error = start_error(h, c) };

	r.running = !r.error.n;
	r.start_failed = !r.running;
	r.exit_code = r.running ? 0 : 128;
	report(h, c->id, r);
	if (!r.running)
		return;
	if (c->task.id.n)
		port_open(h, c);
	reruns_see_start(c);
	deploys_see_start(c);
	if (c->host.auto_remove && c->exits)
		year_fail("the command of %.*s begins a second time", STR_ARG(c->name));
	if (str_starts(c->config.image, STR("crashing")))
		container_crash(c);
	else if (strs_has(&c->config.cmd, STR(COMMAND_ONCE)) &&
	         !str_starts(c->config.image, STR("hanging")))
		ARENA_APPEND(&year.lasting, &endings,
		             (struct ending){ arena_str(&year.lasting, c->id), r.gen,
		                              year.now_ms + (c->task.id.n ? JOB_MS : RUN_MS) });
}

/* Returns false if that has to wait for its node. */
static bool finish(const struct ending *ending)
{
	struct container c = container_with(ending->id);
	struct app *app = app_named(pairs_value(&c.config.labels, LABEL_SERVICE_NAME));

	if (!container_is_running(&c) || c.gen != ending->gen)
		return true;
	if (!host_is_working(host_named(c.node)) || c.status == STATUS_PAUSED)
		return false;
	if (app && c.task.id.n) {
		data_write(app, &c);
		app->finished_ms = year.now_ms;
	}
	report(host_named(c.node), c.id,
	       (struct node_report){
		       .exited = true, .gen = c.gen, .exit_code = reruns_see_end(&c) });
	return true;
}

static void finish_due(void)
{
	size_t kept = 0;

	EACH_IN (ending, endings) {
		if (ending->at_ms > year.now_ms || !finish(ending))
			endings.v[kept++] = *ending;
	}
	endings.n = kept;
}

/* Every signal ends the container. */
static void tend_running(const struct host *h, const struct container *c)
{
	struct node_report r = { .gen = c->gen, .kill_gen = c->kill_gen, .net_gen = c->net_gen };

	if (c->kill_gen != c->kill_done) {
		r.killed = r.exited = true;
		r.exit_code = 128 + c->kill_signal;
	} else if (c->net_gen != c->net_done) {
		r.networked = true;
	} else if (c->want_paused != (c->status == STATUS_PAUSED)) {
		r.paused = c->want_paused;
		r.unpaused = !c->want_paused;
	} else {
		return;
	}
	report(h, c->id, r);
}

/* The decisions of node/container/life.c. */
static void tend(const struct host *h, struct str id)
{
	struct container c = container_with(id);
	bool runs = container_is_running(&c);
	bool restarts = c.gen < c.start_gen || c.status == STATUS_RESTARTING;

	if (!str_eq(c.node, h->id))
		report(h, id, (struct node_report){ .removed = true });
	else if (c.want == WANT_REMOVED)
		report(h, id,
		       (struct node_report){ .exited = runs, .removed = true, .gen = c.gen });
	else if (runs && (c.want == WANT_STOPPED || c.move || restarts))
		report(h, id, (struct node_report){ .exited = true, .gen = c.gen });
	else if (runs)
		tend_running(h, &c);
	else if (c.want == WANT_RUNNING && restarts && !c.held && !c.task.held &&
	         h->stage < SHUTDOWN_SNAPSHOT)
		start(h, &c);
}

static void report_all_ended(const struct host *h)
{
	struct containers all;

	READ_ALL(KEY_CONTAINER, container, all);
	EACH_IN (c, all) {
		struct node_report r = { .exited = true,
			                 .gen = c->gen,
			                 .exit_code = 137,
			                 .interrupted = h->stopped_clean,
			                 .unseen = !h->stopped_clean,
			                 .last_seen.ns = h->usage_ns };
		int64_t revision = year_revision();

		if (!str_eq(c->node, h->id) || !container_is_running(c))
			continue;
		report(h, c->id, r);
		if (str_is(c->account, OWNER) && !c->task.id.n && c->want == WANT_RUNNING &&
		    !container_runs_once(c) && container_with(c->id).want == WANT_STOPPED)
			loss_expect("container", c->name, revision, "stays stopped after a reboot");
	}
}

/* The api role does this for a task that has ended, and its service waits for it. */
static void keep_log(const struct task *t)
{
	if (task_has_ended(t) && task_log_is_open(t) && host_is_working(host_named(t->node)))
		AS_OWNER(NULL, CMD_TASK_LOG_KEEP, task_log_keep,
		         { .service = t->service, .task = t->id, .from = t->kept, .to = t->kept });
}

/* --- images --- */

/* The model has no layers, so each node with room can get any image. Only the status asks. */
void hosts_copy_images(void)
{
	LIST_OF(struct image) all;

	READ_ALL(KEY_IMAGE, image, all);
	EACH_HOST (h) {
		struct pairs held = year_scan(key_prefix(&year.tick, KEY_IMAGE_COPY, h->id));
		struct image_holdings news = { 0 };

		EACH_IN (image, all) {
			struct str name = arena_printf(&year.tick, "%.*s/%.*s",
			                               STR_ARG(image->account), STR_ARG(image->id));

			if (!pairs_get(&held, name))
				strs_add(&year.tick, &news.added, name);
		}
		if (news.added.n && host_is_working(h) && !h->disk_full)
			year_send(h, OPERATOR_ACCOUNT, CMD_IMAGE_HOLDINGS, image_holdings_fields,
			          &news);
	}
}

/* --- requests --- */

static bool app_is_active(const struct app *app)
{
	return app->in_demand || (app->request && year.now_ms < app->request_end_ms);
}

static void door_report(struct host *h)
{
	struct service_loads loads = { 0 };
	unsigned active = 0;

	EACH_APP (app) {
		active |= (unsigned)(app->sleeps && app_is_active(app)) << (app - year.apps);
	}
	if (active == h->loads)
		return;
	EACH_APP (app) {
		struct str id = service_of(app).id;

		if (active >> (app - year.apps) & 1)
			ARENA_APPEND(&year.tick, &loads.of,
			             (struct service_load){
					     arena_printf(&year.tick, OWNER "/%.*s", STR_ARG(id)),
					     10, true });
	}
	if (year_send(h, OPERATOR_ACCOUNT, CMD_SERVICE_LOADS, service_loads_fields, &loads))
		h->loads = active;
}

static void serve(const struct task *t)
{
	EACH_APP (app) {
		struct container c;

		if (!app->request || !app_is_active(app) || !str_eq(t->service, service_of(app).id))
			continue;
		c = container_with(t->container);
		if (!app_is_job(app) && host_is_working(host_named(c.node)))
			data_write(app, &c);
	}
}

/* Every program listens on one port, and one that fails its check is hung. */
static void survey(const struct task *t)
{
	const struct host *h = t->container.n ? host_named(t->node) : NULL;

	if (h && host_is_working(h) && t->goal == GOAL_RUN && task_is_live(t) &&
	    ((t->compose.asked.ns && !t->compose.answered.ns) ||
	     t->compose.activity == ACTIVITY_ASKED))
		AS_OWNER(h, CMD_TASK_LISTENS, task_listens,
		         { t->container, true, .ports = { &STR("80"), 1 } });
}

static void tasks_work(void)
{
	struct tasks all;

	READ_ALL(KEY_TASK, task, all);
	EACH_IN (t, all) {
		if (t->serving)
			serve(t);
		survey(t);
		keep_log(t);
	}
}

/* --- the machine --- */

static void register_node(struct host *h)
{
	struct node n = {
		.id = h->id,
		.name = h->name,
		.hostname = h->name,
		.address = arena_printf(&year.tick, "10.0.%d.%d:2377", h->address,
		                        (int)(h - year.hosts) + 1),
		.cpus = 16,
		.memory = year.host_memory ?: INT64_C(64) << 30,
		.last_usage.ns = h->booted ? h->usage_ns : 0,
		.disk = INT64_C(4) << 40,
		.records = triton_records,
	};

	if (!year_send(h, OPERATOR_ACCOUNT, CMD_NODE_REGISTER, node_fields, &n))
		year_fail("a node cannot register: %s", year.e.msg);
	report_all_ended(h);
	h->booted = h->stopped_clean = false;
}

static void join_with_token(const struct host *h)
{
	struct str token = arena_printf(&year.tick, "token of %s", h->name.p);
	struct node n = { .id = h->id,
		          .name = h->name,
		          .key = hash_sha256_hex(&year.tick, h->id),
		          .records = triton_records };

	if (!AS_OPERATOR(NULL, CMD_TOKEN_CREATE, join_token,
	                 { .hash = hash_sha256_hex(&year.tick, token),
	                   .expires.ns = clock_wall_ns() + NS_PER_HOUR }) ||
	    !AS_OPERATOR(NULL, CMD_NODE_JOIN, node_join,
	                 { .token = token, .node = n, .named = true }))
		year_fail("a node cannot join: %s", year.e.msg);
}

void host_join(void)
{
	struct host *h = &year.hosts[year.host_count];

	if (year.host_count == HOSTS_MAX)
		return;
	h->id = arena_printf(&year.lasting, "%032d", ++year.host_count);
	h->name = arena_printf(&year.lasting, "n%d", year.host_count);
	h->heard_ms = year.now_ms;
	year_trace("%s joins", h->name.p);
	if (year.host_count == 1)
		AS_OPERATOR(h, CMD_CLUSTER_INIT, cluster_init,
		            { .cluster.name = STR("dc1"),
		              .node = { .name = h->name, .records = triton_records } });
	else
		join_with_token(h);
	register_node(h);
}

void host_mend(struct host *h)
{
	if (h->off || h->cut || h->disk_full)
		year_trace("%s is well again", h->name.p);
	h->booted |= h->off;
	h->off = h->cut = h->disk_full = false;
	h->mend_ms = 0;
}

void host_shut_down(struct host *h)
{
	if (h->off || h->stage)
		return;
	h->stage = SHUTDOWN_REPLACE;
	h->stage_ms = year.now_ms;
}

/* The stages and time limits of node/shutdown.c. */
static void shut_down(struct host *h)
{
	static const int64_t limit_s[] = {
		[SHUTDOWN_REPLACE] = 60,  [SHUTDOWN_DRAIN] = 30,    [SHUTDOWN_MOVE] = 80,
		[SHUTDOWN_WITHDRAW] = 10, [SHUTDOWN_SNAPSHOT] = 50, [SHUTDOWN_LEAVE] = 5,
	};
	struct shutdown_progress progress = { 0 };

	if (host_is_working(h) &&
	    !AS_OPERATOR(h, CMD_NODE_SHUTDOWN, node_shutdown, { .stage = h->stage }))
		year_fail("a stage of a shutdown is refused: %s", year.e.msg);
	else if (host_is_working(h))
		rec_decode(&year.tick, year.result, shutdown_progress_fields, &progress, NULL);
	if (progress.waiting && year.now_ms < h->stage_ms + limit_s[h->stage] * 1000)
		return;
	year_trace("  %s ends stage %d%s", h->name.p, (int)h->stage,
	           progress.waiting ? ", out of time" : "");
	h->stage_ms = year.now_ms;
	h->off = h->stage == SHUTDOWN_LEAVE;
	h->stage = h->off ? 0 : h->stage + 1;
	h->stopped_clean |= h->stage == SHUTDOWN_SNAPSHOT;
	if (h->stage == SHUTDOWN_SNAPSHOT && host_is_working(h))
		report_all_ended(h);
}

static void host_work(struct host *h)
{
	struct pairs work = year_scan(key_prefix(&year.tick, KEY_WORK, h->id, STR_NONE));
	struct pairs draining = year_scan(STR(KEY_TASK_DRAINING "/"));
	int64_t newest = 0, since;

	h->heard_ms = year.now_ms;
	if (h->booted)
		register_node(h);
	h->usage_ns = clock_wall_ns();
	if (h->reported_full != h->disk_full &&
	    AS_OPERATOR(h, CMD_NODE_DISK, disk_report, { .free = h->disk_full }))
		h->reported_full = h->disk_full;
	door_report(h);
	EACH_IN (w, work) {
		if (year_chance(4))
			tend(h, w->key);
	}
	EACH_IN (task, draining) {
		if (str_to_i64(task->val, &since) && since > newest)
			newest = since;
	}
	if (newest > h->released)
		AS_OPERATOR(h, CMD_TASK_RELEASE, task_release,
		            { .revision = h->released = newest });
}

void hosts_work(void)
{
	EACH_HOST (h) {
		if (h->mend_ms && h->mend_ms <= year.now_ms && !h->stage)
			host_mend(h);
		if (host_is_reachable(h))
			host_work(h);
		if (h->stage)
			shut_down(h);
	}
	finish_due();
	tasks_work();
	compose_serve();
}
