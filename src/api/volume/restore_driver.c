/* Carries out the restores whose target is this node, or a worker whose deputy it is. After an
 * interruption it unpacks the snapshot again; every step can be repeated. */
#include "api/volume/restores.h"

#include "api/background.h"
#include "api/container/sizes.h"
#include "api/project/tree.h"
#include "api/volume/volume_archive.h"
#include "api/volume/volume_snapshots.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/rand.h"
#include "codec/rec.h"
#include "model/project/project.h"
#include "model/volume/binds.h"
#include "store/view_records.h"

#include <errno.h>

#define ATTEMPTS_MAX   6
#define RETRY_FIRST_MS 500 /* doubles */
#define POLL_MS        20
#define SWITCH_POLL_MS 200
#define START_MS       60000

struct driver {
	struct transfer transfer; /* first: see report() */
	struct req *r;
	struct arena record; /* of `restore` */
	struct volume_restore restore;
};

/* With an arena of its own: there is one for each second of a copy. */
static int step(struct driver *d, const char *action, const char *error, struct err *e)
{
	const struct restore_step q = {
		.volume = d->restore.volume,
		.id = d->restore.id,
		.action = str_of(action),
		.error = str_of(error),
		.snapshot = d->restore.snapshot,
		.taken = d->restore.taken,
		.bytes_total = d->transfer.status.progress.total,
		.bytes_done = d->transfer.status.progress.done,
	};
	struct req own = { .listener = d->r->listener, .principal = d->r->principal };
	struct volume_restore now = { 0 };
	int rc = api_command(&own, CMD_RESTORE_STEP, restore_step_fields, &q, volume_restore_fields,
	                     &now, e);

	if (rc == 0 && !str_is(q.action, "progress"))
		rec_copy(&d->record, volume_restore_fields, &d->restore, &now);
	arena_release(&own.arena);
	return rc;
}

/* An election need not end the copy. */
static int report(struct transfer *t, struct err *e)
{
	return step((struct driver *)t, "progress", NULL, e) && e->code != EAGAIN ? -1 : 0;
}

static int choose_snapshot(struct driver *d, struct err *e)
{
	struct volume_restore *it = &d->restore;
	struct volume_snapshot s;

	if (api_restore_newest(d->r, it->volume, &s, e))
		return -1;
	it->snapshot = arena_printf(&d->record, "%.*s@%.*s", STR_ARG(s.volume), STR_ARG(s.name));
	it->taken = s.began;
	return 0;
}

static int unpack(struct driver *d, struct err *e)
{
	const struct volume_restore *it = &d->restore;
	struct volume_snapshot s;
	struct object archive;

	d->transfer =
		transfer_of(d->r, (struct transfer_call){ TRANSFER_REPLACE, it->account,
	                                                  rand_hex(&d->record, 32), it->created.ns,
	                                                  it->volume, false });
	if (it->staging.n) {
		d->transfer.call.id = it->staging;
		d->transfer.call.reuse = true;
	}
	d->transfer.tick = report;
	if (it->removed.n) /* the target has the files */
		return 0;
	if (it->from_tree) {
		d->transfer.source = it->target;
		return transfer_open(&d->transfer, it->target, e)
		               ?: transfer_converge(&d->transfer, &(int64_t){ 0 }, e);
	}
	if (it->from_backup && api_volume_snapshot_find(d->r, it->snapshot, &s, e) &&
	    backup_fetch(d->r, &d->restore, e))
		return -1;
	if ((!it->snapshot.n && choose_snapshot(d, e)) ||
	    api_volume_snapshot_find(d->r, it->snapshot, &s, e) || snapshot_check_trusted(&s, e) ||
	    object_stat(OBJECTS_OF(d->r), s.path, &archive, e))
		return -1;
	return volume_archive_unpack(&d->transfer, it->target, &archive, e);
}

static bool is_of_project(const struct volume_restore *it)
{
	return it->project.n || it->set.n;
}

static int switch_over(struct driver *d, struct err *e)
{
	if (is_of_project(&d->restore) && step(d, "stage", NULL, e))
		return -1;
	while (step(d, "switch", NULL, e)) {
		if (e->code != ETIME)
			return -1;
		clock_sleep_ms(SWITCH_POLL_MS);
	}
	return 0;
}

/* EAGAIN: the node has not heard of the switch yet. */
static int await_stops_on(struct driver *d, struct str node, struct err *e)
{
	for (;; clock_sleep_ms(POLL_MS)) {
		arena_release(&d->r->arena);
		if (api_node_is_lost(d->r, node) ||
		    api_on(d->r, node, OP_TRANSFER_STOPPED, transfer_call_fields, &d->transfer.call,
		           NULL, NULL, NULL, 0, NULL, NULL, NODE_TIMEOUT_MS, e) == 0)
			return 0;
		if ((e->code != EINPROGRESS && e->code != EAGAIN) || transfer_tick(&d->transfer, e))
			return -1;
	}
}

/* The target last: it serves the volume to the others until they have stopped. */
static int await_stops(struct driver *d, struct err *e)
{
	const struct pairs *held = &d->restore.containers;

	for (size_t i = 0; i < held->n; i++)
		if (!str_eq(held->v[i].val, d->restore.target) &&
		    await_stops_on(d, held->v[i].val, e))
			return -1;
	return await_stops_on(d, d->restore.target, e);
}

static int finish(struct driver *d, struct err *e)
{
	const struct volume_restore *it = &d->restore;
	int64_t until_ms = clock_mono_ms() + START_MS;
	struct err why;
	int rc = 0;

	if (it->from_tree &&
	    tree_remove_project(d->r, volume_name_project(it->volume), it->folder, &why))
		log_failed("the tree keeps an unused copy of a project's files", &why,
		           L("volume", it->volume));
	for (size_t i = 0; !rc && i < it->containers.n; i++)
		if (!api_node_is_lost(d->r, it->containers.v[i].val))
			rc = transfer_await_start(d->r, it->containers.v[i].key, "was stopped",
			                          until_ms, &why);
	log_info("a volume was restored", L("account", it->account), L("volume", it->volume),
	         L("snapshot", it->snapshot), L("from", it->source_name));
	return step(d, "end", rc ? why.msg : NULL, e);
}

static int attempt(struct driver *d, struct err *e)
{
	int rc = !d->restore.installed &&
	         (unpack(d, e) || switch_over(d, e) || await_stops(d, e) ||
	          (d->restore.from_tree && transfer_pass(&d->transfer, COPY_ORDER_LAST, e)) ||
	          transfer_install(&d->transfer, d->restore.target, e) ||
	          step(d, "release", NULL, e));

	transfer_close(&d->transfer);
	return rc ? -1 : finish(d, e);
}

static void discard_fetched(struct driver *d)
{
	struct volume_snapshot s;
	struct err e;

	if (d->restore.from_backup &&
	    api_volume_snapshot_find(d->r, d->restore.snapshot, &s, &e) == 0 &&
	    api_volume_snapshot_remove(d->r, &s, &e))
		log_failed("a snapshot from the backup cannot be removed", &e, L("path", s.path));
}

static bool is_ours(struct req *r, struct str node)
{
	auto_view t = { 0 };
	struct err e;

	return api_view(r, &t, &e) == 0 && background_node_is_ours(api_of(r), &t, node);
}

static void drive(struct req *r, struct str volume)
{
	struct driver d = { .r = r, .transfer = transfer_of(r, (struct transfer_call){ 0 }) };
	struct volume_restore found;
	struct err why, e;

	if (api_restore_find(r, volume, &found, &e) || !restore_is_running(&found) ||
	    !is_ours(r, found.target))
		return;
	rec_copy(&d.record, volume_restore_fields, &d.restore, &found);
	for (int n = 0; attempt(&d, &why) && why.code != ESTALE; n++) {
		log_warn("an attempt to restore a volume failed", L("account", who(r)->login),
		         L("volume", volume), L("why", (const char *)why.msg));
		if (n + 1 == ATTEMPTS_MAX || !transfer_may_retry(&why) || why.code == EBADMSG ||
		    why.code == EILSEQ) {
			if (step(&d, "end", why.msg, &e))
				clock_sleep_ms(1000); /* the next scan starts over */
			break;
		}
		clock_sleep_ms(RETRY_FIRST_MS << n);
	}
	discard_fetched(&d);
	arena_release(&d.record);
}

/* Those of a project wait for each other, so they have threads apart from the others. */
static void drive_with_project(struct req *r, struct str volume)
{
	drive(r, volume);
}

/* An update of the standby is waited for: if it were cut short, all would be unpacked again. */
void restores_scan(struct api *api, struct view_txn *t)
{
	auto_records all = view_records(t, STR(KEY_RESTORE "/"), volume_restore_fields, NULL);
	const struct background_limits of_projects = { .all = 4 * (size_t)PROJECT_VOLUMES_MAX,
		                                       .per_account =
		                                               2 * (size_t)PROJECT_VOLUMES_MAX };
	struct volume_restore it;

	while (RECORDS_NEXT(&all, &it)) {
		if (!restore_is_running(&it) || !background_node_is_ours(api, t, it.target) ||
		    (it.staging.n &&
		     background_is_running(standby_update, it.account, it.volume)) ||
		    background_is_running(is_of_project(&it) ? drive : drive_with_project,
		                          it.account, it.volume))
			continue;
		if (is_of_project(&it))
			background_run_within(api, drive_with_project, it.account, it.volume,
			                      of_projects);
		else
			background_run(api, drive, it.account, it.volume);
	}
}
