#include "store/books.h"

#include "codec/rec.h"
#include "sched/limits.h"
#include "store/scan.h"
#include "unit/store/fixture.h"

#include <errno.h>
#include <stdlib.h>

static struct fixture f;

static void check_against_records(struct txn *t, const struct limits *books)
{
	auto_holdings h = { 0 };

	for (const char *const *prefix = (const char *[]){ "c/bob/", "i/bob/", "v/bob/", NULL }; *prefix; prefix++) {
		auto_scan s = scan_keys(t, str_of(*prefix), &f.e);

		while (scan_keys_next(&s))
			REQUIRE_OK(holdings_add(&h, s.key.p[0], s.val, &f.e), f.e);
		REQUIRE_OK(s.rc, f.e);
	}
	CHECK_INT(books->containers, holdings_sum(&h).containers);
	CHECK_INT(books->memory, holdings_sum(&h).memory);
	CHECK_INT(books->disk, holdings_sum(&h).disk);
}

/* Large ones, so that counting takes several steps; some are another account's. */
static void change_any(struct txn *t)
{
	static char large[BOOKS_STEP / 4];
	auto_arena a = ARENA_INIT;
	char kind = "civ"[random() % 3];
	struct str key = arena_printf(&a, "%c/%s/%ld", kind, random() % 8 ? "bob" : "bob2", random() % 8), pad = str_make(large, sizeof large);
	struct str layers[] = { arena_printf(&a, "%ld", random() % 3), arena_printf(&a, "%ld", random() % 3) };
	struct image_history history[] = { { .size = 1 + random() % 2 }, { .size = 1 } };
	int64_t size = random();

	if (random() % 4 == 0)
		REQUIRE_OK(txn_del(t, key, &f.e), f.e);
	else if (kind == 'c')
		REQUIRE_OK(txn_put(t, key, container_fields, &(struct container){ .name = pad, .resources = { .memory = size, .disk = size } }, &f.e), f.e);
	else if (kind == 'v')
		REQUIRE_OK(txn_put(t, key, volume_fields, &(struct volume){ .name = pad, .size = size }, &f.e), f.e);
	else
		REQUIRE_OK(txn_put(t, key, image_fields, &(struct image){ .comment = pad, .layers = { layers, 2 }, .history = { history, 2 } }, &f.e), f.e);
}

/* As a follower does: it keeps books of the state without what it applies. */
static void apply_as_anothers(struct txn *t)
{
	auto_arena a = ARENA_INIT;
	struct str set = arena_str(&a, txn_set(t));

	REQUIRE_OK(txn_undo(t, (struct txn_mark){ 0 }, &f.e), f.e);
	REQUIRE_OK(txn_apply(t, set, &f.e), f.e);
}

TEST(the_books_are_what_the_records_say_whatever_is_done_between_two_steps)
{
	int whole = 0, partly = 0;

	fixture_open(&f);
	for (int round = 0; round < 400; round++) {
		struct txn_mark mark;
		struct limits books;
		struct txn t;

		REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
		change_any(&t);
		mark = txn_mark(&t);
		change_any(&t);
		if (books_read(&t, STR("bob"), &books, &f.e) == 0) {
			check_against_records(&t, &books);
			whole++;
		} else {
			CHECK_INT(f.e.code, EINPROGRESS);
			partly++;
		}
		if (random() % 2)
			REQUIRE_OK(txn_undo(&t, mark, &f.e), f.e);
		if (round % 23 == 22)
			apply_as_anothers(&t);
		if (round % 23 == 11)
			txn_abort(&t);
		else
			REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
	}
	CHECK(whole > 200 && partly > 50);
	fixture_close(&f);
}

TEST(a_damaged_record_is_an_error_until_it_is_gone)
{
	struct limits books;
	struct txn t;

	fixture_open(&f);
	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	REQUIRE_OK(txn_put(&t, STR("v/bob/a"), volume_fields, &(struct volume){ .hold = STR("restore"), .arriving = 7 }, &f.e), f.e);
	REQUIRE_OK(books_read(&t, STR("bob"), &books, &f.e), f.e);
	REQUIRE_OK(txn_put_raw(&t, STR("v/bob/b"), STR("\x01\xff"), &f.e), f.e);
	CHECK_ERR(books_read(&t, STR("bob"), &books, &f.e), f.e, "damaged");
	REQUIRE_OK(txn_del(&t, STR("v/bob/b"), &f.e), f.e);
	REQUIRE_OK(books_read(&t, STR("bob"), &books, &f.e), f.e);
	CHECK_INT(books.disk, 7);
	txn_abort(&t);
	fixture_close(&f);
}
