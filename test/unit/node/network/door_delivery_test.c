#include "node/network/door_delivery.h"

#include "base/map_values.h"
#include "codec/rec.h"
#include "unit/test.h"

static char secret[DOOR_SECRET_MAX];

static void largest_secrets(void *ctx, size_t index, struct door_site *site)
{
	(void)index;
	site->pem = str_make(secret, sizeof secret);
	for (int i = 1; i < PLAN_SITE_SECRETS; i++)
		pairs_add(ctx, &site->users_files, STR("users"), site->pem);
}

static void account_add(struct arena *a, struct door_sites *all, const char *login, size_t hosts,
                        size_t allow_bytes)
{
	for (size_t i = 0; i < hosts; i++)
		ARENA_APPEND(a, all,
		             (struct door_site){
				     .host = arena_printf(a, "%03zu.%s.test", i, login),
				     .account = str_of(login),
				     .options.allow = arena_printf(a, "%*s", (int)allow_bytes, ""),
				     .version = STR("1") });
}

/* Makes one plan, which must fit into a message beside an order. */
static struct door_plan plan_next(struct delivery *d, struct arena *a, struct door_sites sites,
                                  struct str *left_out)
{
	struct delivery_wants wants = { .open = largest_secrets, a };
	auto_buf body = BUF_INIT(SIZE_MAX);
	struct delivery_outcome outcome;
	struct door_plan plan = { 0 };

	for (size_t i = 0; i < sites.n; i++)
		if (!delivery_is_settled(d, sites.v[i].account))
			ARENA_APPEND(a, &wants.sites, sites.v[i]);
	outcome = delivery_plan(d, a, &wants, &plan);
	rec_encode(&body, door_plan_fields, &plan);
	REQUIRE(body.n <= outcome.bytes + 16 && outcome.bytes <= IPC_BODY_MAX - PLAN_ORDER_BYTES);
	if (left_out)
		*left_out = outcome.left_out;
	delivery_confirm(d);
	return plan;
}

static bool brings_secrets(const struct door_plan *plan, const char *login)
{
	for (size_t i = 0; i < plan->sites.n; i++)
		if (str_is(plan->sites.v[i].account, login) && plan->sites.v[i].pem.n)
			return true;
	return false;
}

TEST(an_account_at_its_limits_does_not_hold_up_the_change_of_another)
{
	struct delivery d = { .takes_changes = true };
	struct door_sites sites = { 0 };
	auto_arena a = ARENA_INIT;
	struct door_plan plan;

	account_add(&a, &sites, "ann", DOOR_NAMES_PER_ACCOUNT, DOOR_ALLOW_MAX);
	account_add(&a, &sites, "bob", 1, 0);
	plan = plan_next(&d, &a, sites, NULL);
	CHECK(plan.partial);
	CHECK(map_count(&d.behind, STR("ann")) && !map_count(&d.behind, STR("bob")));
	CHECK(brings_secrets(&plan, "bob"));
	while (plan.partial)
		plan = plan_next(&d, &a, sites, NULL);
	CHECK_INT(plan_next(&d, &a, sites, NULL).sites.n, 0);

	sites.v[DOOR_NAMES_PER_ACCOUNT].holds = true;
	CHECK(delivery_is_settled(&d, STR("ann")) && delivery_is_settled(&d, STR("bob")));
	delivery_unsettle(&d, STR("bob"));
	plan = plan_next(&d, &a, sites, NULL);
	CHECK(plan.sites.n == 1 && !plan.sites.v[0].pem.n && !plan.partial);
	sites.n--;
	delivery_unsettle(&d, STR("bob"));
	plan = plan_next(&d, &a, sites, NULL);
	CHECK(plan.sites.n == 0 && plan.gone.n == 1);
	delivery_release(&d);
}

TEST(an_older_door_gets_all_routes_but_those_of_an_account_that_is_too_large)
{
	struct door_sites sites = { 0 };
	struct delivery d = { 0 };
	auto_arena a = ARENA_INIT;
	struct door_plan plan;
	struct str left_out;

	account_add(&a, &sites, "bob", 3, 0);
	for (int i = 0; i < 3; i++)
		CHECK_INT(plan_next(&d, &a, sites, &left_out).sites.n, 3);
	CHECK_STR(left_out, "");
	account_add(&a, &sites, "eve", DOOR_NAMES_PER_ACCOUNT, 5000);
	plan = plan_next(&d, &a, sites, &left_out);
	CHECK(plan.sites.n == 3 && !plan.changes);
	CHECK_STR(left_out, "eve");
	delivery_release(&d);
}

TEST(a_wildcard_waits_for_the_other_names_of_its_account)
{
	struct delivery d = { .takes_changes = true };
	struct door_sites sites = { 0 };
	auto_arena a = ARENA_INIT;
	struct door_plan plan;

	ARENA_APPEND(&a, &sites,
	             (struct door_site){ .host = STR("*.ann.test"), .account = STR("ann") });
	account_add(&a, &sites, "ann", DOOR_NAMES_PER_ACCOUNT - 1, DOOR_ALLOW_MAX);
	do {
		plan = plan_next(&d, &a, sites, NULL);
		REQUIRE(!map_get(&d.hosts, sites.v[0].host) || d.hosts.n == sites.n);
	} while (plan.partial);
	CHECK_INT(d.hosts.n, sites.n);
	delivery_release(&d);
}

/* A door as two maps: host -> 1 + `holds`, and host -> the version of its secrets. */
static void door_follow(struct map *hosts, struct map *secrets, const struct door_plan *plan)
{
	if (!plan->changes)
		map_release(hosts);
	for (size_t i = 0; i < plan->gone.n; i++)
		map_del(hosts, plan->gone.v[i]);
	for (const struct door_site *s = plan->sites.v; s < plan->sites.v + plan->sites.n; s++) {
		map_count_set(hosts, s->host, 1 + s->holds);
		if (s->pem.n)
			map_count_set(secrets, s->host, (size_t)s->version.p[0]);
	}
	for (struct map_entry it = { 0 }; map_next_entry(secrets, &it);)
		if (!map_count(hosts, it.key))
			map_del(secrets, it.key);
}

TEST(a_door_ends_with_what_is_wanted_after_any_changes_and_reconnections)
{
	for (int run = 0; run < 20; run++) {
		struct delivery d = { .takes_changes = run % 2 };
		struct door_sites all = { 0 }, wanted = { 0 };
		auto_map hosts = { 0 }, secrets = { 0 };
		struct door_plan plan = { 0 };
		auto_arena a = ARENA_INIT;
		bool absent[30] = { 0 };

		account_add(&a, &all, "ann", 20, 9000);
		account_add(&a, &all, "bob", 10, 0);
		wanted.v = arena_new_n(&a, struct door_site, all.n);
		for (int round = 0; round < 10 || plan.partial; round++) {
			struct str changing = test_rand() % 2 ? STR("ann") : STR("bob");

			REQUIRE(round < 100);
			wanted.n = round < 10 ? 0 : wanted.n;
			for (size_t i = 0; round < 10 && i < all.n; i++) {
				if (str_eq(all.v[i].account, changing)) {
					all.v[i].holds ^= test_rand() % 5 == 0;
					if (test_rand() % 5 == 0)
						all.v[i].version =
							test_rand() % 2 ? STR("1") : STR("2");
					absent[i] = test_rand() % 8 == 0;
					delivery_unsettle(&d, changing);
				}
				if (!absent[i])
					wanted.v[wanted.n++] = all.v[i];
			}
			if (round < 10 && test_rand() % 6 == 0) {
				delivery_release(&d);
				d.takes_changes = run % 2;
				for (struct map_entry it = { 0 };
				     run % 2 && map_next_entry(&hosts, &it);)
					delivery_doubt(&d, it.key);
			}
			plan = plan_next(&d, &a, wanted, NULL);
			door_follow(&hosts, &secrets, &plan);
		}
		CHECK_INT(hosts.n, wanted.n);
		CHECK_INT(d.behind.n, 0);
		for (const struct door_site *s = wanted.v; s < wanted.v + wanted.n; s++) {
			CHECK_INT(map_count(&hosts, s->host), 1 + s->holds);
			CHECK_INT(map_count(&secrets, s->host), s->version.p[0]);
		}
		delivery_release(&d);
	}
}
