#include "docker/builder/holds.h"

#include "base/clock.h"
#include "docker/builder/build.h"
#include "docker/builder/scratch.h"
#include "model/node/failover.h"
#include "model/node/node_kind.h"

#define ASK_MS     5000
#define FRESH_MS   20
#define FRESH_PART 4 /* times as long as the asking took, which may be a timeout */

int holder_new(struct req *r, struct str *id, struct err *e)
{
	return scratch_new_on(r, STR_NONE, id, e);
}

int hold_add(struct build *b, struct str name, struct err *e)
{
	const struct build_file in = { .account = who(b->r)->login,
		                       .id = b->holder.n ? b->holder : b->scratch,
		                       .path = name };

	return api_node(b->r, OP_BUILD_HOLD, build_file_fields, &in, NULL, NULL, NULL, 0, NULL,
	                NULL, NODE_TIMEOUT_MS, e);
}

static void holds_read(struct req *r, struct holds *h)
{
	const struct build_file in = { .account = who(r)->login };
	struct nodes nodes = { 0 };
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct err ignored;

	if (api_view(r, &t, &ignored) || view_nodes(&t, &a, &nodes, &ignored))
		return;
	view_end(&t);
	for (const struct node *n = nodes.v; n < nodes.v + nodes.n; n++) {
		struct text_reply held = { 0 };

		if (node_is_lost(n) || !node_is_manager(n) ||
		    api_on(r, n->id, OP_BUILD_HOLDS, build_file_fields, &in, text_reply_fields,
		           &held, NULL, 0, NULL, NULL, ASK_MS, &ignored))
			continue;
		for (struct str name; str_next(&held.text, '\n', &name);)
			map_put(&h->names, name, h);
	}
}

bool holds_have(struct req *r, struct holds *h, struct str name)
{
	int64_t began = clock_mono_ms();

	if (began >= h->stale_ms) {
		holds_read(r, h);
		h->stale_ms = clock_mono_ms() + FRESH_MS + FRESH_PART * (clock_mono_ms() - began);
	}
	return map_get(&h->names, name);
}

void holds_release(struct holds *h)
{
	map_release(&h->names);
}
