/* The order in which a project's services stop (sched/stop_order.h), through the real commands. */
#include "sched/stop_order.h"

#include "base/version.h"
#include "model/account/suspension.h"
#include "model/project/deploy.h"
#include "model/service/service_endpoint.h"
#include "unit/store/fixture.h"

#define MOST     6
#define GRACE_NS (30 * NS_PER_SECOND)

static struct fixture f;
static struct service_put all[MOST];
static int count, projects;

static void begin(void)
{
	fixture_open(&f);
	for (int i = 2; i > 0; i--) {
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
}

static struct task task_of(int n)
{
	struct str prefix = key_prefix(&f.a, KEY_TASK, f.account, all[n].id);
	struct task oldest = { 0 };
	struct strs keys;
	struct txn txn;

	REQUIRE_OK(txn_begin(&txn, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_keys(&txn, &f.a, prefix, SIZE_MAX, &keys, &f.e), f.e);
	txn_abort(&txn);
	for (size_t i = 0; i < keys.n; i++) {
		struct task t = { 0 };

		fixture_get(&f, keys.v[i], task_fields, &t);
		oldest = t.serial == 1 ? t : oldest;
	}
	return oldest;
}

static bool is_due(int n)
{
	struct str key = key_make(&f.a, KEY_SERVICE_DUE, f.account, all[n].id), text;
	int64_t due_ns = INT64_MAX;
	struct txn txn;

	REQUIRE_OK(txn_begin(&txn, &f.db, &f.e), f.e);
	if (txn_get_raw(&txn, key, &text, &f.e) == 1)
		str_to_i64(text, &due_ns);
	txn_abort(&txn);
	return due_ns <= f.now_ns;
}

/* Only what is due gets a step, so a missing deadline or wake-up shows. */
static void pass_ms(int64_t ms)
{
	bool any = true;

	f.now_ns += ms * NS_PER_MS;
	for (int round = 0; any; round++) {
		REQUIRE(round < 20);
		any = false;
		for (int n = 0; n < count; n++) {
			if (!is_due(n))
				continue;
			any = true;
			REQUIRE_OK(RUN(&f, CMD_SERVICE_STEP, by_id, { all[n].id }), f.e);
		}
	}
}

static void put(int n)
{
	struct by_id done = { 0 };

	REQUIRE_OK(
		fixture_run(&f, CMD_SERVICE_PUT, service_put_fields, &all[n], by_id_fields, &done),
		f.e);
	all[n].id = done.id;
	all[n].version++;
}

/* Its name is "sN". The first begins a new project. */
static void add(struct str after)
{
	struct service_put *q = &all[count];

	projects += !count;
	*q = (struct service_put){ .spec = { .name = arena_printf(&f.a, "s%d", count),
		                             .replicas = 1,
		                             .template = STR("one"),
		                             .grace_ns = GRACE_NS },
		                   .template.container.image_id = f.image_id };
	pairs_add(&f.a, &q->spec.labels, STR(LABEL_STACK), arena_printf(&f.a, "p%d", projects));
	pairs_add(&f.a, &q->spec.labels, STR(LABEL_DEPLOY_SERVICE), q->spec.name);
	pairs_add(&f.a, &q->spec.labels, STR(LABEL_DEPLOY_AFTER), after);
	put(count++);
	f.node = task_of(count - 1).node;
	fixture_started(&f, task_of(count - 1).container);
	pass_ms(0);
	REQUIRE(task_of(count - 1).serving);
}

static void scale(int n, int64_t replicas)
{
	all[n].spec.replicas = replicas;
	put(n);
}

static void remove_service(int n)
{
	REQUIRE_OK(RUN(&f, CMD_SERVICE_REMOVE, by_id, { all[n].id }), f.e);
}

static void suspend(void)
{
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_SUSPEND, account_suspend, { .login = f.account }), f.e);
}

static void exits(int n)
{
	f.node = task_of(n).node;
	fixture_exited(&f, task_of(n).container, 0);
	pass_ms(0);
}

static bool is_reached(int n)
{
	return task_of(n).serving &&
	       fixture_has(&f, service_endpoint_key(&f.a, f.account, all[n].id));
}

static bool runs(int n)
{
	struct task t = task_of(n);

	return task_is_live(&t);
}

/* needs[a][b]: a depends on b, also through others. Some projects have cycles. */
static void project_draw(bool needs[MOST][MOST])
{
	bool cyclic = test_rand() % 4 == 0;

	count = 0;
	for (int a = 0; a < MOST; a++) {
		struct strs after = { 0 };

		for (int b = 0; b < MOST; b++)
			if ((needs[a][b] = (b < a || cyclic) && test_rand() % 4 == 0))
				strs_add(&f.a, &after, arena_printf(&f.a, "s%d", b));
		add(strs_join(&f.a, &after, ','));
	}
	for (int via = 0; via < MOST; via++)
		for (int a = 0; a < MOST; a++)
			for (int b = 0; b < MOST; b++)
				needs[a][b] |= needs[a][via] && needs[via][b];
}

/* A service is reached exactly as long as a dependent runs that it does not depend on itself. */
static void order_check(bool needs[MOST][MOST])
{
	for (int b = 0; b < MOST; b++) {
		bool needed = false;

		for (int a = 0; a < MOST; a++)
			needed |= needs[a][b] && !needs[b][a] && runs(a);
		CHECK_INT(is_reached(b), needed);
	}
}

TEST(services_stop_after_their_dependents_in_whatever_order_and_way_they_are_told_to)
{
	begin();
	for (int round = 0; round < 12; round++) {
		int first = (int)(test_rand() % MOST), left = MOST;
		bool needs[MOST][MOST];

		project_draw(needs);
		for (int i = 0; i < MOST; i++, pass_ms(1500))
			if (round % 2)
				remove_service((first + i * 5) % MOST);
			else
				scale((first + i * 5) % MOST, 0);
		for (int turn = 0; left; turn++) {
			int n = turn % MOST;

			REQUIRE(turn < MOST * MOST);
			order_check(needs);
			if (!runs(n) || is_reached(n))
				continue;
			exits(n);
			left--;
		}
		for (int n = 0; n < MOST && round % 2 == 0; n++)
			remove_service(n);
		pass_ms(0);
	}
}

TEST(a_service_waits_only_a_moment_for_dependents_that_stay_and_an_update_not_at_all)
{
	begin();
	add(STR(""));
	add(STR(""));
	add(STR("s0,s1"));
	all[0].spec.template = STR("two");
	put(0);
	pass_ms(0);
	CHECK(!task_of(0).serving);
	scale(1, 0);
	pass_ms(STOP_REQUESTS_NS / NS_PER_MS);
	CHECK(!task_of(1).serving);
}

TEST(a_service_that_has_ended_still_links_its_dependents_to_its_dependencies)
{
	begin();
	add(STR(""));
	add(STR("s0"));
	add(STR("s1"));
	all[1].spec.restart.condition = RESTART_NONE;
	put(1);
	exits(1);
	for (int n = 0; n < 3; n++)
		remove_service(n);
	pass_ms(10000);
	CHECK(is_reached(0) && !is_reached(2));
	exits(2);
	CHECK(!is_reached(0));
}

TEST(the_wait_for_a_dependent_ends_with_its_node_its_grace_periods_or_a_successor)
{
	begin();
	for (int way = 0; way < 3; way++) {
		count = 0;
		add(STR(""));
		add(STR("s0"));
		remove_service(0);
		remove_service(1);
		pass_ms(GRACE_NS / NS_PER_MS);
		CHECK(is_reached(0));
		if (way == 0) {
			pass_ms(2 * GRACE_NS / NS_PER_MS);
		} else if (way == 1) {
			all[2] = (struct service_put){ .spec = all[0].spec,
				                       .template = all[0].template };
			put(2);
			remove_service(2);
		} else {
			REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update,
			               { .id = task_of(1).node, .state = STR("lost") }),
			           f.e);
			REQUIRE_OK(RUN(&f, CMD_SERVICE_STEP, by_id, { all[0].id }), f.e);
		}
		CHECK(!fixture_has(&f, service_endpoint_key(&f.a, f.account, all[0].id)));
		if (way < 2)
			exits(1);
	}
}

TEST(a_suspension_keeps_the_order_for_a_limited_time)
{
	begin();
	add(STR(""));
	add(STR("s0"));
	add(STR("s1"));
	suspend();
	pass_ms(5000);
	CHECK(is_reached(0) && is_reached(1) && task_of(2).signalled);
	exits(2);
	CHECK(is_reached(0) && task_of(1).signalled && task_of(1).dormant);
	pass_ms((SUSPENSION_ORDER_S - 5) * 1000);
	CHECK(task_of(0).signalled && task_of(0).dormant);
}
