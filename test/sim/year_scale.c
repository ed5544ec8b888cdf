/* A service follows a load that changes a few times. Its requests queue, so that fewer tasks mean
 * more open requests, and the nodes measure them with noise. */
#include "sim/year.h"

#include "base/clock.h"

#include <sys/param.h>

#define IDLE_TICKS  30
#define PHASE_TICKS (12 * IDLE_TICKS)

static int64_t serving(const struct service *s)
{
	struct tasks all;
	int64_t n = 0;

	READ_ALL(KEY_TASK, task, all);
	EACH_IN (t, all) {
		n += t->serving && str_eq(t->service, s->id);
	}
	return n;
}

/* `demand` is in percent of a task. Beyond what the tasks are meant to take, it counts twice. */
static void report(const struct service *s, int64_t demand)
{
	int64_t tasks = serving(s), doors = 0;
	int64_t open = tasks ? demand + MAX(demand - 100 * tasks, 0) : 0;

	EACH_HOST (h) {
		doors += host_is_reachable(h);
	}
	EACH_HOST (h) {
		struct service_load load = {
			arena_printf(&year.tick, OWNER "/%.*s", STR_ARG(s->id)),
			open * (90 + year_roll(21)) / 100 / MAX(doors, 1), true
		};

		if (host_is_reachable(h))
			AS_OPERATOR(h, CMD_SERVICE_LOADS, service_loads,
			            { { &load, demand != 0 } });
	}
}

static void phase(struct app *app, int64_t demand)
{
	const struct scale_policy *p = &app->spec.scale;
	struct service s = service_of(app);
	int64_t before = s.spec.replicas;
	bool has_shrunk = false;

	year_trace("the load of %s is %d%%", app->name.p, (int)demand);
	for (int tick = 0; tick < PHASE_TICKS && !year.failed; tick++) {
		report(&s, demand);
		year_tick();
		if (year_roll(200) == 0) {
			app_release(app, SOUND);
			if (!before) { /* it wakes for the trial, and needs time to sleep again */
				has_shrunk = false;
				tick = MIN(tick, PHASE_TICKS / 2);
			}
		}
		s = service_of(app);
		if (has_shrunk && s.spec.replicas > before)
			year_fail("%s oscillates at %d%%: it grows again to %d", app->name.p,
			          (int)demand, (int)s.spec.replicas);
		has_shrunk |= s.spec.replicas < before;
		before = s.spec.replicas;
	}
	if (before < p->min || before > p->max || (!demand && before != p->min) ||
	    (before < p->max && serving(&s) == before && demand > 125 * before) ||
	    (before > MAX(p->min, 1) && serving(&s) == before &&
	     demand < 70 * (before - MAX(before / 4, 1))))
		year_fail("%s has %d tasks for %d%%", app->name.p, (int)before, (int)demand);
}

void check_scaling(void)
{
	struct app *app = &year.apps[0];
	int64_t least = year_roll(3);

	if (year.failed || app->file.storage != NO_VOLUME || app->spec.mode != MODE_REPLICATED)
		return;
	EACH_APP (other) { /* the doors report only the loads below */
		other->in_demand = false;
		other->request = 0;
	}
	year_tick();
	app->file.pinned = NULL;
	app->spec.scale = (struct scale_policy){ least, least + 1 + year_roll(8), 10,
		                                 IDLE_TICKS * TICK_MS * NS_PER_MS };
	if (!app_release(app, SOUND))
		return;
	for (int i = 0; i < 4; i++)
		phase(app, year_roll(4) ? year_roll(800) : 0);
}
