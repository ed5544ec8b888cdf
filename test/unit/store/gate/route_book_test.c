/* The book must agree with a count from scratch, whatever was written, refused and undone. */
#include "store/gate/route_book.h"

#include "model/door/door.h"
#include "unit/store/fixture.h"

#define BACKENDS 200
#define ACCOUNTS 10
#define NAMES    400

static struct fixture f;
static struct held {
	int first, count; /* its names, by number; count 0: it is absent */
} held[BACKENDS];

static int routes_of(int account)
{
	bool has[NAMES + DOOR_NAMES_PER_LABEL] = { 0 };
	int n = 0;

	for (int i = account; i < BACKENDS; i += ACCOUNTS)
		for (int k = held[i].first; k < held[i].first + held[i].count; k++) {
			n += !has[k];
			has[k] = true;
		}
	return n;
}

static int routes_in_all(void)
{
	int n = 0;

	for (int account = 0; account < ACCOUNTS; account++)
		n += routes_of(account);
	return n;
}

static bool is_beyond_share(int routes)
{
	int left = DOOR_NAMES_MAX - routes_in_all();

	return left < 0 || (left < DOOR_NAMES_MAX / 4 && routes > 4 && routes > left / 8);
}

static void backend_write(struct txn *t, int i)
{
	auto_arena a = ARENA_INIT;
	struct door_backend b = { .account = arena_printf(&a, "a%d", i % ACCOUNTS) };
	struct str key = door_backend_key(&a, arena_printf(&a, "%d", i), STR_NONE);

	for (int k = 0; k < held[i].count; k++)
		strs_add(&a, k % 3 == 2 ? &b.route.redirects : &b.route.names,
		         arena_printf(&a, "n%d.test", held[i].first + k));
	REQUIRE_OK(held[i].count ? txn_put(t, key, door_backend_fields, &b, &f.e)
	                         : txn_del(t, key, &f.e),
	           f.e);
}

TEST(only_a_change_that_takes_routes_beyond_a_limit_is_refused)
{
	int beyond_own = 0, beyond_all = 0;
	struct txn t;

	fixture_open(&f);
	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	for (int round = 0; round < 3000; round++) {
		/* The first account is to reach its own limit before all reach theirs. */
		int i = (int)(test_rand() % BACKENDS) / (round < 300 ? ACCOUNTS : 1) *
		        (round < 300 ? ACCOUNTS : 1);
		int before = routes_of(i % ACCOUNTS), after;
		struct txn_mark mark = txn_mark(&t);
		struct held was = held[i];
		bool refused;

		held[i] = (struct held){ i / ACCOUNTS * 20 + (int)(test_rand() % 10),
			                 test_rand() % 20 ? 12 + (int)(test_rand() % 5) : 0 };
		backend_write(&t, i);
		if (test_rand() % 100 == 0)
			route_book_forget(&f.db);
		after = routes_of(i % ACCOUNTS);
		refused = routes_check_limits(&t, mark, &f.e) != 0;
		CHECK_INT(refused, after > before && (after > DOOR_NAMES_PER_ACCOUNT ||
		                                      is_beyond_share(after)));
		if (!refused)
			continue;
		beyond_own += after > DOOR_NAMES_PER_ACCOUNT;
		beyond_all += after <= DOOR_NAMES_PER_ACCOUNT;
		REQUIRE_OK(txn_undo(&t, mark, &f.e), f.e);
		held[i] = was;
	}
	CHECK(beyond_own && beyond_all);
	txn_abort(&t);
	fixture_close(&f);
}

TEST(thirty_accounts_that_take_all_they_can_leave_routes_for_the_next)
{
	auto_arena a = ARENA_INIT;
	struct txn t;
	int got = 0;

	fixture_open(&f);
	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	for (int account = 0; account <= 30; account++)
		for (got = 0;; got++) {
			struct door_backend b = { .account = arena_printf(&a, "a%d", account) };
			struct str name = arena_printf(&a, "n%d.a%d.test", got, account);
			struct txn_mark mark = txn_mark(&t);

			b.route.names = (struct strs){ &name, 1 };
			REQUIRE_OK(txn_put(&t, door_backend_key(&a, name, STR_NONE),
			                   door_backend_fields, &b, &f.e),
			           f.e);
			if (routes_check_limits(&t, mark, &f.e)) {
				REQUIRE_OK(txn_undo(&t, mark, &f.e), f.e);
				break;
			}
		}
	CHECK_INT(got, 4);
	txn_abort(&t);
	fixture_close(&f);
}
