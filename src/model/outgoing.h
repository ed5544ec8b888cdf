/* The setting block-outgoing: to what the containers of tenants may not open connections. It is
 * "none", or a list with commas of "servers" (the nodes' own subnets), addresses, subnets, and
 * ports such as "tcp/25" or "udp/6660-6669". Pure. */
#ifndef MODEL_OUTGOING_H
#define MODEL_OUTGOING_H

#include "base/err.h"
#include "base/ranges.h"
#include "codec/field.h"

#define OUTGOING_NONE      "none"
#define OUTGOING_DEFAULT   "servers,tcp/25"
#define OUTGOING_TEXT_MAX  4096
#define OUTGOING_ITEMS_MAX 100

#define NODE_SUBNETS_MAX 16

/* The sets are not merged. */
struct outgoing_block {
	bool servers;
	struct range_set addresses[2]; /* IPv4, IPv6 */
	struct range_set ports[2];     /* TCP, UDP */
};

/* EINVAL names the item at fault. */
int outgoing_parse(struct arena *a, struct str text, struct outgoing_block *out, struct err *e);

/* Whether an address of a node with this prefix stands for a LAN. A node's word is not enough to
 * close a large part of the Internet. */
bool outgoing_is_lan(struct cidr subnet);

/* The setting in a form for another process. Each is a range_set_bytes(), indexed as above. */
struct outgoing_filter {
	struct str closed[2], ports[2];
	struct str open[2]; /* exempt from both */
};
extern const struct field outgoing_filter_fields[];

/* An IPv6 address that stands for an IPv4 one counts as both. */
bool outgoing_filter_refuses(const struct outgoing_filter *f, struct ip ip, uint16_t port,
                             bool udp);

#endif
