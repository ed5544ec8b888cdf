/* VLANs and reserved addresses in the state (model/network/fabric.h). */
#include "store/cmd.h"

#include "base/find.h"
#include "model/network/fabric.h"

#include <errno.h>

static int vlan_check(struct command_env *c, int64_t id, struct err *e)
{
	if (id == VLAN_DEFAULT || txn_has(c->t, vlan_key(c->a, c->account, id)))
		return 0;
	return err_set(e, ENOENT, "VLAN %lld does not exist", (long long)id);
}

COMMAND(cmd_vlan_put)
{
	const struct vlan_put *q = in;

	if (account_there(c, e) || (!q->create && vlan_check(c, q->vlan.id, e)))
		return -1;
	if (q->create && vlan_check(c, q->vlan.id, NULL) == 0)
		return err_set(e, EEXIST, "VLAN %lld already exists", (long long)q->vlan.id);
	return txn_put(c->t, vlan_key(c->a, c->account, q->vlan.id), fabric_vlan_fields, &q->vlan,
	               e);
}

COMMAND(cmd_vlan_remove)
{
	int64_t id = ((struct fabric_vlan *)in)->id;
	auto_scan s = scan_all(c, key_prefix(c->a, KEY_NETWORK, c->account), network_fields, e);
	struct network n;

	if (vlan_check(c, id, e))
		return -1;
	while (SCAN_NEXT(&s, &n))
		if (network_vlan(&n) == id)
			return err_set(e, EBUSY, "VLAN %lld has networks; delete them first",
			               (long long)id);
	return s.rc ?: txn_del(c->t, vlan_key(c->a, c->account, id), e);
}

static int host_parse(const struct network *n, struct str text, uint32_t *ip, struct err *e)
{
	uint32_t base;
	int bits;

	if (cidr4_parse(n->subnet, &base, &bits) && ip4_parse(text, ip) && *ip > base &&
	    *ip - base < UINT32_MAX >> bits)
		return 0;
	return err_set(e, EINVAL, "%.*s is not a host address of the subnet %.*s",
	               STR_ARG(str_head(text, 64)), STR_ARG(n->subnet));
}

int fabric_network_check(struct command_env *c, const struct network *n, struct err *e)
{
	uint32_t first = 0, last = 0;

	if (!n->first_ip.n)
		return 0;
	if (host_parse(n, n->first_ip, &first, e) || host_parse(n, n->last_ip, &last, e))
		return err_wrap(e, "provision range");
	if (first > last)
		return err_set(e, EINVAL, "provision_start_ip lies after provision_end_ip");
	return vlan_check(c, n->vlan, e);
}

static bool is_fixed(const struct network *n, struct str ip)
{
	return FIND_BY(&n->aux, val, ip) || str_eq(n->gateway, ip);
}

COMMAND(cmd_address_reserve)
{
	const struct reservation *q = in;
	struct network n = { 0 };
	struct strs kept = { 0 };
	uint32_t ip;

	if (network_find(c, c->account, q->network, &n, e) || host_parse(&n, q->ip, &ip, e))
		return -1;
	if (is_fixed(&n, q->ip))
		return err_set(e, EINVAL,
		               "%.*s is the gateway or an auxiliary address; it stays reserved",
		               STR_ARG(q->ip));
	for (size_t i = 0; i < n.reserved.n; i++)
		if (!str_eq(n.reserved.v[i], q->ip))
			strs_add(c->a, &kept, n.reserved.v[i]);
	if (q->reserved)
		strs_add(c->a, &kept, q->ip);
	if (kept.n > RESERVATIONS_MAX)
		return err_set(e, EPERM, "network %.*s already has %d reserved addresses",
		               STR_ARG(n.name), RESERVATIONS_MAX);
	n.reserved = kept;
	return txn_put(c->t, key_make(c->a, KEY_NETWORK, n.account, n.id), network_fields, &n, e);
}
