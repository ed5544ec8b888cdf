#include "base/clock.h"
#include "codec/crypto/pubkey.h"
#include "codec/rec.h"
#include "store/cmd/object.h"
#include "unit/store/fixture.h"

#include <errno.h>

#define PACK_BYTES 5000
#define PACKS_MAX  6 /* of one snapshot, with its manifest */

struct taken {
	struct str path;
	bool by_default;
	int blobs[PACKS_MAX], count; /* the manifest first; none: it does not exist */
};

static struct fixture f;
static struct str node = { "node1", 5 };
static int blobs;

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

static int change(int cmd, struct object_change c, struct object *made)
{
	return fixture_run(&f, cmd, object_change_fields, &c, made ? object_fields : NULL, made);
}

static struct taken snapshot_named(const char *account, int name, bool by_default)
{
	return (struct taken){
		by_default ? arena_printf(&f.a, "/_snapshots/stor/%s/v/%d", account, name)
			   : arena_printf(&f.a, "/%s/stor/volume-snapshots/v/%d", account, name),
		.by_default = by_default,
	};
}

/* Stores a manifest and a pack, and returns the commit that adds the packs `wanted` of `base`. */
static struct object_change upload(struct taken *s, const struct taken *base, unsigned wanted)
{
	struct object_change end = { .source = base->path, .parents = true };
	struct object made = { 0 };

	REQUIRE_OK(change(CMD_UPLOAD_BEGIN,
	                  (struct object_change){ s->path, .object = { .size = -1, .copies = 1 } },
	                  &made),
	           f.e);
	end.path = upload_path(&f.a, s->by_default ? STR(EXPENDABLE_LOGIN) : STR("alice"), made.id);
	end.object.parts_etag = STR("etag");
	for (s->count = 0; s->count < 2; s->count++) {
		struct object_change put = { arena_printf(&f.a, "%s/%d", end.path.p, s->count),
			                     .holders = { &node, 1 } };

		put.object = (struct object){ .blob = id_of(blobs),
			                      .size = PACK_BYTES,
			                      .md5 = STR("0123456789abcdef"),
			                      .copies = 1 };
		REQUIRE_OK(change(CMD_OBJECT_PUT, put, &made), f.e);
		ARENA_APPEND(&f.a, &end.packed, (struct blob_part){ .id = made.id });
		s->blobs[s->count] = blobs++;
	}
	for (int i = 1; i < base->count && s->count < PACKS_MAX; i++)
		if (wanted >> i & 1) {
			s->blobs[s->count++] = base->blobs[i];
			ARENA_APPEND(&f.a, &end.packed,
			             (struct blob_part){ .id = id_of(base->blobs[i]) });
		}
	return end;
}

static int take(struct taken *s, const struct taken *base)
{
	return change(CMD_UPLOAD_END, upload(s, base, ~0u), NULL);
}

static void drop(struct taken *s, bool at_once)
{
	REQUIRE_OK(change(CMD_OBJECT_REMOVE,
	                  (struct object_change){ s->path, .parents = true, .at_once = at_once },
	                  NULL),
	           f.e);
	s->count = 0;
}

static void expire_all(void)
{
	f.now_ns += NS_PER_HOUR;
	for (int i = 0; fixture_count(&f, KEY_EXPIRY); i++) {
		REQUIRE(i < 1000);
		REQUIRE_OK(RUN(&f, CMD_STORAGE_EXPIRE, removal, { 0 }), f.e);
	}
}

static struct object_usage usage_of(const char *login)
{
	struct object_usage used = { 0 };

	fixture_get(&f, arena_printf(&f.a, KEY_STORED "/%s", login), object_usage_fields, &used);
	return used;
}

static bool is_in_group(struct str id, const struct blob *b)
{
	struct str copies = rec_encode_arena(&f.a, blob_copies_fields, &b->copies);

	return fixture_has(
		&f, key_make(&f.a, KEY_MEMBER, str_head(hash_sha256_hex(&f.a, copies), 16), id));
}

static void check_books(const struct taken *all, int count)
{
	int64_t kept[2] = { 0 }; /* for the account, and only for default snapshots */

	expire_all();
	for (int n = 0; n < blobs; n++) {
		bool used[2] = { 0 };
		struct blob b = { 0 };

		for (const struct taken *s = all; s < all + count; s++)
			for (int i = 0; i < s->count; i++)
				used[s->by_default] |= s->blobs[i] == n;
		REQUIRE(fixture_get(&f, blob_key(&f.a, id_of(n)), blob_fields, &b) ==
		        (used[0] || used[1]));
		if (!used[0] && !used[1])
			continue;
		REQUIRE(b.copies.expendable == !used[0] && is_in_group(id_of(n), &b));
		kept[!used[0]]++;
	}
	CHECK_INT(fixture_count(&f, KEY_MEMBER), kept[0] + kept[1]);
	CHECK_INT(usage_of("alice").bytes, kept[0] * PACK_BYTES);
	CHECK_INT(usage_of(EXPENDABLE_LOGIN).bytes, kept[1] * PACK_BYTES);
}

TEST(snapshots_of_both_kinds_go_in_any_order_and_the_account_pays_for_what_its_own_keep)
{
	enum { NAMES = 8, STEPS = 150 };
	struct taken all[NAMES];
	struct storage store = { 0 };

	begin();
	for (int i = 0; i < NAMES; i++)
		all[i] = snapshot_named("alice", i, i % 2);
	for (int step = 0; step < STEPS; step++) {
		struct taken *s = &all[test_rand() % NAMES], *base = &all[test_rand() % NAMES];
		struct object_change end;
		bool overtaken;

		if (s->count) {
			drop(s, test_rand() % 2);
		} else if (s != base) {
			end = upload(s, base, ~(1u << test_rand() % (2 * PACKS_MAX)));
			overtaken = s->count > 2 && test_rand() % 8 == 0;
			if (overtaken)
				drop(base, true);
			REQUIRE(change(CMD_UPLOAD_END, end, NULL) == -overtaken);
			end.abort = overtaken;
			if (overtaken) {
				CHECK_INT(f.e.code, ENOLINK);
				REQUIRE_OK(change(CMD_UPLOAD_END, end, NULL), f.e);
				s->count = 0;
			}
		}
		check_books(all, NAMES);
	}
	REQUIRE_OK(RUN(&f, CMD_ACCOUNT_RM, by_name, { STR("alice") }), f.e);
	for (int i = 0; i < NAMES; i += 2)
		all[i].count = 0;
	check_books(all, NAMES);
	for (int i = 1; i < NAMES; i += 2)
		if (all[i].count)
			drop(&all[i], false);
	check_books(all, NAMES);
	/* The directory of the account's default snapshots is left. */
	CHECK_INT(usage_of(EXPENDABLE_LOGIN).objects, 1);
	CHECK(fixture_get(&f, STR(KEY_STORAGE), storage_fields, &store) && store.objects == 1);
	fixture_close(&f);
}

TEST(no_pack_passes_between_accounts)
{
	struct taken theirs, own, none = { 0 };

	begin();
	theirs = snapshot_named("bob", 1, true);
	own = snapshot_named("alice", 2, false);
	REQUIRE_OK(take(&theirs, &none), f.e);
	CHECK_ERR(take(&own, &theirs), f.e, "neither in the upload");
	REQUIRE_OK(take(&own, &none), f.e);
	theirs = snapshot_named("bob", 3, true);
	CHECK_ERR(take(&theirs, &own), f.e, "neither in the upload");
	fixture_close(&f);
}

TEST(a_running_backup_keeps_the_files_of_a_pack_that_was_the_accounts)
{
	struct taken own, by_default, none = { 0 };
	struct blob_garbage shared = { 0 }, other = { 0 };
	int64_t began_ns;

	begin();
	own = snapshot_named("alice", 1, false);
	by_default = snapshot_named("alice", 2, true);
	REQUIRE_OK(take(&own, &none), f.e);
	REQUIRE_OK(take(&by_default, &own), f.e);
	began_ns = f.now_ns;
	drop(&own, false);
	drop(&by_default, true);
	expire_all();
	REQUIRE(fixture_get(&f, garbage_key(&f.a, node, id_of(own.blobs[1])), blob_garbage_fields,
	                    &shared));
	REQUIRE(fixture_get(&f, garbage_key(&f.a, node, id_of(by_default.blobs[1])),
	                    blob_garbage_fields, &other));
	CHECK(shared.since.ns >= began_ns && other.since.ns < began_ns);
	fixture_close(&f);
}
