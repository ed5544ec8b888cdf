/* The records that we are authoritative for, in memory: the data center's zone and the reverse
 * zones of its pools. Names are in lower case, without the final dot. Pure. */
#ifndef DNS_ZONE_H
#define DNS_ZONE_H

#include "base/map.h"
#include "dns/dns.h"

/* Records of one name and type. BIND rejects a whole zone for one set of more than 100. */
#define ZONE_RRSET_MAX 64

struct zone_record {
	struct zone_record *next;
	enum dns_type type;
	struct ip ip;           /* A, AAAA */
	struct dns_server data; /* SRV; its target alone for NS, PTR, TXT and SOA (the primary) */
};

struct zone_name {
	struct zone_record *records; /* NULL: there are only names below it */
	bool apex;
	int rank;
};

struct zone {
	struct arena arena;
	struct map names; /* -> struct zone_name */
	struct strs apexes;
	uint32_t serial;
	uint32_t ttl; /* seconds, of all records but SOA and NS; 0: CNS_TTL */
};

void zone_release(struct zone *z);

/* Labels of 1 to 63 of a-z, 0-9, '-' and '_'; 253 bytes in all. */
bool zone_name_is_valid(struct str name);
bool zone_name_is_within(struct str name, struct str parent); /* or equal to it */
/* "2.0.192.in-addr.arpa". The prefix length is a multiple of 8, for IPv6 of 4. */
struct str zone_reverse_name(struct arena *a, struct cidr prefix);

/* Starts a zone, with its SOA and NS records. There is at least one server. */
void zone_add_apex(struct zone *z, struct str apex, const struct strs *servers);

/* Copies the record. A name keeps only its records of the highest rank. Duplicates, invalid names,
 * names in no zone and records beyond ZONE_RRSET_MAX are left out. */
void zone_add(struct zone *z, struct str name, int rank, struct zone_record r);
void zone_add_address(struct zone *z, struct str name, int rank, struct ip ip);
/* Gives the address to `name` and to all names below it. */
void zone_add_wildcard(struct zone *z, struct str name, struct ip ip);

const struct zone_name *zone_find(const struct zone *z, struct str name);
const struct zone_name *zone_match(const struct zone *z, struct str name); /* also by a "*." */
struct str zone_apex_of(const struct zone *z, struct str name); /* a suffix of `name`, or "" */
bool zone_eq(const struct zone *a, const struct zone *b);       /* apart from the serial */

#endif
