/* The list of an account's problems, on a state that the real commands have made. */
#include "unit/api/problem/reader.h"

#include "base/clock.h"
#include "model/door/door.h"
#include "model/node/failover.h"
#include "model/node/room.h"
#include "model/project/deploy.h"
#include "model/volume/drbd_volume.h"
#include "sched/rules.h"
#include "unit/store/fixture.h"

static struct fixture f;
static struct view *view;
static struct service_put put;

/* The commands then run `ago_ns` before the time at which the list is read. */
static void time_set(int64_t ago_ns)
{
	f.now_ns = clock_wall_ns() - ago_ns;
}

static void open_datacenter(int nodes)
{
	fixture_open(&f);
	time_set(0);
	for (int i = 1; i <= nodes; i++) {
		f.node = arena_printf(&f.a, "node%d", i);
		REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
		               { .id = f.node,
		                 .hostname = f.node,
		                 .cpus = 8,
		                 .memory = 8LL << 30,
		                 .disk = 800LL << 30,
		                 .drbd = STR(DRBD_READY),
		                 .records = triton_records }),
		           f.e);
	}
	f.operator_ = true;
	REQUIRE_OK(db_boot_id(f.db.boot_id, &f.e), f.e);
	REQUIRE_OK(db_ready(&f.db, &f.e), f.e);
	REQUIRE((view = view_open(test_dir(), 1000, &f.e)));
	put.spec =
		(struct service_spec){ .name = STR("web"), .replicas = 1, .template = STR("one") };
	put.template.container.image_id = f.image_id;
}

static const char *listed(void)
{
	return reader_problems(view, &f.a, f.account);
}

#define CHECK_LISTED(part) CHECK_STR(strstr(listed(), part) ? (part) : listed(), part)

static void node_set(struct str id, const char *state)
{
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = id, .state = str_of(state) }), f.e);
}

static void availability_set(struct str id, const char *to)
{
	REQUIRE_OK(RUN(&f, CMD_NODE_UPDATE, node_update, { .id = id, .availability = str_of(to) }),
	           f.e);
}

static struct str other_than(struct str node)
{
	return str_is(node, "node1") ? STR("node2") : STR("node1");
}

/* --- containers --- */

static struct container container_run(const char *name, struct container wish)
{
	struct container_create q = { .c = wish, .name = str_of(name) };
	struct container c = { 0 };

	q.c.image_id = f.image_id;
	q.c.host.restart_policy.name = STR("always");
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &c),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { c.id }), f.e);
	f.node = c.node;
	return c;
}

/* It begins now, and ends after `seconds` unless `exit_code` is negative. */
static void run_for(struct str id, int64_t seconds, int64_t exit_code)
{
	struct node_report r = { .id = id,
		                 .gen = fixture_container(&f, id).start_gen,
		                 .running = true,
		                 .pid = 7,
		                 .started.ns = f.now_ns,
		                 .exited = exit_code >= 0,
		                 .exit_code = exit_code };

	r.finished.ns = f.now_ns += seconds * NS_PER_SECOND;
	REQUIRE_OK(fixture_run(&f, CMD_NODE_REPORT, node_report_fields, &r, NULL, NULL), f.e);
}

TEST(a_crash_loop_is_listed_also_while_the_container_runs_and_ends_with_a_longer_run)
{
	struct str slow, mended;

	open_datacenter(1);
	slow = container_run("slow", (struct container){ 0 }).id;
	mended = container_run("mended", (struct container){ 0 }).id;
	time_set(100 * NS_PER_SECOND);
	for (int i = 0; i < 3; i++)
		run_for(mended, 1, 1);
	CHECK_LISTED("container mended: it is in a crash loop: it has exited 3 times");
	run_for(mended, 0, -1);
	CHECK_STR(listed(), "");

	time_set(150 * NS_PER_SECOND);
	for (int i = 0; i < 3; i++)
		run_for(slow, 40, 2);
	run_for(slow, 0, -1);
	CHECK_LISTED("last with status 2; see `docker logs slow`");
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_STOP, container_stop, { .id = slow }), f.e);
	CHECK_STR(listed(), "");
}

static void full_quotas_tell(struct str node, struct full_quotas full)
{
	f.node = node;
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = node,
	                 .hostname = node,
	                 .records = triton_records,
	                 .full_quotas = full }),
	           f.e);
}

TEST(a_full_quota_is_listed_while_the_node_that_has_it_says_so)
{
	struct full_quota full[2];
	struct container c;

	open_datacenter(2);
	c = container_run("web", (struct container){ 0 });
	full[0] = (struct full_quota){ f.account, c.id, .limit = 20 << 20, .of_files = true };
	full[1] = (struct full_quota){ f.account, STR("gone"), .is_volume = true };
	full_quotas_tell(other_than(c.node), (struct full_quotas){ full, 2 });
	CHECK_STR(listed(), "");
	full_quotas_tell(c.node, (struct full_quotas){ full, 2 });
	CHECK_LISTED("full web: it has used 95 % or more of the number of files");
	CHECK(!strstr(listed(), "gone"));
	CHECK_STR(reader_problems(view, &f.a, STR("bob")), "");
	full_quotas_tell(c.node, (struct full_quotas){ 0 });
	CHECK_STR(listed(), "");
}

TEST(rare_crashes_and_a_command_that_is_repeated_are_no_loop)
{
	struct str rare, repeated;

	open_datacenter(1);
	rare = container_run("rare", (struct container){ 0 }).id;
	repeated = container_run("repeated", (struct container){ 0 }).id;
	time_set(5 * 3660 * NS_PER_SECOND);
	for (int i = 0; i < 5; i++) {
		run_for(repeated, 60, 0);
		run_for(rare, 3600, 1);
	}
	CHECK_STR(listed(), "");
}

TEST(a_container_that_its_policy_cannot_start_again_is_listed)
{
	struct container c;

	open_datacenter(1);
	c = container_run("db", (struct container){ 0 });
	run_for(c.id, 0, 1);
	REQUIRE_OK(RUN(&f, CMD_NODE_REPORT, node_report,
	               { .id = c.id, .gen = 1, .start_failed = true, .error = STR("no space") }),
	           f.e);
	CHECK_LISTED("container db: it could not be started again: no space");
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { c.id }), f.e);
	CHECK_STR(listed(), "");
}

/* --- failover --- */

static struct mount_points failover_mount(const char *name)
{
	struct mount_point *m = arena_new(&f.a, struct mount_point);

	*m = (struct mount_point){ .type = STR("volume"),
		                   .name = str_of(name),
		                   .destination = STR("/data") };
	pairs_set(&f.a, &m->options, STR("snapshot"), STR("1h"));
	pairs_set(&f.a, &m->options, STR("failover"), STR("snapshot"));
	return (struct mount_points){ m, 1 };
}

TEST(a_failover_with_nowhere_to_go_names_the_node_that_would_help)
{
	struct container c;
	int64_t revision;

	open_datacenter(2);
	c = container_run("db", (struct container){ .mounts = failover_mount("data") });
	run_for(c.id, 0, -1);
	CHECK_STR(listed(), "");
	availability_set(other_than(c.node), "drain");
	revision = f.revision;
	CHECK_LISTED("failover data: it could not fail over if its node were lost");
	CHECK_LISTED(arena_printf(&f.a, "`triton node activate %s`", other_than(c.node).p).p);
	CHECK(f.revision == revision && str_eq(fixture_container(&f, c.id).node, c.node));
	availability_set(other_than(c.node), "active");
	node_set(other_than(c.node), "lost");
	CHECK_LISTED(arena_printf(&f.a, "bring node %s back", other_than(c.node).p).p);

	REQUIRE_OK(RUN(&f, CMD_CONTAINER_STOP, container_stop, { .id = c.id }), f.e);
	CHECK_STR(listed(), "");
}

TEST(failovers_from_one_node_compete_for_room)
{
	struct container big = { .host.memory = 4LL << 30 };

	open_datacenter(2);
	availability_set(STR("node2"), "drain");
	big.mounts = failover_mount("aa");
	run_for(container_run("first", big).id, 0, -1);
	big.mounts = failover_mount("bb");
	run_for(container_run("second", big).id, 0, -1);
	availability_set(STR("node2"), "active");
	CHECK_STR(listed(), "");
	big.mounts.n = 0;
	container_run("filler", big);
	CHECK_LISTED("failover bb: ");
	CHECK_LISTED("`triton volume set bb failover=off`");
	CHECK(!strstr(listed(), "failover aa"));
}

TEST(a_failover_without_a_snapshot_is_listed_after_a_minute)
{
	struct container c;

	open_datacenter(2);
	time_set(61 * NS_PER_SECOND);
	c = container_run("db", (struct container){ .mounts = failover_mount("data") });
	run_for(c.id, 0, -1);
	CHECK_LISTED("run `triton volume snapshot data`");
	node_set(c.node, "lost");
	CHECK_LISTED("container db: volume data is on node");
}

static void home_says(struct str volume, enum drbd_volume_verb verb)
{
	struct drbd_volume m = { 0 };
	struct drbd_volume_step q;

	REQUIRE(fixture_get(&f, drbd_volume_key(&f.a, f.account, volume), drbd_volume_fields, &m));
	q = drbd_volume_step_of(&m, verb);
	f.node = m.home;
	REQUIRE_OK(fixture_run(&f, CMD_DRBD_VOLUME_STEP, drbd_volume_step_fields, &q, NULL, NULL),
	           f.e);
}

TEST(a_volume_with_two_copies_is_listed_if_its_standby_has_no_room_for_its_container)
{
	struct mount_point m = { .type = STR("volume"),
		                 .name = STR("data"),
		                 .destination = STR("/data") };
	struct volume v = { .name = m.name, .size = 1 << 30 };
	struct container big = { .host.memory = 8LL << 30 };

	open_datacenter(3);
	pairs_set(&f.a, &v.options, STR("copies"), STR("2"));
	REQUIRE_OK(fixture_run(&f, CMD_VOLUME_CREATE, volume_fields, &v, NULL, NULL), f.e);
	big.mounts = (struct mount_points){ &m, 1 };
	run_for(container_run("db", big).id, 0, -1);
	home_says(v.name, DRBD_VOLUME_FORMATTED);
	home_says(v.name, DRBD_VOLUME_IN_SYNC);
	CHECK_STR(listed(), "");
	big.mounts.n = 0;
	container_run("filler", big);
	container_run("another", big);
	CHECK_LISTED("failover data: it could not fail over");
	CHECK_LISTED("make room on its standby");
}

/* --- the pauses of snapshots --- */

static void snapshot_ends(struct snapshot_plan q)
{
	q.volume = STR("data");
	q.name = STR("x");
	if (!q.turn.current.ns)
		REQUIRE_OK(
			fixture_run(&f, CMD_VOLUME_SNAPSHOT, snapshot_plan_fields, &q, NULL, NULL),
			f.e);
	REQUIRE_OK(
		fixture_run(&f, CMD_VOLUME_SNAPSHOT_REPORT, snapshot_plan_fields, &q, NULL, NULL),
		f.e);
}

static void default_turn_ends(int64_t frozen_ms, const char *error)
{
	snapshot_ends((struct snapshot_plan){
		.frozen_ms = frozen_ms,
		.turn = { .current.ns = f.now_ns, .error = str_of(error) } });
}

TEST(default_snapshots_are_listed_while_they_pause_for_half_of_their_limit)
{
	struct mount_points data = failover_mount("data");

	open_datacenter(1);
	REQUIRE_OK(
		RUN(&f, CMD_DATACENTER_SET, datacenter_settings, { .default_snapshot = STR("5m") }),
		f.e);
	data.v->options.n = 0;
	run_for(container_run("db", (struct container){ .mounts = data }).id, 0, -1);
	default_turn_ends(2399, "");
	default_turn_ends(2600, "");
	CHECK_STR(listed(), "");
	default_turn_ends(2400, "");
	CHECK_LISTED("pause data: its snapshots pause its containers for 2.4 s, and fail at 4.8 s");
	CHECK_LISTED("`triton install --data-disk DEVICE --remove n1 ");
	default_turn_ends(0, "no room");
	CHECK_LISTED("pause data: ");
	snapshot_ends((struct snapshot_plan){ .frozen_ms = 30 });
	CHECK(!strstr(listed(), "pause data: "));
	default_turn_ends(30, "");
	CHECK_STR(listed(), "");
}

TEST(a_volume_with_a_schedule_may_pause_for_longer_before_it_is_listed)
{
	struct mount_points data = failover_mount("data");

	open_datacenter(1);
	data.v->options.n = 1;
	run_for(container_run("db", (struct container){ .mounts = data }).id, 0, -1);
	snapshot_ends((struct snapshot_plan){ .frozen_ms = 14999 });
	snapshot_ends((struct snapshot_plan){ .frozen_ms = 15000 });
	CHECK_STR(listed(), "");
	snapshot_ends((struct snapshot_plan){ .frozen_ms = 16000 });
	CHECK_LISTED("for 15.0 s, and fail at 30 s");
}

/* --- services --- */

static void deploy(void)
{
	struct by_id done = { 0 };

	REQUIRE_OK(fixture_run(&f, CMD_SERVICE_PUT, service_put_fields, &put, by_id_fields, &done),
	           f.e);
	put.id = done.id;
	put.version++;
}

static void step(void)
{
	f.now_ns += NS_PER_SECOND;
	REQUIRE_OK(RUN(&f, CMD_SERVICE_STEP, by_id, { put.id }), f.e);
}

static struct service service_now(void)
{
	struct service s = { 0 };

	REQUIRE(fixture_get(&f, service_key(&f.a, f.account, put.id), service_fields, &s));
	return s;
}

static struct task task_with(int64_t serial)
{
	struct tasks all = reader_tasks(view, &f.a, service_now());

	for (size_t i = 0; i < all.n; i++)
		if (all.v[i].serial == serial)
			return all.v[i];
	REQUIRE(false);
	return (struct task){ 0 };
}

static struct task started(int64_t serial)
{
	f.node = task_with(serial).node;
	fixture_started(&f, task_with(serial).container);
	step();
	return task_with(serial);
}

TEST(a_task_that_the_accounts_limit_would_not_let_restart_is_listed)
{
	struct account_limit limit = { .login = STR("alice"), .limits.containers = 1 };

	open_datacenter(2);
	put.spec.replicas = 2;
	deploy();
	started(1);
	started(2);
	CHECK_STR(listed(), "");
	REQUIRE_OK(fixture_run(&f, CMD_ACCOUNT_LIMIT, account_limit_fields, &limit, NULL, NULL),
	           f.e);
	CHECK_LISTED("restart web: a task would not be able to restart after a crash: account "
	             "alice has");
	limit.limits.containers = 2;
	REQUIRE_OK(fixture_run(&f, CMD_ACCOUNT_LIMIT, account_limit_fields, &limit, NULL, NULL),
	           f.e);
	CHECK_STR(listed(), "");
}

TEST(a_job_whose_next_run_no_node_would_take_is_listed)
{
	open_datacenter(1);
	put.spec.mode = MODE_REPLICATED_JOB;
	put.spec.max_concurrent = 1;
	put.spec.schedule = STR("@every 24h");
	deploy();
	CHECK_STR(listed(), "");
	availability_set(STR("node1"), "drain");
	CHECK_LISTED("restart web: its next run would not be able to start");
	CHECK_LISTED("`triton node activate n1`");
}

TEST(a_sleeping_service_is_listed_if_it_could_not_fail_over_or_wake)
{
	struct task first;

	open_datacenter(2);
	put.spec.scale = (struct scale_policy){ .max = 1, .requests = 1, .idle_ns = NS_PER_SECOND };
	put.template.container.mounts = failover_mount("data");
	deploy();
	first = started(1);
	for (int i = 0; i < 10; i++)
		step();
	fixture_exited(&f, first.container, 0);
	step();
	REQUIRE(service_now().spec.replicas == 0);
	CHECK_STR(listed(), "");
	availability_set(other_than(first.node), "drain");
	CHECK_LISTED("failover data: ");
	node_set(first.node, "lost");
	step();
	CHECK_LISTED("volume data is on node");
}

TEST(a_job_that_misses_its_turn_is_listed_with_a_timeout_that_ends_the_run)
{
	struct task hung;

	open_datacenter(1);
	time_set(21 * NS_PER_MINUTE + 10 * NS_PER_SECOND);
	put.spec.mode = MODE_REPLICATED_JOB;
	put.spec.max_concurrent = 1;
	put.spec.schedule = STR("@every 10m");
	deploy();
	f.now_ns = service_now().run.next.ns;
	REQUIRE_OK(RUN(&f, CMD_SERVICE_STEP, by_id, { put.id }), f.e);
	step();
	hung = started(service_now().serial);
	CHECK_LISTED("job web: the job has missed its turn by 1 minute: ");
	CHECK_LISTED("--label-add triton.schedule.timeout=10m web`");

	time_set(0);
	put.spec.timeout_ns = 10 * NS_PER_MINUTE;
	deploy();
	CHECK_INT(fixture_container(&f, hung.container).want, WANT_STOPPED);
	fixture_exited(&f, hung.container, 143);
	step();
	CHECK_INT(service_now().iteration, 2);
	CHECK_LISTED("failed: the run took longer than its triton.schedule.timeout");
}

TEST(a_task_stops_counting_as_soon_as_its_node_is_lost)
{
	open_datacenter(2);
	put.template.container.mounts = failover_mount("data");
	deploy();
	node_set(started(1).node, "lost");
	CHECK_LISTED("service web: 0 of 1 tasks run: ");
}

TEST(a_jobs_task_on_a_lost_node_does_not_count_as_running)
{
	struct task first;

	open_datacenter(2);
	put.spec.mode = MODE_REPLICATED_JOB;
	put.spec.max_concurrent = 1;
	put.template.container.mounts = failover_mount("data");
	deploy();
	first = started(1);
	CHECK_STR(reader_progress(view, &f.a, service_now()).state, "running");
	node_set(first.node, "lost");
	step();
	CHECK_LISTED("service web: 0 of 1 tasks run: ");
	CHECK_STR(reader_progress(view, &f.a, service_now()).state, "starting");
}

TEST(a_job_that_waits_for_its_turn_is_not_said_to_be_short_of_tasks)
{
	open_datacenter(2);
	put.spec.mode = MODE_REPLICATED_JOB;
	put.spec.max_concurrent = 1;
	put.spec.schedule = STR("@every 24h");
	put.template.container.mounts = failover_mount("data");
	pairs_set(&f.a, &put.template.container.config.labels, STR(LABEL_CONSTRAINTS),
	          STR("[\"node==n1\"]"));
	node_set(STR("node1"), "lost");
	deploy();
	step();
	CHECK_LISTED("service web: no task runs: ");
}

TEST(a_run_that_times_out_before_its_task_has_an_id_names_no_task)
{
	open_datacenter(1);
	put.spec.mode = MODE_REPLICATED_JOB;
	put.spec.max_concurrent = 1;
	put.spec.schedule = STR("@every 24h");
	put.spec.timeout_ns = 5 * NS_PER_SECOND;
	deploy();
	REQUIRE_OK(RUN(&f, CMD_SERVICE_TRIGGER, by_id, { put.id }), f.e);
	f.now_ns += 10 * NS_PER_SECOND;
	step();
	CHECK_LISTED("the job has failed: the run took longer than");
}

TEST(a_route_whose_port_no_task_opens_is_listed)
{
	static const struct {
		const char *listening, *cause;
	} cases[] = {
		{ "127.0.0.1:80 [::1]:80 0.0.0.0:9090",
		  "it listens only on 127.0.0.1:80,[::1]:80, which nothing outside the container "
		  "can reach; let it listen on 0.0.0.0" },
		{ "127.0.0.1:4369 0.0.0.0:8000 [::]:8000", "it listens on port 8000, not 80;" },
		{ "[::1]:3000", "can reach; let it listen on 0.0.0.0:80" },
		{ "[::]:80", "it listens only on [::]:80, which is not where its connections" },
	};
	struct task only;

	open_datacenter(1);
	time_set(100 * NS_PER_SECOND);
	pairs_add(&f.a, &put.spec.labels, STR(LABEL_HTTP_HOST), STR("web.test"));
	put.template.container.task.probe_port = 80;
	deploy();
	only = started(1);
	time_set(50 * NS_PER_SECOND);
	step();
	CHECK_LISTED("1 of 1 tasks run: none accepts connections at the port of its route");
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct strs all = { 0 };

		for (struct str rest = str_of(cases[i].listening), one; str_next(&rest, ' ', &one);)
			strs_add(&f.a, &all, one);
		REQUIRE_OK(RUN(&f, CMD_TASK_LISTENS, task_listens,
		               { only.container, true, .listening = all }),
		           f.e);
		CHECK_LISTED(cases[i].cause);
		CHECK(str_contains(reader_progress(view, &f.a, service_now()).message,
		                   cases[i].cause));
	}
	CHECK(RUN(&f, CMD_TASK_LISTENS, task_listens,
	          { only.container, true, .listening = { &STR("\033[2J:80"), 1 } }) != 0);
	REQUIRE_OK(RUN(&f, CMD_TASK_LISTENS, by_id, { only.container }), f.e);
	CHECK_STR(listed(), "");
}

TEST(a_route_is_listed_while_the_door_is_off)
{
	open_datacenter(1);
	pairs_add(&f.a, &put.template.container.config.labels, STR(LABEL_HTTP_HOST),
	          STR("web.test"));
	deploy();
	started(1);
	CHECK_LISTED("web.test: it is not served: the door is off");
}

TEST(a_site_fails_in_the_list_until_a_door_says_otherwise)
{
	open_datacenter(1);
	pairs_add(&f.a, &put.template.container.config.labels, STR(LABEL_HTTP_HOST),
	          STR("web.test"));
	deploy();
	started(1);
	for (int failing = 1; failing >= 0; failing--) {
		REQUIRE_OK(RUN(&f, CMD_DOOR_REPORT, door_report,
		               { .subject = ABOUT_ANSWERS,
		                 .name = STR("web.test"),
		                 .account = f.account,
		                 .error = failing ? STR("5xx") : STR_NONE }),
		           f.e);
		CHECK_INT(strstr(listed(), "5xx for a minute") != NULL, failing);
	}
}

TEST(an_old_failure_is_not_given_as_the_cause_of_a_later_shortage)
{
	struct task first;

	open_datacenter(2);
	deploy();
	first = started(1);
	node_set(first.node, "lost");
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_REMOVE, container_remove,
	               { .id = first.container, .force = true }),
	           f.e);
	step();
	CHECK_LISTED("0 of 1 tasks run: its node is lost");
	started(2);
	node_set(first.node, "up");
	put.spec.replicas = 2;
	deploy();
	CHECK_STR(listed(), "");
}

TEST(a_global_service_that_has_given_up_on_a_node_is_short_of_tasks)
{
	open_datacenter(2);
	put.spec.mode = MODE_GLOBAL;
	put.spec.restart.condition = RESTART_NONE;
	deploy();
	started(1);
	fixture_exited(&f, started(2).container, 3);
	step();
	CHECK_LISTED("service web: 1 of 2 tasks run: task: non-zero exit (3)");
	CHECK_INT(strncmp(reader_progress(view, &f.a, service_now()).message.p, "1 of 2", 6), 0);
}

TEST(a_deploy_does_not_wait_for_the_global_task_of_a_lost_node)
{
	struct service_progress p;

	open_datacenter(2);
	time_set(NS_PER_MINUTE);
	put.spec.mode = MODE_GLOBAL;
	deploy();
	started(1);
	node_set(started(2).node, "lost");
	step();
	p = reader_progress(view, &f.a, service_now());
	CHECK(p.settled && !p.failed);
	CHECK_STR(p.message, "1 of 1 tasks run");
}

static void end_three_tasks(bool by_power_cuts)
{
	struct node n = { 0 };

	open_datacenter(1);
	time_set(NS_PER_MINUTE);
	deploy();
	REQUIRE(fixture_get(&f, key_make(&f.a, KEY_NODE, STR("node1")), node_fields, &n));
	REQUIRE_OK(fixture_run(&f, CMD_NODE_REGISTER, node_fields, &n, NULL, NULL), f.e);
	for (int serial = 1; serial <= 3; serial++) {
		struct task t = task_with(serial);

		run_for(t.container, 1, -1);
		step();
		if (by_power_cuts)
			REQUIRE_OK(fixture_run(&f, CMD_NODE_REGISTER, node_fields, &n, NULL, NULL),
			           f.e);
		fixture_exited(&f, t.container, 255);
		step();
		step();
	}
	started(4);
}

TEST(three_exits_of_a_task_are_a_crash_loop)
{
	end_three_tasks(false);
	CHECK_LISTED("it is in a crash loop");
}

TEST(three_power_cuts_are_no_crash_loop)
{
	end_three_tasks(true);
	CHECK_STR(listed(), "");
}

/* --- the end of a deploy --- */

static struct str progress(void)
{
	struct service_progress p = reader_progress(view, &f.a, service_now());

	return arena_printf(&f.a, "%.*s: %.*s", STR_ARG(p.state), STR_ARG(p.message));
}

TEST(a_service_that_has_ended_with_0_for_good_is_done_unless_it_is_a_server)
{
	open_datacenter(1);
	time_set(10 * NS_PER_MINUTE);
	pairs_add(&f.a, &put.spec.labels, STR(LABEL_DEPLOY_SERVICE), STR("web"));
	put.spec.restart.condition = RESTART_ON_FAILURE;
	put.spec.replicas = 2;
	deploy();
	started(2);
	fixture_exited(&f, started(1).container, 0);
	step();
	CHECK_STR(progress(), "running: 1 of 2 tasks run");
	CHECK_STR(listed(), "");
	fixture_exited(&f, task_with(2).container, 0);
	CHECK_STR(progress(), "failed: it has ended with status 0");
	CHECK(reader_progress(view, &f.a, service_now()).finished);
	CHECK_STR(listed(), "");

	pairs_add(&f.a, &put.spec.labels, STR(LABEL_HTTP_HOST), STR("web.test"));
	deploy();
	CHECK(!reader_progress(view, &f.a, service_now()).finished);
	CHECK_LISTED("service web: 0 of 2 tasks run");
}

/* Reads the progress after every command, also between a node's report and the planner's step. */
static void crash_loop_never_succeeds(int64_t mode)
{
	open_datacenter(1);
	put.spec.mode = mode;
	put.spec.update.monitor_ns = 10 * NS_PER_MINUTE;
	deploy();
	for (int serial = 1; serial <= 3; serial++) {
		step();
		CHECK_STR(progress(), "starting: 0 of 1 tasks run");
		started(serial);
		CHECK_STR(progress(), "starting: 1 of 1 tasks run");
		fixture_exited(&f, task_with(serial).container, 6);
		CHECK_STR(progress(), "starting: 0 of 1 tasks run");
		step();
	}
	CHECK_STR(progress(), "failed: 0 of 1 tasks run: task: non-zero exit (6)");
}

TEST(a_deploy_never_succeeds_in_a_crash_loop)
{
	crash_loop_never_succeeds(MODE_REPLICATED);
}

TEST(a_deploy_never_succeeds_in_the_crash_loop_of_a_global_service)
{
	crash_loop_never_succeeds(MODE_GLOBAL);
}

/* Two tasks fail after 50 s each, and the third has been ready for so long. */
static struct str progress_after_slow_crashes(int64_t seconds)
{
	open_datacenter(1);
	time_set((107 + seconds) * NS_PER_SECOND);
	put.spec.update.monitor_ns = 5 * NS_PER_SECOND;
	deploy();
	for (int serial = 1; serial <= 2; serial++) {
		started(serial);
		f.now_ns += 50 * NS_PER_SECOND;
		fixture_exited(&f, task_with(serial).container, 6);
		step();
		step();
	}
	started(3);
	return progress();
}

TEST(a_deploy_waits_in_a_crash_loop_that_is_slower_than_the_monitor_period)
{
	CHECK_STR(progress_after_slow_crashes(10), "starting: 1 of 1 tasks run");
}

TEST(a_deploy_succeeds_once_a_task_has_outlived_the_last_one)
{
	CHECK_STR(progress_after_slow_crashes(56), "running: 1 of 1 tasks run");
}

/* --- placement away from nodes that fail --- */

static void start_fail(int64_t serial)
{
	struct task t = task_with(serial);

	f.node = t.node;
	REQUIRE_OK(RUN(&f, CMD_NODE_REPORT, node_report,
	               { .id = t.container, .gen = 1, .start_failed = true, .error = STR("EIO") }),
	           f.e);
	step();
	step();
}

TEST(a_node_that_has_failed_to_start_a_task_comes_last)
{
	struct container elsewhere = { 0 };

	open_datacenter(2);
	pairs_set(&f.a, &elsewhere.config.labels, STR(LABEL_CONSTRAINTS), STR("[\"node==node2\"]"));
	container_run("neighbour", elsewhere);
	deploy();
	CHECK_STR(task_with(1).node, "node1");
	start_fail(1);
	CHECK_STR(task_with(2).node, "node2");
	start_fail(2);
	CHECK_STR(task_with(3).node, "node1");
}

TEST(a_node_without_room_for_the_image_is_chosen_only_if_no_other_can_be)
{
	open_datacenter(2);
	f.node = STR("node1");
	REQUIRE_OK(RUN(&f, CMD_NODE_DISK, disk_report, { .free = 1 << 20 }), f.e);
	CHECK_STR(container_run("one", (struct container){ 0 }).node, "node2");
	CHECK_STR(container_run("two", (struct container){ 0 }).node, "node2");
	availability_set(STR("node2"), "drain");
	CHECK_STR(container_run("three", (struct container){ 0 }).node, "node1");
	availability_set(STR("node2"), "active");
	REQUIRE_OK(RUN(&f, CMD_NODE_DISK, disk_report, { 0 }), f.e);
	CHECK_STR(container_run("four", (struct container){ 0 }).node, "node1");
}
