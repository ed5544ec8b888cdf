/* Telling conntrack of a connection whose beginning it has not seen. */
#ifndef OS_NET_CONNTRACK_ADD_H
#define OS_NET_CONNTRACK_ADD_H

#include "base/err.h"
#include "base/ip.h"
#include "os/net/netlink.h"

#include <linux/netfilter/nf_conntrack_tcp.h>

struct conntrack_end {
	struct ip ip; /* IPv4 */
	uint16_t port;
};

struct conntrack_tcp {
	struct conntrack_end client;
	struct conntrack_end entrance, server; /* its destination before and after NAT */
	uint8_t state;                         /* TCP_CONNTRACK_ESTABLISHED or the like */
	uint32_t timeout_s;
};

/* From the first FIN or RST on. */
bool conntrack_is_closing(uint8_t state);

/* A connection replaces the entries that are in its way. The new one knows nothing of the window,
 * so the namespace needs nf_conntrack_tcp_be_liberal. conntrack_batch_end() adds the last ones. */
struct conntrack_batch {
	struct netlink nl;
	size_t n;
};
int conntrack_batch_begin(struct conntrack_batch *b, int netns, struct err *e);
int conntrack_batch_add(struct conntrack_batch *b, const struct conntrack_tcp *c, struct err *e);
int conntrack_batch_end(struct conntrack_batch *b, struct err *e);

#endif
