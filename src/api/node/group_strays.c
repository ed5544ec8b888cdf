#include "api/node/group_strays.h"

#include "base/find.h"
#include "model/container/container.h"
#include "model/keys.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/migration.h"
#include "model/volume/removed_volume.h"
#include "model/volume/volume_standby.h"
#include "store/view_records.h"

#include <stdlib.h>

struct search {
	struct group_survey *s;
	struct arena *a;
};

static int login_compare(const void *x, const void *y)
{
	return str_cmp(((const struct account *)x)->login, ((const struct account *)y)->login);
}

int group_survey_begin(struct view_txn *t, struct arena *a, struct group_survey *out, struct err *e)
{
	struct accounts *all = &out->accounts;

	*out = (struct group_survey){ 0 };
	if (view_nodes(t, a, &out->nodes, e) ||
	    view_list(t, a, STR(KEY_ACCOUNT "/"), account_fields, sizeof *all->v, all, e))
		return -1;
	if (all->n)
		qsort(all->v, all->n, sizeof *all->v, login_compare);
	return 0;
}

static void consider(struct search *x, struct str login, struct str node, struct stray it)
{
	struct group_survey *s = x->s;

	it.node = FIND_BY(&s->nodes, id, node);
	it.owner = bsearch(&(struct account){ .login = login }, s->accounts.v, s->accounts.n,
	                   sizeof *it.owner, login_compare);
	if (!it.node || !it.owner || group_takes(it.node, it.owner))
		return;
	it.stays = group_suits(it.node, it.owner);
	it.name = arena_str(x->a, it.name);
	it.key = arena_str(x->a, it.key);
	ARENA_APPEND(x->a, &s->strays, it);
}

static int work_find(struct search *x, struct view_txn *t, struct err *e)
{
	auto_records containers = view_records(t, STR(KEY_CONTAINER "/"), container_fields, e);
	auto_records volumes = view_records(t, STR(KEY_VOLUME "/"), volume_fields, e);
	struct container c;
	struct volume v;

	while (RECORDS_NEXT(&containers, &c))
		consider(x, c.account, c.node,
		         (struct stray){ STRAY_CONTAINER, .name = c.name, .key = containers.key });
	while (RECORDS_NEXT(&volumes, &v))
		consider(x, v.account, v.node,
		         (struct stray){ STRAY_VOLUME, .name = v.name, .key = volumes.key });
	return containers.failed || volumes.failed ? -1 : 0;
}

static int spares_find(struct search *x, struct view_txn *t, struct err *e)
{
	auto_records standbys = view_records(t, STR(KEY_STANDBY "/"), volume_standby_fields, e);
	auto_records pairs =
		view_records(t, STR(KEY_DRBD_VOLUME "/"), drbd_volume_public_fields, e);
	struct volume_standby s;
	struct drbd_volume m;

	while (RECORDS_NEXT(&standbys, &s))
		consider(x, s.account, s.node, (struct stray){ STRAY_STANDBY, .name = s.volume });
	while (RECORDS_NEXT(&pairs, &m))
		consider(x, m.account, m.standby,
		         (struct stray){ STRAY_SECOND_COPY, .name = m.volume, .key = pairs.key });
	return standbys.failed || pairs.failed ? -1 : 0;
}

static int leftovers_find(struct search *x, struct view_txn *t, struct err *e)
{
	auto_records removed = view_records(t, STR(KEY_REMOVED "/"), removed_volume_fields, e);
	auto_records moves = view_records(t, STR(KEY_MIGRATION "/"), migration_fields, e);
	auto_arena a = ARENA_INIT;
	struct strs unchecked = { 0 };
	struct removed_volume it;
	struct migration m;

	while (RECORDS_NEXT(&removed, &it)) {
		if (it.unchecked)
			strs_add(&a, &unchecked, arena_str(&a, it.move));
		if (!it.move.n ||
		    !view_count(t, key_make(&a, KEY_MIGRATION, it.volume.account, it.move)))
			consider(x, it.volume.account, it.node,
			         (struct stray){ STRAY_REMOVED, .name = it.volume.name });
	}
	while (RECORDS_NEXT(&moves, &m))
		if (m.switched)
			consider(x, m.account, m.source,
			         (struct stray){ STRAY_OLD_COPY, .name = m.id,
			                         .unchecked = str_is(m.state, "running") ||
			                                      strs_has(&unchecked, m.id) });
	return removed.failed || moves.failed ? -1 : 0;
}

int group_survey_finish(struct view_txn *t, struct arena *a, struct group_survey *s, struct err *e)
{
	struct search x = { s, a };

	return work_find(&x, t, e) ?: spares_find(&x, t, e) ?: leftovers_find(&x, t, e);
}

bool group_survey_has_taker(const struct group_survey *s, const struct account *owner)
{
	for (const struct node *n = s->nodes.v; n < s->nodes.v + s->nodes.n; n++)
		if (node_is_open_to(n, owner))
			return true;
	return false;
}

bool group_change_is_held_up(const struct group_survey *s, const struct node *n,
                             const struct account *a)
{
	for (const struct stray *it = s->strays.v; it < s->strays.v + s->strays.n; it++)
		if (stray_holds_up(it, n, a))
			return true;
	return false;
}
