/* What a node that is short of disk space may give up. */
#include "model/node/tidy.h"

#include "base/clock.h"
#include "base/version.h"
#include "model/image/build.h"
#include "model/node/failover.h"
#include "model/volume/migration.h"
#include "unit/store/fixture.h"

static struct fixture f;

static void open_nodes(void)
{
	fixture_open(&f);
	for (int i = 3; i >= 1; i--) {
		f.node = arena_printf(&f.a, "node%d", i);
		REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
		               { .id = f.node, .name = f.node, .records = triton_records }),
		           f.e);
	}
}

static struct str id_of(int digit)
{
	return arena_printf(&f.a, "sha256:%c%063d", digit, 0);
}

static void put(char digit, struct image image, const char *refs)
{
	struct image_put q = { .image = image };
	struct str rest = str_of(refs), ref;

	q.image.id = id_of(digit);
	q.image.size = 100;
	while (*refs && str_next(&rest, ' ', &ref))
		strs_add(&f.a, &q.refs, ref);
	REQUIRE_OK(fixture_run(&f, CMD_IMAGE_PUT, image_put_fields, &q, NULL, NULL), f.e);
	f.now_ns += NS_PER_SECOND;
}

static void put_step(char digit, char parent, const char *refs)
{
	static struct image_history history = { .size = 1 };

	put(digit,
	    (struct image){ .parent = id_of(parent),
	                    .step = STR("step"),
	                    .made_on = f.node,
	                    .comment = STR(MODERN_COMMENT),
	                    .history = { &history, 1 } },
	    refs);
}

static int64_t tidy_by(const char *node, struct tidy q)
{
	struct tidy done = { 0 };

	f.node = str_of(node);
	q.bytes = q.bytes ?: INT64_MAX;
	REQUIRE_OK(fixture_run(&f, CMD_NODE_TIDY, tidy_fields, &q, tidy_fields, &done), f.e);
	return done.count;
}

static struct str left(void)
{
	struct str digits = STR("");

	for (int digit = '1'; digit <= '9'; digit++)
		if (fixture_has(&f, key_make(&f.a, KEY_IMAGE, f.account, id_of(digit))))
			digits = arena_printf(&f.a, "%s%c", digits.p, digit);
	return digits;
}

TEST(nodes_that_are_all_short_of_space_leave_two_copies)
{
	static const char *const nodes[] = { "node1", "node2", "node3" };
	struct str name;

	open_nodes();
	put('1', (struct image){ .made_on = f.node }, "mine:1");
	name = arena_printf(&f.a, "alice/%s", id_of('1').p);
	for (int i = 0; i < 3; i++) {
		f.node = str_of(nodes[i]);
		REQUIRE_OK(RUN(&f, CMD_IMAGE_HOLDINGS, image_holdings, { .added = { &name, 1 } }),
		           f.e);
	}
	f.operator_ = true;
	REQUIRE_OK(
		RUN(&f, CMD_NODE_STATE, node_update, { .id = STR("node3"), .state = STR("lost") }),
		f.e);
	CHECK_INT(tidy_by("node1", (struct tidy){ 0 }), 0);
	REQUIRE_OK(RUN(&f, CMD_NODE_STATE, node_update, { .id = STR("node3"), .state = STR("up") }),
	           f.e);
	for (int i = 0; i < 3; i++)
		CHECK_INT(tidy_by(nodes[i], (struct tidy){ 0 }), i == 0);
	CHECK(!fixture_has(&f, key_make(&f.a, KEY_IMAGE_COPY, STR("node1"), name)));
	fixture_close(&f);
}

TEST(the_target_of_a_move_keeps_the_image_that_it_has_fetched_for_it)
{
	static const char *const nodes[] = { "node1", "node2", "node3" };
	struct container c = { 0 };
	struct migration m = { 0 };
	struct str name, target;

	open_nodes();
	put('1', (struct image){ .made_on = f.node }, "mine:1");
	name = arena_printf(&f.a, "alice/%s", id_of('1').p);
	for (int i = 0; i < 3; i++) {
		f.node = str_of(nodes[i]);
		REQUIRE_OK(RUN(&f, CMD_IMAGE_HOLDINGS, image_holdings, { .added = { &name, 1 } }),
		           f.e);
	}
	f.image_id = id_of('1');
	REQUIRE_OK(fixture_create(&f, "mover", &c), f.e);
	REQUIRE_OK(fixture_run(&f, CMD_MIGRATION_BEGIN, migration_begin_fields,
	                       &(struct migration_begin){ .container = c.id }, migration_fields,
	                       &m),
	           f.e);
	target = arena_str(&f.a, m.target);
	CHECK_INT(tidy_by(target.p, (struct tidy){ 0 }), 0);
	REQUIRE_OK(RUN(&f, CMD_MIGRATION_ACTION, migration_step,
	               { .id = m.id, .action = STR("abort") }),
	           f.e);
	CHECK_INT(tidy_by(target.p, (struct tidy){ 0 }), 1);
	fixture_close(&f);
}

TEST(build_cache_goes_but_nothing_that_has_a_name_or_is_no_step)
{
	const struct tidy cache = { .stage = TIDY_CACHE };

	open_nodes();
	put('1', (struct image){ .made_on = f.node }, "");
	put_step('2', '1', "");
	put_step('3', '2', "");
	put('4', (struct image){ 0 }, "base:1");
	put_step('5', '4', "");
	put_step('6', '5', "app:1");
	put_step('7', '5', "");
	CHECK_INT(tidy_by("node1", cache), 0);
	f.now_ns += 2 * NS_PER_MINUTE;
	CHECK_INT(tidy_by("node2", cache), 0);
	CHECK_INT(tidy_by("node1", (struct tidy){ .stage = TIDY_CACHE, .building = true }), 0);
	CHECK_INT(tidy_by("node1", cache), 3);
	CHECK_STR(left(), "1456");
	fixture_close(&f);
}

TEST(only_unused_images_that_a_registry_has_go_and_the_oldest_first)
{
	const struct tidy pulled = { .stage = TIDY_PULLED };
	struct container c = { 0 };

	open_nodes();
	put('2', (struct image){ 0 }, "old:1 old@sha256:2");
	put('1', (struct image){ 0 }, "new:1 new@sha256:1");
	put('3', (struct image){ 0 }, "named:1 named@sha256:3");
	REQUIRE_OK(RUN(&f, CMD_IMAGE_TAG, image_tag,
	               { .ref = STR("named:mine"), .image_id = id_of('3') }),
	           f.e);
	put('4', (struct image){ .made_on = f.node }, "loaded:1 loaded@sha256:4");
	put('5', (struct image){ 0 }, "used:1 used@sha256:5");
	put('6', (struct image){ 0 }, "bare:1");
	f.image_id = id_of('5');
	REQUIRE_OK(fixture_create(&f, "user", &c), f.e);
	CHECK_INT(tidy_by("node1", pulled), 0);
	f.now_ns += 2 * NS_PER_MINUTE;
	CHECK_INT(tidy_by("node1", (struct tidy){ .stage = TIDY_PULLED, .bytes = 1 }), 1);
	CHECK_STR(left(), "13456");
	CHECK_INT(tidy_by("node1", pulled), 1);
	CHECK_STR(left(), "3456");
	CHECK(!fixture_has(&f, STR("t/alice/new:1")));
	fixture_close(&f);
}
