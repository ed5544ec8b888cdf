#include "os/net/host_filter.h"

#include "os/fd.h"
#include "os/net/nft_encode.h"
#include "os/tunable.h"

#include <fcntl.h>
#include <linux/netfilter_ipv4/ip_tables.h>

struct listing {
	struct arena *a;
	struct str own;
	struct host_filters *out;
};

static void add(struct listing *l, struct host_chain chain, uint64_t version)
{
	struct host_filters *f = l->out;

	ARENA_APPEND(l->a, f, chain);
	f->digest = (f->digest + 2 * version + chain.drops + 1) * 1099511628211u;
}

static uint32_t number(struct nlattr *a)
{
	return ntohl(netlink_u32(a));
}

static void add_chain(void *ctx, struct nlmsghdr *h)
{
	struct nlattr *tb[NFTA_CHAIN_MAX + 1] = { 0 }, *hook[NFTA_HOOK_MAX + 1] = { 0 };
	uint8_t family = ((struct nfgenmsg *)nlmsg_data(h))->nfgen_family;
	struct host_chain chain = { .family = family == NFPROTO_INET ? "inet" : "ip" };
	struct listing *l = ctx;

	if ((family != NFPROTO_INET && family != NFPROTO_IPV4) ||
	    nlmsg_parse(h, sizeof(struct nfgenmsg), tb, NFTA_CHAIN_MAX, NULL) ||
	    !tb[NFTA_CHAIN_TABLE] || !tb[NFTA_CHAIN_NAME] ||
	    str_starts(str_of(nla_get_string(tb[NFTA_CHAIN_TABLE])), l->own))
		return;
	chain.table = arena_cstr(l->a, str_of(nla_get_string(tb[NFTA_CHAIN_TABLE])));
	chain.name = arena_cstr(l->a, str_of(nla_get_string(tb[NFTA_CHAIN_NAME])));
	if (tb[NFTA_CHAIN_HOOK] &&
	    nla_parse_nested(hook, NFTA_HOOK_MAX, tb[NFTA_CHAIN_HOOK], NULL) == 0) {
		uint32_t at = number(hook[NFTA_HOOK_HOOKNUM]);

		chain.hook = at == NF_INET_FORWARD    ? HOST_FORWARD
		             : at == NF_INET_LOCAL_IN ? HOST_INPUT
		                                      : HOST_NO_HOOK;
		chain.drops = number(tb[NFTA_CHAIN_POLICY]) == NF_DROP;
	}
	add(l, chain, number(tb[NFTA_CHAIN_USE])); /* its rules, and the jumps to it */
}

static int read_nftables(struct listing *l, struct err *e)
{
	struct nfgenmsg all = { .nfgen_family = NFPROTO_UNSPEC, .version = NFNETLINK_V0 };
	auto_nft n = NFT_INIT;

	if (nft_open(&n, -1, e))
		return -1;
	netlink_request(&n.nl, NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETCHAIN, NLM_F_DUMP, &all,
	                sizeof all, "list the chains of nftables");
	return netlink_ask(&n.nl, add_chain, l, e);
}

/* A chain's policy is the target of its last entry. */
static bool legacy_drops(const struct ipt_get_entries *all, unsigned last)
{
	const char *entry = (const char *)all->entrytable + last;
	const struct xt_standard_target *policy =
		(const void *)(entry + ((const struct ipt_entry *)entry)->target_offset);

	return policy->verdict == -NF_DROP - 1;
}

/* Asking for the table would create it, so /proc is asked first. */
static int read_legacy(struct listing *l, struct err *e)
{
	auto_fd proc = open("/proc/self/net", O_PATH | O_DIRECTORY | O_CLOEXEC), s = -1;
	struct ipt_getinfo info = { .name = "filter" };
	socklen_t size = sizeof info;
	struct ipt_get_entries *all;

	if (!str_contains(tunable_read(l->a, proc, "ip_tables_names"), "filter"))
		return 0;
	s = socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_RAW);
	if (s < 0 || getsockopt(s, IPPROTO_IP, IPT_SO_GET_INFO, &info, &size))
		return err_sys(e, "look at the table of iptables");
	size = (socklen_t)sizeof *all + info.size;
	all = arena_alloc(l->a, size);
	*all = (struct ipt_get_entries){ .name = "filter", .size = info.size };
	if (getsockopt(s, IPPROTO_IP, IPT_SO_GET_ENTRIES, all, &size))
		return err_sys(e, "read the table of iptables");
	for (int forward = 0; forward < 2; forward++) {
		int at = forward ? NF_INET_FORWARD : NF_INET_LOCAL_IN;
		struct host_chain chain = { NULL, "filter", forward ? "FORWARD" : "INPUT",
			                    forward ? HOST_FORWARD : HOST_INPUT,
			                    legacy_drops(all, info.underflow[at]) };

		if (chain.drops || info.hook_entry[at] != info.underflow[at])
			add(l, chain, info.size);
	}
	return 0;
}

int host_filters_read(struct arena *a, const char *own, struct host_filters *out, struct err *e)
{
	struct listing l = { a, str_of(own), out };

	*out = (struct host_filters){ 0 };
	return read_nftables(&l, e) || read_legacy(&l, e) ? -1 : 0;
}
