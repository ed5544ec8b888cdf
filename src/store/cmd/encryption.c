/* The leader's part in switching encryption (model/network/encryption.h). */
#include "store/cmd.h"

#include "model/network/encryption.h"
#include "store/record.h"

#include <errno.h>

int encryption_advance(struct command_env *c, struct err *e)
{
	struct cluster dc = { 0 };
	struct nodes all = { 0 };
	int64_t next;

	if (cluster_load(c, &dc, e))
		return -1;
	if (encryption_next_stage(&dc, &all) == dc.encryption_stage) /* it has arrived */
		return 0;
	if (nodes_list(c, &all, e))
		return -1;
	while ((next = encryption_next_stage(&dc, &all)) != dc.encryption_stage) {
		dc.encryption_stage = next;
		if (cluster_save(c, &dc, e))
			return -1;
	}
	return 0;
}

static int check_nodes(struct command_env *c, struct err *e)
{
	struct nodes all = { 0 };

	if (nodes_list(c, &all, e))
		return -1;
	for (const struct node *n = all.v; n < all.v + all.n; n++)
		if (n->server && !str_is(n->wireguard, WIREGUARD_READY))
			return err_set(e, ENOTSUP, "node %.*s cannot encrypt: %.*s",
			               STR_ARG(n->name),
			               STR_ARG(n->wireguard.n ? n->wireguard
			                                      : STR("it has not registered yet")));
	return 0;
}

int encryption_set(struct command_env *c, struct str value, struct err *e)
{
	struct cluster dc = { 0 };
	bool on = str_is(value, "on");

	if (encryption_value_check(value, e) || cluster_load(c, &dc, e))
		return -1;
	if (on == dc.encrypt)
		return 0;
	dc.encrypt = on;
	if ((on && check_nodes(c, e)) || cluster_save(c, &dc, e))
		return -1;
	return encryption_advance(c, e);
}

int encryption_check_join(struct command_env *c, const struct node *n, struct err *e)
{
	struct cluster dc = { 0 };

	if (cluster_load(c, &dc, e))
		return -1;
	if (!dc.encrypt || str_is(n->wireguard, WIREGUARD_READY))
		return 0;
	return err_set(e, EPERM,
	               "this data center encrypts, so a node needs the kernel module wireguard and "
	               "an IPv4 --peer address; provide them, or run `triton datacenter set "
	               "encryption off`");
}

/* A peer is known by its key: whoever claimed another's would take over its tunnels. */
static int check_key(struct command_env *c, struct str key, struct err *e)
{
	struct nodes all = { 0 };

	if (!key.n)
		return 0;
	if (!str_is_hex(key, TUNNEL_KEY_DIGITS))
		return err_set(e, EINVAL, "a WireGuard key has %d hex digits", TUNNEL_KEY_DIGITS);
	if (nodes_list(c, &all, e))
		return -1;
	for (const struct node *n = all.v; n < all.v + all.n; n++)
		if (str_eq(n->tunnel.key, key))
			return err_set(e, EEXIST, "node %.*s has this WireGuard key",
			               STR_ARG(n->name));
	return 0;
}

COMMAND(cmd_tunnel_report)
{
	const struct tunnel_report *r = in;
	struct str key = key_make(c->a, KEY_NODE, c->node);
	struct node n = { 0 };
	bool rekeyed;

	if (record_load(c, key, node_fields, &n, e, "No such node: %.*s", STR_ARG(c->node)))
		return -1;
	rekeyed = !str_eq(n.tunnel.key, r->key);
	if (r->stage < ENCRYPTION_OFF || r->stage > ENCRYPTION_ENFORCED)
		return err_set(e, EINVAL, "encryption has no stage %lld", (long long)r->stage);
	if (rekeyed && check_key(c, r->key, e))
		return -1;
	n.tunnel = *r;
	n.tunnel.problem = str_head(r->problem, TUNNEL_PROBLEM_MAX);
	if (txn_put(c->t, key, node_fields, &n, e) || (rekeyed && node_event(c, &n, "update", e)))
		return -1;
	return encryption_advance(c, e);
}
