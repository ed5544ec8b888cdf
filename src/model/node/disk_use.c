#include "model/node/disk_use.h"

const struct field disk_use_fields[] = {
	FIELD(0, disk_use, kind, "kind", 0),
	FIELD(0, disk_use, account, "account", 0),
	FIELD(0, disk_use, name, "name", 0),
	FIELD(0, disk_use, bytes, "bytes", 0),
	FIELD_END,
};
