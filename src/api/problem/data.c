/* Data with too few copies, or with copies that are too old. */
#include "api/problem/list.h"

#include "api/volume/drbd_volumes.h"
#include "base/map_values.h"
#include "model/account/account.h"
#include "model/backup/backup_schedule.h"
#include "model/project/project.h"
#include "model/service/service.h"
#include "model/volume/migration.h"
#include "model/volume/removed_volume.h"
#include "model/volume/volume_snapshot.h"
#include "model/volume/volume_standby.h"
#include "store/project/failover.h"
#include "store/view_records.h"

#include <sys/param.h>

#define SNAPSHOT_LATE_NS (15 * NS_PER_MINUTE) /* or its interval, if that is longer */
#define STANDBY_LATE_NS  NS_PER_MINUTE        /* likewise, for a volume that fails over */
#define BACKUP_OLD_NS    (36 * NS_PER_HOUR)

static int volume_get(struct problem_search *s, struct str account, struct str name,
                      struct volume *v, struct err *e)
{
	return view_get(s->t, s->a, key_make(s->a, KEY_VOLUME, account, name), volume_fields, v, e);
}

int check_copies(struct problem_search *s, const void *record, struct err *e)
{
	const struct drbd_volume *m = record;
	struct problem p = { .account = m->account, .kind = STR("volume"), .name = m->volume };
	struct drbd_volume_summary copies;
	struct volume v = { 0 };

	if (volume_get(s, m->account, m->volume, &v, e) < 0 ||
	    drbd_volume_summarize(s->t, s->a, &v, &copies, e))
		return -1;
	if (!copies.copies.n || str_is(copies.copies, "in sync"))
		return 0;
	p.wait = str_is(copies.copies, "alone") ? WAIT_USUAL : WAIT_LONG;
	problem_reportf(s, p, "it has only one current copy (%.*s): %s", STR_ARG(copies.copies),
	                copies.error.n ? arena_cstr(s->a, copies.error)
	                               : "it catches up while both of its nodes are up");
	return 0;
}

int check_snapshots(struct problem_search *s, const void *record, struct err *e)
{
	const struct snapshot_plan *plan = record;
	struct problem p = { .account = plan->account,
		             .kind = STR("volume"),
		             .name = plan->volume };
	int64_t late_ns = s->now_ns - plan->due.ns;
	struct snapshot_schedule schedule;
	struct volume_standby standby = { 0 };
	struct volume v = { 0 };
	struct err invalid;

	if (!plan->due.ns)
		return 0;
	if (volume_get(s, plan->account, plan->volume, &v, e) < 0 ||
	    view_get(s->t, s->a, key_make(s->a, KEY_STANDBY, v.account, v.name),
	             volume_standby_fields, &standby, e) < 0)
		return -1;
	if (!v.node.n || snapshot_schedule_effective(&v.options, &schedule, &invalid) ||
	    !schedule.interval_ns)
		return 0;
	if (plan->schedule_error.n)
		problem_reportf(s, p,
		                "its last scheduled snapshot failed: %.*s; try `triton volume "
		                "snapshot %.*s`",
		                STR_ARG(plan->schedule_error), STR_ARG(v.name));
	else if (late_ns >
	         MAX(schedule.interval_ns, standby.snapshot.n ? STANDBY_LATE_NS : SNAPSHOT_LATE_NS))
		problem_reportf(s, p,
		                "its scheduled snapshot is %lld minutes late; see whether its "
		                "node is up with `triton volume list`",
		                (long long)(late_ns / NS_PER_MINUTE));
	else if (standby.error.n)
		problem_reportf(s, p,
		                "its standby cannot unpack the newest snapshot, so a "
		                "failover may fail too: %.*s",
		                STR_ARG(standby.error));
	else if (standby.snapshot.n && standby.wanted - standby.done > 2 &&
	         standby.wanted - standby.done > STANDBY_LATE_NS / schedule.interval_ns)
		problem_reportf(s, p,
		                "its standby is %lld snapshots behind, so a failover takes longer; "
		                "see that node's state in `triton volume list`",
		                (long long)(standby.wanted - standby.done));
	return 0;
}

static const char *keeper_text(const struct node *n)
{
	return node_is_lost(n) ? "If that node returns, it" : "That node";
}

/* The volume has gone on from a snapshot. Its owner has a day to fetch what was written later. */
static struct str lost_writes_text(struct problem_search *s, struct arena *a,
                                   const struct removed_volume *it)
{
	struct str id = str_head(it->id, REMOVED_ID_SHOWN);
	struct node n = { 0 };

	view_get(s->t, a, key_make(a, KEY_NODE, it->node), node_fields, &n, NULL);
	if (it->label.n)
		return arena_printf(a,
		                    "it went on without its latest writes when node %.*s was lost. "
		                    "%s has them for a limited time: get them with `%s`",
		                    STR_ARG(n.name), keeper_text(&n), lost_writes_command(a, it).p);
	return arena_printf(
		a,
		"it went on without the writes since its last snapshot when node %.*s was "
		"lost. %s has them for a limited time: get them with `triton volume undelete "
		"%.*s --to NAME`, or give them up with `triton volume purge %.*s`",
		STR_ARG(n.name), keeper_text(&n), STR_ARG(id), STR_ARG(id));
}

/* A volume, or a project that fails over, has one problem, which names each of its losses. */
int find_lost_writes(struct problem_search *s, struct err *e)
{
	auto_records all =
		view_records(s->t, problem_prefix(s, KEY_REMOVED), removed_volume_fields, e);
	auto_map positions = { 0 }; /* in `found`, from 1 */
	struct problems found = { 0 };
	struct removed_volume it;

	while (RECORDS_NEXT(&all, &it)) {
		struct str key = key_make(&all.a, KEY_VOLUME, it.volume.account, it.volume.name);
		struct volume now = { 0 };
		struct problem *p;

		s->work++;
		if (!it.unsaved || view_get(s->t, &all.a, key, volume_fields, &now, NULL) != 1 ||
		    now.created.ns != it.volume.created.ns)
			continue;
		if (it.label.n) {
			now.name = volume_project(&it.volume);
			key = project_key(&all.a, now.account, now.name);
		}
		if (!found.n || !map_count(&positions, key)) {
			ARENA_APPEND(s->a, &found,
			             (struct problem){
					     .account = arena_str(s->a, now.account),
					     .kind = str_of(it.label.n ? "project" : "volume"),
					     .name = arena_str(s->a, now.name),
					     .wait = it.label.n ? WAIT_FOR_CAUSE : WAIT_NONE });
			map_count_set(&positions, key, found.n);
		}
		p = &found.v[map_count(&positions, key) - 1];
		if (p->text.n < PROBLEM_TEXT_MAX &&
		    !(it.label.n && str_contains(p->text, arena_cstr(&all.a, it.label))))
			p->text = arena_printf(s->a, "%.*s%s%s", STR_ARG(p->text),
			                       p->text.n ? ". Another time, " : "",
			                       lost_writes_text(s, &all.a, &it).p);
	}
	for (size_t i = 0; i < found.n; i++)
		problem_report(s, found.v[i]);
	return all.failed ? -1 : 0;
}

int check_old_copy(struct problem_search *s, const void *record, struct err *e)
{
	const struct removed_volume *it = record;
	struct str id = str_head(it->id, REMOVED_ID_SHOWN);
	struct problem p = { it->volume.account, STR("removed volume"), .name = id,
		             .wait = WAIT_NONE };
	struct migration m = { 0 };
	int found;

	if (!it->unchecked)
		return 0;
	found = view_get(s->t, s->a, key_make(s->a, KEY_MIGRATION, p.account, it->move),
	                 migration_fields, &m, e);
	if (found < 0 || (found && migration_is_pending(&m)))
		return found < 0 ? -1 : 0;
	problem_reportf(s, p,
	                "it is the old copy of %.*s, and stays because the check of that move has "
	                "not passed; if the volume's data is right, run `triton volume purge %.*s`",
	                STR_ARG(it->volume.name), STR_ARG(id));
	return 0;
}

/* NULL if there is no schedule. */
static const struct service *backup_job(struct problem_search *s)
{
	struct services all = { 0 };

	view_list(s->t, s->a, STR(KEY_SERVICE "/" OPERATOR_ACCOUNT "/"), service_fields,
	          sizeof *all.v, &all, NULL);
	for (const struct service *job = all.v; job < all.v + all.n; job++)
		if (str_is(job->spec.name, BACKUP_JOB) && !job->removed)
			return job;
	return NULL;
}

/* A schedule may have a longer interval than a day. */
static bool next_backup_is_awaited(struct problem_search *s)
{
	const struct service *job = backup_job(s);

	return job && !job->run.error.n &&
	       (!job_run_is_open(&job->run) || s->now_ns - job->run.began.ns < BACKUP_OLD_NS);
}

bool problem_is_of_paused_backups(struct problem_search *s, const struct problem *p)
{
	struct backup_status status = { 0 };

	return str_is(p->kind, "service") && str_is(p->account, OPERATOR_ACCOUNT) &&
	       str_is(p->name, BACKUP_JOB) &&
	       view_get(s->t, s->a, STR(KEY_BACKUP), backup_status_fields, &status, NULL) == 1 &&
	       status.inherited;
}

int find_backup_problems(struct problem_search *s, struct err *e)
{
	const struct backup_status *b = &s->dc->backup;
	struct problem p = { .kind = STR("backup") };

	(void)e;
	if (b->restoring.n) {
		p.level = PROBLEM_CRITICAL;
		p.wait = WAIT_LONG;
		problem_reportf(
			s, p,
			"its data is not restored yet: if the restore has been interrupted, repeat "
			"your `triton install --restore` or `triton restore --data` unchanged");
	} else if (b->inherited && backup_job(s)) {
		p.wait = WAIT_LONG;
		problem_reportf(s, p, BACKUP_PAUSED);
	} else if (b->scheduled.damage.n) {
		p.level = PROBLEM_CRITICAL;
		p.wait = WAIT_NONE;
		problem_reportf(s, p,
		                "the scheduled ones cannot be read back, and count as no copy: "
		                "%.*s; " BACKUP_DAMAGE_REMEDY,
		                STR_ARG(b->scheduled.damage));
	} else if (b->error.n) {
		p.wait = WAIT_NONE;
		problem_reportf(s, p,
		                "the last one failed: %.*s; take another with `triton backup "
		                "%s`",
		                STR_ARG(b->error),
		                backup_job(s) ? "schedule --now" : "--data DEST");
	} else if (b->unfinished && backup_hold_ns(b, s->now_ns) == INT64_MAX) {
		problem_reportf(s, p,
		                "the last one was broken off; take another with `triton backup %s`",
		                backup_job(s) ? "schedule --now" : "--data DEST");
	} else if (b->last_good.ns && s->now_ns - b->last_good.ns > BACKUP_OLD_NS &&
	           !next_backup_is_awaited(s)) {
		problem_reportf(s, p,
		                "none has succeeded for %lld hours; see `triton backup schedule`",
		                (long long)((s->now_ns - b->last_good.ns) / NS_PER_HOUR));
	}
	return 0;
}

#define PRUNE_ADVICE                                                                               \
	"; `triton storage prune` restores lost ones from the backup, and gives up the snapshots " \
	"and logs that it lacks"

int find_object_problems(struct problem_search *s, struct err *e)
{
	const struct storage_health *h = &s->dc->storage;
	bool unreadable = h->lost || h->unavailable;
	struct problem p = { .kind = STR("objects"),
		             .level = unreadable ? PROBLEM_CRITICAL : PROBLEM_WARNING,
		             .wait = unreadable ? WAIT_USUAL : WAIT_LONG };

	(void)e;
	if (unreadable || h->degraded)
		problem_reportf(
			s, p,
			"%lld short of copies, %lld unavailable, %lld lost; repair runs by itself, "
			"on nodes that are up and have room (`triton storage check --all`)%s",
			(long long)h->degraded, (long long)h->unavailable, (long long)h->lost,
			h->lost ? PRUNE_ADVICE : "");
	return 0;
}

int find_image_problems(struct problem_search *s, struct err *e)
{
	struct problem p = { .kind = STR("images"), .wait = WAIT_LONG };

	(void)e;
	if (s->dc->images_short_of_copies)
		problem_reportf(s, p,
		                "%lld short of copies; they are copied automatically, which "
		                "needs two active nodes with room",
		                (long long)s->dc->images_short_of_copies);
	return 0;
}
