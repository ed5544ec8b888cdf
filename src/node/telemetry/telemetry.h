/* What the node role hands out about itself and its containers: counters, logs and the audit
 * log. */
#ifndef NODE_TELEMETRY_TELEMETRY_H
#define NODE_TELEMETRY_TELEMETRY_H

#include "image/address_filter.h"
#include "model/container/logdest.h"
#include "node/node.h"

/* --- metrics.c --- */

/* Bytes of its writable layer. Both are 0 without disk quotas. */
void node_disk_usage(struct node_role *n, struct str id, int64_t *used, int64_t *limit);
int op_metrics(struct ipc_req *r, void *in, struct err *e);
int op_role_metrics(struct ipc_req *r, void *in, struct err *e);

/* --- what the log drivers share with the audit log's sender (logs.c) --- */

/* A blocking socket whose sends time out. Blocks. */
int logs_connect(const struct log_dest *dest, const struct address_scope *scope, struct err *e);

/* In each scan (load.c). With `urgent`, it does not wait for the next sample. */
void load_sync(struct node_role *n, struct view_txn *t, bool urgent);

/* --- audit.c --- */

int op_audit(struct ipc_req *r, void *in, struct err *e);

/* From now on, bounds the log (audit_kept.c). */
void audit_kept_open(struct node_role *n);

/* From now on, keeps a sender running while the data center has the setting audit-syslog. */
void audit_syslog_open(struct node_role *n);

/* In a child: keeps only `dir` and `other` open, and becomes a user who may read that directory.
 * With `network` the host's root stays, for name resolution. */
int audit_reader_enter(struct node_role *n, struct str account, const char *name, int dir,
                       int other, bool network, struct err *e);

#endif
