#include "runtime/shim/socketcall.h"

#include "model/volume/share.h"
#include "os/caps.h"
#include "os/fd.h"
#include "os/path.h"
#include "runtime/shim/mknod.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <linux/net.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/xattr.h>

#define STATUS_MAX (16 << 10)

struct reply {
	int error;
	int fds[2];
	size_t nfds;
};

static void reply_release(struct reply *r)
{
	while (r->nfds)
		close(r->fds[--r->nfds]);
}

/* --- the shim --- */

struct caller caller_of(int proc, pid_t tid)
{
	auto_arena a = ARENA_INIT;
	struct caller caller = { .fsuid = -1 };
	struct str status, line;

	if (path_read(&a, proc, arena_printf(&a, "%d/status", tid).p, STATUS_MAX, &status, NULL))
		return caller;
	while (str_next(&status, '\n', &line)) {
		struct str last = str_drop(line, (size_t)(str_rfind(line, '\t') + 1));

		if (str_starts(line, STR("Uid:")))
			str_to_i64(last, &caller.fsuid);
		else if (str_starts(line, STR("Umask:")))
			caller.umask = (uint32_t)strtoul(arena_cstr(&a, last), NULL, 8);
		else if (str_starts(line, STR("CapEff:")))
			caller.caps = strtoull(arena_cstr(&a, last), NULL, 16);
	}
	return caller;
}

static struct reply ask_agent(int relay, const struct socketcall *call, int sock)
{
	const struct reply failed = { .error = ENOBUFS };
	struct reply r = { .nfds = 2 };
	auto_fd ours = -1, theirs = -1;

	if (fd_socket_pair(SOCK_SEQPACKET, &ours, &theirs, NULL))
		return failed;
	if (fd_send(ours, call, sizeof *call, &sock, sock >= 0, NULL) ||
	    fd_send(relay, "", 1, &theirs, 1, NULL))
		return failed;
	fd_close(&theirs);
	if (fd_recv(ours, &r.error, sizeof r.error, r.fds, &r.nfds, NULL) <= 0)
		return failed;
	/* Wait until the agent has closed its copies, so that the caller's close(2) frees the port.
	 */
	fd_read_full(ours, &(char){ 0 }, 1);
	return r;
}

int socketcall_ask(int relay, const struct socketcall *call, int fd)
{
	struct reply r = ask_agent(relay, call, fd);

	reply_release(&r);
	return r.error;
}

/* Returns 0 or an errno. */
static int set_option(int proc, int listener, const struct seccomp_call *c, struct socketcall *call,
                      int relay)
{
	auto_fd sock = seccomp_call_fd(proc, listener, c);

	if (sock < 0)
		return EBADF;
	if (c->room > sizeof call->value)
		return EINVAL;
	if (!seccomp_call_read(proc, listener, c, call->value, c->room))
		return EFAULT;
	return socketcall_ask(relay, call, sock);
}

/* Returns 0 with the caller's new descriptors in `theirs`, or an errno. */
static int make_sockets(int proc, int listener, const struct seccomp_call *c,
                        const struct socketcall *call, int relay, int theirs[2])
{
	auto_arena a = ARENA_INIT;
	struct stat caller;
	struct reply r;

	if (fstatat(proc, arena_printf(&a, "%d", c->tid).p, &caller, 0))
		return errno;
	r = ask_agent(relay, call, -1);
	for (size_t i = 0; i < r.nfds && !r.error; i++) {
		if (fchown(r.fds[i], caller.st_uid, caller.st_gid)) /* SO_REUSEPORT goes by owner */
			theirs[i] = -errno;
		else
			theirs[i] = seccomp_call_add_fd(listener, c, r.fds[i],
			                                call->args[1] & SOCK_CLOEXEC);
		if (theirs[i] < 0)
			r.error = -theirs[i];
	}
	reply_release(&r);
	return r.error;
}

void socketcall_forward(int proc, int listener, const struct seccomp_call *direct,
                        struct socketcall *call, int relay)
{
	int fds[2] = { 0 }, error;

	call->net_raw = caller_of(proc, direct->tid).caps & CAP_BIT(NET_RAW);
	if (call->subcall == SYS_SETSOCKOPT)
		error = set_option(proc, listener, direct, call, relay);
	else
		error = make_sockets(proc, listener, direct, call, relay, fds);
	if (!error && call->subcall == SYS_SOCKETPAIR)
		seccomp_call_answer(proc, listener, direct, fds, sizeof fds, 0);
	else
		seccomp_call_answer(proc, listener, direct, NULL, 0, error ? -error : fds[0]);
}

static int sync_ask(int relay, struct str path, int fd)
{
	struct socketcall call = { .subcall = SUBCALL_SYNC };

	bytes_copy(call.value, path.p, str_head(path, sizeof call.value - 1).n);
	return socketcall_ask(relay, &call, fd);
}

void sync_forward(int proc, int listener, const struct seccomp_call *c,
                  const struct runtime_mounts *mounts, int relay)
{
	auto_fd fd = -1;
	bool any = false;

	for (const struct runtime_mount *m = mounts->v; m < mounts->v + mounts->n; m++) {
		if (m->kind != MOUNT_SERVED || m->read_only)
			continue;
		any = true;
		if (c->kind == CALL_SYNC)
			sync_ask(relay, m->target, -1);
	}
	if (any && c->kind == CALL_SYNCFS && (fd = seccomp_call_fd(proc, listener, c)) >= 0 &&
	    sync_ask(relay, STR_NONE, fd))
		seccomp_call_answer(proc, listener, c, NULL, 0, -EIO);
	else
		seccomp_call_continue(listener, c);
}

/* --- the agent --- */

/* Returns 0 or an errno. The first call sends the dirty pages of mappings. An older home lacks the
 * attribute. */
static int served_sync(int fd)
{
	struct statfs fs;

	if (fstatfs(fd, &fs))
		return errno;
	if (fs.f_type != FUSE_SUPER_MAGIC ||
	    (!syncfs(fd) && fgetxattr(fd, SHARE_SYNC_XATTR, NULL, 0) >= 0))
		return 0;
	return errno == ENOTSUP || errno == ENODATA ? 0 : errno;
}

/* Through the 32-bit entry, so that the kernel reads the value in its 32-bit layout. A pointer in
 * the value leads nowhere: this program is position independent and has nothing else below 4 GiB.
 * Returns 0 or an errno. */
static int setsockopt_i386(int sock, const struct socketcall *call)
{
#ifdef __x86_64__
	void *low = mmap(NULL, sizeof call->value, PROT_READ | PROT_WRITE,
	                 MAP_PRIVATE | MAP_ANONYMOUS | MAP_32BIT, -1, 0);
	int rc;

	if (low == MAP_FAILED)
		return ENOMEM;
	memcpy(low, call->value, sizeof call->value);
	__asm__ volatile("int $0x80"
	                 : "=a"(rc)
	                 : "a"(call->nr), "b"(sock), "c"(call->args[1]), "d"(call->args[2]),
	                   "S"(call->args[3] ? low : NULL), "D"(call->args[4])
	                 : "memory", "r8", "r9", "r10", "r11");
	munmap(low, sizeof call->value);
	return -rc;
#else
	(void)sock;
	(void)call;
	return ENOSYS; /* 32-bit arm has no socketcall */
#endif
}

static struct reply perform(const struct socketcall *call, int sock)
{
	int family = (int)call->args[0], type = (int)call->args[1], protocol = (int)call->args[2];
	struct reply r = { 0 };

	if (call->subcall == SUBCALL_SYNC)
		return (struct reply){ .error = served_sync(sock) };
	if (call->subcall == SYS_SETSOCKOPT)
		return (struct reply){ .error = setsockopt_i386(sock, call) };
	if (call->subcall == SYS_SOCKETPAIR) {
		r.nfds = socketpair(family, type, protocol, r.fds) ? 0 : 2;
	} else {
		r.fds[0] = socket(family, type, protocol);
		r.nfds = r.fds[0] >= 0;
	}
	r.error = r.nfds ? 0 : errno;
	return r;
}

void socketcall_serve(int conn)
{
	struct socketcall call;
	struct caps own, lowered;
	struct reply r;
	auto_fd sock = -1;
	size_t nfds = 1;

	if (fd_recv(conn, &call, sizeof call, &sock, &nfds, NULL) != sizeof call ||
	    caps_get(&own, NULL))
		return;
	if (call.subcall == SUBCALL_MKNOD) {
		fd_send(conn, &(int){ mknod_serve(&call, sock) }, sizeof(int), NULL, 0, NULL);
		return;
	}
	if (call.subcall == SUBCALL_SYNC && sock < 0)
		sock = open(call.value, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_NOFOLLOW | O_CLOEXEC);
	lowered = own;
	lowered.effective &= call.net_raw ? CAP_BIT(NET_RAW) : 0;
	r = caps_set(&lowered, NULL) ? (struct reply){ .error = ENOBUFS } : perform(&call, sock);
	if (caps_set(&own, NULL))
		_exit(1); /* it could start no exec; the node replaces it */
	fd_close(&sock);
	fd_send(conn, &r.error, sizeof r.error, r.fds, r.nfds, NULL);
	reply_release(&r);
}
