/* Encryption between nodes (docs/access/security.md): the stages of switching it, and what nodes
 * report. Pure.
 *
 * In the data center's record, `encrypt` is what an operator has asked for, and `encryption_stage`
 * is what nodes are to do now. The leader moves that one stage at a time, when all nodes have
 * followed. Nodes at neighbouring stages understand each other, so no packet is rejected. */
#ifndef MODEL_ENCRYPTION_H
#define MODEL_ENCRYPTION_H

#include "base/ip.h"
#include "model/image/image.h"

enum encryption_stage {
	ENCRYPTION_OFF,
	ENCRYPTION_LINKED,  /* the tunnel works; nodes send clear text */
	ENCRYPTION_ROUTED,  /* they send through the tunnel, and still accept clear text */
	ENCRYPTION_ENFORCED /* they drop clear text, coming or going */
};

#define WIREGUARD_READY    "ready" /* node.wireguard; anything else says what the node lacks */
#define TUNNEL_KEY_DIGITS  64
#define TUNNEL_PROBLEM_MAX 255  /* bytes */
#define VXLAN_PORT         4789 /* RFC 7348 */

#define ENCRYPTION_BEHIND "it has not switched yet"
#define ENCRYPTION_LOST   "it is lost; its containers reach no other node until it is back"

/* The UDP port of the tunnel of a node with this --peer port. 0: it can have none. */
uint16_t tunnel_port(int64_t peer_port);

/* What a node's address "HOST:PORT" gives. False: the host is no IPv4 address. */
bool tunnel_address(struct str address, struct ip *ip, uint16_t *peer_port);

/* Does a switch wait for this node? Not if it is lost, or only known from a backup. */
bool encryption_waits_for(const struct node *n);

/* The stage that the data center can go to now; its present one if it must wait, or has arrived. */
int64_t encryption_next_stage(const struct cluster *dc, const struct nodes *all);

/* "on", "off", "turning on" or "turning off". */
struct str encryption_state(const struct cluster *dc);

/* For operators: each node that is behind or has a problem, and why. In `a`. */
struct pairs encryption_problems(struct arena *a, const struct cluster *dc,
                                 const struct nodes *all);

int encryption_value_check(struct str value, struct err *e); /* "on" or "off" */

#endif
