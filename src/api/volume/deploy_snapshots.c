#include "api/volume/deploy_snapshots.h"

#include "api/handler.h"
#include "api/volume/volume_snapshots.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/log.h"
#include "model/keys.h"
#include "model/project/deploy.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>

bool deploy_snapshot_has_expired(const struct volume_snapshot *s, int64_t now_ns)
{
	return snapshot_name_is_automatic(s->name) &&
	       now_ns - s->created.ns > DEPLOY_SNAPSHOT_DAYS * NS_PER_DAY;
}

/* While a volume's node is lost, a snapshot may be all that is left of it. */
static bool has_lost_its_home(struct req *r, struct str name)
{
	struct volume v = { 0 };
	struct node home = { 0 };
	struct err e;

	if (api_volume_find(r, name, &v, &e))
		return e.code != ENOENT;
	return v.node.n &&
	       (api_get(r, key_make(&r->arena, KEY_NODE, v.node), node_fields, &home, &e) != 1 ||
	        str_is(home.state, "lost"));
}

/* Another manager may delete the same snapshot. */
static void expire(struct req *r, struct str login)
{
	struct volume_snapshots all;
	struct err e;

	(void)login;
	if (api_volume_snapshots(r, STR_NONE, &all, &e))
		return;
	for (const struct volume_snapshot *s = all.v; s < all.v + all.n; s++)
		if (deploy_snapshot_has_expired(s, agreed_known_ns()) &&
		    !has_lost_its_home(r, s->volume) && api_volume_snapshot_remove(r, s, &e) &&
		    e.code != ENOENT && e.code != EAGAIN)
			log_failed("an old snapshot of a deploy cannot be deleted", &e);
}

static void accounts_scan(struct api *api, struct view_txn *t)
{
	const struct background_limits any = { .all = SIZE_MAX, .per_account = 1 };
	auto_records all = view_keys(t, STR(KEY_ACCOUNT "/"), NULL);

	while (view_keys_next(&all))
		if (view_count(t, key_prefix(&all.a, KEY_OBJECT, all.name, STR("stor"))))
			background_run_within(api, expire, all.name, all.name, any);
}

void deploy_snapshots_scan(struct api *api, struct view_txn *t)
{
	static int64_t scanned_ns;
	int64_t now_ns = agreed_known_ns();

	if (!now_ns || llabs(now_ns - scanned_ns) < NS_PER_HOUR)
		return;
	scanned_ns = now_ns;
	accounts_scan(api, t);
}
