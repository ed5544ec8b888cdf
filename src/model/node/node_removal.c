#include "model/node/node_removal.h"

static const struct field volume_fate_fields[] = {
	FIELD(1, volume_fate, account, "account", 0),
	FIELD(2, volume_fate, name, "name", 0),
	FIELD(3, volume_fate, node, "node", FIELD_OMIT_EMPTY),
	FIELD(4, volume_fate, snapshot, "snapshot", FIELD_OMIT_EMPTY),
	FIELD(5, volume_fate, error, "error", FIELD_OMIT_EMPTY),
	FIELD(6, volume_fate, restore, "restore_command", FIELD_OMIT_EMPTY),
	FIELD(7, volume_fate, create, "create_command", FIELD_OMIT_EMPTY),
	FIELD(8, volume_fate, copy, "copy", FIELD_OMIT_EMPTY),
	FIELD(9, volume_fate, copy_time, "copy_time", FIELD_OMIT_EMPTY),
	FIELD(10, volume_fate, age, "age", FIELD_OMIT_EMPTY),
	FIELD(11, volume_fate, warning, "warning", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field lost_writes_fate_fields[] = {
	FIELD(1, lost_writes_fate, account, "account", 0),
	FIELD(2, lost_writes_fate, project, "project", FIELD_OMIT_EMPTY),
	FIELD(3, lost_writes_fate, label, "label", FIELD_OMIT_EMPTY),
	FIELD(4, lost_writes_fate, volumes, "volumes", 0),
	FIELD_END,
};

struct str lost_writes_describe(struct arena *a, const struct lost_writes_fate *f)
{
	if (!f->label.n)
		return arena_printf(a, "the writes that volume %.*s/%.*s has lost in its failover",
		                    STR_ARG(f->account), STR_ARG(strs_join(a, &f->volumes, ' ')));
	return arena_printf(
		a, "the writes that project %.*s/%.*s has lost in its failover (%.*s@%.*s)",
		STR_ARG(f->account), STR_ARG(f->project), STR_ARG(f->project), STR_ARG(f->label));
}

const struct field node_removed_fields[] = {
	FIELD(1, node_removed, votes, "votes", 0),
	FIELD_LIST(2, node_removed, saved, "saved_volumes", FIELD_OMIT_EMPTY, volume_fate_fields,
	           struct volume_fate),
	FIELD_LIST(3, node_removed, deleted, "deleted_volumes", FIELD_OMIT_EMPTY,
	           volume_fate_fields, struct volume_fate),
	FIELD(4, node_removed, removed_volumes, "removed_volumes", FIELD_OMIT_EMPTY),
	FIELD(5, node_removed, progress, "progress", FIELD_OMIT_EMPTY),
	FIELD(6, node_removed, error, "error", FIELD_OMIT_EMPTY),
	FIELD(7, node_removed, deleted_containers, "deleted_containers", FIELD_OMIT_EMPTY),
	FIELD(8, node_removed, refusal, "refusal", FIELD_OMIT_EMPTY),
	FIELD(9, node_removed, only_for_objects, "refused_only_for_objects", FIELD_OMIT_EMPTY),
	FIELD(10, node_removed, kept_writes, "kept_writes", FIELD_OMIT_EMPTY),
	FIELD(11, node_removed, lost_images, "lost_images", FIELD_OMIT_EMPTY),
	FIELD(12, node_removed, no_room, "no_room", FIELD_OMIT_EMPTY),
	FIELD_LIST(13, node_removed, lost_writes, "lost_writes", FIELD_OMIT_EMPTY,
	           lost_writes_fate_fields, struct lost_writes_fate),
	FIELD_END,
};
