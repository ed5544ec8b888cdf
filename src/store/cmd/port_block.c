/* Grants and takes back blocks of a node's source ports (model/network/port_block.h). */
#include "model/network/port_block.h"
#include "base/clock.h"
#include "base/version.h"
#include "model/network/address_use.h"
#include "store/account/tenancy.h"
#include "store/cmd.h"

#include <errno.h>

#define EXPIRED_AT_ONCE 2 /* so that a leader whose clock is years ahead does not delete all */

static struct str block_key(struct arena *a, const struct port_use *use)
{
	return arena_printf(a, KEY_PORT_BLOCK "/%.*s/%05d", STR_ARG(use->node), (int)use->first);
}

static struct str history_from(struct arena *a, int64_t until_ns)
{
	return arena_printf(a, KEY_PORT_USE "/%020lld", (long long)until_ns);
}

static int held_list(struct command_env *c, struct str node, struct port_uses *out, struct err *e)
{
	*out = (struct port_uses){ 0 };
	return record_list(c, key_prefix(c->a, KEY_PORT_BLOCK, node), port_use_fields,
	                   sizeof *out->v, out, e);
}

static int history_trim(struct command_env *c, struct err *e)
{
	struct str oldest = history_from(c->a, c->now_ns - ADDRESS_USE_DAYS * NS_PER_DAY);
	struct strs keys = { 0 };

	if (txn_keys(c->t, c->a, STR(KEY_PORT_USE "/"), EXPIRED_AT_ONCE, &keys, e))
		return -1;
	for (size_t i = 0; i < keys.n && str_cmp(keys.v[i], oldest) < 0; i++)
		if (txn_del(c->t, keys.v[i], e))
			return -1;
	return 0;
}

/* A use that began in this very batch has reached no node. */
static int use_end(struct command_env *c, struct port_use use, struct err *e)
{
	struct str key = arena_printf(c->a, "%s/%.*s/%05d", history_from(c->a, c->now_ns).p,
	                              STR_ARG(use.node), (int)use.first);

	use.until.ns = c->now_ns;
	if (use.since.ns != c->now_ns &&
	    (history_trim(c, e) || txn_put(c->t, key, port_use_fields, &use, e)))
		return -1;
	return txn_del(c->t, block_key(c->a, &use), e);
}

static int use_begin(struct command_env *c, const struct node *n, struct port_use *use,
                     struct err *e)
{
	use->node = n->id;
	use->node_name = n->name;
	use->addresses = port_use_addresses(c->a, n);
	use->since.ns = c->now_ns;
	return txn_put(c->t, block_key(c->a, use), port_use_fields, use, e);
}

int port_blocks_end_all(struct command_env *c, struct str node, struct err *e)
{
	struct port_uses held;

	if (held_list(c, node, &held, e))
		return -1;
	for (size_t i = 0; i < held.n; i++)
		if (use_end(c, held.v[i], e))
			return -1;
	return 0;
}

static bool is_returned(const struct port_request *q, const struct port_use *use)
{
	for (size_t i = 0; i < q->returned.n; i++)
		if (q->returned.v[i].first == use->first &&
		    str_eq(q->returned.v[i].account_id, use->account_id))
			return true;
	return false;
}

/* Ends the uses that are returned, and brings the others' addresses up to date. */
static int held_review(struct command_env *c, const struct node *n, const struct port_request *q,
                       struct port_uses *kept, struct err *e)
{
	struct strs addresses = port_use_addresses(c->a, n);
	struct port_uses held;

	if (held_list(c, n->id, &held, e))
		return -1;
	for (struct port_use *use = held.v; use < held.v + held.n; use++) {
		if (is_returned(q, use)) {
			if (use_end(c, *use, e))
				return -1;
			continue;
		}
		if (!strs_eq(&use->addresses, &addresses) &&
		    (use_end(c, *use, e) || use_begin(c, n, use, e)))
			return -1;
		ARENA_APPEND(c->a, kept, *use);
	}
	return 0;
}

/* A bit for each size. */
static unsigned sizes_held(const struct port_uses *held, struct str account_id)
{
	unsigned sizes = 0;

	for (size_t i = 0; i < held->n; i++)
		if (str_eq(held->v[i].account_id, account_id))
			sizes |= 1u << port_block_size(held->v[i].ports);
	return sizes;
}

/* If the node cannot spare the size, a smaller block will do that is larger than the account's. */
static int grant(struct command_env *c, const struct node *n, const struct port_use *wanted,
                 struct str busy, struct port_uses *held, struct err *e)
{
	struct port_use use = { .account = wanted->account, .account_id = wanted->account_id };
	unsigned sizes = sizes_held(held, use.account_id);
	int size = port_block_size(wanted->ports);
	struct account owner = { 0 };
	int found = account_get(c, use.account, &owner, e);

	if (found <= 0 || !str_eq(owner.id, use.account_id) || (sizes >> size & 1))
		return found < 0 ? -1 : 0;
	while (!(use.first = port_block_place(held, busy, size)))
		if (--size < 0 || sizes >> size)
			return 0;
	use.ports = PORT_BLOCK_PORTS(size);
	ARENA_APPEND(c->a, held, use);
	return use_begin(c, n, &use, e);
}

COMMAND(cmd_port_blocks)
{
	const struct port_request *q = in;
	struct port_uses held = { 0 };
	struct tenancy tenancy;
	struct node n = { 0 };

	if (q->wanted.n > PORT_UNITS || q->returned.n > PORT_UNITS)
		return err_set(e, EINVAL, "a node has fewer than %d blocks of ports", PORT_UNITS);
	if (records_require(c, RECORDS_0_9, "a block of ports", e) ||
	    tenancy_load(c, &tenancy, e) ||
	    record_load(c, key_make(c->a, KEY_NODE, c->node), node_fields, &n, e,
	                "node %.*s is not in this data center", STR_ARG(c->node)))
		return -1;
	if (!tenancy.on)
		return port_blocks_end_all(c, n.id, e);
	if (held_review(c, &n, q, &held, e))
		return -1;
	for (size_t i = 0; i < q->wanted.n; i++)
		if (grant(c, &n, &q->wanted.v[i], q->busy, &held, e))
			return -1;
	return 0;
}
