/* What keeps one account from the door's names and keys of the others. */
#include "store/service/routes.h"

#include "base/clock.h"
#include "model/command.h"
#include "model/service/secret.h"
#include "model/service/service.h"
#include "store/db.h"
#include "store/txn.h"
#include "unit/test.h"

TEST(an_account_cannot_take_all_names_of_the_door)
{
	auto_arena a = ARENA_INIT;
	struct routes all = { .n = DOOR_NAMES_MAX + 1 };
	int served = 0;

	all.v = arena_new_n(&a, struct route, all.n);
	for (size_t i = 0; i < DOOR_NAMES_MAX; i++)
		all.v[i] = (struct route){ .account = STR("ann"), .owned = i > 0 };
	all.v[DOOR_NAMES_MAX] = (struct route){ .account = STR("bob"), .owned = true };
	routes_admit(&all);
	for (size_t i = 0; i < DOOR_NAMES_MAX; i++)
		served += all.v[i].served;
	CHECK_INT(served, DOOR_NAMES_PER_ACCOUNT);
	CHECK(!all.v[0].served && all.v[DOOR_NAMES_MAX].served);
}

TEST(the_labels_of_an_image_make_no_door)
{
	auto_arena a = ARENA_INIT;
	struct container c = { .account = STR(OPERATOR_ACCOUNT) };

	pairs_set(&a, &c.config.labels, STR(LABEL_DOOR), STR(""));
	pairs_set(&a, &c.config.labels, STR(LABEL_SERVICE_NAME), STR(DOOR_NAME));
	CHECK(!container_is_door(&c));
	c.task.id = STR("task");
	CHECK(container_is_door(&c));
	c.account = STR("ann");
	CHECK(!container_is_door(&c));
	c.account = STR(OPERATOR_ACCOUNT);
	pairs_set(&a, &c.config.labels, STR(LABEL_SERVICE_NAME), STR("another"));
	CHECK(!container_is_door(&c));
}

/* The times are in days from now. Returns "the name to order:the chain to serve". */
static struct str chosen(struct arena *a, int own_expires, int wildcard_expires, bool fails)
{
	const int64_t now = 20000 * NS_PER_DAY;
	struct route route = { .certificate.name = STR("own") };
	struct certificate wildcard = { STR("wildcard"), .error = str_of(fails ? "failed" : "") };

	wildcard.next_order.ns = now;
	if (own_expires) {
		route.certificate.chain = STR("own");
		route.certificate.expires.ns = now + own_expires * NS_PER_DAY;
	}
	if (wildcard_expires) {
		wildcard.chain = STR("wildcard");
		wildcard.expires.ns = now + wildcard_expires * NS_PER_DAY;
	}
	route_use_wildcard(&route, wildcard);
	return arena_printf(a, "%.*s:%.*s", STR_ARG(route.certificate.name),
	                    STR_ARG(route.certificate.chain));
}

TEST(a_name_keeps_a_certificate_between_its_own_and_the_wildcard)
{
	auto_arena a = ARENA_INIT;

	CHECK_STR(chosen(&a, 0, 0, false), "wildcard:");
	CHECK_STR(chosen(&a, 50, 0, false), "wildcard:own");
	CHECK_STR(chosen(&a, 50, 0, true), "own:own");
	CHECK_STR(chosen(&a, 0, 0, true), "own:");
	CHECK_STR(chosen(&a, 900, 90, false), "wildcard:wildcard");
	CHECK_STR(chosen(&a, 0, 29, true), "wildcard:wildcard"); /* one failure causes no orders */
	CHECK_STR(chosen(&a, 0, 6, true), "own:wildcard");
	CHECK_STR(chosen(&a, -1, 6, true), "own:wildcard");
	CHECK_STR(chosen(&a, 90, 6, true), "own:own");
}

/* 40 secrets of 500 labels, each with a config of its name, and 240 routes of two backends. */
static void many_secrets_write(struct arena *a, struct txn *t)
{
	struct secret s = { .account = STR("ann"), .revision = 3 };
	struct err e;

	for (int i = 0; i < 500; i++)
		pairs_add(a, &s.labels, arena_printf(a, "label%d", i), STR("value"));
	for (int i = 0; i < 80; i++) {
		s.id = arena_printf(a, "id%d", i);
		s.name = arena_printf(a, "name%d", i % 40);
		s.is_config = i >= 40;
		REQUIRE_OK(txn_put(t, secret_key(a, s.account, s.id), secret_fields, &s, &e), e);
	}
	for (int i = 0; i < 480; i++) {
		struct door_backend b = { .account = s.account };

		strs_add(a, &b.route.names, arena_printf(a, "n%03d.test", i / 2));
		b.route.secret = arena_printf(a, "name%d", i / 2 % 40);
		b.route.options.users = i % 2 ? STR("absent") : STR("name7");
		REQUIRE_OK(txn_put(t, door_backend_key(a, arena_printf(a, "%03d", i), STR_NONE),
		                   door_backend_fields, &b, &e),
		           e);
	}
}

TEST(routes_find_their_secrets_without_reading_each_one)
{
	auto_arena a = ARENA_INIT, read = ARENA_INIT;
	auto_view v = { 0 };
	struct routes all;
	struct view *view;
	char boot[64];
	struct txn t;
	struct db db;
	struct err e;

	REQUIRE_OK(db_boot_id(boot, &e), e);
	REQUIRE_OK(db_open(&db, test_dir(), boot, &e), e);
	REQUIRE_OK(txn_begin(&t, &db, &e), e);
	many_secrets_write(&a, &t);
	REQUIRE_OK(txn_commit(&t, 1, 1, &e) ?: db_ready(&db, &e), e);
	db_close(&db);
	REQUIRE((view = view_open(test_dir(), 1000, &e)));
	REQUIRE_OK(view_begin(view, &v, &e) ?: routes_read(&v, &read, &all, &e), e);

	REQUIRE(all.n == 240 && all.v[45].users_files.n == 2);
	CHECK_STR(all.v[45].secret_key, "secret-data/ann/id5/3");
	CHECK_STR(pairs_value(&all.v[45].users_files, "name7"), "secret-data/ann/id7/3");
	CHECK_STR(pairs_value(&all.v[45].users_files, "absent"), "");
	CHECK(read.total < 4 << 20);
	view_end(&v);
	view_close(view);
}
