/* After a migration, Compose services start in the order of their depends_on. Otherwise one that
 * exits without its database, and has no restart policy, would not survive a drain, and a project's
 * site would answer with errors where the door could hold its requests. */
#include "node/volume/transfer.h"

#include "base/clock.h"
#include "base/find.h"
#include "sched/stop_order.h"
#include "store/service/service.h"

#include <stdlib.h>

#define LABEL_SERVICE    "com.docker.compose.service"
#define LABEL_DEPENDS_ON "com.docker.compose.depends_on" /* SERVICE:CONDITION:RESTART,... */

#define POLL_MS 100
/* From its stop. It covers the first health check at the default interval, and breaks cycles. */
#define WAIT_MAX_NS (45 * NS_PER_SECOND)

static struct str label(const struct container *c, const char *name)
{
	return pairs_value(&c->config.labels, name);
}

static bool waits_for(const struct container *c, const struct container *other)
{
	struct str rest = label(c, LABEL_DEPENDS_ON), entry, service, condition;

	if (other->want != WANT_RUNNING ||
	    !str_eq(label(c, LABEL_COMPOSE_PROJECT), label(other, LABEL_COMPOSE_PROJECT)))
		return false;
	while (str_next(&rest, ',', &entry)) {
		str_cut(entry, ':', &service, &condition);
		if (str_eq(service, label(other, LABEL_SERVICE)))
			return other->gen < other->held_gen ||
			       (str_starts(condition, STR("service_healthy")) &&
			        str_is(other->health, "starting"));
	}
	return false;
}

/* A project keeps no conditions, so as in its deploy, a task waits for any health check. */
static bool task_waits_for(struct arena *a, struct services all, const struct container *c,
                           const struct container *other)
{
	const struct service *needed = FIND_BY(&all, id, other->task.service);
	struct services dependents;

	if (!needed || other->want != WANT_RUNNING ||
	    (other->gen >= other->held_gen && !str_is(other->health, "starting")))
		return false;
	dependents = stop_order_dependents(a, all, needed);
	return FIND_BY(&dependents, id, c->task.service) != NULL;
}

static bool waits_for_member(struct view_txn *t, const struct container *c,
                             const struct migration *m)
{
	struct services services = { 0 };
	auto_arena lasting = ARENA_INIT;

	if (c->task.id.n && view_list(t, &lasting, key_prefix(&lasting, KEY_SERVICE, c->account),
	                              service_fields, sizeof *services.v, &services, NULL))
		return false;
	for (size_t i = 0; i < m->containers.n; i++) {
		auto_arena a = ARENA_INIT;
		struct str key = key_make(&a, KEY_CONTAINER, c->account, m->containers.v[i].key);
		struct container other = { 0 };

		if (view_get(t, &a, key, container_fields, &other, NULL) == 1 &&
		    (c->task.id.n ? task_waits_for(&a, services, c, &other) : waits_for(c, &other)))
			return true;
	}
	return false;
}

bool start_order_waits(struct local *l, struct view_txn *t)
{
	const struct container *c = &l->rec;
	struct migrations all = { 0 };
	auto_arena a = ARENA_INIT;

	if (c->start_gen != c->held_gen || c->gen >= c->start_gen ||
	    (!c->task.id.n && !label(c, LABEL_DEPENDS_ON).n) ||
	    llabs(clock_wall_ns() - c->finished.ns) > WAIT_MAX_NS)
		return false;
	if (l->start_timer.slot)
		return true;
	if (view_list(t, &a, key_prefix(&a, KEY_MIGRATION, c->account), migration_fields,
	              sizeof *all.v, &all, NULL))
		return false;
	for (size_t i = 0; i < all.n; i++)
		if (pairs_get(&all.v[i].containers, c->id) && waits_for_member(t, c, &all.v[i])) {
			loop_after(&l->n->loop, &l->start_timer, POLL_MS);
			return true;
		}
	return false;
}
