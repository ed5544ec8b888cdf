#include "api/transfer/standbys.h"

#include "api/background.h"
#include "api/transfer/restores.h"
#include "api/transfer/volume_archive.h"
#include "base/agreed_time.h"
#include "base/log.h"
#include "codec/rec.h"

#include <errno.h>

#define LAG_TRIES 10 /* for a worker, whose state may be behind its deputy's */
#define LAG_MS    200

int api_standby_find(struct req *r, struct str volume, struct volume_standby *out, struct err *e)
{
	struct str key = key_make(&r->arena, KEY_STANDBY, who(r)->login, volume);
	auto_view t = { 0 };

	*out = (struct volume_standby){ 0 };
	return api_view(r, &t, e) || view_get(&t, &r->arena, key, volume_standby_fields, out, e) < 0
	               ? -1
	               : 0;
}

/* --- an update --- */

static int report(struct req *r, const struct standby_report *q, struct err *e)
{
	return api_command(r, CMD_STANDBY_REPORT, standby_report_fields, q, NULL, NULL, e);
}

/* With an arena of its own: there is one for each second of a copy. */
static int check_still_wanted(struct transfer *t, struct err *e)
{
	struct req own = { .listener = t->r->listener, .principal = t->r->principal };
	struct volume_standby now;
	bool gone =
		api_standby_find(&own, t->call.volume, &now, e) == 0 && !str_eq(now.id, t->call.id);

	arena_release(&own.arena);
	return gone ? err_set(e, ESTALE, "the node is no longer the volume's standby") : 0;
}

static int unpack(struct req *r, const struct volume_standby *s, const struct object *archive,
                  struct err *e)
{
	auto_transfer t = transfer_of(r, (struct transfer_call){ .kind = TRANSFER_STANDBY,
	                                                         .account = s->account,
	                                                         .id = s->id,
	                                                         .volume = s->volume,
	                                                         .reuse = true });

	t.tick = check_still_wanted;
	return volume_archive_unpack(&t, s->node, archive, e);
}

/* Without any snapshot there is nothing to do, and that is no failure. */
static int fetch(struct req *r, const struct volume_standby *s, struct err *e)
{
	struct standby_report q = { .volume = s->volume, .id = s->id };
	struct volume_snapshot newest;
	struct object archive;

	if (api_restore_newest(r, s->volume, &newest, e))
		return e->code == ENOENT ? 0 : -1;
	q.fetching =
		arena_printf(&r->arena, "%.*s@%.*s", STR_ARG(newest.volume), STR_ARG(newest.name));
	if (report(r, &q, e) || object_stat(OBJECTS_OF(r), newest.path, &archive, e))
		return -1;
	for (int n = 1; unpack(r, s, &archive, e); n++, clock_sleep_ms(LAG_MS))
		if (e->code != EAGAIN || n == LAG_TRIES)
			return -1;
	return 0;
}

/* A retry that is further away than any can be was planned before the time was set back. */
static bool is_due(struct api *api, struct view_txn *t, const struct volume_standby *s)
{
	int64_t wait_ns = s->retry.ns - agreed_now_ns();
	struct volume_restore restore = { 0 };
	auto_arena a = ARENA_INIT;

	return s->node.n && s->done != s->wanted &&
	       (wait_ns <= 0 || wait_ns > 2 * STANDBY_PATIENCE_NS) &&
	       background_node_is_ours(api, t, s->node) &&
	       view_get(t, &a, key_make(&a, KEY_RESTORE, s->account, s->volume),
	                volume_restore_fields, &restore, NULL) >= 0 &&
	       !restore_is_running(&restore);
}

static bool is_still_due(struct req *r, const struct volume_standby *s)
{
	auto_view t = { 0 };
	struct err e;

	return api_view(r, &t, &e) == 0 && is_due(api_of(r), &t, s);
}

static void update(struct req *r, struct str volume)
{
	struct standby_report q;
	struct volume_standby s;
	struct err why, e;

	if (api_standby_find(r, volume, &s, &e) || !is_still_due(r, &s))
		return;
	q = (struct standby_report){ .volume = volume, .id = s.id, .done = s.wanted };
	if (fetch(r, &s, &why)) {
		log_warn("a volume's standby could not be updated", L("account", s.account),
		         L("volume", volume), L("why", (const char *)why.msg));
		q.error = str_of(why.msg);
		q.full = why.code == ENOSPC;
	}
	if (report(r, &q, &e))
		clock_sleep_ms(1000); /* the next scan starts over */
}

bool standby_is_updating(struct str account, struct str volume)
{
	return background_is_running(update, account, volume);
}

void standbys_scan(struct api *api, struct view_txn *t)
{
	struct view_scan scan;
	struct str key, val;

	if (view_scan(t, &scan, STR(KEY_STANDBY "/"), NULL))
		return;
	while (view_next(&scan, &key, &val)) {
		struct volume_standby s = { 0 };
		auto_arena a = ARENA_INIT;

		if (rec_decode(&a, val, volume_standby_fields, &s, NULL) == 0 && is_due(api, t, &s))
			background_run(api, update, s.account, s.volume);
	}
	view_scan_end(&scan);
}

/* --- for people --- */

static const char *state_of(const struct volume_standby *s, const struct node *n)
{
	if (!n->id.n)
		return "no standby";
	if (node_is_lost(n))
		return "unreachable";
	if (s->done == s->wanted)
		return s->snapshot.n ? "up to date" : "no snapshot yet";
	return s->snapshot.n ? "updating" : "unpacking";
}

int standby_summarize(struct view_txn *t, struct arena *a, struct volume_home *out, struct err *e)
{
	struct volume_standby s = { 0 };
	struct node n = { 0 };
	int found = view_get(t, a, key_make(a, KEY_STANDBY, out->account, out->name),
	                     volume_standby_fields, &s, e);

	if (found <= 0)
		return found;
	if (view_get(t, a, key_make(a, KEY_NODE, s.node), node_fields, &n, e) < 0)
		return -1;
	out->standby = n.name;
	out->copies = str_of(state_of(&s, &n));
	out->copies_error = s.error.n ? s.error : s.problem;
	out->standby_snapshot = s.snapshot;
	return 0;
}
