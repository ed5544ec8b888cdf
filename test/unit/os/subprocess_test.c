#include "os/subprocess.h"

#include "unit/test.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

static int shell(const char *script, struct subprocess p)
{
	p.argv = ARGV("sh", "-c", script);
	return subprocess_wait(subprocess_start(&p, NULL));
}

TEST(a_capture_has_both_outputs_and_the_status)
{
	struct subprocess p = { .argv = ARGV("sh", "-c", "cat; echo $A$B >&2; exit 3"),
		                .env = ARGV("A=given") };
	auto_arena a = ARENA_INIT;
	struct str said;

	setenv("B", "inherited", 1);
	CHECK_INT(subprocess_capture(&a, p, "input ", &said, NULL), 3);
	CHECK_STR(said, "input given\n");
}

static int refuse(struct err *e)
{
	return err_set(e, EPERM, "refused");
}

TEST(a_failed_start_says_why_and_leaves_no_child)
{
	struct subprocess p = { .argv = ARGV("/no/such/program") };
	struct err e;

	CHECK_ERR(subprocess_start(&p, &e), e, "run /no/such/program");
	CHECK_INT(e.code, ENOENT);
	p.prepare = refuse;
	CHECK_ERR(subprocess_start(&p, &e), e, "refused");
	p.out = -1;
	CHECK_ERR(subprocess_start(&p, &e), e, "redirect");
	CHECK_INT(wait(NULL), -1);
}

TEST(signals_are_reset_except_for_nohup)
{
	sigset_t all;

	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, NULL);
	signal(SIGPIPE, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	CHECK_INT(shell("kill -HUP $$; kill -PIPE $$", (struct subprocess){ 0 }), 128 + SIGPIPE);
	CHECK_INT(shell("exec sleep 15", (struct subprocess){ .timeout_s = 1 }), 128 + SIGALRM);
}

TEST(it_gets_the_descriptors_that_are_named)
{
	int fd = dup3(2, 40, O_CLOEXEC);

	CHECK_INT(shell("test -e /dev/fd/40", (struct subprocess){ 0 }), 1);
	CHECK_INT(shell("test -e /dev/fd/40", (struct subprocess){ .keep = &fd, .keep_count = 1 }),
	          0);
	CHECK_INT(shell("test /dev/fd/1 -ef /dev/null", (struct subprocess){ .out = DEV_NULL }), 0);
}
