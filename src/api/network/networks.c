/* Operations on an account's networks. */
#include "api/api.h"

#include "api/container/create.h"
#include "api/network/network_request.h"
#include "overlay/plan.h"
#include "overlay/tunnel_plan.h"
#include "model/network/encryption.h"
#include "model/network/ifname.h"

#include <errno.h>

#define SHOWN(s) STR_ARG(str_head(s, 64))

int containers_read(struct req *r, struct view_txn *t, struct containers *all, struct err *e)
{
	return view_list(t, &r->arena, key_prefix(&r->arena, "c", who(r)->login, STR_NONE), container_brief_fields, sizeof(*all->v), all, e);
}

/* A full name or id wins over the beginning of an id. */
const struct network *network_pick(const struct networks *all, struct str ref, struct err *e)
{
	const struct network *found = NULL;
	int prefixes = 0;

	for (size_t i = 0; i < all->n; i++)
		if (str_eq(all->v[i].name, ref) || str_eq(all->v[i].id, ref))
			return &all->v[i];
	for (size_t i = 0; ref.n && i < all->n; i++)
		if (str_starts(all->v[i].id, ref)) {
			found = &all->v[i];
			prefixes++;
		}
	if (prefixes > 1)
		return err_set_null(e, EINVAL, "network %.*s is ambiguous (%d matches found on ID prefix)", SHOWN(ref), prefixes);
	return found ? found : err_set_null(e, ENOENT, "network %.*s not found", SHOWN(ref));
}

/* The node has done it; or the container stopped meanwhile, and there is nothing to be done. */
static bool is_changed(const struct container *before, const struct container *now)
{
	return !container_is_running(now) || now->net_done > before->net_gen;
}

int network_change_wait(struct req *r, const struct container *before, struct err *e)
{
	struct container now = { 0 };

	if (record_wait(r, before, is_changed, e))
		return -1;
	if (named_container(r, before->id, &now, e))
		return e->code == ENOENT ? 0 : -1;    /* removed meanwhile */
	return now.net_error.n ? err_set(e, EIO, "%.*s", STR_ARG(now.net_error)) : 0;
}

/* A network spans all nodes, so the smallest MTU among them is its limit. */
static int mtu_check(struct req *r, struct network_request *q, struct err *e)
{
	const struct str *option = pairs_get(&q->options, STR(NETWORK_MTU));
	struct { struct node *v; size_t n; } nodes = { 0 };
	struct str narrowest = STR_NONE;
	auto_view t = { 0 };
	struct cluster dc = { 0 };
	int64_t wish, limit;
	bool fits_clear = true;                       /* what worked before encryption was turned on must not fail now */

	if (!option || !str_to_i64(*option, &wish))
		return 0;
	if (api_view(r, &t, e) || view_list(&t, &r->arena, STR("d/"), node_fields, sizeof *nodes.v, &nodes, e) ||
	    view_get(&t, &r->arena, STR("m/cluster"), cluster_fields, &dc, e) < 0)
		return -1;
	limit = wish;
	for (size_t i = 0; i < nodes.n; i++) {
		int64_t mtu = nodes.v[i].mtu ? nodes.v[i].mtu : plan_mtu(ETHERNET_MTU);

		fits_clear = fits_clear && wish <= mtu;
		if (dc.encryption_stage && nodes.v[i].address.n)
			mtu = tunnel_container_mtu((int)(uint16_t)mtu);
		if (mtu < limit) {
			limit = mtu;
			narrowest = nodes.v[i].name;
		}
	}
	if (limit == wish)
		return 0;
	if (wish != ETHERNET_MTU && !fits_clear)      /* which only restates Docker's default */
		return err_set(e, EINVAL, "%s=%lld is too large: containers on node %.*s can have an MTU of %lld at most; ask for less, or raise the "
			       "MTU of its --peer link and restart triton there", NETWORK_MTU, (long long)wish, STR_ARG(narrowest), (long long)limit);
	strs_add(&r->arena, &q->warnings, arena_printf(&r->arena, "The MTU is lowered to %lld on node %.*s to fit its --peer link.",
						       (long long)limit, STR_ARG(narrowest)));
	return 0;
}

/* The nodes encrypt the traffic of all networks, or of none. */
static int encryption_check(struct req *r, const struct network_request *q, struct err *e)
{
	const struct str *option = pairs_get(&q->options, STR(NETWORK_ENCRYPTED));
	struct cluster dc = { 0 };
	auto_view t = { 0 };

	if (!option || str_eq_nocase(*option, STR("false")))
		return 0;
	if (api_view(r, &t, e) || view_cluster(&t, &r->arena, &dc, e) < 0)
		return -1;
	if (dc.encrypt && dc.encryption_stage == ENCRYPTION_ENFORCED)
		return 0;
	return err_set(e, ENOTSUP, "network %.*s asks to be encrypted, but encryption between the nodes is %.*s; an operator turns it on with "
		       "`triton datacenter set encryption on`", SHOWN(q->name), STR_ARG(encryption_state(&dc)));
}

int api_network_create(struct req *r, struct network_request *q, struct network *out, struct err *e)
{
	struct network in;

	if (network_request_check(q, e) || mtu_check(r, q, e) || encryption_check(r, q, e))
		return -1;
	if (r->api_minor && r->api_minor < 47 && str_is(q->ipv6.json, "false")) /* such clients send it unasked */
		q->ipv6.json = STR_NONE;
	in = network_request_plan(q);
	if (in.subnet6.n && !in.ipv6)
		strs_add(&r->arena, &q->warnings, STR("The IPv6 subnet is not used without --ipv6 (enable_ipv6)."));
	return api_command(r, CMD_NETWORK_CREATE, network_fields, &in, network_fields, out, e);
}

int api_network_connect(struct req *r, const struct container *c, struct network_join *in, struct err *e)
{
	in->id = c->id;
	return api_command(r, CMD_NETWORK_CONNECT, network_join_fields, in, NULL, NULL, e) || network_change_wait(r, c, e) ? -1 : 0;
}

int api_network_disconnect(struct req *r, const struct container *c, struct network_leave *in, struct err *e)
{
	in->id = c->id;
	return api_command(r, CMD_NETWORK_DISCONNECT, network_leave_fields, in, NULL, NULL, e) || network_change_wait(r, c, e) ? -1 : 0;
}
