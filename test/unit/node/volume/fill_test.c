#include "unit/test.h"

#include "node/volume/fill.h"
#include "os/errand.h"
#include "os/mount.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/stat.h>

static struct arena arena;
static struct err e;
static struct cgroups cgroups;
static int dir, root;

static void prepare(size_t bytes)
{
	SKIP_UNLESS_ROOT();
	SKIP_UNDER_SANITIZERS();
	if (cgroups_open(&cgroups, arena_printf(&arena, "fill%d", getpid()).p, &e))
		SKIP(e.msg);
	dir = open(test_dir(), O_RDONLY | O_DIRECTORY);
	REQUIRE(mkdirat(dir, "from", 0750) == 0 && mkdirat(dir, "at", 0700) == 0);
	REQUIRE_OK(path_write(dir, "from/file",
	                      str_make(memset(arena_alloc(&arena, bytes), 'x', bytes), bytes), 0600,
	                      false, &e),
	           e);
	REQUIRE(fchownat(dir, "from", 70, 71, 0) == 0 && fchownat(dir, "from/file", 5, 6, 0) == 0);
	REQUIRE(symlinkat("/etc/passwd", dir, "from/link") == 0);
}

/* Into a file system of 1 MiB, whose root stays open as `root`. */
static int fill(void)
{
	const struct copy_worker who = {
		.dir = dir, .cgroups = &cgroups, .account = STR("alice"), .uid = 64999
	};
	int fs = mount_new("tmpfs", &(struct mount_option){ "size", "1m" }, 1, 0, &e), rc;

	REQUIRE_OK(fs, e);
	root = openat(fs, ".", O_RDONLY | O_DIRECTORY);
	rc = fill_file_system(&who, "from", &fs, "at", &e);
	errands_sweep(&cgroups, true);
	cgroups_remove(&cgroups, NULL);
	CHECK(faccessat(dir, "at/file", F_OK, 0) && errno == ENOENT);
	return rc;
}

TEST(a_file_system_is_filled_to_the_brim_with_owners_and_links)
{
	struct stat st;

	prepare(1010 << 10);
	REQUIRE_OK(fill(), e);
	REQUIRE(fstat(root, &st) == 0);
	CHECK(st.st_uid == 70 && st.st_gid == 71 && (st.st_mode & 07777) == 0750);
	REQUIRE(fstatat(root, "file", &st, 0) == 0);
	CHECK(st.st_uid == 5 && st.st_gid == 6 && st.st_size == 1010 << 10);
	CHECK(fstatat(root, "link", &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(st.st_mode));
}

TEST(files_that_do_not_fit_are_an_error)
{
	prepare(2 << 20);
	CHECK_ERR(fill(), e, "No space left");
}
