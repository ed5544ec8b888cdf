/* Whatever the database held before, after loading a snapshot it holds exactly that. */
#include "store/snapshot.h"

#include "store/db.h"
#include "store/txn.h"
#include "unit/test.h"

#include <stdlib.h>

#define KEYS 600

static struct err e;

/* Keys lie on both sides of the database's own, which begin with "m/". */
static struct str key_of(struct arena *a, int i)
{
	return arena_printf(a, "%s/%04d", i < KEYS / 2 ? "aa" : "zz", i);
}

static void load_and_compare(struct db *db, struct disk *d, uint64_t index,
                             const struct str *values)
{
	auto_arena a = ARENA_INIT;
	struct snap_meta meta = { .index = index, .term = 1 };
	struct snap_writer w;
	struct txn t;

	REQUIRE_OK(snap_begin(&w, d, &meta, &e), e);
	for (int i = 0; i < KEYS; i++)
		if (values[i].p)
			REQUIRE_OK(snap_add(&w, key_of(&a, i), values[i], &e), e);
	REQUIRE_OK(snap_finish(&w, &e), e);
	REQUIRE_OK(snapshot_load(db, d, &meta, &e), e);
	CHECK(db->applied == index);
	REQUIRE_OK(txn_begin(&t, db, &e), e);
	for (int i = 0; i < KEYS; i++) {
		struct str got = STR_NONE;

		CHECK_INT(txn_get_raw(&t, key_of(&a, i), &got, &e), values[i].p != NULL);
		CHECK(str_eq(got, values[i]));
	}
	txn_abort(&t);
}

TEST(a_snapshot_replaces_any_content)
{
	static const size_t sizes[] = { 0, 10, 300, 5000 };
	static struct str values[KEYS];
	static char bytes[5002];
	unsigned seed = 1;
	struct disk_dir d;
	struct db db;
	uint64_t before;

	for (size_t i = 0; i < sizeof(bytes); i++)
		bytes[i] = (char)i;
	REQUIRE_OK(db_open(&db, test_dir(), "boot", &e), e);
	REQUIRE_OK(disk_dir_open(&d, test_dir(), &e), e);
	for (int i = 0; i < KEYS; i++)
		values[i] = str_make(bytes, 1000);
	load_and_compare(&db, &d.disk, 1, values);
	before = db_bytes(&db);
	load_and_compare(&db, &d.disk, 2, values);
	CHECK(db_bytes(&db) < before * 3 / 2); /* what is unchanged is not copied */
	for (uint64_t index = 3; index < 30; index++) {
		int quarters = rand_r(&seed) % 5, from = rand_r(&seed) % 2 * (rand_r(&seed) % KEYS);

		for (int i = 0; i < KEYS; i++)
			values[i] = i < from || rand_r(&seed) % 4 >= quarters
			                    ? STR_NONE
			                    : str_make(bytes + rand_r(&seed) % 2,
			                               sizes[rand_r(&seed) % 4]);
		load_and_compare(&db, &d.disk, index, values);
	}
	disk_dir_close(&d);
	db_close(&db);
}
