#include "model/volume/volume_default.h"

#include "base/find.h"
#include "model/volume/volume_copy.h"
#include "unit/test.h"

#include <stdlib.h>

#define MIB      (INT64_C(1) << 20)
#define TURN_NS  (5 * NS_PER_MINUTE)
#define KEPT_MAX 64

/* Each snapshot has a pack that all share, and one of its own. */
struct history {
	struct arena a;
	struct volume_snapshot kept[KEPT_MAX];
	struct blob_parts parts[KEPT_MAX];
	size_t n;
	int64_t now_ns;
};

static void take(struct history *h, int64_t shared, int64_t own)
{
	struct str name = arena_printf(&h->a, "%lld", (long long)h->now_ns);
	struct volume_snapshots all = { h->kept, h->n + 1 }, expired;
	auto_arena scratch = ARENA_INIT;

	REQUIRE(h->n < KEPT_MAX);
	h->now_ns += TURN_NS;
	h->kept[h->n] =
		(struct volume_snapshot){ .name = name, .order = h->now_ns, .size = shared + own };
	h->parts[h->n] = (struct blob_parts){ 0 };
	ARENA_APPEND(&h->a, &h->parts[h->n], (struct blob_part){ .id = name, .size = own });
	if (shared)
		ARENA_APPEND(&h->a, &h->parts[h->n],
		             (struct blob_part){ .id = STR("base"), .size = shared });
	expired = default_snapshots_expired(&scratch, &all, h->parts, h->now_ns);
	REQUIRE(!FIND_BY(&expired, name, name));
	h->n = 0;
	for (size_t i = 0; i < all.n; i++)
		if (!FIND_BY(&expired, name, all.v[i].name)) {
			h->parts[h->n] = h->parts[i];
			h->kept[h->n++] = all.v[i];
		}
}

TEST(default_snapshots_with_small_changes_reach_back_a_week)
{
	struct history h = { 0 };

	while (h.now_ns < 10 * NS_PER_DAY)
		take(&h, 100 * MIB, MIB);
	CHECK_INT((h.now_ns - h.kept[0].order) / NS_PER_DAY, 7);
	CHECK(h.n <= 12 + 25 + 8);
	arena_release(&h.a);
}

TEST(default_snapshots_take_at_most_twice_the_size)
{
	for (unsigned seed = 1; seed <= 10; seed++) {
		struct history h = { 0 };
		unsigned state = seed;

		for (int turn = 0; turn < 300; turn++) {
			int64_t stored = 100 * MIB, largest = 0;

			take(&h, 100 * MIB, (unsigned)rand_r(&state) % (seed * seed * 2) * MIB);
			for (size_t i = 0; i < h.n; i++) {
				stored += h.parts[i].v->size;
				largest = h.kept[i].size > largest ? h.kept[i].size : largest;
			}
			REQUIRE(stored <= 2 * largest);
		}
		arena_release(&h.a);
	}
}

TEST(default_snapshots_outlive_the_deletion_of_all_files)
{
	struct history h = { 0 };

	take(&h, 100 * MIB, MIB);
	h.now_ns += 30 * NS_PER_DAY;
	take(&h, 0, 100);
	CHECK_INT(h.n, 2);
	arena_release(&h.a);
}

TEST(default_snapshots_stretch_their_interval_by_their_pause)
{
	const struct volume v = { .created.ns = NS_PER_DAY };
	const int64_t now_ns = 2 * NS_PER_DAY;
	struct default_turn last = { 0 };

	CHECK_INT(default_turn_due(&last, &v, TURN_NS, NS_PER_DAY),
	          NS_PER_DAY + 10 * NS_PER_SECOND);
	last.ended.ns = now_ns;
	last.rest_ns = default_turn_rest(60000, 100, false);
	CHECK_INT(default_turn_due(&last, &v, TURN_NS, now_ns), now_ns + TURN_NS);
	last.rest_ns = default_turn_rest(60000, 3600, false);
	CHECK_INT(default_turn_due(&last, &v, TURN_NS, now_ns), now_ns + 10 * NS_PER_MINUTE);
	last.error = STR("it has failed");
	last.rest_ns = default_turn_rest(14 * 60000, 4800, true);
	CHECK_INT(default_turn_due(&last, &v, TURN_NS, now_ns), now_ns + NS_PER_HOUR);
	CHECK_INT(default_turn_backoff(&last, TURN_NS), TURN_NS);
	last.rest_ns = default_turn_backoff(&(struct default_turn){ 0 }, TURN_NS);
	CHECK_INT(default_turn_due(&last, &v, TURN_NS, now_ns), now_ns + 10 * NS_PER_SECOND);
	CHECK_INT(default_turn_backoff(&last, TURN_NS), 20 * NS_PER_SECOND);
	CHECK_INT(default_turn_due(&last, &v, TURN_NS, NS_PER_DAY), NS_PER_DAY);
}

TEST(a_default_snapshot_may_pause_for_long_once_an_hour_if_nothing_else_works)
{
	const struct volume v = { .created.ns = NS_PER_DAY };
	struct default_turn last = { .error = STR("it would pause for too long") };

	CHECK(!default_turn_is_overdue(&last, &v, NS_PER_DAY + 59 * NS_PER_MINUTE));
	CHECK(default_turn_is_overdue(&last, &v, NS_PER_DAY + NS_PER_HOUR));
	last.current.ns = 2 * NS_PER_DAY;
	CHECK(!default_turn_is_overdue(&last, &v, 2 * NS_PER_DAY + 59 * NS_PER_MINUTE));
	CHECK(default_turn_is_overdue(&last, &v, 2 * NS_PER_DAY + NS_PER_HOUR));
	last.error = STR_NONE;
	CHECK(!default_turn_is_overdue(&last, &v, 3 * NS_PER_DAY));
	CHECK_INT(default_turn_rest(60000, 30000, true), NS_PER_HOUR);
}

TEST(a_slow_default_snapshot_keeps_the_interval_but_rests_for_half_of_it)
{
	const struct volume v = { 0 };
	struct default_turn last = { .current.ns = NS_PER_DAY };

	last.ended.ns = last.current.ns + TURN_NS / 3;
	CHECK_INT(default_turn_due(&last, &v, TURN_NS, last.ended.ns), last.current.ns + TURN_NS);
	last.ended.ns = last.current.ns + 2 * TURN_NS;
	CHECK_INT(default_turn_due(&last, &v, TURN_NS, last.ended.ns), last.ended.ns + TURN_NS / 2);
	last.ended.ns = last.current.ns - NS_PER_HOUR; /* the time was set back meanwhile */
	CHECK_INT(default_turn_due(&last, &v, TURN_NS, last.ended.ns), last.ended.ns + TURN_NS);
}

TEST(the_loss_of_a_volume_is_rounded_up)
{
	const struct volume_copy snapshot = { .kind = VOLUME_COPY_SNAPSHOT }, none = { 0 };
	auto_arena a = ARENA_INIT;

	CHECK_STR(volume_copy_loss(&a, &snapshot, 181 * NS_PER_SECOND), STR("4 minutes"));
	CHECK_STR(volume_copy_loss(&a, &snapshot, -NS_PER_HOUR), STR("1 second"));
	CHECK_STR(volume_copy_loss(&a, &snapshot, 49 * NS_PER_HOUR), STR("3 days"));
	CHECK_STR(volume_copy_loss(&a, &none, 0), STR("everything"));
}
