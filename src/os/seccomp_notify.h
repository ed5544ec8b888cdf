/* Answering system calls of others (seccomp_unotify(2)): those that would tell a container about the machine, those that take
 * memory of the kernel which no control group counts, those that FUSE does not pass on, and the making of devices.
 *
 * The filter lies below whatever else is installed: for calls that it lets pass the kernel remembers so and does
 * not run it. A task can have one listener among all its filters: who wants one of his own inside gets EBUSY. */
#ifndef OS_SECCOMP_NOTIFY_H
#define OS_SECCOMP_NOTIFY_H

#include "base/err.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

enum seccomp_call_kind {
	CALL_SYSINFO,
	CALL_SOCKET,                                  /* socket(2), socketpair(2): all but unix sockets, IP's streams, and UDP */
	CALL_RING,                                    /* setsockopt(2): PACKET_RX_RING, PACKET_TX_RING */
	CALL_MULTIPLEXED,                             /* i386's socketcall(2) for any socket, socketpair or setsockopt */
	CALL_SYNC,
	CALL_SYNCFS,
	CALL_MKNOD,                                   /* of a character device */
	CALL_HARMLESS,                                /* only from seccomp_call_unpack(): the filter passes the direct call */
};

/* These calls, of this process and those it becomes and makes, wait from now on for who has the returned descriptor
 * (close-on-exec). Needs CAP_SYS_ADMIN in the user namespace, or no_new_privs. With `caps`, the filter also does the work of
 * seccomp_container_program(): the kernel compiles one filter faster than two. */
int seccomp_listen(const uint64_t *caps, struct err *e);

/* Makes the kernel switch between caller and listener on one CPU, if the listener waits in poll(2). No effect before Linux 6.6. */
void seccomp_listener_sync(int listener);

struct seccomp_call {
	uint64_t id;
	uint64_t site;                                /* the instruction pointer */
	pid_t    tid;                                 /* as the listener sees it */
	enum seccomp_call_kind kind;
	bool     compat;                              /* made through the 32-bit ABI */
	int      subcall;                             /* MULTIPLEXED: SYS_SOCKET and so on; its arguments are at `address` */
	uint64_t room, address;                       /* in the caller's memory: of the answer; RING: of the option's value */
	int      family, type, protocol;              /* SOCKET; the type without flags */
	int      fd, option;                          /* RING; the first also SYNCFS and MKNOD */
	uint32_t mode, device;                        /* MKNOD; its path is at `address` */
};

/* When the listener is readable. 1 a call, 0 none any more, -1 nobody is left who could call. */
int seccomp_call_next(int listener, struct seccomp_call *c);

/* The kernel does it after all, when the caller runs next. For what was judged by its arguments alone: memory may have changed by then. */
void seccomp_call_continue(int listener, const struct seccomp_call *c);

/* `proc`, below: a directory with the processes of this pid namespace. Bytes wait for the caller's memory, which may be a file of
 * anybody: not in a thread that others wait for. */

/* `n` bytes to the caller, which then gets `result` (EFAULT when they cannot be written). n 0: only the result, -errno. */
void seccomp_call_answer(int proc, int listener, const struct seccomp_call *c, const void *p, size_t n, int64_t result);

/* The same with result 0, at half the cost when a thread repeats its call: `last` keeps the caller's memory open. */
struct seccomp_memory { int fd; struct seccomp_call call; int64_t opened_ms; }; /* fd -1 at first */
void seccomp_call_fill(struct seccomp_memory *last, int proc, int listener, const struct seccomp_call *c, const void *p, size_t n);

bool seccomp_call_read(int proc, int listener, const struct seccomp_call *c, void *p, size_t n); /* the first `n` at c->address */
int  seccomp_call_fd(int proc, int listener, const struct seccomp_call *c); /* a duplicate of c->fd, or -1 */

/* Copies the path at c->address. Returns the directory where it begins, which for an absolute one is the caller's root, or -1 with errno. */
int seccomp_call_path(int proc, int listener, const struct seccomp_call *c, char *path, size_t room);

/* Copies the arguments of a CALL_MULTIPLEXED and describes the direct call with them. Returns its i386 number, or -1: unreadable. */
#define SOCKETCALL_ARGS 5
int seccomp_call_unpack(int proc, int listener, const struct seccomp_call *c, uint32_t args[SOCKETCALL_ARGS], struct seccomp_call *direct);

/* Installs a duplicate of `fd` in the caller. Returns its number there, or -errno. Blocks until the caller has run. */
int seccomp_call_add_fd(int listener, const struct seccomp_call *c, int fd, bool cloexec);

#endif
