#include "model/node/disks.h"

static const struct field raid_member_fields[] = {
	FIELD(1, raid_member, disk, "disk", 0),
	FIELD(2, raid_member, state, "state", 0),
	FIELD_END,
};

const struct field disk_health_fields[] = {
	FIELD(1, disk_health, raid, "raid", 0),
	FIELD(2, disk_health, wanted, "wanted", 0),
	FIELD(3, disk_health, active, "active", 0),
	FIELD(4, disk_health, percent, "percent", 0),
	FIELD_LIST(5, disk_health, members, "members", 0, raid_member_fields, struct raid_member),
	FIELD(6, disk_health, errors, "errors", 0),
	FIELD_END,
};

const struct field machine_disk_fields[] = {
	FIELD(1, machine_disk, id, "id", 0),       FIELD(2, machine_disk, name, "name", 0),
	FIELD(3, machine_disk, model, "model", 0), FIELD(4, machine_disk, bytes, "bytes", 0),
	FIELD(5, machine_disk, use, "use", 0),     FIELD_END,
};
