#include "store/container/booking.h"

#include "base/size.h"
#include "model/account/grant.h"
#include "model/container/sizing.h"
#include "model/container/vm.h"
#include "model/door/door.h"
#include "store/account/tenancy.h"
#include "store/service/service.h"

#include <errno.h>

static bool is_at_rest(const struct container *ct)
{
	return ct->want != WANT_RUNNING && !container_is_running(ct);
}

static bool reserves_memory(const struct container *ct)
{
	struct place_need need = place_need_of(ct);

	return need.size.memory && !need.elastic && !ct->task.retired;
}

static int room_of(struct command_env *c, const struct container *ct, struct node_room *room,
                   struct err *e)
{
	return txn_get(c->t, c->a, key_make(c->a, KEY_ROOM, ct->node), node_room_fields, room, e) <
	                       0
	               ? -1
	               : 0;
}

/* Changes the books, and on success the container. */
static int set_released(struct command_env *c, struct container *ct, bool released, struct err *e)
{
	struct container after = *ct;

	after.booking.released = released;
	if (place_resize(c, ct, &after, e))
		return -1;
	*ct = after;
	return 0;
}

/* The container that `ct` replaces or is replaced by, if it is `released` or not as asked, and on
 * the same node once `ct` has one. Returns 1, 0 or -1. */
static int counterpart(struct command_env *c, const struct container *ct, bool released,
                       struct container *out, struct err *e)
{
	struct service_copies copies;

	if (service_copies(c, ct, &copies, e))
		return -1;
	for (const struct service_copy *s = copies.v; s < copies.v + copies.n; s++) {
		if (!s->same_number || (ct->node.n && !str_eq(ct->node, s->node)))
			continue;
		*out = (struct container){ 0 };
		if (txn_get(c->t, c->a, key_make(c->a, KEY_CONTAINER, ct->account, s->id),
		            container_fields, out, e) < 0)
			return -1;
		if (out->booking.released == released && !out->task.id.n)
			return 1;
	}
	return 0;
}

/* Unlike memory, disk is lent once and for all: a quota cannot be taken back from files. */
static int64_t disk_lent(const struct container *ct, const struct node_room *room)
{
	struct str stated = pairs_value(&ct->host.storage_opt, "size");
	int64_t bytes;

	if (stated.n && size_parse(stated, &bytes, NULL) == 0)
		return bytes;
	return ct->host.memory ? 0 : room->has.disk;
}

int booking_place(struct command_env *c, struct container *ct, struct err *e)
{
	struct account owner = { 0 };
	struct node_room room = { 0 };
	struct place_need need;
	struct container old;
	int replaces;

	if (account_get(c, ct->account, &owner, e) < 0)
		return -1;
	sizing_follow_grant(ct, &owner);
	container_show_package(c, ct);
	replaces = reserves_memory(ct) && !ct->task.id.n ? counterpart(c, ct, false, &old, e) : 0;
	if (replaces < 0 || place_choose_instead_of(c, ct, replaces ? &old : NULL, e))
		return -1;
	if (!replaces && !ct->booking.overcommits)
		return 0;
	if (room_of(c, ct, &room, e))
		return -1;
	need = place_need_of(ct);
	ct->booking.released = ct->booking.overcommits || place_fits(&room, &need) != PLACE_OK;
	if (ct->booking.overcommits && !owner.limits.disk)
		ct->disk_most = ct->booking.disk = disk_lent(ct, &room);
	return 0;
}

/* Compose 1 starts the new container before it removes the stopped old one. Returns 1, 0 or -1. */
static int release_counterpart(struct command_env *c, const struct container *ct, struct err *e)
{
	struct container old;
	int found = counterpart(c, ct, false, &old, e);

	if (found <= 0 || !is_at_rest(&old))
		return found < 0 ? -1 : 0;
	return set_released(c, &old, true, e) || container_save(c, &old, e) ? -1 : 1;
}

int booking_start(struct command_env *c, struct container *ct, struct err *e)
{
	const struct container before = *ct;
	struct account owner = { 0 };

	if (account_get(c, ct->account, &owner, e) < 0)
		return -1;
	sizing_follow_grant(ct, &owner);
	ct->booking.released = false;
	if (place_resize(c, &before, ct, e) == 0)
		return 0;
	if (e->code == ENOSPC && release_counterpart(c, ct, e) == 1)
		return place_resize(c, &before, ct, e);
	return -1;
}

int booking_follow_stop(struct command_env *c, struct container *ct, struct err *e)
{
	if (!ct->booking.overcommits || ct->booking.released || ct->task.retired || !is_at_rest(ct))
		return 0;
	return set_released(c, ct, true, e);
}

int booking_hand_over(struct command_env *c, const struct container *gone, struct err *e)
{
	struct container next;
	struct err why;
	int found = reserves_memory(gone) ? counterpart(c, gone, true, &next, e) : 0;

	if (found <= 0 || next.booking.overcommits || place_lost(c, gone->node))
		return found < 0 ? -1 : 0;
	if (set_released(c, &next, false, &why) == 0)
		return container_save(c, &next, e);
	return why.code == ENOSPC ? 0 : err_set(e, why.code, "%s", why.msg);
}

int booking_suggest_grant(struct command_env *c, const struct container *ct, struct err *e)
{
	struct tenancy tenancy;

	if (ct->booking.overcommits || !ct->resources.memory || container_is_vm(ct) ||
	    container_is_door(ct))
		return -1;
	if (tenancy_load(c, &tenancy, &(struct err){ 0 }) == 0 && tenancy.on)
		return err_set(e, e->code,
		               "%s. Remove containers that you no longer need, stopped "
		               "ones too, or ask the operator for more room",
		               arena_cstr(c->a, str_of(e->msg)));
	return err_set(e, e->code,
	               "%s. Each container reserves its whole package, unless an operator runs "
	               "`triton account allow %.*s " GRANT_OVERCOMMIT "`",
	               arena_cstr(c->a, str_of(e->msg)), STR_ARG(ct->account));
}
