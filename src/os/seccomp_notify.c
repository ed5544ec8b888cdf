#include "os/seccomp_notify.h"
#include "os/fd.h"
#include "os/proc.h"
#include "os/seccomp.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#define TYPE_MASK 0xf                                 /* of a socket's type; the rest are flags */

#define IS(arg, value) { arg, SECCOMP_MASKED_EQ, value, 0xffffffff } /* of an int the kernel sees the low half */
#define TYPE_IS(value) { 1, SECCOMP_MASKED_EQ, value, TYPE_MASK }
#define IF(...)        (const struct seccomp_cond[]){ __VA_ARGS__ }, sizeof (struct seccomp_cond[]){ __VA_ARGS__ } / sizeof(struct seccomp_cond)
#define ALWAYS         NULL, 0
#define PASS           SECCOMP_RET_ALLOW
#define ASK            SECCOMP_RET_USER_NOTIF

static const struct seccomp_rule rules[] = {
	{ SYS_sysinfo,           ASK,  ALWAYS },
	{ SYS_sched_getaffinity, ASK,  IF(IS(0, 0)) },
	{ SYS_socket,            PASS, IF(IS(0, AF_UNIX)) },
	{ SYS_socket,            PASS, IF(IS(0, AF_INET),  TYPE_IS(SOCK_STREAM)) },
	{ SYS_socket,            PASS, IF(IS(0, AF_INET6), TYPE_IS(SOCK_STREAM)) },
	{ SYS_socket,            PASS, IF(IS(0, AF_INET),  TYPE_IS(SOCK_DGRAM), IS(2, 0)) },
	{ SYS_socket,            PASS, IF(IS(0, AF_INET6), TYPE_IS(SOCK_DGRAM), IS(2, 0)) },
	{ SYS_socket,            PASS, IF(IS(0, AF_INET),  TYPE_IS(SOCK_DGRAM), IS(2, IPPROTO_UDP)) },
	{ SYS_socket,            PASS, IF(IS(0, AF_INET6), TYPE_IS(SOCK_DGRAM), IS(2, IPPROTO_UDP)) },
	{ SYS_socket,            ASK,  ALWAYS },
	{ SYS_socketpair,        PASS, IF(IS(0, AF_UNIX)) },
	{ SYS_socketpair,        ASK,  ALWAYS },
	{ SYS_setsockopt,        ASK,  IF(IS(1, SOL_PACKET), IS(2, PACKET_RX_RING)) },
	{ SYS_setsockopt,        ASK,  IF(IS(1, SOL_PACKET), IS(2, PACKET_TX_RING)) },
};

int seccomp_listen(struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct sock_fprog p;
	long fd;

	if (seccomp_compile(&a, rules, sizeof rules / sizeof *rules, PASS, -1, &p, e))
		return -1;
	fd = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, &p);
	return fd < 0 ? seccomp_refused(&p, e) : (int)fd;
}

static struct seccomp_call call_of(int nr, const __u64 arg[6])
{
	switch (nr) {
	case SYS_sysinfo:
		return (struct seccomp_call){ .kind = CALL_SYSINFO, .address = arg[0] };
	case SYS_sched_getaffinity:
		return (struct seccomp_call){ .kind = CALL_AFFINITY, .room = (uint32_t)arg[1], .address = arg[2] };
	case SYS_setsockopt:
		return (struct seccomp_call){ .kind = CALL_RING, .fd = (int)arg[0], .option = (int)arg[2], .address = arg[3], .room = (uint32_t)arg[4] };
	default:
		return (struct seccomp_call){ .kind = CALL_SOCKET, .family = (int)arg[0], .type = arg[1] & TYPE_MASK, .protocol = (int)arg[2] };
	}
}

int seccomp_call_next(int listener, struct seccomp_call *c)
{
	struct seccomp_notif n = { 0 };

	/* ENOENT: the caller was killed meanwhile. Never waits: the descriptor is readable only while somebody does. */
	if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &n))
		return errno == ENOENT || errno == EINTR ? 0 : -1;
	*c = call_of(n.data.nr, n.data.args);
	c->id = n.id;
	c->tid = (pid_t)n.pid;
	return 1;
}

/* The descriptor first, then the question whether the call still waits: so it is the caller's, not that of another process of the
 * same number. */
static int if_waiting(int listener, const struct seccomp_call *c, int fd)
{
	if (fd >= 0 && ioctl(listener, SECCOMP_IOCTL_NOTIF_ID_VALID, &c->id))
		fd_close(&fd);
	return fd;
}

static int callers_file(int proc, int listener, const struct seccomp_call *c, const char *name, int flags)
{
	char path[32];

	snprintf(path, sizeof path, "%d/%s", (int)c->tid, name);
	return if_waiting(listener, c, openat(proc, path, flags | O_CLOEXEC));
}

bool seccomp_call_read(int proc, int listener, const struct seccomp_call *c, void *p, size_t n)
{
	auto_fd mem = callers_file(proc, listener, c, "mem", O_RDONLY);

	return mem >= 0 && pread(mem, p, n, (off_t)c->address) == (ssize_t)n;
}

/* Before Linux 6.9 only a whole process has a pidfd. A line feed in its name, which comes first, is escaped (proc_pid_status(5)). */
int seccomp_call_fd(int proc, int listener, const struct seccomp_call *c)
{
	auto_fd status = callers_file(proc, listener, c, "status", O_RDONLY), pidfd = -1;
	char text[256] = "", *line;

	if (status < 0 || read(status, text, sizeof text - 1) <= 0 || !(line = strstr(text, "\nTgid:")))
		return -1;
	pidfd = if_waiting(listener, c, proc_pidfd((pid_t)strtol(line + 6, NULL, 10), NULL));
	return pidfd < 0 ? -1 : proc_pidfd_getfd(pidfd, c->fd);
}

static void respond(int listener, struct seccomp_notif_resp r)
{
	if (ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &r))
		return;                               /* it does not wait any more */
}

void seccomp_call_continue(int listener, const struct seccomp_call *c)
{
	respond(listener, (struct seccomp_notif_resp){ .id = c->id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE });
}

static bool write_to(int proc, int listener, const struct seccomp_call *c, const void *p, size_t n)
{
	auto_fd mem = callers_file(proc, listener, c, "mem", O_WRONLY);

	return mem >= 0 && pwrite(mem, p, n, (off_t)c->address) == (ssize_t)n;
}

void seccomp_call_answer(int proc, int listener, const struct seccomp_call *c, const void *p, size_t n, int64_t result)
{
	struct seccomp_notif_resp r = { .id = c->id };

	if (n && !write_to(proc, listener, c, p, n))
		result = -EFAULT;
	if (result < 0)
		r.error = (int32_t)result;
	else
		r.val = result;
	respond(listener, r);
}
