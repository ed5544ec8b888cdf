#include "sched/scale.h"

#include "base/clock.h"
#include "unit/test.h"

#define IDLE (15 * NS_PER_MINUTE)

static int parse(const char *key, const char *value, struct scale_policy *p, struct err *e)
{
	struct pair label = { str_of(key), str_of(value) };

	return scale_policy_parse(&(struct pairs){ &label, 1 }, p, e);
}

TEST(labels_have_defaults_or_are_refused_by_name)
{
	struct scale_policy p;
	struct err e;

	REQUIRE_OK(parse("other", "1", &p, &e), e);
	CHECK_INT(p.max, 0);
	REQUIRE_OK(parse("triton.scale.max", "5", &p, &e), e);
	CHECK(p.min == 1 && p.max == 5 && p.idle_ns == IDLE && !p.requests);
	REQUIRE_OK(parse("triton.scale.min", "0", &p, &e), e);
	CHECK_INT(p.max, 1);
	CHECK_ERR(parse("triton.scale.max", "1001", &p, &e), e, "triton.scale.max: give a number");
	CHECK_ERR(parse("triton.scale.idle", "15", &p, &e), e, "such as 15m");
	CHECK_ERR(parse("triton.scale.idle", "5m", &p, &e), e, "triton.scale.max is missing");
	CHECK_ERR(parse("triton.scale.maximum", "5", &p, &e), e, "there are only");
}

TEST(it_sleeps_after_the_idle_time_unless_its_tasks_fail)
{
	struct service s = { .spec = { .replicas = 1, .scale = { 0, 4, 10, IDLE } } };
	const struct service_load none = { 0 };

	CHECK_INT(scale_plan(&s, none, 0, 1), 0);
	CHECK_INT(scale_plan(&s, none, 1, 5 * IDLE), 6 * IDLE);
	CHECK_INT(scale_plan(&s, none, 1, IDLE), 2 * IDLE); /* the clock was set back */
	CHECK_INT(s.spec.replicas, 1);
	scale_plan(&s, none, 1, 2 * IDLE);
	CHECK_INT(s.spec.replicas, 0);
	CHECK_INT(scale_plan(&s, none, 0, 2 * IDLE), 0);
	CHECK_INT(scale_plan(&s, (struct service_load){ .active = true }, 0, 3 * IDLE), 0);
	CHECK_INT(s.spec.replicas, 1);
}

TEST(it_grows_only_while_all_its_tasks_serve)
{
	struct service s = { .spec = { .replicas = 2, .scale = { 1, 9, 10, IDLE } } };
	const struct service_load high = { .percent = 450, .active = true };

	scale_plan(&s, high, 1, 1);
	CHECK_INT(s.spec.replicas, 2);
	scale_plan(&s, high, 2, 2);
	CHECK_INT(s.spec.replicas, 5);
}

TEST(it_stays_in_its_range_grows_at_once_and_shrinks_slowly)
{
	for (int run = 0; run < 300; run++) {
		int64_t min = (int64_t)(test_rand() % 4),
			max = min + 1 + (int64_t)(test_rand() % 30);
		struct service s = { .spec = { .replicas = max, .scale = { min, max, 10, IDLE } } };
		int64_t now = 1, changed = now;

		for (int step = 0; step < 200; step++) {
			struct service_load load = { .active = test_rand() % 4 != 0 };
			int64_t was = s.spec.replicas, due, n;

			load.percent = load.active ? (int64_t)(test_rand() % (10 << run % 9)) : 0;
			due = scale_plan(&s, load, was, now);
			n = s.spec.replicas;
			REQUIRE(n >= min && n <= max && (n || !load.active) &&
			        (!due || due >= now));
			REQUIRE(n == max || !was || load.percent <= 110 * n);
			REQUIRE(n >= was || !n ||
			        (now - changed >= IDLE / 3 && n >= was - 1 - was / 4));
			changed = n != was ? now : changed;
			now += (int64_t)(test_rand() % (IDLE / 4));
		}
	}
}
