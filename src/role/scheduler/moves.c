/* Which containers the scheduler takes from lost and drained nodes. */
#include "role/scheduler/decisions.h"

#include "api/object/blobs.h"
#include "base/log.h"
#include "model/container/reach.h"
#include "model/keys.h"
#include "model/node/failover.h"
#include "model/node/shutdown.h"
#include "store/service/task_files.h"
#include "store/view_records.h"

struct pass {
	struct view_txn *t;
	struct arena *a;
	struct cluster dc;
	const struct liveness *liveness;
	int64_t now_ms;
	struct move_list moves;
};

static void consider(struct pass *p, const struct departure *d, struct str id)
{
	auto_arena a = ARENA_INIT;
	struct container c = { 0 };
	int64_t silent_ms = 0;
	struct str account;
	bool has_files;

	if (view_get_raw(p->t, &a, key_make(&a, KEY_CONTAINER_OWNER, id), &account, NULL) != 1 ||
	    view_get(p->t, &a, key_make(&a, KEY_CONTAINER, account, id), container_fields, &c,
	             NULL) != 1 ||
	    !str_eq(c.node, d->node->id) || !(container_moves(&c) || task_is_active(&c)))
		return;
	has_files = !c.task.id.n || task_moves_alone(object_tree_of(p->t, &a), &c);
	if (d->verdict.replace) {
		bool fenced = container_is_fenced(&c, &p->dc) || !container_moves(&c);

		if (has_files && view_count(p->t, key_make(&a, KEY_ABSENCE, c.node)))
			return; /* its files come back with its node */
		if ((fenced && !d->verdict.leave) || liveness_may_run(p->liveness, id, p->now_ms))
			return;
		silent_ms = fenced ? WATCH_MOVE_MS : WATCH_REPLACE_MS;
	} else if (c.move || c.held || !has_files) { /* the planner replaces other tasks */
		return;
	}
	ARENA_APPEND(p->a, &p->moves,
	             (struct move){ .id = arena_str(p->a, id),
	                            .account = arena_str(p->a, account),
	                            .from = d->node,
	                            .silent_ms = silent_ms });
}

/* Each container has a range of user ids on its node, so those keys are an index by node. */
static int consider_node(struct pass *p, const struct departure *d, struct err *e)
{
	auto_records all = view_keys(p->t, key_prefix(p->a, KEY_UID_RANGE, d->node->id), e);

	while (view_keys_next(&all))
		consider(p, d, all.val);
	return all.failed ? -1 : 0;
}

struct move_list containers_to_move(struct view_txn *t, struct arena *a,
                                    const struct departures *nodes, const struct liveness *liveness,
                                    int64_t now_ms)
{
	struct pass p = { .t = t, .a = a, .liveness = liveness, .now_ms = now_ms };
	struct err e;
	int rc = view_cluster(t, a, &p.dc, &e);

	for (size_t i = 0; rc >= 0 && i < nodes->n; i++)
		rc = consider_node(&p, &nodes->v[i], &e);
	if (rc < 0)
		log_failed("the state cannot be read", &e);
	return p.moves;
}

struct container_move move_command(const struct move *m)
{
	return (struct container_move){ .id = m->id,
		                        .account = m->account,
		                        .node = m->from->id,
		                        .lost = m->silent_ms > 0,
		                        .leased = m->silent_ms == WATCH_REPLACE_MS };
}
