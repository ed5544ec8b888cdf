#include "firewall/compile.h"

#include "codec/crypto/sha256.h"
#include "firewall/log.h"
#include "firewall/rule.h"
#include "model/door/route_labels.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <sys/param.h>

struct address {
	struct ip ip;
	struct str network;
	enum address_kind { PRIVATE, OWN, BROADCAST } kind;
};

struct fw_member {
	struct address *v;
	size_t n;
	struct range_set published[2]; /* by port_protocols */
	bool filter_in, filter_out;    /* on this node */
};

struct members {
	struct members *next;
	const struct fw_member *member;
};

/* This ends the list of each selector of a rule, so that an empty list is in the index too. */
static struct members list_end;

static const uint8_t port_protocols[] = { IPPROTO_TCP, IPPROTO_UDP };

/* --- the index of containers --- */

static void list_push(struct fw_compiler *c, struct map *index, struct str key,
                      const struct fw_member *m)
{
	struct members *link = arena_new(&c->arena, struct members);

	*link = (struct members){ map_put(index, key, link), m };
}

static void index_side(struct fw_compiler *c, const struct fw_targets *side)
{
	for (size_t i = 0; i < side->n; i++)
		map_put(&c->selectors, fw_target_selector(&c->arena, &side->v[i]), &list_end);
}

void fw_compiler_init(struct fw_compiler *c, struct fwrules rules)
{
	*c = (struct fw_compiler){ .rules = rules };
	for (size_t i = 0; i < rules.n; i++) {
		index_side(c, &rules.v[i].match.from);
		index_side(c, &rules.v[i].match.to);
	}
}

void fw_compiler_release(struct fw_compiler *c)
{
	map_release(&c->selectors);
	map_release(&c->networks);
	arena_release(&c->arena);
}

static struct ip ip_or_none(struct str text)
{
	struct ip ip;

	return ip_parse(text, &ip) ? ip : (struct ip){ 0 };
}

static void add_address(struct fw_compiler *c, struct fw_member *m, struct ip ip,
                        struct str network, enum address_kind kind)
{
	if (ip.family)
		ARENA_APPEND(&c->arena, m, (struct address){ ip, network, kind });
}

static void add_private(struct fw_compiler *c, struct fw_member *m, struct ip ip,
                        struct str network, int64_t prefix_len)
{
	add_address(c, m, ip, network, PRIVATE);
	if (ip.family == 4 && prefix_len > 0 && prefix_len < 31)
		add_address(c, m, ip_of_v4(ip_v4(ip) | UINT32_MAX >> prefix_len), network,
		            BROADCAST);
}

static void add_endpoint(struct fw_compiler *c, struct fw_member *m,
                         const struct endpoint_settings *ep)
{
	struct str network = arena_str(&c->arena, ep->network_id);
	struct mac mac;

	add_private(c, m, ip_or_none(ep->ip), network, ep->prefix_len);
	add_private(c, m, ip_or_none(ep->ip6), network, 0);
	if (ep->ip6.n && mac_parse(ep->mac, &mac))
		add_private(c, m, ip_link_local(mac), network, 0);
	for (size_t i = 0; i < ep->link_local.n; i++)
		add_private(c, m, ip_or_none(ep->link_local.v[i]), network, 16);
	if (m->filter_in)
		list_push(c, &c->networks, network, m);
}

void fw_compiler_add(struct fw_compiler *c, const struct container *ct, bool guarded, bool local)
{
	struct fw_member *m = arena_new(&c->arena, struct fw_member);
	auto_arena scratch = ARENA_INIT;
	struct strs selectors = fw_container_selectors(&scratch, ct);

	m->filter_out = guarded && local;
	/* Only the node where a published port or a door is entered sees the client's address. */
	m->filter_in = guarded && (local || ct->ports.n || ct->task.id.n ||
	                           route_labels_present(&ct->config.labels));
	add_address(c, m, ip_or_none(ct->own.ip), STR_NONE, OWN);
	add_address(c, m, ip_or_none(ct->own.ip6), STR_NONE, OWN);
	for (size_t i = 0; i < ct->endpoints.n; i++)
		add_endpoint(c, m, &ct->endpoints.v[i]);
	for (size_t i = 0; i < ct->leaving.n; i++)
		add_endpoint(c, m, &ct->leaving.v[i]);
	for (size_t i = 0; guarded && i < ct->ports.n; i++) {
		uint16_t port = (uint16_t)ct->ports.v[i].container_port;
		bool udp = str_is(ct->ports.v[i].proto, "udp");

		range_set_add(&c->arena, &m->published[udp], range_of_ports(port, port));
	}
	range_set_merge(&m->published[0]);
	range_set_merge(&m->published[1]);
	for (size_t i = 0; i < selectors.n; i++)
		if (map_get(&c->selectors, selectors.v[i]))
			list_push(c, &c->selectors, selectors.v[i], m);
}

/* --- one table --- */

struct scope {
	struct fw_compiler *c;
	struct arena *a;
	struct str network;
	uint8_t family;
};

enum role { PEER, SENDER, RECEIVER }; /* the last two are guarded containers */

static bool within_limits(const struct fw_compiler *c)
{
	return c->steps <= FW_STEPS_MAX && c->ranges <= FW_RANGES_MAX;
}

static void add_literal(const struct scope *s, struct range_set *set, struct str text)
{
	struct ip ip = ip_or_none(text);
	struct cidr subnet;

	if (ip.family == s->family)
		range_set_add(s->a, set, range_of_ip(ip));
	else if (cidr_parse(text, &subnet) && subnet.ip.family == s->family)
		range_set_add(s->a, set, range_of_cidr(subnet));
}

static void add_member(const struct scope *s, struct range_set *set, const struct fw_member *m,
                       enum role role)
{
	s->c->steps += 1 + m->n / 8;
	if ((role == SENDER && !m->filter_out) || (role == RECEIVER && !m->filter_in))
		return;
	for (const struct address *at = m->v; at < m->v + m->n; at++)
		if (at->ip.family == s->family &&
		    (at->kind == OWN || (at->kind == PRIVATE && str_eq(at->network, s->network))))
			range_set_add(s->a, set, range_of_ip(at->ip));
}

/* False: the side names nobody in this role. */
static bool resolve(const struct scope *s, const struct fw_targets *side, enum role role,
                    struct range_set *set)
{
	for (size_t i = 0; i < side->n && within_limits(s->c); i++) {
		const struct fw_target *t = &side->v[i];
		const struct members *l = map_get(&s->c->selectors, fw_target_selector(s->a, t));

		s->c->steps++;
		if (role == PEER && t->kind == FW_ANY)
			return true;
		if (role == PEER && (t->kind == FW_IP || t->kind == FW_SUBNET))
			add_literal(s, set, t->name);
		for (; l && l != &list_end; l = l->next)
			add_member(s, set, l->member, role);
	}
	range_set_merge(set);
	return set->n > 0;
}

/* Within one priority, the action that is not the chain's default wins. */
enum { RANK_DEFAULT, RANK_PUBLISHED, RANK_EXCEPTION, RANKS };

static void add_entry(const struct scope *s, struct fw_chain *chain, struct fw_entry entry)
{
	s->c->ranges += 1 + entry.from.n + entry.to.n + entry.ports.n;
	entry.position = (uint32_t)chain->n;
	chain->v[chain->n++] = entry;
}

static uint32_t rank_of(const struct fw_match *m, bool in)
{
	return m->priority * RANKS + (m->allow == in ? RANK_EXCEPTION : RANK_DEFAULT);
}

/* False: it is left out for the limits. */
static bool add_rule(const struct scope *s, struct fw_chain *chain, const struct fwrule *rule,
                     bool in)
{
	const struct fw_match *m = &rule->match;
	struct fw_entry entry = {
		.protocol = (uint8_t)m->protocol,
		.allow = m->allow,
		.opens = in && m->allow,
		.rank = rank_of(m, in),
	};

	if (m->protocol == (s->family == 4 ? IPPROTO_ICMPV6 : IPPROTO_ICMP))
		return true;
	if (!resolve(s, &m->from, in ? PEER : SENDER, &entry.from) ||
	    !resolve(s, &m->to, in ? RECEIVER : PEER, &entry.to) || !within_limits(s->c))
		return within_limits(s->c);
	for (const struct fw_port *p = m->ports.v; p < m->ports.v + m->ports.n; p++)
		range_set_add(s->a, &entry.ports,
		              range_of_ports((uint16_t)p->first, (uint16_t)p->last));
	range_set_merge(&entry.ports);
	if (rule->log)
		entry.log = fw_log_tag(rule) | (m->allow ? FW_LOG_ALLOWED : 0) |
		            (in ? FW_LOG_INBOUND : 0);
	add_entry(s, chain, entry);
	return true;
}

static void add_published(const struct scope *s, struct fw_chain *in, const struct fw_member *m)
{
	struct fw_entry entry = { .allow = true, .rank = RANK_PUBLISHED };

	add_member(s, &entry.to, m, RECEIVER);
	range_set_merge(&entry.to);
	for (size_t i = 0; i < sizeof port_protocols; i++) {
		entry.protocol = port_protocols[i];
		entry.ports = m->published[i];
		if (entry.to.n && entry.ports.n)
			add_entry(s, in, entry);
	}
}

/* On any link, Linux also accepts packets for the addresses of its other links, and broadcasts. */
static void guard(const struct scope *s, struct fw_table *t, const struct fw_member *m)
{
	add_member(s, &t->out.guarded, m, SENDER);
	add_member(s, &t->in.guarded, m, RECEIVER);
	for (size_t i = 0; m->filter_out && i < m->n; i++)
		if (m->v[i].ip.family == s->family)
			range_set_add(s->a, &t->in.guarded, range_of_ip(m->v[i].ip));
}

static int by_rank(const void *a, const void *b)
{
	const struct fw_entry *x = a, *y = b;

	if (x->rank != y->rank)
		return (int)y->rank - (int)x->rank;
	/* Equal ranks have equal actions, so one that logs can decide. */
	return !x->log != !y->log ? !x->log - !y->log : (int)x->position - (int)y->position;
}

static bool names_containers(const struct fw_targets *side)
{
	for (const struct fw_target *t = side->v; t < side->v + side->n; t++)
		if (t->kind != FW_ANY && t->kind != FW_IP && t->kind != FW_SUBNET)
			return true;
	return false;
}

/* One entry that blocks everything stands for the BLOCK rules that are left out. */
static void compile_chain(const struct scope *s, struct fw_chain *chain, bool in)
{
	struct fw_entry stand_in = { 0 };
	bool closes = false;

	for (const struct fwrule *r = s->c->rules.v; r < s->c->rules.v + s->c->rules.n; r++) {
		const struct fw_match *m = &r->match;

		if (!r->enabled || add_rule(s, chain, r, in) || m->allow ||
		    !names_containers(in ? &m->to : &m->from))
			continue;
		closes = true;
		stand_in.rank = MAX(stand_in.rank, rank_of(m, in));
	}
	if (closes)
		add_entry(s, chain, stand_in);
	qsort(chain->v, chain->n, sizeof *chain->v, by_rank);
	range_set_merge(&chain->guarded);
}

static void compile_table(const struct scope *s, struct strs relays, struct fw_table *t)
{
	static const char *const to_everyone[] = { "0.0.0.0", "224.0.0.0/3", "ff00::/8" };
	const struct members *first = map_get(&s->c->networks, s->network);
	size_t members = 0;

	for (const struct members *l = first; l; l = l->next, members++)
		guard(s, t, l->member);
	if (!t->in.guarded.n)
		return;
	for (size_t i = 0; t->out.guarded.n && i < sizeof to_everyone / sizeof *to_everyone; i++)
		add_literal(s, &t->in.guarded, str_of(to_everyone[i]));
	for (size_t i = 0; i < relays.n; i++)
		add_literal(s, &t->relays, relays.v[i]);
	range_set_merge(&t->relays);
	t->out.v = arena_new_n(s->a, struct fw_entry, s->c->rules.n);
	t->in.v = arena_new_n(s->a, struct fw_entry, s->c->rules.n + 2 * members);
	for (const struct members *l = first; l; l = l->next)
		add_published(s, &t->in, l->member);
	compile_chain(s, &t->in, true);
	if (t->out.guarded.n)
		compile_chain(s, &t->out, false);
	while (t->out.n && t->out.v[t->out.n - 1].allow &&
	       !t->out.v[t->out.n - 1].log) /* the default */
		t->out.n--;
}

static void digest_set(struct sha256 *h, struct range_set set)
{
	sha256_add(h, &set.n, sizeof set.n);
	if (set.n)
		sha256_add(h, set.v, set.n * sizeof *set.v);
}

static void digest_chain(struct sha256 *h, const struct fw_chain *chain)
{
	digest_set(h, chain->guarded);
	sha256_add(h, &chain->n, sizeof chain->n);
	for (const struct fw_entry *entry = chain->v; entry < chain->v + chain->n; entry++) {
		sha256_add(h, (uint8_t[]){ entry->protocol, entry->allow, entry->opens }, 3);
		sha256_add(h, &entry->log, sizeof entry->log);
		digest_set(h, entry->from);
		digest_set(h, entry->to);
		digest_set(h, entry->ports);
	}
}

int fw_compile(struct fw_compiler *c, struct arena *a, struct str network, struct strs relays,
               struct fw_filter *out, struct err *e)
{
	struct sha256 h;

	*out = (struct fw_filter){ 0 };
	sha256_init(&h);
	for (const struct fwrule *rule = c->rules.v; rule < c->rules.v + c->rules.n; rule++)
		if (rule->log) {
			ARENA_APPEND(a, &out->logging, *rule);
			sha256_add(&h, rule->id.p, rule->id.n);
		}
	for (size_t i = 0; i < 2; i++) {
		struct fw_table *t = &out->table[i];

		compile_table(&(struct scope){ c, a, network, i ? 6 : 4 }, relays, t);
		out->bridged |= t->out.guarded.n > 0;
		digest_chain(&h, &t->out);
		digest_chain(&h, &t->in);
		digest_set(&h, t->relays);
	}
	sha256_end(&h, out->digest);
	if (within_limits(c))
		return 0;
	return err_set(e, E2BIG,
	               "the account's rules expand to too many addresses, so more is blocked "
	               "than they say; combine rules, or use subnets in place of tags");
}
