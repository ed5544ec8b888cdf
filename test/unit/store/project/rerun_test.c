/* Migrations that run again (sched/rerun.h), and releases, through the real commands. The project
 * has a database, a migration that waits for it, and a site that waits for that. */
#include "sched/rerun.h"

#include "base/find.h"
#include "model/account/suspension.h"
#include "model/node/failover.h"
#include "model/project/compose_rules.h"
#include "model/project/deploy.h"
#include "model/project/operation.h"
#include "model/volume/removed_volume.h"
#include "model/volume/volume_default.h"
#include "model/volume/volume_restore.h"
#include "store/backup/restored.h"
#include "store/project/data.h"
#include "store/volume/places.h"
#include "unit/api/problem/reader.h"
#include "unit/store/fixture.h"

#define HOLDER (project().lock_holder)
#define SHOP   STR("shop")

static struct fixture f;
static struct view *view;
static struct strs starts; /* the services whose containers have started, in order */
static int job_status;     /* with which a job ends; -1: it hangs */
static const char *db_schedule;
static int web_port;

#define READ(key, type, out) list_read(key "/", type##_fields, sizeof(struct type), &(out))

static void list_read(const char *prefix, const struct field *fields, size_t size, void *out)
{
	auto_view t = { 0 };

	REQUIRE_OK(view_begin(view, &t, &f.e), f.e);
	REQUIRE_OK(view_list(&t, &f.a, str_of(prefix), fields, size, out, &f.e), f.e);
}

static struct object_tree state_open(struct txn *t)
{
	REQUIRE_OK(txn_begin(t, &f.db, &f.e), f.e);
	return command_state(&(struct command_env){ .t = t, .a = &f.a });
}

static void record_put(struct str key, const struct field *fields, const void *record)
{
	struct txn t;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put(&t, key, fields, record, &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
}

static struct service service(const char *name)
{
	struct services all = { 0 };
	const struct service *s;

	READ(KEY_SERVICE, service, all);
	s = FIND_BY(&all, spec.name, str_of(name));
	return s ? *s : (struct service){ 0 };
}

static struct volume volume(void)
{
	struct volume v = { 0 };

	fixture_get(&f, key_make(&f.a, KEY_VOLUME, f.account, STR("rows")), volume_fields, &v);
	return v;
}

static struct project_record project(void)
{
	struct project_record p = { 0 };

	fixture_get(&f, project_key(&f.a, f.account, SHOP), project_record_fields, &p);
	return p;
}

static struct service_progress progress(const char *name)
{
	return reader_progress(view, &f.a, service(name));
}

/* --- the nodes and the scheduler --- */

static void report(const struct container *c, struct node_report r)
{
	f.node = c->node;
	r.id = c->id;
	r.started.ns = r.finished.ns = f.now_ns;
	REQUIRE_OK(fixture_run(&f, CMD_NODE_REPORT, node_report_fields, &r, NULL, NULL), f.e);
}

/* The decisions of node/container/life.c. */
static void tend(const struct container *c)
{
	struct str name = pairs_value(&c->config.labels, LABEL_SERVICE_NAME);
	bool runs = container_is_running(c), is_job = !str_is(name, "db") && !str_is(name, "web");
	bool again = c->gen < c->start_gen || c->status == STATUS_RESTARTING;

	if (c->want == WANT_REMOVED) {
		report(c, (struct node_report){ .exited = runs, .removed = true, .gen = c->gen });
	} else if (runs && (c->want == WANT_STOPPED || again)) {
		report(c, (struct node_report){ .exited = true, .gen = c->gen });
	} else if (runs && is_job && job_status >= 0) {
		report(c, (struct node_report){
				  .exited = true, .gen = c->gen, .exit_code = job_status });
	} else if (!runs && c->want == WANT_RUNNING && again && !c->held && !c->task.held) {
		report(c, (struct node_report){ .running = true, .gen = c->start_gen });
		strs_add(&f.a, &starts, is_job ? c->config.image : name);
	}
}

/* The nodes come first, as they do if the scheduler is slow. */
static void rounds(int count, int64_t each_ns)
{
	for (; count > 0; count--, f.now_ns += each_ns) {
		struct containers containers = { 0 };
		struct services all = { 0 };

		READ(KEY_CONTAINER, container, containers);
		for (const struct container *c = containers.v; c < containers.v + containers.n;
		     c++) {
			struct node n = { 0 };

			fixture_get(&f, key_make(&f.a, KEY_NODE, c->node), node_fields, &n);
			if (!str_is(n.state, "lost"))
				tend(c);
		}
		READ(KEY_SERVICE, service, all);
		for (size_t i = 0; i < all.n; i++)
			if (fixture_has(&f,
			                key_make(&f.a, KEY_SERVICE_DUE, f.account, all.v[i].id)))
				REQUIRE_OK(RUN(&f, CMD_SERVICE_STEP, by_id, { all.v[i].id }), f.e);
	}
}

/* What has started since the last call. A migration is named by its version. */
static struct str started(void)
{
	struct str text;

	rounds(12, NS_PER_SECOND);
	text = strs_join(&f.a, &starts, ' ');
	starts = (struct strs){ 0 };
	return text;
}

/* --- deploys --- */

static struct service_put spec(const char *name, const char *version, const char *after)
{
	struct service old = service(name);
	struct service_put q = { old.id, old.version,
		                 .spec = { .name = str_of(name), .replicas = 1 } };
	struct mount_point m = { STR("volume"), STR("rows"), .destination = STR("/v"), .rw = true };
	struct container *c = &q.template.container;
	struct pairs *labels = &q.spec.labels;

	pairs_add(&f.a, labels, STR(LABEL_STACK), SHOP);
	pairs_add(&f.a, labels, STR(LABEL_DEPLOY_SERVICE), q.spec.name);
	pairs_add(&f.a, labels, STR(LABEL_DEPLOY_RULES), STR(RULE_COMPOSE));
	pairs_add(&f.a, labels, STR(LABEL_DEPLOY_AFTER), str_of(after));
	q.spec.template = q.template.hash = c->config.image = str_of(version);
	c->image_id = f.image_id;
	c->author = STR("account");
	c->task.probe_port = str_is(q.spec.name, "web") ? web_port : 0;
	if (db_schedule) {
		pairs_add(&f.a, &m.options, STR("snapshot"), str_of(db_schedule));
		pairs_add(&f.a, &m.options, STR("failover"), STR("snapshot"));
	}
	if (str_is(q.spec.name, "db") || str_is(q.spec.name, "web")) {
		ARENA_APPEND(&f.a, &c->mounts, m);
		return q;
	}
	q.spec.mode = MODE_REPLICATED_JOB;
	q.spec.max_concurrent = 1;
	q.spec.restart.condition = RESTART_NONE;
	pairs_add(&f.a, labels, STR(LABEL_DEPLOY_FOR), q.spec.template);
	return q;
}

static struct service_put with_replicas(struct service_put q, int replicas)
{
	q.spec.replicas = replicas;
	q.spec.json.json =
		arena_printf(&f.a, "{\"Mode\":{\"Replicated\":{\"Replicas\":%d}}}", replicas);
	return q;
}

#define DB(replicas)     with_replicas(spec("db", "db", ""), replicas)
#define WEB(replicas)    with_replicas(spec("web", "web", "migrate"), replicas)
#define MIGRATE(version) spec("migrate", version, "db")

static void put(struct service_put q)
{
	REQUIRE_OK(fixture_run(&f, CMD_SERVICE_PUT, service_put_fields, &q, NULL, NULL), f.e);
}

static void park(int64_t release, const char *version)
{
	REQUIRE_OK(RUN(&f, CMD_RELEASE_APPLY, release_apply,
	               { SHOP, HOLDER, release, with_replicas(MIGRATE(version), 0) }),
	           f.e);
}

static void operation_end(void)
{
	if (project().operation)
		REQUIRE_OK(RUN(&f, CMD_OPERATION_REPORT, operation_report,
		               { { SHOP, project().operation, 1 }, { .phase = PHASE_DONE } }),
		           f.e);
}

static void lock(void)
{
	REQUIRE_OK(
		RUN(&f, CMD_PROJECT_LOCK, project_lock,
	            { SHOP,
	              HOLDER.n ? HOLDER : arena_printf(&f.a, "client %lld", (long long)f.revision),
	              .waits = true }),
		f.e);
}

static void begin(int64_t release, bool stops)
{
	operation_end();
	lock();
	REQUIRE_OK(RUN(&f, CMD_OPERATION_BEGIN, operation_begin,
	               { SHOP, HOLDER,
	                 str_of(stops     ? "restore"
	                        : release ? "rollback"
	                                  : "deploy"),
	                 .request = { { .inputs.json = STR("{}"), .release = release }, 1000 } }),
	           f.e);
	f.operation_of = SHOP;
	REQUIRE_OK(RUN(&f, CMD_DEPLOY_BEGIN, deploy_begin, { SHOP, .holder = HOLDER }), f.e);
}

static void end(void)
{
	REQUIRE_OK(RUN(&f, CMD_DEPLOY_END, deploy_end, { SHOP, HOLDER, true, true }), f.e);
	operation_end();
	lock();
}

static void deploy(const char *version)
{
	begin(0, false);
	put(MIGRATE(version));
	CHECK_STR(started(), version);
	end();
}

static void open_shop(void)
{
	fixture_open(&f);
	for (int i = 1; i <= 3; i++) {
		f.node = arena_printf(&f.a, "node%d", i);
		REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
		               { .id = f.node,
		                 .name = f.node,
		                 .cpus = 8,
		                 .memory = 8LL << 30,
		                 .disk = 800LL << 30,
		                 .records = triton_records }),
		           f.e);
	}
	f.operator_ = true;
	REQUIRE_OK(db_boot_id(f.db.boot_id, &f.e) ?: db_ready(&f.db, &f.e), f.e);
	REQUIRE((view = view_open(test_dir(), 1000, &f.e)));
	begin(0, false);
	put(DB(1));
	put(MIGRATE("v1"));
	put(WEB(1));
	started();
	end();
}

/* --- data --- */

static void restore_step(const char *action)
{
	struct volume_restore r = { 0 };

	fixture_get(&f, key_make(&f.a, KEY_RESTORE, f.account, STR("rows")), volume_restore_fields,
	            &r);
	f.node = r.target;
	REQUIRE_OK(RUN(&f, CMD_RESTORE_STEP, restore_step,
	               { r.volume, r.id, .action = str_of(action) }),
	           f.e);
}

static void files_install(void)
{
	restore_step("switch");
	restore_step("release");
	restore_step("end");
}

static void restore(const char *snapshot, int64_t taken_ns)
{
	REQUIRE_OK(
		RUN(&f, CMD_RESTORE_BEGIN, volume_restore,
	            { .volume = STR("rows"), .snapshot = str_of(snapshot), .taken.ns = taken_ns }),
		f.e);
	files_install();
}

static void snapshot(const char *label)
{
	REQUIRE_OK(RUN(&f, CMD_OBJECT_PUT, object_change,
	               { .path = arena_printf(&f.a, "/alice/stor/volume-snapshots/rows/%s", label),
	                 .parents = true,
	                 .object = { .md5 = STR("0123456789abcdef"), .copies = 1 } }),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_PROJECT_SNAPSHOT, project_snapshot_set,
	               { SHOP, HOLDER, .label = str_of(label) }),
	           f.e);
}

static struct restore_plan plan_of(const char *label)
{
	struct project_record p = project();
	struct restore_plan plan;
	struct txn t;

	REQUIRE_OK(restore_plan_make(state_open(&t), &p, str_of(label), &plan, &f.e), f.e);
	txn_abort(&t);
	return plan;
}

/* Up to the switch, after which the services are stopped. */
static void project_restore(const char *label, int64_t release)
{
	struct restore_plan plan = plan_of(label);
	struct project_restore q = { SHOP, HOLDER, str_of(label), plan.taken,
		                     .volumes = plan.volumes };

	begin(release, true);
	put(DB(0));
	put(WEB(0));
	CHECK_STR(started(), "");
	q.holder = HOLDER;
	REQUIRE_OK(fixture_run(&f, CMD_PROJECT_STAGE, project_restore_fields, &q, NULL, NULL), f.e);
	restore_step("stage");
	REQUIRE_OK(fixture_run(&f, CMD_PROJECT_SWITCH, project_restore_fields, &q, NULL, NULL),
	           f.e);
	files_install();
	CHECK_STR(started(), "");
}

static struct snapshot_plan snapshot_plan(void)
{
	struct snapshot_plan plan = { 0 };

	fixture_get(&f, key_make(&f.a, KEY_SNAPSHOT_PLAN, f.account, STR("rows")),
	            snapshot_plan_fields, &plan);
	return plan;
}

static void node_lose(struct str id)
{
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { id, .state = STR("lost") }), f.e);
}

/* --- one volume --- */

TEST(rerun_follows_only_a_restore_of_data_that_may_lack_the_migration)
{
	int64_t before_ns;

	open_shop();
	before_ns = f.now_ns;
	deploy("v2");
	restore("rows@new", f.now_ns);
	CHECK_INT(started().n, strlen("db web"));
	restore("other@new", f.now_ns);
	CHECK_STR(started(), "db v2 web");
	restore("rows@old", before_ns);
	CHECK(progress("web").held && !progress("web").failed && !progress("migrate").settled);
	CHECK(str_contains(progress("web").message, "waits for the migration migrate"));
	CHECK_STR(started(), "db v2 web");
	CHECK(progress("migrate").settled && !progress("web").held);
}

TEST(rerun_follows_the_restore_of_the_data_center)
{
	struct volume v;

	open_shop();
	v = volume();
	pairs_set(&f.a, &v.labels, STR(LABEL_CONTENT), STR("missing"));
	record_put(key_make(&f.a, KEY_VOLUME, f.account, v.name), volume_fields, &v);
	restore("rows@staged", f.now_ns);
	CHECK_STR(started(), "db v1 web");
}

TEST(rerun_follows_an_undelete_and_runs_a_parked_job)
{
	struct removed_volumes kept = { 0 };

	open_shop();
	deploy("v2");
	begin(1, false);
	park(1, "v1");
	end();
	restore("rows@new", f.now_ns);
	CHECK_INT(started().n, strlen("db web"));
	READ(KEY_REMOVED, removed_volume, kept);
	f.node = kept.v->node;
	REQUIRE_OK(RUN(&f, CMD_REMOVED_REPORT, removed_report, { .id = kept.v->id }), f.e);
	REQUIRE_OK(RUN(&f, CMD_VOLUME_UNDELETE, removed_request,
	               { { &kept.v->id, 1 }, STR("rows"), .replace = true }),
	           f.e);
	files_install();
	CHECK_STR(started(), "db v1 web");
	CHECK_STR(progress("migrate").state, "idle");
}

TEST(rerun_follows_a_failover_and_is_followed_by_a_snapshot)
{
	db_schedule = "1h";
	open_shop();
	node_lose(volume().node);
	REQUIRE_OK(RUN(&f, CMD_RESTORE_BEGIN, volume_restore,
	               { .volume = STR("rows"), .source = volume().node, .failover = true }),
	           f.e);
	files_install();
	CHECK_STR(started(), "db v1 web");
	CHECK_INT(snapshot_plan().due.ns, service("migrate").rerun.done.ns);
}

static struct task site(void)
{
	struct tasks all = { 0 };

	READ(KEY_TASK, task, all);
	return *FIND_BY(&all, service, service("web").id);
}

static void site_listens(void)
{
	f.node = site().node;
	REQUIRE_OK(RUN(&f, CMD_TASK_LISTENS, task_listens, { .id = site().container }), f.e);
	started();
}

TEST(a_site_serves_after_a_failover_only_once_its_port_is_open)
{
	db_schedule = "1h";
	web_port = 80;
	open_shop();
	site_listens();
	CHECK(site().serving);
	node_lose(volume().node);
	REQUIRE_OK(RUN(&f, CMD_RESTORE_BEGIN, volume_restore,
	               { .volume = STR("rows"), .source = volume().node, .failover = true }),
	           f.e);
	files_install();
	rounds(6, NS_PER_MS);
	CHECK(site().state == TASK_STARTING && !site().serving);
	site_listens();
	CHECK(site().serving);
}

TEST(rerun_follows_the_loss_of_a_volume_and_is_followed_by_a_default_snapshot)
{
	struct snapshot_plan report = { .volume = STR("rows") }, plan;
	struct volume v;

	open_shop();
	v = volume();
	node_lose(v.node);
	f.node = str_is(v.node, "node1") ? STR("node2") : STR("node1");
	REQUIRE_OK(RUN(&f, CMD_NODE_REMOVE, node_update, { v.node, .force = true }), f.e);
	report.turn.current.ns = f.now_ns;
	CHECK_STR(started(), "db v1 web");
	v = volume();
	f.node = v.node;
	for (int began_since = 0; began_since < 2; began_since++) {
		REQUIRE_OK(fixture_run(&f, CMD_VOLUME_SNAPSHOT_REPORT, snapshot_plan_fields,
		                       &report, NULL, NULL),
		           f.e);
		plan = snapshot_plan();
		CHECK_INT(default_turn_due(&plan.turn, &v, NS_PER_HOUR, f.now_ns) > f.now_ns,
		          began_since);
		report.turn.current.ns = f.now_ns;
	}
}

TEST(rerun_keeps_the_order_of_jobs_and_outlasts_their_updates)
{
	open_shop();
	put(spec("seed", "seed", "migrate"));
	put(with_replicas(spec("web", "web", "seed"), 1));
	started();
	job_status = -1;
	restore("rows@old", 1);
	CHECK_STR(started(), "db v1");
	restore("rows@old", 1); /* that run was on other data */
	put(MIGRATE("v2"));
	put(with_replicas(MIGRATE("v3"), 0));
	job_status = 0;
	CHECK_STR(started(), "db v3 seed web");
}

TEST(rerun_that_fails_keeps_the_site_down_and_is_a_problem_until_it_succeeds)
{
	open_shop();
	job_status = 3;
	restore("rows@old", 1);
	rounds(20, NS_PER_SECOND);
	CHECK(progress("web").held && !progress("migrate").failed);
	rounds(25, NS_PER_SECOND);
	CHECK_STR(started(), "db v1 v1 v1 v1 v1");
	CHECK_STR(progress("migrate").due_for, "rows");
	CHECK(progress("web").failed && !progress("web").held);
	CHECK(str_contains(progress("web").message, "migrate, which has not succeeded"));
	CHECK(progress("migrate").failed && !progress("migrate").settled);
	CHECK(strstr(reader_problems(view, &f.a, f.account),
	             "job migrate: volume rows has other data now, and this migration has not"));
	CHECK(str_contains(progress("migrate").message, "non-zero exit (3)"));
	job_status = 0;
	rounds(30, NS_PER_SECOND);
	CHECK_STR(started(), "v1 web");
	CHECK(!progress("web").failed);
	CHECK(!strstr(reader_problems(view, &f.a, f.account), "migrate"));
}

TEST(rerun_that_hangs_or_cannot_start_fails_after_a_while)
{
	open_shop();
	job_status = -1;
	restore("rows@old", 1);
	rounds(58, NS_PER_MINUTE);
	CHECK_STR(started(), "db v1");
	CHECK(!progress("web").failed);
	rounds(4, NS_PER_MINUTE);
	CHECK_STR(started(), "");
	CHECK(progress("web").failed);
	put(DB(0));
	started();
	restore("rows@old", 1);
	rounds(4, NS_PER_MINUTE);
	CHECK_STR(started(), "");
	CHECK(!progress("migrate").failed);
	rounds(2, NS_PER_MINUTE);
	CHECK_STR(started(), "");
	CHECK(progress("migrate").failed);
	CHECK_STR(progress("migrate").message, "it waits until db is ready");
}

TEST(rerun_follows_another_volume_that_a_service_gets_outside_a_deploy)
{
	struct service_put q;

	open_shop();
	put(DB(0));
	started();
	q = with_replicas(spec("db", "db2", ""), 1);
	q.template.container.mounts.v->name = STR("empty");
	put(q);
	CHECK(service("migrate").rerun.due.ns);
	CHECK_STR(started(), "db v1");
}

TEST(rerun_waits_out_a_suspension)
{
	open_shop();
	restore("rows@old", 1);
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_SUSPEND, account_suspend, { .login = f.account }), f.e);
	rounds(10, NS_PER_HOUR);
	CHECK_STR(started(), "");
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_RESUME, account_resume, { f.account, .impatient = true }),
	           f.e);
	CHECK_STR(started(), "db v1 web");
}

static bool is_fenced(const char *name, int replicas, const char *exposed)
{
	struct service_put q = with_replicas(spec("web", name, ""), replicas);
	struct containers all = { 0 };

	q.id = STR_NONE;
	q.spec.name = str_of(name);
	q.template.container.mounts.n = 0;
	if (exposed)
		pairs_add(&f.a, &q.template.container.config.exposed_ports, str_of(exposed),
		          STR(""));
	put(q);
	READ(KEY_CONTAINER, container, all);
	REQUIRE(FIND_BY(&all, config.image, q.spec.name));
	return container_is_fenced(FIND_BY(&all, config.image, q.spec.name),
	                           &(struct cluster){ .on_partition = STR("keep") });
}

TEST(project_stops_its_sole_worker_on_a_node_that_is_cut_off)
{
	open_shop();
	CHECK(is_fenced("mailer", 1, NULL));
	CHECK(!is_fenced("pool", 2, NULL));
	CHECK(!is_fenced("cache", 1, "6379/tcp"));
}

/* --- the whole project --- */

static void open_shop_with_two_releases(void)
{
	open_shop();
	snapshot("one");
	deploy("v2");
}

static struct str start_as(int64_t release, const char *version)
{
	put(DB(1));
	if (version)
		park(release, version);
	put(WEB(1));
	end();
	return started();
}

TEST(rerun_is_not_part_of_a_restore_to_the_release_of_the_data)
{
	open_shop_with_two_releases();
	project_restore("one", 1);
	put(DB(1));
	CHECK_STR(started(), "db"); /* v2 would spoil this data */
	CHECK_STR(start_as(1, "v1"), "web");
	begin(2, false); /* a rollback to what ran before the restore */
	park(2, "v2");
	end();
	CHECK_STR(started(), "v2");
}

TEST(rerun_is_part_of_a_restore_to_another_release)
{
	open_shop_with_two_releases();
	project_restore("one", 2);
	CHECK_STR(start_as(2, NULL), "db v2 web");
}

TEST(rerun_is_part_of_a_restore_to_a_release_whose_job_has_been_removed)
{
	open_shop_with_two_releases();
	REQUIRE_OK(RUN(&f, CMD_SERVICE_REMOVE, by_id, { service("migrate").id }), f.e);
	started();
	project_restore("one", 2);
	CHECK_STR(start_as(2, "v2"), "db v2 web");
}

TEST(rerun_is_part_of_a_deploy_after_an_interrupted_restore)
{
	open_shop_with_two_releases();
	project_restore("one", 1);
	begin(0, false);
	CHECK_STR(start_as(0, NULL), "db v2 web");
}

TEST(rerun_follows_the_restore_of_a_snapshot_that_was_taken_while_it_was_due)
{
	open_shop();
	restore("rows@old", 1);
	snapshot("early");
	CHECK_STR(started(), "db v1 web");
	project_restore("early", 1);
	CHECK_STR(start_as(1, NULL), "db v1 web");
}

/* --- releases --- */

static struct release_record release(int64_t number)
{
	struct release_record r;
	struct txn t;

	REQUIRE_OK(release_get(state_open(&t), f.account, SHOP, number, &r, &f.e), f.e);
	txn_abort(&t);
	return r;
}

static struct service_spec *web_of(struct release_record r)
{
	return &FIND_BY(&r.services, name, STR("web"))->spec;
}

static void release_store_as_0_7_did(int64_t number)
{
	struct release_record r = release(number);

	*web_of(r) = WEB(0).spec;
	record_put(release_key(&f.a, f.account, SHOP, number), release_record_fields, &r);
}

TEST(release_has_the_deployed_tasks_of_a_service_that_was_scaled_to_0_by_hand)
{
	open_shop();
	put(WEB(0));
	snapshot("same");
	CHECK_INT(project().current, 1);
	put(DB(2));
	snapshot("changed");
	CHECK_INT(project().current, 2);
	CHECK_STR(web_of(release(2))->json.json, WEB(1).spec.json.json.p);

	release_store_as_0_7_did(2);
	CHECK_INT(web_of(release(2))->replicas, 1);
	REQUIRE_OK(RUN(&f, CMD_PROJECT_SNAPSHOT, project_snapshot_set,
	               { SHOP, HOLDER, STR("same"), .forget = true }),
	           f.e);
	for (int i = 0; i < RELEASES_KEPT; i++) { /* their file says `scale: 0` */
		begin(0, false);
		end();
	}
	CHECK(!fixture_has(&f, release_key(&f.a, f.account, SHOP, 1)));
	CHECK_STR(web_of(release(2))->json.json, WEB(1).spec.json.json.p);
	put(DB(1));
	snapshot("later");
	CHECK_INT(web_of(release(project().current))->replicas, 0);
}
