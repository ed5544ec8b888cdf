/* What the maps of the short way hold. Private to src/os/net. Times are ticks of the monotonic
 * clock, of about a millisecond. Addresses and ports are in network byte order.
 *
 * A process takes over two of the maps from the one before, which may be of another release: change
 * a map's name in short_way.c with its layout. */
#ifndef OS_NET_SHORT_WAY_MAPS_H
#define OS_NET_SHORT_WAY_MAPS_H

#include <stdint.h>

#define SLOT_BITS 15

/* One end of a connection. */
struct side {
	uint32_t link;
	uint32_t macs[3]; /* of frames that go there */
	uint32_t address; /* the server's, as this end knows it */
	uint16_t port;
	uint8_t direct; /* frames skip the link's queue */
	uint8_t routed;
};

enum { CLIENT, SERVER };

struct way_key {
	uint32_t zone, link;
	uint32_t client; /* 0: all */
	uint32_t address, port;
};

struct way {
	uint64_t expires;
	uint16_t generation, confirmed;
	uint32_t unused;
	struct side sides[2];
};

/* The slot depends only on the zone and the client's address and port, which are never translated,
 * so packets of both directions find it. */
struct connection {
	uint64_t expires; /* also the slot's lock: see claim() */
	uint64_t limit;   /* of a transient connection; 0: a lasting one */
	uint64_t asked;   /* since when the server owes an acknowledgement; 0: it does not */
	uint32_t zone, client;
	uint16_t client_port, generation;
	uint8_t state;
	uint8_t unused;
	uint8_t closing[2];
	struct side sides[2];
	uint32_t fin_end[2];   /* what acknowledges each side's FIN, in host byte order */
	uint32_t acknowledged; /* last, by the server */
};

/* The map of rules is a set. With client 0 the zone is open, and any other client is barred. */
struct rule {
	uint32_t zone, client;
};

#endif
