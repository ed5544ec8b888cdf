#include "runtime/runtime.h"

#include "os/fd.h"
#include "os/path.h"
#include "unit/test.h"

#include <errno.h>
#include <fcntl.h>

static struct arena a;
static struct err e;

static void tree_make(int top, const char *path, int files)
{
	auto_fd dir = path_mkdirs(top, path, 0700, &e);

	while (files--)
		REQUIRE_OK(
			path_write(dir, arena_printf(&a, "%d", files).p, STR(""), 0600, false, &e),
			e);
}

static struct strs names_in(int top, const char *path)
{
	struct strs names = { 0 };

	REQUIRE_OK(path_list(&a, top, path, &names, &e), e);
	return names;
}

TEST(a_removal_whose_time_is_up_makes_progress_and_can_go_on)
{
	auto_fd top = open(test_dir(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int calls = 1;

	tree_make(top, "tree/a/b", 10);
	tree_make(top, "tree/c", 10);
	for (; path_remove_tree_until(top, "tree", 0, &e); calls++)
		REQUIRE(e.code == ETIMEDOUT && calls < 30);
	CHECK(calls >= 20);
	CHECK_INT(names_in(top, ".").n, 0);
}

TEST(the_trash_of_all_owners_goes_and_nothing_else)
{
	auto_fd top = open(test_dir(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct runtime rt = { .data = top };

	tree_make(top, "fs/trash/anything", 3);
	tree_make(top, "fs/containers/one/upper", 3);
	tree_make(top, "fs/containers/stays", 3);
	tree_make(top, "fs/volumes/bob/data", 3);
	REQUIRE_OK(path_put_aside_for(top, "fs/containers/one", STR("ann"), &e), e);
	REQUIRE_OK(path_put_aside(top, "fs/volumes/bob/data", &e), e);
	CHECK_STR(path_aside_owner(names_in(top, "fs/containers").v[0]), "ann");
	CHECK_OK(runtime_empty_trash(&rt, &e), e);
	CHECK_INT(names_in(top, "fs/trash").n + names_in(top, "fs/volumes/bob").n, 0);
	CHECK_INT(names_in(top, "fs/containers").n, 1);
	CHECK_INT(names_in(top, "fs/containers/stays").n, 3);
}
