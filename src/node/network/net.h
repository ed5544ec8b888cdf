/* This node's networks and published ports. */
#ifndef NODE_NET_NET_H
#define NODE_NET_NET_H

#include "node/node.h"

int  net_ensure(struct node_role *n, struct view_txn *t, struct str account, struct str id, bool *found, bool *self, struct err *e); /* one network */
int  net_owners(struct node_role *n, struct view_txn *t, struct arena *a, struct pairs *out); /* the networks that are here, and their accounts */
void net_gone(struct node_role *n, struct str id);                /* it was removed; nothing, if it is not here */
size_t net_ports_of(const struct container *c, struct overlay_port *o, size_t i); /* of its port `i`: two at most */
bool net_ports_later(struct local *l);                /* before a start: a random port is in use here, and the leader is asked for another */
int  net_prepare(struct node_role *n, struct view_txn *t, const struct container *c, struct err *e);
struct str net_plan(struct node_role *n, struct arena *a, const struct container *c); /* after net_prepare(): all that net_attach() needs */
int  net_attach(const struct runtime *rt, const struct runtime_spec *s, int netns, struct err *e);
/* In a child, after net_prepare(): the links of a running container become what its record says. `failed`: the number of the endpoint that could not be
 * joined; of none of them, if it was something else. */
int  net_change(struct node_role *n, const struct container *c, int netns, size_t *failed, struct err *e);
void net_sweep(struct node_role *n, struct view_txn *t);          /* networks that the state does not have any more */
void life_ports(struct node_role *n);                 /* published ports of all running containers, if they changed */
void life_networks_to_dns(struct node_role *n);
void net_flows(struct loop_timer *t);                 /* n->flows_timer */
void net_udp(struct node_role *n);                    /* a child forgets the flows that published ports have left behind, if there may be any */
void net_udp_ended(struct node_role *n, bool well);   /* that child has */
void net_udp_rested(struct loop_timer *t);            /* n->udp.rest */

#endif
