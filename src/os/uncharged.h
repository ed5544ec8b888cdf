/* Kernel memory that a container holds and its cgroup does not count: file locks, what TCP and UDP
 * sockets have outside their queues, and shared memory that others wrote. It is found through the
 * container's descriptors and namespaces, so what only a mapping or a message in flight holds is
 * missed. Needs root and a process of its own with one thread; may take seconds. */
#ifndef OS_UNCHARGED_H
#define OS_UNCHARGED_H

#include "base/arena.h"
#include "base/err.h"

#include <sys/types.h>

/* A tmpfs, a memfd, or the System V segments of an IPC namespace. Others may hold it too. */
struct shared_memory {
	struct str key; /* the same for each holder */
	int64_t bytes;
};

struct uncharged {
	int64_t lock_bytes, socket_bytes;
	LIST_OF(struct shared_memory) shared; /* whoever is charged for it */
};

/* Counts what the processes hold, until clock_mono_ms() reaches `until_ms`. */
void uncharged_of_processes(struct arena *a, const pid_t *pids, size_t n, int64_t until_ms,
                            struct uncharged *out);

/* Adds what is in the mount and IPC namespaces of `pid` and not in ours. After an error the caller
 * may still be in those, and must exit. */
int uncharged_of_namespaces(struct arena *a, pid_t pid, struct uncharged *out, struct err *e);

#endif
