/* Watches what the machine's other programs do to the node: it restores our nftables tables as soon
 * as one is flushed, keeps a way through Docker Engine's rules, and tests the host's firewall
 * whenever that has changed. */
#ifndef NODE_HOST_H
#define NODE_HOST_H

#include "node/node.h"

int host_open(struct node_role *n, struct err *e);
void host_sweep(void); /* legacy iptables sends no events */
void host_close(void); /* when the networks are gone */

/* What an operator should mend on this machine, each with its remedy. `damaged`: the data
 * directory's file system has recorded errors. */
struct strs host_warnings(struct arena *a, bool damaged);

#endif
