/* Address pools below /triton/v1/networks. */
#include "admin/door/routes.h"

#include "api/handler.h"
#include "model/network/pool.h"
#include "model/service/service_endpoint.h"
#include "store/view_records.h"

#include <errno.h>

static int read_pairs(struct view_txn *t, struct arena *a, struct str prefix, struct pairs *out,
                      struct err *e)
{
	auto_records all = view_keys(t, prefix, e);

	while (view_keys_next(&all))
		pairs_add(a, out, arena_str(a, all.name), arena_str(a, all.val));
	return all.failed ? -1 : 0;
}

static int name_holders(struct view_txn *t, struct arena *a, struct pairs *holders, struct err *e)
{
	for (size_t i = 0; i < holders->n; i++) {
		struct str id = holders->v[i].val, account = STR("");
		auto_arena work = ARENA_INIT;
		struct container c = { 0 };

		if (str_starts(id, STR(SERVICE_HOLDER)))
			continue;
		if (view_get_raw(t, &work, key_make(&work, KEY_CONTAINER_OWNER, id), &account, e) <
		            0 ||
		    view_get(t, &work, key_make(&work, KEY_CONTAINER, account, id),
		             container_brief_fields, &c, e) < 0)
			return -1;
		holders->v[i].val = arena_printf(a, "%.*s/%.*s", STR_ARG(account), STR_ARG(c.name));
	}
	return 0;
}

static int read_links(struct view_txn *t, struct arena *a, struct pool_detail *d, struct err *e)
{
	struct nodes nodes = { 0 };

	if (view_nodes(t, a, &nodes, e))
		return -1;
	d->links.v = arena_new_n(a, struct pool_link, nodes.n);
	for (size_t i = 0; i < nodes.n; i++) {
		struct str key = key_make(a, KEY_POOL_LINK, d->pool.id, nodes.v[i].id);
		struct pool_link link = { 0 };

		if (d->pool.nodes.n && !strs_has(&d->pool.nodes, nodes.v[i].id))
			continue;
		if (view_get(t, a, key, pool_link_fields, &link, e) < 0)
			return -1;
		if (str_is(nodes.v[i].state, "lost"))
			link.problem = STR("the node is lost");
		link.node = nodes.v[i].name;
		d->links.v[d->links.n++] = link;
	}
	return 0;
}

/* Fills in everything but d->pool. */
static int read_detail(struct view_txn *t, struct arena *a, struct pool_detail *d, struct err *e)
{
	struct pool_range r[2];
	struct str id;

	if (pool_parse(&d->pool, r, e) || read_links(t, a, d, e) ||
	    read_pairs(t, a, key_prefix(a, KEY_ADDRESS, d->pool.id), &d->holders, e) ||
	    read_pairs(t, a, key_prefix(a, KEY_FOREIGN_ADDRESS, d->pool.id), &d->foreign, e))
		return -1;
	d->size = r[0].size;
	d->used = (int64_t)d->holders.n;
	d->free = d->size - d->used;
	for (size_t i = 0; i < d->foreign.n; i++) {
		struct str key = key_make(a, KEY_ADDRESS, d->pool.id, d->foreign.v[i].key);

		d->free -= view_get_raw(t, a, key, &id, NULL) == 0;
	}
	return name_holders(t, a, &d->holders, e);
}

int admin_pools(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct pools all = { 0 };
	struct pool_detail *v;

	if (api_view(r, &t, e) ||
	    view_list(&t, &r->arena, STR(KEY_POOL "/"), pool_fields, sizeof *all.v, &all, e))
		return -1;
	v = arena_new_n(&r->arena, struct pool_detail, all.n);
	for (size_t i = 0; i < all.n; i++) {
		v[i].pool = all.v[i];
		if (read_detail(&t, &r->arena, &v[i], e))
			return -1;
	}
	view_end(&t);
	return reply_array(r, pool_detail_fields, sizeof *v, &(struct field_list){ v, all.n }, e);
}

int admin_pool_show(struct req *r, struct err *e)
{
	struct str name = str_head(req_var(r, "name"), 65);
	struct str key = key_make(&r->arena, KEY_POOL, name);
	struct pool_detail d = { 0 };
	auto_view t = { 0 };

	if (api_view(r, &t, e) || view_get(&t, &r->arena, key, pool_fields, &d.pool, e) < 0)
		return -1;
	if (!d.pool.id.n)
		return err_set(e, ENOENT, "no address pool %.*s; `triton network list` shows all",
		               STR_ARG(name));
	if (read_detail(&t, &r->arena, &d, e))
		return -1;
	view_end(&t);
	return reply(r, 200, pool_detail_fields, &d, e);
}

int admin_pool_add(struct req *r, struct err *e)
{
	struct pool in = { 0 }, out = { 0 };
	auto_view t = { 0 };

	if (req_json(r, pool_fields, &in, e) || api_view(r, &t, e))
		return -1;
	for (size_t i = 0; i < in.nodes.n; i++) {
		struct node n = { 0 };

		if (admin_node_find(r, &t, in.nodes.v[i], &n, e))
			return -1;
		in.nodes.v[i] = n.id;
	}
	view_end(&t);
	if (in.local && !in.nodes.n)
		strs_add(&r->arena, &in.nodes, api_of(r)->node_id);
	if (api_command(r, CMD_POOL_ADD, pool_fields, &in, pool_fields, &out, e))
		return -1;
	return reply(r, 201, pool_fields, &out, e);
}

int admin_pool_remove(struct req *r, struct err *e)
{
	struct by_name in = { req_var(r, "name") };

	if (api_command(r, CMD_POOL_REMOVE, by_name_fields, &in, NULL, NULL, e))
		return -1;
	return reply_empty(r, 204, e);
}
