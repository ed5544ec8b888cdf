/* A program may exit while its kernel still has TCP data to send for it. The shim reports the exit
 * only when that has left, since the container's addresses and ports go with the report. */
#ifndef RUNTIME_SHIM_UNSENT_H
#define RUNTIME_SHIM_UNSENT_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

#define UNSENT_STALL_MS 2000 /* without progress */
#define UNSENT_MAX_MS   10000

struct unsent {
	int tables[2]; /* /proc/PID/net/tcp and tcp6, which also keep the namespace; or -1 */
	uint64_t bytes;
	int64_t began_ms, moved_ms;
};

/* Of the network namespace of `pid`, or of none if that is 0. */
struct unsent unsent_open(int proc, pid_t pid);
void unsent_close(struct unsent *u);
/* Call it again and again after the exit, until it is false. Then `u` is closed. */
bool unsent_is_awaited(struct unsent *u, int64_t now_ms);

#endif
