/* Keeps up to date the copies that this node has as a standby (model/volume/volume_standby.h), and
 * those of the workers whose deputy it is. */
#include "api/volume/restores.h"

#include "api/background.h"
#include "api/object/blobs.h"
#include "api/volume/volume_archive.h"
#include "base/agreed_time.h"
#include "base/log.h"
#include "store/view_records.h"
#include "store/volume/snapshot_list.h"
#include "store/volume/volume_copy.h"

#include <errno.h>

#define EXPOSURE_REST_MS 2000

static int report(struct req *r, const struct volume_standby *s, struct err *e)
{
	return api_command(r, CMD_STANDBY_REPORT, volume_standby_fields, s, NULL, NULL, e);
}

/* Without any snapshot there is nothing to do, and that is no failure. */
static int fetch(struct req *r, struct volume_standby *s, struct err *e)
{
	const struct transfer_call call = {
		TRANSFER_STANDBY, s->account, s->id, 0, s->volume, true
	};
	auto_transfer t = transfer_of(r, call);
	struct volume_snapshot newest;
	struct object archive;

	s->snapshot = s->error = STR_NONE;
	if (api_restore_newest(r, s->volume, &newest, e))
		return e->code == ENOENT ? 0 : -1;
	s->snapshot =
		arena_printf(&r->arena, "%.*s@%.*s", STR_ARG(newest.volume), STR_ARG(newest.name));
	s->fetching = newest.path;
	if (report(r, s, e) || object_stat(OBJECTS_OF(r), newest.path, &archive, e))
		return -1;
	return volume_archive_unpack(&t, s->node, &archive, e);
}

void standby_update(struct req *r, struct str volume)
{
	struct volume_standby s = { 0 };
	struct err why, e;

	if (api_volume_record(r, KEY_STANDBY, volume, volume_standby_fields, &s, &e) != 1 ||
	    !s.node.n || s.done == s.wanted)
		return;
	if (fetch(r, &s, &why)) {
		log_warn("a volume's standby could not be updated", L("account", s.account),
		         L("volume", volume), L("why", (const char *)why.msg));
		s.error = str_of(why.msg);
		if (why.code == ENOSPC)
			strs_add(&r->arena, &s.full, s.node);
	}
	s.fetching = STR_NONE;
	if (report(r, &s, &e))
		clock_sleep_ms(1000); /* the next scan starts over */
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

/* --- while a node is lost --- */

/* Adds pairs of a blob and the volume's home, unless its newest snapshot can do without that. */
static int exposed_parts_add(struct api *api, struct view_txn *t, struct arena *a,
                             const struct volume_standby *s, struct pairs *out, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	struct object_tree state = object_tree_of(t, &scratch);
	struct volume v = { 0 };
	const struct copy_query without_home = { .without = { &v.node, 1 } };
	struct volume_snapshots all;
	struct blob_parts parts;
	struct node home = { 0 };

	if (view_get(t, state.a, key_make(state.a, KEY_VOLUME, s->account, s->volume),
	             volume_fields, &v, e) < 0 ||
	    view_get(t, state.a, key_make(state.a, KEY_NODE, v.node), node_fields, &home, e) < 0)
		return -1;
	if (!home.id.n || node_is_lost(&home) || !background_node_is_ours(api, t, v.node))
		return 0;
	if (snapshots_list_own(state, s->account, s->volume, &all, e))
		return -1;
	if (!all.n || snapshot_is_readable(state, &all.v[all.n - 1], without_home, e) > 0)
		return 0;
	if (snapshot_parts(state, &all.v[all.n - 1], &parts, e))
		return -1;
	for (size_t i = 0; i < parts.n; i++)
		pairs_add(a, out, arena_str(a, parts.v[i].id), arena_str(a, v.node));
	return 0;
}

static struct pairs exposed_parts_list(struct req *r)
{
	struct pairs parts = { 0 };
	auto_view t = { 0 };
	struct volume_standby s;
	struct err e;

	if (api_view(r, &t, &e))
		return parts;

	auto_records all = view_records(&t, STR(KEY_STANDBY "/"), volume_standby_fields, NULL);

	while (RECORDS_NEXT(&all, &s))
		exposed_parts_add(api_of(r), &t, &r->arena, &s, &parts, &e);
	return parts;
}

/* Each snapshot builds on old packs, of which a lost node may have had the only copy away from the
 * home. Until those are repaired, the volume could not fail over, however new its standby is. */
static void exposed_parts_copy(struct req *r, struct str unused)
{
	struct pairs parts = exposed_parts_list(r);
	int64_t copied = 0;
	struct err e;

	(void)unused;
	for (size_t i = 0; i < parts.n; i++)
		copied += blob_repair_apart(api_of(r), parts.v[i].key, parts.v[i].val, &e) > 0;
	if (copied)
		log_info("blobs that a failover needs were copied early", L("count", copied));
	clock_sleep_ms(EXPOSURE_REST_MS);
}

static bool any_node_is_lost(struct view_txn *t)
{
	auto_records all = view_records(t, STR(KEY_NODE "/"), node_fields, NULL);
	struct node n;

	while (RECORDS_NEXT(&all, &n))
		if (n.server && node_is_lost(&n))
			return true;
	return false;
}

void standbys_scan(struct api *api, struct view_txn *t)
{
	auto_records all = view_records(t, STR(KEY_STANDBY "/"), volume_standby_fields, NULL);
	const struct background_limits one = { 1, 1, .lasting = true };
	struct volume_standby s;
	bool any = false;

	while (RECORDS_NEXT(&all, &s)) {
		any = true;
		if (is_due(api, t, &s))
			background_run(api, standby_update, s.account, s.volume);
	}
	if (any && any_node_is_lost(t))
		background_run_within(api, exposed_parts_copy, STR(""), STR(""), one);
}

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
