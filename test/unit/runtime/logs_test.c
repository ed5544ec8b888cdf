/* What `docker logs` answers while the container's log goes on and is rotated. */
#include "runtime/logs.h"

#include "base/clock.h"
#include "base/rand.h"
#include "os/path.h"
#include "runtime/jsonlog.h"
#include "unit/test.h"

#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define LINE 100

struct box {
	struct arena   a;
	struct runtime rt;
	struct str     id;
	int            dir, next;                     /* next: the number of the next line */
	struct jsonlog log;
};

static struct box box_make(int64_t max_size)
{
	struct box b = { .rt.data = open(test_dir(), O_PATH | O_DIRECTORY | O_CLOEXEC) };
	struct err e = { 0 };

	b.id = rand_hex(&b.a, 64);
	b.dir = path_mkdirs(b.rt.data, arena_printf(&b.a, "containers/%.*s", STR_ARG(b.id)).p, 0700, &e);
	REQUIRE_OK(b.dir, e);
	REQUIRE_OK(jsonlog_open(&b.log, b.dir, max_size, 10, &e), e);
	return b;
}

static void write_lines(struct box *b, int n)
{
	char line[LINE + 1];

	while (n--) {
		snprintf(line, sizeof(line), "%0*d\n", LINE - 1, b->next++);
		jsonlog_write(&b->log, 0, line, LINE);
	}
}

static _Noreturn void copy_and_exit(struct box *b, const struct logs_query *q, int conn, int out)
{
	fd_close_others((int[]){ b->dir, conn, out }, 3);
	_exit(-logs_copy(b->dir, q, conn, out, logs_news(arena_printf(&b->a, "/proc/self/fd/%d", b->dir).p), &(struct err){ 0 }));
}

static pid_t serve(struct box *b, bool follow, int *out)
{
	int p[2];
	pid_t pid;

	REQUIRE(pipe2(p, O_CLOEXEC) == 0);
	pid = fork();
	if (pid == 0)
		copy_and_exit(b, &(struct logs_query){ .follow = follow, .stdout_ = true, .tty = true, .tail = -1 }, -1, p[1]);
	close(p[1]);
	*out = p[0];
	return pid;
}

/* How many lines come, each one more than the last. */
static int lines_in_order(int out)
{
	char line[LINE + 1] = "";
	int n = 0;

	while (fd_read_full(out, line, LINE) == LINE && strtol(line, NULL, 10) == n)
		n++;
	return n;
}

/* The full pipe holds the reader up in the middle of the file. */
TEST(a_tail_has_no_line_that_came_meanwhile)
{
	const struct logs_query q = { .stdout_ = true, .tty = true, .tail = 20000 };
	struct box b = box_make(10 << 20);
	int p[2];

	write_lines(&b, (int)q.tail);
	REQUIRE(pipe2(p, O_CLOEXEC) == 0);
	if (fork() == 0)
		copy_and_exit(&b, &q, -1, p[1]);
	close(p[1]);
	REQUIRE(fd_readable(p[0], 10000));
	write_lines(&b, 1);
	CHECK_INT(lines_in_order(p[0]), q.tail);
}

TEST(a_slow_reader_misses_no_file)
{
	struct box b = box_make(200000);
	int out, waiting = 0;
	pid_t pid;

	write_lines(&b, 1000);
	pid = serve(&b, true, &out);
	while (waiting < 60000 && ioctl(out, FIONREAD, &waiting) == 0) /* the pipe is full: it stands in the first file */
		usleep(1000);
	write_lines(&b, 5000);
	CHECK(faccessat(b.dir, "log.4", F_OK, 0) == 0);
	CHECK_INT(lines_in_order(out), 6000);
	waitpid(pid, NULL, 0);
}

static long waits_of(pid_t pid)
{
	char path[32], text[8192] = "", *at;
	int fd;

	snprintf(path, sizeof path, "/proc/%d/status", (int)pid);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	REQUIRE(fd >= 0 && fd_read_full(fd, text, sizeof text - 1) > 0);
	close(fd);
	at = strstr(text, "\nvoluntary_ctxt_switches:");
	return at ? strtol(at + 25, NULL, 10) : 0;
}

/* A busy container may have many followers of its other stream. */
TEST(lines_for_others_do_not_wake_a_follower_each)
{
	struct box b = box_make(0);
	int out[2], conn[2];
	int64_t began;
	pid_t pid;

	REQUIRE(pipe2(out, O_CLOEXEC) == 0 && socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, conn) == 0);
	pid = fork();
	if (pid == 0)
		copy_and_exit(&b, &(struct logs_query){ .follow = true, .stderr_ = true, .tail = -1 }, conn[1], out[1]);
	began = clock_mono_ms();
	for (int i = 0; i < 1000; i++) {
		write_lines(&b, 1);
		if (clock_mono_ms() - began <= i)     /* on a busy machine, too, they come one a millisecond: rare ones do wake it each */
			usleep(1000);
	}
	CHECK(waits_of(pid) < 400);
	close(conn[0]);
	waitpid(pid, NULL, 0);
}

TEST(a_log_is_read_while_it_is_renamed)
{
	struct box b = box_make(0);
	int out;
	pid_t pid;

	write_lines(&b, 10);
	REQUIRE(renameat(b.dir, "log", b.dir, "log.1") == 0);
	pid = serve(&b, false, &out);
	CHECK_INT(lines_in_order(out), 10);
	waitpid(pid, NULL, 0);
}

TEST(what_follows_a_full_disk_is_read)
{
	char line[LINE + 1] = "";
	struct box b;
	int out, fd;
	pid_t pid;

	SKIP_UNLESS_ROOT();
	REQUIRE(unshare(CLONE_NEWNS) == 0 && mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0);
	REQUIRE(mount("tmpfs", test_dir(), "tmpfs", 0, "size=200k") == 0);
	b = box_make(0);
	fd = openat(b.dir, "other", O_WRONLY | O_CREAT, 0600);
	REQUIRE(posix_fallocate(fd, 0, 100000) == 0);
	write_lines(&b, 2000);
	REQUIRE(ftruncate(fd, 0) == 0);
	write_lines(&b, 1);
	pid = serve(&b, false, &out);
	while (fd_read_full(out, line, LINE) == LINE)
		;
	CHECK_INT(strtol(line, NULL, 10), 2000);
	waitpid(pid, NULL, 0);
}

TEST(a_long_line_comes_back_whole_with_one_time)
{
	const struct logs_query q = { .stdout_ = true, .tty = true, .timestamps = true, .whole_lines = true, .tail = -1 };
	static char line[40000], back[sizeof line + 100];
	const size_t stamp = strlen("2027-01-01T00:00:00.000000000Z ");
	struct err e;

	for (size_t shift = 0; shift < 4; shift++) {
		struct box b = box_make(0);
		auto_fd out = openat(b.dir, "out", O_RDWR | O_CREAT, 0600);
		size_t n = shift;

		memset(line, 'x', shift);
		for (; n + 5 < sizeof line; n += 4)
			memcpy(line + n, "\xf0\x9f\x90\x99", 4);
		line[n++] = '\n';
		jsonlog_write(&b.log, 0, line, 5001);
		jsonlog_write(&b.log, 0, line + 5001, n - 5001);
		REQUIRE_OK(logs_copy(b.dir, &q, -1, out, -1, &e), e);
		CHECK_INT(pread(out, back, sizeof back, 0), stamp + n);
		CHECK(memcmp(back + stamp, line, n) == 0);
	}
}
