#include "os/seccomp_notify.h"
#include "base/clock.h"
#include "os/fd.h"
#include "os/proc.h"
#include "os/seccomp.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/audit.h>
#include <linux/net.h>
#include <netinet/in.h>
#include <netpacket/packet.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#define REUSE_MS  10                                  /* of an open /proc/TID/mem */
#define TYPE_MASK 0xf                                 /* of a socket's type; the rest are flags */

#define IS(arg, value) { arg, SECCOMP_MASKED_EQ, value, 0xffffffff } /* of an int the kernel sees the low half */
#define TYPE_IS(value) { 1, SECCOMP_MASKED_EQ, value, TYPE_MASK }
#define IS_CHAR(arg)   { arg, SECCOMP_MASKED_EQ, S_IFCHR, S_IFMT }
#define IF(...)        (const struct seccomp_cond[]){ __VA_ARGS__ }, sizeof (struct seccomp_cond[]){ __VA_ARGS__ } / sizeof(struct seccomp_cond)
#define ALWAYS         NULL, 0
#define PASS           SECCOMP_RET_ALLOW
#define ASK            SECCOMP_RET_USER_NOTIF

#ifndef SECCOMP_IOCTL_NOTIF_SET_FLAGS
#define SECCOMP_IOCTL_NOTIF_SET_FLAGS      SECCOMP_IOW(4, __u64)
#define SECCOMP_USER_NOTIF_FD_SYNC_WAKE_UP 1UL
#endif

enum watched { SYSINFO, SOCKET, SOCKETPAIR, SETSOCKOPT, SYNC, SYNCFS, MKNOD, MKNODAT, SOCKETCALL, WATCHED };

static int number_of(enum seccomp_abi abi, enum watched call)
{
	static const char *const names[WATCHED] = { "sysinfo", "socket", "socketpair", "setsockopt", "sync", "syncfs", "mknod", "mknodat", "socketcall" };
	static int cache[ABI_COUNT][WATCHED];         /* one thread of a process comes here */

	if (!cache[abi][call])
		cache[abi][call] = syscall_number_in(abi, str_of(names[call]));
	return cache[abi][call];
}

static const struct seccomp_rule rules[] = {          /* with an enum watched in place of the number */
	{ SYSINFO,    ASK,  ALWAYS },
	{ SOCKET,     PASS, IF(IS(0, AF_UNIX)) },
	{ SOCKET,     PASS, IF(IS(0, AF_INET),  TYPE_IS(SOCK_STREAM)) },
	{ SOCKET,     PASS, IF(IS(0, AF_INET6), TYPE_IS(SOCK_STREAM)) },
	{ SOCKET,     PASS, IF(IS(0, AF_INET),  TYPE_IS(SOCK_DGRAM), IS(2, 0)) },
	{ SOCKET,     PASS, IF(IS(0, AF_INET6), TYPE_IS(SOCK_DGRAM), IS(2, 0)) },
	{ SOCKET,     PASS, IF(IS(0, AF_INET),  TYPE_IS(SOCK_DGRAM), IS(2, IPPROTO_UDP)) },
	{ SOCKET,     PASS, IF(IS(0, AF_INET6), TYPE_IS(SOCK_DGRAM), IS(2, IPPROTO_UDP)) },
	{ SOCKET,     ASK,  ALWAYS },
	{ SOCKETPAIR, PASS, IF(IS(0, AF_UNIX)) },
	{ SOCKETPAIR, ASK,  ALWAYS },
	{ SETSOCKOPT, ASK,  IF(IS(1, SOL_PACKET), IS(2, PACKET_RX_RING)) },
	{ SETSOCKOPT, ASK,  IF(IS(1, SOL_PACKET), IS(2, PACKET_TX_RING)) },
	{ SYNC,       ASK,  ALWAYS },
	{ SYNCFS,     ASK,  ALWAYS },
	{ MKNOD,      ASK,  IF(IS_CHAR(1)) },
	{ MKNODAT,    ASK,  IF(IS_CHAR(2)) },
	{ SOCKETCALL, ASK,  IF(IS(0, SYS_SOCKET)) },
	{ SOCKETCALL, ASK,  IF(IS(0, SYS_SOCKETPAIR)) },
	{ SOCKETCALL, ASK,  IF(IS(0, SYS_SETSOCKOPT)) },
};

#define NRULES (sizeof rules / sizeof *rules)

static struct seccomp_policy policy_of(struct arena *a, enum seccomp_abi abi)
{
	struct seccomp_rule *v = arena_new_n(a, struct seccomp_rule, NRULES);
	size_t n = 0;

	for (size_t i = 0; i < NRULES; i++) {
		v[n] = rules[i];
		v[n].nr = number_of(abi, (enum watched)rules[i].nr);
		n += v[n].nr >= 0;
	}
	return (struct seccomp_policy){ v, n, PASS, -1 };
}

/* What the filter decides for these arguments. */
static uint32_t action_for(enum watched call, const __u64 arg[6])
{
	for (const struct seccomp_rule *r = rules; r < rules + NRULES; r++) {
		bool holds = r->nr == (int)call;

		for (size_t k = 0; holds && k < r->nconds; k++)
			holds = (arg[r->conds[k].arg] & r->conds[k].mask) == r->conds[k].value;
		if (holds)
			return r->action;
	}
	return PASS;
}

int seccomp_listen(const uint64_t *caps, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct seccomp_policy both[] = { policy_of(&a, ABI_NATIVE), policy_of(&a, ABI_COMPAT) };
	struct sock_fprog p;
	long fd;

	if (caps ? seccomp_container_program_with(&a, *caps, both, &p, e) : seccomp_compile_abis(&a, both, ABI_COUNT, &p, e))
		return -1;
	fd = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV, &p);
	return fd < 0 ? seccomp_refused(&p, e) : (int)fd;
}

void seccomp_listener_sync(int listener)
{
	ioctl(listener, SECCOMP_IOCTL_NOTIF_SET_FLAGS, SECCOMP_USER_NOTIF_FD_SYNC_WAKE_UP);
}

static struct seccomp_call call_of(enum watched call, const __u64 arg[6])
{
	switch (call) {
	case SYSINFO:
		return (struct seccomp_call){ .kind = CALL_SYSINFO, .address = arg[0] };
	case SYNC:
	case SYNCFS:
		return (struct seccomp_call){ .kind = call == SYNC ? CALL_SYNC : CALL_SYNCFS, .fd = (int)arg[0] };
	case MKNOD:
		return (struct seccomp_call){ .kind = CALL_MKNOD, .fd = AT_FDCWD, .address = arg[0], .mode = arg[1] & 0777, .device = (uint32_t)arg[2] };
	case MKNODAT:
		return (struct seccomp_call){ .kind = CALL_MKNOD, .fd = (int)arg[0], .address = arg[1], .mode = arg[2] & 0777, .device = (uint32_t)arg[3] };
	case SOCKETCALL:
		return (struct seccomp_call){ .kind = CALL_MULTIPLEXED, .subcall = (int)arg[0], .address = arg[1] };
	case SETSOCKOPT:
		return (struct seccomp_call){ .kind = CALL_RING, .fd = (int)arg[0], .option = (int)arg[2], .address = arg[3], .room = (uint32_t)arg[4] };
	default:
		return (struct seccomp_call){ .kind = CALL_SOCKET, .family = (int)arg[0], .type = arg[1] & TYPE_MASK, .protocol = (int)arg[2] };
	}
}

int seccomp_call_next(int listener, struct seccomp_call *c)
{
	struct seccomp_notif n = { 0 };
	enum watched call = 0;
	enum seccomp_abi abi;

	/* ENOENT: the caller was killed meanwhile. Never waits: the descriptor is readable only while somebody does. */
	if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &n))
		return errno == ENOENT || errno == EINTR ? 0 : -1;
	abi = n.data.arch & __AUDIT_ARCH_64BIT ? ABI_NATIVE : ABI_COMPAT;
	for (int i = 0; abi == ABI_COMPAT && i < 6; i++)
		n.data.args[i] &= UINT32_MAX;
	while (call < WATCHED - 1 && number_of(abi, call) != n.data.nr)
		call++;
	*c = call_of(call, n.data.args);
	c->compat = abi == ABI_COMPAT;
	c->id = n.id;
	c->site = n.data.instruction_pointer;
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

int seccomp_call_path(int proc, int listener, const struct seccomp_call *c, char *path, size_t room)
{
	auto_fd mem = callers_file(proc, listener, c, "mem", O_RDONLY);
	ssize_t n = mem < 0 ? -1 : pread(mem, path, room, (off_t)c->address); /* short where the mapping ends */

	if (n <= 0 || !memchr(path, 0, (size_t)n)) {
		errno = n == (ssize_t)room ? ENAMETOOLONG : EFAULT;
		return -1;
	}
	if (*path == '/' || c->fd == AT_FDCWD)
		return callers_file(proc, listener, c, *path == '/' ? "root" : "cwd", O_PATH);
	return seccomp_call_fd(proc, listener, c);
}

int seccomp_call_unpack(int proc, int listener, const struct seccomp_call *c, uint32_t args[SOCKETCALL_ARGS], struct seccomp_call *direct)
{
	enum watched call = c->subcall == SYS_SOCKET ? SOCKET : c->subcall == SYS_SOCKETPAIR ? SOCKETPAIR : SETSOCKOPT;
	size_t n = call == SOCKET ? 3 : call == SOCKETPAIR ? 4 : 5;
	__u64 wide[6] = { 0 };

	if (!seccomp_call_read(proc, listener, c, args, n * sizeof *args))
		return -1;
	for (size_t i = 0; i < n; i++)
		wide[i] = args[i];
	*direct = call_of(call, wide);
	direct->id = c->id;
	direct->tid = c->tid;
	direct->address = wide[3];                    /* of the pair, or of the option's value */
	if (action_for(call, wide) == PASS)
		direct->kind = CALL_HARMLESS;
	return number_of(ABI_COMPAT, call);
}

int seccomp_call_add_fd(int listener, const struct seccomp_call *c, int fd, bool cloexec)
{
	struct seccomp_notif_addfd add = { .id = c->id, .srcfd = (uint32_t)fd, .newfd_flags = cloexec ? O_CLOEXEC : 0 };
	int theirs = ioctl(listener, SECCOMP_IOCTL_NOTIF_ADDFD, &add);

	return theirs < 0 ? -errno : theirs;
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

/* The descriptor belongs to an address space, which a thread leaves by execve. A write to one that is gone fails; one that lives on
 * (after vfork) is told from the new one by the addresses of the call. */
void seccomp_call_fill(struct seccomp_memory *last, int proc, int listener, const struct seccomp_call *c, const void *p, size_t n)
{
	int64_t now = clock_mono_ms();
	bool repeats = last->call.tid == c->tid && last->call.site == c->site && last->call.address == c->address;
	bool written = repeats && now - last->opened_ms < REUSE_MS && pwrite(last->fd, p, n, (off_t)c->address) == (ssize_t)n;

	if (!written) {
		fd_close(&last->fd);
		*last = (struct seccomp_memory){ callers_file(proc, listener, c, "mem", O_WRONLY), *c, now };
		written = pwrite(last->fd, p, n, (off_t)c->address) == (ssize_t)n;
	}
	respond(listener, (struct seccomp_notif_resp){ .id = c->id, .error = written ? 0 : -EFAULT });
}
