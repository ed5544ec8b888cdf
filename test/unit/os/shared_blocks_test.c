/* What shares a file's blocks must leave it writable in a full quota. These need XFS with project
 * quotas in /tmp, which test/debian13/guest gives them. */
#include "os/fd.h"
#include "os/path.h"
#include "os/quota.h"
#include "os/writers.h"
#include "runtime/parts.h"
#include "unit/test.h"

#include <fcntl.h>
#include <unistd.h>

#define FILE_BYTES (1 << 20)

static struct err e;
static _Alignas(4096) char bytes[FILE_BYTES];

/* It has the file data/db, and room for a copy of it. */
static int tree_make(void)
{
	auto_fd top = open(test_dir(), O_PATH | O_DIRECTORY | O_CLOEXEC), db = -1;
	int tree;

	REQUIRE(mkdirat(top, "tree", 0700) == 0);
	tree = openat(top, "tree", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (!quota_is_on(tree))
		test_skip("no project quotas on the file system of temporary files");
	REQUIRE_OK(quota_limit_tree(tree, FILE_BYTES * 5 / 2, 64, &e), e);
	REQUIRE(mkdirat(tree, "data", 0700) == 0);
	db = openat(tree, "data/db", O_WRONLY | O_CREAT | O_DIRECT | O_CLOEXEC, 0600);
	REQUIRE(write(db, bytes, FILE_BYTES) == FILE_BYTES);
	return tree;
}

static bool can_overwrite(int tree, const char *path)
{
	auto_fd fd = openat(tree, path, O_WRONLY | O_DIRECT | O_CLOEXEC);

	return write(fd, bytes, FILE_BYTES) == FILE_BYTES;
}

/* As an instance's snapshot is taken, and copied back for a start from it. */
TEST(a_copy_and_its_original_can_be_overwritten)
{
	auto_fd tree = tree_make(), from = openat(tree, "data", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_fd to = path_mkdirs(tree, "copy", 0700, &e);

	REQUIRE_OK(copy_into(from, to, &(struct copy_how){ .keep_owner = true, .mode = -1 }, &e),
	           e);
	CHECK(can_overwrite(tree, "data/db"));
	CHECK(can_overwrite(tree, "copy/db"));
}

TEST(the_write_barrier_takes_nothing_of_the_quota)
{
	auto_fd tree = tree_make(), data = openat(tree, "data", O_PATH | O_DIRECTORY | O_CLOEXEC);
	auto_fd db = openat(tree, "data/db", O_RDONLY | O_CLOEXEC);
	struct write_barrier barrier;

	REQUIRE_OK(quota_limit_tree(tree, FILE_BYTES, 3, &e), e);
	REQUIRE_OK(write_barrier_init(&barrier, data, &e), e);
	CHECK(write_barrier_wait(&barrier, db));
	CHECK(can_overwrite(tree, "data/db"));
}
