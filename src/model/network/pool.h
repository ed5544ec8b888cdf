/* Address pools: ranges of a LAN from which containers get an address of their own. Plain data
 * and pure functions. A pool never changes after it is added. */
#ifndef MODEL_POOL_H
#define MODEL_POOL_H

#include "base/arena.h"
#include "base/ip.h"
#include "codec/field.h"

#define LABEL_POOL      "triton.network.public" /* a pool's name, or "none" */
#define POOLS_MAX       64
#define POOL_SIZE_MAX   65536
#define POOL_BLOCKS_MAX 32 /* prefixes that cover a range of that size */

struct pool {
	struct str name, id;
	struct str subnet, gateway, range; /* range: "FIRST-LAST" */
	struct str subnet6, gateway6, range6;
	struct str interface; /* empty: the link that has an address in the subnet */
	int64_t vlan;
	bool local; /* on no LAN: only its one node reaches it */
	bool is_default;
	struct strs nodes, accounts; /* ids and logins; empty: all */
	struct field_time created;
	struct str unknown;
};
extern const struct field pool_fields[];

DEFINE_LIST(pools, struct pool);

/* The n-th IPv6 address of a pool goes with its n-th IPv4 address. */
struct pool_range {
	struct cidr subnet;
	struct ip gateway, first;
	uint32_t size; /* 0: the pool lacks this family */
};

/* Checks a pool and parses its IPv4 and IPv6 range. EINVAL names the flag at fault. */
int pool_parse(const struct pool *p, struct pool_range out[2], struct err *e);
struct str pool_range_tidy(struct arena *a, struct str text); /* without blanks around its dash */
/* Parses "FIRST-LAST" of IPv4 before the subnet is known. */
bool pool_range_ends(struct str text, struct ip *first, struct ip *last);
int64_t pool_range_index(const struct pool_range *r, struct ip ip); /* -1: not in it */
size_t pool_range_blocks(const struct pool_range *r, struct cidr out[POOL_BLOCKS_MAX]);

bool pool_admits(const struct pool *p, struct str account);
/* For containers that name none: a pool reserved for the account before an open one, then the
 * newest that was added as the default, then the oldest. NULL if none admits the account. */
const struct pool *pool_default(const struct pools *all, struct str account);

/* Key J/<pool id>/<node id>: how a node reaches a pool's LAN, or why it does not. */
struct pool_link {
	struct str node, interface, problem;
	struct str mac; /* of that interface */
};
extern const struct field pool_link_fields[];

struct pool_report {
	struct str pool;       /* name */
	struct pool_link link; /* without a node: unchanged */
	struct pairs foreign; /* address -> MAC of the machine that has it; empty MAC: it is free */
};
extern const struct field pool_report_fields[];

struct pool_detail {
	struct pool pool;
	int64_t size, used, free;
	/* by node name; neither interface nor problem: no report yet */
	LIST_OF(struct pool_link) links;
	struct pairs holders; /* address -> "account/container" */
	struct pairs foreign;
};
extern const struct field pool_detail_fields[];

#endif
