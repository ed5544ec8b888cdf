#include "model/network/fabric.h"

const struct field fabric_vlan_fields[] = {
	FIELD(1, fabric_vlan, id, "vlan_id", 0),
	FIELD(2, fabric_vlan, name, "name", 0),
	FIELD(3, fabric_vlan, description, "description", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(fabric_vlan, unknown),
	FIELD_END,
};

const struct field vlan_put_fields[] = {
	FIELD_OBJ(1, vlan_put, vlan, "vlan", 0, fabric_vlan_fields),
	FIELD(2, vlan_put, create, "create", 0),
	FIELD_END,
};

const struct field reservation_fields[] = {
	FIELD(1, reservation, network, "network", 0),
	FIELD(2, reservation, ip, "ip", 0),
	FIELD(3, reservation, reserved, "reserved", 0),
	FIELD_END,
};

struct str vlan_key(struct arena *a, struct str account, int64_t id)
{
	return arena_printf(a, KEY_VLAN "/%.*s/%04lld", STR_ARG(account), (long long)id);
}

int64_t network_vlan(const struct network *n)
{
	return n->first_ip.n ? n->vlan : VLAN_DEFAULT;
}
