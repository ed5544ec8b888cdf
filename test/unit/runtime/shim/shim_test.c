/* The shim between a container and those attached to it: slow ones, silent ones, those that went. */
#include "unit/runtime/box.h"
#include "base/clock.h"
#include "os/fd.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>

/* The client's end of a stream that is attached from the start. */
static int attached(struct box *b, struct attach_opts opts)
{
	struct runtime_attach at = { .opts = opts };
	int pair[2];

	REQUIRE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == 0);
	at.fd = pair[1];
	box_start(b, &at, 1);
	close(pair[1]);
	box_event(b, EVENT_STARTED);
	return pair[0];
}

static int64_t cpu_ms(pid_t pid)
{
	struct timespec t;
	clockid_t clock;

	REQUIRE(clock_getcpuclockid(pid, &clock) == 0 && clock_gettime(clock, &t) == 0);
	return t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

/* All that goes without waiting. */
static size_t fill(int fd)
{
	static const char zeros[4096];
	size_t sent = 0;
	ssize_t n;

	while ((n = send(fd, zeros, sizeof zeros, MSG_DONTWAIT)) > 0 || sent == 0)
		sent += n > 0 ? (size_t)n : 0;
	return sent;
}

TEST(shim_rests_while_input_that_ended_waits)
{
	struct box b;
	int64_t before;
	size_t sent;
	int fd;

	box_open(&b);
	b.spec.stdin_open = b.spec.stdin_once = true;
	box_sh(&b, "sleep 1.5; exec wc -c");
	fd = attached(&b, (struct attach_opts){ .stdin_ = true });
	sent = fill(fd);
	clock_sleep_ms(100);                          /* the shim took some of it */
	sent += fill(fd);
	REQUIRE(shutdown(fd, SHUT_WR) == 0);
	before = cpu_ms(b.child);
	clock_sleep_ms(500);
	CHECK(cpu_ms(b.child) - before < 100);
	CHECK_INT(box_event(&b, EVENT_EXIT).exit_code, 0);
	box_ack(&b);
	CHECK_STR(box_output(&b, "stdout"), arena_printf(&b.a, "%zu\n", sent).p);
	close(fd);
	box_close(&b);
}

TEST(shim_writes_the_input_of_a_client_that_went)
{
	struct box b;
	size_t sent;
	int fd;

	box_open(&b);
	b.spec.stdin_open = b.spec.stdin_once = true;
	box_sh(&b, "sleep 0.5; exec wc -c");
	fd = attached(&b, (struct attach_opts){ .stdin_ = true });
	sent = fill(fd);
	clock_sleep_ms(100);
	sent += fill(fd);
	close(fd);
	CHECK_INT(box_event(&b, EVENT_EXIT).exit_code, 0);
	box_ack(&b);
	CHECK_STR(box_output(&b, "stdout"), arena_printf(&b.a, "%zu\n", sent).p);
	box_close(&b);
}

TEST(shim_tells_an_exit_whoever_reads_no_output)
{
	struct box b;
	int fd;

	box_open(&b);
	box_sh(&b, "exec cat /dev/zero");
	fd = attached(&b, (struct attach_opts){ .stdout_ = true });
	clock_sleep_ms(300);                          /* the workload waits for us by now */
	box_signal(&b, SIGKILL);
	CHECK_INT(box_event(&b, EVENT_EXIT).exit_code, 137);
	close(fd);
	box_ack(&b);
	box_close(&b);
}

/* Locked while anything of a run is mounted. */
static int lock_of(struct box *b)
{
	struct str path = arena_printf(&b->a, "fs/containers/%.*s/lock", STR_ARG(b->spec.id));
	struct err e = { 0 };
	int fd = path_open(b->rt.data, path.p, O_RDONLY, 0, &e);

	REQUIRE(fd >= 0);
	return fd;
}

TEST(shim_lets_the_mounts_go_whoever_waits_for_what)
{
	struct box b;
	int fd, lock, busy = -1;

	SKIP_UNDER_SANITIZERS();                      /* their threads begin with calls that the shim may not make */
	box_open(&b);
	box_sh(&b, "exec cat /dev/zero");
	fd = attached(&b, (struct attach_opts){ .stdout_ = true });
	lock = lock_of(&b);
	CHECK(flock(lock, LOCK_EX | LOCK_NB) < 0 && errno == EWOULDBLOCK);
	clock_sleep_ms(300);                          /* more is written than the way to us holds */
	box_signal(&b, SIGKILL);
	CHECK_INT(box_event(&b, EVENT_EXIT).exit_code, 137);
	for (int i = 0; busy && i < 5000; i++) {
		busy = flock(lock, LOCK_EX | LOCK_NB);
		clock_sleep_ms(1);
	}
	CHECK_INT(busy, 0);
	CHECK(waitpid(b.child, NULL, WNOHANG) == 0);  /* and it waits still: for us, and for the reader */
	close(lock);
	close(fd);
	box_ack(&b);
	box_close(&b);
}

TEST(shim_reads_a_terminal_that_is_opened_again)
{
	char text[16] = "";
	struct box b;
	int fd;

	box_open(&b);
	b.spec.tty = true;
	box_sh(&b, "exec <&- >&- 2>&-; sleep 0.3; echo again >/dev/console; exec sleep 100");
	fd = attached(&b, (struct attach_opts){ .stdout_ = true });
	REQUIRE(setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &(struct timeval){ .tv_sec = 3 }, sizeof(struct timeval)) == 0);
	CHECK(recv(fd, text, 7, MSG_WAITALL) == 7);   /* a terminal writes the end of the line apart */
	CHECK_STR(str_of(text), "again\r\n");
	box_signal(&b, SIGKILL);
	CHECK_INT(box_event(&b, EVENT_EXIT).exit_code, 137);
	close(fd);
	box_ack(&b);
	box_close(&b);
}

TEST(shim_gives_a_probe_its_time_again_after_a_pause)
{
	struct runtime_event ev;
	struct err e = { 0 };
	struct box b;

	box_open(&b);
	box_args(&b, "sleep", "60", NULL);
	b.spec.health = (struct healthcheck){ .interval = 1000000, .timeout = 1000000000, .retries = 1 };
	strs_add(&b.a, &b.spec.health_args, STR("sleep"));
	strs_add(&b.a, &b.spec.health_args, STR("0.5"));
	box_start(&b, NULL, 0);
	box_event(&b, EVENT_STARTED);
	clock_sleep_ms(300);                          /* the first probe begins after 100 and goes on until 600 */
	runtime_pause(&b.rt, b.spec.id, true, &e);
	clock_sleep_ms(1500);
	CHECK_OK(runtime_pause(&b.rt, b.spec.id, true, &e), e);
	CHECK_OK(runtime_pause(&b.rt, b.spec.id, false, &e), e);
	ev = box_event(&b, EVENT_PROBE);
	CHECK_INT(ev.exit_code, 0);
	ev = box_event(&b, EVENT_HEALTH);
	CHECK_STR(ev.health.status, "healthy");
	box_close(&b);
}

static size_t logs_left(struct box *b)
{
	struct strs names = { 0 };
	struct err e = { 0 };

	CHECK_OK(runtime_empty_trash(&b->rt, &e), e);
	CHECK_OK(path_list(&b->a, b->rt.data, "containers", &names, &e), e);
	return names.n;
}

TEST(shim_log_of_a_removed_container_stays_for_its_reader)
{
	struct err e = { 0 };
	struct box b;
	int dir;

	box_open(&b);
	box_sh(&b, "echo said");
	CHECK_INT(box_run(&b), 0);
	dir = runtime_logs_hold(&b.rt, b.spec.id, &e);
	CHECK_OK(runtime_remove(&b.rt, STR(""), b.spec.id, &e), e);
	CHECK_INT(logs_left(&b), 1);
	CHECK_INT(faccessat(dir, "log", F_OK, 0), 0);
	close(dir);
	CHECK_INT(logs_left(&b), 0);
	box_close(&b);
}
