#include "deploy/state.h"

#include "codec/json.h"

static const struct field change_fields[] = {
	FIELD(0, deploy_change, has_begun, "has_begun", 0),
	FIELD(0, deploy_change, has_switched, "has_switched", 0),
	FIELD_END,
};

const struct field deploy_state_fields[] = {
	FIELD(0, deploy_state, supported, "supported", 0),
	FIELD(0, deploy_state, has_tree, "has_tree", 0),
	FIELD(0, deploy_state, has_users, "has_users", 0),
	FIELD(0, deploy_state, has_operations, "has_operations", 0),
	FIELD(0, deploy_state, locked, "locked", 0),
	FIELD(0, deploy_state, operation, "operation", FIELD_OMIT_EMPTY),
	FIELD(0, deploy_state, lost_volumes, "lost_volumes", FIELD_OMIT_EMPTY),
	FIELD_OBJ(0, deploy_state, record, "record", 0, project_record_fields),
	FIELD_OBJ(0, deploy_state, change, "change", 0, change_fields),
	FIELD(0, deploy_state, folder_obstacle, "folder_obstacle", FIELD_OMIT_EMPTY),
	FIELD_END,
};

/* operation_json() writes one flat object, with names in place of the stored numbers. */
struct shown {
	struct operation op;
	struct str kind, phase;
};
static const struct field shown_fields[] = {
	FIELD(0, shown, kind, "kind", 0),
	FIELD(0, shown, phase, "phase", 0),
	FIELD(0, shown, op.number, "number", 0),
	FIELD(0, shown, op.target, "target", 0),
	FIELD(0, shown, op.fingerprint, "fingerprint", 0),
	FIELD(0, shown, op.author.login, "author", 0),
	FIELD(0, shown, op.ended, "ended", 0),
	FIELD(0, shown, op.cancelled_by, "cancelled_by", 0),
	FIELD(0, shown, op.watched, "watched", 0),
	FIELD(0, shown, op.dismissed, "dismissed", 0),
	FIELD(0, shown, op.progress.has_begun, "has_begun", 0),
	FIELD_END,
};

int deploy_state_operation(struct arena *a, const struct deploy_state *s, struct operation *out,
                           struct err *e)
{
	struct shown it = { 0 };

	if (s->operation.json.n && json_decode(a, s->operation.json, shown_fields, &it, e))
		return -1;
	*out = it.op;
	out->kind = operation_kind_named(it.kind);
	for (int64_t phase = 1; phase < OPERATION_PHASES; phase++)
		if (str_is(it.phase, operation_phase_name(phase)))
			out->progress.phase = phase;
	return 0;
}
