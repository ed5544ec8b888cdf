/* socketcall(2), through which glibc on i386 makes every socket call. Its arguments are in the
 * caller's memory, where another thread can change them after the shim has checked them. So the
 * three calls that we restrict (socket, socketpair, setsockopt) are never continued: the exec agent
 * makes the direct call with a copy of the arguments. It is in the container's namespaces and
 * cgroups, and uses no capability that the caller lacks.
 *
 * Two differences remain: an option whose value holds a pointer (SO_ATTACH_FILTER) fails with
 * EFAULT, and SO_PEERCRED of a socket pair names the agent.
 *
 * The agent also has the home of a served volume follow a sync(2) or syncfs(2), since FUSE does not
 * pass those on, and admits only processes of the container's user namespace. */
#ifndef RUNTIME_SHIM_SOCKETCALL_H
#define RUNTIME_SHIM_SOCKETCALL_H

#include "os/seccomp_notify.h"
#include "runtime/runtime.h"

#define SOCKETCALL_VALUE_MAX 1024 /* bytes of an option's value; EINVAL above that */

/* These two have a path in `value`. */
enum { SUBCALL_MKNOD = -1, SUBCALL_SYNC = 0 };

/* An agent may be of a later release than its shim, so this layout must stay. */
struct socketcall {
	int subcall; /* SYS_SOCKET, SYS_SOCKETPAIR, SYS_SETSOCKOPT, or one of the above */
	int nr;      /* of the direct call */
	uint32_t args[SOCKETCALL_ARGS];
	bool net_raw; /* the caller has CAP_NET_RAW */
	char value[SOCKETCALL_VALUE_MAX];
};

struct caller {
	int64_t fsuid; /* on the machine; -1 if the thread is gone */
	uint64_t caps; /* the effective ones */
	uint32_t umask;
};
struct caller caller_of(int proc, pid_t tid);

/* In the shim: sends a request that yields no descriptor. Returns 0 or an errno. Blocks. */
int socketcall_ask(int relay, const struct socketcall *call, int fd);

/* In the shim: has the agent make the call, and answers the caller. `direct` and the first three
 * members of `call` are from seccomp_call_unpack(). A descriptor sent to `relay` must reach
 * socketcall_serve() or be closed. Blocks. */
void socketcall_forward(int proc, int listener, const struct seccomp_call *direct,
                        struct socketcall *call, int relay);

/* The same for a CALL_SYNC or CALL_SYNCFS, which the kernel then makes too. */
void sync_forward(int proc, int listener, const struct seccomp_call *c,
                  const struct runtime_mounts *mounts, int relay);

/* In an agent that has entered its container: serves the one request that is waiting on `conn`. */
void socketcall_serve(int conn);

#endif
