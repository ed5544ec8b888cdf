/* The packet filters of other programs in the caller's network namespace, as far as they see IPv4:
 * those of nftables (also iptables-nft) and of legacy iptables. It lists them and judges no rule.
 */
#ifndef OS_NET_HOST_FILTER_H
#define OS_NET_HOST_FILTER_H

#include "base/arena.h"
#include "base/err.h"

struct host_chain {
	const char *family; /* "ip" or "inet"; NULL: legacy iptables */
	const char *table, *name;
	enum { HOST_NO_HOOK, HOST_INPUT, HOST_FORWARD } hook;
	bool drops; /* by its policy */
};

struct host_filters {
	struct host_chain *v;
	size_t n;
	uint64_t digest; /* changes with their chains, policies and numbers of rules */
};

/* Leaves out the tables whose names begin with `own`. */
int host_filters_read(struct arena *a, const char *own, struct host_filters *out, struct err *e);

#endif
