/* Starts by a zygote are starts like others; one that cannot help changes nothing; none leaves anything behind. */
#include "unit/runtime/box.h"
#include "base/clock.h"
#include "os/fd.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/wait.h>

/* The child of `pid` that has this name; waits for it. */
static pid_t child_of(pid_t pid, const char *name)
{
	char path[64], comm[32];
	int child;

	for (int i = 0; i < 5000; i++) {
		snprintf(path, sizeof path, "/proc/%d/task/%d/children", (int)pid, (int)pid);
		FILE *f = fopen(path, "re"), *c;

		while (f && fscanf(f, "%d", &child) == 1) {
			snprintf(path, sizeof path, "/proc/%d/comm", child);
			c = fopen(path, "re");
			if (c && fscanf(c, "%31s", comm) == 1 && strcmp(comm, name) == 0) {
				fclose(c);
				fclose(f);
				return child;
			}
			if (c)
				fclose(c);
		}
		if (f)
			fclose(f);
		clock_sleep_ms(1);
	}
	REQUIRE(!"there is such a child");
	return -1;
}

static bool children_ended(pid_t pid)
{
	char path[64];
	bool ended = true;
	int child;

	snprintf(path, sizeof path, "/proc/%d/task/%d/children", (int)pid, (int)pid);
	FILE *f = fopen(path, "re");

	REQUIRE(f);
	while (ended && fscanf(f, "%d", &child) == 1)
		ended = box_ended(child);
	fclose(f);
	return ended;
}

static pid_t nursery_pid(void) { return child_of(getpid(), "triton-nursery"); }

static pid_t another_zygote(struct box *b, int *sock)
{
	struct err e = { 0 };

	*sock = zygote_new(&b->rt, &e);
	REQUIRE(*sock >= 0);
	return child_of(nursery_pid(), "triton-zygote");
}

static pid_t new_zygote(struct box *b, int *sock)
{
	box_open(b);
	return another_zygote(b, sock);
}

/* As the node does it: true when the zygote took the order. */
static bool order(struct box *b, int zygote, const struct runtime_attach *at, size_t n)
{
	int pair[2], sock;

	REQUIRE(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) == 0);
	sock = zygote_order(zygote, &b->spec, at, n, pair[1]);
	close(pair[1]);
	b->report = pair[0];
	if (sock >= 0)
		fd_readable(sock, ZYGOTE_TAKE_MS);
	return zygote_took(sock);
}

TEST(zygote_becomes_a_container)
{
	struct box b;
	int sock, streams[2];
	pid_t pid = new_zygote(&b, &sock);
	struct runtime_attach at = { .opts.stdout_ = true };
	char *text;
	size_t n;

	REQUIRE(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, streams) == 0);
	at.fd = streams[1];
	b.child = pid;
	b.spec.hostname = STR("from-a-zygote");
	box_sh(&b, "hostname; cat /proc/self/cgroup; exit 5");
	REQUIRE(order(&b, sock, &at, 1));
	close(streams[1]);
	box_event(&b, EVENT_STARTED);
	CHECK_INT(box_event(&b, EVENT_EXIT).exit_code, 5);
	/* A client that attached before has its output; nothing tells the container how it was born. */
	text = box_read_all(streams[0], &n);
	CHECK(memmem(text, n, "from-a-zygote\n", 14));
	CHECK(!memmem(text, n, "spare-", 6));
	free(text);
	close(streams[0]);
	box_ack(&b);
	box_close(&b);
}

TEST(zygote_limits_are_the_containers)
{
	struct box b;
	int sock;
	struct cgroup_stats st = { 0 };
	struct err e = { 0 };
	char id[65];

	b.child = new_zygote(&b, &sock);
	b.spec.memory = 32 << 20;
	b.spec.pids = 17;
	box_sh(&b, "cat >/dev/null");
	b.spec.stdin_open = true;
	REQUIRE(order(&b, sock, NULL, 0));
	box_event(&b, EVENT_STARTED);
	snprintf(id, sizeof id, "%.*s", STR_ARG(b.spec.id));
	CHECK_OK(cgroup_read(&b.rt.cgroups, id, &st, &e), e);
	CHECK_INT(st.memory_limit, 32 << 20);
	CHECK_INT(st.pids_limit, 18);                 /* the agent on top */
	CHECK(st.pids >= 2);                          /* init and the agent */
	CHECK_OK(cgroup_kill(&b.rt.cgroups, id, &e), e);
	CHECK_INT(box_event(&b, EVENT_EXIT).exit_code, 137);
	box_ack(&b);
	box_close(&b);
}

TEST(zygote_tells_failures)
{
	struct box b;
	int sock;
	struct runtime_event ev;

	b.child = new_zygote(&b, &sock);
	box_args(&b, "nosuch", NULL);
	REQUIRE(order(&b, sock, NULL, 0));
	ev = box_event(&b, EVENT_FAILED);
	CHECK_INT(ev.exit_code, 127);
	CHECK(str_find_str(ev.error, STR("executable file not found")) >= 0);
	CHECK(box_ended(b.child));
	b.child = 0;
	box_close(&b);
}

/* Init exists by then, and the zygote waits for all its children. */
TEST(zygote_ends_init_when_a_limit_is_refused)
{
	struct box b;
	int sock;
	struct runtime_event ev;
	struct strs groups;
	struct err e = { 0 };
	auto_arena a = ARENA_INIT;

	b.child = new_zygote(&b, &sock);
	b.spec.cpu_quota_us = 1;                      /* the kernel takes 1,000 at least */
	box_sh(&b, "true");
	REQUIRE(order(&b, sock, NULL, 0));
	ev = box_event(&b, EVENT_FAILED);
	CHECK(str_find_str(ev.error, STR("limit CPU")) >= 0);
	CHECK(box_ended(b.child));
	CHECK_OK(cgroup_list(&a, &b.rt.cgroups, &groups, &e), e);
	CHECK_INT(groups.n, 0);
	b.child = 0;
	box_close(&b);
}

TEST(zygote_that_is_dead_or_too_small_takes_nothing)
{
	struct box b;
	int sock;
	pid_t pid = new_zygote(&b, &sock);
	struct err e = { 0 };
	char *big;

	kill(pid, SIGKILL);
	CHECK(box_ended(pid));
	CHECK(!order(&b, sock, NULL, 0));
	close(b.report);
	for (int i = 0; i < 5000; i++) {              /* its agent goes with it; then the group can */
		struct strs left = { 0 };

		zygote_clean(&b.rt);
		CHECK_OK(cgroup_list(&b.a, &b.rt.cgroups, &left, &e), e);
		if (!left.n)
			break;
		clock_sleep_ms(1);
	}
	pid = another_zygote(&b, &sock);
	big = arena_alloc(&b.a, 200 << 10);
	memset(big, 'x', (200 << 10) - 1);
	box_args(&b, "/bin/echo", big, NULL);
	CHECK(!order(&b, sock, NULL, 0));             /* nor does it hear of it */
	CHECK(box_ended(pid));
	box_close(&b);
}

/* A nursery that does not come to its work holds up no start for long, and its zygote cannot take the order afterwards. */
TEST(zygote_that_comes_too_late_takes_nothing)
{
	struct box b;
	int sock;
	pid_t pid = new_zygote(&b, &sock), nursery = nursery_pid();
	struct err e = { 0 };

	close(sock);
	CHECK(box_ended(pid));
	kill(nursery, SIGSTOP);
	sock = zygote_new(&b.rt, &e);
	REQUIRE(sock >= 0);
	box_sh(&b, "exit 4");
	CHECK(!order(&b, sock, NULL, 0));
	kill(nursery, SIGCONT);
	CHECK(read(b.report, &(char){ 0 }, 1) == 0);  /* nobody has started anything */
	CHECK(children_ended(nursery));
	close(b.report);
	box_close(&b);
}

TEST(zygote_ends_with_the_node)
{
	struct box b;
	int sock;
	pid_t pid = new_zygote(&b, &sock);

	close(sock);
	CHECK(box_ended(pid));
	box_close(&b);                                /* which looks for groups left */
}

TEST(zygote_comes_from_another_nursery_if_one_is_killed)
{
	struct box b;
	int sock, next;
	pid_t pid = new_zygote(&b, &sock), nursery = nursery_pid();

	kill(nursery, SIGKILL);
	CHECK(waitpid(nursery, NULL, 0) == nursery);
	CHECK(!order(&b, sock, NULL, 0));             /* a birth may not outlive its node, and this one would not notice any more */
	close(b.report);
	CHECK(box_ended(pid));
	b.child = another_zygote(&b, &next);
	CHECK(nursery_pid() != nursery);
	box_sh(&b, "exit 3");
	REQUIRE(order(&b, next, NULL, 0));
	box_event(&b, EVENT_STARTED);
	CHECK_INT(box_event(&b, EVENT_EXIT).exit_code, 3);
	box_ack(&b);
	box_close(&b);
}

/* A zygote gets the spec as a record: a member that the table does not have would be lost on the way, so there may be no room for
 * one between the members that it has. */
TEST(zygote_spec_table_is_whole)
{
	static char seen[sizeof(struct runtime_spec)];
	size_t gap = 0;

	for (const struct field *f = runtime_spec_fields; f->kind != F_END; f++)
		memset(seen + f->off, 1, f->kind == F_LIST ? sizeof(struct field_list) : f->size);
	for (size_t i = 0; i <= sizeof seen; i++) {
		if (i < sizeof seen && !seen[i]) {
			gap++;
			continue;
		}
		if (gap >= 8 || (gap && i % 4 && i < sizeof seen))
			test_failed(__FILE__, __LINE__, "no field for %zu bytes before offset %zu of struct runtime_spec", gap, i);
		gap = 0;
	}
}
