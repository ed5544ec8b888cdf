#include "unit/test.h"

#include "base/clock.h"
#include "model/volume/volume_snapshot.h"

#include <sys/param.h>

TEST(schedules_parse_or_are_refused)
{
	static const struct {
		const char *snapshot, *keep;
		int64_t seconds, kept; /* 0: refused */
	} cases[] = {
		{ "1h", NULL, 3600, 24 },    { "1h30m,keep=3", NULL, 5400, 3 },
		{ "7d", "4", 604800, 4 },    { "", NULL, 0, 0 },
		{ "0d", NULL, 0, 0 },        { "-1h", NULL, 0, 0 },
		{ "367d", NULL, 0, 0 },      { "1h,", NULL, 0, 0 },
		{ "1h,keep=0", NULL, 0, 0 }, { "1h,keep=2", "2", 0, 0 },
		{ "1h", "1001", 0, 0 },      { "99999999999999999999h", NULL, 0, 0 },
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct pair options[] = { { STR("snapshot"), str_of(cases[i].snapshot) },
			                  { STR("keep"), str_of(cases[i].keep) } };
		struct snapshot_schedule s;
		struct err e;

		if (snapshot_schedule_parse(&(struct pairs){ options, cases[i].keep ? 2 : 1 }, &s,
		                            &e))
			s = (struct snapshot_schedule){ 0 };
		CHECK_INT(s.interval_ns / 1000000000, cases[i].seconds);
		CHECK_INT(s.keep, cases[i].kept);
	}
}

TEST(hourly_and_daily_may_follow_the_interval_or_stand_alone)
{
	static const struct {
		const char *snapshot, *daily, *text; /* no text: refused */
	} cases[] = {
		{ "5m,keep-daily=7,keep=3", NULL, "snapshot=5m keep=3 keep-daily=7 failover=off" },
		{ "5m,keep-hourly=2", "7",
		  "snapshot=5m keep=24 keep-hourly=2 keep-daily=7 failover=off" },
		{ "5m", "off", "snapshot=5m keep=24 failover=off" },
		{ "5m,keep-daily=7", "7", NULL },
		{ "5m,keep-daily=1,keep-daily=2", NULL, NULL },
		{ "5m,keep-weekly=1", NULL, NULL },
		{ "5m", "0", NULL },
		{ "5m", "1001", NULL },
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct pair given[] = { { STR("snapshot"), str_of(cases[i].snapshot) },
			                { STR("keep-daily"), str_of(cases[i].daily) } };
		struct pairs options = { given, cases[i].daily ? 2 : 1 };
		struct snapshot_schedule s;
		auto_arena a = ARENA_INIT;
		struct err e;

		CHECK_INT(snapshot_schedule_parse(&options, &s, &e), cases[i].text ? 0 : -1);
		if (cases[i].text)
			CHECK_STR(snapshot_schedule_text(&a, &options), cases[i].text);
	}
}

/* Takes a snapshot, and deletes those that have expired. */
static void take(struct arena *a, const struct snapshot_schedule *s, struct volume_snapshots *all,
                 int64_t now_ns)
{
	struct volume_snapshots expired;
	size_t kept = 0;

	all->v[all->n++] = (struct volume_snapshot){ .order = now_ns };
	expired = snapshots_expired(a, s, all);
	for (size_t i = 0; i < all->n; i++) {
		if (expired.n && expired.v[expired.n - 1].order == all->v[i].order)
			expired.n--;
		else
			all->v[kept++] = all->v[i];
	}
	all->n = kept;
}

static bool has_one_between(const struct volume_snapshots *all, int64_t from_ns, int64_t to_ns)
{
	for (size_t i = 0; i < all->n; i++)
		if (all->v[i].order >= from_ns && all->v[i].order < to_ns)
			return true;
	return false;
}

TEST(a_schedule_reaches_back_as_far_as_it_says_with_few_snapshots)
{
	for (int64_t seed = 1; seed <= 12; seed++) {
		const struct snapshot_schedule s = { .interval_ns = (seed * 4 + 3) * NS_PER_MINUTE,
			                             .keep = seed % 5 + 1,
			                             .hourly = seed * 2,
			                             .daily = seed % 7 + 1 };
		int64_t now_ns = 20000 * NS_PER_DAY + seed * 7919 * NS_PER_SECOND;
		auto_arena a = ARENA_INIT;
		struct volume_snapshots all = { arena_new_n(&a, struct volume_snapshot, 64), 0 };

		for (int64_t end_ns = now_ns + 10 * NS_PER_DAY; now_ns < end_ns;) {
			take(&a, &s, &all, now_ns += s.interval_ns);
			REQUIRE((int64_t)all.n <= s.keep + s.hourly + s.daily + 2);
		}
		for (int64_t i = 0; i < s.keep; i++)
			CHECK(all.v[all.n - 1 - (size_t)i].order == now_ns - i * s.interval_ns);
		for (int64_t i = 0, hour = now_ns / NS_PER_HOUR; i <= s.hourly; i++, hour--)
			CHECK(has_one_between(&all, hour * NS_PER_HOUR, (hour + 1) * NS_PER_HOUR));
		for (int64_t i = 0, day = now_ns / NS_PER_DAY; i <= s.daily; i++, day--)
			CHECK(has_one_between(&all, day * NS_PER_DAY, (day + 1) * NS_PER_DAY));
		take(&a, &s, &all, now_ns + 100 * NS_PER_DAY);
		CHECK((int64_t)all.n > MAX(s.daily, s.hourly)); /* an outage costs none */
	}
}

TEST(a_failed_audit_doubts_what_its_node_has_tracked_since_the_last_that_passed)
{
	struct volume_snapshot taken[] = {
		{ .name = STR("checked"), .tracker = STR("n"), .by_default = true },
		{ .name = STR("own"), .tracker = STR("n") },
		{ .name = STR("audit"), .tracker = STR("n"), .by_default = true, .audited = true },
		{ .name = STR("whole"), .by_default = true },
		{ .name = STR("elsewhere"), .tracker = STR("m"), .audited = true },
		{ .name = STR("last"), .tracker = STR("n"), .by_default = true },
	};
	const struct volume_snapshots all = { taken, sizeof taken / sizeof *taken };
	auto_arena a = ARENA_INIT;
	struct volume_snapshots doubted = snapshots_in_doubt(&a, &all, STR("n"));

	REQUIRE(doubted.n == 3);
	CHECK(str_is(doubted.v[0].name, "own") && str_is(doubted.v[1].name, "audit") &&
	      str_is(doubted.v[2].name, "last"));
	taken[1].suspect = taken[2].suspect = true; /* the marking was interrupted */
	doubted = snapshots_in_doubt(&a, &all, STR("n"));
	CHECK(doubted.n == 1 && str_is(doubted.v[0].name, "last"));
	taken[1].suspect = taken[2].suspect = false;
	taken[1].blob = STR("0123456789aa"); /* the audit has built on it */
	taken[2].blob = STR("0123456789bb");
	doubted = snapshots_in_doubt(&a, &all, STR("n"));
	CHECK(doubted.n == 2 && str_is(doubted.v[0].name, "audit"));
}

/* Whatever its own schedule would have kept, one of the frequent snapshots is as old. */
TEST(a_projects_failover_takes_frequent_snapshots_and_keeps_the_history)
{
	static const struct {
		const char *own;
		int64_t reach_minutes, most;
	} cases[] = { { NULL, 300, 3 + 12 + 6 }, { "15m,keep=8", 105, 3 + 8 }, { "off", 0, 3 } };

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct pair options[] = { { STR(OPTION_PROJECT_FAILOVER), STR("on") },
			                  { STR("snapshot"), str_of(cases[i].own) } };
		struct volume_snapshots all = { 0 };
		auto_arena a = ARENA_INIT;
		struct snapshot_schedule s;
		int64_t now_ns = 0;
		struct err e;

		REQUIRE_OK(snapshot_schedule_effective(
				   &(struct pairs){ options, cases[i].own ? 2 : 1 }, &s, &e),
		           e);
		CHECK(s.failover && s.interval_ns == PROJECT_FAILOVER_SECONDS * NS_PER_SECOND);
		while (now_ns < 301 * NS_PER_MINUTE) {
			auto_arena scratch = ARENA_INIT;
			struct volume_snapshots expired;
			size_t kept = 0;

			now_ns += s.interval_ns + (int64_t)(test_rand() % NS_PER_SECOND);
			ARENA_APPEND(&a, &all, (struct volume_snapshot){ .order = now_ns });
			expired = snapshots_expired(&scratch, &s, &all);
			for (size_t k = 0; k < all.n; k++)
				if (expired.n && expired.v[expired.n - 1].order == all.v[k].order)
					expired.n--;
				else
					all.v[kept++] = all.v[k];
			all.n = kept;
			REQUIRE(all.v[kept - 1].order == now_ns && (int64_t)kept <= cases[i].most);
		}
		CHECK(now_ns - all.v[0].order >= cases[i].reach_minutes * NS_PER_MINUTE);
	}
}
