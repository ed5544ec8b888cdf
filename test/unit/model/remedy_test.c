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
