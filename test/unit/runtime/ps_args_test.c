/* The arguments of `docker top`, judged by the table that they give for this process. */
#include "runtime/ps_args.h"

#include "base/fd.h"
#include "runtime/top.h"
#include "unit/test.h"

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

static struct arena arena;
static struct top_table table;
static struct err e;

static int top(struct str args)
{
	auto_fd proc = open("/proc", O_PATH | O_CLOEXEC);

	return runtime_top(&arena, proc, &(pid_t){ getpid() }, 1, args, &table, &e);
}

TEST(options_choose_the_columns)
{
	static const char *const cases[][2] = {
		{ "", "UID PID PPID C STIME TTY TIME CMD" },
		{ "ef", "UID PID PPID C STIME TTY TIME CMD" },
		{ "-e  -fwwH", "UID PID PPID C STIME TTY TIME CMD" },
		{ "-auxww", "USER PID %CPU %MEM VSZ RSS TTY STAT START TIME COMMAND" },
		{ "faux --sort -%mem", "USER PID %CPU %MEM VSZ RSS TTY STAT START TIME COMMAND" },
		{ "-x", "PID TTY STAT TIME COMMAND" },
		{ "-A", "PID TTY TIME CMD" },
		{ "-elf", "S UID PID PPID C PRI NI SZ STIME TTY TIME CMD" },
		{ "axjf", "PPID PID PGID SID TTY TPGID STAT UID TIME COMMAND" },
		{ "-eo pid=ID,user:20 -oetimes", "ID USER ELAPSED" },
		{ "axo pid, comm lstart", "PID COMMAND STARTED" },
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
		REQUIRE_OK(top(str_of(cases[i][0])), e);
		CHECK_STR(strs_join(&arena, &table.titles, ' '), cases[i][1]);
		CHECK_INT(table.n, 1);
	}
}

TEST(selections_add_up)
{
	REQUIRE_OK(top(STR("-C nothing")), e);
	CHECK_INT(table.n, 0);
	REQUIRE_OK(top(arena_printf(&arena, "-C nothing -p 0,%d", getpid())), e);
	CHECK_INT(table.n, 1);
	REQUIRE_OK(top(STR("-C nothing -e")), e);
	CHECK_INT(table.n, 1);
}

TEST(errors_name_the_cause)
{
	CHECK_ERR(top(STR("-eLf")), e, "option \"-L\" is not supported");
	CHECK_ERR(top(STR("-o pid,nosuch")), e, "unknown column \"nosuch\"");
	CHECK_ERR(top(STR("aux --sort")), e, "needs a value");
	CHECK_ERR(top(STR("-u postgres")), e, "as a number");
	CHECK_ERR(top(STR("k c,c,c,c,c")), e, "more than 4 sort keys");
	CHECK_ERR(top(arena_printf(&arena, "%*s", PS_ARGS_MAX + 1, "aux")), e,
	          "bytes of arguments");
}

TEST(random_arguments_give_a_whole_table_or_an_error)
{
	static const char *const words[] = { "-e",     "-f",   "-F", "-l", "-j",     "l",
		                             "j",      "aux",  "f",  "-o", "--sort", "pid",
		                             "time,s", "-rss", "-",  "" };

	for (int round = 0; round < 500; round++) {
		struct strs args = { 0 };

		for (uint64_t n = test_rand() % 5; n; n--)
			strs_add(&arena, &args,
			         str_of(words[test_rand() % (sizeof(words) / sizeof(*words))]));
		if (top(strs_join(&arena, &args, ' ')))
			CHECK_INT(e.code, EINVAL);
		else
			CHECK(table.n == 1 && table.titles.n &&
			      table.rows[0].cells.n == table.titles.n);
	}
}
