/* The text of HAProxy's maps, as door/haproxy.cfg reads them. Pure.
 *
 *     routes   HOST/PATH/              bSLOT|ACCOUNT|HOST/PATH|+OPTION...|/PATH|REDIRECT|USERS
 *     allow    bSLOT/DIGITS/PREFIX     1     a client's address has DIGITS hexadecimal digits
 *     held     the hold address        ACCOUNT|bSLOT, without the backend while it has no task
 *
 * The first two match by the longest prefix. Every host has an entry for its root, if need be
 * without a backend. */
#ifndef DOOR_MAPS_H
#define DOOR_MAPS_H

#include "base/buf.h"
#include "base/ip.h"
#include "door/protocol.h"

enum { MAP_ROUTES, MAP_ALLOW, MAP_HELD, DOOR_MAPS };
extern const char *const door_map_paths[DOOR_MAPS];

struct mapped_site {
	const struct door_site *site; /* door_site_is_valid() */
	int slot;
	struct ip hold;
	uint32_t users; /* a new number voids the passwords that HAProxy remembers */
};

/* Returns whether its text may reach HAProxy. */
bool door_site_is_valid(const struct door_site *site);

void door_maps_write(const struct mapped_site *v, size_t n, struct buf maps[DOOR_MAPS]);

#endif
