/* Takes snapshots of several volumes, and follows their restores. */
#include "deploy/run.h"

#include "base/clock.h"

#include <errno.h>
#include <sys/param.h>
#include <time.h>

#define POLL_MS 50

static int progress_note(struct run *r, const struct json *status, struct err *e)
{
	const char *volume = json_text(status, "volume");
	auto_arena a = ARENA_INIT;

	run_set_activity(r, json_has(status, "bytes_total")
	                            ? arena_printf(&a, "%s: %lld of %lld MiB", volume,
	                                           (long long)json_int(status, "bytes_done") >> 20,
	                                           (long long)json_int(status, "bytes_total") >> 20)
	                            : arena_printf(&a, "%s: preparing", volume));
	return run_pause(r, POLL_MS, e);
}

static struct str volume_target(struct arena *a, struct str volume, const char *suffix)
{
	return target_of(a, "/triton/v1/volumes/", arena_cstr(a, volume), suffix);
}

/* --- snapshots --- */

const char *snapshot_label(struct arena *a, const char *prefix, int64_t time_ns)
{
	char digits[DEPLOY_SNAPSHOT_DIGITS];
	struct tm t;

	strftime(digits, sizeof digits, "%Y%m%d%H%M%S",
	         gmtime_r(&(time_t){ time_ns / NS_PER_SECOND }, &t));
	return arena_printf(a, "%s%s%03d", prefix, digits, (int)(time_ns / NS_PER_MS % 1000)).p;
}

/* Waits until none is being taken. Returns 1 if the last one is `name`, 0, or -1. With `needs`, its
 * failure is an error. */
static int snapshot_await(struct run *r, struct str volume, const char *name, bool needs,
                          struct err *e)
{
	for (;;) {
		auto_arena a = ARENA_INIT;
		const struct json *status =
			remote_get(&r->dc, &a, volume_target(&a, volume, "/snapshot"), e);
		bool is_named = json_is(status, "name", name);

		if (!status)
			return -1;
		if (is_named && needs && json_has(status, "error"))
			return err_set(e, EIO, "%s", json_text(status, "error"));
		if (is_named ? !needs || !json_has(status, "pending")
		             : needs || !json_has(status, "pending"))
			return is_named && !json_has(status, "error");
		if (progress_note(r, status, e))
			return -1;
	}
}

/* Returns 1 if the volume has a snapshot with this label that the operation has taken, 0, or -1. */
static int snapshot_exists(struct run *r, struct str volume, const char *label, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const struct json *all = remote_get(
		&r->dc, &a,
		target_of(&a, "/triton/v1/snapshots?volume=", arena_cstr(&a, volume), ""), e);
	const struct json *it = json_find(all, "name", label);
	int64_t created_ns = 0;

	if (!it)
		return all ? 0 : -1;
	clock_parse(str_of(json_text(it, "created")), &created_ns);
	return created_ns >= r->op.began.ns;
}

/* Asks for the first volume's, and with that for the others', so that all are of one instant. It
 * may have been asked for already. That of the account's tree leaves the other projects out. */
static int snapshot_begin(struct run *r, struct strs volumes, const char *label, bool may_exist,
                          struct err *e)
{
	struct arena *a = r->dc.a;
	struct str target =
		target_with(a, volume_target(a, *volumes.v, "/snapshot?alone=1"), "name", label);
	int has_begun = snapshot_await(r, *volumes.v, label, false, e);

	if (has_begun >= 0 && may_exist)
		has_begun = has_begun ?: snapshot_exists(r, *volumes.v, label, e);
	if (has_begun < 0 || (has_begun && may_exist))
		return has_begun < 0 ? -1 : 0;
	volumes.n = MIN(volumes.n, PROJECT_VOLUMES_MAX);
	for (size_t i = 1; i < volumes.n; i++)
		if (snapshot_await(r, volumes.v[i], label, false, e) < 0)
			return -1;
	if (volumes.n > 1)
		target = target_with(a, target, "with", arena_cstr(a, strs_join(a, &volumes, ',')));
	return remote_send(&r->dc, "POST", target, NULL, e) ? 0 : -1;
}

/* A scheduled snapshot may have followed it already. */
static int snapshot_finish(struct run *r, struct str volume, const char *label, struct err *e)
{
	int is_taken = snapshot_await(r, volume, label, true, e);

	if (!is_taken && !(is_taken = snapshot_exists(r, volume, label, e)))
		return err_set(e, EIO, "another snapshot has begun");
	return is_taken < 0 ? -1 : 0;
}

int snapshots_take_together(struct run *r, struct strs volumes, const char *label, struct err *e)
{
	for (size_t i = 0; i < volumes.n; i++) {
		const struct strs rest = { volumes.v + i, volumes.n - i };

		if (snapshot_begin(r, rest, label, i || r->is_resumed, e))
			return err_wrap(e, "no snapshot of %.*s", STR_ARG(volumes.v[i]));
		run_note_done(r, &r->op.progress.done.snapshots,
		              arena_printf(r->dc.a, "%.*s@%s", STR_ARG(volumes.v[i]), label));
	}
	for (size_t i = 0; i < volumes.n; i++)
		if (snapshot_finish(r, volumes.v[i], label, e))
			return err_wrap(e, "no snapshot of %.*s", STR_ARG(volumes.v[i]));
	return 0;
}

/* Automatic ones that a user may not remove expire. */
void snapshots_discard(struct run *r, const char *label)
{
	const struct strs *taken = &r->op.progress.done.snapshots;
	struct arena *a = r->dc.a;
	struct str volume, its_label;
	struct err ignored;

	for (const struct str *it = taken->v; it < taken->v + taken->n; it++)
		if (str_cut(*it, '@', &volume, &its_label) && str_is(its_label, label) &&
		    snapshot_await(r, volume, label, true, &ignored) >= 0 &&
		    snapshot_exists(r, volume, label, &ignored) > 0)
			remote_send(&r->dc, "DELETE",
			            target_of(a, "/triton/v1/snapshots/", arena_cstr(a, volume),
			                      target_of(a, "@", label, "").p),
			            NULL, &ignored);
}

int snapshots_take(struct run *r, struct strs volumes, const char *label, struct err *e)
{
	struct operation_progress *p = &r->op.progress;
	struct strs used = { 0 };
	const struct json *homes = NULL;
	struct arena *a = r->dc.a;

	if (volumes.n && !(homes = remote_get(&r->dc, a, STR("/triton/v1/volumes"), e)))
		return -1;
	for (size_t i = 0; i < volumes.n; i++) {
		if (!json_has(json_find(homes, "name", arena_cstr(a, volumes.v[i])), "node"))
			continue; /* no container has used it */
		run_detail(r, "Taking a snapshot of %.*s", STR_ARG(volumes.v[i]));
		strs_add(a, &used, volumes.v[i]);
	}
	if (snapshots_take_together(r, used, label, e))
		return -1;
	p->snapshots = (struct strs){ 0 };
	for (size_t i = 0; i < used.n; i++)
		strs_add(&r->lasting, &p->snapshots,
		         arena_printf(&r->lasting, "%.*s@%s", STR_ARG(used.v[i]), label));
	p->snapshot = used.n ? run_keep(r, str_of(label)) : STR_NONE;
	return 0;
}

/* --- restores --- */

static int restore_check(struct str volume, const struct json *status, struct err *e)
{
	if (!status)
		return -1;
	return json_is(status, "state", "failed")
	               ? err_set(e, EIO, "%.*s: %s", STR_ARG(volume), json_text(status, "error"))
	               : 0;
}

int restores_check_staged(struct run *r, struct strs volumes, struct err *e)
{
	for (const struct str *volume = volumes.v; volume < volumes.v + volumes.n; volume++) {
		auto_arena a = ARENA_INIT;
		const struct json *status =
			remote_get(&r->dc, &a, volume_target(&a, *volume, "/restore"), e);

		if (json_has(status, "failover"))
			return err_set(e, EIO,
			               "%.*s: node %s is lost; repeat the restore to use another",
			               STR_ARG(*volume), json_text(status, "source_name"));
		if (restore_check(*volume, status, e))
			return -1;
	}
	return 0;
}

int restores_await(struct run *r, struct strs volumes, const char *goal, struct err *e)
{
	for (size_t i = 0; i < volumes.n;) {
		auto_arena a = ARENA_INIT;
		const struct json *status =
			remote_get(&r->dc, &a, volume_target(&a, volumes.v[i], "/restore"), e);

		if (restore_check(volumes.v[i], status, e))
			return -1;
		if (json_has(status, goal))
			i++;
		else if (progress_note(r, status, e))
			return -1;
	}
	return 0;
}
