#include "runtime/shim/responder.h"

#include "base/clock.h"
#include "os/caps.h"
#include "os/fd.h"
#include "os/proc.h"
#include "runtime/held.h"
#include "runtime/shim/mknod.h"
#include "runtime/shim/socketcall.h"
#include "runtime/sockets.h"

#include <errno.h>
#include <linux/close_range.h>
#include <linux/net.h>
#include <poll.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#define RETRY_MS          100  /* after the kernel was short of memory */
#define GRANTS_PER_COUNT  4    /* a count of sockets that yields fewer is followed by a delay */
#define DELAY_PER_FILE_US 100  /* for each file of /proc that such a count read */
#define DELAY_PER_RING_US 1000 /* the kernel clears megabytes for a packet ring */

struct responder {
	struct procview *view;
	const struct runtime_mounts *mounts;
	int proc, main, epoll; /* main: the socket to the shim's main thread */
	bool limited;          /* sockets are restricted; false only for operators' containers */
	bool nests;            /* callers may be in other namespaces than the agent */
	bool nesting;          /* that holds, and the container is an ordinary account's */
	int64_t mknod_uid;     /* of the container's root, or 0 if mknod(2) is left to the kernel */
	unsigned mknod_count;
	int current; /* the listener that was used last, or -1; it is not in the epoll set */
	struct seccomp_memory memory;
	struct sockets sockets;
	int grants_due;    /* before the next count is free of delay */
	unsigned delay_us; /* after the current answer */
};

static void answer_errno(const struct responder *r, int listener, const struct seccomp_call *c,
                         int error)
{
	seccomp_call_answer(r->proc, listener, c, NULL, 0, -error);
}

static void answer_sysinfo(struct responder *r, int listener, const struct seccomp_call *c)
{
	struct sysinfo info;

	procview_read_sysinfo(r->view, &info);
	if (c->compat) {
		struct sysinfo32 narrow = procview_sysinfo32(&info);

		seccomp_call_fill(&r->memory, r->proc, listener, c, &narrow, sizeof narrow);
	} else {
		/* The C library's struct is longer than the kernel's. */
		size_t size = offsetof(struct sysinfo, mem_unit) + sizeof info.mem_unit;

		seccomp_call_fill(&r->memory, r->proc, listener, c, &info, size);
	}
}

/* Returns 0 or an errno. We do not see sockets being closed, so they are counted again when there
 * seem to be too many. */
static int grant_socket(struct responder *r, const struct seccomp_call *c)
{
	int error = sockets_grant(&r->sockets, c);

	if (error == ENOBUFS) {
		int files =
			sockets_count(&r->sockets, r->proc, c->tid, procview_memory_limit(r->view));

		if (r->grants_due)
			r->delay_us = (unsigned)files * DELAY_PER_FILE_US;
		r->grants_due = GRANTS_PER_COUNT;
		error = sockets_grant(&r->sockets, c);
	}
	if (!error && r->grants_due)
		r->grants_due--;
	return error;
}

/* Applies the limits of sockets.h. Returns true if the call may go on; else it has been answered.
 */
static bool admit(struct responder *r, int listener, const struct seccomp_call *c)
{
	int error;

	if (!r->limited || c->kind == CALL_HARMLESS)
		return true;
	if (c->kind == CALL_RING) {
		answer_errno(r, listener, c, sockets_ring(r->proc, listener, c));
		r->delay_us = DELAY_PER_RING_US;
		return false;
	}
	error = grant_socket(r, c);
	if (error)
		answer_errno(r, listener, c, error);
	return !error;
}

static void answer_socketcall(struct responder *r, int listener, const struct seccomp_call *c)
{
	struct socketcall call = { .subcall = c->subcall };
	struct seccomp_call direct;

	call.nr = seccomp_call_unpack(r->proc, listener, c, call.args, &direct);
	if (call.nr < 0)
		answer_errno(r, listener, c, EFAULT);
	else if (direct.family == AF_ALG || direct.family == AF_VSOCK)
		answer_errno(r, listener, c, EPERM); /* as the built-in profile does */
	else if (!admit(r, listener, &direct))
		return;
	else if (r->nesting && c->subcall != SYS_SETSOCKOPT)
		answer_errno(r, listener, c, ENOSYS); /* the agent may be in another network */
	else if (r->limited && (r->nesting || !r->nests))
		socketcall_forward(r->proc, listener, &direct, &call, r->main);
	else
		seccomp_call_continue(listener,
		                      c); /* an operator's: the arguments are trusted to stay */
}

static void answer_next(struct responder *r, int listener)
{
	struct seccomp_call c;

	if (seccomp_call_next(listener, &c) != 1)
		return;
	r->delay_us = 0;
	if (c.kind == CALL_SYSINFO)
		answer_sysinfo(r, listener, &c);
	else if (c.kind == CALL_MULTIPLEXED)
		answer_socketcall(r, listener, &c);
	else if (c.kind == CALL_SYNC || c.kind == CALL_SYNCFS)
		sync_forward(r->proc, listener, &c, r->mounts, r->main);
	else if (c.kind == CALL_MKNOD && r->mknod_uid)
		mknod_forward(r->proc, listener, &c, r->mknod_uid, &r->mknod_count, r->main);
	else if (c.kind == CALL_MKNOD || admit(r, listener, &c))
		seccomp_call_continue(listener, &c);
	if (r->delay_us)
		usleep(r->delay_us);
}

static void watch(const struct responder *r, int fd)
{
	struct epoll_event ev = { .events = EPOLLIN, .data.fd = fd };

	while (epoll_ctl(r->epoll, EPOLL_CTL_ADD, fd, &ev))
		clock_sleep_ms(RETRY_MS);
}

static void take_listener(const struct responder *r)
{
	int listener = -1;
	size_t nfds = 1;
	char byte;

	if (fd_recv(r->main, &byte, 1, &listener, &nfds, NULL) <= 0 || nfds != 1)
		return;
	seccomp_listener_sync(listener);
	watch(r, listener);
}

/* A caller's memory may be a mapping of a file that the shim serves. If the shim is killed while
 * this thread waits for such a page, only closing /dev/fuse ends the wait. So the thread must not
 * hold that descriptor. */
static void unshare_descriptors(const struct responder *r)
{
	int keep[HELD_FDS + 1] = { r->main };

	while (syscall(SYS_close_range, ~0U, ~0U, CLOSE_RANGE_UNSHARE))
		clock_sleep_ms(RETRY_MS);
	fd_close_others(keep, 1 + held_list(r->view->rt, keep + 1));
}

/* A wakeup through epoll is not kept on the caller's CPU, so a listener in use is polled directly.
 */
static void switch_listener(struct responder *r)
{
	struct epoll_event ev;

	if (epoll_wait(r->epoll, &ev, 1, 0) != 1)
		return;
	if (ev.data.fd == r->main) {
		take_listener(r);
		return;
	}
	if (r->current >= 0)
		watch(r, r->current);
	r->current = ev.data.fd;
	epoll_ctl(r->epoll, EPOLL_CTL_DEL, r->current, NULL);
}

static void *responder_main(void *arg)
{
	struct responder *r = arg;

	unshare_descriptors(r);
	while ((r->epoll = epoll_create1(EPOLL_CLOEXEC)) < 0)
		clock_sleep_ms(RETRY_MS);
	watch(r, r->main);
	for (;;) {
		struct pollfd p[] = { { r->current, POLLIN, 0 }, { r->epoll, POLLIN, 0 } };

		if (poll(p, 2, -1) < 0)
			continue;
		if (p[0].revents & POLLHUP) /* no process is left that could call */
			fd_close(&r->current);
		else if (p[0].revents & POLLIN)
			answer_next(r, r->current);
		if (p[1].revents)
			switch_listener(r);
	}
	return NULL;
}

int responder_start(struct procview *view, const struct runtime_spec *spec)
{
	static struct responder r;
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
		return -1;
	r = (struct responder){
		.view = view,
		.mounts = &spec->mounts,
		.proc = view->rt->held.proc,
		.main = pair[1],
		.current = -1,
		.memory.fd = -1,
		.limited = spec_is_closed(spec) &&
		           (spec->limit_sockets || !(spec->caps & CAP_BIT(NET_ADMIN))),
		.nests = spec->caps & CAP_BIT(SYS_ADMIN),
		.nesting = spec->nesting,
		/* Runtimes that may mount expect EPERM, and no image can hold a mount. */
		.mknod_uid = spec->caps & CAP_BIT(SYS_ADMIN) || spec->is_build_step
		                     ? 0
		                     : spec->uid_first,
	};
	if (fd_nonblock(pair[0], true) == 0 && proc_thread(responder_main, &r) == 0)
		return pair[0];
	close(pair[0]);
	close(pair[1]);
	return -1;
}
