#include "model/network/address_use.h"

const struct field address_use_fields[] = {
	FIELD(1, address_use, ip, "address", 0),
	FIELD(2, address_use, ip6, "address6", FIELD_OMIT_EMPTY),
	FIELD(3, address_use, account, "account", 0),
	FIELD(4, address_use, account_id, "account_id", 0),
	FIELD(5, address_use, kind, "kind", 0),
	FIELD(6, address_use, name, "name", 0),
	FIELD(7, address_use, id, "id", FIELD_OMIT_EMPTY),
	FIELD(8, address_use, since, "since", 0),
	FIELD(9, address_use, until, "until", FIELD_OMIT_EMPTY),
	FIELD(10, address_use, node, "node", FIELD_OMIT_EMPTY),
	FIELD_END,
};
