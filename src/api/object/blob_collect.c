/* Garbage collection: deletes the files that the leader has given up. Its thread starts the other
 * background work once the store is in use. */
#include "api/object/blobs.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/rand.h"
#include "codec/rec.h"
#include "model/backup/backup.h"
#include "model/object/bucket.h"
#include "os/proc.h"
#include "store/view_records.h"

#include <errno.h>
#include <sys/param.h>

#define TICK_MS   1000
#define FAILED_MS 10000
#define SCAN_MAX  20000

/* Looks at SCAN_MAX records from the id `first` on, and wraps around: a million may be waiting. */
static int garbage_due(struct objects o, struct str holder, struct str first, int64_t grace_s,
                       struct strs *ids, struct err *e)
{
	struct str prefix = garbage_key(o.a, holder, STR(""));
	int64_t before_ns = agreed_known_ns() - grace_s * NS_PER_SECOND;
	auto_view t = { 0 };
	struct str start = garbage_key(o.a, holder, first);
	struct backup_status backup = { 0 };

	*ids = (struct strs){ 0 };
	if (view_begin(o.api->view, &t, e) ||
	    view_get(&t, o.a, STR(KEY_BACKUP), backup_status_fields, &backup, e) < 0)
		return -1;
	if (holder_is_bucket(holder) && !bucket_is_writable(&t, o.a, holder))
		return 0;
	before_ns = MIN(before_ns, backup_hold_ns(&backup, agreed_known_ns()) - 1);
	for (int wrapped = 0, seen = 0; wrapped < 2; wrapped++) {
		auto_records s = view_keys_from(&t, prefix, wrapped ? prefix : start, e);

		if (s.failed)
			return -1;
		while (ids->n < BLOB_BATCH_MAX && seen++ < SCAN_MAX && view_keys_next(&s) &&
		       (!wrapped || str_cmp(s.key, start) < 0)) {
			struct blob_garbage g = { 0 };

			if (rec_decode(o.a, s.val, blob_garbage_fields, &g, e) == 0 &&
			    g.since.ns <= before_ns)
				strs_add(o.a, ids, arena_str(o.a, s.name));
		}
	}
	return 0;
}

/* 1: there may be more. */
static int collect(struct objects o, struct str holder, int64_t grace_s, struct err *e)
{
	struct blob_change done = { .verb = BLOB_COLLECTED, .holder = holder };
	auto_session s = { 0 };
	struct str first = rand_hex(o.a, BLOB_ID_DIGITS);
	struct strs due;

	if (garbage_due(o, holder, first, grace_s, &due, e))
		return -1;
	/* A replica that replays its log sees garbage that has become a copy again since. */
	if (due.n && (api_fresh(o.api, o.a, e) || garbage_due(o, holder, first, grace_s, &due, e)))
		return -1;
	for (size_t i = 0; i < due.n; i++) {
		struct blob_request q = { .id = due.v[i] };

		if (blob_request(o.api, &s, holder, FRAME_DELETE, &q, e) == 0)
			strs_add(o.a, &done.ids, q.id);
		else if (e->code == EAGAIN)
			break;
	}
	if (!done.ids.n)
		return due.n ? -1 : 0;
	if (storage_command(o, STR_NONE, CMD_BLOB_CHANGE, blob_change_fields, &done, NULL, NULL, e))
		return -1;
	return due.n == BLOB_BATCH_MAX;
}

/* 1: there may be more. */
static int expire(struct objects o, struct err *e)
{
	struct str now = arena_printf(o.a, KEY_EXPIRY "/%020lld", (long long)agreed_known_ns());
	struct str prefix = STR(KEY_EXPIRY "/");
	struct removal out = { 0 };
	auto_view t = { 0 };
	struct pair first;
	bool due;
	int found = view_begin(o.api->view, &t, e) ?: view_first(&t, prefix, prefix, &first, e);

	if (found < 0)
		return -1;
	due = found && str_cmp(first.key, now) < 0;
	view_end(&t);
	if (due && storage_command(o, STR_NONE, CMD_STORAGE_EXPIRE, removal_fields, &out,
	                           removal_fields, &out, e))
		return -1;
	return out.more;
}

static struct strs bucket_ids(struct objects o)
{
	struct strs ids = { 0 };
	auto_view t = { 0 };

	if (view_begin(o.api->view, &t, NULL))
		return ids;
	auto_records all = view_keys(&t, STR(KEY_BUCKET "/"), NULL);

	while (view_keys_next(&all))
		strs_add(o.a, &ids, arena_str(o.a, all.name));
	return ids;
}

/* On its own thread, so that a bucket that hangs does not keep the disks full. */
static void *collect_buckets_run(void *api)
{
	for (;; clock_sleep_ms(TICK_MS)) {
		auto_arena a = ARENA_INIT;
		struct objects o = { .api = api, .a = &a };
		struct strs ids = bucket_ids(o);
		struct storage_view s;
		struct err e; /* the peer role logs it */

		if (storage_view_get(o, &s, &e) || !holder_is_first_up(&s.holders, o.api->node_id))
			continue;
		for (size_t i = 0; i < ids.n; i++)
			if (collect(o, ids.v[i], s.settings.grace_s, &e) < 0)
				clock_sleep_ms(FAILED_MS);
	}
	return NULL;
}

/* After a restore there may be files although the state knows no object. */
static bool in_use(struct objects o, struct storage *settings, struct err *e)
{
	struct cluster dc = { 0 };

	return storage_get(o, STR(KEY_STORAGE), storage_fields, settings, e) == 1 ||
	       (storage_get(o, STR(KEY_CLUSTER), cluster_fields, &dc, e) == 1 && dc.generation.n);
}

static void *collect_run(void *api)
{
	const bool worker = ((struct api *)api)->worker; /* it looks only after its own disk */
	bool repairing = worker, scrubbing = false, external = worker, expiring = worker;

	for (int pause_ms = TICK_MS;;) {
		auto_arena a = ARENA_INIT;
		struct objects o = { .api = api, .a = &a };
		struct storage settings = STORAGE_DEFAULTS;
		struct err e = { 0 };
		int rc;

		clock_sleep_ms(pause_ms);
		blob_sessions_expire();
		if (in_use(o, &settings, &e)) {
			repairing = repairing || proc_thread(blob_repair_run, api) == 0;
			scrubbing = scrubbing || proc_thread(blob_scrub_run, api) == 0;
			if (!expiring && settings.lifecycles)
				expiring = proc_thread(lifecycle_run, api) == 0;
			if (!external && bucket_ids(o).n)
				external = proc_thread(collect_buckets_run, api) == 0;
		}
		rc = collect(o, o.api->node_id, settings.grace_s, &e) ?: worker ? 0 : expire(o, &e);
		pause_ms = rc > 0 ? 0 : TICK_MS;
		if (rc < 0 && e.code != EAGAIN) {
			log_failed("deleted objects cannot be collected", &e);
			pause_ms = FAILED_MS;
		}
	}
	return NULL;
}

int storage_start(struct api *api, struct err *e)
{
	return proc_thread(collect_run, api) ? err_sys(e, "start a thread") : 0;
}
