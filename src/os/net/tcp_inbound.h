/* The TCP connections that the listeners of a network namespace have taken from outside it, as
 * sock_diag(7) reports them. */
#ifndef OS_NET_TCP_INBOUND_H
#define OS_NET_TCP_INBOUND_H

#include "base/err.h"
#include "base/ip.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct tcp_inbound {
	bool has_sent;       /* any data at all; if not, the times below mean nothing */
	int64_t sent_ms;     /* how long ago data was last sent */
	int64_t received_ms; /* and last received */
};

typedef bool tcp_inbound_fn(void *ctx, const struct tcp_inbound *c);

/* 1 if `match` picks a connection that this side has not closed, 0 if none, or -1. It takes time
 * with the number of the namespace's connections, and a fraction of a millisecond without any. */
int tcp_inbound_any(int netns, tcp_inbound_fn *match, void *ctx, struct err *e);

/* Finds the lowest `max` ports that take connections from outside, in order. Returns how many, or
 * -1. */
int tcp_listening_ports(int netns, uint16_t *ports, size_t max, struct err *e);

struct tcp_listener {
	struct ip ip;
	uint16_t port;
};

/* The same for all listeners, also those on a loopback address. */
int tcp_listeners(int netns, struct tcp_listener *out, size_t max, struct err *e);

#endif
