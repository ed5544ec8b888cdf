/* What must always hold, how services spread, and what their removal leaves. */
#include "sim/year.h"

#define LOOK_TICKS 10

static bool is_live(const struct task *t)
{
	return t->container.n && !task_has_ended(t);
}

/* --- always --- */

static void check_service(const struct service *s)
{
	struct tasks all = tasks_of(s);

	EACH_IN (t, all) {
		int in_slot = 0, on_node = 0;

		EACH_IN (other, all) {
			bool beside = str_eq(other->node, t->node);

			in_slot += is_live(other) && other->slot == t->slot && (t->slot || beside);
			on_node += is_live(other) && other->goal == GOAL_RUN && beside;
		}
		if (in_slot > 1 + s->spec.update.start_first)
			year_fail("%.*s has %d live tasks in a slot", STR_ARG(s->spec.name),
			          in_slot);
		if (s->spec.max_per_node && on_node > s->spec.max_per_node)
			year_fail("%.*s has %d tasks on a node", STR_ARG(s->spec.name), on_node);
	}
}

void check_tasks(void)
{
	struct services all;

	READ_ALL(KEY_SERVICE, service, all);
	EACH_IN (s, all) {
		check_service(s);
	}
}

/* --- when nothing happens any more --- */

static struct app *first_broken(void)
{
	EACH_APP (app) {
		if (!app_is_whole(app))
			return app;
	}
	return NULL;
}

static bool is_shutting_down(void)
{
	EACH_HOST (h) {
		if (h->stage || h->mend_ms)
			return true;
	}
	return false;
}

struct app *settle(void)
{
	int whole = 0;

	while (is_shutting_down() && !year.failed)
		year_tick();
	apps_demand();
	for (int looks = 0; looks < SETTLE_TICKS / LOOK_TICKS && whole < 2 && !year.failed;
	     looks++) {
		year_wait(LOOK_TICKS);
		whole = first_broken() ? 0 : whole + 1;
	}
	return year.failed ? NULL : first_broken();
}

static int64_t serving_on(const struct service *s, const struct host *h)
{
	struct tasks all = tasks_of(s);
	int64_t count = 0;

	EACH_IN (t, all) {
		count += t->serving && (!h || str_eq(t->node, h->id));
	}
	return count;
}

static void check_spread(const struct app *app, int64_t serial)
{
	struct service s = service_of(app);
	int64_t moves = s.serial - serial, most = 0, least = INT64_MAX;
	struct release r = release_of(app);
	bool stays = r.storage != NO_VOLUME && r.storage != SHARED &&
	             r.storage != SHARED_FAILOVER && r.storage != BIND_READ;
	struct nodes all;

	READ_ALL(KEY_NODE, node, all);
	EACH_IN (n, all) {
		int64_t count = serving_on(&s, host_named(n->id));

		most = count > most ? count : most;
		if (host_is_reachable(host_named(n->id)) && !node_is_leaving(n) && count < least)
			least = count;
	}
	year_trace("%s has moved %d tasks", app->name.p, (int)moves);
	if (moves > (stays ? 0 : s.spec.replicas))
		year_fail("%s has moved %d tasks", app->name.p, (int)moves);
	if (!stays && !r.pinned && most - least > 1 && s.status.state != UPDATE_PAUSED &&
	    s.status.state != ROLLBACK_PAUSED && s.spec.restart.condition != RESTART_NONE)
		year_fail("%s stays crowded", app->name.p);
}

/* A node joins. Services spread to it without a gap, unless their data holds them. */
void check_rebalancing(void)
{
	int64_t serials[APPS_MAX] = { 0 };

	if (year.failed || year.host_count == HOSTS_MAX || settle())
		return;
	for (int i = 0; i < 2 * SETTLE_TICKS; i++) { /* the first half ends the moves under way */
		if (i == SETTLE_TICKS)
			host_join();
		year_tick();
		EACH_APP (app) {
			struct service s = service_of(app);

			if (i <= SETTLE_TICKS)
				serials[app - year.apps] = s.serial;
			if (s.spec.mode == MODE_REPLICATED &&
			    serving_on(&s, NULL) < s.spec.replicas - !s.spec.update.start_first)
				year_fail("%s is short of tasks while it spreads", app->name.p);
		}
	}
	EACH_APP (app) {
		if (app->spec.mode == MODE_REPLICATED)
			check_spread(app, serials[app - year.apps]);
	}
}

static size_t leftovers(void)
{
	return year_scan(STR(KEY_SERVICE "/")).n + year_scan(STR(KEY_CONTAINER "/")).n +
	       year_scan(STR(KEY_TASK_DRAINING "/")).n;
}

void check_removal(void)
{
	struct containers all;

	if (year.failed)
		return;
	READ_ALL(KEY_CONTAINER, container, all);
	EACH_IN (c, all) {
		if (!c->task.id.n)
			AS_OWNER(NULL, CMD_CONTAINER_REMOVE, container_remove,
			         { c->id, .force = true });
	}
	EACH_APP (app) {
		AS_OWNER(NULL, CMD_SERVICE_REMOVE, by_id, { service_of(app).id });
	}
	for (int i = 0; i < SETTLE_TICKS && leftovers(); i++)
		year_tick();
	if (leftovers())
		year_fail("removed services leave %zu records", leftovers());
}
