/* Handlers in the table of ops.c, and what they share. */
#ifndef NODE_OPS_H
#define NODE_OPS_H

#include "node/node.h"

static inline struct node_role *node_of(struct ipc_req *r)
{
	return r->ctx;
}

int node_account_of(struct ipc_req *r, struct view_txn *t, struct str id, struct str *account, struct err *e);

/* ops_update.c */
int op_limits(struct ipc_req *r, void *in, struct err *e);

/* ops_observe.c */
int op_logs(struct ipc_req *r, void *in, struct err *e);
int op_top(struct ipc_req *r, void *in, struct err *e);
int op_stats(struct ipc_req *r, void *in, struct err *e);

/* ops_files.c */
int op_archive_stat(struct ipc_req *r, void *in, struct err *e);
int op_archive_get(struct ipc_req *r, void *in, struct err *e);
int op_archive_put(struct ipc_req *r, void *in, struct err *e);
int op_changes(struct ipc_req *r, void *in, struct err *e);
int op_size(struct ipc_req *r, void *in, struct err *e);
int op_volume_size(struct ipc_req *r, void *in, struct err *e);
int op_sizes(struct ipc_req *r, void *in, struct err *e);
int op_export(struct ipc_req *r, void *in, struct err *e);

#endif
