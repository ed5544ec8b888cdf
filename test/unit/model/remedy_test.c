#include "model/remedy.h"

#include "unit/test.h"

static const char *as_admin(struct arena *a, const char *text)
{
	return arena_cstr(a, remedy_add_flag(a, str_of(text), "triton ", "--as", STR("admin")));
}

TEST(a_remedy_gets_the_flag_in_each_command_that_takes_it)
{
	auto_arena a = ARENA_INIT;

	CHECK_STR(as_admin(&a, "`triton node list` or `docker ps`, then `triton log`."),
	          "`triton node list --as admin` or `docker ps`, then `triton log --as admin`.");
}

TEST(the_other_text_of_a_remedy_stays)
{
	static const char *const texts[] = { "",
		                             "triton log",
		                             "a `triton log",
		                             "``",
		                             "`a`triton log`",
		                             "`triton help recover`",
		                             "`triton log --as ann`" };
	auto_arena a = ARENA_INIT;

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		CHECK_STR(as_admin(&a, texts[i]), texts[i]);
}

static const char *for_ann(struct arena *a, const char *command)
{
	return arena_cstr(a, remedy_command(a, (struct remedy){ str_of(command), STR("ann") }));
}

TEST(a_remedy_names_its_account_with_the_flag_of_its_command)
{
	const struct remedy own = { .command = STR("triton volume undelete 1") };
	auto_arena a = ARENA_INIT;

	CHECK_STR(for_ann(&a, "triton volume undelete 1"),
	          "triton volume undelete 1 --account ann");
	CHECK_STR(for_ann(&a, "triton deploy -p a --from b"),
	          "triton deploy -p a --from b --act-as ann");
	CHECK_STR(for_ann(&a, "docker start db"), "docker start db");
	CHECK_STR(for_ann(&a, ""), "");
	CHECK(str_eq(remedy_command(&a, own), own.command));
}

TEST(a_quoted_remedy_names_its_account_once)
{
	const char *quoted = "run `triton volume restore v --account ann`, or `triton node list`";
	auto_arena a = ARENA_INIT;

	CHECK_STR(remedy_text_for(&a, str_of(quoted), STR("ann")), quoted);
}
