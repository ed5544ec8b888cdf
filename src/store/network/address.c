/* Addresses of containers on their networks. Each one and each MAC leaves a key behind, so a second holder is impossible. */
#include "base/ip.h"
#include "store/cmd.h"

#include <errno.h>

#define HOSTS_SCAN_MAX (1u << 20)                     /* addresses looked at in one network */
#define REST_NS        60000000000                    /* who knew the last holder of an address forgets it meanwhile */
#define REST_STEP      16
#define SHOWN(s)       STR_ARG(str_head(s, 64))

bool ip4_parse(struct str s, uint32_t *ip)
{
	struct ip a = { 0 };
	bool ok = ip_parse(s, &a) && a.family == 4;

	*ip = ip_v4(a);
	return ok;
}

bool cidr4_split(struct str s, uint32_t *ip, int *prefix_len)
{
	struct str address, len;
	uint64_t n;

	if (!str_cut(s, '/', &address, &len) || !ip4_parse(address, ip) || !str_to_u64(len, &n) || n < 8 || n > 32)
		return false;
	*prefix_len = (int)n;
	return true;
}

bool cidr4_parse(struct str s, uint32_t *base, int *prefix_len)
{
	return cidr4_split(s, base, prefix_len) && *prefix_len <= 30 && (*base & (UINT32_MAX >> *prefix_len)) == 0;
}

struct str ip_text(struct arena *a, uint32_t ip)
{
	return arena_printf(a, "%u.%u.%u.%u", ip >> 24, ip >> 16 & 255, ip >> 8 & 255, ip & 255);
}

/* --- choosing --- */

struct plan {                                         /* a network's numbers */
	uint32_t base, hosts, gateway;                /* hosts: base + hosts is the broadcast address */
	int      len;
};

static int plan_of(const struct network *n, struct plan *p, struct err *e)
{
	if (!cidr4_parse(n->subnet, &p->base, &p->len) || !ip4_parse(n->gateway, &p->gateway))
		return err_set(e, EINVAL, "network %.*s has no usable subnet", STR_ARG(n->name));
	p->hosts = (uint32_t)((1ull << (32 - p->len)) - 1);
	return 0;
}

struct range {                                        /* what is chosen from: `n` addresses from `base` on */
	struct command_env   *c;
	const struct network *net;
	const struct plan    *plan;
	uint32_t              base, n;
	bool                  resting;                /* some were given back a moment ago */
};

static bool rests(const struct command_env *c, struct str since)
{
	int64_t ns;

	/* The next leader's clock may be a little behind. What is further ahead is of a clock that was set back. */
	return str_to_i64(since, &ns) && c->now_ns - ns < REST_NS && ns - c->now_ns < REST_NS;
}

/* So is its MAC, which is made of it: somebody may have asked for that one. */
static bool is_free(const struct range *r, uint32_t i)
{
	const struct network *n = r->net;
	struct str ip = ip_text(r->c->a, r->base + i), since;
	char mac[MAC_TEXT_MAX];

	if (r->base + i == r->plan->base || r->base + i == r->plan->base + r->plan->hosts || str_eq(ip, n->gateway) || strs_has(&n->reserved, ip) ||
	    txn_has(r->c->t, key_make(r->c->a, "A", n->id, ip, STR_NONE)) ||
	    txn_has(r->c->t, key_make(r->c->a, "M", n->id, mac_format(mac_of_ip(ip_of_v4(r->base + i)), mac), STR_NONE)))
		return false;
	for (size_t k = 0; k < n->aux.n; k++)
		if (str_eq(ip, n->aux.v[k].val))
			return false;
	return !r->resting || txn_get_raw(r->c->t, key_make(r->c->a, "q", n->id, ip, STR_NONE), &since, NULL) != 1 || !rests(r->c, since);
}

/* A free address behind one that is not, with few looks however many are in use: further and further until one is free, then back to
 * where those begin. Where nothing was given back it is the lowest. False: none was met. */
static bool pick_near(const struct range *r, uint32_t *ip)
{
	uint32_t used = 0, end = 0;

	for (; end < r->n && !is_free(r, end); end = end * 2 + 1)
		used = end;
	if (end >= r->n)
		return false;
	while (end - used > 1) {
		uint32_t middle = used + (end - used) / 2;

		if (is_free(r, middle))
			end = middle;
		else
			used = middle;
	}
	*ip = r->base + end;
	return true;
}

struct used {                                         /* the addresses of a range as bits */
	const struct range *r;
	uint8_t *bits, *rest;                         /* rest: given back a moment ago */
};

static void mark(const struct used *u, uint8_t *bits, struct str text)
{
	uint32_t ip;

	if (ip4_parse(text, &ip) && ip - u->r->base < u->r->n)
		bits[(ip - u->r->base) / 8] |= (uint8_t)(1 << (ip - u->r->base) % 8);
}

static int used_mark(struct used *u, struct err *e)
{
	struct command_env *c = u->r->c;
	auto_scan s = scan_keys(c->t, key_prefix(c->a, "A", u->r->net->id, STR_NONE), e);

	while (scan_keys_next(&s))
		mark(u, u->bits, s.name);
	return s.rc;
}

static int rest_mark(struct used *u, struct err *e)
{
	struct command_env *c = u->r->c;
	auto_scan s = scan_keys(c->t, key_prefix(c->a, "q", u->r->net->id, STR_NONE), e);

	while (scan_keys_next(&s))
		if (rests(c, s.val))
			mark(u, u->rest, s.name);
	return s.rc;
}

static int mac_mark(struct used *u, struct err *e)
{
	struct command_env *c = u->r->c;
	auto_scan s = scan_keys(c->t, key_prefix(c->a, "M", u->r->net->id, STR_NONE), e);
	struct mac m;

	while (scan_keys_next(&s))
		if (mac_parse(s.name, &m) && m.b[0] == 0x02 && m.b[1] == 0x42)
			mark(u, u->bits, ip_text(c->a, (uint32_t)m.b[2] << 24 | (uint32_t)m.b[3] << 16 | (uint32_t)m.b[4] << 8 | m.b[5]));
	return s.rc;
}

static bool is_marked(const uint8_t *bits, uint32_t i)
{
	return bits[i / 8] >> i % 8 & 1;
}

/* The lowest; rather one that rests than none. */
static int pick_any(const struct range *r, uint32_t *ip, struct err *e)
{
	struct command_env *c = r->c;
	const struct network *n = r->net;
	struct used u = { .r = r, .bits = arena_alloc(c->a, r->n / 8 + 1), .rest = arena_alloc(c->a, r->n / 8 + 1) };

	mark(&u, u.bits, n->gateway);
	for (size_t i = 0; i < n->reserved.n; i++)
		mark(&u, u.bits, n->reserved.v[i]);
	for (size_t i = 0; i < n->aux.n; i++)
		mark(&u, u.bits, n->aux.v[i].val);
	if (used_mark(&u, e) || mac_mark(&u, e) || rest_mark(&u, e))
		return -1;
	for (int resting = 0; resting < 2; resting++)
		for (uint32_t i = 0; i < r->n; i++) {
			*ip = r->base + i;
			if (*ip != r->plan->base && *ip != r->plan->base + r->plan->hosts && !is_marked(u.bits, i) && is_marked(u.rest, i) == resting)
				return 0;
		}
	return err_set(e, EBUSY, "no available IPv4 addresses on this network's address pools: %.*s (%.12s)", STR_ARG(n->name),
	               n->id.p);
}

/* Collects the keys whose rest is over among the first few. Returns how many it has looked at, or -1. */
static int rested_find(const struct range *r, struct strs *keys, struct err *e)
{
	struct command_env *c = r->c;
	auto_scan s = scan_keys(c->t, key_prefix(c->a, "q", r->net->id, STR_NONE), e);
	int looked = 0;

	for (; looked < REST_STEP && scan_keys_next(&s); looked++)
		if (!rests(c, s.val))
			strs_add(c->a, keys, arena_str(c->a, s.key));
	return s.rc ?: looked;
}

/* Those whose rest is over go, a few with each address that is given. */
static int forget_rested(struct range *r, struct err *e)
{
	struct command_env *c = r->c;
	struct strs keys = { 0 };
	int looked = rested_find(r, &keys, e);

	if (looked < 0)
		return -1;
	for (size_t i = 0; i < keys.n; i++)
		if (txn_del(c->t, keys.v[i], e))
			return -1;
	r->resting = looked > 0;
	return 0;
}

static int pick(struct command_env *c, const struct network *n, const struct plan *p, uint32_t *ip, struct err *e)
{
	struct range r = { .c = c, .net = n, .plan = p, .base = p->base, .n = p->hosts + 1 };
	uint32_t base, last;
	int len;

	if (n->ip_range.n && cidr4_split(n->ip_range, &base, &len)) {
		r.base = base;
		r.n = (uint32_t)(1ull << (32 - len));
	}
	if (n->first_ip.n && ip4_parse(n->first_ip, &base) && ip4_parse(n->last_ip, &last)) {
		r.base = base;
		r.n = last - base + 1;
	}
	if (r.n > HOSTS_SCAN_MAX)
		r.n = HOSTS_SCAN_MAX;
	if (forget_rested(&r, e))
		return -1;
	return pick_near(&r, ip) ? 0 : pick_any(&r, ip, e);
}

static int wanted(struct command_env *c, const struct network *n, struct str want, const struct plan *p, uint32_t *ip, struct err *e)
{
	bool taken;
	int held = 0;

	if (n->builtin)
		return err_set(e, EINVAL, "invalid config for network %.*s: invalid endpoint settings:\n"
		               "user specified IP address is supported on user defined networks only", STR_ARG(n->name));
	if (!n->subnet_given)
		return err_set(e, EINVAL, "invalid config for network %.*s: invalid endpoint settings:\nuser specified IP address is "
		               "supported only when connecting to networks with user configured subnets", STR_ARG(n->name));
	if (!ip4_parse(want, ip) || *ip - p->base == 0 || *ip - p->base >= p->hosts)
		return err_set(e, EINVAL, "invalid config for network %.*s: invalid endpoint settings:\nno configured subnet contains "
		               "IP address %.*s", STR_ARG(n->name), SHOWN(want));
	taken = *ip == p->gateway;
	for (size_t i = 0; i < n->aux.n; i++)
		taken |= str_eq(n->aux.v[i].val, want);
	if (!taken && (held = endpoint_held(c, n, key_make(c->a, "A", n->id, want, STR_NONE), e)) < 0)
		return -1;
	return taken || held ? err_set(e, EADDRINUSE, "Address already in use") : 0;
}

/* Unicast and not the gateway's, whose MAC is made of its address like those that we choose. */
static int choose_mac(struct command_env *c, const struct network *n, const struct plan *p, uint32_t ip, struct endpoint_settings *ep,
                      struct err *e)
{
	static const struct mac none;
	struct mac mac = mac_of_ip(ip_of_v4(ip));
	char text[MAC_TEXT_MAX];
	int held;

	if (ep->want_mac.n && (!mac_parse(ep->want_mac, &mac) || (mac.b[0] & 1) || mac_eq(mac, none)))
		return err_set(e, EINVAL, "invalid MAC address: %.*s", SHOWN(ep->want_mac));
	mac_format(mac, text);
	ep->mac = arena_str(c->a, str_of(text));
	held = endpoint_held(c, n, key_make(c->a, "M", n->id, ep->mac, STR_NONE), e);
	if (held < 0)
		return -1;
	if (held || mac_eq(mac, mac_of_ip(ip_of_v4(p->gateway))))
		return err_set(e, EADDRINUSE, "MAC address %s is already in use on network %.*s", text, STR_ARG(n->name));
	return 0;
}

int alloc_address(struct command_env *c, const struct network *n, struct str id, struct endpoint_settings *ep, struct err *e)
{
	struct plan p;
	uint32_t ip = 0;

	if (plan_of(n, &p, e) || (ep->want_ip.n ? wanted(c, n, ep->want_ip, &p, &ip, e) : pick(c, n, &p, &ip, e)) ||
	    choose_mac(c, n, &p, ip, ep, e))
		return -1;
	ep->endpoint_id = alloc_id(c);
	ep->ip = ip_text(c->a, ip);
	ep->gateway = n->gateway;
	ep->prefix_len = p.len;
	if (alloc_address6(c, n, id, ip - p.base, ep, e))
		return -1;
	return txn_put_raw(c->t, key_make(c->a, "A", n->id, ep->ip, STR_NONE), id, e) ||
	       txn_put_raw(c->t, key_make(c->a, "M", n->id, ep->mac, STR_NONE), id, e) ? -1 : 0;
}

/* The network may be gone, or another may hold the key: 0. 1 when it was given back. */
static int give_back(struct command_env *c, struct str key, struct str id, struct err *e)
{
	struct str holder;
	int rc = txn_get_raw(c->t, key, &holder, e);

	if (rc <= 0 || !str_eq(holder, id))
		return rc < 0 ? -1 : 0;
	return txn_del(c->t, key, e) ? -1 : 1;
}

int free_address(struct command_env *c, const struct endpoint_settings *ep, struct str id, struct err *e)
{
	int rc;

	if (!ep->ip.n)
		return 0;
	rc = give_back(c, key_make(c->a, "A", ep->network_id, ep->ip, STR_NONE), id, e);
	if (rc < 0 || (rc && txn_put_raw(c->t, key_make(c->a, "q", ep->network_id, ep->ip, STR_NONE),
	                                 arena_printf(c->a, "%lld", (long long)c->now_ns), e)))
		return -1;
	return give_back(c, key_make(c->a, "M", ep->network_id, ep->mac, STR_NONE), id, e) < 0 ||
	       (ep->ip6.n && give_back(c, key_make(c->a, "A", ep->network_id, ep->ip6, STR_NONE), id, e) < 0) ? -1 : 0;
}
