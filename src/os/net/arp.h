/* Probing for and announcing addresses on an Ethernet LAN (RFC 5227). Nothing blocks. Sending is
 * best effort, as the wire is.
 *
 * Requests carry an epoch in the target hardware address, which other hosts ignore, so that of two
 * nodes that claim one address the stale one knows that it is. */
#ifndef OS_NET_ARP_H
#define OS_NET_ARP_H

#include "os/net/netlink.h"

enum arp_kind {
	ARP_OTHER,
	ARP_CLAIM, /* a probe or announcement for `ip` */
	ARP_TAKEN, /* the reply to a probe. Linux sends none for an address that it only proxies */
};

struct arp_event {
	enum arp_kind kind;
	int link;
	struct ip ip;
	struct mac mac;
	int64_t epoch; /* of a claim; 0 if it is not a node's */
};

/* For all links. Keep it open: closing a packet socket takes about 10 ms. */
int arp_open(struct err *e);
void arp_probe(int fd, const struct link_info *link, struct ip ip, int64_t epoch);
/* Updates the neighbours' caches: gratuitous ARP, or for IPv6 a neighbour advertisement. */
void arp_announce(int fd, const struct link_info *link, struct ip ip, int64_t epoch);

/* Not as root: see overlay/arp_reader.h. */
bool arp_receive(int fd, struct arp_event *out); /* false: nothing is waiting */
struct arp_event arp_decode(struct str bytes);   /* copies fixed fields of the first 28 bytes */

#endif
