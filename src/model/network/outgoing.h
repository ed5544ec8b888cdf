/* The setting block-outgoing: to what the containers of tenants may not open connections. It is
 * "none", or a list with commas of "private" (all ranges that are not on the Internet), "servers"
 * (the nodes' own subnets), addresses, subnets, and ports such as "tcp/25" or "udp/6660-6669".
 * "except:SUBNET" opens a part of a closed range. Ports and smaller subnets stay closed. Pure. */
#ifndef MODEL_OUTGOING_H
#define MODEL_OUTGOING_H

#include "base/err.h"
#include "base/ranges.h"
#include "codec/field.h"

#define OUTGOING_NONE      "none"
#define OUTGOING_PRIVATE   "private"
#define OUTGOING_EXCEPT    "except:"
#define OUTGOING_DEFAULT   OUTGOING_PRIVATE ",servers,tcp/25"
#define OUTGOING_TEXT_MAX  4096
#define OUTGOING_ITEMS_MAX 100

#define NODE_SUBNETS_MAX 16

/* The sets are not merged. */
struct outgoing_block {
	bool private_ranges, servers;
	LIST_OF(struct cidr) exceptions;
	struct range_set addresses[2]; /* IPv4, IPv6 */
	struct range_set ports[2];     /* TCP, UDP */
};

/* EINVAL names the item at fault. */
int outgoing_parse(struct arena *a, struct str text, struct outgoing_block *out, struct err *e);

/* Adds a subnet to the addresses, but for the exceptions that lie within it. */
void outgoing_close(struct arena *a, struct outgoing_block *b, struct cidr subnet);

/* Whether an address of a node with this prefix stands for a LAN. A node's word is not enough to
 * close a large part of the Internet. */
bool outgoing_is_lan(struct cidr subnet);

/* The setting in a form for another process. Each is a range_set_bytes(), indexed as above. */
struct outgoing_filter {
	struct str closed[2], ports[2];
	struct str open[2]; /* exempt from both */
	struct str excepted[2];
};
extern const struct field outgoing_filter_fields[];

/* An IPv6 address that stands for an IPv4 one counts as both. */
bool outgoing_filter_refuses(const struct outgoing_filter *f, struct ip ip, uint16_t port,
                             bool udp);
/* Whether the operator has named the address with "except:". */
bool outgoing_filter_excepts(const struct outgoing_filter *f, struct ip ip);

/* A TCP port that an account publishes, and the address at which the node reaches it. That is never
 * a loopback address, where another program could have the port by the time of a connection. */
struct localhost_port {
	int64_t port;
	struct str bound; /* the loopback address that it is published on; "": every one */
	struct str address;
};

/* What loopback addresses stand for in the requests that a node makes for one account. */
struct localhost {
	bool is_confined; /* to the ports, also for a registry; for a download it always is */
	LIST_OF(struct localhost_port) ports;
};
extern const struct field localhost_fields[];

#endif
