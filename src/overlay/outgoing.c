#include "overlay/outgoing.h"

#include "overlay/state.h"

#include <netinet/in.h>
#include <stdio.h>

#define CHAIN      "forward"
#define PRIORITY   1 /* after the node's own filter */
#define UNFILTERED "unfiltered"

static const struct {
	uint8_t number;
	const char *set;
} protocols[] = { { IPPROTO_TCP, "tcp_ports" }, { IPPROTO_UDP, "udp_ports" } };

static bool is_empty(const struct outgoing_block *b)
{
	return !b->addresses[0].n && !b->addresses[1].n && !b->ports[0].n && !b->ports[1].n;
}

static bool uplink_of(struct overlay *o, struct str network, char name[16])
{
	const struct net *n = net_get(o, network);

	return n && n->slot >= 0 && plan_uplink_name(o->instance, (uint32_t)n->slot, name);
}

static uint64_t set_digest(uint64_t h, struct range_set *s)
{
	range_set_merge(s);
	return overlay_digest(overlay_digest(h, &s->n, sizeof s->n), s->v, s->n * sizeof *s->v);
}

static uint64_t digest_of(struct overlay *o, struct overlay_outgoing *want)
{
	uint64_t h = overlay_digest(DIGEST_START, &want->door, sizeof want->door);
	char name[16];

	for (size_t i = 0; i < 2; i++) {
		h = set_digest(h, &want->block.addresses[i]);
		h = set_digest(h, &want->block.ports[i]);
		h = set_digest(h, &want->open[i]);
	}
	for (size_t i = 0; i < want->unfiltered.n; i++)
		if (uplink_of(o, want->unfiltered.v[i], name))
			h = overlay_digest(h, name, strlen(name) + 1);
	return overlay_digest(h, &o->v6, sizeof o->v6);
}

/* Ports that are published here lead to an uplink again. */
static void accept_rules(struct overlay *o, const struct overlay_outgoing *want, size_t f)
{
	struct nft *n = &o->nft;

	nft_rule(n, CHAIN);
	nft_ct_established(n);
	nft_verdict(n, NFT_ACCEPT);
	nft_rule(n, CHAIN);
	nft_iif(n, NFT_NOT, o->uplinks);
	nft_verdict(n, NFT_ACCEPT);
	nft_rule(n, CHAIN);
	nft_oif(n, NFT_IS, o->uplinks);
	nft_verdict(n, NFT_ACCEPT);
	nft_rule(n, CHAIN);
	nft_iif_in(n, UNFILTERED);
	nft_verdict(n, NFT_ACCEPT);
	nft_rule(n, CHAIN);
	nft_field_in(n, NFT_DADDR, NFT_IS, "open");
	nft_verdict(n, NFT_ACCEPT);
	for (int https = 0; https < 2 && want->door.family == families[f].ip; https++) {
		nft_rule(n, CHAIN);
		nft_daddr(n, NFT_IS, host_prefix(want->door));
		nft_l4proto(n, IPPROTO_TCP);
		nft_dport(n, https ? 443 : 80);
		nft_verdict(n, NFT_ACCEPT);
	}
}

/* The client hears a refusal at once, and need not wait. */
static void refuse_rules(struct nft *n)
{
	for (int tcp = 1; tcp >= 0; tcp--) {
		nft_rule(n, CHAIN);
		nft_field_in(n, NFT_DADDR, NFT_IS, "blocked");
		if (tcp)
			nft_l4proto(n, IPPROTO_TCP);
		nft_counter(n);
		(tcp ? nft_reject_tcp : nft_reject)(n);
	}
	for (size_t i = 0; i < 2; i++) {
		nft_rule(n, CHAIN);
		nft_l4proto(n, protocols[i].number);
		nft_field_in(n, NFT_DPORT, NFT_IS, protocols[i].set);
		nft_counter(n);
		(protocols[i].number == IPPROTO_TCP ? nft_reject_tcp : nft_reject)(n);
	}
}

static void table_queue(struct overlay *o, const struct overlay_outgoing *want, size_t f)
{
	struct nft *n = &o->nft;
	char name[16];

	nft_interval_set(n, "open", NFT_DADDR, want->open[f]);
	nft_interval_set(n, "blocked", NFT_DADDR, want->block.addresses[f]);
	for (size_t i = 0; i < 2; i++)
		nft_interval_set(n, protocols[i].set, NFT_DPORT, want->block.ports[i]);
	nft_set(n, UNFILTERED, (enum nft_key[]){ NFT_KEY_IFNAME, NFT_KEY_END }, NULL);
	for (size_t i = 0; i < want->unfiltered.n; i++) {
		struct nft_tuple key = { 0 };

		if (!uplink_of(o, want->unfiltered.v[i], name))
			continue;
		nft_add_ifname(&key, name);
		nft_elem(n, UNFILTERED, &key, NULL);
	}
	nft_chain(n, CHAIN, NFT_FILTER, NFT_FORWARD, PRIORITY, NFT_ACCEPT);
	accept_rules(o, want, f);
	refuse_rules(n);
}

/* Only a change of what the table should hold, or of whether it is there, is a transaction. */
static int family_apply(struct overlay *o, const struct overlay_outgoing *want, size_t f,
                        bool changed, struct err *e)
{
	bool wanted = !is_empty(&want->block);
	char table[sizeof o->table + sizeof "-out"];
	int found;

	snprintf(table, sizeof table, "%s-out", o->table);
	found = nft_table_exists(&o->nft, families[f].nft, table, e);
	if (found < 0 || (found && wanted && !changed) || (!found && !wanted))
		return found < 0 ? -1 : 0;
	if (!found && families[f].ip == 6 && !o->v6)
		return 0;
	(wanted ? nft_table_replace : nft_table_delete)(&o->nft, families[f].nft, table);
	if (wanted)
		table_queue(o, want, f);
	return nft_commit(&o->nft, e);
}

int overlay_outgoing_set(struct overlay *o, struct overlay_outgoing *want, bool repair,
                         struct err *e)
{
	uint64_t digest = digest_of(o, want);
	bool changed = digest != o->outgoing_seen;

	if (!changed && !repair)
		return 0;
	o->outgoing_seen = 0;
	if (nft_again(&o->nft, o->netns, e) || family_apply(o, want, 0, changed, e) ||
	    family_apply(o, want, 1, changed, e))
		return err_wrap(e, "the rules of block-outgoing");
	o->outgoing_seen = digest;
	return 0;
}

static bool is_loopback(struct ip ip)
{
	return ip.family == 4 ? ip.b[0] == 127 : ip_eq(ip, (struct ip){ 6, { [15] = 1 } });
}

void overlay_localhost_add(struct overlay *o, struct arena *a, struct str network,
                           struct localhost *out)
{
	const struct net *n = net_get(o, network);
	struct plan_ports all;
	char text[IP_TEXT_MAX];

	if (!n || !n->present || n->want.internal)
		return;
	all = plan_ports_of(&o->planned, network);
	/* IPv4 comes first, since many servers listen on that alone. */
	for (size_t f = 0; f < (n->v6 ? 2 : 1); f++) {
		struct ip uplink = f ? plan_uplink6(n->uplink_net) : n->uplink_net;
		struct str address = arena_str(a, ip_format(uplink, text));

		for (size_t i = 0; i < all.n; i++) {
			const struct overlay_port *p = &all.v[i].p;
			struct localhost_port port = { .port = p->host_port, .address = address };

			if (p->proto != IPPROTO_TCP || p->ip.family != families[f].ip ||
			    (p->host_ip.family && !is_loopback(p->host_ip)))
				continue;
			port.bound = arena_str(a, ip_format(p->host_ip, text));
			/* It differs only if two addresses give one number two meanings. */
			if (all.v[i].uplink_port == p->host_port)
				ARENA_APPEND(a, &out->ports, port);
		}
	}
}
