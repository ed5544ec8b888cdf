/* Takes snapshots of several volumes, and follows their restores. */
#include "tool/deploy/deploy.h"

#include "base/clock.h"

#include <errno.h>
#include <time.h>

#define POLL_MS     50
#define PROGRESS_MS 5000
#define APART_MS    2000 /* that the snapshots of two volumes may be */

static void progress_say(struct deploy *d, const struct json *status, int64_t *said_ms)
{
	auto_arena a = ARENA_INIT;

	if (clock_mono_ms() - *said_ms < PROGRESS_MS)
		return;
	*said_ms = clock_mono_ms();
	if (json_has(status, "bytes_total"))
		deploy_say(d, "%s: %s of %s", json_text(status, "volume"),
		           table_size(&a, json_int(status, "bytes_done")).p,
		           table_size(&a, json_int(status, "bytes_total")).p);
	else
		deploy_say(d, "%s: preparing", json_text(status, "volume"));
}

/* --- snapshots --- */

const char *snapshot_label(struct arena *a, const char *prefix)
{
	int64_t now_ns = clock_wall_ns();
	char digits[DEPLOY_SNAPSHOT_DIGITS];
	struct tm now;

	strftime(digits, sizeof digits, "%Y%m%d%H%M%S",
	         gmtime_r(&(time_t){ now_ns / NS_PER_SECOND }, &now));
	return arena_printf(a, "%s%s%03d", prefix, digits, (int)(now_ns / NS_PER_MS % 1000)).p;
}

static struct str snapshot_target(struct deploy *d, const char *volume)
{
	return admin_path(&d->admin, "/triton/v1/volumes/", volume, "/snapshot");
}

/* With `name` NULL, it waits for any that is being taken, such as an interrupted deploy's. */
static int snapshot_await(struct deploy *d, const char *volume, const char *name, struct err *e)
{
	struct str target = snapshot_target(d, volume);

	for (int64_t said_ms = clock_mono_ms();; clock_sleep_ms(POLL_MS)) {
		auto_arena a = ARENA_INIT;
		const struct json *status = deploy_get(d, &a, target, e);

		if (!status)
			return -1;
		if (name && !json_is(status, "name", name))
			return err_set(e, EIO, "another snapshot has begun");
		if (name && json_has(status, "error"))
			return err_set(e, EIO, "%s", json_text(status, "error"));
		if (!json_has(status, "pending"))
			return 0;
		progress_say(d, status, &said_ms);
	}
}

/* That of the account's tree leaves the other projects out. */
static int snapshot_begin(struct deploy *d, const char *volume, const char *name, struct err *e)
{
	struct str target = admin_query(&d->admin, snapshot_target(d, volume), "name", name);

	if (d->has_record)
		target = admin_query(&d->admin, target, "alone", "1");
	return snapshot_await(d, volume, NULL, e) || !deploy_send(d, "POST", target, NULL, e) ? -1
	                                                                                      : 0;
}

/* Takes them side by side, and moves the one for which it has waited last to the front. */
static int round_take(struct deploy *d, struct strs volumes, const char *label, struct err *e)
{
	for (size_t i = 0; i < volumes.n; i++)
		if (snapshot_begin(d, volumes.v[i].p, label, e))
			return err_wrap(e, "no snapshot of %s", volumes.v[i].p);
	for (size_t i = 0; i < volumes.n; i++) {
		int64_t began_ms = clock_mono_ms();
		struct str volume = volumes.v[i];

		if (snapshot_await(d, volume.p, label, e))
			return err_wrap(e, "no snapshot of %s", volume.p);
		if (clock_mono_ms() - began_ms > APART_MS / 2) {
			volumes.v[i] = volumes.v[0];
			volumes.v[0] = volume;
		}
	}
	return 0;
}

/* Those of a user who may not remove them expire. */
void snapshots_discard(struct deploy *d, struct strs volumes, const char *label)
{
	const char *suffix = arena_printf(d->a, "@%s", label).p;
	struct err refused;

	for (size_t i = 0; i < volumes.n; i++)
		if (!deploy_send(
			    d, "DELETE",
			    admin_path(&d->admin, "/triton/v1/snapshots/", volumes.v[i].p, suffix),
			    NULL, &refused))
			return;
}

/* A snapshot shows the moment at which it ends, so a large volume's is much later than a small
 * one's. Then the first round only stores the bulk. In the second, the slowest volume goes first,
 * and the others, which have little left to store, follow at once. Returns the label, or NULL. */
static const char *rounds_take(struct deploy *d, struct strs volumes, const char *label,
                               struct err *e)
{
	bool is_fixed = !snapshot_name_is_automatic(str_of(label));
	const char *first = is_fixed ? snapshot_label(d->a, DEPLOY_SNAPSHOT) : label;
	int64_t began_ms = clock_mono_ms();
	size_t slow;
	int rc;

	if (round_take(d, volumes, first, e))
		return NULL;
	slow = clock_mono_ms() - began_ms > APART_MS;
	if (!slow && !is_fixed)
		return label;
	if (!is_fixed)
		label = snapshot_label(d->a,
		                       arena_cstr(d->a, str_make(label, strcspn(label, ".") + 1)));
	rc = round_take(d, (struct strs){ volumes.v, slow }, label, e)
	             ?: round_take(d, (struct strs){ volumes.v + slow, volumes.n - slow }, label,
	                           e);
	snapshots_discard(d, volumes, first);
	return rc ? NULL : label;
}

int snapshots_take(struct deploy *d, struct strs volumes, const char *label, struct err *e)
{
	struct strs used = { 0 }, order = { 0 };
	const struct json *homes = NULL;

	if (volumes.n && !(homes = deploy_get(d, d->a, STR("/triton/v1/volumes"), e)))
		return -1;
	for (size_t i = 0; i < volumes.n; i++) {
		if (!json_has(json_find(homes, "name", volumes.v[i].p), "node"))
			continue; /* no container has used it */
		deploy_say(d, "Taking a snapshot of %s", volumes.v[i].p);
		strs_add(d->a, &used, volumes.v[i]);
		strs_add(d->a, &order, volumes.v[i]);
	}
	if (used.n < 2 || d->restores ? round_take(d, order, label, e)
	                              : !(label = rounds_take(d, order, label, e)))
		return -1;
	for (size_t i = 0; i < used.n; i++)
		strs_add(d->a, &d->snapshots, arena_printf(d->a, "%s@%s", used.v[i].p, label));
	d->snapshot = used.n ? label : NULL;
	return 0;
}

const char *snapshots_rehearse(struct deploy *d, struct strs volumes)
{
	const char *label = snapshot_label(d->a, RESTORE_SNAPSHOT);
	struct err why;

	for (size_t i = 0; i < volumes.n; i++) {
		deploy_say(d, "Saving most of %s before the pause", volumes.v[i].p);
		if (round_take(d, (struct strs){ volumes.v + i, 1 }, label, &why))
			deploy_say(d, "The pause may be longer: %s", why.msg);
	}
	return label;
}

/* --- restores --- */

int restores_await(struct deploy *d, struct strs volumes, const char *goal, struct err *e)
{
	int64_t said_ms = clock_mono_ms();

	for (size_t i = 0; i < volumes.n; i++) {
		struct str target =
			admin_path(&d->admin, "/triton/v1/volumes/", volumes.v[i].p, "/restore");

		for (;; clock_sleep_ms(POLL_MS)) {
			auto_arena a = ARENA_INIT;
			const struct json *status = deploy_get(d, &a, target, e);

			if (!status)
				return -1;
			if (json_is(status, "state", "failed"))
				return err_set(e, EIO, "%s: %s", volumes.v[i].p,
				               json_text(status, "error"));
			if (json_has(status, goal))
				break;
			progress_say(d, status, &said_ms);
		}
	}
	return 0;
}
