/* Totals of usage: counted once, hours become days, days end. */
#define containers api_containers                     /* the store has a struct of that name too */
#include "admin/admin.h"
#undef containers
#include "codec/rec.h"
#include "unit/store/fixture.h"

#include <errno.h>

#define S    INT64_C(1000000000)
#define NOON (INT64_C(1795867200) * S)                /* 2026-11-28T12:00:00Z */

static struct fixture f;

static void open_node(void)
{
	fixture_open(&f);
	f.now_ns = NOON;
	f.from_node = true;
	f.node = STR("node1");
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node, { .id = f.node, .name = STR("n1"), .cpus = 8, .memory = 1 << 30, .records = triton_records }), f.e);
}

static int put_rows(int64_t seq, size_t n, const char *hour, const char *account)
{
	struct usage_row v[3] = { { .hour = str_of(hour), .account = str_of(account), .part = { STR("t4-standard-1G"), 60000, 1024 * 60000, 5000, 10, 20 } } };

	v[1] = v[2] = v[0];
	v[1].part.package = STR("t4-standard-2G");
	return RUN(&f, CMD_USAGE_PUT, usage_put, { seq, { v, n } });
}

static struct usage_total total(const char *key)
{
	struct usage_total t = { 0 };

	fixture_get(&f, str_of(key), usage_total_fields, &t);
	return t;
}

TEST(a_roll_up_is_counted_once)
{
	struct usage_total t;

	open_node();
	REQUIRE_OK(put_rows(1, 3, "2026-11-28T11", "alice"), f.e);
	REQUIRE_OK(put_rows(1, 3, "2026-11-28T11", "alice"), f.e);   /* its answer was lost */
	t = total("Y/2026-11-28T11/alice");
	REQUIRE(t.parts.n == 2);
	CHECK(str_is(t.parts.v[0].package, "t4-standard-1G"));
	CHECK_INT(t.parts.v[0].ms, 120000);
	CHECK_INT(t.parts.v[1].ms, 60000);
	REQUIRE_OK(put_rows(2, 1, "2026-11-28T11", "alice"), f.e);
	t = total("Y/2026-11-28T11/alice");
	CHECK_INT(t.parts.v[0].ms, 180000);
	CHECK_INT(t.parts.v[0].cpu_us, 15000);
	CHECK_INT(t.parts.v[0].received, 30);
	f.node = STR("node2");                        /* numbers are each node's own */
	CHECK(put_rows(1, 1, "2026-11-28T11", "alice") && f.e.code == EPERM);
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node, { .id = f.node, .name = STR("n2"), .cpus = 8, .memory = 1 << 30, .records = triton_records }), f.e);
	REQUIRE_OK(put_rows(1, 1, "2026-11-28T11", "alice"), f.e);
	CHECK_INT(total("Y/2026-11-28T11/alice").parts.v[0].ms, 240000);
	fixture_close(&f);
}

TEST(nonsense_is_refused_and_a_wrong_clock_loses_nothing)
{
	open_node();
	CHECK(put_rows(0, 1, "2026-11-28T11", "alice") && f.e.code == EINVAL);
	CHECK(put_rows(1, 1, "2026-11-28T11", "../alice") && f.e.code == EINVAL);
	CHECK_INT((int64_t)fixture_count(&f, "U/"), 0);
	REQUIRE_OK(put_rows(1, 1, "1970-01-01T00", "alice"), f.e);
	REQUIRE_OK(put_rows(2, 1, "2099-01-01T00", "alice"), f.e);
	REQUIRE_OK(put_rows(3, 1, "yesterday", "alice"), f.e);
	CHECK_INT(total("Y/2026-11-28T12/alice").parts.v[0].ms, 180000);
	fixture_close(&f);
}

TEST(hours_become_days_and_days_end)
{
	open_node();
	REQUIRE_OK(put_rows(1, 1, "2026-11-28T11", "alice"), f.e);
	REQUIRE_OK(put_rows(2, 2, "2026-11-28T12", "alice"), f.e);
	REQUIRE_OK(put_rows(3, 1, "2026-11-28T12", "bob"), f.e);
	f.now_ns = NOON + 73 * 3600 * S;
	REQUIRE_OK(put_rows(4, 1, "2026-12-01T13", "bob"), f.e);
	CHECK_INT((int64_t)fixture_count(&f, "Y/"), 1);
	CHECK_INT((int64_t)fixture_count(&f, "y/"), 2);
	CHECK_INT(total("y/2026-11-28/alice").parts.v[0].ms, 120000);
	CHECK_INT(total("y/2026-11-28/alice").parts.v[1].ms, 60000);
	REQUIRE_OK(put_rows(5, 1, "2026-11-28T10", "alice"), f.e);   /* of a node that nobody heard for days */
	CHECK_INT(total("y/2026-11-28/alice").parts.v[0].ms, 180000);
	f.now_ns = NOON + INT64_C(401) * 86400 * S;
	REQUIRE_OK(put_rows(6, 1, "2028-01-03T12", "bob"), f.e);
	f.now_ns += 73 * 3600 * S;
	REQUIRE_OK(put_rows(7, 1, "2028-01-06T13", "bob"), f.e);
	CHECK(!fixture_has(&f, STR("y/2026-11-28/alice")) && !fixture_has(&f, STR("y/2026-11-28/bob")));
	fixture_close(&f);
}

/* A leader whose clock is ten years ahead for some minutes. */
TEST(a_clock_that_jumps_ends_no_days)
{
	open_node();
	REQUIRE_OK(put_rows(1, 1, "2026-11-28T11", "alice"), f.e);
	f.now_ns = NOON + 73 * 3600 * S;
	REQUIRE_OK(put_rows(2, 1, "2026-12-01T13", "alice"), f.e);
	f.now_ns = NOON + 3650 * INT64_C(86400) * S;
	REQUIRE_OK(put_rows(3, 1, "2026-12-01T13", "alice"), f.e);
	REQUIRE_OK(put_rows(4, 1, "2026-12-01T13", "alice"), f.e);
	CHECK(fixture_has(&f, STR("y/2026-11-28/alice")) && fixture_has(&f, STR("y/2026-12-01/alice")));
	fixture_close(&f);
}

TEST(an_account_and_day_take_a_few_hundred_bytes)
{
	struct usage_part v[3] = { { STR("t4-standard-128M"), 86400000LL * 100, 86400000LL * 100 * 128, 86400000000LL, 1LL << 40, 1LL << 40 } };
	struct usage_total t = { .parts = { v, 3 } };
	auto_buf b = BUF_INIT(4096);

	v[1] = v[2] = v[0];
	rec_encode(&b, usage_total_fields, &t);
	CHECK(b.n < 300);
}

static struct api api;

static int64_t seconds_of(const char *account)
{
	struct listener listener = { .ctx = &api };
	struct req r = { .listener = &listener };
	struct usage_answer u;
	int64_t sum = 0;

	pairs_add(&r.arena, &r.query, STR("to"), STR("2026-12-01"));
	REQUIRE_OK(usage_read(&r, str_of(account), 0, &u, &f.e), f.e);
	for (size_t i = 0; i < u.totals.n; i++)
		sum += u.totals.v[i].container_seconds;
	arena_release(&r.arena);
	return sum;
}

static void account_add(const char *login, bool usage_by_id)
{
	struct account a = { .login = str_of(login), .id = STR("00000000-0000-4000-8000-000000000001"), .created = { NOON }, .usage_by_id = usage_by_id };
	struct txn t;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put(&t, key_make(&f.a, KEY_ACCOUNT, a.login), account_fields, &a, &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
}

TEST(totals_of_earlier_releases_count_for_the_account_that_had_the_login_then)
{
	open_node();
	REQUIRE_OK(db_boot_id(f.db.boot_id, &f.e) ?: db_ready(&f.db, &f.e), f.e);
	REQUIRE(api.view = view_open(test_dir(), 1000, &f.e));
	REQUIRE_OK(put_rows(1, 1, "2026-11-28T11", "bob"), f.e);
	REQUIRE_OK(put_rows(2, 1, "2026-11-28T12", "bob"), f.e);
	CHECK_INT(seconds_of("bob"), 120);            /* it is removed */
	account_add("bob", false);                    /* by an earlier release */
	CHECK_INT(seconds_of("bob"), 60);
	CHECK_INT(seconds_of("00000000-0000-4000-8000-000000000001"), 60);
	account_add("bob", true);
	CHECK_INT(seconds_of("bob"), 0);
	CHECK_INT(seconds_of(""), 120);
	view_close(api.view);
	fixture_close(&f);
}
