/* The limits of initial files, and what they count against. */
#include "base/version.h"
#include "model/container/initial_files.h"
#include "unit/store/fixture.h"

#include <errno.h>

static struct fixture f;
static const char zeros[INITIAL_CHUNK_BYTES];

static void open_with(void)
{
	fixture_open(&f);
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = STR("node1"), .name = STR("n1"), .records = triton_records }),
	           f.e);
}

static int add(const struct container *c, int archive, size_t bytes)
{
	return RUN(&f, CMD_INITIAL_FILES_ADD, initial_chunk,
	           { .id = c->id,
	             .node = c->node,
	             .archive = arena_printf(&f.a, "%016x", archive),
	             .last = true,
	             .data = str_make(zeros, bytes) });
}

/* What the account holds in the state, after `more` bytes were added to that sum. */
static int64_t held(int64_t more)
{
	struct txn t;
	int64_t bytes;

	REQUIRE_OK(txn_begin(&t, &f.db, &f.e), f.e);
	bytes = txn_held(&t, f.account) + more;
	REQUIRE_OK(
		txn_put_raw(&t, STR("b/alice"), arena_printf(&f.a, "%lld", (long long)bytes), &f.e),
		f.e);
	REQUIRE_OK(txn_commit(&t, (uint64_t)++f.revision, 1, &f.e), f.e);
	return bytes;
}

TEST(they_count_against_the_account_until_the_container_is_removed)
{
	struct container c = { 0 };
	int64_t before;
	int archives = 0;

	open_with();
	before = held(0);
	REQUIRE_OK(fixture_create(&f, "web", &c), f.e);
	while (add(&c, archives, sizeof zeros) == 0)
		archives++;
	CHECK_INT(f.e.code, EFBIG);
	CHECK_INT(archives, INITIAL_BYTES_MAX / INITIAL_CHUNK_BYTES);
	CHECK(held(0) > before + INITIAL_BYTES_MAX);
	REQUIRE_OK(RUN(&f, CMD_CONTAINER_REMOVE, container_remove, { .id = c.id }), f.e);
	REQUIRE_OK(RUN(&f, CMD_NODE_REPORT, node_report, { .id = c.id, .removed = true }), f.e);
	CHECK_INT(fixture_count(&f, "f/"), 0);
	CHECK_INT(held(0), before);
	fixture_close(&f);
}

TEST(they_leave_the_account_room_for_records)
{
	struct container c = { 0 };

	open_with();
	held(ACCOUNT_HELD_MAX / 2);
	REQUIRE_OK(fixture_create(&f, "web", &c), f.e);
	CHECK(add(&c, 0, 1024));
	CHECK_INT(f.e.code, EFBIG);
	fixture_close(&f);
}

TEST(a_copy_to_a_node_that_the_container_has_left_is_rejected)
{
	struct container c = { 0 };

	open_with();
	REQUIRE_OK(fixture_create(&f, "web", &c), f.e);
	c.node = STR("node2");
	CHECK(add(&c, 0, 1024));
	CHECK_INT(f.e.code, EBUSY);
	fixture_close(&f);
}
