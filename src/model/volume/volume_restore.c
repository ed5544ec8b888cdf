#include "model/volume/volume_restore.h"

#include <sys/param.h>

const struct field volume_restore_fields[] = {
	FIELD(1, volume_restore, id, "id", 0),
	FIELD(2, volume_restore, account, "account", 0),
	FIELD(3, volume_restore, volume, "volume", 0),
	FIELD(4, volume_restore, source, "source", 0),
	FIELD(5, volume_restore, target, "target", 0),
	FIELD(6, volume_restore, source_name, "source_name", 0),
	FIELD(7, volume_restore, target_name, "target_name", 0),
	FIELD(8, volume_restore, snapshot, "snapshot", 0),
	FIELD(9, volume_restore, taken, "taken", 0),
	FIELD(10, volume_restore, failover, "failover", 0),
	FIELD(11, volume_restore, source_lost, "source_lost", 0),
	FIELD(12, volume_restore, switched, "switched", 0),
	FIELD(13, volume_restore, installed, "installed", 0),
	FIELD(14, volume_restore, state, "state", 0),
	FIELD(15, volume_restore, error, "error", 0),
	FIELD(16, volume_restore, containers, "containers", 0),
	FIELD(17, volume_restore, restarted, "restarted", 0),
	FIELD(18, volume_restore, notes, "notes", 0),
	FIELD(19, volume_restore, kept, "kept", FIELD_NO_JSON),
	FIELD(20, volume_restore, origin, "origin", FIELD_NO_JSON),
	FIELD(21, volume_restore, origin_installed, "origin_installed", FIELD_NO_JSON),
	FIELD(22, volume_restore, disk, "disk", FIELD_NO_JSON),
	FIELD(23, volume_restore, bytes_total, "bytes_total", 0),
	FIELD(24, volume_restore, bytes_done, "bytes_done", 0),
	FIELD(25, volume_restore, created, "created", 0),
	FIELD(26, volume_restore, finished, "finished", 0),
	FIELD(27, volume_restore, staging, "staging", FIELD_NO_JSON),
	FIELD(108, volume_restore, removed, "removed", FIELD_OMIT_EMPTY),
	FIELD(109, volume_restore, recorded, "recorded", FIELD_OMIT_EMPTY),
	FIELD(110, volume_restore, from_backup, "from_backup", FIELD_OMIT_EMPTY),
	FIELD(111, volume_restore, backup, "backup", FIELD_OMIT_EMPTY),
	FIELD(112, volume_restore, had_from, "had_from", FIELD_NO_JSON),
	FIELD(113, volume_restore, had_until, "had_until", FIELD_NO_JSON),
	FIELD(114, volume_restore, had_origin.snapshot, "had_origin", FIELD_NO_JSON),
	FIELD(115, volume_restore, had_origin.installed, "had_origin_installed", FIELD_NO_JSON),
	FIELD(130, volume_restore, from_tree, "from_tree", FIELD_OMIT_EMPTY),
	FIELD(131, volume_restore, folder, "folder", FIELD_NO_JSON),
	FIELD(140, volume_restore, project, "project", FIELD_OMIT_EMPTY),
	FIELD(141, volume_restore, holder, "holder", FIELD_NO_JSON),
	FIELD(142, volume_restore, staged, "staged", FIELD_OMIT_EMPTY),
	FIELD(160, volume_restore, actor, "actor", FIELD_NO_JSON),
	FIELD(161, volume_restore, interrupted, "interrupted", FIELD_NO_JSON),
	FIELD(162, volume_restore, switch_time, "switch_time", FIELD_NO_JSON),
	FIELD(170, volume_restore, set, "set", FIELD_NO_JSON),
	FIELD(171, volume_restore, untouched, "untouched", FIELD_NO_JSON),
	FIELD(172, volume_restore, with, "with", FIELD_OMIT_EMPTY),
	FIELD(173, volume_restore, first_order, "first_order", FIELD_NO_JSON),
	FIELD(0, volume_restore, unkept, "old_files_not_kept", FIELD_OMIT_EMPTY),
	FIELD_KEEP_UNKNOWN(volume_restore, unknown),
	FIELD_END,
};

const struct field undeleted_fields[] = {
	FIELD_LIST(1, undeleted, restores, "restores", 0, volume_restore_fields,
	           struct volume_restore),
	FIELD_END,
};

const struct field restore_step_fields[] = {
	FIELD(1, restore_step, volume, "volume", 0),
	FIELD(2, restore_step, id, "id", 0),
	FIELD(3, restore_step, action, "action", 0),
	FIELD(4, restore_step, error, "error", 0),
	FIELD(5, restore_step, snapshot, "snapshot", 0),
	FIELD(6, restore_step, taken, "taken", 0),
	FIELD(7, restore_step, bytes_total, "bytes_total", 0),
	FIELD(8, restore_step, bytes_done, "bytes_done", 0),
	FIELD_END,
};

struct str restore_source_text(const struct volume_restore *r)
{
	if (r->removed.n)
		return STR("the files that were kept there");
	return r->from_backup ? STR("the backup") : r->snapshot;
}

bool restore_is_running(const struct volume_restore *r)
{
	return str_is(r->state, "running");
}

bool restore_switch_settles(const struct volume_restore *r)
{
	return !r->from_tree && !r->removed.n && (!r->source_lost || r->project.n || r->set.n);
}

void restore_settle_origin(struct volume_restore *r)
{
	if (!r->switch_time.ns || r->installed || !restore_switch_settles(r))
		return;
	r->origin = r->snapshot;
	r->origin_installed = r->switch_time;
	r->had_from.ns = r->had_until.ns = 0;
	r->had_origin = (struct files_origin){ 0 };
}

int64_t restore_first_order(const struct volume_restore *last)
{
	return MAX(last->origin_installed.ns, last->first_order);
}

bool restore_claims(const struct volume_restore *r, struct str removed)
{
	return str_eq(r->removed, removed) && !r->installed &&
	       (restore_is_running(r) || r->switched);
}

bool restore_has_discarded(const struct volume_restore *before, const struct volume_restore *now)
{
	return (now->switched && !now->installed) ||
	       now->origin_installed.ns != before->origin_installed.ns;
}
