/* The node's part in volumes that are served from their home (volume/share/share.h).
 *
 *   client --SHARES_SOCKET--> node --> peer --TLS--> peer --> node of the home --fork--> server
 *
 * The roles only set up the connection. Client and server then have it to themselves, so a session
 * survives restarts and upgrades of both nodes. */
#ifndef NODE_VOLUME_SHARES_H
#define NODE_VOLUME_SHARES_H

#include "model/volume/migration.h"
#include "model/volume/share.h"
#include "node/node.h"
#include "volume/share/share.h"

#define SHARES_DIR    "shares/root" /* in the run directory */
#define SHARES_SOCKET "node.sock"
/* A move sends it in the place of a directory that a full disk has no room for. */
#define EMPTY_DIR       "fs/no-checkpoints"
#define CHECKPOINTS_DIR "fs/checkpoints" /* in the data directory */

int shares_listen(struct node_role *n, struct err *e);
int op_share(struct ipc_req *r, void *in, struct err *e);

/* After spec_make(): volumes whose home is elsewhere become MOUNT_SERVED. */
int shares_spec(struct node_role *n, struct view_txn *t, struct arena *a, const struct container *c,
                struct runtime_spec *s, struct err *e);
/* Before a start. EAGAIN: the home of one of its volumes is lost. */
int shares_check(struct node_role *n, struct view_txn *t, const struct container *c, struct err *e);
/* Returns whether one of its volumes cannot take a new user just now. If so, it is tried again. */
bool shares_start_waits(struct local *l, struct view_txn *t);

/* EINPROGRESS: one of its volumes is in a grace period. */
int shares_list(struct node_role *n, struct view_txn *t, struct arena *a, const struct migration *m,
                struct served_mounts *out, struct err *e);
/* Ends the servers of its volumes, with m->handover by pausing them. True: all are gone. */
bool shares_stop(struct node_role *n, const struct migration *m);

/* share_handover.c */
/* Before a shutdown, once the node's own containers have stopped: pauses all sessions, and refuses
 * new ones until the role ends. True: all servers are gone. */
bool shares_park(struct node_role *n);
bool shares_are_parked(void);
/* For a volume of this node. It also begins and ends that period. */
bool share_in_grace(struct node_role *n, struct view_txn *t, const struct volume *v);
int share_checkpoints_prepare(struct runtime *rt, struct str account, struct str volume,
                              struct err *e);
void share_checkpoints_discard(struct node_role *n, struct str account, struct str volume);
void share_checkpoints_sweep(struct node_role *n, struct view_txn *t);
int share_checkpoint_create(struct runtime *rt, const struct share_call *q, struct err *e);
int share_checkpoint_open(struct runtime *rt, const struct share_call *q); /* -1: it has none */

/* share_servers.c */
typedef bool share_match_fn(const struct share_call *q, const void *ctx);
int share_server_start(struct runtime *rt, const struct share_call *q, bool writable,
                       struct share_fds fds, struct err *e);
/* True: all that match are gone. `seen` is 0 if this node has no servers at all. */
bool share_servers_kill(struct runtime *rt, share_match_fn *match, const void *ctx, size_t *seen);
/* The same, but they get time to save checkpoints. With `match` NULL, all match. */
bool share_servers_pause(struct runtime *rt, share_match_fn *match, const void *ctx, bool durable);
void share_servers_list(struct runtime *rt, share_match_fn *match, const void *ctx, struct arena *a,
                        struct served_mounts *out);

/* share_clients.c */
int share_client_record(struct runtime *rt, struct str call, struct err *e); /* of this process */
int share_client_check(struct runtime *rt, pid_t pid, const struct share_call *q, struct err *e);

/* share_workers.c: each confines the forked process that calls it, which must exit afterwards. */
void share_client_main(struct runtime *rt, struct str call, int fuse);
void share_server_main(struct runtime *rt, const struct share_call *q, bool writable,
                       struct share_fds fds, int lock);

#endif
