#include "dns/public.h"

#include "base/clock.h"
#include "model/account/account.h"
#include "model/image/image.h"
#include "model/keys.h"
#include "model/network/cns.h"
#include "model/network/pool.h"
#include "model/network/serial.h"
#include "model/node/listeners.h"
#include "model/node/node_kind.h"
#include "store/service/routes.h"
#include "store/view_records.h"

#define NODE_ADDRESSES_MAX  8 /* of each family, for a port that all nodes publish */
#define ACCOUNT_RECORDS_MAX 100000
#define QUICK_BUILD_MS      5
#define REST_FACTOR         4

struct addresses {
	struct ip v[2 * NODE_ADDRESSES_MAX];
	size_t n;
};

struct build {
	struct arena *a;
	struct view_txn *t;
	struct zone *zone;
	struct str origin;
	struct strs servers;
	struct addresses nodes, managers;
	struct map lost, seen; /* sets of node ids and container ids */
	struct map records;    /* login -> count */
};

struct instance {
	struct arena *a;
	struct container c;
	struct addresses at;
	bool own; /* they are its own addresses, not those of nodes */
	struct str uuid;
	struct cns_services services;
};

static void add_address(struct addresses *l, struct ip ip)
{
	size_t count = 0;

	for (size_t i = 0; i < l->n; i++) {
		if (ip_eq(l->v[i], ip))
			return;
		count += l->v[i].family == ip.family;
	}
	if (ip.family && count < NODE_ADDRESSES_MAX)
		l->v[l->n++] = ip;
}

static void parse_addresses(struct addresses *l, struct str text)
{
	struct str one;
	struct ip ip;

	while (str_next(&text, ',', &one))
		if (ip_parse(str_trim(one), &ip))
			add_address(l, ip);
}

static bool is_loopback(struct str address)
{
	return str_starts(address, STR("127.")) || str_is(address, "::1");
}

static void find_addresses(const struct build *b, struct instance *in)
{
	parse_addresses(&in->at, container_own_ip(&in->c, false));
	parse_addresses(&in->at, container_own_ip(&in->c, true));
	in->own = in->at.n;
	for (size_t i = 0; !in->own && i < in->c.ports.n; i++) {
		struct str bound[2];

		for (int k = published_addresses(&in->c, &in->c.ports.v[i], bound); k--;) {
			int all = str_is(bound[k], "0.0.0.0") ? 4 : str_is(bound[k], "::") ? 6 : 0;

			if (!all && !is_loopback(bound[k]))
				parse_addresses(&in->at, bound[k]);
			for (size_t n = 0; n < b->nodes.n; n++)
				if (b->nodes.v[n].family == all)
					add_address(&in->at, b->nodes.v[n]);
		}
	}
}

/* Where clients reach a service's port, which may be given as either side of -p. 0: nowhere. */
static uint16_t public_port(const struct instance *in, uint16_t port)
{
	bool open = in->own; /* a firewall rule can open it */

	for (size_t i = 0; i < in->c.ports.n; i++) {
		const struct published_port *p = &in->c.ports.v[i];

		if (p->own != in->own || is_loopback(p->host_ip))
			continue;
		if (p->container_port == port)
			return (uint16_t)p->host_port;
		open |= p->host_port == port;
	}
	return open ? port : 0;
}

static struct str name_of(const struct build *b, const struct instance *in, struct str label,
                          const char *kind, struct str account)
{
	return arena_printf(in->a, "%.*s.%s.%.*s.%.*s", STR_ARG(label), kind, STR_ARG(account),
	                    STR_ARG(b->origin));
}

static void add_host(struct build *b, const struct instance *in, struct str name, int rank)
{
	struct zone_record txt = { .type = DNS_TXT, .data.target = in->uuid };

	for (size_t i = 0; i < in->at.n; i++)
		zone_add_address(b->zone, name, rank, in->at.v[i]);
	zone_add(b->zone, name, rank, txt);
}

/* `account` is a login or a UUID. Logins stay as they are: a.b must not get the names of a-b. */
static void add_names(struct build *b, const struct instance *in, struct str account)
{
	struct str target = name_of(b, in, in->uuid, "inst", account);
	int rank = (int)cns_rank(&in->c);

	add_host(b, in, target, 0);
	add_host(b, in, name_of(b, in, cns_label(in->a, in->c.name), "inst", account), 0);
	if (rank == CNS_OUT)
		return;
	if (map_get(&b->lost, in->c.node))
		rank = CNS_NODE_LOST;
	for (size_t i = 0; i < in->services.n; i++) {
		const struct cns_service *s = &in->services.v[i];
		struct str name = name_of(b, in, s->name, "svc", account);
		struct dns_server to = { target, public_port(in, s->port), s->priority, s->weight };
		struct zone_record srv = { .type = DNS_SRV, .data = to };

		add_host(b, in, name, rank);
		if (to.port)
			zone_add(b->zone, name, rank, srv);
	}
}

static void add_pointers(struct build *b, const struct instance *in, struct str account_id)
{
	struct str name = cns_lower(in->a, cns_tag(&in->c, "triton.cns.reverse_ptr"));

	name.n -= str_ends(name, STR("."));
	if (!zone_name_is_valid(name))
		name = name_of(b, in, cns_label(in->a, in->c.name), "inst", in->c.account);
	if (!zone_name_is_valid(name))
		name = name_of(b, in, in->uuid, "inst", account_id);
	for (size_t i = 0; i < in->at.n; i++) {
		struct cidr host = { in->at.v[i], in->at.v[i].family == 4 ? 32 : 128 };
		struct zone_record ptr = { .type = DNS_PTR, .data.target = name };

		zone_add(b->zone, zone_reverse_name(in->a, host), 0, ptr);
	}
}

static bool charge_account(struct build *b, const struct instance *in)
{
	size_t names = 2 * (2 + in->services.n);
	size_t records = map_count(&b->records, in->c.account) + names * (in->at.n + 2);

	map_count_set(&b->records, in->c.account, records);
	return records <= ACCOUNT_RECORDS_MAX;
}

static int add_container(struct build *b, struct str id, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct instance in = { .a = &a };
	struct account owner = { 0 };
	struct str login;
	int got = view_get_raw(b->t, &a, key_make(&a, KEY_CONTAINER_OWNER, id), &login, e);

	if (got == 1)
		got = view_get(b->t, &a, key_make(&a, KEY_ACCOUNT, login), account_fields, &owner,
		               e);
	if (got == 1)
		got = view_get(b->t, &a, key_make(&a, KEY_CONTAINER, login, id),
		               container_cns_fields, &in.c, e);
	if (got != 1)
		return got;
	find_addresses(b, &in);
	in.uuid = cns_uuid(&a, &in.c);
	in.services = cns_services(&a, &in.c);
	if (!in.at.n || cns_is_disabled(&in.c) || !charge_account(b, &in))
		return 0;
	add_names(b, &in, login);
	add_names(b, &in, owner.id);
	if (in.own)
		add_pointers(b, &in, owner.id);
	return 0;
}

/* The containers that hold the ports or addresses under `prefix`. No other is read. */
static int add_holders(struct build *b, struct str prefix, struct err *e)
{
	auto_records all = view_keys(b->t, prefix, e);

	while (view_keys_next(&all))
		if (!map_put(&b->seen, all.val, b) && add_container(b, all.val, e))
			return -1;
	return all.failed ? -1 : 0;
}

/* Reverse zones end at an octet, for IPv6 at a nibble: a /22 is four, a /26 is part of one. */
static void add_reverse_zones(struct build *b, struct str text)
{
	struct cidr subnet, zone;

	if (!cidr_parse(text, &subnet) || !subnet.bits)
		return;
	int step = subnet.ip.family == 4 ? 8 : 4, longest = subnet.ip.family == 4 ? 24 : 124;
	int bits = subnet.bits > longest ? longest : (subnet.bits + step - 1) / step * step;
	uint8_t next = bits % 8 ? 16 : 1;

	zone = (struct cidr){ cidr_network(subnet).ip, (uint8_t)bits };
	for (int n = bits > subnet.bits ? 1 << (bits - subnet.bits) : 1; n--;) {
		zone_add_apex(b->zone, zone_reverse_name(b->a, zone), &b->servers);
		zone.ip.b[(bits - 1) / 8] += next;
	}
}

static int add_pools(struct build *b, struct err *e)
{
	struct pools pools = { 0 };

	if (view_list(b->t, b->a, STR(KEY_POOL "/"), pool_fields, sizeof *pools.v, &pools, e))
		return -1;
	for (size_t i = 0; i < pools.n; i++) {
		add_reverse_zones(b, pools.v[i].subnet);
		add_reverse_zones(b, pools.v[i].subnet6);
	}
	for (size_t i = 0; i < pools.n; i++)
		if (add_holders(b, key_prefix(b->a, KEY_ADDRESS, pools.v[i].id), e))
			return -1;
	return 0;
}

static int read_nodes(struct build *b, struct ip self, struct err *e)
{
	struct str store = arena_printf(b->a, STORE_LABEL ".%.*s", STR_ARG(b->origin));
	struct nodes nodes = { 0 };

	if (view_nodes(b->t, b->a, &nodes, e))
		return -1;
	for (const struct node *n = nodes.v; n < nodes.v + nodes.n; n++) {
		const struct str *label = pairs_get(&n->labels, STR("triton.cns.address"));
		struct addresses at = { 0 };
		struct str host, port;

		if (str_is(n->state, "lost"))
			map_put(&b->lost, n->id, b);
		else if (label)
			parse_addresses(&at, *label);
		else if (host_port_cut(n->address, &host, &port) && !is_loopback(host))
			parse_addresses(&at, host);
		for (size_t k = 0; k < at.n; k++) {
			add_address(&b->nodes, at.v[k]);
			if (node_is_manager(n) && !node_is_leaving(n))
				add_address(&b->managers, at.v[k]);
			if (bound_covers(listeners_find(&n->listeners, "manta"), at.v[k]))
				zone_add_wildcard(b->zone, store, at.v[k]); /* with S3's buckets */
		}
	}
	if (!b->nodes.n)
		add_address(&b->nodes, self);
	return 0;
}

/* A name that exists hides the wildcard above it, so each one down to `name` gets its own. */
static void add_door_names(struct build *b, const struct door *door, struct str name)
{
	struct addresses at = door->address.n ? (struct addresses){ 0 }
	                      : b->managers.n ? b->managers
	                                      : b->nodes;
	struct str label;

	parse_addresses(&at, door->address);
	for (; zone_name_is_within(name, door->domain); str_cut(name, '.', &label, &name))
		for (size_t i = 0; i < at.n; i++)
			zone_add_wildcard(b->zone, name, at.v[i]);
}

/* The door's domain, in case it is delegated to us, with the DNS-01 challenges of its wildcards. */
static int add_door(struct build *b, struct err *e)
{
	auto_records all = view_records(b->t, STR(KEY_CERTIFICATE "/*."), certificate_fields, e);
	struct certificate cert;
	struct door door;

	if (door_read(b->t, b->a, &door, e))
		return -1;
	if (!door.domain.n || zone_find(b->zone, door.domain))
		return 0;
	if (!zone_name_is_within(door.domain, b->origin))
		zone_add_apex(b->zone, door.domain, &b->servers);
	add_door_names(b, &door, door.domain);
	while (RECORDS_NEXT(&all, &cert)) {
		if (!cert.challenge.n)
			continue;
		add_door_names(b, &door, all.name);
		zone_add(b->zone, arena_printf(b->a, "_acme-challenge.%.*s", STR_ARG(all.name)), 0,
		         (struct zone_record){ .type = DNS_TXT, .data.target = cert.challenge });
	}
	return all.failed ? -1 : 0;
}

/* A server that is given by its address is named after it, so all nodes agree on the name. */
static struct str server_name(const struct build *b, struct ip ip)
{
	auto_buf label = BUF_INIT(DNS_NAME_MAX);

	buf_puts(&label, "ns");
	for (int i = 0; ip.family == 4 && i < 4; i++)
		buf_printf(&label, "-%d", ip.b[i]);
	for (int i = 0; ip.family == 6 && i < 16; i += 2)
		buf_printf(&label, "-%x", ip.b[i] << 8 | ip.b[i + 1]);
	return arena_printf(b->a, "%.*s.%.*s", STR_ARG(label), STR_ARG(b->origin));
}

static void add_origin(struct build *b, const struct dns_config *c)
{
	struct ip glue[DNS_SERVERS_MAX] = { 0 }, ip;

	for (size_t i = 0; i < c->servers.n; i++) {
		struct str name = c->servers.v[i];

		if (ip_parse(name, &ip)) {
			glue[i] = ip;
			name = server_name(b, ip);
		}
		strs_add(b->a, &b->servers, name);
	}
	if (!c->servers.n) {
		glue[0] = c->self;
		strs_add(b->a, &b->servers, server_name(b, c->self));
	}
	zone_add_apex(b->zone, b->origin, &b->servers);
	for (size_t i = 0; i < b->servers.n; i++)
		if (glue[i].family)
			zone_add_address(b->zone, b->servers.v[i], 0, glue[i]);
}

static int rebuild(struct public_zone *p, struct view_txn *t, struct str origin, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct cluster dc = { 0 };
	struct zone fresh = { 0 };
	struct build b = { .a = &a, .t = t, .zone = &fresh, .origin = origin };
	bool failed;

	if (view_cluster(t, &a, &dc, e) < 0)
		return -1;
	fresh.serial = serial_of(&dc, view_revision(t));
	add_origin(&b, &p->config);
	failed = read_nodes(&b, p->config.self, e) || add_door(&b, e) || add_pools(&b, e) ||
	         add_holders(&b, STR(KEY_PORT "/"), e);
	map_release(&b.lost);
	map_release(&b.seen);
	map_release(&b.records);
	if (failed) {
		zone_release(&fresh);
		return -1;
	}
	p->changes += !zone_eq(&fresh, &p->zone);
	zone_release(&p->zone);
	p->zone = fresh;
	p->revision = view_revision(t);
	return 0;
}

const struct zone *public_zone_get(struct public_zone *p, struct view_txn *t, struct str origin,
                                   struct err *e)
{
	int64_t took;

	if (p->revision == view_revision(t) || clock_mono_ms() < p->keep_until_ms)
		return &p->zone;
	took = clock_cpu_ms();
	if (rebuild(p, t, origin, e))
		return NULL;
	took = clock_cpu_ms() - took;
	p->keep_until_ms = took < QUICK_BUILD_MS ? 0 : clock_mono_ms() + REST_FACTOR * took;
	return &p->zone;
}
