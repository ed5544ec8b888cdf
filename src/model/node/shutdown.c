#include "model/node/shutdown.h"

const struct field shutdown_progress_fields[] = {
	FIELD(1, shutdown_progress, waiting, "waiting", 0),
	FIELD(2, shutdown_progress, example, "example", 0),
	FIELD(3, shutdown_progress, warnings, "warnings", 0),
	FIELD_END,
};

const struct field volume_handover_fields[] = {
	FIELD(1, volume_handover, move_decided, "move_decided", 0),
	FIELD(2, volume_handover, move, "move", 0),
	FIELD(3, volume_handover, snapshot, "snapshot", 0),
	FIELD(4, volume_handover, snapshot_ended, "snapshot_ended", 0),
	FIELD(5, volume_handover, snapshot_stored, "snapshot_stored", 0),
	FIELD(6, volume_handover, snapshot_taken, "snapshot_taken", 0),
	FIELD_KEEP_UNKNOWN(volume_handover, unknown),
	FIELD_END,
};

struct str node_state_name(const struct node *n)
{
	if (str_is(n->state, "lost"))
		return n->shutdown ? STR("shut down") : STR("lost");
	return n->shutdown ? STR("shutting down") : STR("up");
}

bool node_is_away(const struct node *n)
{
	return n->shutdown || str_is(n->state, "lost");
}
