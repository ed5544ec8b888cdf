/* Adding and removing address pools, and what nodes report about them. */
#include "store/network/pool.h"

#include "codec/rec.h"
#include "store/record.h"

#include <errno.h>

#define SHOWN(s) STR_ARG(str_head(s, 64))

static struct str pool_key(struct command_env *c, struct str name)
{
	return key_make(c->a, KEY_POOL, str_head(name, 65));
}

int pool_load(struct command_env *c, struct str name, struct pool *out, struct err *e)
{
	return record_load(c, pool_key(c, name), pool_fields, out, e,
	                   "no address pool %.*s; `triton network list` shows all", SHOWN(name));
}

int pools_load(struct command_env *c, struct pools *out, struct err *e)
{
	return record_list(c, STR(KEY_POOL "/"), pool_fields, sizeof *out->v, out, e);
}

bool pool_reaches(struct command_env *c, const struct pool *p, struct str node)
{
	struct str key = key_make(c->a, KEY_POOL_LINK, p->id, node);
	struct pool_link link = { 0 };

	return txn_get(c->t, c->a, key, pool_link_fields, &link, NULL) == 1 && !link.problem.n;
}

int pools_forget_node(struct command_env *c, struct str node, struct err *e)
{
	struct pools all;

	if (pools_load(c, &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++)
		if (txn_del(c->t, key_make(c->a, KEY_POOL_LINK, all.v[i].id, node), e))
			return -1;
	return 0;
}

int pools_forget_account(struct command_env *c, const struct account *gone, struct err *e)
{
	struct pools all;

	if (pools_load(c, &all, e))
		return -1;
	for (struct pool *p = all.v; p < all.v + all.n; p++) {
		if (!strs_has(&p->accounts, gone->login))
			continue;
		for (size_t i = 0; i < p->accounts.n; i++)
			if (str_eq(p->accounts.v[i], gone->login))
				p->accounts.v[i] = gone->id;
		if (txn_put(c->t, pool_key(c, p->name), pool_fields, p, e))
			return -1;
	}
	return 0;
}

static bool takes_from(const struct pool_range *a, const struct pool_range *b)
{
	return pool_range_index(a, b->first) >= 0 || pool_range_index(a, b->gateway) >= 0;
}

static int check_overlap(const struct pools *all, const struct pool_range r[2], struct err *e)
{
	for (const struct pool *p = all->v; p < all->v + all->n; p++) {
		struct pool_range other[2];

		if (pool_parse(p, other, e))
			return -1;
		for (int f = 0; f < 2; f++)
			if (takes_from(&r[f], &other[f]) || takes_from(&other[f], &r[f]))
				return err_set(e, EBUSY,
				               "the range or gateway overlaps pool %.*s (%.*s); "
				               "choose other addresses",
				               STR_ARG(p->name), STR_ARG(f ? p->range6 : p->range));
	}
	return 0;
}

static int check_nodes(struct command_env *c, const struct pool_range r[2], struct err *e)
{
	auto_scan s = scan_copies(c, STR(KEY_NODE "/"), node_fields, e);
	struct node n;

	while (SCAN_NEXT(&s, &n)) {
		struct str host, port;
		struct ip ip;

		if (host_port_cut(n.address, &host, &port))
			strs_add(c->a, &n.other_ips, host);
		for (size_t k = 0; k < n.other_ips.n; k++)
			if (ip_parse(n.other_ips.v[k], &ip) &&
			    pool_range_index(&r[ip.family == 6], ip) >= 0)
				return err_set(e, EBUSY,
				               "the range includes %.*s, an address of node %.*s; "
				               "choose other addresses",
				               STR_ARG(n.other_ips.v[k]), STR_ARG(n.name));
	}
	return s.rc;
}

COMMAND(cmd_pool_add)
{
	struct pool *p = in;
	struct pool_range r[2];
	struct pools all;

	if (operators_only(c, e) || pool_parse(p, r, e) || pools_load(c, &all, e))
		return -1;
	if (txn_has(c->t, pool_key(c, p->name)))
		return err_set(e, EEXIST, "pool %.*s already exists", STR_ARG(p->name));
	if (all.n == POOLS_MAX)
		return err_set(e, EBUSY, "a data center has at most %d pools", POOLS_MAX);
	for (size_t i = 0; i < p->accounts.n; i++) {
		struct str login = str_head(p->accounts.v[i], 64);

		if (!txn_has(c->t, key_make(c->a, KEY_ACCOUNT, login)))
			return err_set(e, ENOENT, "no account %.*s; add it first", STR_ARG(login));
	}
	if (check_overlap(&all, r, e) || check_nodes(c, r, e))
		return -1;
	p->id = alloc_uuid(c);
	p->created.ns = c->now_ns;
	*result = rec_encode_arena(c->a, pool_fields, p);
	return txn_put_raw(c->t, pool_key(c, p->name), *result, e);
}

/* By the records, since a stopped container may have given its key A/ to another. */
static int check_containers(struct command_env *c, struct str pool, struct err *e)
{
	auto_scan s = scan_readable(c, STR(KEY_CONTAINER "/"), container_size_fields, e);
	struct container ct;
	size_t users = 0;

	while (SCAN_NEXT(&s, &ct))
		users += str_eq(ct.own.pool, pool);
	if (s.rc || !users)
		return s.rc;
	return err_set(e, EBUSY,
	               "pool %.*s is in use by %zu container%s, stopped ones included; see "
	               "`triton network show %.*s`",
	               STR_ARG(pool), users, users > 1 ? "s" : "", STR_ARG(pool));
}

COMMAND(cmd_pool_remove)
{
	struct str name = ((struct by_name *)in)->name;
	struct strs held = { 0 };
	struct pool p = { 0 };

	if (operators_only(c, e) || pool_load(c, name, &p, e) || check_containers(c, name, e))
		return -1;
	if (txn_keys(c->t, c->a, key_prefix(c->a, KEY_ADDRESS, p.id), 1, &held, e))
		return -1;
	if (held.n)
		return err_set(e, EBUSY,
		               "pool %.*s is in use by a service; see `triton network show %.*s`",
		               STR_ARG(p.name), STR_ARG(p.name));
	for (const char *kind = "Jjq"; *kind; kind++)
		if (txn_del_all(c->t, key_prefix(c->a, ((char[]){ *kind, 0 }), p.id), e))
			return -1;
	return txn_del(c->t, pool_key(c, p.name), e);
}

static int mark_foreign(struct command_env *c, const struct pool *p, struct str ip, struct str mac,
                        struct err *e)
{
	struct str key = key_make(c->a, KEY_FOREIGN_ADDRESS, p->id, ip);
	struct container holder = { 0 };

	if (!mac.n)
		return txn_del(c->t, key, e);
	if (txn_put_raw(c->t, key, mac, e) || own_address_holder(c, p, ip, &holder, e) < 0)
		return -1;
	if (!container_is_running(&holder) || !str_eq(holder.node, c->node))
		return 0;
	holder.error = arena_printf(c->a,
	                            "address %.*s is in use by another machine (%.*s), so the "
	                            "container does not answer on it; restart the container",
	                            STR_ARG(ip), SHOWN(mac));
	return container_save(c, &holder, e);
}

COMMAND(cmd_pool_report)
{
	const struct pool_report *q = in;
	struct pool_range r[2];
	struct pool p = { 0 };
	struct ip ip;

	if (pool_load(c, q->pool, &p, e) || pool_parse(&p, r, e))
		return -1;
	for (size_t i = 0; i < q->foreign.n; i++)
		if (ip_parse(q->foreign.v[i].key, &ip) && pool_range_index(r, ip) >= 0 &&
		    mark_foreign(c, &p, q->foreign.v[i].key, q->foreign.v[i].val, e))
			return -1;
	if (!str_eq(q->link.node, c->node))
		return 0;
	return txn_put(c->t, key_make(c->a, KEY_POOL_LINK, p.id, c->node), pool_link_fields,
	               &q->link, e);
}
