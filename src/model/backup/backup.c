#include "model/backup/backup.h"

#include "model/backup/backup_gaps.h"

static const struct field run_fields[] = {
	FIELD(1, backup_run, name, "name", 0),
	FIELD(2, backup_run, started, "started", 0),
	FIELD(3, backup_run, expires, "expires", 0),
	FIELD(4, backup_run, by_job, "by_job", FIELD_OMIT_EMPTY),
	FIELD_END,
};

const struct field backup_gap_fields[] = {
	FIELD(1, backup_gap, account, "account", FIELD_REQUIRED),
	FIELD(2, backup_gap, group, "group", FIELD_OMIT_EMPTY),
	FIELD(3, backup_gap, whole.name, "backup", FIELD_OMIT_EMPTY),
	FIELD(4, backup_gap, whole.started, "started", FIELD_OMIT_EMPTY),
	FIELD(5, backup_gap, whole.stored, "stored", FIELD_OMIT_EMPTY),
	FIELD(6, backup_gap, clean.name, "clean", FIELD_OMIT_EMPTY),
	FIELD(7, backup_gap, clean.started, "clean_started", FIELD_OMIT_EMPTY),
	FIELD(8, backup_gap, clean.stored, "clean_stored", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field part_fields[] = {
	FIELD(1, backup_part, read, "read", 0),
	FIELD_END,
};

static const struct field former_fields[] = {
	FIELD(1, former_backups, dest, "dest", FIELD_OMIT_EMPTY),
	FIELD(2, former_backups, endpoint, "endpoint", FIELD_OMIT_EMPTY),
	FIELD(3, former_backups, secret, "secret_id", FIELD_OMIT_EMPTY),
	FIELD(4, former_backups, good.name, "name", FIELD_OMIT_EMPTY),
	FIELD(5, former_backups, good.started, "started", FIELD_OMIT_EMPTY),
	FIELD(6, former_backups, good.stored, "stored", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field scheduled_fields[] = {
	FIELD(1, scheduled_backups, recorded, "recorded", FIELD_OMIT_EMPTY),
	FIELD(2, scheduled_backups, place.repository, "repository", FIELD_OMIT_EMPTY),
	FIELD(3, scheduled_backups, place.endpoint, "endpoint", FIELD_OMIT_EMPTY),
	FIELD(4, scheduled_backups, place.credentials, "credentials", FIELD_NO_JSON),
	FIELD(5, scheduled_backups, place.versioned, "versioned", FIELD_OMIT_EMPTY),
	FIELD(6, scheduled_backups, good.name, "name", FIELD_OMIT_EMPTY),
	FIELD(7, scheduled_backups, good.started, "started", FIELD_OMIT_EMPTY),
	FIELD(8, scheduled_backups, pending.name, "pending", FIELD_OMIT_EMPTY),
	FIELD(9, scheduled_backups, pending.started, "pending_started", FIELD_OMIT_EMPTY),
	FIELD(30, scheduled_backups, good.stored, "stored", FIELD_OMIT_EMPTY),
	FIELD(31, scheduled_backups, pending.stored, "pending_stored", FIELD_NO_JSON),
	FIELD(10, scheduled_backups, pending_lost.images, "lost_images", FIELD_NO_JSON),
	FIELD(11, scheduled_backups, pending_lost.objects, "lost_objects", FIELD_NO_JSON),
	FIELD(12, scheduled_backups, checked, "checked", FIELD_OMIT_EMPTY),
	FIELD(13, scheduled_backups, verified, "verified", FIELD_OMIT_EMPTY),
	FIELD(14, scheduled_backups, damage, "damage", FIELD_OMIT_EMPTY),
	FIELD_LIST(15, scheduled_backups, parts, "parts", FIELD_OMIT_EMPTY, part_fields,
	           struct backup_part),
	FIELD_OBJ(16, scheduled_backups, former, "former", FIELD_OMIT_EMPTY, former_fields),
	FIELD(32, scheduled_backups, partial.name, "partial", FIELD_OMIT_EMPTY),
	FIELD(33, scheduled_backups, partial.started, "partial_started", FIELD_OMIT_EMPTY),
	FIELD(34, scheduled_backups, partial.stored, "partial_stored", FIELD_OMIT_EMPTY),
	FIELD_LIST(35, scheduled_backups, gaps, "gaps", FIELD_OMIT_EMPTY, backup_gap_fields,
	           struct backup_gap),
	FIELD_LIST(36, scheduled_backups, pending_gaps, "pending_gaps", FIELD_NO_JSON,
	           backup_gap_fields, struct backup_gap),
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
	FIELD_OBJ(9, backup_status, scheduled, "scheduled", FIELD_OMIT_EMPTY, scheduled_fields),
	FIELD_KEEP_UNKNOWN(backup_status, unknown),
	FIELD_END,
};

const struct field backup_step_fields[] = {
	FIELD(1, backup_step, action, "action", 0),
	FIELD(2, backup_step, name, "name", 0),
	FIELD(3, backup_step, error, "error", 0),
	FIELD(4, backup_step, lost.images, "lost_images", FIELD_OMIT_EMPTY),
	FIELD(5, backup_step, lost.objects, "lost_objects", FIELD_OMIT_EMPTY),
	FIELD(6, backup_step, place.repository, "repository", FIELD_OMIT_EMPTY),
	FIELD(7, backup_step, place.endpoint, "endpoint", FIELD_NO_JSON),
	FIELD(8, backup_step, place.credentials, "credentials", FIELD_NO_JSON),
	FIELD(9, backup_step, place.versioned, "versioned", FIELD_NO_JSON),
	FIELD(10, backup_step, by_job, "by_job", FIELD_OMIT_EMPTY),
	FIELD(11, backup_step, parts, "parts", FIELD_OMIT_EMPTY),
	FIELD_OBJ(12, backup_step, former, "former", FIELD_NO_JSON, former_fields),
	FIELD_LIST(13, backup_step, gaps, "gaps", FIELD_OMIT_EMPTY, backup_gap_fields,
	           struct backup_gap),
	FIELD_END,
};

const struct field load_answer_fields[] = {
	FIELD(0, load_answer, error, "error", FIELD_OMIT_EMPTY),
	FIELD(0, load_answer, kept, "kept", 0),
	FIELD_END,
};

struct backup_run backup_scheduled_good(const struct backup_status *s)
{
	return s->scheduled.recorded ? s->scheduled.good
	                             : (struct backup_run){ .started = s->last_good };
}

struct backup_run backup_restorable(const struct backup_status *s, struct str account,
                                    struct str group)
{
	if (s->scheduled.former.secret.n)
		return s->scheduled.former.good;
	return s->scheduled.damage.n ? (struct backup_run){ 0 }
	                             : backup_last_whole(s, account, group);
}

struct str backup_last_scheduled(const struct backup_status *s)
{
	return s->scheduled.former.secret.n  ? s->scheduled.former.good.name
	       : s->scheduled.partial.name.n ? s->scheduled.partial.name
	                                     : s->scheduled.good.name;
}

struct str backup_former_place(struct arena *a, const struct backup_status *s)
{
	const struct former_backups *former = &s->scheduled.former;

	return arena_printf(a, "%.*s%s%.*s", STR_ARG(former->dest),
	                    former->endpoint.n ? " at " : "", STR_ARG(former->endpoint));
}

int64_t backup_hold_ns(const struct backup_status *s, int64_t now_ns)
{
	int64_t hold_ns = INT64_MAX;

	for (size_t i = 0; i < s->runs.n; i++)
		if (s->runs.v[i].expires.ns > now_ns && s->runs.v[i].started.ns < hold_ns)
			hold_ns = s->runs.v[i].started.ns;
	return hold_ns;
}
