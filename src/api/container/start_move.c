/* A container that cannot start where it is: a firm one (store/container/booking.h) whose node has
 * filled up while it was stopped, or one that was created before the one whose network it joins. */
#include "api/container/create_steps.h"

#include "api/handler.h"
#include "api/volume/migrations.h"
#include "model/container/sizing.h"
#include "model/node/failover.h"
#include "sched/place.h"

#include <errno.h>

static bool lacks_room(struct req *r, const struct container *c, struct place_need *need)
{
	struct container started = *c;
	struct node_room room = { 0 };

	if (!sizing_is_firm(c) || !c->booking.released ||
	    api_get(r, key_make(&r->arena, KEY_ROOM, c->node), node_room_fields, &room,
	            &(struct err){ 0 }) < 0)
		return false;
	started.booking.released = room.drained = false;
	*need = place_need_of(&started);
	return place_fits(&room, need) == PLACE_MEMORY;
}

static int await_switch(struct req *r, struct str id, struct err *e)
{
	for (;;) {
		auto_view t = { 0 };
		auto_arena a = ARENA_INIT;
		struct migration m = { 0 };
		struct node source = { 0 };
		int64_t seen;

		if (api_view(r, &t, e) ||
		    view_get(&t, &a, key_make(&a, KEY_MIGRATION, who(r)->login, id),
		             migration_fields, &m, e) < 0)
			return -1;
		if (m.switched)
			return 0;
		if (!str_is(m.state, "running"))
			return err_set(e, EIO, "%.*s",
			               STR_ARG(m.error.n ? m.error : STR("the move was stopped")));
		view_get(&t, &a, key_make(&a, KEY_NODE, m.source), node_fields, &source, NULL);
		if (node_is_lost(&source))
			return err_set(e, EAGAIN, "its node was lost");
		seen = view_revision(&t);
		view_end(&t);
		if (api_wait(r, seen, e))
			return -1;
	}
}

/* The start of another user of its volumes may have begun the move. */
static int move(struct req *r, const struct container *c, struct str node, struct err *e)
{
	const struct migration_begin q = {
		.container = c->id, .node = node, .automatic = true, .if_idle = true
	};
	struct migration m;

	if (api_migration_begin(r, &q, &m, e) &&
	    (api_migration_find(r, c->id, &m, &(struct err){ 0 }) || !migration_is_pending(&m)))
		return -1;
	return await_switch(r, m.id, e);
}

int start_move(struct req *r, struct container *c, struct err *e)
{
	struct container other = { 0 };
	struct place_need need;
	struct err why;

	if (c->asked.network_mode.n &&
	    named_container(r, str_drop(c->asked.network_mode, strlen("container:")), &other,
	                    &why) == 0 &&
	    container_is_running(&other) && !str_eq(other.node, c->node)) {
		if (move(r, c, other.node, e))
			return err_wrap(e,
			                "container %.*s cannot move to the node of %.*s, whose "
			                "network it joins",
			                STR_ARG(c->name), STR_ARG(other.name));
		return named_container(r, c->id, c, e) ? -1 : 1;
	}
	if (!lacks_room(r, c, &need))
		return 0;
	if (move(r, c, STR_NONE, &why) == 0)
		return named_container(r, c->id, c, e) ? -1 : 1;
	return err_set(e, ENOSPC,
	               "the node of container %.*s has too little memory left for %lld MiB, and it "
	               "cannot move: %s. Stop other containers, or ask the operator for more room",
	               STR_ARG(str_head(c->name, 64)), (long long)(need.size.memory >> 20),
	               why.code == ENOSPC ? "no other node has room and fits its constraints"
	                                  : why.msg);
}
