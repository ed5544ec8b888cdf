/* The kernel's WireGuard links, by generic netlink (linux/wireguard.h). IPv4, and one allowed
 * address for each peer. The private key stays in the kernel: no caller sees it, and no copy is
 * left in memory that a child could inherit. Blocks for the kernel's work only. */
#ifndef OS_NET_WIREGUARD_H
#define OS_NET_WIREGUARD_H

#include "os/net/netlink.h"

#define WIREGUARD_KEY_BYTES 32
#define WIREGUARD_OVERHEAD  60 /* bytes: IPv4, UDP, its header and its tag */

struct wireguard {
	struct netlink nl;
	int family;
};
#define auto_wireguard __attribute__((cleanup(wireguard_close))) struct wireguard

/* In the caller's namespace. Loads the module. ENOTSUP: the kernel has none. */
int wireguard_open(struct wireguard *w, struct err *e);
void wireguard_close(struct wireguard *w);

struct wireguard_peer {
	uint8_t key[WIREGUARD_KEY_BYTES];
	struct ip ip;      /* where it is, and the only source address that it may use */
	uint16_t port;     /* not read back */
	int64_t handshake; /* read back: the Unix time of the last one; 0: there was none */
};
DEFINE_LIST(wireguard_peers, struct wireguard_peer);

struct wireguard_link {
	bool has_key;
	uint8_t key[WIREGUARD_KEY_BYTES]; /* the public one */
	uint16_t port;
	struct wireguard_peers peers;
};

/* At once; nothing may be queued. */
int wireguard_read(struct wireguard *w, struct arena *a, int index, struct wireguard_link *out,
                   struct err *e);
int wireguard_new_key(struct wireguard *w, int index, struct err *e);

/* Queued until netlink_commit(&w->nl). A new peer of a link that is up gets a handshake at once. */
void wireguard_set_port(struct wireguard *w, int index, uint16_t port);
void wireguard_peer_set(struct wireguard *w, int index, const struct wireguard_peer *p);
void wireguard_peer_remove(struct wireguard *w, int index, const struct wireguard_peer *p);

#endif
