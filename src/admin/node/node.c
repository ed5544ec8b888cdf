/* Nodes as containers' answers show them, and the administrator's doors for nodes: GET /triton/v1/nodes, GET and POST of /triton/v1/nodes/{node}, which is an id,
 * a prefix of one, or a name. `triton node` speaks to these. */
#include "admin/admin.h"

#include "api/container/labels.h"
#include "api/problem/problems.h"
#include "api/volume/removed_volumes.h"
#include "codec/json.h"
#include "model/admin.h"
#include "model/node/node_kind.h"

#include <errno.h>
#include <stdlib.h>

static int details(struct req *r, struct view_txn *t, struct node *n, struct node_detail *d, struct err *e)
{
	d->node = *n;
	d->role = node_kind_name(n);
	return view_get(t, &r->arena, key_make(&r->arena, "R", n->id, STR_NONE, STR_NONE), node_room_fields, &d->room, e) < 0 ? -1 : 0;
}

static int compare_names(const void *a, const void *b)
{
	return node_name_compare(((const struct node *)a)->name, ((const struct node *)b)->name);
}

int admin_nodes(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(64 << 20);
	struct nodes all = { 0 };
	struct node_details out = { 0 };

	if (api_view(r, &t, e) || view_list(&t, &r->arena, STR("d/"), node_fields, sizeof(*all.v), &all, e))
		return -1;
	if (all.n)
		qsort(all.v, all.n, sizeof(*all.v), compare_names);
	out.v = arena_new_n(&r->arena, struct node_detail, all.n);
	for (; out.n < all.n; out.n++)
		if (details(r, &t, &all.v[out.n], &out.v[out.n], e))
			return -1;
	json_encode_list(&b, node_detail_fields, sizeof(*out.v), &out);
	return reply_json(r, 200, &b, e);
}

int admin_node_find(struct req *r, struct view_txn *t, struct str ref, struct node *out, struct err *e)
{
	struct nodes all = { 0 };
	size_t hits = 0;

	if (view_list(t, &r->arena, STR("d/"), node_fields, sizeof(*all.v), &all, e))
		return -1;
	for (size_t i = 0; i < all.n; i++) {
		if (str_eq(all.v[i].id, ref) || str_eq(all.v[i].name, ref)) {
			*out = all.v[i];
			return 0;
		}
		if (ref.n >= 4 && str_starts(all.v[i].id, ref)) {
			*out = all.v[i];
			hits++;
		}
	}
	if (hits == 1)
		return 0;
	if (hits)
		return err_set(e, EINVAL, "%zu nodes have ids that begin with %.*s; use more of it", hits, STR_ARG(str_head(ref, 64)));
	return err_set(e, ENOENT, "no node %.*s; `triton node list` shows all", STR_ARG(str_head(ref, 64)));
}

static int node_of(struct req *r, struct view_txn *t, struct node *out, struct err *e)
{
	return admin_node_find(r, t, req_var(r, "node"), out, e);
}

int admin_node_show(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct node n = { 0 };
	struct node_detail d = { 0 };

	if (api_view(r, &t, e) || node_of(r, &t, &n, e) || details(r, &t, &n, &d, e))
		return -1;
	if (node_is_leaving(&n) && node_leftovers(&t, &r->arena, &d, e))
		return -1;
	if (node_is_leaving(&n))
		d.removed_volumes = removed_count_on(&t, n.id);
	return reply(r, 200, node_detail_fields, &d, e);
}

int admin_node_update(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct node n = { 0 };
	struct node_request q = { 0 };
	struct node_update in = { 0 };

	if (req_json(r, node_request_fields, &q, e) || api_view(r, &t, e) || node_of(r, &t, &n, e))
		return -1;
	view_end(&t);
	in = (struct node_update){ .id = n.id, .availability = q.availability, .labels = q.labels, .labels_rm = q.labels_rm };
	if (labels_admit(&r->arena, &q.labels, ON_NODE, &n.labels, e) ||
	    api_command(r, CMD_NODE_UPDATE, node_update_fields, &in, NULL, NULL, e))
		return -1;
	return reply_empty(r, 204, e);
}

static int role_set(struct req *r, bool worker, struct err *e)
{
	auto_view t = { 0 };
	struct node n = { 0 }, changed = { 0 };
	struct nodes all = { 0 };
	struct role_answer out;

	if (api_view(r, &t, e) || node_of(r, &t, &n, e) ||
	    view_list(&t, &r->arena, STR("d/"), node_fields, sizeof(*all.v), &all, e))
		return -1;
	view_end(&t);
	if (api_command(r, CMD_NODE_KIND, node_kind_change_fields, &(struct node_kind_change){ n.id, worker }, node_fields, &changed, e))
		return -1;
	out = (struct role_answer){ n.id, n.name, node_kind_name(&changed), !worker, str_eq(n.id, api_of(r)->node_id) };
	for (size_t i = 0; i < all.n; i++)
		out.managers += !all.v[i].worker && !str_eq(all.v[i].id, n.id);
	return reply(r, 200, role_answer_fields, &out, e);
}

int admin_node_promote(struct req *r, struct err *e)
{
	return role_set(r, false, e);
}

int admin_node_demote(struct req *r, struct err *e)
{
	return role_set(r, true, e);
}

int admin_node_named(struct req *r, struct str ref, struct node *out, struct err *e)
{
	auto_view t = { 0 };

	return api_view(r, &t, e) ? -1 : admin_node_find(r, &t, ref, out, e);
}
