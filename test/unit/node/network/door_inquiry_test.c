#include "node/network/door_inquiry.h"

#include "unit/test.h"

static struct certificate issued(const char *name)
{
	return (struct certificate){ .name = str_of(name), .chain = STR("chain") };
}

static struct str round_names(struct arena *a, struct inquiry_round *round,
                              const struct routes *routes, int64_t now_ms)
{
	struct acme_inquiry inquiry;
	struct account_routes ann = { .routes = *routes };
	struct door_routes kept = { .common = *routes };
	struct strs names = { 0 };

	map_put(&kept.accounts, STR("ann"), &ann);
	while (names.n < 99 && inquiry_next(round, &kept, now_ms, &inquiry))
		strs_add(a, &names, inquiry.name);
	map_release(&kept.accounts);
	return strs_join(a, &names, ' ');
}

TEST(a_round_asks_once_about_each_certificate_in_use)
{
	const struct door_backend running = { .container = STR("c"), .ip = STR("10.0.0.2") };
	const struct door_backend *backend = &running;
	struct route all[] = {
		{ .certificate = issued("b.test") },
		{ .certificate = issued("b.test") }, /* another path */
		{ .certificate = issued("*.w.test"), .wildcard = issued("*.w.test") },
		{ .certificate = issued("own.test"), .secret = STR("tls") },
		{ .certificate = { .name = STR("new.test") } },
		{ .certificate = { STR("failing.test"), STR("chain"), .attempts = 1 } },
		{ .certificate = issued("a.test") },
	};
	struct routes routes = { .door = { .enabled = true, .acme = STR(ACME_DEFAULT) },
		                 .of_api = issued("api.test"),
		                 .v = all,
		                 .n = sizeof all / sizeof *all };
	struct inquiry_round round = { 0 };
	auto_arena a = ARENA_INIT;

	for (size_t i = 0; i < routes.n; i++) {
		all[i].served = true;
		all[i].backends.v = &backend;
		all[i].backends.n = 1;
	}
	CHECK_STR(round_names(&a, &round, &routes, 1), "*.w.test a.test api.test b.test");
	CHECK_STR(round_names(&a, &round, &routes, INQUIRY_PAUSE_MS), "");
	all[6].served = false;
	CHECK_STR(round_names(&a, &round, &routes, 1 + INQUIRY_PAUSE_MS),
	          "*.w.test api.test b.test");
	routes.door.acme = STR_NONE;
	CHECK_STR(round_names(&a, &round, &routes, 3 * INQUIRY_PAUSE_MS), "");
}

TEST(a_name_is_checked_between_its_failed_orders_until_it_has_passed)
{
	struct door_routes routes = { .common.door = { .enabled = true,
		                                       .acme = STR(ACME_DEFAULT) } };
	struct certificate *cert = &routes.common.of_api;
	struct inquiry_round round = { 0 };
	struct str name;

	*cert = (struct certificate){ STR("api.test"), .attempts = 1, .ordered_by = STR("n1") };
	CHECK(!self_check_next(&round, &routes, 1, &name));
	cert->ordered_by = STR_NONE;
	CHECK(self_check_next(&round, &routes, 1, &name) && str_is(name, "api.test"));
	CHECK(!self_check_next(&round, &routes, 1, &name));
	CHECK(!self_check_next(&round, &routes, SELF_CHECK_PAUSE_MS, &name));
	cert->reached = true;
	CHECK(!self_check_next(&round, &routes, 1 + SELF_CHECK_PAUSE_MS, &name));
	cert->reached = false;
	CHECK(self_check_next(&round, &routes, 1 + SELF_CHECK_PAUSE_MS, &name));
}
