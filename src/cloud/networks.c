/* An account's Docker networks and address pools as CloudAPI's networks, and the addresses in use
 * on them. */
#include "cloud/fabrics.h"

#include "base/ip.h"
#include "codec/json.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>

struct network_view {
	struct str id, name, description, subnet, gateway, first_ip, last_ip;
	struct strs resolvers;
	struct pairs routes;
	int64_t vlan;
	bool public, fabric, internet_nat;
};

static const struct field network_view_fields[] = {
	FIELD(0, network_view, id, "id", 0),
	FIELD(0, network_view, name, "name", 0),
	FIELD(0, network_view, public, "public", 0),
	FIELD(0, network_view, fabric, "fabric", 0),
	FIELD(0, network_view, subnet, "subnet", 0),
	FIELD(0, network_view, gateway, "gateway", 0),
	FIELD(0, network_view, internet_nat, "internet_nat", 0),
	FIELD(0, network_view, description, "description", FIELD_OMIT_EMPTY),
	FIELD(0, network_view, first_ip, "provision_start_ip", 0),
	FIELD(0, network_view, last_ip, "provision_end_ip", 0),
	FIELD(0, network_view, resolvers, "resolvers", 0),
	FIELD(0, network_view, routes, "routes", 0),
	FIELD(0, network_view, vlan, "vlan_id", 0),
	FIELD_END,
};

/* Without what only a fabric has. */
static const struct field public_view_fields[] = {
	FIELD(0, network_view, id, "id", 0),
	FIELD(0, network_view, name, "name", 0),
	FIELD(0, network_view, public, "public", 0),
	FIELD(0, network_view, subnet, "subnet", 0),
	FIELD(0, network_view, gateway, "gateway", FIELD_OMIT_EMPTY),
	FIELD(0, network_view, first_ip, "provision_start_ip", 0),
	FIELD(0, network_view, last_ip, "provision_end_ip", 0),
	FIELD_END,
};

static struct network_view view_of_pool(const struct pool *p)
{
	struct network_view v = {
		.id = p->id,
		.name = p->name,
		.public = true,
		.subnet = p->subnet,
		.gateway = p->gateway,
	};

	if (!str_cut(p->range, '-', &v.first_ip, &v.last_ip))
		v.first_ip = v.last_ip = p->range;
	return v;
}

/* The first or last address of the range that containers get theirs from. */
static struct str range_end(struct arena *a, const struct network *n, bool last)
{
	struct cidr subnet = { 0 }, range;
	char text[IP_TEXT_MAX];
	uint32_t ip;

	if (n->first_ip.n || !cidr_parse(n->subnet, &subnet))
		return last ? n->last_ip : n->first_ip;
	if (!n->ip_range.n || !cidr_parse(n->ip_range, &range))
		range = subnet;
	ip = ip_v4(range.ip) | (last ? (uint32_t)(UINT64_C(0xffffffff) >> range.bits) : 0);
	if (!cidr_has(subnet, ip_of_v4(last ? ip + 1 : ip - 1)))
		ip = last ? ip - 1 : ip + 1;
	return arena_str(a, ip_format(ip_of_v4(ip), text));
}

static struct network_view view_of(struct arena *a, const struct network *n)
{
	return (struct network_view){
		.id = uuid_of_id(a, n->id),
		.name = n->name,
		.subnet = n->subnet,
		.gateway = n->gateway,
		.fabric = true,
		.internet_nat = !n->internal,
		.description = n->description,
		.first_ip = range_end(a, n, false),
		.last_ip = range_end(a, n, true),
		.resolvers = n->resolvers,
		.vlan = network_vlan(n),
	};
}

static int networks_read(struct req *r, struct networks *all, struct err *e)
{
	return api_list(r, key_prefix(&r->arena, KEY_NETWORK, who(r)->login), network_fields,
	                sizeof *all->v, all, e);
}

int cloud_pools_read(struct req *r, struct pools *out, struct err *e)
{
	size_t n = 0;

	if (api_list(r, STR(KEY_POOL "/"), pool_fields, sizeof *out->v, out, e))
		return -1;
	for (size_t i = 0; i < out->n; i++)
		if (pool_admits(&out->v[i], who(r)->login))
			out->v[n++] = out->v[i];
	out->n = n;
	return 0;
}

const struct pool *cloud_pool_pick(const struct pools *all, struct str id)
{
	for (size_t i = 0; i < all->n; i++)
		if (str_eq_nocase(all->v[i].id, id))
			return &all->v[i];
	return NULL;
}

/* No pool is in a VLAN. 1, 0, -1. */
static int pool_of(struct req *r, struct str id, struct pool *out, struct err *e)
{
	const struct pool *found;
	struct pools all;

	if (cloud_pools_read(r, &all, e))
		return -1;
	found = req_var(r, "vlan").n ? NULL : cloud_pool_pick(&all, id);
	if (found)
		*out = *found;
	return found != NULL;
}

int cloud_network_find(struct req *r, struct str ref, struct network *out, struct err *e)
{
	struct str digits = uuid_digits(&r->arena, ref);
	struct networks all = { 0 };
	const struct network *found;
	struct pool pool;
	int public = pool_of(r, ref, &pool, e);

	if (public)
		return public < 0 ? -1
		                  : err_set(e, EINVAL,
		                            "network %.*s is public: an instance can name one such "
		                            "when it is created, without an address; use a fabric "
		                            "network here",
		                            STR_ARG(pool.name));
	if (networks_read(r, &all, e) || !(found = network_pick(&all, digits.n ? digits : ref, e)))
		return -1;
	*out = *found;
	return 0;
}

int cloud_network_of(struct req *r, struct network *out, struct err *e)
{
	bool in_vlan = req_var(r, "vlan").n;
	struct fabric_vlan vlan = { 0 };

	if ((in_vlan && cloud_vlan_of(r, &vlan, e)) ||
	    cloud_network_find(r, req_var(r, "id"), out, e))
		return -1;
	if (in_vlan && network_vlan(out) != vlan.id)
		return err_set(e, ENOENT, "network %.*s is not in VLAN %lld", STR_ARG(out->name),
		               (long long)vlan.id);
	return 0;
}

static void list_add(struct buf *b, struct network_view v)
{
	json_encode(json_array_next(b), v.public ? public_view_fields : network_view_fields, &v);
}

int cloud_network_list(struct req *r, struct err *e)
{
	bool in_vlan = req_var(r, "vlan").n;
	struct fabric_vlan vlan = { 0 };
	struct networks all = { 0 };
	struct buf *b = reply_buf(r, CLOUD_REPLY_MAX);
	struct pools pools = { 0 };

	if ((in_vlan ? cloud_vlan_of(r, &vlan, e) : cloud_pools_read(r, &pools, e)) ||
	    networks_read(r, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (!in_vlan || network_vlan(&all.v[i]) == vlan.id)
			list_add(b, view_of(&r->arena, &all.v[i]));
	for (size_t i = 0; i < pools.n; i++)
		list_add(b, view_of_pool(&pools.v[i]));
	return cloud_reply_buf(r, 200, json_array_end(b), e);
}

int cloud_network_reply(struct req *r, int status, const struct network *n, struct err *e)
{
	struct network_view v = view_of(&r->arena, n);

	return cloud_reply_status(r, status, network_view_fields, &v, e);
}

int cloud_network_get(struct req *r, struct err *e)
{
	struct network_view v;
	struct network n;
	struct pool pool;
	int public = pool_of(r, req_var(r, "id"), &pool, e);

	if (public > 0) {
		v = view_of_pool(&pool);
		return cloud_reply_object(r, public_view_fields, &v, e);
	}
	return public || cloud_network_of(r, &n, e) ? -1 : cloud_network_reply(r, 200, &n, e);
}

struct ip_view {
	struct str ip, owner_uuid, belongs_to_uuid;
	bool reserved, managed;
};

DEFINE_LIST(ip_views, struct ip_view);

static const struct field ip_view_fields[] = {
	FIELD(0, ip_view, ip, "ip", 0),
	FIELD(0, ip_view, reserved, "reserved", 0),
	FIELD(0, ip_view, managed, "managed", 0),
	FIELD(0, ip_view, owner_uuid, "owner_uuid", FIELD_OMIT_EMPTY),
	FIELD(0, ip_view, belongs_to_uuid, "belongs_to_uuid", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static int by_address(const void *a, const void *b)
{
	struct ip x = { 0 }, y = { 0 };

	ip_parse(((const struct ip_view *)a)->ip, &x);
	ip_parse(((const struct ip_view *)b)->ip, &y);
	return memcmp(&x, &y, sizeof x);
}

static int ips_read(struct req *r, const struct network *n, struct ip_views *all, struct err *e)
{
	auto_view t = { 0 };
	struct arena *a = &r->arena;
	struct str prefix = key_prefix(a, KEY_ADDRESS, n->id), holder;

	ARENA_APPEND(a, all,
	             (struct ip_view){ .ip = n->gateway, .reserved = true, .managed = true });
	for (size_t i = 0; i < n->aux.n; i++)
		ARENA_APPEND(a, all, (struct ip_view){ .ip = n->aux.v[i].val, .reserved = true });
	if (api_view(r, &t, e))
		return -1;
	auto_records s = view_keys(&t, prefix, e);

	if (s.failed)
		return -1;
	while (view_keys_next(&s)) {
		struct ip_view v = { .ip = arena_str(a, s.name) };

		v.reserved = strs_has(&n->reserved, v.ip);
		v.managed = !str_is_hex(s.val, 64); /* a node's own */
		if (!v.managed) {
			v.owner_uuid = cloud_caller(r)->id;
			v.belongs_to_uuid = uuid_of_id(a, s.val);
		}
		ARENA_APPEND(a, all, v);
	}
	for (size_t i = 0; i < n->reserved.n; i++)
		if (!view_get_raw(&t, a, key_make(a, KEY_ADDRESS, n->id, n->reserved.v[i]), &holder,
		                  e))
			ARENA_APPEND(a, all,
			             (struct ip_view){ .ip = n->reserved.v[i], .reserved = true });
	qsort(all->v, all->n, sizeof *all->v, by_address);
	return 0;
}

/* Of a pool, only the addresses of the caller's instances. */
static int pool_ips_read(struct req *r, const struct pool *p, struct ip_views *all, struct err *e)
{
	auto_view t = { 0 };
	struct arena *a = &r->arena;
	struct str prefix = key_prefix(a, KEY_ADDRESS, p->id), account;

	if (api_view(r, &t, e))
		return -1;
	auto_records s = view_keys(&t, prefix, e);

	if (s.failed)
		return -1;
	while (view_keys_next(&s))
		if (view_get_raw(&t, a, key_make(a, KEY_CONTAINER_OWNER, s.val), &account, e) ==
		            1 &&
		    str_eq(account, who(r)->login))
			ARENA_APPEND(a, all,
			             (struct ip_view){ .ip = arena_str(a, s.name),
			                               .owner_uuid = cloud_caller(r)->id,
			                               .belongs_to_uuid = uuid_of_id(a, s.val) });
	if (all->n)
		qsort(all->v, all->n, sizeof *all->v, by_address);
	return 0;
}

/* For a pool, `n` gets only a name: other addresses of its subnet are not the caller's to see. */
static int ips_of(struct req *r, struct network *n, struct ip_views *all, struct err *e)
{
	struct pool pool;
	int public = pool_of(r, req_var(r, "id"), &pool, e);

	if (public <= 0)
		return public || cloud_network_find(r, req_var(r, "id"), n, e)
		               ? -1
		               : ips_read(r, n, all, e);
	*n = (struct network){ .name = pool.name };
	return pool_ips_read(r, &pool, all, e);
}

static int ip_reply(struct req *r, const struct network *n, const struct ip_views *all,
                    struct str text, struct err *e)
{
	struct cidr subnet;
	struct ip ip;

	for (size_t i = 0; i < all->n; i++)
		if (str_eq(all->v[i].ip, text))
			return cloud_reply_object(r, ip_view_fields, &all->v[i], e);
	if (cidr_parse(n->subnet, &subnet) && ip_parse(text, &ip) && cidr_has(subnet, ip))
		return cloud_reply_object(r, ip_view_fields, &(struct ip_view){ .ip = text }, e);
	return err_set(e, ENOENT, "%.*s is not an address of network %.*s",
	               STR_ARG(str_head(text, 64)), STR_ARG(n->name));
}

int cloud_network_ips(struct req *r, struct err *e)
{
	struct str ip = req_var(r, "ip");
	struct ip_views all = { 0 };
	struct network n;
	struct params p;
	size_t offset, limit, count;

	if (params_read(r, &p, e))
		return -1;
	offset = (size_t)param_int(&p, "offset", 0, 0, INT32_MAX);
	limit = (size_t)param_int(&p, "limit", CLOUD_PAGE_MAX, 1, CLOUD_PAGE_MAX);
	if (params_check(&p, e) || ips_of(r, &n, &all, e))
		return -1;
	if (ip.n)
		return ip_reply(r, &n, &all, ip, e);
	offset = offset < all.n ? offset : all.n;
	count = all.n - offset < limit ? all.n - offset : limit;
	cloud_page_headers(r, count, limit);
	return cloud_reply_list(r, ip_view_fields, count ? all.v + offset : NULL, count,
	                        sizeof *all.v, e);
}
