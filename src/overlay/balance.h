/* Service addresses in a network's namespace: the table "services", which sends each new connection
 * to one of the tasks and changes nothing but its destination.
 *
 * A task's reply to a neighbour is bridged, so br_netfilter must pass it to conntrack; without that
 * module the client's address is translated too. A client outside is answered by way of relay.h. */
#ifndef OVERLAY_BALANCE_H
#define OVERLAY_BALANCE_H

#include "overlay/apply.h"

struct balance_target {
	struct ip ip;
	uint16_t port; /* of a port's targets */
};

/* An address, or a port of one. */
struct balanced {
	struct ip ip; /* family 0: the uplink's, where the node sends its published ports */
	uint8_t family;
	uint8_t proto; /* 0: the whole address; outside the subnet, only ping */
	uint16_t port;
	bool holds;    /* without targets, a new TCP connection to the address waits */
	size_t copies; /* how many ports its service has */
	struct balance_target *targets;
	size_t n;
};

DEFINE_LIST(balanced_list, struct balanced);

/* The whole list of a network that is here. It costs no system call if it is that of the last time,
 * unless `repair` is set. */
int overlay_balance_set(struct overlay *o, struct str network, const struct balanced_list *all,
                        bool repair, struct err *e);

/* --- for the other files of overlay/ --- */

#define BALANCE_TABLE "services" /* where it exists, the bridge needs br_netfilter */

struct net;
struct conntrack_flow;

void net_balance_free(struct net *n);
/* 1: the flow goes to a task that its address no longer leads to; 0: it still does; -1: the flow is
 * not for a service. */
int net_balance_is_stale(const struct net *n, const struct conntrack_flow *f);

#endif
