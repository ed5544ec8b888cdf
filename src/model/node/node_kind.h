/* Managers and workers (docs/operating/operating.md). A worker holds neither the CA's key nor the
 * secrets key, takes no part in the log, and may do only what store/node/worker.h allows.
 *
 * In a node's record, `worker` is what an operator has decided, and limits the node at once.
 * `runs_as_worker` is the node's report that it is without the keys. They differ while it is
 * promoted or demoted.
 *
 *     hosted/<node>/<account>            (empty) that worker has had a container of the account
 *     commit/<node>/<account>/<order>    struct commit_permit */
#ifndef MODEL_NODE_KIND_H
#define MODEL_NODE_KIND_H

#include "model/image/image.h"

#define KEY_HOSTED        "hosted"
#define KEY_COMMIT_PERMIT "commit"

#define WORKER_MARKER "worker" /* a file in a worker's data directory */
#define WORKER_UNIT   "worker" /* the OU of its certificate; a manager's is "node" */

#define MANAGERS_ADVISED 3

/* It has the keys, and is to keep them. */
static inline bool node_is_manager(const struct node *n)
{
	return !n->worker && !n->runs_as_worker;
}

/* "manager", "worker", "promoting" or "demoting". */
struct str node_kind_name(const struct node *n);

/* Does this machine run as a worker? Blocks on the disk. */
bool data_dir_is_workers(int data_dir);

/* The node that does for `id` what needs a manager: that node itself if it is one, else the next
 * manager in the ring of ids that is not lost. Empty if there is none. */
struct str node_deputy(const struct nodes *all, struct str id);

/* The address at which clients reach its published ports, as text: that of its label
 * triton.cns.address, or its --peer address, or another of the machine's. */
struct str node_host(const struct node *n);

struct node_kind_change {
	struct str id;
	bool worker;
};
extern const struct field node_kind_change_fields[];

#define WORKER_REFUSED "this node is a worker, and may not send this"

/* A client has asked for a commit of this container, or a build for one step, so the worker may
 * record one image. */
struct commit_permit {
	struct str container, ref;
	struct str node, step; /* of a build, whose step may have no container */
	struct field_time expires;
};
extern const struct field commit_permit_fields[];

struct reseal_call {
	struct str point; /* the worker's public key */
	struct str account, container;
	struct str key; /* of a record with a secret or initial files of that container */
};
extern const struct field reseal_call_fields[];

#endif
