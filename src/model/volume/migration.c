#include "model/volume/migration.h"

#include "base/clock.h"
static const struct field migration_phase_fields[] = {
	FIELD(1, migration_phase, phase, "phase", 0),
	FIELD(2, migration_phase, state, "state", 0),
	FIELD(3, migration_phase, started, "started", 0),
	FIELD(4, migration_phase, finished, "finished", 0),
	FIELD_END,
};

const struct field migration_fields[] = {
	FIELD(1, migration, source, "source", 0),
	FIELD(2, migration, target, "target", 0),
	FIELD(3, migration, id, "id", 0),
	FIELD(4, migration, account, "account", 0),
	FIELD(5, migration, volume, "volume", 0),
	FIELD(6, migration, container, "container", 0),
	FIELD(7, migration, name, "name", 0),
	FIELD(8, migration, source_name, "source_name", 0),
	FIELD(9, migration, target_name, "target_name", 0),
	FIELD(10, migration, volumes, "volumes", 0),
	FIELD(11, migration, containers, "containers", 0),
	FIELD(12, migration, affinities, "affinities", 0),
	FIELD(13, migration, fixed_target, "fixed_target", FIELD_NO_JSON),
	FIELD(14, migration, automatic, "automatic", 0),
	FIELD(15, migration, phase, "phase", 0),
	FIELD(16, migration, state, "state", 0),
	FIELD(17, migration, error, "error", 0),
	FIELD(18, migration, attempt, "attempt", 0),
	FIELD(19, migration, held, "held", 0),
	FIELD(20, migration, switched, "switched", 0),
	FIELD(21, migration, bytes_total, "bytes_total", 0),
	FIELD(22, migration, bytes_done, "bytes_done", 0),
	FIELD(23, migration, bytes_sent, "bytes_sent", 0),
	FIELD(24, migration, bytes_sent_stopped, "bytes_sent_stopped", 0),
	FIELD(25, migration, downtime_ms, "downtime_ms", 0),
	FIELD(26, migration, created, "created", 0),
	FIELD(27, migration, stopped, "stopped", 0),
	FIELD(28, migration, finished, "finished", 0),
	FIELD_LIST(29, migration, history, "history", 0, migration_phase_fields,
	           struct migration_phase),
	FIELD(30, migration, handover, "handover", FIELD_NO_JSON),
	FIELD(31, migration, restarts, "restarts", FIELD_OMIT_EMPTY),
	FIELD(32, migration, paused_users, "paused_users", FIELD_OMIT_EMPTY),
	FIELD(33, migration, waiting, "waiting", FIELD_OMIT_EMPTY),
	FIELD(220, migration, with_project, "with_project", FIELD_NO_JSON),
	FIELD(221, migration, companions, "companions", FIELD_OMIT_EMPTY),
	FIELD(200, migration, if_idle, "if_idle", FIELD_NO_JSON),
	FIELD(210, migration, vacates, "vacates", FIELD_NO_JSON),
	FIELD(211, migration, leaves_volumes, "leaves_volumes", FIELD_NO_JSON),
	FIELD_KEEP_UNKNOWN(migration, unknown),
	FIELD_END,
};

const struct field migration_begin_fields[] = {
	FIELD(1, migration_begin, volume, "volume", 0),
	FIELD(2, migration_begin, container, "container", 0),
	FIELD(3, migration_begin, node, "node", 0),
	FIELD(4, migration_begin, affinities, "affinities", 0),
	FIELD(5, migration_begin, automatic, "automatic", 0),
	FIELD(220, migration_begin, alone, "alone", FIELD_NO_JSON),
	FIELD(200, migration_begin, if_idle, "if_idle", FIELD_NO_JSON),
	FIELD(210, migration_begin, vacates, "vacates", FIELD_NO_JSON),
	FIELD(211, migration_begin, leaves_volumes, "leaves_volumes", FIELD_NO_JSON),
	FIELD_END,
};

const struct field served_mounts_fields[] = {
	FIELD(1, served_mounts, pausable, "pausable", 0),
	FIELD(2, served_mounts, older, "older", 0),
	FIELD_END,
};

struct str served_mount_name(struct arena *a, struct str container, struct str volume)
{
	return arena_printf(a, "%.*s/%.*s", STR_ARG(container), STR_ARG(volume));
}

const struct field migration_step_fields[] = {
	FIELD(1, migration_step, id, "id", 0),
	FIELD(2, migration_step, action, "action", 0),
	FIELD(3, migration_step, error, "error", 0),
	FIELD(4, migration_step, attempt, "attempt", 0),
	FIELD(5, migration_step, bytes_total, "bytes_total", 0),
	FIELD(6, migration_step, bytes_done, "bytes_done", 0),
	FIELD(7, migration_step, bytes_sent, "bytes_sent", 0),
	FIELD_OBJ(8, migration_step, served, "served", 0, served_mounts_fields),
	FIELD(9, migration_step, needs_check, "needs_check", FIELD_OMIT_EMPTY),
	FIELD(10, migration_step, checked, "checked", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field transfer_call_fields[] = {
	FIELD(1, transfer_call, kind, "kind", 0),
	FIELD(2, transfer_call, account, "account", 0),
	FIELD(3, transfer_call, id, "id", 0),
	FIELD(4, transfer_call, version, "version", 0),
	FIELD(5, transfer_call, volume, "volume", 0),
	FIELD(6, transfer_call, reuse, "reuse", 0),
	FIELD_END,
};

bool migration_is_pending(const struct migration *m)
{
	return !m->switched && (str_is(m->state, "running") || str_is(m->state, "paused"));
}

bool migration_has_just_failed(const struct migration *m, bool is_urgent, int64_t now_ns)
{
	int64_t wait_ns = m->stopped.ns && !is_urgent ? NS_PER_HOUR : NS_PER_MINUTE;
	int64_t age_ns = now_ns - m->finished.ns;

	return !m->switched && !migration_is_pending(m) && age_ns >= 0 && age_ns < wait_ns;
}

struct pairs migration_stops(struct arena *a, const struct migration *m)
{
	struct pairs all = { 0 };

	for (size_t i = 0; i < m->containers.n; i++)
		pairs_add(a, &all, m->containers.v[i].key, m->containers.v[i].val);
	for (size_t i = 0; i < m->restarts.n; i++)
		pairs_add(a, &all, m->restarts.v[i].key, m->restarts.v[i].val);
	return all;
}

const struct field volume_home_fields[] = {
	FIELD(1, volume_home, name, "name", 0),
	FIELD(2, volume_home, node, "node", 0),
	FIELD(3, volume_home, state, "state", 0),
	FIELD(4, volume_home, next_snapshot, "next_snapshot", FIELD_OMIT_EMPTY),
	FIELD(5, volume_home, snapshot_error, "snapshot_error", FIELD_OMIT_EMPTY),
	FIELD(6, volume_home, account, "account", 0),
	FIELD(20, volume_home, last_restore, "last_restore", FIELD_OMIT_EMPTY),
	FIELD(25, volume_home, no_content, "no_content", FIELD_OMIT_EMPTY),
	FIELD(26, volume_home, problem, "problem", FIELD_OMIT_EMPTY),
	FIELD(40, volume_home, whole_files, "whole_files", FIELD_OMIT_EMPTY),
	FIELD(81, volume_home, standby, "standby", FIELD_OMIT_EMPTY),
	FIELD(82, volume_home, copies, "copies", FIELD_OMIT_EMPTY),
	FIELD(83, volume_home, copies_error, "copies_error", FIELD_OMIT_EMPTY),
	FIELD(84, volume_home, standby_snapshot, "standby_snapshot", FIELD_OMIT_EMPTY),
	FIELD(85, volume_home, at_risk, "at_risk", FIELD_OMIT_EMPTY),
	FIELD(86, volume_home, newest_copy, "newest_copy", FIELD_OMIT_EMPTY),
	FIELD(87, volume_home, newest_copy_time, "newest_copy_time", FIELD_OMIT_EMPTY),
	FIELD(95, volume_home, stays, "stays", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field evacuation_fields[] = {
	FIELD_LIST(1, evacuation, moves, "moves", 0, migration_fields, struct migration),
	FIELD(2, evacuation, refused, "refused", 0),
	FIELD(104, evacuation, kept, "kept", 0),
	FIELD_END,
};

int64_t migration_percent(const struct migration *m)
{
	if (m->bytes_done < m->bytes_total)
		return (int64_t)(100.0 * (double)m->bytes_done / (double)m->bytes_total);
	return str_is(m->phase, "begin") ? 0 : 100;
}
