/* The door's name in DNS (door.dns_name): the managers answer for it with the public addresses of
 * the doors that are up, and the sites' names are CNAMEs of it. It is a zone of its own with no
 * name below it, so the rest of the domain stays at its provider. Pure. */
#ifndef MODEL_DOOR_DNS_H
#define MODEL_DOOR_DNS_H

#include "model/door/door.h"
#include "model/image/image.h"

#define DOOR_DNS_PORT     53
#define DOOR_DNS_LISTENER "door-dns" /* among a node's listeners, while it answers */
#define DOOR_DNS_NAME_MAX 200        /* leaves room for the names of its servers */

/* Seconds. A node is lost after 7 s, so resolvers drop it before its volumes fail over. */
#define DOOR_DNS_TTL 10

/* The name, or nothing while it is not served. */
static inline struct str door_dns_name(const struct door *door)
{
	return door->enabled ? door->dns_name : STR_NONE;
}

/* As door_name_parse(), for a name that lies in a domain. EINVAL. */
int door_dns_name_parse(struct arena *a, struct str text, struct str *name, struct err *e);
/* EINVAL if the sites of `domain` would be in the zone, which has no records for them. */
int door_dns_domain_check(struct str name, struct str domain, struct err *e);

/* The public IPv4 address of a manager, at which it answers and has its door. Empty for others. */
struct str door_dns_address(const struct node *n);
/* Whether the node is up and has such an address, but does not answer. */
bool door_dns_is_silent(const struct node *n);

/* "ns-192-0-2-1.dc1.example.com" for door.dc1.example.com. It lies beside the zone and not in it,
 * since many providers take no glue records. */
struct str door_dns_server_name(struct arena *a, struct str name, struct str address);
/* Adds the two records that delegate `name` to this server, as lines of a zone file. */
void door_dns_delegation(struct arena *a, struct str name, struct str address, struct strs *out);

#endif
