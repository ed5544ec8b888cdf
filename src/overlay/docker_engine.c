#include "overlay/docker_engine.h"

#include "os/subprocess.h"
#include "overlay/plan.h"
#include "overlay/rules.h"
#include "overlay/state.h"

#define CHAIN_PREFIX "TRITON-"
#define DOCKER_CHAIN "DOCKER-USER"
#define UFW_CHAIN    "ufw-user-forward" /* exists while ufw is on */
#define TIMEOUT_S    10

#define iptables(program, ...) succeeds(ARGV(program, "--wait", __VA_ARGS__), "")

static const char *const programs[] = { "iptables", "ip6tables", NULL };

static bool succeeds(const char *const *argv, const char *input)
{
	struct subprocess p = { .argv = argv,
		                .env = ARGV("PATH=/usr/local/sbin:/usr/sbin:/usr/bin:/sbin"),
		                .timeout_s = TIMEOUT_S };
	auto_arena a = ARENA_INIT;
	struct str output;
	struct err e;

	return subprocess_capture(&a, p, input, &output, &e) == 0;
}

static const char *chain_name(struct arena *a, const char *instance)
{
	return arena_printf(a, CHAIN_PREFIX "%04x", plan_instance_hash(instance)).p;
}

/* What goes to Docker's bridges is left to Docker. Before version 28, only the policy protects the
 * ports that its containers have not published. */
static const char *rules_text(struct arena *a, const char *instance)
{
	const char *chain = chain_name(a, instance);
	char uplinks[16];

	plan_uplink_pattern(instance, uplinks);
	uplinks[strlen(uplinks) - 1] = '+'; /* the wildcard of iptables */
	return arena_printf(a,
	                    "*filter\n"
	                    ":%s - [0:0]\n"
	                    "-A %s -o docker+ -j RETURN\n"
	                    "-A %s -o br-+ -j RETURN\n"
	                    "-A %s -i %s -j ACCEPT\n"
	                    "-A %s -o %s -j ACCEPT\n"
	                    "-A FORWARD -j %s\n"
	                    "COMMIT\n",
	                    chain, chain, chain, chain, uplinks, chain, uplinks, chain)
	        .p;
}

/* Of legacy iptables, only the built-in chains are listed. */
bool docker_engine_may_filter(const struct host_filters *f)
{
	for (const struct host_chain *c = f->v; c < f->v + f->n; c++)
		if (strcmp(c->name, DOCKER_CHAIN) == 0 ||
		    str_starts(str_of(c->name), STR(CHAIN_PREFIX)) ||
		    (!c->family && c->hook == HOST_FORWARD))
			return true;
	return false;
}

/* With ufw, the policy is the operator's choice, and `ufw route` says what may pass. */
static bool policy_is_dockers(void)
{
	return iptables("iptables", "--list-rules", DOCKER_CHAIN) &&
	       !iptables("iptables", "--list-rules", UFW_CHAIN);
}

void docker_engine_admit(const char *instance)
{
	auto_arena a = ARENA_INIT;

	if (!policy_is_dockers()) {
		docker_engine_withdraw(instance);
		return;
	}
	for (const char *const *program = programs; *program; program++) {
		const char *restore = arena_printf(&a, "%s-restore", *program).p;

		if (!iptables(*program, "--check", "FORWARD", "--jump", chain_name(&a, instance)))
			succeeds(ARGV(restore, "--wait", "--noflush"), rules_text(&a, instance));
	}
}

void docker_engine_withdraw(const char *instance)
{
	auto_arena a = ARENA_INIT;
	const char *chain = chain_name(&a, instance);

	for (const char *const *program = programs; *program; program++) {
		if (!iptables(*program, "--list-rules", chain))
			continue;
		iptables(*program, "--delete", "FORWARD", "--jump", chain);
		iptables(*program, "--flush", chain);
		iptables(*program, "--delete-chain", chain);
	}
}

bool docker_engine_is_bridge(const char *link)
{
	struct str name = str_of(link);

	return str_starts(name, STR("docker")) ||
	       (str_starts(name, STR("br-")) && str_is_hex(str_drop(name, 3), 12));
}

int docker_engine_queue_bridges(struct overlay *o, struct err *e)
{
	auto_netlink nl = NETLINK_INIT;
	auto_arena a = ARENA_INIT;
	struct link_infos links;

	if (netlink_open(&nl, o->netns, e) || link_list(&nl, &a, &links, e))
		return -1;
	nft_set_flush(&o->nft, RULES_DOCKER);
	for (const struct link_info *l = links.v; l < links.v + links.n; l++) {
		struct nft_tuple key = { 0 };

		nft_add_ifname(&key, l->name);
		if (docker_engine_is_bridge(l->name))
			nft_elem(&o->nft, RULES_DOCKER, &key, NULL);
	}
	return 0;
}

int docker_engine_close_bridges(struct overlay *o, struct err *e)
{
	if (nft_again(&o->nft, o->netns, e))
		return -1;
	for (int f = 0; f <= o->v6; f++) {
		nft_table_use(&o->nft, families[f].nft, o->table);
		if (docker_engine_queue_bridges(o, e))
			return -1;
	}
	return nft_commit(&o->nft, e);
}
