#include "node/network/group_networks.h"

#include "image/address.h"
#include "model/keys.h"
#include "store/view_records.h"

static uint32_t number_of(const struct group_networks *g, struct str name)
{
	for (size_t i = 0; i < g->names.n; i++)
		if (str_eq(g->names.v[i], name))
			return (uint32_t)i + 1;
	return 0;
}

uint32_t group_number(const struct group_networks *g, const struct node *n)
{
	return n->worker ? number_of(g, node_present_group(n)) : 0;
}

int group_networks_read(struct view_txn *t, struct arena *a, const struct nodes *nodes,
                        struct group_networks *out, struct err *e)
{
	auto_records all = view_records(t, STR(KEY_NETWORK "/"), network_brief_fields, e);
	struct account owner = { 0 };
	struct network net;

	*out = (struct group_networks){ 0 };
	if (!view_count(t, STR(KEY_GROUPS)))
		return 0;
	for (const struct node *n = nodes->v; n < nodes->v + nodes->n; n++)
		if (n->worker && !group_number(out, n))
			strs_add(a, &out->names, node_present_group(n));
	while (RECORDS_NEXT(&all, &net)) {
		if (!str_eq(owner.login, net.account)) {
			owner = (struct account){ 0 };
			if (view_get(t, a, key_make(a, KEY_ACCOUNT, net.account), account_fields,
			             &owner, e) < 0)
				return -1;
		}
		for (uint32_t i = 0; i < out->names.n && net.vni; i++)
			if (group_has(out->names.v[i], &owner))
				ARENA_APPEND(
					a, &out->vnis,
					(struct overlay_group_vni){ i + 1, (uint32_t)net.vni });
	}
	return all.failed ? -1 : 0;
}

bool node_is_believed(const struct node *self, const struct node *n)
{
	return !n->worker || str_eq(node_present_group(n), node_present_group(self));
}

struct strs node_believed_ips(struct arena *a, const struct node *self, const struct node *n)
{
	struct strs ips = { 0 };
	struct ip ip;

	if (node_is_believed(self, n))
		return n->other_ips;
	for (size_t i = 0; i < n->other_ips.n; i++)
		if (ip_parse(n->other_ips.v[i], &ip) && address_class_of_ip(ip) != ADDRESS_PUBLIC)
			strs_add(a, &ips, n->other_ips.v[i]);
	return ips;
}
