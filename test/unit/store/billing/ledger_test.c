/* From commands to the bill, on a clock that the tests set. */
#include "store/billing/ledger.h"

#include "codec/json.h"
#include "model/billing/package.h"
#include "model/object/object.h"
#include "store/billing/bill.h"
#include "unit/store/fixture.h"

#define SECOND   INT64_C(1000000000)
#define DAY      INT64_C(86400)
#define NOVEMBER INT64_C(20758) /* 2026-11-01 */
#define DECEMBER (NOVEMBER + 30)

static struct fixture f;
static struct view *view;

static int64_t time_of(int64_t seconds)
{
	return NOVEMBER * NS_PER_DAY + seconds * SECOND;
}

static void at(int64_t seconds)
{
	f.now_ns = time_of(seconds);
}

static void register_node(void)
{
	struct node n = {
		.id = STR("node1"), .cpus = 8, .memory = 8LL << 30, .records = triton_records
	};

	REQUIRE_OK(fixture_run(&f, CMD_NODE_REGISTER, node_fields, &n, NULL, NULL), f.e);
}

static void start(struct str id)
{
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { id }), f.e);
	fixture_started(&f, id);
}

/* Returns a container that runs from the beginning of November. */
static struct str begin(void)
{
	struct container c;

	fixture_open(&f);
	f.operator_ = true;
	register_node();
	REQUIRE_OK(db_boot_id(f.db.boot_id, &f.e), f.e);
	REQUIRE_OK(db_ready(&f.db, &f.e), f.e);
	view = view_open(test_dir(), 1000, &f.e);
	REQUIRE(view);
	at(0);
	REQUIRE_OK(fixture_create(&f, "", &c), f.e);
	start(c.id);
	return c.id;
}

static struct bill bill_of(int64_t day)
{
	struct bill_query q = { STR("alice"), f.operator_, month_of(day), f.now_ns, STR_NONE };
	auto_view t = { 0 };
	struct bill b;

	REQUIRE_OK(view_begin(view, &t, &f.e), f.e);
	REQUIRE_OK(bill_read(&t, &f.a, &q, &b, &f.e), f.e);
	return b;
}

static int64_t minutes(int64_t day, const char *kind)
{
	struct bill b = bill_of(day);
	int64_t sum = 0;

	for (size_t i = 0; i < b.lines.n; i++)
		sum += str_is(b.lines.v[i].kind, kind) ? b.lines.v[i].minutes : 0;
	return sum;
}

static struct str november_as_json(void)
{
	struct bill b = bill_of(NOVEMBER);
	auto_buf text = BUF_INIT(1 << 16);

	json_encode(&text, bill_fields, &b);
	return arena_str(&f.a, buf_as_str(&text));
}

static int set_price(const char *from, const char *price)
{
	return RUN(&f, CMD_BILLING_PRICE, price_text,
	           { STR(PACKAGE_DEFAULT), str_of(from), str_of(price), STR_NONE });
}

static void set_node(const char *state)
{
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update,
	               { .id = STR("node1"), .state = str_of(state) }),
	           f.e);
}

static void close_november(void)
{
	REQUIRE_OK(RUN(&f, CMD_BILLING_CLOSE, billing_close, { DECEMBER }), f.e);
}

static void report(struct str id, struct node_report r)
{
	r.id = id;
	r.gen = fixture_container(&f, id).start_gen;
	REQUIRE_OK(fixture_run(&f, CMD_NODE_REPORT, node_report_fields, &r, NULL, NULL), f.e);
}

TEST(seventy_seconds_are_two_minutes_however_late_and_often_reported)
{
	struct str id = begin();

	at(70);
	CHECK_INT(minutes(NOVEMBER, "running"), 2);
	at(630);
	for (int i = 0; i < 2; i++)
		report(id, (struct node_report){ .exited = true, .finished.ns = time_of(70) });
	CHECK_INT(minutes(NOVEMBER, "running"), 2);
	CHECK_INT(minutes(NOVEMBER, "stopped"), 8);
}

TEST(random_runs_cost_what_a_count_of_seconds_says)
{
	struct str id = begin();
	int64_t now = 29 * DAY, paid_until = 0, want[2] = { 1, 0 };

	fixture_exited(&f, id, 0);
	for (int i = 0; i < 200; i++) {
		int64_t started = now + 2 + (int64_t)(test_rand() % 100);
		int64_t length = 1 + (int64_t)(test_rand() % (i % 40 == 20 ? 4 * DAY : 100));

		for (now = started; now < started + length; now++) {
			if (now < paid_until)
				continue;
			paid_until = now + 60;
			want[now >= 30 * DAY]++;
		}
		at(now + 1);
		REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { id }), f.e);
		report(id, (struct node_report){ .running = true,
		                                 .exited = true,
		                                 .started.ns = time_of(started),
		                                 .finished.ns = time_of(now) });
	}
	CHECK_INT(minutes(NOVEMBER, "running"), want[0]);
	CHECK_INT(minutes(DECEMBER, "running"), want[1]);
}

TEST(a_wrong_clock_on_the_node_changes_no_duration)
{
	struct str id = begin();

	fixture_exited(&f, id, 0);
	for (int64_t i = 1; i <= 2; i++) {
		int64_t on_node = i == 1 ? -900 * DAY : 900 * DAY;

		at(i * 1000);
		REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { id }), f.e);
		report(id, (struct node_report){ .running = true, .started.ns = time_of(on_node) });
		at(i * 1000 + 70);
		CHECK_INT(minutes(NOVEMBER, "running"), 1 + 2 * i);
		report(id, (struct node_report){ .exited = true,
		                                 .finished.ns = time_of(on_node + 70) });
		CHECK_INT(minutes(NOVEMBER, "running"), 1 + 2 * i);
	}
}

TEST(a_minute_belongs_to_the_package_in_which_it_began)
{
	struct str id = begin();
	struct bill b;

	at(70);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_UPDATE, container_update,
	               { .id = id, .host.memory = 2LL << 30 }),
	           f.e);
	at(290);
	b = bill_of(NOVEMBER);
	REQUIRE(b.lines.n == 2);
	CHECK_INT(b.lines.v[0].minutes, 2);
	CHECK_STR(b.lines.v[1].package, "t4-standard-2G");
	CHECK_INT(b.lines.v[1].minutes, 3);
}

TEST(a_closed_month_never_changes)
{
	struct str id = begin(), closed;

	at(33 * DAY - 1);
	REQUIRE_OK(set_price("2026-11-01", "0.026"), f.e);
	CHECK_STR(bill_of(NOVEMBER).total, "18.72");
	REQUIRE_OK(set_price("2026-11-30", "1"), f.e);
	CHECK_STR(bill_of(NOVEMBER).total, "42.10");
	close_november();
	CHECK(!bill_of(NOVEMBER).closed);
	at(33 * DAY);
	CHECK_ERR(set_price("2026-11-30", "2"), f.e, "closed month");
	close_november();
	CHECK(bill_of(NOVEMBER).closed);
	closed = november_as_json();

	at(10 * DAY); /* not even with a clock that was set back */
	CHECK_STR(november_as_json(), closed);
	CHECK_ERR(set_price("today", "2"), f.e, "closed month");
	REQUIRE_OK(RUN(&f, CMD_BILLING_CURRENCY, by_name, { STR("JPY") }), f.e);
	fixture_exited(&f, id, 0);
	start(id);
	at(900 * DAY);
	fixture_exited(&f, id, 0);
	CHECK_STR(november_as_json(), closed);
	CHECK_STR(bill_of(DECEMBER).total, "744");
	CHECK(fixture_count(&f, KEY_CHARGE) <= 6);
}

static void roll_up(int64_t seq)
{
	REQUIRE_OK(RUN(&f, CMD_USAGE_PUT, usage_put, { .seq = seq }), f.e);
}

static void lose_unheard_node(void)
{
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update,
	               { .id = STR("node1"), .state = STR("lost"), .unheard = true }),
	           f.e);
}

static void remove_by_force(struct str id)
{
	f.node = STR("node2");
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_REMOVE, container_remove, { .id = id, .force = true }),
	           f.e);
}

/* No leader is there to find the node lost until the power is back. */
TEST(an_outage_of_all_servers_is_not_billed)
{
	struct str id = begin();

	at(19 + 130);
	lose_unheard_node();
	CHECK_INT(minutes(NOVEMBER, "running"), 1);
	remove_by_force(id);
	set_node("up");
	CHECK_INT(minutes(NOVEMBER, "running"), 1);
}

static void register_after(int64_t last_usage_s)
{
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = STR("node1"),
	                 .records = triton_records,
	                 .last_usage.ns = time_of(last_usage_s) }),
	           f.e);
}

TEST(a_stopped_container_is_not_billed_while_its_node_is_off)
{
	fixture_exited(&f, begin(), 0);
	at(11 * 60 + 70);
	register_after(11 * 60); /* only the program was restarted */
	CHECK_INT(minutes(NOVEMBER, "stopped"), 11);
	at(DAY);
	register_after(21 * 60 + 30);
	CHECK_INT(minutes(NOVEMBER, "stopped"), 20);
	at(DAY + 5 * 60);
	roll_up(1);
	at(2 * DAY);
	lose_unheard_node();
	CHECK_INT(minutes(NOVEMBER, "stopped"), 25);
}

TEST(an_unheard_node_is_billed_up_to_its_last_report_also_in_a_closed_month)
{
	struct str id = begin();

	at(29 * DAY);
	roll_up(1);
	at(31 * DAY);
	lose_unheard_node();
	CHECK_INT(minutes(NOVEMBER, "running"), 29 * MINUTES_PER_DAY);
	at(34 * DAY - 1);
	close_november();
	set_node("up");
	fixture_exited(&f, id, 0);
	CHECK_INT(minutes(NOVEMBER, "running"), 29 * MINUTES_PER_DAY);
	CHECK_INT(minutes(DECEMBER, "running"), 4 * MINUTES_PER_DAY - 1);
}

TEST(a_month_that_closed_before_a_node_was_lost_stays_as_it_is)
{
	struct str before;

	begin();
	at(34 * DAY - 1);
	close_november();
	before = november_as_json();
	lose_unheard_node();
	CHECK(str_eq(november_as_json(), before));
}

TEST(a_lost_node_is_billed_when_it_is_back_but_not_for_closed_months)
{
	struct str id = begin();

	at(70);
	set_node("lost");
	at(590);
	CHECK_INT(minutes(NOVEMBER, "running"), 2);
	set_node("up");
	CHECK_INT(minutes(NOVEMBER, "running"), 10);
	set_node("lost");
	at(34 * DAY - 1);
	close_november();
	set_node("up");
	fixture_exited(&f, id, 0);
	CHECK_INT(minutes(NOVEMBER, "running"), 10);
	CHECK_INT(minutes(DECEMBER, "running"), 4 * MINUTES_PER_DAY - 1);
}

TEST(a_power_failure_is_not_billed)
{
	struct str id = begin();

	at(2 * DAY);
	report(id, (struct node_report){ .exited = true,
	                                 .unseen = true,
	                                 .finished.ns = f.now_ns,
	                                 .last_seen.ns = time_of(150) });
	CHECK_INT(minutes(NOVEMBER, "running"), 3);
	CHECK_INT(minutes(NOVEMBER, "stopped"), 0);
}

TEST(a_new_account_does_not_inherit_the_bill_of_its_login)
{
	struct str id = begin();

	REQUIRE_OK(RUN(&f, CMD_CONTAINER_REMOVE, container_remove, { .id = id, .force = true }),
	           f.e);
	report(id, (struct node_report){ .removed = true });
	CHECK_INT(fixture_count(&f, KEY_TALLY), 0);
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_RM, by_name, { STR("alice") }), f.e);
	CHECK_INT(minutes(NOVEMBER, "running"), 1);
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_PUT, account_put, { .account.login = STR("alice") }), f.e);
	f.operator_ = false;
	CHECK_INT(minutes(NOVEMBER, "running"), 0);
}

/* Like a container from before billing, it has no tally. */
TEST(an_ended_task_adds_nothing_to_an_open_bill)
{
	struct str id = begin();
	struct container c;
	struct txn t;

	fixture_exited(&f, id, 0);
	c = fixture_container(&f, id);
	c.task.retired = true;
	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put(&t, key_make(&f.a, KEY_CONTAINER, c.account, id), container_fields, &c,
	                   &f.e),
	           f.e);
	REQUIRE_OK(txn_del(&t, key_make(&f.a, KEY_TALLY, id), &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
	at(600);
	CHECK_INT(minutes(NOVEMBER, "stopped"), 0);
}

/* It has the logs of the door and of the backups. */
TEST(the_objects_of_the_built_in_account_are_in_no_bill)
{
	struct bill_query q = { .former_holders = true, .period = month_of(NOVEMBER) };
	auto_view t = { 0 };
	struct bill b;

	begin();
	for (const char *const *login = (const char *[]){ "alice", OPERATOR_ACCOUNT, NULL }; *login;
	     login++)
		fixture_put(&f, key_make(&f.a, KEY_STORED, str_of(*login)), object_usage_fields,
		            &(struct object_usage){ .bytes = 1 << 30, .since_s = NOVEMBER * DAY });
	q.now_ns = time_of(3600);
	REQUIRE_OK(view_begin(view, &t, &f.e), f.e);
	REQUIRE_OK(bill_read(&t, &f.a, &q, &b, &f.e), f.e);
	CHECK_INT(b.lines.n, 2);
	for (size_t i = 0; i < b.lines.n; i++)
		CHECK_STR(b.lines.v[i].account, "alice");
}
