/* The readers of this node's audit log. They are children without privileges: its lines hold what
 * clients sent. */
#ifndef NODE_TELEMETRY_AUDIT_H
#define NODE_TELEMETRY_AUDIT_H

#include "node/node.h"

int op_audit(struct ipc_req *r, void *in, struct err *e);

/* From now on, keeps a sender running while the data center has the setting audit-syslog. */
void audit_syslog_open(struct node_role *n);

/* In a child: keeps only `dir` and `other` open, and becomes a user who may read that directory.
 * With `network` the host's root stays, for name resolution. */
int audit_reader_enter(struct node_role *n, struct str account, const char *name, int dir,
                       int other, bool network, struct err *e);

#endif
