#include "unit/store/fixture.h"

#include "base/clock.h"
#include "model/account/suspension.h"
#include "model/network/address_use.h"
#include "model/network/pool.h"
#include "store/network/address_use.h"

static struct fixture f;

static void open_node(void)
{
	fixture_open(&f);
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = STR("node1"),
	                 .name = STR("n1"),
	                 .cpus = 8,
	                 .memory = 64ll << 30,
	                 .disk = 1ll << 40,
	                 .records = triton_records }),
	           f.e);
}

static struct suspension_progress send(int cmd, const struct field *fields, const void *in)
{
	struct suspension_progress out = { 0 };

	f.operator_ = true;
	REQUIRE_OK(fixture_run(&f, cmd, fields, in, suspension_progress_fields, &out), f.e);
	f.operator_ = false;
	return out;
}

static struct suspension_progress suspend(void)
{
	return send(CMD_ACCOUNT_SUSPEND, account_suspend_fields,
	            &(struct account_suspend){ .login = STR("alice") });
}

static struct suspension_progress resume(void)
{
	return send(CMD_ACCOUNT_RESUME, account_resume_fields,
	            &(struct account_resume){ .login = STR("alice") });
}

static struct str run(struct container c)
{
	struct container_create q = { .c = c };

	q.c.image_id = f.image_id;
	q.c.config.image = STR("busybox");
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &c),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { c.id }), f.e);
	fixture_started(&f, c.id);
	return c.id;
}

TEST(a_suspension_is_for_operators_and_outlasts_what_a_container_asks_for)
{
	struct str always, stopping, once;

	open_node();
	always = run((struct container){ .host.restart_policy.name = STR("always") });
	stopping = run((struct container){ 0 });
	once = run((struct container){ .host.auto_remove = true, .config.attach_stdout = true });
	CHECK_OK(RUN(&f, CMD_CONTAINER_STOP, container_stop,
	             { .id = stopping, .timeout_s = -1, .has_timeout = true }),
	         f.e);
	CHECK_ERR(RUN(&f, CMD_ACCOUNT_SUSPEND, account_suspend, { .login = STR("alice") }), f.e,
	          "only an operator");
	CHECK_INT(suspend().containers, 2);
	CHECK_INT(suspend().containers, 0);
	CHECK(fixture_container(&f, stopping).stop_timeout_s > 0);
	fixture_exited(&f, always, 1);
	fixture_exited(&f, stopping, 137);
	fixture_exited(&f, once, 137);
	CHECK_INT(fixture_container(&f, always).status, STATUS_EXITED);
	CHECK_ERR(RUN(&f, CMD_CONTAINER_RESTART, container_stop, { .id = always }), f.e,
	          "suspended");
	CHECK_ERR(RUN(&f, CMD_ACCOUNT_RESUME, account_resume, { .login = STR("alice") }), f.e,
	          "only an operator");
	CHECK_ERR(RUN(&f, CMD_ACCOUNT_EMPTY, by_name, { STR("alice") }), f.e, "only an operator");
	CHECK_INT(resume().containers, 1);
	CHECK_INT(fixture_container(&f, always).want, WANT_RUNNING);
	CHECK_INT(fixture_container(&f, once).want, WANT_REMOVED);
	fixture_close(&f);
}

TEST(a_container_resumes_after_the_one_whose_network_it_shares)
{
	struct str first, second;

	open_node();
	first = run((struct container){ 0 });
	second = run((struct container){
		.host.network_mode = arena_printf(&f.a, "container:%.*s", STR_ARG(first)) });
	suspend();
	fixture_exited(&f, first, 0);
	fixture_exited(&f, second, 0);
	CHECK(resume().more && resume().more);
	CHECK_INT(fixture_container(&f, second).want, WANT_STOPPED);
	fixture_started(&f, first);
	CHECK_INT(resume().containers, 1);
	CHECK(!resume().more);
	fixture_close(&f);
}

static void hold_and_free(const char *service)
{
	struct pool p = { .id = STR("pool") };
	struct str holders[] = { str_of(service), STR_NONE };
	struct txn t;
	struct command_env c = { .t = &t, .a = &f.a };

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	for (size_t i = 0; i < 2; i++) {
		c.now_ns = f.now_ns += NS_PER_SECOND;
		REQUIRE_OK(address_holder_set(&c, &p, STR("192.0.2.9"), holders[i], &f.e), f.e);
	}
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
}

static struct address_use use_until(int64_t ns)
{
	struct address_use use = { 0 };

	fixture_get(&f, arena_printf(&f.a, KEY_ADDRESS_USE "/192.0.2.9/%020lld", (long long)ns),
	            address_use_fields, &use);
	return use;
}

TEST(churn_pushes_nobody_out_of_the_history_of_an_address)
{
	int64_t first_ns;

	open_node();
	hold_and_free("service:operator/first");
	first_ns = f.now_ns;
	for (int i = 0; i < ADDRESS_USES_MAX + 10; i++)
		hold_and_free("service:alice/spam");
	CHECK_INT(fixture_count(&f, KEY_ADDRESS_USE "/"), ADDRESS_USES_MAX);
	CHECK_STR(use_until(first_ns).name, "first");
	CHECK_STR(use_until(first_ns + 24 * NS_PER_SECOND).account, "alice");
	CHECK_INT(use_until(first_ns + 24 * NS_PER_SECOND).since.ns, first_ns + NS_PER_SECOND);
	f.now_ns += (ADDRESS_USE_DAYS + 1) * NS_PER_DAY;
	hold_and_free("service:alice/later");
	CHECK_STR(use_until(first_ns).name, "");
	fixture_close(&f);
}

TEST(a_resumption_that_goes_on_does_not_undo_a_later_suspension)
{
	const struct account_resume next_step = { STR("alice"), .goes_on = true };

	open_node();
	suspend();
	resume();
	suspend();
	f.operator_ = true;
	CHECK_ERR(
		fixture_run(&f, CMD_ACCOUNT_RESUME, account_resume_fields, &next_step, NULL, NULL),
		f.e, "has been suspended meanwhile");
	resume();
	f.operator_ = true;
	CHECK_ERR(RUN(&f, CMD_ACCOUNT_SUSPEND, account_suspend, { STR("alice"), .goes_on = true }),
	          f.e, "has been resumed meanwhile");
	fixture_close(&f);
}

TEST(a_paused_container_stays_stopped_and_is_not_removed)
{
	struct container c;
	struct str id;

	open_node();
	id = run((struct container){ .host.auto_remove = true });
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_PAUSE, container_pause, { .id = id }), f.e);
	suspend();
	fixture_exited(&f, id, 137);
	resume();
	c = fixture_container(&f, id);
	CHECK(c.want == WANT_STOPPED && !c.suspended);
	fixture_close(&f);
}

static struct container publisher(void)
{
	static struct published_port port;

	port = (struct published_port){ .proto = STR("tcp"), .container_port = 80 };
	port.host_port = 8080;
	return (struct container){ .ports = { &port, 1 } };
}

TEST(a_suspended_container_keeps_its_ports_for_as_long_as_it_is_to_resume)
{
	struct str id;

	open_node();
	id = run(publisher());
	for (int round = 0; round < 2; round++) {
		CHECK_INT(fixture_count(&f, KEY_PORT "/"), 1);
		suspend();
		fixture_exited(&f, id, 0);
		CHECK_INT(fixture_count(&f, KEY_PORT "/"), 1);
		if (round)
			break;
		CHECK_INT(resume().containers, 1);
		fixture_started(&f, id);
	}
	f.actor = STR("operator");
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_STOP, container_stop, { .id = id }), f.e);
	CHECK_INT(fixture_count(&f, KEY_PORT "/"), 0);
	fixture_close(&f);
}
