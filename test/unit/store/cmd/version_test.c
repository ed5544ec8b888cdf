#include "codec/rec.h"
#include "model/container/lifecycle.h"
#include "model/object/s3_setting.h"
#include "object/cursor.h"
#include "object/lock.h"
#include "store/cmd/object.h"
#include "unit/store/fixture.h"

#include <errno.h>
#include <stdlib.h>

#define BUCKET "/alice/stor/b"
#define BYTES  5000

static struct fixture f;
static struct str node = { "node1", 5 };
static struct object made;
static int blobs;

static int number(struct str text) /* 0 if it is empty */
{
	return (int)strtol(arena_cstr(&f.a, text), NULL, 10);
}

static int change(int cmd, struct object_change c)
{
	bool has_result = cmd != CMD_OBJECT_LOCK && (cmd != CMD_OBJECT_REMOVE || c.flat);

	made = (struct object){ 0 };
	return fixture_run(&f, cmd, object_change_fields, &c, has_result ? object_fields : NULL,
	                   &made);
}

static void begin(void)
{
	fixture_open(&f);
	f.operator_ = f.from_node = true;
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node, { .id = node, .records = triton_records }),
	           f.e);
	f.operator_ = f.from_node = false;
	REQUIRE_OK(RUN(&f, CMD_OBJECT_PUT, object_change,
	               { .path = STR(BUCKET), .object.directory = true }),
	           f.e);
}

static struct object_change at(const char *key, struct str version)
{
	return (struct object_change){
		.path = arena_printf(&f.a, BUCKET "/%s", key),
		.flat = true,
		.version = version,
		.parents = true,
	};
}

/* The number of its blob tells an object from all others. */
static int put_with(struct object_change c)
{
	c.object.blob = arena_printf(&f.a, "%024d", ++blobs);
	c.object.size = BYTES;
	c.object.md5 = STR("0123456789abcdef");
	c.object.copies = 1;
	c.holders = (struct strs){ &node, 1 };
	return change(CMD_OBJECT_PUT, c);
}

static struct str put(const char *key)
{
	REQUIRE_OK(put_with(at(key, STR_NONE)), f.e);
	return version_name(&made);
}

static int configure(struct bucket_versioning v)
{
	return RUN(&f, CMD_BUCKET_VERSIONING, object_change,
	           { .path = STR(BUCKET), .object.versioning = v });
}

static struct object_tree reading(struct txn *t)
{
	struct command_env c = { .t = t, .a = &f.a };

	REQUIRE_OK(txn_begin(t, &f.db, &f.e), f.e);
	return edit_of(&c, STR("alice")).tree;
}

/* The number of the blob; 0 for a marker, -1 for nothing. */
static int content(const char *key, struct str version, bool flat)
{
	struct object_name name = { at(key, version).path, flat, version };
	struct object_walk w;
	struct txn t;
	const struct object *obj = object_lookup(reading(&t), name, &w, &f.e);

	txn_abort(&t);
	return !obj || obj->directory ? -1 : number(obj->blob);
}

/* "KEY=BLOB " for each current key from `from` on, or for each version. */
static struct str listing(bool versions, struct str from)
{
	struct key_cursor c = { .login = STR("alice") };
	struct str out = STR("");
	struct object_walk w;
	struct object v;
	struct txn t;
	struct object_tree tree = reading(&t);
	bool latest;
	int found;

	c.bucket_id = object_find(tree, STR(BUCKET), &w, &f.e)->id;
	found = (versions ? version_seek : key_seek)(tree, &c, from, &v, &f.e);
	while (found > 0) {
		out = arena_printf(&f.a, "%s%.*s=%d ", out.p, STR_ARG(v.name), number(v.blob));
		found = versions ? version_after(tree, &c, v.name, v.version.id, &v, &latest, &f.e)
		                 : key_seek(tree, &c, key_join(&f.a, v.name, KEY_JUST_AFTER), &v,
		                            &f.e);
	}
	CHECK_INT(found, 0);
	txn_abort(&t);
	return out;
}

static struct object_usage usage(void)
{
	struct object_usage used = { 0 };

	fixture_get(&f, STR(KEY_STORED "/alice"), object_usage_fields, &used);
	return used;
}

/* What S3 has for a key: its versions, oldest first. */
struct model {
	const char *key;
	struct version {
		struct str name;
		int blob; /* 0: a marker */
	} v[256];
	int n;
};

static void model_drop(struct model *m, struct str name)
{
	int kept = 0;

	for (int i = 0; i < m->n; i++)
		if (!str_eq(m->v[i].name, name))
			m->v[kept++] = m->v[i];
	m->n = kept;
}

static void model_add(struct model *m, struct str name, int blob)
{
	model_drop(m, name);
	m->v[m->n++] = (struct version){ name, blob };
}

static int by_key(const void *a, const void *b)
{
	return strcmp(((const struct model *)a)->key, ((const struct model *)b)->key);
}

static void model_check(const struct model *all, size_t n, struct str from)
{
	struct str current = STR(""), versions = STR("");
	int64_t bytes = 0;

	for (const struct model *m = all; m < all + n; m++) {
		CHECK_INT(content(m->key, STR_NONE, true), m->n ? m->v[m->n - 1].blob ?: -1 : -1);
		for (int i = m->n - 1; i >= 0; i--) {
			struct str line = arena_printf(&f.a, "%s=%d ", m->key, m->v[i].blob);

			CHECK_INT(content(m->key, m->v[i].name, true), m->v[i].blob);
			bytes += m->v[i].blob ? BYTES : 0;
			if (str_cmp(str_of(m->key), from) < 0)
				continue;
			versions = key_join(&f.a, versions, line);
			if (i == m->n - 1 && m->v[i].blob)
				current = key_join(&f.a, current, line);
		}
	}
	CHECK_STR(listing(false, from), current.p);
	CHECK_STR(listing(true, from), versions.p);
	CHECK_INT(usage().bytes, bytes);
}

static void model_step(struct model *m, int64_t status, unsigned *seed)
{
	int op = rand_r(seed) % 4;

	if (op < 2) {
		struct str name = put(m->key);

		CHECK_INT(str_is(name, VERSION_NULL), status != VERSIONING_ENABLED);
		model_add(m, name, blobs);
	} else if (op == 2 && status) {
		REQUIRE_OK(change(CMD_OBJECT_REMOVE, at(m->key, STR_NONE)), f.e);
		model_add(m, version_name(&made), 0);
	} else if (m->n) {
		struct str name = m->v[rand_r(seed) % m->n].name;

		REQUIRE_OK(change(CMD_OBJECT_REMOVE, at(m->key, status ? name : STR_NONE)), f.e);
		model_drop(m, name);
	}
}

TEST(any_keys_and_versions_match_a_sorted_list_and_leave_nothing_behind)
{
	static const char *const names[] = { "a",    "a/", "a/b",  "a/b/c",  "a/b/",
		                             "a//b", "a.", "a./b", "a0",     "/",
		                             "/a",   ".",  "..",   "a/../a", "a\x01" };
	static const int lengths[] = { 255, 256, 399, 400, 401, 800, 1024 };
	enum { NAMES = sizeof(names) / sizeof(names[0]), KEYS = NAMES + 7, STEPS = 450 };
	struct model *all;
	unsigned seed = (unsigned)number(str_of(getenv("SEED")));
	int64_t status = 0;

	begin();
	all = arena_new_n(&f.a, struct model, KEYS);
	for (int i = 0; i < KEYS; i++)
		all[i].key =
			i < NAMES ? names[i] : arena_printf(&f.a, "%0*d", lengths[i - NAMES], 0).p;
	qsort(all, KEYS, sizeof(*all), by_key);
	for (int step = 0; step < STEPS; step++) {
		struct str from = str_of(all[rand_r(&seed) % KEYS].key);

		if (step >= STEPS / 3 && step % 30 == 0) {
			status = status == VERSIONING_ENABLED ? VERSIONING_SUSPENDED
			                                      : VERSIONING_ENABLED;
			REQUIRE_OK(configure((struct bucket_versioning){ .status = status }), f.e);
		}
		f.now_ns += (rand_r(&seed) % 3 - 1) * INT64_C(1000000000); /* also backwards */
		model_step(&all[rand_r(&seed) % KEYS], status, &seed);
		if (step % 10 == 0)
			model_check(all, KEYS,
			            str_head(from, (size_t)rand_r(&seed) % (from.n + 2)));
	}
	for (struct model *m = all; m < all + KEYS; m++)
		for (; m->n; m->n--) {
			CHECK_INT(change(CMD_OBJECT_REMOVE,
			                 (struct object_change){ .path = STR(BUCKET) }),
			          -1);
			CHECK_OK(change(CMD_OBJECT_REMOVE, at(m->key, m->v[m->n - 1].name)), f.e);
		}
	CHECK_OK(change(CMD_OBJECT_REMOVE, (struct object_change){ .path = STR(BUCKET) }), f.e);
	CHECK(usage().objects == 0 && usage().bytes == 0);
	CHECK_INT(fixture_count(&f, KEY_OBJECT), 1); /* stor */
	CHECK_INT(fixture_count(&f, KEY_BLOB), 0);
	fixture_close(&f);
}

TEST(manta_keeps_the_first_of_twins_and_gets_the_other_when_that_goes)
{
	struct object_change by_manta;

	begin();
	put("a");
	by_manta = at("a/b", STR_NONE);
	by_manta.flat = false;
	CHECK_ERR(put_with(by_manta), f.e, "not a directory");
	put("a/b");
	CHECK_INT(content("a", STR_NONE, false), blobs - 2);
	CHECK_INT(content("a/b", STR_NONE, false), blobs);
	REQUIRE_OK(change(CMD_OBJECT_REMOVE, at("a", STR_NONE)), f.e);
	put("a");
	CHECK_INT(content("a", STR_NONE, false), -1);
	REQUIRE_OK(change(CMD_OBJECT_REMOVE, at("a/b", STR_NONE)), f.e);
	CHECK_INT(content("a", STR_NONE, false), blobs);
	fixture_close(&f);
}

static void set_rule(struct lifecycle_rule rule)
{
	struct lifecycle l = { { &rule, 1 } };

	rule.enabled = true;
	REQUIRE_OK(
		RUN(&f, CMD_S3_SETTING, s3_setting,
	            { STR("b"), STR(S3_LIFECYCLE), rec_encode_arena(&f.a, lifecycle_fields, &l) }),
		f.e);
}

/* Asks for its expiry so many days later. Is the version gone then? */
static bool expires(int days, const char *key, struct str version)
{
	struct pair one = { str_of(key), version };

	f.now_ns += days * NS_PER_DAY;
	REQUIRE_OK(RUN(&f, CMD_LIFECYCLE_EXPIRE, lifecycle_batch, { STR(BUCKET), { &one, 1 } }),
	           f.e);
	return content(key, version, true) < 0;
}

TEST(the_leader_expires_only_what_the_rules_say)
{
	struct str v[3], marker;

	begin();
	set_rule((struct lifecycle_rule){ .prefix = STR("log"), .days = 2 });
	v[0] = put("log/1");
	put("other");
	CHECK(!expires(2, "log/1", v[0]) && expires(1, "log/1", v[0]) &&
	      !expires(0, "other", v[0]));
	set_rule((struct lifecycle_rule){ .days = 1, .size_under = BYTES });
	CHECK(!expires(0, "other", v[0]));
	set_rule((struct lifecycle_rule){ .days = 1,
	                                  .tags = { &(struct pair){ STR("a"), STR("") }, 1 } });
	CHECK(!expires(0, "other", v[0]));

	REQUIRE_OK(configure((struct bucket_versioning){ .status = VERSIONING_ENABLED }), f.e);
	set_rule((struct lifecycle_rule){ .noncurrent_days = 5, .keep = 1, .markers = true });
	v[0] = put("k");
	f.now_ns += 100 * NS_PER_DAY; /* days count from when it is superseded */
	for (int i = 1; i < 3; i++)
		v[i] = put("k");
	CHECK(!expires(5, "k", v[0]) && expires(1, "k", v[0]));
	CHECK(!expires(0, "k", v[1]) && !expires(0, "k", v[2]));
	REQUIRE_OK(change(CMD_OBJECT_REMOVE, at("k", STR_NONE)), f.e);
	marker = made.version.id;
	CHECK(!expires(0, "k", marker) && expires(0, "k", v[1]) && !expires(9, "k", v[2]));
	set_rule((struct lifecycle_rule){ .noncurrent_days = 5, .markers = true });
	CHECK(expires(0, "k", v[2]) && expires(0, "k", marker));

	v[0] = put("k"); /* becomes current again between the search and the command */
	v[1] = put("k");
	f.now_ns += 9 * NS_PER_DAY;
	REQUIRE_OK(change(CMD_OBJECT_REMOVE, at("k", v[1])), f.e);
	CHECK(!expires(0, "k", v[0]));
	set_rule((struct lifecycle_rule){ .days = 1 });
	CHECK(!expires(0, "k", v[0]) && content("k", STR_NONE, true) < 0);
	fixture_close(&f);
}

static int set_lock(struct str version, struct object_lock lock, bool bypass)
{
	struct object_change c = at("k", version);

	c.object.lock = lock;
	c.bypass = bypass;
	return change(CMD_OBJECT_LOCK, c);
}

static int destroy(struct str version, bool bypass)
{
	struct object_change c = at("k", version);

	c.bypass = bypass;
	return change(CMD_OBJECT_REMOVE, c);
}

TEST(no_command_of_a_tenant_destroys_a_locked_version)
{
	struct bucket_versioning locked = { .lock = true, .mode = LOCK_COMPLIANCE, .days = 30 };
	struct object_change by_manta;
	struct object_lock lock;
	struct str kept;
	int blob;

	begin();
	CHECK_ERR(configure(locked), f.e, "needs versioning");
	REQUIRE_OK(configure((struct bucket_versioning){ .status = VERSIONING_ENABLED }), f.e);
	REQUIRE_OK(configure(locked), f.e);
	by_manta = (struct object_change){ .path = STR(BUCKET "/k"), .source = STR(BUCKET "/k") };
	REQUIRE_OK(put_with(by_manta), f.e);
	kept = made.version.id, lock = made.lock, blob = blobs;
	REQUIRE_OK(configure((struct bucket_versioning){ .lock = true }), f.e);

	CHECK_ERR(destroy(kept, true), f.e, "compliance");
	CHECK_ERR(set_lock(kept, (struct object_lock){ 0 }, true), f.e, "compliance");
	lock.until.ns--;
	CHECK_ERR(set_lock(kept, lock, true), f.e, "compliance");
	lock.until.ns++, lock.mode = LOCK_GOVERNANCE;
	CHECK_ERR(set_lock(kept, lock, true), f.e, "compliance");
	CHECK_ERR(configure((struct bucket_versioning){ .status = VERSIONING_SUSPENDED }), f.e,
	          "stay");
	by_manta.set_meta = true;
	CHECK_ERR(change(CMD_OBJECT_UPDATE, by_manta), f.e, "compliance");
	CHECK_OK(change(CMD_OBJECT_LINK, by_manta), f.e);
	CHECK_OK(destroy(made.version.id, false), f.e); /* a link has a lock of its own */
	CHECK_OK(put_with(by_manta), f.e);
	CHECK_OK(destroy(made.version.id, false), f.e);
	CHECK_OK(change(CMD_OBJECT_REMOVE, by_manta), f.e);
	CHECK_ERR(change(CMD_OBJECT_REMOVE, (struct object_change){ .path = STR(BUCKET) }), f.e,
	          "has versions");
	CHECK_ERR(RUN(&f, CMD_ACCOUNT_RM, by_name, { STR("alice") }), f.e, "operator");
	set_rule((struct lifecycle_rule){ .days = 1, .noncurrent_days = 1 });
	CHECK(!expires(29, "k", kept));
	CHECK(content("k", kept, true) == blob &&
	      !fixture_has(&f, garbage_key(&f.a, node, arena_printf(&f.a, "%024d", blob))));

	REQUIRE_OK(set_lock(kept, (struct object_lock){ .hold = HOLD_ON }, false), f.e);
	CHECK(!expires(2, "k", kept));
	CHECK_ERR(destroy(kept, true), f.e, "legal hold");
	REQUIRE_OK(set_lock(kept, (struct object_lock){ .hold = HOLD_OFF }, false), f.e);
	lock.until.ns = f.now_ns + NS_PER_DAY;
	REQUIRE_OK(set_lock(kept, lock, false), f.e);
	CHECK_ERR(destroy(kept, false), f.e, "governance");
	CHECK_OK(destroy(kept, true), f.e);

	REQUIRE_OK(configure(locked), f.e);
	put("k");
	f.operator_ = true;
	CHECK_OK(RUN(&f, CMD_ACCOUNT_RM, by_name, { STR("alice") }), f.e);
	CHECK_INT(fixture_count(&f, KEY_OBJECT) + fixture_count(&f, KEY_BLOB), 0);
	fixture_close(&f);
}
