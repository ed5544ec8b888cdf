#include "model/barrier.h"

const struct field busy_call_fields[] = {
	FIELD(1, busy_call, account, "account", 0),
	FIELD(2, busy_call, revision, "revision", 0),
	FIELD(3, busy_call, leads, "leads", 0),
	FIELD(4, busy_call, waited_ms, "waited_ms", 0),
	FIELD_END,
};

const struct field node_busy_fields[] = {
	FIELD(1, node_busy, behind, "behind", 0),
	FIELD(2, node_busy, exits, "exits", 0),
	FIELD(3, node_busy, networks, "networks", 0),
	FIELD(4, node_busy, scheduling, "scheduling", 0),
	FIELD(5, node_busy, copying, "copying", 0),
	FIELD_END,
};

const struct field busy_thing_fields[] = {
	FIELD(1, problem, account, "account", 0),
	FIELD(2, problem, kind, "kind", 0),
	FIELD(3, problem, name, "name", 0),
	FIELD(4, problem, text, "text", 0),
	FIELD_END,
};

const struct field barrier_fields[] = {
	FIELD(1, barrier, revision, "revision", 0),
	FIELD_LIST(2, barrier, busy, "busy", 0, busy_thing_fields, struct problem),
	FIELD_END,
};
