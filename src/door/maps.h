/* The text of HAProxy's maps, as door/haproxy.cfg reads them. Pure.
 *
 *     routes   HOST/PATH/            bSLOT|ACCOUNT|HOST/PATH|+OPTION...|/PATH|REDIRECT|USERS|
 *                                    ALLOW[|MS]
 *              !HOST/                none; no wildcard gets this name
 *     allow    ALLOW/DIGITS/PREFIX   1; a client's address has DIGITS hexadecimal digits
 *     held     the hold address      ACCOUNT|bSLOT[|MS], without the backend while it has no task
 *     nodes    a node's address      the address by which an allow list judges its containers
 *     proxies  a trusted subnet      1
 *
 * The first two match by the longest prefix. Every host has an entry for its root, if need be
 * without a backend. MS is the route's own timeout. A wildcard's exclusions share its map, so that
 * they come before it and go after it (door/sites_maps.c). */
#ifndef DOOR_MAPS_H
#define DOOR_MAPS_H

#include "base/buf.h"
#include "base/ip.h"
#include "door/protocol.h"

enum { MAP_ROUTES, MAP_ALLOW, MAP_HELD, DOOR_MAPS };
extern const char *const door_map_paths[DOOR_MAPS];
#define DOOR_NODES_MAP   DOOR_DIR "/nodes.map"
#define DOOR_PROXIES_MAP DOOR_DIR "/proxies.map"

struct mapped_site {
	const struct door_site *site; /* door_site_is_valid() */
	int slot;
	struct ip hold;
	uint32_t users;    /* a new number voids the passwords that HAProxy remembers */
	uint32_t allow;    /* each list has a new number, so that the old one can stay meanwhile */
	struct buf *lines; /* DOOR_MAPS of them, to which its entries are added */
};

/* Returns whether its text may reach HAProxy. */
bool door_site_is_valid(const struct door_site *site);

/* `v` has all routes of the hosts that it names. */
void door_maps_write(const struct mapped_site *v, size_t n);

/* Leaves out what is not a pair of addresses. */
void door_nodes_map_write(const struct pairs *nodes, struct buf *map);

/* Leaves out what is not a subnet. */
void door_proxies_map_write(struct str proxies, struct buf *map);

#endif
