/* A container's port 80 on each way into it, for tests that must hold on all of them. */
#ifndef UNIT_OVERLAY_WAYS_H
#define UNIT_OVERLAY_WAYS_H

#include "overlay/transit.h"
#include "unit/overlay/connections.h"

#define INNER   "172.17.0.2"
#define TRANSIT "198.19.128.1" /* of the first network */

enum way_kind { TRACKED, PUBLISHED, POOL };

struct way {
	enum way_kind kind;
	const char *address, *own; /* as a client and as the container know it */
	uint16_t port;
	int container, network, listener; /* the network is "one" */
};

struct way way_make(enum way_kind kind);

/* As the node role starts a container. Returns its namespace. */
int way_start(const char *address, const char *own, uint16_t outside, uint16_t inside,
              const char *host_ip);

#define ON_WAY(name, kind, suffix)    \
	TEST_LIMIT(name##suffix, 60)  \
	{                             \
		setup();              \
		name(way_make(kind)); \
	}
#define ON_EACH_WAY(name)                      \
	static void name(struct way w);        \
	ON_WAY(name, TRACKED, _when_tracked)   \
	ON_WAY(name, PUBLISHED, _at_a_port)    \
	ON_WAY(name, POOL, _at_a_pool_address) \
	static void name(struct way w)

/* `from_port` 0: any. The client's address is its namespace's choice. */
struct connection connect_from(int ns, uint16_t from_port, const char *address, uint16_t port,
                               int listener);
void greet(struct connection c); /* one word each way */
long tracked(int ns);            /* connections */
long tracked_as_open(int ns);

enum { FIN = 1, SYN = 2, RST = 4, ACK = 16 };
struct end {
	const char *address;
	uint16_t port;
};
void forge(int ns, struct end from, struct end to, int flags);
void forge_all(int ns, struct end from, struct end to); /* with every kind of flags */
int forged_watch(int ns);
int forged_count(int watch); /* since the last call */

#endif
