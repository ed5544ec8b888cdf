#include "model/backup.h"

static const struct field run_fields[] = {
	FIELD(1, backup_run, name, "name", 0),
	FIELD(2, backup_run, started, "started", 0),
	FIELD(3, backup_run, expires, "expires", 0),
	FIELD_END,
};

const struct field backup_status_fields[] = {
	FIELD(1, backup_status, last_good, "last_good", FIELD_OMIT_EMPTY),
	FIELD(2, backup_status, error, "error", FIELD_OMIT_EMPTY),
	FIELD_LIST(3, backup_status, runs, "runs", 0, run_fields, struct backup_run),
	FIELD(4, backup_status, unfinished, "unfinished", 0),
	FIELD(5, backup_status, restoring, "restoring", FIELD_OMIT_EMPTY),
	FIELD(6, backup_status, inherited, "inherited", FIELD_OMIT_EMPTY),
	FIELD(7, backup_status, lost.images, "lost_images", FIELD_OMIT_EMPTY),
	FIELD(8, backup_status, lost.objects, "lost_objects", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(backup_status, unknown),
	FIELD_END,
};

const struct field backup_step_fields[] = {
	FIELD(1, backup_step, action, "action", 0),
	FIELD(2, backup_step, name, "name", 0),
	FIELD(3, backup_step, error, "error", 0),
	FIELD(4, backup_step, lost.images, "lost_images", FIELD_OMIT_EMPTY),
	FIELD(5, backup_step, lost.objects, "lost_objects", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field load_answer_fields[] = {
	FIELD(0, load_answer, error, "error", FIELD_OMIT_EMPTY),
	FIELD(0, load_answer, kept, "kept", 0),
	FIELD_END,
};

int64_t backup_hold_ns(const struct backup_status *s, int64_t now_ns)
{
	int64_t hold_ns = INT64_MAX;

	for (size_t i = 0; i < s->runs.n; i++)
		if (s->runs.v[i].expires.ns > now_ns && s->runs.v[i].started.ns < hold_ns)
			hold_ns = s->runs.v[i].started.ns;
	return hold_ns;
}
