#include "store/volume/snapshot_doubt.h"

#include "model/account/account.h"
#include "model/keys.h"
#include "object/reserved.h"
#include "store/state_walk.h"
#include "store/volume/snapshot_list.h"

static int mark_add(struct object_tree state, const struct volume_snapshot *s,
                    struct snapshot_marks *out, struct err *e)
{
	struct snapshot_mark mark = {
		arena_str(state.a, s->volume),
		{ .path = arena_str(state.a, s->path), .set_meta = true },
	};
	struct pairs *headers = &mark.change.object.meta.headers;
	struct object_walk walk;
	const struct object *now = object_find(state, mark.change.path, &walk, e);

	if (!now)
		return -1;
	for (size_t i = 0; i < now->meta.headers.n; i++)
		ARENA_APPEND(state.a, headers, now->meta.headers.v[i]);
	pairs_set(state.a, headers, STR(SNAPSHOT_SUSPECT_HEADER), STR("true"));
	ARENA_APPEND(state.a, out, mark);
	return 0;
}

static int account_add(struct object_tree state, struct str login, struct str node,
                       struct snapshot_marks *out, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct object_tree scratch = state;
	struct volume_snapshots all, doubted;

	scratch.a = &a;
	if (snapshots_list(scratch, login, STR(""), &all, e))
		return -1;
	for (size_t first = 0, end = 0; first < all.n; first = end) {
		while (end < all.n && str_eq(all.v[end].volume, all.v[first].volume))
			end++;
		doubted = snapshots_in_doubt(
			&a, &(struct volume_snapshots){ all.v + first, end - first }, node);
		for (size_t i = 0; i < doubted.n; i++)
			if (mark_add(state, &doubted.v[i], out, e))
				return -1;
	}
	return 0;
}

int snapshot_marks_plan(struct object_tree state, struct str node, struct snapshot_marks *out,
                        struct err *e)
{
	auto_state_walk all = { .state = state, .prefix = STR(KEY_ACCOUNT "/") };
	struct account owner;
	int more, rc = 0;

	*out = (struct snapshot_marks){ 0 };
	while ((more = STATE_NEXT(&all, account_fields, &owner, e)) > 0)
		rc |= account_add(state, owner.login, node, out, e);
	return more ?: rc;
}
