#include "store/container/booking.h"

#include "base/size.h"
#include "base/version.h"
#include "billing/calendar.h"
#include "billing/money.h"
#include "model/account/grant.h"
#include "model/container/sizing.h"
#include "model/container/vm.h"
#include "model/door/door.h"
#include "model/service/service.h"
#include "sched/limits.h"
#include "store/account/tenancy.h"
#include "store/books.h"
#include "store/service/service.h"

#include <errno.h>
#include <sys/param.h>

#define UNSTARTED_MAX 64 /* of an account, that placement takes into account */

static const struct field state_fields[] = {
	FIELD(1, container, id, "id", 0),
	FIELD(3, container, account, "account", 0),
	FIELD_OBJ(12, container, resources, "resources", 0, resources_fields),
	FIELD(20, container, want, "want", 0),
	FIELD(40, container, status, "status", 0),
	FIELD_OBJ(75, container, booking, "booking", 0, booking_fields),
	FIELD_END,
};

static bool is_at_rest(const struct container *ct)
{
	return ct->want != WANT_RUNNING && !container_is_running(ct);
}

/* Today and from now on, since nothing happens at midnight that could release a container. */
static bool stopped_time_is_paid(struct command_env *c, struct str package)
{
	struct price_history h = { 0 };
	const struct price *p;

	txn_get(c->t, c->a, key_make(c->a, KEY_PRICES, package), price_history_fields, &h, NULL);
	for (p = price_on(&h, c->now_ns / NS_PER_DAY); p && p->stopped; p++)
		if (p == &h.prices.v[h.prices.n - 1])
			return true;
	return false;
}

/* A task gives its room back when it is retired, and a suspended container starts by itself. */
static bool needs_no_room_at_rest(struct command_env *c, const struct container *ct)
{
	if (ct->booking.overcommits)
		return true;
	return ct->booking.firm && !ct->task.id.n && !ct->suspended &&
	       !stopped_time_is_paid(c, ct->resources.package);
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

/* Unlike memory, the ceiling of its files stays if the grant is withdrawn. */
static int64_t disk_lent(const struct container *ct, const struct node_room *room)
{
	struct str stated = pairs_value(&ct->host.storage_opt, "size");
	int64_t bytes;

	if (stated.n && size_parse(stated, &bytes, NULL) == 0)
		return bytes;
	return ct->host.memory ? 0 : room->has.disk;
}

bool booking_new_is_firm(struct command_env *c)
{
	struct tenancy tenancy;

	return tenancy_load(c, &tenancy, &(struct err){ 0 }) == 0 && tenancy.on &&
	       records_known(c, RECORDS_0_9);
}

/* One with neither an id nor a placement only finds a home for a volume. A service that is not on
 * record yet is one that a deploy is planning. */
static bool gets_firm_terms(struct command_env *c, const struct container *ct)
{
	struct service s = { 0 };

	if (!(ct->id.n || c->placement) || ct->booking.own || !booking_new_is_firm(c) ||
	    (!ct->host.memory && pairs_get(&ct->config.labels, STR(LABEL_BUILD))))
		return false;
	return !ct->task.service.n ||
	       txn_get(c->t, c->a, service_key(c->a, ct->account, ct->task.service), service_fields,
	               &s, NULL) != 1 ||
	       s.firm;
}

/* Where all nodes are small, a smaller package takes the place of the default one. */
static int default_size_fit(struct command_env *c, struct container *ct, struct err *e)
{
	auto_scan rooms = scan_all(c, STR(KEY_ROOM "/"), node_room_fields, e);
	struct node_room room;
	int64_t memory = 0;

	if (ct->host.memory || pairs_get(&ct->config.labels, STR(PACKAGE_LABEL)) ||
	    container_is_vm(ct))
		return 0;
	while (memory < FIRM_DEFAULT_MAX && SCAN_NEXT(&rooms, &room))
		memory = MAX(memory, sizing_firm_default(room.has.memory));
	memory = MAX(memory, ct->host.memory_reservation);
	if (rooms.rc || !memory || memory >= FIRM_DEFAULT_MAX)
		return rooms.rc;
	ct->host.memory = memory;
	ct->asked.no_memory = true;
	return container_resources(c, ct, &ct->resources, e);
}

/* Books the account's containers that are created and have yet to start, as far as they fit. */
static int unstarted_book(struct command_env *c, struct str account, struct err *e)
{
	auto_scan all = scan_all(c, key_prefix(c->a, KEY_CONTAINER, account), state_fields, e);
	struct strs keys = { 0 };
	struct container ct;

	while (SCAN_NEXT(&all, &ct))
		if (ct.status == STATUS_CREATED && ct.booking.released && sizing_is_firm(&ct) &&
		    keys.n < UNSTARTED_MAX)
			strs_add(c->a, &keys, arena_str(c->a, all.key));
	for (size_t i = 0; i < keys.n; i++) {
		ct = (struct container){ 0 };
		if (txn_get(c->t, c->a, keys.v[i], container_fields, &ct, e) < 0 ||
		    (set_released(c, &ct, false, e) && e->code != ENOSPC))
			return -1;
	}
	return all.rc;
}

/* Compose creates all its containers before it starts one. They hold no room until then, but if
 * possible each goes where it can start beside the others. */
static int node_choose(struct command_env *c, struct container *ct, const struct container *old,
                       struct err *e)
{
	struct txn_mark mark = txn_mark(c->t);
	int rc;

	if (!sizing_is_firm(ct) || ct->task.id.n)
		return place_choose_instead_of(c, ct, old, e);
	rc = unstarted_book(c, ct->account, e) ?: place_choose_instead_of(c, ct, old, e);
	if (txn_undo(c->t, mark, e))
		return -1;
	return rc && e->code == ENOSPC ? place_choose_instead_of(c, ct, old, e) : rc;
}

int booking_size(struct command_env *c, struct container *ct, struct err *e)
{
	struct account owner = { 0 };

	if (account_get(c, ct->account, &owner, e) < 0)
		return -1;
	sizing_follow_grant(ct, &owner);
	ct->booking.own = container_is_datacenters(ct);
	ct->booking.firm = gets_firm_terms(c, ct);
	return sizing_is_firm(ct) ? default_size_fit(c, ct, e) : 0;
}

int booking_place(struct command_env *c, struct container *ct, struct err *e)
{
	struct node_room room = { 0 };
	struct place_need need;
	struct container old;
	int replaces;

	if (booking_size(c, ct, e))
		return -1;
	container_show_package(c, ct);
	replaces = reserves_memory(ct) && !ct->task.id.n ? counterpart(c, ct, false, &old, e) : 0;
	if (replaces < 0 || node_choose(c, ct, replaces ? &old : NULL, e))
		return -1;
	if (!replaces && !needs_no_room_at_rest(c, ct))
		return 0;
	if (room_of(c, ct, &room, e))
		return -1;
	need = place_need_of(ct);
	ct->booking.released = needs_no_room_at_rest(c, ct) || place_fits(&room, &need) != PLACE_OK;
	if (ct->booking.overcommits)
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

static int limit_check(struct command_env *c, const struct account *owner, int64_t more,
                       struct err *e)
{
	struct limits before, after;

	if (!owner->limits.memory || more <= 0)
		return 0;
	if (books_read(c->t, owner->login, &before, e))
		return -1;
	after = before;
	after.memory += more;
	return limits_check(owner, &before, &after, e);
}

int booking_start(struct command_env *c, struct container *ct, struct err *e)
{
	const struct container before = *ct;
	struct account owner = { 0 };

	if (account_get(c, ct->account, &owner, e) < 0)
		return -1;
	sizing_follow_grant(ct, &owner);
	ct->booking.released = false;
	if (limit_check(c, &owner, limits_memory_of(ct) - limits_memory_of(&before), e))
		return -1;
	if (place_resize(c, &before, ct, e) == 0)
		return 0;
	if (e->code == ENOSPC && release_counterpart(c, ct, e) == 1)
		return place_resize(c, &before, ct, e);
	return -1;
}

int booking_follow_stop(struct command_env *c, struct container *ct, struct err *e)
{
	if (ct->booking.released || ct->task.retired || !is_at_rest(ct) ||
	    !needs_no_room_at_rest(c, ct))
		return 0;
	return set_released(c, ct, true, e);
}

int booking_hand_over(struct command_env *c, const struct container *gone, struct err *e)
{
	struct container next;
	struct err why;
	int found = reserves_memory(gone) ? counterpart(c, gone, true, &next, e) : 0;

	if (found <= 0 || next.booking.overcommits || next.booking.firm ||
	    place_lost(c, gone->node))
		return found < 0 ? -1 : 0;
	if (set_released(c, &next, false, &why) == 0)
		return container_save(c, &next, e);
	return why.code == ENOSPC ? 0 : err_set(e, why.code, "%s", why.msg);
}

int booking_follow_price(struct command_env *c, struct str package, struct err *e)
{
	auto_scan all = scan_all(c, STR(KEY_CONTAINER "/"), state_fields, e);
	struct command_env owner = *c;
	struct strs keys = { 0 };
	struct container ct;

	if (stopped_time_is_paid(c, package))
		return 0;
	while (SCAN_NEXT(&all, &ct))
		if (ct.booking.firm && !ct.booking.released && is_at_rest(&ct) &&
		    str_eq(ct.resources.package, package))
			strs_add(c->a, &keys, arena_str(c->a, all.key));
	for (size_t i = 0; i < keys.n && txn_set(c->t).n < TXN_SET_MAX / 4; i++) {
		ct = (struct container){ 0 };
		if (txn_get(c->t, c->a, keys.v[i], container_fields, &ct, e) < 0)
			return -1;
		owner.account = ct.account;
		if (needs_no_room_at_rest(c, &ct) && container_save(&owner, &ct, e))
			return -1;
	}
	return all.rc;
}

int booking_suggest_grant(struct command_env *c, const struct container *ct, struct err *e)
{
	struct tenancy tenancy;

	if (ct->booking.overcommits || !ct->resources.memory || container_is_vm(ct) ||
	    container_is_door(ct))
		return -1;
	if (tenancy_load(c, &tenancy, &(struct err){ 0 }) == 0 && tenancy.on)
		return err_set(e, e->code,
		               "%s. Use a smaller -m, remove containers that you no longer "
		               "need, or ask the operator for more room",
		               arena_cstr(c->a, str_of(e->msg)));
	return err_set(e, e->code,
	               "%s. Each container reserves its whole package, unless an operator runs "
	               "`triton account allow %.*s " GRANT_OVERCOMMIT "`",
	               arena_cstr(c->a, str_of(e->msg)), STR_ARG(ct->account));
}
