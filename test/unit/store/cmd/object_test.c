#include "store/cmd/object.h"
#include "unit/store/fixture.h"

#include <errno.h>

#define MD5    STR("0123456789abcdef")
#define DAY_NS (INT64_C(86400) * 1000000000)

static struct fixture f;
static struct str node = { "node1", 5 };
static struct object made;

static void begin(void)
{
	fixture_open(&f);
	f.operator_ = f.from_node = true;
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node, { .id = node, .records = triton_records }),
	           f.e);
}

static struct str id_of(int n)
{
	return arena_printf(&f.a, "%024d", n);
}

static int change(int cmd, struct object_change c)
{
	made = (struct object){ 0 };
	return fixture_run(&f, cmd, object_change_fields, &c, object_fields, &made);
}

static int put(struct str path, int blob, int64_t sealed)
{
	struct object obj = { .blob = id_of(blob), .size = 5000, .md5 = MD5, .copies = 1 };

	return change(CMD_OBJECT_PUT, (struct object_change){ .path = path,
	                                                      .object = obj,
	                                                      .parents = true,
	                                                      .holders = { &node, 1 },
	                                                      .sealed = sealed });
}

static int copy(enum blob_verb verb, int blob)
{
	struct str id = id_of(blob);

	return RUN(&f, CMD_BLOB_CHANGE, blob_change, { verb, node, { &id, 1 } });
}

static void expire_all(void)
{
	for (int i = 0; fixture_count(&f, KEY_EXPIRY); i++) {
		f.now_ns += DAY_NS;
		REQUIRE(i < 1000);
		REQUIRE_OK(RUN(&f, CMD_STORAGE_EXPIRE, removal, { 0 }), f.e);
	}
}

TEST(a_commit_never_counts_on_a_collected_file)
{
	int64_t sealed;

	begin();
	sealed = f.revision;
	REQUIRE_OK(copy(BLOB_DISCARD, 1), f.e);
	CHECK_ERR(put(STR("/alice/stor/a"), 1, sealed), f.e, "being deleted");
	REQUIRE_OK(copy(BLOB_COLLECTED, 1), f.e);
	CHECK_ERR(put(STR("/alice/stor/a"), 1, sealed), f.e, "too long to commit");
	REQUIRE_OK(put(STR("/alice/stor/a"), 2, f.revision), f.e);
	CHECK_OK(copy(BLOB_DISCARD, 2), f.e);
	CHECK_ERR(copy(BLOB_DROP, 2), f.e, "no surplus");
	CHECK_OK(copy(BLOB_SUSPECT, 2), f.e);
	CHECK_ERR(copy(BLOB_DROP, 2), f.e, "no surplus");
	CHECK_INT(fixture_count(&f, KEY_GARBAGE), 0);
	fixture_close(&f);
}

TEST(the_ceiling_stops_only_growth)
{
	begin();
	REQUIRE_OK(RUN(&f, CMD_STORAGE_SET, storage, { .ceiling = 2 }), f.e);
	f.operator_ = false;
	CHECK_ERR(put(STR("/operator/stor/a"), 1, 0), f.e, "does not exist");
	CHECK_OK(put(STR("/alice/stor/d/a"), 1, 0), f.e);
	CHECK_ERR(put(STR("/alice/stor/b"), 2, 0), f.e, "ceiling of 2");
	CHECK_OK(put(STR("/alice/stor/d/a"), 3, 0), f.e);
	fixture_close(&f);
}

TEST(an_account_leaves_room_below_the_ceiling)
{
	struct storage all = STORAGE_DEFAULTS;

	begin();
	f.operator_ = false;
	all.objects = 2900000;
	fixture_put(&f, STR(KEY_STORAGE), storage_fields, &all);
	fixture_put(&f, STR(KEY_STORED "/alice"), object_usage_fields,
	            &(struct object_usage){ .objects = 99998 });
	CHECK_OK(put(STR("/alice/stor/a"), 1, 0), f.e);
	CHECK_ERR(put(STR("/alice/stor/b"), 2, 0), f.e, "near its ceiling");
	CHECK_OK(put(STR("/alice/stor/a"), 3, 0), f.e);
	fixture_close(&f);
}

/* Writes `parts` blobs from `*blob` on. Commits the first `used`, or with 0 leaves it open. */
static void upload(struct str path, int parts, int used, int *blob)
{
	struct object_change end = { .object.md5 = MD5, .parents = true };

	REQUIRE_OK(change(CMD_UPLOAD_BEGIN,
	                  (struct object_change){ .path = path,
	                                          .object = { .size = -1, .copies = 1 } }),
	           f.e);
	end.path = upload_path(&f.a, STR("alice"), made.id);
	for (int i = 0; i < parts; i++) {
		REQUIRE_OK(put(arena_printf(&f.a, "%s/%d", end.path.p, i), (*blob)++, 0), f.e);
		if (i < used)
			strs_add(&f.a, &end.parts, made.id);
	}
	if (used)
		REQUIRE_OK(change(CMD_UPLOAD_END, end), f.e);
}

TEST(random_changes_keep_what_has_a_name_and_free_the_rest)
{
	enum { NAMES = 8, STEPS = 200 };
	struct {
		int first, count;
	} model[NAMES] = { 0 };
	struct object_usage used = { 0 };
	struct storage all = { 0 };
	struct str paths[NAMES];
	int blobs = 0, live = 0;
	unsigned seed = 7;

	begin();
	for (int i = 0; i < NAMES; i++)
		paths[i] = arena_printf(&f.a, "/alice/stor/d/%d/%d", i / 2, i);
	upload(paths[0], BLOB_BATCH_MAX + 1, 0, &blobs);
	for (int step = 0; step < STEPS; step++) {
		int i = rand_r(&seed) % NAMES, k = rand_r(&seed) % NAMES, op = rand_r(&seed) % 4;
		struct object_change c = { .path = paths[i], .source = paths[k], .parents = true };

		if (op == 0) {
			CHECK_INT(fixture_run(&f, CMD_OBJECT_REMOVE, object_change_fields, &c, NULL,
			                      NULL),
			          model[i].count ? 0 : -1);
			model[i].count = 0;
		} else if (op == 1) {
			CHECK_INT(change(CMD_OBJECT_LINK, c), model[k].count ? 0 : -1);
			model[i] = model[model[k].count ? k : i];
		} else {
			model[i].first = blobs;
			model[i].count = op - 1;
			if (op == 2)
				REQUIRE_OK(put(paths[i], blobs++, 0), f.e);
			else
				upload(paths[i], 2 + k % 2, 2, &blobs);
		}
	}
	expire_all();
	for (int n = 0; n < blobs; n++) {
		bool named = false;

		for (int i = 0; i < NAMES; i++)
			named |= n >= model[i].first && n < model[i].first + model[i].count;
		CHECK_INT(fixture_has(&f, blob_key(&f.a, id_of(n))), named);
		CHECK_INT(fixture_has(&f, garbage_key(&f.a, node, id_of(n))), !named);
		live += named;
	}
	CHECK(live && fixture_get(&f, STR(KEY_STORED "/alice"), object_usage_fields, &used));
	CHECK_INT(used.bytes, live * 5000);
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_RM, by_name, { STR("alice") }), f.e);
	expire_all();
	CHECK(fixture_get(&f, STR(KEY_STORAGE), storage_fields, &all) && all.objects == 0);
	CHECK_INT(fixture_count(&f, KEY_GARBAGE), blobs);
	CHECK_INT(fixture_count(&f, "obj/"), blobs + 1);
	fixture_close(&f);
}
