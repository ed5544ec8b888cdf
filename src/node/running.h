/* What the node role does for containers while they run, besides following their records
 * (node/life.h). */
#ifndef NODE_RUNNING_H
#define NODE_RUNNING_H

#include "model/instance.h"
#include "node/node.h"

/* --- cpusets.c --- */

void cpusets_open(struct node_role *n);

/* Fills in s->cpuset_cpus for a start. */
void cpusets_assign(struct node_role *n, struct arena *a, const struct container *c,
                    struct runtime_spec *s);

/* Before limits change: cancels a rebalancing that is based on the old ones. */
void cpusets_cancel(void);

/* Fits the cpuset of a running container to its limit. In a child of the node role, because a
 * container can make its cgroup's files slow to use. */
int cpusets_update(struct node_role *n, const struct container *c, struct err *e);

/* --- guest_sockets.c --- */

void guest_sockets_link(struct local *l);         /* it has started, or its shim was found again */
void guest_sockets_link_all(struct node_role *n); /* there is a new channel to the api role */

/* --- services.c --- */

/* At the end of each scan, when this node has acted on `revision`. */
void services_sync(struct node_role *n, int64_t revision);

/* --- snapshots.c --- */

int op_snapshot(struct ipc_req *r, void *in, struct err *e);

/* The container must not start yet. A scan follows when its workers are done. */
bool snapshots_busy(struct str id);

/* --- thaw.c; nothing blocks --- */

/* Call before freezing. After an error nothing thaws the container if this process dies. */
int thaw_watch(struct local *l, struct err *e);
/* It runs again, or stays frozen because its owner has paused it. */
void thaw_forget(struct local *l);

/* A pause for a commit or an instance's snapshot ends by itself when nobody reads the files: the
 * api role that asked for it may be gone. EAGAIN: it has ended already. */
int thaw_reader_begin(struct local *l, struct err *e);
void thaw_reader_end(struct local *l);

#endif
