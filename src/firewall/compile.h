/* Turns an account's rules and containers into the packet filter of one network on one node:
 * ordered lists of address and port ranges. overlay/firewall.h loads them. Pure. */
#ifndef FIREWALL_COMPILE_H
#define FIREWALL_COMPILE_H

#include "base/map.h"
#include "base/ranges.h"
#include "model/container/container.h"
#include "model/network/firewall.h"

/* Limits for all networks of an account on one node. */
#define FW_STEPS_MAX  2000000 /* targets and containers visited: the node role's time */
#define FW_RANGES_MAX 200000  /* the kernel's memory */

struct fw_member;

struct fw_compiler {
	struct arena arena;
	struct fwrules rules;
	struct map selectors, networks; /* -> list of members */
	size_t steps, ranges;
};
#define auto_fw_compiler __attribute__((cleanup(fw_compiler_release))) struct fw_compiler

struct fw_entry {
	struct range_set from, to, ports; /* empty: any */
	uint8_t protocol;                 /* 0: any */
	bool allow;
	bool opens;   /* also a port that is not published */
	uint32_t log; /* a tag of firewall/log.h, or 0 */
	uint32_t rank, position;
};

/* The first entry that matches decides. */
struct fw_chain {
	struct range_set guarded; /* other sources (out) or destinations (in) are not filtered */
	struct fw_entry *v;
	size_t n;
};

struct fw_table {
	struct fw_chain out, in;
	struct range_set relays; /* nodes, which filter a published port before they relay it */
};

struct fw_filter {
	struct fw_table table[2]; /* IPv4, IPv6; not needed if in.guarded is empty */
	struct fwrules logging;   /* the rules with `log`, also those that match nobody now */
	bool bridged;             /* a guarded container is on this node */
	unsigned char digest[32]; /* equal for equal filters */
};

void fw_compiler_init(struct fw_compiler *c, struct fwrules rules); /* borrows the rules */
void fw_compiler_add(struct fw_compiler *c, const struct container *ct, bool guarded, bool local);
void fw_compiler_release(struct fw_compiler *c);

/* `relays`: the addresses of nodes in the network. `out` lives in `a`. E2BIG beyond the limits:
 * `out` is then a filter that admits nothing that the rules block, but blocks more. */
int fw_compile(struct fw_compiler *c, struct arena *a, struct str network, struct strs relays,
               struct fw_filter *out, struct err *e);

#endif
