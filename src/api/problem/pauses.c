/* Volumes whose snapshots pause their containers for so long that they will soon fail. */
#include "api/problem/list.h"

#include "api/object/blobs.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/migration.h"
#include "model/volume/volume_default.h"
#include "model/volume/write_tracking.h"
#include "store/volume/lasting.h"

#include <sys/param.h>

static struct str remedy_of(struct problem_search *s, const struct volume *v)
{
	struct node home = { 0 };

	if (view_get(s->t, s->a, key_make(s->a, KEY_DRBD_VOLUME, v->account, v->name),
	             drbd_volume_public_fields, &(struct drbd_volume){ 0 }, NULL) == 1)
		return STR("a volume with two copies cannot clone its files, so split it into "
		           "smaller ones");
	view_get(s->t, s->a, key_make(s->a, KEY_NODE, v->node), node_fields, &home, NULL);
	return arena_printf(s->a,
	                    "unless node %.*s has XFS, move the volume to one that does, or have "
	                    "an operator replace that server with `triton install --data-disk "
	                    "DEVICE --remove %.*s USER@HOST...`",
	                    STR_ARG(home.name), STR_ARG(home.name));
}

/* One long pause may be due to a busy moment of the disk. */
int check_pause(struct problem_search *s, const void *record, struct err *e)
{
	const struct snapshot_plan *plan = record;
	struct problem p = { .account = plan->account,
		             .kind = STR("volume"),
		             .name = plan->volume };
	struct volume v = { 0 };
	int64_t pause_ms = MIN(plan->last_pause_ms, plan->former_pause_ms), limit_ms;

	if (plan->tracking == TRACKING_DISTRUSTED) {
		problem_reportf(
			s, p,
			"%s, so `triton volume snapshots` warns of those that may be wrong; "
			"new ones read whole files; have an operator check the disk, and "
			"then remove " TRACKING_DISTRUST_FILE " from the node's data directory",
			tracking_reason(plan->tracking));
		return 0;
	}
	if (pause_ms < FREEZE_BRIEF_MS / 2)
		return 0;
	if (view_get(s->t, s->a, key_make(s->a, KEY_VOLUME, plan->account, plan->volume),
	             volume_fields, &v, e) < 0)
		return -1;
	limit_ms =
		volume_follows_default(&v) && default_snapshot_interval(object_tree_of(s->t, s->a))
			? FREEZE_BRIEF_MS
			: FREEZE_MAX_MS;
	if (v.node.n && pause_ms >= limit_ms / 2)
		problem_reportf(
			s, p, "its snapshots pause its containers for %.1f s, and fail at %g s; %s",
			(double)pause_ms / 1000, (double)limit_ms / 1000, remedy_of(s, &v).p);
	return 0;
}
