/* What other roles ask of the node, and the images that they bring. */
#ifndef NODE_HANDLERS_H
#define NODE_HANDLERS_H

#include "node/node.h"

/* node/ops.c, node/container/streams.c, node/image/images.c, node/image/build.c */
extern const struct ipc_op node_api_ops[];
ipc_whose_fn node_call_owner;                         /* how long one of those takes is often for its account to say */
/* node/network/dns.c: what the dns role may ask. */
extern const struct ipc_op node_dns_ops[];
ipc_whose_fn node_dns_owner; /* the account whose share of the loop a request uses */
/* The record of a container of this account on this node. ENOENT. */
int node_record_of(struct ipc_req *r, struct view_txn *t, struct str account, struct str id, struct container *c, struct err *e);
/* The spec of an account's container and the pid of its init, 0 when it does not run; its directories are there. ENOENT. */
int node_files_of(struct ipc_req *r, struct str account, struct str id, struct runtime_spec *s, pid_t *init, struct err *e);
int  op_pull(struct ipc_req *r, void *in, struct err *e), op_load(struct ipc_req *r, void *in, struct err *e),
	op_alert_post(struct ipc_req *r, void *in, struct err *e),
	op_import(struct ipc_req *r, void *in, struct err *e), op_commit(struct ipc_req *r, void *in, struct err *e), op_login(struct ipc_req *r, void *in, struct err *e), op_save(struct ipc_req *r, void *in, struct err *e),
	op_push(struct ipc_req *r, void *in, struct err *e), op_search(struct ipc_req *r, void *in, struct err *e),
	op_build_fetch(struct ipc_req *r, void *in, struct err *e),
	op_describe(struct ipc_req *r, void *in, struct err *e);
int op_forward(struct ipc_req *r, void *in, struct err *e);
int op_attach(struct ipc_req *r, void *in, struct err *e), op_exec_start(struct ipc_req *r, void *in, struct err *e),
	op_exec_sync(struct ipc_req *r, void *in, struct err *e), op_resize(struct ipc_req *r, void *in, struct err *e),
	op_health(struct ipc_req *r, void *in, struct err *e);
int  op_build_open(struct ipc_req *r, void *in, struct err *e), op_build_file(struct ipc_req *r, void *in, struct err *e),
	op_build_hash(struct ipc_req *r, void *in, struct err *e), op_build_copy(struct ipc_req *r, void *in, struct err *e);
int op_credential_open(struct ipc_req *r, void *in, struct err *e); /* node/credentials.c */
/* The layer that flows from `layer` (-1: none) and call->base become an image; both descriptors stay the caller's. */
int  images_commit(struct node_role *n, const struct pull_call *call, int layer, int progress, struct err *e);
void images_sweep(struct node_role *n);               /* layers that nobody uses any more go */
void images_watch_room(struct node_role *n);          /* something that fills the disk has begun */
void images_room(struct loop_timer *t);               /* n->room_timer */
void build_room(struct node_role *n);                 /* contexts and copies on their way end when the disk is nearly full */

#endif
