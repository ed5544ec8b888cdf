/* Forgetting connections. TCP ends by itself; UDP "connections" live on as long as a client keeps sending, redirected to where a
 * published port led when the first packet came. */
#ifndef OS_NET_CONNTRACK_H
#define OS_NET_CONNTRACK_H

#include "base/err.h"
#include "base/ip.h"

struct conntrack_flow {
	struct ip src, dst;                           /* as the first packet had them */
	uint16_t  sport, dport;
	struct ip answerer;                           /* who sends the answers: where it was redirected to */
	uint16_t  answerer_port;
	struct ip nat_ip;                             /* where the answers go: src, unless that was translated */
	uint16_t  nat_port;                           /* where the answers go: sport, unless that was translated */
	bool      redirected, udp, tcp;
	bool      assured;                            /* TCP: the handshake is complete */
	bool      closed;                             /* TCP in TIME_WAIT or CLOSE */
	uint8_t   tcp_state;                          /* TCP_CONNTRACK_ESTABLISHED or the like */
	uint32_t  timeout_s;                          /* what is left of it */
};

/* Delete the flows of `netns` that `match` picks. Returns how many. A kernel without this interface has nothing to forget: 0. Takes time with
 * the number of all flows of the machine, and 10 ms without any. */
int conntrack_forget(int netns, bool (*match)(void *ctx, const struct conntrack_flow *f), void *ctx, struct err *e);

#endif
