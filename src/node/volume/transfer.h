/* The node's part in migrations and snapshots.
 *
 * A copy grows in fs/moves/<id>/{volumes,containers,logs,checkpoints}/<name>, and is renamed into
 * place once it is verified. A standby keeps its copy there too. After a migration the source
 * keeps the old trees of its containers under the same names. Releases before 0.5.0 did so
 * with volumes as well, and so did a home whose volume was restored in place. */
#ifndef NODE_VOLUME_TRANSFER_H
#define NODE_VOLUME_TRANSFER_H

#include "model/volume/migration.h"
#include "node/node.h"

#define STAGING_DIR "fs/moves"

int op_transfer_send(struct ipc_req *r, void *in, struct err *e);
int op_transfer_receive(struct ipc_req *r, void *in, struct err *e);
int op_transfer_mounts(struct ipc_req *r, void *in, struct err *e);
int op_transfer_stopped(struct ipc_req *r, void *in, struct err *e);
int op_transfer_install(struct ipc_req *r, void *in, struct err *e);

/* Whether a migration is copying the container's last changes, so its files must stay as they are.
 */
bool transfer_holds(struct node_role *n, struct str account, struct str id);

/* --- sync.c --- */

int op_sync(struct ipc_req *r, void *in, struct err *e);
int op_sync_image(struct ipc_req *r, void *in, struct err *e);
/* The files of a volume for a worker that writes to them. EAGAIN: it is elsewhere, or held. */
int node_volume_open(struct node_role *n, struct arena *a, const struct volume_call *q,
                     struct err *e);

/* --- writers.c: children of the node that write to a volume outside any container --- */

void writers_add(const struct volume_call *volume, pid_t pid);
void writers_reaped(pid_t pid);               /* any child */
bool writers_kill(const struct migration *m); /* of its volumes. True: all are gone */

/* --- staging.c --- */

enum tree_kind { TREE_VOLUME, TREE_CONTAINER, TREE_LOG, TREE_CHECKPOINTS, TREE_KINDS };

struct tree_paths {                        /* below the data directory */
	const char *name, *home, *staging; /* it is home/name or staging/name */
};
struct tree_paths tree_paths_of(struct arena *a, enum tree_kind kind, struct str account,
                                struct str id, struct str name);

/* Creates the staging directory. It is not swept while the returned file is open. EAGAIN: in use.
 */
int staging_lock(struct node_role *n, struct str id, struct err *e);
/* Notes which receiver holds the lock. */
void staging_note_holder(int lock, pid_t pid);
/* Kills it: when its sender's machine has died, it would wait for ever. False: there is none. */
bool staging_kill_holder(struct node_role *n, struct str id);
/* If a project's volume is restored from a snapshot of the whole tree, leaves only its own files.
 */
struct volume_restore;
int staging_narrow(struct node_role *n, const struct tree_paths *p, const struct volume_restore *r,
                   struct err *e);
int staging_install(struct node_role *n, const struct tree_paths *p, struct err *e);
/* The other way. Does nothing if the staging directory has that tree already. */
int staging_retire(struct node_role *n, const struct tree_paths *p, struct err *e);
void staging_sweep(struct node_role *n, struct view_txn *t);

/* Before the files of a volume or container that is placed elsewhere are removed: keeps those that
 * a removed volume or a migration has left behind. 1: they are arriving, and must stay. */
int staging_retain(struct node_role *n, struct view_txn *t, enum tree_kind kind, struct str account,
                   struct str name, struct err *e);

/* --- start_order.c --- */

/* Whether a container that a migration has stopped must wait for another. If so, it is tried again.
 */
bool start_order_waits(struct local *l, struct view_txn *t);

/* --- tracking.c --- */

struct copy_worker;

/* As copy_worker_start(), for one that may ask which pages of its trees were written. */
pid_t tracking_worker_start(struct node_role *n, struct view_txn *t, struct copy_worker *w,
                            struct err *e);
void tracking_sweep(struct view_txn *t); /* ends the tracker if it has been turned off */

/* --- freeze.c --- */

/* Returns the caller's socket. */
int freeze_open(struct node_role *n, struct str account, struct str volume, struct err *e);
int op_volume_freeze(struct ipc_req *r, void *in, struct err *e);
bool freeze_covers(const struct local *l); /* it must not start now */

#endif
