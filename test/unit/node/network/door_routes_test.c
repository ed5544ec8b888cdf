#include "node/network/door_routes.h"

#include "base/find.h"
#include "base/map_values.h"
#include "base/version.h"
#include "unit/store/fixture.h"

#include <stdlib.h>

static struct fixture f;
static struct view *view;
static struct door_routes kept;
static bool unreachable;

static void records_set(void)
{
	struct cluster dc = { 0 };
	struct txn t;

	fixture_get(&f, STR("m/cluster"), cluster_fields, &dc);
	dc.records = triton_records;
	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put(&t, STR("m/cluster"), cluster_fields, &dc, &f.e), f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
}

static void domain_change(const char *login, bool remove)
{
	struct domain_change change = { str_of(login), arena_printf(&f.a, "%s.test", login),
		                        remove };

	REQUIRE_OK(fixture_run(&f, CMD_DOMAIN_CHANGE, domain_change_fields, &change, NULL, NULL),
	           f.e);
}

static void begin(void)
{
	struct image_put put = { 0 };

	fixture_open(&f);
	records_set();
	f.operator_ = true;
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_PUT, account_put, { .account.login = STR("bob") }), f.e);
	f.account = STR("bob");
	put.image.id = f.image_id;
	REQUIRE_OK(fixture_run(&f, CMD_IMAGE_PUT, image_put_fields, &put, NULL, NULL), f.e);
	domain_change("alice", false);
	domain_change("bob", false);
	REQUIRE_OK(db_boot_id(f.db.boot_id, &f.e) ?: db_ready(&f.db, &f.e), f.e);
	REQUIRE((view = view_open(test_dir(), 1000, &f.e)));
}

/* Starts a container with the route NAME.LOGIN.test, and returns its id. */
static struct str site_start(const char *login, int name)
{
	struct container_create q = { .c.image_id = f.image_id };
	struct container made = { 0 };

	f.account = str_of(login);
	pairs_add(&f.a, &q.c.config.labels, STR(LABEL_HTTP_HOST),
	          arena_printf(&f.a, "n%d.%s.test", name, login));
	REQUIRE_OK(fixture_run(&f, CMD_CONTAINER_CREATE, container_create_fields, &q,
	                       container_fields, &made),
	           f.e);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_START, by_id, { .id = made.id }), f.e);
	fixture_started(&f, made.id);
	return made.id;
}

static void site_remove(const char *login, struct str id)
{
	f.account = str_of(login);
	fixture_exited(&f, id, 0);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_REMOVE, container_remove, { .id = id }), f.e);
}

static bool is_reached(void *ctx, struct view_txn *t, const struct door_backend *b)
{
	(void)ctx;
	(void)t;
	(void)b;
	return !unreachable;
}

static struct routes_news follow(void)
{
	struct routes_reader reader = { STR("another node"), is_reached, NULL };
	struct routes_news news;
	auto_view t = { 0 };

	REQUIRE_OK(view_begin(view, &t, &f.e)
	                   ?: door_routes_follow(&kept, &t, &f.a, &reader, &news, &f.e),
	           f.e);
	return news;
}

static struct str accounts_read(void)
{
	struct routes_news news = follow();

	if (news.accounts.n)
		qsort(news.accounts.v, news.accounts.n, sizeof *news.accounts.v, str_order);
	return strs_join(&f.a, &news.accounts, ' ');
}

static size_t ports(void)
{
	return door_routes_ports(&kept, &f.a, (struct ip){ 0 }).n;
}

static void end(void)
{
	door_routes_release(&kept);
	view_close(view);
	fixture_close(&f);
}

TEST(a_login_with_a_dot_is_not_told_of_a_name_that_another_account_has)
{
	struct door door = { .domain = STR("apps.test") };
	auto_arena a = ARENA_INIT;

	CHECK_STR(login_domain(&a, &door, STR("ann")), "ann.apps.test");
	CHECK(name_is_owned(&(struct pairs){ 0 }, &door, STR("ann"), STR("bob.ann.apps.test")));
	CHECK_STR(login_domain(&a, &door, STR("bob.ann")), "");
}

TEST(a_change_of_one_account_reads_no_routes_of_another)
{
	struct str id;

	begin();
	site_start("alice", 1);
	id = site_start("bob", 1);
	CHECK_STR(accounts_read(), "alice bob");
	CHECK_STR(accounts_read(), "");
	site_remove("bob", id);
	CHECK_STR(accounts_read(), "bob");
	site_start("bob", 2);
	CHECK_STR(accounts_read(), "bob");
	door_routes_doubt(&kept, STR("alice"));
	CHECK_STR(accounts_read(), "alice");
	door_routes_doubt(&kept, STR("alice"));
	CHECK(!follow().ports);
	domain_change("bob", true);
	CHECK_STR(accounts_read(), "alice bob");
	end();
}

TEST(a_backend_out_of_reach_is_tried_again)
{
	begin();
	site_start("alice", 1);
	follow();
	unreachable = true;
	site_start("bob", 1);
	CHECK(!follow().ports && ports() == 1);
	unreachable = false;
	CHECK(follow().ports && ports() == 2);
	CHECK_STR(accounts_read(), "");
	end();
}

static void check_kept_are_current(void)
{
	const struct account_routes *of;
	auto_view t = { 0 };
	struct routes all;
	size_t n = 0, running = 0;

	REQUIRE_OK(view_begin(view, &t, &f.e) ?: routes_read(&t, &f.a, &all, &f.e), f.e);
	for (size_t at = 0; (of = map_next_value(&kept.accounts, &at));)
		n += of->routes.n;
	REQUIRE(n == all.n);
	for (const struct route *route = all.v; route < all.v + all.n; route++) {
		const struct route *same;

		REQUIRE((of = map_get(&kept.accounts, route->account)));
		REQUIRE((same = FIND_BY(&of->routes, name, route->name)));
		CHECK(same->served == route->served && route_ready(same) == route_ready(route));
	}
	for (size_t i = 0; i < all.backends.n; i++)
		running += all.backends.v[i].ip.n != 0;
	CHECK_INT(ports(), running);
}

TEST(the_kept_routes_are_those_that_one_reading_gives)
{
	static const char *const logins[] = { "alice", "bob" };
	struct str ids[8] = { 0 };
	bool lost_domain[2] = { 0 };

	begin();
	for (int round = 0; round < 150; round++) {
		size_t i = test_rand() % 8;
		const char *login = logins[i % 2];

		if (test_rand() % 10 == 0) {
			domain_change(login, lost_domain[i % 2] = !lost_domain[i % 2]);
		} else if (ids[i].n) {
			site_remove(login, ids[i]);
			ids[i] = STR_NONE;
		} else {
			ids[i] = site_start(login, (int)(test_rand() % 3));
		}
		if (test_rand() % 2) {
			follow();
			check_kept_are_current();
		}
	}
	end();
}
