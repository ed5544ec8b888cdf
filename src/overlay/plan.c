#include "overlay/plan.h"

#include "base/map_values.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>

#define SPARE_FIRST 61000                             /* uplink ports for the rare second meaning of a number */
#define SPARE_LAST  65535
#define POOL_RESERVED 256                             /* its last addresses: the door's source, and those of `triton check` */
#define LEAST_MTU   1280                              /* RFC 8200 section 5 */

const char *plan_table(const char *instance, char out[OVERLAY_TABLE_MAX])
{
	snprintf(out, OVERLAY_TABLE_MAX, *instance ? "triton-%.20s" : "triton%s", instance);
	return out;
}

unsigned plan_instance_hash(const char *z)            /* FNV-1a, folded: a link's name has room for four digits */
{
	uint32_t h = 2166136261u;

	for (; *z; z++)
		h = (h ^ (uint8_t)*z) * 16777619u;
	return (h ^ h >> 16) & 0xffff;
}

const char *plan_uplink_name(const char *instance, uint32_t slot, char out[16])
{
	snprintf(out, 16, "tr%04x-%u", plan_instance_hash(instance), slot % 100000000);
	return out;
}

const char *plan_uplink_pattern(const char *instance, char out[16])
{
	snprintf(out, 16, "tr%04x-*", plan_instance_hash(instance));
	return out;
}

bool plan_uplink_slot(const char *instance, const char *link, uint32_t *slot)
{
	char prefix[16], name[16];
	uint64_t n;

	plan_uplink_pattern(instance, prefix);
	prefix[strlen(prefix) - 1] = '\0';
	if (!str_starts(str_of(link), str_of(prefix)) || !str_to_u64(str_drop(str_of(link), strlen(prefix)), &n) ||
	    n >= 100000000 || strcmp(plan_uplink_name(instance, (uint32_t)n, name), link) != 0)
		return false;
	*slot = (uint32_t)n;
	return true;
}

bool plan_is_uplink(const char *link)
{
	struct str prefix, slot;
	uint64_t n;

	return str_cut(str_of(link), '-', &prefix, &slot) && str_starts(prefix, STR("tr")) && str_is_hex(str_drop(prefix, 2), 4) &&
	       str_to_u64(slot, &n);
}

/* Never too small for IPv6: over such a link the outer packets are fragmented. */
int plan_mtu(int peer_link_mtu)
{
	return peer_link_mtu - VXLAN_BYTES < LEAST_MTU ? LEAST_MTU : peer_link_mtu - VXLAN_BYTES;
}

/* Uplinks have the lower half of the pool's addresses. */
static uint32_t half_of(struct cidr pool)
{
	return (uint32_t)1 << (31 - pool.bits);
}

struct ip plan_transit(struct cidr pool, struct ip uplink)
{
	struct ip transit = ip_plus(uplink, half_of(pool));

	return cidr_has(pool, ip_plus(transit, POOL_RESERVED)) ? transit : (struct ip){ 0 };
}

uint32_t plan_slot_of(struct cidr pool, struct ip ip)
{
	return (ip_v4(ip) - ip_v4(cidr_network(pool).ip)) % half_of(pool) / 2;
}

bool plan_uplink_addrs(struct cidr pool, uint32_t slot, struct ip *node, struct ip *net)
{
	struct cidr pair;

	if (slot >= half_of(pool) / 2 || !cidr_split(pool, 31, slot, &pair))
		return false;
	*node = pair.ip;
	*net = ip_of_v4(ip_v4(pair.ip) + 1);
	return true;
}

struct ip plan_uplink6(struct ip v4)
{
	struct ip prefix = { 0 };

	ip_parse(STR(OVERLAY_UPLINKS6), &prefix);
	return ip_embed(prefix, v4);
}

struct cidr plan_uplinks6(struct cidr pool)
{
	return (struct cidr){ plan_uplink6(cidr_network(pool).ip), (uint8_t)(96 + pool.bits) };
}

/* --- published ports --- */

/* Ids are long, and the thousands of ports of one network often point to the same. */
static int network_order(struct str x, struct str y)
{
	return x.p == y.p && x.n == y.n ? 0 : str_cmp(x, y);
}

/* What is for the same port of a container stands together. */
static int order(const struct overlay_port *x, const struct overlay_port *y)
{
	int c = network_order(x->network, y->network);

	if (c == 0)
		c = (int)x->proto - (int)y->proto;
	if (c == 0)
		c = (int)x->ip.family - (int)y->ip.family;
	if (c == 0)
		c = (int)x->host_port - (int)y->host_port;
	if (c == 0)
		c = memcmp(&x->ip, &y->ip, sizeof x->ip);
	if (c == 0)
		c = (int)x->port - (int)y->port;
	return c ? c : memcmp(&x->host_ip, &y->host_ip, sizeof x->host_ip);
}

static int by_network(const void *a, const void *b)
{
	return order(&((const struct plan_port *)a)->p, &((const struct plan_port *)b)->p);
}

static bool same_target(const struct overlay_port *x, const struct overlay_port *y)
{
	return x->proto == y->proto && ip_eq(x->ip, y->ip) && x->port == y->port;
}

static int check(const struct overlay_port *p, struct err *e)
{
	char text[IP_TEXT_MAX];

	ip_format(p->host_ip, text);
	if (p->proto != IPPROTO_TCP && p->proto != IPPROTO_UDP)
		return err_set(e, EINVAL, "published port %u: protocol %u is neither tcp nor udp", p->host_port, p->proto);
	if (!p->host_port || !p->port)
		return err_set(e, EINVAL, "published port 0");
	if (!p->ip.family || (p->host_ip.family && p->host_ip.family != p->ip.family))
		return err_set(e, EINVAL, "published port %s:%u: the container has no address of that family", text, p->host_port);
	return 0;
}

/* Each (protocol, address, port) once: who claims it first has it. Returns how many are left. */
static size_t first_claims(struct plan_port *v, size_t n)
{
	auto_map claimed = { 0 };
	size_t left = 0;

	for (size_t i = 0; i < n; i++) {
		const struct overlay_port *p = &v[i].p;
		struct { /* only bytes, so there is no padding */
			uint8_t proto, family, port[2];
			struct ip host_ip;
		} claim = { p->proto, p->ip.family, { p->host_port >> 8, p->host_port & 0xff }, p->host_ip };

		if (!map_put(&claimed, str_make(&claim, sizeof claim), v))
			v[left++] = v[i];
	}
	return left;
}

/* The ports of one network, protocol and family share a map. */
static bool same_map(const struct overlay_port *x, const struct overlay_port *y)
{
	return !network_order(x->network, y->network) && x->proto == y->proto && x->ip.family == y->ip.family;
}

/* Those of one map, sorted: the first meaning of a number keeps it, others get a spare one that nobody in the map has. Without one
 * left a port has none (0). */
static void give(struct plan_port *v, size_t n)
{
	uint8_t used[65536 / 8] = { 0 };
	uint32_t spare = SPARE_FIRST;

	for (size_t i = 0; i < n; i++)
		used[v[i].p.host_port / 8] |= (uint8_t)(1 << v[i].p.host_port % 8);
	for (size_t i = 0; i < n; i++) {
		if (i == 0 || v[i - 1].p.host_port != v[i].p.host_port) {
			v[i].uplink_port = v[i].p.host_port;
			continue;
		}
		if (same_target(&v[i - 1].p, &v[i].p)) {
			v[i].uplink_port = v[i - 1].uplink_port;
			continue;
		}
		while (spare <= SPARE_LAST && used[spare / 8] >> spare % 8 & 1)
			spare++;
		v[i].uplink_port = spare <= SPARE_LAST ? (uint16_t)spare++ : 0;
	}
}

int plan_ports(struct arena *a, const struct overlay_port *v, size_t n, struct plan_ports *out, struct err *e)
{
	struct plan_ports l = { arena_new_n(a, struct plan_port, n + 1), 0, 0 };
	size_t i, from;

	for (i = 0; i < n; i++) {
		if (check(&v[i], e))
			return -1;
		l.v[l.n++].p = v[i];
	}
	l.n = first_claims(l.v, l.n);
	qsort(l.v, l.n, sizeof *l.v, by_network);
	for (from = i = 0; i < l.n; i++)
		if (i + 1 == l.n || !same_map(&l.v[i + 1].p, &l.v[from].p)) {
			give(&l.v[from], i + 1 - from);
			from = i + 1;
		}
	for (i = n = 0; i < l.n; i++)
		if (l.v[i].uplink_port)
			l.v[n++] = l.v[i];
	l.left_out = l.n - n;
	l.n = n;
	*out = l;
	return 0;
}

struct plan_ports plan_ports_of(const struct plan_ports *all, struct str network)
{
	size_t from = 0, n = 0;

	for (size_t to = all->n; from < to;) {
		size_t half = from + (to - from) / 2;

		if (str_cmp(all->v[half].p.network, network) < 0)
			from = half + 1;
		else
			to = half;
	}
	if (from < all->n && str_eq(all->v[from].p.network, network))
		while (from + n < all->n && !network_order(all->v[from + n].p.network, all->v[from].p.network))
			n++;
	return (struct plan_ports){ all->v + from, n, 0 };
}
