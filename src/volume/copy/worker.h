/* The processes that copy trees. Each has its own uid, an empty root, a seccomp filter, the trees
 * as detached mounts, and only the capabilities that it takes to read or recreate any file. */
#ifndef VOLUME_COPY_WORKER_H
#define VOLUME_COPY_WORKER_H

#include "os/cgroup/cgroup.h"
#include "volume/copy/pack.h"

/* A sender's control socket (SOCK_SEQPACKET, within one node) carries orders of one byte, and
 * statuses back. The first `finished` status is that of copy_send_begin(), or of the whole archive.
 */
enum copy_order { COPY_ORDER_PASS = 'p', COPY_ORDER_LAST = 'l', COPY_ORDER_CHECK = 'c' };

/* It may be relayed to a node of another release, so its layout is permanent. */
struct copy_status {
	bool finished, needs_check;
	struct copy_progress progress;
	unsigned char digest[COPY_DIGEST];
	struct err err;
};

struct copy_worker {
	struct copy copy;            /* without the trees' descriptors */
	int dir;                     /* what `paths` are relative to */
	struct strs paths;           /* of the trees */
	int control;                 /* -1: it is the receiver */
	bool packs;                  /* it is neither, but runs copy_pack() */
	struct pack_scratch scratch; /* without the descriptors */
	const struct cgroups *cgroups;
	struct str account;
	int tracker; /* leads to the tracker, or is -1 */
	int barrier; /* private */
	uid_t uid;
	bool operator_; /* its containers can make trusted.* attributes and device nodes */
};

/* Forks, and returns the pid. The worker ends with its sockets; the caller keeps its own
 * descriptors. */
pid_t copy_worker_start(const struct copy_worker *w, struct err *e);

#endif
