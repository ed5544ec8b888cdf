#include "model/object/storage_report.h"

static const struct field storage_node_fields[] = {
	FIELD(1, storage_node, id, "id", 0),
	FIELD(2, storage_node, name, "name", 0),
	FIELD(3, storage_node, state, "state", 0),
	FIELD(4, storage_node, copies, "copies", 0),
	FIELD(5, storage_node, bytes, "bytes", 0),
	FIELD(6, storage_node, free, "free", 0),
	FIELD(7, storage_node, only_copies, "only_copies", 0),
	FIELD(8, storage_node, scrubbing, "scrubbing", 0),
	FIELD(160, storage_node, unchecked, "unchecked", 0),
	FIELD(222, storage_node, versioned, "versioned", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field storage_report_fields[] = {
	FIELD_OBJ(1, storage_report, health, "health", 0, storage_health_fields),
	FIELD_OBJ(2, storage_report, settings, "settings", 0, storage_fields),
	FIELD_LIST(3, storage_report, nodes, "nodes", 0, storage_node_fields, struct storage_node),
	FIELD_LIST(210, storage_report, buckets, "buckets", 0, storage_node_fields,
	           struct storage_node),
	FIELD_END,
};

const struct field storage_problem_fields[] = {
	FIELD(1, storage_problem, path, "path", 0),
	FIELD(2, storage_problem, state, "state", 0),
	FIELD_END,
};
