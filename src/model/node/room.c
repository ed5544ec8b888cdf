#include "model/node/room.h"

static const struct field amounts_fields[] = {
	FIELD(1, amounts, memory,    "memory",    0),
	FIELD(2, amounts, nano_cpus, "nano_cpus", 0),
	FIELD(3, amounts, disk,      "disk",      0),
	FIELD_END
};

const struct field node_room_fields[] = {
	FIELD(1, node_room, node,        "node",       0),
	FIELD_OBJ(2, node_room, has,     "has",        0, amounts_fields),
	FIELD_OBJ(3, node_room, kept,    "kept",       0, amounts_fields),
	FIELD_OBJ(4, node_room, elastic, "elastic",    0, amounts_fields),
	FIELD(5, node_room, containers,  "containers", 0),
	FIELD(6, node_room, drained,     "drained",    0),
	FIELD(7, node_room, lost,        "lost",       0),
	FIELD(8, node_room, lost_since,  "lost_since", FIELD_OMIT_EMPTY),
	FIELD(9, node_room, unreported_ns, "unreported_ns", FIELD_OMIT_EMPTY),
	FIELD(112, node_room, disk_free, "disk_free",  FIELD_OMIT_EMPTY),
	FIELD(75, node_room, memory_used, "memory_used", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(node_room, unknown),
	FIELD_END
};

const struct field disk_report_fields[] = {
	FIELD(1, disk_report, free, "free", 0),
	FIELD(2, disk_report, memory_used, "memory_used", 0),
	FIELD_END
};
