/* The parts of the node role that keep the kernel's networking as the state says. Its scans and
 * sweeps call them; node/network/net.h has the networks themselves. */
#ifndef NODE_NET_SYNC_H
#define NODE_NET_SYNC_H

#include "model/network/firewall.h"
#include "node/node.h"

/* --- addresses.c --- */

/* Follows the pools in the state and the containers that run. */
void addresses_sync(struct node_role *n);

/* For a start, when its networks exist. Waits 0.5 ms for a reply to the probe, or 50 ms if the
 * address was another machine's before. EADDRINUSE if there is one. */
int address_claim(struct local *l, struct view_txn *t, struct err *e);

/* The pool address of a service, which no container has (balance.c). */
struct floating {
	struct str network; /* that it leads into */
	struct own_address own;
	int64_t moved_ms; /* not 0: another node announces it since then; this one only forwards */
};
/* All that this node forwards. The list is borrowed until the next call. */
void addresses_float(struct node_role *n, const struct floating *v, size_t count);
size_t addresses_floating(const struct floating **out);

void addresses_repair_tables(void); /* some table of nftables was deleted */

/* --- balance.c --- */

/* With each scan, after the events and the firewall. */
void balance_sync(struct node_role *n, struct view_txn *t);
void balance_network_added(void);
void balance_sweep(struct node_role *n); /* looks at what others may have changed */

/* After a restart of this role, the first lists of ports and pool addresses must not withdraw those
 * of services: this syncs unless that has been done once. */
void balance_begin(struct node_role *n);

/* The services' ports of the node, for overlay_ports_set(). Valid until the next balance_sync(). */
size_t balance_ports(const struct overlay_port **out);
/* Those that it has left out, likewise; and whether `told` lists the same. */
struct taken_ports balance_taken_ports(void);
bool balance_taken_ports_are(struct taken_ports told);

/* Whether the kernel may still follow an endpoint as it was before the last scan. */
bool balance_is_behind(struct str account);

/* --- firewall.c --- */

/* These two note what firewall_sync() must look at: one account, or all. */
void firewall_event(struct view_txn *t, const struct event *ev);
void firewall_sweep(struct node_role *n, struct view_txn *t);
void firewall_sync(struct node_role *n, struct view_txn *t);

/* True: the account has used its share, and the scan comes again. */
bool firewall_is_behind(struct str account); /* "": any account */
bool firewall_later(struct node_role *n, struct view_txn *t, struct str account);

/* Whether the container is guarded. An error counts as yes. */
bool firewall_guards(struct view_txn *t, struct str account, struct str id);

/* False: firewall_prepare() has nothing to do for any container of the account. */
bool firewall_is_in_use(struct view_txn *t, struct str account);

/* Before a container is connected to its networks, or its ports are relayed. Fails if it is
 * guarded and the rules are not in force. */
int firewall_prepare(struct node_role *n, struct view_txn *t, const struct container *c,
                     struct err *e);

int op_firewall_log(struct ipc_req *r, void *in, struct err *e); /* firewall_log.c */

/* --- encryption.c --- */

/* For the node's record: WIREGUARD_READY, or what it lacks. */
struct str encryption_capability(const struct node_role *n);

/* With each scan, after its events. False: clear text could not be blocked, so nothing may be
 * connected to other nodes; the scan comes again. */
bool encryption_sync(struct node_role *n, struct view_txn *t);

/* The node stops with its containers: removes the tunnel, for good. */
void encryption_close(struct node_role *n);

/* --- cloudapi_port.c --- */

void cloudapi_port_sync(struct node_role *n, struct view_txn *t);

#endif
