#include "store/event_trim.h"
#include "unit/store/fixture.h"

#define LARGE (16 << 10)

static struct fixture f;
static int64_t leeway;

static void begin(int64_t records)
{
	struct cluster dc = { 0 };

	fixture_open(&f);
	fixture_get(&f, STR(KEY_CLUSTER), cluster_fields, &dc);
	dc.records = records;
	fixture_put(&f, STR(KEY_CLUSTER), cluster_fields, &dc);
}

/* Returns its revision. */
static int64_t batch(const char *account, int events, size_t bytes)
{
	static char text[LARGE];
	auto_arena a = ARENA_INIT;
	int64_t event_n = 0;
	struct txn t;
	struct command_env env = { .t = &t, .a = &a, .account = str_of(account), .revision = ++f.revision, .now_ns = f.now_ns += 1000000, .event_n = &event_n };

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	for (int i = 0; i < events; i++)
		REQUIRE_OK(event_add(&env, "image", "tag", STR("sha256:x"), str_make(text, bytes), NULL, &f.e), f.e);
	REQUIRE_OK(event_trim(&env, &leeway, &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)f.revision, 1, &f.e), f.e);
	return f.revision;
}

static size_t left_of(int64_t revision)
{
	return fixture_count(&f, arena_printf(&f.a, "e/%020lld/", (long long)revision).p);
}

static int64_t bytes_held(void)
{
	struct txn t;
	int64_t bytes;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	bytes = txn_held(&t, STR(""));
	txn_abort(&t);
	return bytes;
}

/* However many come with each change, as many go. */
TEST(old_events_go_as_fast_as_new_ones_come)
{
	begin(RECORDS_0_9);
	for (int i = 1; i <= 40; i++) {
		f.now_ns += EVENT_KEEP_NS / 5;
		batch("alice", 600, 0);
	}
	CHECK(fixture_count(&f, "e/") <= 6 * 600);
	fixture_close(&f);
}

TEST(many_small_events_remove_only_their_own_accounts)
{
	int64_t anns;

	begin(RECORDS_0_9);
	anns = batch("ann", 100, 0);
	for (int i = 0; i < 100; i++)
		batch("bob", 400, 0);
	CHECK_INT(left_of(anns), 100);
	CHECK(fixture_count(&f, "e/") > EVENT_ACCOUNT_BYTES / EVENT_WEIGHT_MIN);
	CHECK(fixture_count(&f, "e/") < 200 + (EVENT_ACCOUNT_BYTES + EVENT_LEEWAY) / EVENT_WEIGHT_MIN);
	fixture_close(&f);
}

TEST(however_many_churn_an_account_within_an_equal_share_loses_no_event)
{
	int churners = 5 + (int)(test_rand() % 20);
	int64_t anns[20], last = 0;

	begin(RECORDS_0_9);
	for (size_t i = 0; i < 20; i++) {
		anns[i] = batch("ann", 5, test_rand() % LARGE);
		for (int k = 0; k < 20; k++)
			last = batch(arena_printf(&f.a, "n%d", (int)(test_rand() % churners)).p, 25, LARGE - test_rand() % 1000);
		CHECK(bytes_held() <= EVENT_BYTES + EVENT_ACCOUNT_BYTES + EVENT_LEEWAY);
		for (int k = 0; k < 20; k++)          /* a stream may not have sent these yet */
			CHECK_INT(left_of(last - k), 25);
	}
	for (size_t i = 0; i < 20; i++)
		CHECK_INT(left_of(anns[i]), 5);
	fixture_close(&f);
}

TEST(events_have_no_gaps_while_a_node_would_not_notice_them)
{
	int64_t anns;

	begin(RECORDS_0_8);
	anns = batch("ann", 1, 0);
	for (int i = 0; i < 15; i++)
		batch("bob", 100, LARGE);
	CHECK_INT(left_of(anns), 0);
	CHECK(!fixture_has(&f, STR(KEY_EVENT_GAP)));
	fixture_close(&f);
}
