#include "model/service/service_progress.h"

const struct field service_progress_fields[] = {
	FIELD(0, service_progress, name, "name", 0),
	FIELD(0, service_progress, stack, "stack", FIELD_OMIT_EMPTY),
	FIELD(0, service_progress, state, "state", 0),
	FIELD(0, service_progress, message, "message", FIELD_OMIT_EMPTY),
	FIELD(0, service_progress, settled, "settled", 0),
	FIELD(0, service_progress, failed, "failed", 0),
	FIELD(0, service_progress, held, "held", FIELD_OMIT_EMPTY),
	FIELD(0, service_progress, finished, "finished", FIELD_OMIT_EMPTY),
	FIELD(0, service_progress, due_for, "due_for", FIELD_OMIT_EMPTY),
	FIELD(0, service_progress, schedule, "schedule", FIELD_OMIT_EMPTY),
	FIELD(0, service_progress, zone, "zone", FIELD_OMIT_EMPTY),
	FIELD(0, service_progress, last_run, "last_run", FIELD_OMIT_EMPTY),
	FIELD(0, service_progress, next_run, "next_run", FIELD_OMIT_EMPTY),
	FIELD(0, service_progress, compose, "compose", FIELD_OMIT_EMPTY),
	FIELD(0, service_progress, stopping, "stopping", FIELD_OMIT_EMPTY),
	FIELD(0, service_progress, taken_ports, "taken_ports", FIELD_OMIT_EMPTY),
	FIELD_END,
};
