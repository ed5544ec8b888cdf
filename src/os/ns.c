#include "os/ns.h"
#include "base/rand.h"
#include "os/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

void ns_map_plan(uint32_t first, uint32_t count, uint64_t random, struct ns_extent map[3])
{
	/* The ring has `count` ids to spare. Earlier builds gave out private ranges on it: those must be the gap. */
	uint32_t high = NS_RING_SIZE - count;
	uint32_t gap = first >= NS_RING_FIRST ? first - NS_RING_FIRST : (uint32_t)(random % high);

	map[0] = (struct ns_extent){ 0, first, count };
	map[1] = (struct ns_extent){ count, NS_RING_FIRST + gap + count, high - gap };
	map[2] = (struct ns_extent){ NS_RING_SIZE - gap, NS_RING_FIRST, gap };
}

static int write_map(pid_t pid, const char *file, const struct ns_extent map[3], struct err *e)
{
	char path[64], text[128] = "";
	auto_fd fd = -1;
	size_t n = 0;

	snprintf(path, sizeof path, "/proc/%d/%s", (int)pid, file);
	for (int i = 0; i < 3 && map[i].count; i++)
		n += (size_t)snprintf(text + n, sizeof text - n, "%u %u %u\n", map[i].inside, map[i].outside, map[i].count);
	fd = open(path, O_WRONLY | O_CLOEXEC);
	/* EPERM: we are in a user namespace ourselves, which lacks the ring. Then the private range must do. */
	if (fd < 0 || (write(fd, text, n) < 0 && (errno != EPERM || write(fd, text, strcspn(text, "\n")) < 0)))
		return err_sys(e, "write %s", path);
	return 0;
}

int ns_map_ids(pid_t pid, uint32_t first, uint32_t count, struct err *e)
{
	struct ns_extent map[3];

	ns_map_plan(first, count, rand_u64(), map);
	return write_map(pid, "uid_map", map, e) || write_map(pid, "gid_map", map, e) ? -1 : 0;
}

/* The host ids at which the first two extents begin. Returns how many there are. */
static int read_map(pid_t pid, uint32_t *first, uint32_t *second, struct err *e)
{
	char path[64], text[128];
	auto_fd fd = -1;
	ssize_t n;

	snprintf(path, sizeof path, "/proc/%d/uid_map", (int)pid);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	n = fd < 0 ? -1 : read(fd, text, sizeof text - 1);
	if (n <= 0)
		return err_sys(e, "read %s", path);
	text[n] = 0;
	n = sscanf(text, "%*u %u %*u %*u %u", first, second);
	return n > 0 ? (int)n : err_set(e, EINVAL, "%s has no ids", path);
}

int ns_first_id(pid_t pid, uint32_t *first, struct err *e)
{
	uint32_t second;

	return read_map(pid, first, &second, e) < 0 ? -1 : 0;
}

bool ns_has_high_ids(pid_t pid)
{
	uint32_t first, second;

	return read_map(pid, &first, &second, NULL) == 2;
}

int ns_open(pid_t pid, const char *name, struct err *e)
{
	char path[64];
	int fd;

	snprintf(path, sizeof path, "/proc/%d/ns/%s", (int)pid, name);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return err_sys(e, "open %s", path);
	return fd;
}

int ns_enter(int fd, int flags, struct err *e)
{
	if (setns(fd, flags))
		return err_sys(e, "enter namespaces");
	return 0;
}

/* The namespace's first process waits for the end of a socket, not for a signal: when its parent is killed it goes too, with all
 * descriptors that it was born with. */
static _Noreturn void user_main(int parent)
{
	char c;

	if (unshare(CLONE_NEWUSER))
		_exit(errno);
	if (write(parent, "u", 1) == 1)
		while (read(parent, &c, 1) < 0 && errno == EINTR)
			;
	_exit(0);
}

int ns_user_new(uint32_t first, uint32_t count, struct err *e)
{
	int pair[2], fd = -1;
	char c;
	pid_t pid;

	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair))
		return err_sys(e, "make a socket");
	pid = fork();
	if (pid == 0) {
		close(pair[0]);
		user_main(pair[1]);
	}
	close(pair[1]);
	if (pid < 0) {
		err_sys(e, "fork");
	} else {
		if (read(pair[0], &c, 1) != 1)
			err_set(e, EPERM, "make a user namespace");
		else if (ns_map_ids(pid, first, count, e) == 0)
			fd = ns_open(pid, "user", e);
		kill(pid, SIGKILL);
		while (waitpid(pid, NULL, 0) < 0 && errno == EINTR)
			;
	}
	close(pair[0]);
	return fd;
}
