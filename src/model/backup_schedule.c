#include "model/backup_schedule.h"

const struct field backup_access_fields[] = {
	FIELD(0, backup_access, key, "key", 0),
	FIELD(0, backup_access, ca, "ca", 0),
	FIELD(0, backup_access, env, "env", 0),
	FIELD_END,
};

const struct field backup_schedule_fields[] = {
	FIELD(0, backup_schedule, enabled, "enabled", 0),
	FIELD(0, backup_schedule, paused, "paused", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, dest, "dest", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, every, "every", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, keep, "keep", FIELD_OMIT_EMPTY),
	FIELD_OBJ(0, backup_schedule, access, "access", FIELD_OMIT_EMPTY, backup_access_fields),
	FIELD(0, backup_schedule, nodes, "nodes", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, job.state, "state", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, job.last_run, "last_run", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, job.next_run, "next_run", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, last_good, "last_good", FIELD_OMIT_EMPTY),
	FIELD(0, backup_schedule, error, "error", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field images_restored_fields[] = {
	FIELD(1, images_restored, lost, "lost", 0),
	FIELD(2, images_restored, restored, "restored", 0),
	FIELD_END,
};
