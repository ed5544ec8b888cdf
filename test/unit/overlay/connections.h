/* TCP connections through the namespaces of nets.h, and which way their packets took. */
#ifndef UNIT_OVERLAY_CONNECTIONS_H
#define UNIT_OVERLAY_CONNECTIONS_H

#include "unit/overlay/nets.h"

#define ROUNDS 200 /* of talk() */
#define OWN    "192.0.2.100"

struct connection {
	int client, server;
};

struct connection connect_to(int ns, const char *address, uint16_t port, int listener);
bool arrives(int from, int to, int timeout_ms);
void talk(struct connection c);
void reset(int from, int to);

int namespace_of(const char *network);

/* The number in `column` of the line of a file in /proc/net that has `word`. */
long figure(int ns, const char *file, const char *word, int column);
long routed(int ns); /* packets */

/* Otherwise veth neither computes nor checks any checksum. */
void use_real_checksums(int ns, const char *link);

/* Of the link "wire". */
void route_by(int ns, const char *gateway);
void set_mtu(int ns, int mtu);

/* Both make the network "one", and return the namespace of its container 172.17.0.2. */
int published_container(void); /* 8080 leads to its port 80 */
int own_container(void);       /* it has OWN, with all ports open */

/* A node of the network "one", with one container. */
struct member {
	struct overlay *overlay;
	int network, container;
};

/* The first is NODE, with 172.17.0.2, and the second OUTSIDE, with 172.17.0.3. */
struct member join(int which);
struct overlay_remote remote(const char *address, const char *at, bool relay);

#endif
