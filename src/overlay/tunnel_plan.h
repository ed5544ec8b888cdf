/* What a node's WireGuard tunnel should be, from the records of all nodes. Pure. */
#ifndef OVERLAY_TUNNEL_PLAN_H
#define OVERLAY_TUNNEL_PLAN_H

#include "base/map.h"
#include "model/network/encryption.h"
#include "os/net/wireguard.h"

struct tunnel_peer {
	struct wireguard_peer wireguard;
	bool has_key; /* without, packets for it are dropped */
	uint16_t peer_port;
	const struct node *node;
};

/* A session lasts 180 s, and keepalives have it renewed before that. */
#define HANDSHAKE_AGE_MAX_MS 200000

/* How long each peer has had its last handshake. The kernel gives the wall clock's time, which may
 * be stepped, and keeps it after the session has ended. */
struct handshake_ages {
	struct arena arena;
	struct map by_key;
};
/* Takes note of a link's peers, and forgets all others. `now_ms` is monotonic. */
void handshake_ages_update(struct handshake_ages *h, const struct wireguard_peers *all,
                           int64_t now_ms);
/* Whether the last update found the peer silent. It says so once in HANDSHAKE_AGE_MAX_MS. */
bool handshake_has_expired(const struct handshake_ages *h, const struct wireguard_peer *p);
void handshake_ages_release(struct handshake_ages *h);

struct tunnel_plan {
	int64_t stage;
	struct ip ip; /* family 0: this node has no IPv4 address */
	uint16_t peer_port, port;
	struct tunnel_peer *peers; /* by address; each address once */
	size_t n;
	bool restart_handshakes; /* those that are unfinished, with peers of a higher address */
};

/* Of nodes with one address, that one has it which is up, else a manager, else the last to
 * register. The plan is in `a`, and borrows from `all`. */
struct tunnel_plan tunnel_plan(struct arena *a, int64_t stage, struct str self, struct str address,
                               const struct nodes *all);

/* Traffic to a node that takes the tunnel: by its protocol and ports. */
DEFINE_LIST(tunnel_flows, struct port_match);
struct tunnel_flows tunnel_flows(struct arena *a, const struct tunnel_plan *p);

/* The MTU of containers, given what they would have without the tunnel. */
int tunnel_container_mtu(int clear_mtu);
int tunnel_link_mtu(int clear_mtu);

#endif
