#include "model/volume/share.h"

const struct field share_call_fields[] = {
	FIELD(1, share_call, account, "account", 0),
	FIELD(2, share_call, container, "container", 0),
	FIELD(3, share_call, volume, "volume", 0),
	FIELD(4, share_call, created_ns, "created_ns", 0),
	FIELD(5, share_call, mount, "mount", 0),
	FIELD(6, share_call, keys, "keys", 0),
	FIELD(7, share_call, pausable, "pausable", 0),
	FIELD(8, share_call, node, "node", 0),
	FIELD_END,
};

bool volume_driver_known(struct str driver)
{
	return !driver.n || str_is(driver, "local") || str_is(driver, DRIVER_SHARED);
}

struct str volume_type_of(const struct pairs *options)
{
	return pairs_value(options, "type");
}

bool volume_is_nfs(const struct pairs *options)
{
	return str_is(volume_type_of(options), "nfs") || str_is(volume_type_of(options), "nfs4");
}
