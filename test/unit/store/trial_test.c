#include "store/trial.h"

#include "store/scan.h"
#include "unit/store/fixture.h"

static struct fixture f;

static struct str some_key(void)
{
	return arena_printf(&f.a, "z%d/%d", (int)(test_rand() % 3), (int)(test_rand() % 12));
}

static void note(struct buf *b, struct str key, struct str val)
{
	buf_printf(b, "%.*s=%.*s ", STR_ARG(key), STR_ARG(val));
}

static void note_all(struct buf *b, struct record_scan scan)
{
	auto_scan s = scan;

	while (scan_keys_next(&s))
		note(b, s.key, s.val);
	CHECK_OK(s.rc, f.e);
}

/* What each way of reading finds around `key`. */
static struct str readings(struct txn *t, struct str key)
{
	struct str prefix = str_head(key, 3), val;
	auto_buf b = BUF_INIT(1 << 16);

	if (txn_get_raw(t, key, &val, &f.e) == 1)
		note(&b, key, val);
	note_all(&b, scan_keys(t, prefix, &f.e));
	note_all(&b, scan_keys_from(t, prefix, key, &f.e));
	note_all(&b, scan_keys_below(t, prefix, key, &f.e));
	return arena_str(&f.a, buf_as_str(&b));
}

static void change(struct txn *t, uint64_t how, struct str key, struct txn_mark *mark)
{
	if (how % 16 == 0)
		*mark = txn_mark(t);
	else if (how % 16 == 1)
		REQUIRE_OK(txn_undo(t, *mark, &f.e), f.e);
	else if (how % 16 < 9)
		REQUIRE_OK(txn_del(t, key, &f.e), f.e);
	else
		REQUIRE_OK(txn_put_raw(t, key, str_head(STR("abc"), how / 16 % 4), &f.e), f.e);
}

TEST(a_trial_reads_what_a_transaction_with_the_same_writes_reads)
{
	struct view *view;

	fixture_open(&f);
	REQUIRE_OK(db_boot_id(f.db.boot_id, &f.e), f.e);
	REQUIRE_OK(db_ready(&f.db, &f.e), f.e);
	REQUIRE((view = view_open(test_dir(), 1000, &f.e)));
	for (int round = 0; round < 40; round++) {
		auto_view v = { 0 };
		auto_trial *trial = NULL;
		struct txn real, *tried;
		struct txn_mark real_mark, tried_mark;

		REQUIRE_OK(view_begin(view, &v, &f.e), f.e);
		REQUIRE((trial = trial_new(&v, f.now_ns, &f.e)));
		tried = trial_env(trial, &f.a, f.account).t;
		REQUIRE_OK(txn_begin(&real, &f.db, &f.e), f.e);
		REQUIRE_OK(txn_put_raw(tried, some_key(), STR("forgotten"), &f.e), f.e);
		REQUIRE_OK(trial_rewind(trial, &f.e), f.e);
		real_mark = txn_mark(&real);
		tried_mark = txn_mark(tried);
		for (int i = 0; i < 50; i++) {
			struct str key = some_key(), probe = some_key();
			uint64_t how = test_rand();

			change(&real, how, key, &real_mark);
			change(tried, how, key, &tried_mark);
			CHECK_STR(readings(tried, probe), readings(&real, probe));
		}
		CHECK(str_eq(txn_set(tried), txn_set(&real)));
		REQUIRE_OK(txn_commit(&real, (uint64_t)++f.revision, 1, &f.e), f.e);
	}
}
