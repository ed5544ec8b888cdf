/* The pools that this node serves: their links, the survey of a new pool for addresses that other
 * machines have, and the reports to the leader. Driven by node/network/addresses.c. */
#ifndef NODE_NET_LANS_H
#define NODE_NET_LANS_H

#include "node/node.h"
#include "os/net/arp.h"
#include "overlay/lan.h"

#define PROBE_WAIT_MS 200 /* for the reply to an ARP probe */

struct served_pool {
	struct arena arena;
	struct pool pool;
	struct lan lan;
	struct err problem; /* code 0: `lan` is valid */
	bool surveying;
	uint32_t probed;      /* addresses so far */
	int64_t probed_ms;    /* when the last of them */
	struct pairs foreign; /* found by the survey */
};

struct lans {
	struct map pools; /* name -> struct served_pool */
	int arp;          /* socket; -1 until there is a pool */
	bool changed;     /* the kernel has not been told yet */
	bool surveying;
	int reports; /* on their way */
};

/* Reads the pools; a NULL `t` drops all. Sets `changed` if one came or went. */
int lans_load(struct node_role *n, struct lans *s, struct view_txn *t, struct err *e);
/* Looks at the links again, takes the next step of each survey, and reports what is new. */
int lans_update(struct node_role *n, struct lans *s, struct view_txn *t, bool repair,
                struct err *e);
void lans_heard(struct lans *s, const struct arp_event *taken);

/* Whether a node has that MAC on the pool's LAN. A switch may answer a probe from its cache, in the
 * name of the node that had the address before (RFC 9161). */
bool lan_is_of_node(struct view_txn *t, const struct served_pool *p, struct mac mac);
bool lan_is_foreign(struct view_txn *t, const struct served_pool *p, struct ip ip);
/* Tells the leader that `mac` has this address; NULL: nobody has it. */
void lan_report_foreign(struct node_role *n, struct lans *s, const struct served_pool *p,
                        struct ip ip, const struct mac *mac);

#endif
