/* Compose's rules (sched/compose.h), through the real commands. */
#include "sched/compose.h"

#include "base/version.h"
#include "model/account/suspension.h"
#include "model/service/service_endpoint.h"
#include "unit/store/fixture.h"

static struct fixture f;
static struct service_put put;

static void deploy(const char *template)
{
	struct by_id done = { 0 };

	put.spec.template = str_of(template);
	REQUIRE_OK(fixture_run(&f, CMD_SERVICE_PUT, service_put_fields, &put, by_id_fields, &done),
	           f.e);
	put.id = done.id;
	put.version++;
}

static void pass(int seconds)
{
	f.now_ns += seconds * NS_PER_SECOND;
	for (int i = 0; i < 3; i++)
		REQUIRE_OK(RUN(&f, CMD_SERVICE_STEP, by_id, { put.id }), f.e);
}

static struct task task_with(int64_t serial)
{
	struct task t = { 0 };
	struct strs keys;
	struct txn txn;

	REQUIRE_OK(txn_begin(&txn, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_keys(&txn, &f.a, STR(KEY_TASK "/"), SIZE_MAX, &keys, &f.e), f.e);
	txn_abort(&txn);
	for (size_t i = 0; i < keys.n && t.serial != serial; i++) {
		t = (struct task){ 0 };
		fixture_get(&f, keys.v[i], task_fields, &t);
	}
	REQUIRE(t.serial == serial);
	return t;
}

static void report(int64_t serial, struct node_report r)
{
	r.id = task_with(serial).container;
	r.gen = fixture_container(&f, r.id).start_gen;
	r.started.ns = r.finished.ns = ++f.now_ns;
	REQUIRE_OK(fixture_run(&f, CMD_NODE_REPORT, node_report_fields, &r, NULL, NULL), f.e);
	pass(0);
}

#define STARTS(serial) report(serial, (struct node_report){ .running = true })
#define EXITS(serial, status) \
	report(serial, (struct node_report){ .exited = true, .exit_code = (status) })
#define TURNS(serial, word) report(serial, (struct node_report){ .health.status = STR(word) })

static void listens(int64_t serial, const char *list)
{
	struct strs ports = { 0 };

	for (struct str rest = str_of(list), one; rest.n && str_next(&rest, ' ', &one);)
		strs_add(&f.a, &ports, one);
	REQUIRE_OK(RUN(&f, CMD_TASK_LISTENS, task_listens,
	               { task_with(serial).container, true, .ports = ports }),
	           f.e);
	pass(0);
}

static bool holds(void)
{
	struct service_endpoint endpoint = { 0 };

	fixture_get(&f, service_endpoint_key(&f.a, f.account, put.id), service_endpoint_fields,
	            &endpoint);
	return endpoint.holds;
}

static void begin(const char *rules, bool checked)
{
	static struct str check[] = { STR("CMD"), STR("true") };
	const struct update_policy policy = { .parallelism = 1,
		                              .monitor_ns = 5 * NS_PER_SECOND,
		                              .failure_action = ON_FAILURE_ROLLBACK,
		                              .start_first = true };

	fixture_open(&f);
	f.node = STR("node1");
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = f.node,
	                 .name = f.node,
	                 .cpus = 8,
	                 .memory = 8LL << 30,
	                 .disk = 800LL << 30,
	                 .records = triton_records }),
	           f.e);
	put.spec = (struct service_spec){ .name = STR("web"), .replicas = 1, .update = policy };
	pairs_add(&f.a, &put.spec.labels, STR(LABEL_DEPLOY_RULES), str_of(rules));
	put.template.container.image_id = f.image_id;
	put.template.container.config.healthcheck.test = (struct strs){ check, checked ? 2 : 0 };
	deploy("one");
	STARTS(1);
}

TEST(compose_rules_keep_the_container_whatever_its_program_does)
{
	begin(RULE_BACKOFF, true);
	for (int round = 0; round < 60; round++) {
		int64_t starts = fixture_container(&f, task_with(1).container).start_gen;
		bool recovers = test_rand() % 2;

		TURNS(1, "unhealthy");
		pass((int)(test_rand() % 100));
		if (recovers)
			TURNS(1, "healthy");
		CHECK(task_with(1).serving == recovers &&
		      task_with(1).compose.reachable != recovers);
		CHECK_INT(fixture_container(&f, task_with(1).container).start_gen, starts);
		EXITS(1, test_rand() % 2);
		CHECK_INT(fixture_container(&f, task_with(1).container).status, STATUS_RESTARTING);
		CHECK_INT(fixture_count(&f, KEY_TASK_SERVING "/"), 0);
		STARTS(1);
	}
	CHECK_INT(fixture_count(&f, KEY_TASK "/"), 1);
}

TEST(compose_rules_restart_after_100_ms_and_no_more_often_than_allowed)
{
	struct container c;

	begin(RULE_BACKOFF, false);
	put.spec.restart.max_attempts = 1;
	deploy("one");
	EXITS(1, 1);
	c = fixture_container(&f, task_with(1).container);
	CHECK_INT(c.next_start.ns - c.finished.ns, 100 * NS_PER_MS);
	STARTS(1);
	EXITS(1, 1);
	pass(60);
	CHECK_INT(task_with(1).state, TASK_FAILED);
	CHECK_INT(fixture_count(&f, KEY_TASK "/"), 1);
}

TEST(compose_rules_count_the_check_of_an_image_once_it_has_passed)
{
	begin(RULE_IMAGE_CHECK, true);
	TURNS(1, "unhealthy");
	CHECK(task_with(1).serving);
	TURNS(1, "healthy");
	pass(10);
	deploy("two");
	listens(1, "80");
	STARTS(2);
	TURNS(2, "unhealthy");
	REQUIRE_OK(RUN(&f, CMD_TASK_LISTENS, task_listens,
	               { task_with(2).container, .surveyed = true }),
	           f.e);
	pass(10);
	CHECK(task_with(2).faulty && task_with(1).serving);
}

TEST(compose_rules_hold_connections_until_the_new_task_has_the_old_ones_ports)
{
	begin("", false);
	pass(10);
	put.spec.update.start_first = false;
	deploy("two");
	listens(1, "80 9090 40000");
	CHECK(holds());
	pass(3);
	EXITS(1, 0);
	STARTS(2);
	listens(2, "9090");
	pass(10);
	CHECK(holds() && !fixture_count(&f, KEY_TASK_SERVING "/"));
	listens(2, "80 9090 41000");
	CHECK(!holds() && task_with(2).serving);
	CHECK_INT(fixture_count(&f, KEY_TASK_SURVEYED "/"), 0);
}

TEST(compose_rules_stop_first_what_listens_nowhere_and_take_a_crash_back)
{
	begin(RULE_FREE_ORDER, false);
	pass(10);
	deploy("two");
	listens(1, "");
	pass(3);
	CHECK(task_with(1).signalled && task_with(2).state == TASK_PENDING);
	EXITS(1, 0);
	STARTS(2);
	EXITS(2, 1);
	CHECK_STR(task_with(3).template, "one");
}

TEST(compose_rules_wait_for_a_slow_node_to_report_ports)
{
	begin(RULE_FREE_ORDER, false);
	pass(10);
	deploy("two");
	pass(60);
	CHECK_INT(fixture_count(&f, KEY_TASK "/"), 1);
	listens(1, "");
	CHECK(task_with(2).compose.alone);
}

TEST(compose_rules_do_not_wait_for_ever_for_a_node_to_report_ports)
{
	begin(RULE_FREE_ORDER, false);
	pass(10);
	deploy("two");
	pass(120);
	CHECK(task_with(1).serving && task_with(2).state == TASK_PREPARING);
}

TEST(compose_rules_leave_a_new_version_its_time_while_it_listens_nowhere_and_is_busy)
{
	static const struct {
		bool busy;
		const char *listening;
		int seconds;
	} ends[] = { { false, "", 0 }, { false, "0.0.0.0:80", 0 }, { true, "", 3600 } };

	begin("", true);
	TURNS(1, "healthy");
	for (int i = 0; i < 3; i++) {
		struct str address = str_of(ends[i].listening);
		struct task_listens seen = { .surveyed = true, .busy = true };

		pass(10);
		deploy("two");
		listens(1, "80");
		STARTS(2 + i);
		TURNS(2 + i, "unhealthy");
		seen.id = task_with(2 + i).container;
		REQUIRE_OK(
			fixture_run(&f, CMD_TASK_LISTENS, task_listens_fields, &seen, NULL, NULL),
			f.e);
		pass(600);
		CHECK(!task_with(2 + i).faulty);
		seen.listening = (struct strs){ &address, address.n != 0 };
		REQUIRE_OK(
			fixture_run(&f, CMD_TASK_LISTENS, task_listens_fields, &seen, NULL, NULL),
			f.e);
		pass(10);
		CHECK(!task_with(2 + i).faulty); /* its check has yet to notice an open port */
		seen.busy = ends[i].busy;
		REQUIRE_OK(
			fixture_run(&f, CMD_TASK_LISTENS, task_listens_fields, &seen, NULL, NULL),
			f.e);
		pass(ends[i].seconds);
		CHECK(task_with(2 + i).faulty && task_with(1).serving);
		EXITS(2 + i, 1);
		put.version++; /* it has gone back */
	}
}

static void suspended_set(bool on)
{
	f.operator_ = true;
	REQUIRE_OK(on ? RUN(&f, CMD_ACCOUNT_SUSPEND, account_suspend, { .login = f.account })
	              : RUN(&f, CMD_ACCOUNT_RESUME, account_resume, { .login = f.account }),
	           f.e);
	f.operator_ = false;
	pass(1);
}

TEST(compose_rules_keep_the_container_through_a_suspension)
{
	struct str id;

	begin(RULE_BACKOFF, false);
	id = task_with(1).container;
	for (int resumes_early = 0; resumes_early < 2; resumes_early++) {
		suspended_set(true);
		if (resumes_early)
			suspended_set(false);
		EXITS(1, 0);
		pass(60);
		if (!resumes_early) {
			CHECK_INT(fixture_container(&f, id).want, WANT_STOPPED);
			suspended_set(false);
		}
		REQUIRE(fixture_container(&f, id).want == WANT_RUNNING);
		STARTS(1);
		pass(10);
		CHECK(task_with(1).serving && !task_with(1).dormant);
		CHECK_INT(fixture_count(&f, KEY_TASK "/"), 1);
	}
}

TEST(a_removed_service_keeps_its_containers_until_their_logs_are_stored)
{
	struct task t;

	begin(RULE_BACKOFF, false);
	REQUIRE_OK(RUN(&f, CMD_SERVICE_REMOVE, by_id, { put.id }), f.e);
	pass(30);
	EXITS(1, 0);
	t = task_with(1);
	CHECK_INT(fixture_container(&f, t.container).want, WANT_STOPPED);
	REQUIRE_OK(RUN(&f, CMD_TASK_LOG_KEEP, task_log_keep, { .service = put.id, .task = t.id }),
	           f.e);
	pass(0);
	CHECK_INT(fixture_container(&f, t.container).want, WANT_REMOVED);
}

static struct service_spec stored_spec(void)
{
	struct service s = { 0 };

	REQUIRE(fixture_get(&f, service_key(&f.a, f.account, put.id), service_fields, &s));
	return s.spec;
}

TEST(start_first_that_is_only_carried_over_ends_with_the_first_writable_volume)
{
	struct mount_point data = { STR("volume"), STR("data"), .destination = STR("/d") };

	begin(RULE_BACKOFF, false);
	put.spec.json.json = STR("{\"UpdateConfig\":{\"Order\":\"start-first\"}}");
	put.template.container.mounts = (struct mount_points){ &data, 1 };
	deploy("reads");
	CHECK(stored_spec().update.start_first);
	data.rw = true;
	deploy("writes");
	CHECK(!stored_spec().update.start_first);
	CHECK_STR(stored_spec().json.json, "{\"UpdateConfig\":{\"Order\":\"stop-first\"}}");
	deploy("chosen");
	CHECK(stored_spec().update.start_first);
}
