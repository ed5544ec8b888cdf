/* Carries out the migrations that leave this node. After any interruption a new attempt begins: it
 * fences the old one, lets the containers run again, and reuses what the target already has. */
#include "api/volume/migrations.h"

#include "api/background.h"
#include "api/handler.h"
#include "api/volume/transfer.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/log.h"
#include "codec/rec.h"
#include "model/volume/drbd_volume.h"
#include "store/view_records.h"

#include <errno.h>

#define ATTEMPTS_MAX        8
#define RETRY_FIRST_MS      250 /* doubles */
#define STOPPED_STALL_MS    60000
#define START_MS            60000
#define POLL_MS             10
#define WAITING_POLL_MS     200
#define CATCH_UP_MS         5000 /* between passes while tasks are being replaced */
#define DRBD_VOLUME_POLL_MS 100
#define RETAIN_NS           NS_PER_DAY
#define RETAIN_MIN_NS       NS_PER_MINUTE /* for clients to read the outcome */

struct driver {
	struct transfer transfer; /* first: see report() */
	struct req *r;            /* its arena lives from one step to the next */
	struct arena record;      /* of `m` */
	struct migration m;
	struct str id;
	int64_t sent;                /* bytes, since the last step */
	struct served_mounts served; /* for the next step */
	bool checks;                 /* the sender outlives the switch, for check_patched() */
	bool checked;                /* which has found all of the new copy right */
};

static void adopt(struct driver *d, const struct migration *m)
{
	arena_release(&d->record);
	rec_copy(&d->record, migration_fields, &d->m, m);
	arena_release(&d->r->arena);
}

static int step(struct driver *d, const char *action, const char *error, struct err *e)
{
	const struct migration_step q = {
		.id = d->id,
		.action = str_of(action),
		.error = str_of(error),
		.attempt = d->m.attempt,
		.bytes_total = d->transfer.status.progress.total,
		.bytes_done = d->transfer.status.progress.done,
		.bytes_sent = d->sent,
		.served = d->served,
		.needs_check = d->transfer.status.needs_check,
		.checked = d->checked,
	};
	struct migration now = { 0 };

	d->sent = 0;
	d->served = (struct served_mounts){ 0 };
	if (api_command(d->r, CMD_MIGRATION_STEP, migration_step_fields, &q, migration_fields, &now,
	                e))
		return -1;
	adopt(d, &now);
	return 0;
}

/* Also how the driver learns of an abort. An election need not end the copy. */
static int report(struct transfer *transfer, struct err *e)
{
	struct driver *d = (struct driver *)transfer;
	const struct node *target;
	auto_view t = { 0 };

	if ((step(d, "progress", NULL, e) && e->code != EAGAIN) || api_view(d->r, &t, e))
		return -1;
	target = node_seen(d->r, &t, &(struct nodes_seen){ 0 }, d->m.target);
	if (!target || node_is_lost(target))
		return err_set(e, EAGAIN, "node %.*s is lost", STR_ARG(d->m.target_name));
	return 0;
}

static int fetch_image(struct driver *d, struct str image, struct err *e)
{
	return api_on(d->r, d->m.target, OP_IMAGE_HERE, image_call_fields,
	              &(struct image_call){ d->m.account, image }, NULL, NULL, NULL, 0, NULL, NULL,
	              TRANSFER_STALL_MS, e);
}

static int fetch_images(struct driver *d, struct err *e)
{
	for (size_t i = 0; i < d->m.containers.n; i++) {
		struct container c = { 0 };

		if (named_container(d->r, d->m.containers.v[i].key, &c, e) ||
		    !str_eq(c.node, d->m.source))
			continue;
		if (fetch_image(d, c.image_id, e))
			return err_wrap(e, "the image of container %.*s", STR_ARG(c.name));
		for (size_t k = 0; k < c.mounts.n; k++)
			if (c.mounts.v[k].image_id.n && fetch_image(d, c.mounts.v[k].image_id, e))
				return -1;
	}
	return 0;
}

/* 1 while the target's copy of a volume with two copies is not current. */
static int drbd_volumes_lag(struct driver *d, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };

	if (api_view(d->r, &t, e))
		return -1;
	for (size_t i = 0; i < d->m.volumes.n; i++) {
		struct drbd_volume m = { 0 };

		if (view_get(&t, &a, drbd_volume_key(&a, d->m.account, d->m.volumes.v[i].key),
		             drbd_volume_public_fields, &m, e) < 0)
			return -1;
		if (!m.id.n || m.in_sync)
			continue;
		if (m.home_error.n || m.standby_error.n || !str_eq(m.standby, d->m.target))
			return err_set(e, EBUSY,
			               "volume %.*s gets no second copy; see `triton volume list`",
			               STR_ARG(m.volume));
		d->transfer.status.progress.total = m.size;
		d->transfer.status.progress.done = m.apart.ns ? 0 : m.size / 100 * m.percent;
		return 1;
	}
	return 0;
}

static int await_drbd_volumes(struct driver *d, struct err *e)
{
	int lag;

	while ((lag = drbd_volumes_lag(d, e)) > 0) {
		if (transfer_tick(&d->transfer, e))
			return -1;
		clock_sleep_ms(DRBD_VOLUME_POLL_MS);
	}
	return lag;
}

static int await_stops_on(struct driver *d, struct str node, struct err *e)
{
	auto_arena a = ARENA_INIT;

	node = arena_str(&a, node); /* a tick replaces d->m */
	while (api_on(d->r, node, OP_TRANSFER_STOPPED, transfer_call_fields, &d->transfer.call,
	              NULL, NULL, NULL, 0, NULL, NULL, NODE_TIMEOUT_MS, e)) {
		if (e->code != EINPROGRESS || transfer_tick(&d->transfer, e))
			return -1;
		clock_sleep_ms(POLL_MS);
	}
	return 0;
}

/* A copy, because each step replaces d->m. */
static struct pairs stops_of(struct arena *a, const struct driver *d)
{
	struct migration m = { 0 };

	rec_copy(a, migration_fields, &m, &d->m);
	return migration_stops(a, &m);
}

static int await_stops(struct driver *d, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct pairs stops = stops_of(&a, d);

	for (size_t i = 0; i < stops.n; i++)
		if (!str_eq(stops.v[i].val, d->m.source) && await_stops_on(d, stops.v[i].val, e))
			return -1;
	return await_stops_on(d, d->m.source, e);
}

static int try_hold(struct driver *d, struct err *e)
{
	if (api_on(d->r, d->m.source, OP_TRANSFER_MOUNTS, transfer_call_fields, &d->transfer.call,
	           served_mounts_fields, &d->served, NULL, 0, NULL, NULL, NODE_TIMEOUT_MS, e))
		return e->code == EINPROGRESS ? transfer_tick(&d->transfer, e) : -1;
	return step(d, "hold", NULL, e);
}

static int hold(struct driver *d, struct err *e)
{
	for (int64_t copied_ms = clock_mono_ms(); try_hold(d, e) == 0;
	     clock_sleep_ms(WAITING_POLL_MS)) {
		if (d->m.held)
			return 0;
		if (str_is(d->m.waiting, WAITING_REQUESTS) ||
		    clock_mono_ms() < copied_ms + CATCH_UP_MS)
			continue;
		if (transfer_converge(&d->transfer, &d->sent, e))
			return -1;
		copied_ms = clock_mono_ms();
	}
	return -1;
}

static int switch_over(struct driver *d, struct err *e)
{
	struct transfer *t = &d->transfer;

	t->stall_ms = STOPPED_STALL_MS;
	if (hold(d, e) || await_stops(d, e) || transfer_pass(t, COPY_ORDER_LAST, e))
		return -1;
	d->sent += t->status.progress.sent;
	return transfer_install(t, d->m.target, e) ? -1 : step(d, "commit", NULL, e);
}

/* Fails only if the new copy is wrong. Unless it is right, the old one stays. */
static int check_patched(struct driver *d, struct err *e)
{
	struct err why;

	step(d, "check", NULL, &why);
	d->checked = transfer_pass(&d->transfer, COPY_ORDER_CHECK, &why) == 0;
	if (d->checked)
		return 0;
	log_failed("the check of a move failed", &why, L("account", d->m.account),
	           L("name", d->m.name));
	if (why.code != EILSEQ)
		return 0;
	return err_set(e, EILSEQ,
	               "after the move, %.100s, so its containers are paused; find the old copy "
	               "with `triton volume list --removed`, and get it with `triton volume "
	               "undelete ID --to NEW`, or let them go on with `docker unpause`",
	               why.msg);
}

static int finish(struct driver *d, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + START_MS;
	auto_arena a = ARENA_INIT;
	struct pairs stops = stops_of(&a, d);
	struct err why;
	int rc = 0;

	for (size_t i = 0; !rc && i < stops.n; i++)
		rc = transfer_await_start(d->r, stops.v[i].key,
		                          i < d->m.containers.n ? "has moved" : "was stopped",
		                          until_ms, &why);
	if (d->checks && check_patched(d, &why)) {
		step(d, "damaged", why.msg, &(struct err){ 0 });
		rc = -1;
	}
	log_info("data moved to another node", L("account", d->m.account), L("name", d->m.name),
	         L("node", d->m.target_name), L("checked", d->checked));
	return step(d, "next", rc ? why.msg : NULL, e);
}

static int copy(struct driver *d, struct err *e)
{
	bool synced = false;

	d->transfer = transfer_of(d->r, (struct transfer_call){ .account = who(d->r)->login,
	                                                        .id = d->id,
	                                                        .version = d->m.attempt });
	d->transfer.tick = report;
	if (fetch_images(d, e) || transfer_open(&d->transfer, d->m.target, e))
		return -1;
	while (str_is(d->m.state, "running")) {
		if (!synced && !str_is(d->m.phase, "begin")) {
			if (await_drbd_volumes(d, e) ||
			    transfer_converge(&d->transfer, &d->sent, e))
				return -1;
			synced = true;
		}
		if (str_is(d->m.phase, "switch"))
			return switch_over(d, e);
		if (step(d, "next", NULL, e))
			return -1;
	}
	return 0;
}

/* The wait comes after the step, which restarts the containers. */
static int attempt(struct driver *d, int wait_ms, struct err *e)
{
	struct migration now;
	int rc = 0;

	if (api_fresh(api_of(d->r), &d->r->arena, e) || api_migration_find(d->r, d->id, &now, e))
		return -1;
	adopt(d, &now);
	if (!str_is(d->m.state, "running"))
		return 0;
	d->transfer.status.progress =
		(struct copy_progress){ .total = d->m.bytes_total, .done = d->m.bytes_done };
	if (step(d, "attempt", NULL, e))
		return -1;
	if (!d->m.switched) {
		clock_sleep_ms(wait_ms);
		rc = copy(d, e);
		d->checks = d->m.switched && d->transfer.status.needs_check;
		(d->checks ? transfer_close_stream : transfer_close)(&d->transfer);
	}
	if (rc == 0 && d->m.switched)
		rc = finish(d, e);
	transfer_close(&d->transfer);
	d->checks = false;
	return rc;
}

static void drive(struct req *r, struct str id)
{
	struct driver d = { transfer_of(r, (struct transfer_call){ 0 }), r, .id = id };
	struct err why, e;

	for (int n = 0; attempt(&d, n ? RETRY_FIRST_MS << (n - 1) : 0, &why) && why.code != ESTALE;
	     n++) {
		log_warn("an attempt to move data failed", L("account", who(r)->login),
		         L("name", d.m.name), L("why", (const char *)why.msg));
		if (n + 1 < ATTEMPTS_MAX && transfer_may_retry(&why))
			continue;
		if (step(&d, "fail", why.msg, &e))
			clock_sleep_ms(1000); /* the next scan starts over */
		break;
	}
	arena_release(&d.record);
}

static void expire(struct req *r, struct str id)
{
	struct err e;

	if (api_migration_act(r, &(struct migration){ .id = id }, STR("finalize"), &e))
		clock_sleep_ms(1000);
}

static bool has_key(struct view_txn *t, struct arena *a, const char *prefix, struct str account,
                    const struct pairs *names)
{
	struct str value;

	for (size_t i = 0; i < names->n; i++)
		if (view_get_raw(t, a, key_make(a, prefix, account, names->v[i].key), &value, NULL))
			return true;
	return false;
}

/* The old copy stays for a day, or until the owner removes all that moved. While the target is
 * lost or gone it may be the only one, and stays. */
static bool has_expired(struct view_txn *t, struct arena *a, const struct migration *m)
{
	struct node target = { 0 };

	if (m->switched &&
	    (view_get(t, a, key_make(a, KEY_NODE, m->target), node_fields, &target, NULL) != 1 ||
	     node_is_lost(&target)))
		return false;
	return agreed_known_ns() - m->finished.ns > RETAIN_NS ||
	       (m->switched && agreed_known_ns() - m->finished.ns > RETAIN_MIN_NS &&
	        !has_key(t, a, KEY_VOLUME, m->account, &m->volumes) &&
	        !has_key(t, a, KEY_CONTAINER, m->account, &m->containers));
}

void migrations_scan(struct api *api, struct view_txn *t)
{
	const struct field source_only[] = { migration_fields[0], FIELD_END };
	auto_records all = view_keys(t, STR(KEY_MIGRATION "/"), NULL);

	while (view_keys_next(&all)) {
		struct migration m = { 0 };

		if (rec_decode_one(&all.a, all.val, source_only, &m, NULL) ||
		    !str_eq(m.source, api->node_id) ||
		    rec_decode(&all.a, all.val, migration_fields, &m, NULL))
			continue;
		if (str_is(m.state, "running"))
			background_run(api, drive, m.account, m.id);
		else if (!migration_is_pending(&m) && has_expired(t, &all.a, &m))
			background_run(api, expire, m.account, m.id);
	}
}
