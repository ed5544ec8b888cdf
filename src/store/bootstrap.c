/* The first state of a new data center: cluster record, this node, the packages, the account "operator" with its
 * network "bridge". */
#include "store/cmd.h"

#include "model/network/encryption.h"
#include "model/billing/package.h"
#include "model/volume/volume_default.h"
#include "store/door/door_source.h"

#include "codec/rec.h"

#include <errno.h>

static int put_packages(struct command_env *c, struct err *e)
{
	struct packages all = packages_default(c->a);

	for (size_t i = 0; i < all.n; i++)
		if (txn_put(c->t, key_make(c->a, "p", all.v[i].name, STR_NONE, STR_NONE), package_fields, &all.v[i], e))
			return -1;
	return 0;
}

static int put_operator(struct command_env *c, struct err *e)
{
	struct account_put in = { .account = { .login = STR(OPERATOR_ACCOUNT), .operator_ = true } };
	struct str result;

	c->operator_ = true;
	return cmd_account_put(c, &in, &result, e);
}

COMMAND(cmd_cluster_init)
{
	struct cluster *cl = &((struct cluster_init *)in)->cluster;
	struct node *n = &((struct cluster_init *)in)->node;

	(void)result;
	if (txn_has(c->t, STR("m/cluster")))
		return err_set(e, EEXIST, "this data center has its first state already");
	if (!cl->name.n || cl->name.n > 64)
		return err_set(e, EINVAL, "a data center needs a name of 1 to 64 characters");
	if (!cl->id.n)
		cl->id = alloc_uuid(c);
	cl->created.ns = c->now_ns;
	cl->records = n->records;
	cl->on_partition = STR("keep");
	cl->encrypt = str_is(n->wireguard, WIREGUARD_READY);
	cl->encryption_stage = n->tunnel.stage = cl->encrypt ? ENCRYPTION_ENFORCED : ENCRYPTION_OFF;
	cl->next_vni = cl->next_uid_slot = cl->next_port = 0;
	if (!n->id.n)
		n->id = c->node;
	n->joined.ns = n->seen.ns = c->now_ns;
	n->server = c->server;
	if (txn_put_raw(c->t, STR(KEY_DEFAULT_SNAPSHOT), STR(DEFAULT_SNAPSHOT_INITIAL), e))
		return -1;
	if (cluster_save(c, cl, e) || put_packages(c, e))
		return -1;
	if (door_source_set(c, STR(DOOR_SOURCE_PRIVATE), e))
		return -1;
	return txn_put(c->t, key_make(c->a, "d", n->id, STR_NONE, STR_NONE), node_fields, n, e) ||
	       place_node_changed(c, n, e) || put_operator(c, e) ? -1 : 0;
}
