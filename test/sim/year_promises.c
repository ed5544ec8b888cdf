/* "No problems" must be true. Whenever the status says so, each container crashes and each node
 * goes in a copy of the state, and everything must come back as its options promise. */
#include "sim/year.h"

#include "base/agreed_time.h"
#include "model/node/failover.h"

/* Something may be wrong for a minute before it is a problem. A job's turn comes before that. */
#define GRACE_TICKS 120

#define FAILOVER_TICKS 30

#define ALL_APPS ((1u << APPS_MAX) - 1)

static bool status_is_clear(void)
{
	struct problems all = status_problems();

	EACH_IN (p, all) {
		if (p->level != PROBLEM_NOTICE && !str_is(p->type, "lost-writes")) /* it is past */
			return false;
	}
	return true;
}

static bool is_among(const struct app *app, unsigned apps)
{
	return apps >> (app - year.apps) & 1;
}

/* Nobody can know that a version is broken before it has run. */
static bool is_untried(const struct app *app)
{
	return app->sleeps && release_of(app).flaw != SOUND;
}

static const struct app *first_broken(unsigned apps)
{
	EACH_APP (app) {
		if (is_among(app, apps) && !is_untried(app) && !app_is_whole(app))
			return app;
	}
	return NULL;
}

static void expect_back(unsigned apps)
{
	const struct app *app;

	apps_demand();
	for (int ticks = 0; (app = first_broken(apps)) && ticks < SETTLE_TICKS; ticks += 2)
		year_wait(2);
	if (!app)
		return;
	app_describe(app);
	year_fail("%s (%s) does not come back", app->name.p,
	          trait_name((int)release_of(app).storage));
}

/* --- crashes --- */

static bool has_policy(const struct container *c)
{
	return str_is(c->host.restart_policy.name, "always") && c->want == WANT_RUNNING;
}

static void expect_restart(struct str id)
{
	struct container c = container_with(id);

	for (int ticks = 0; has_policy(&c) && !container_is_running(&c); ticks++) {
		if (ticks == SETTLE_TICKS)
			return year_fail("container %.*s does not stay up", STR_ARG(c.name));
		year_tick();
		c = container_with(id);
	}
}

static void crash(const void *container)
{
	const struct container *c = container;
	struct str id = arena_str(&year.lasting, c->id);

	if (container_is_running(c))
		container_crash(c);
	year_tick();
	expect_back(ALL_APPS);
	expect_restart(id);
}

static void crash_each(const void *unused)
{
	struct containers all;

	(void)unused;
	expect_back(ALL_APPS);
	check_data_of_sleepers();
	READ_ALL(KEY_CONTAINER, container, all);
	EACH_IN (c, all) {
		if (c->task.serving || has_policy(c))
			year_check_copy(arena_printf(&year.tick, "%.*s crashes", STR_ARG(c->name)),
			                crash, c);
	}
}

/* --- nodes --- */

static bool fails_over_from(const struct app *app, const struct host *h)
{
	struct volume v = volume_named(release_of(app).volume);

	return str_eq(v.node, h->id) && volume_fails_over(&v.options);
}

/* The table in docs/applications/services.md. By the manual, no volume fails over from a drained
 * node. It is for the status to say that a failover has nowhere to go. */
static bool outlives(const struct app *app, const struct host *lost)
{
	struct service s = service_of(app);
	struct release r = release_of(app);
	int64_t others = 0;

	EACH_HOST (h) {
		others += h != lost && host_is_open(h) && (!r.pinned || r.pinned == h);
	}
	if (r.pinned == lost)
		return false;
	if (s.spec.max_per_node && others * s.spec.max_per_node < s.spec.replicas)
		return false;
	if (home_of(r.volume) == lost)
		return fails_over_from(app, lost) && host_is_open(lost);
	if (r.storage == NODE_SCOPE && s.spec.mode != MODE_GLOBAL && app_is_on(app, lost))
		return false;
	return others > 0;
}

static unsigned survivors_of(const struct host *h)
{
	unsigned apps = 0;

	EACH_APP (app) {
		apps |= (unsigned)outlives(app, h) << (app - year.apps);
	}
	return apps;
}

/* A request for a service that sleeps may come before the leader has noticed the loss, or long
 * after. Only in the first case may a new volume still be created on that node. */
static int ticks_until_request(void)
{
	EACH_APP (app) {
		struct release r = release_of(app);

		if (r.volume.n && !home_of(r.volume))
			return 25;
	}
	return year_chance(2) ? 1 : 25;
}

static bool has_pinned_failover(const struct host *h)
{
	EACH_APP (app) {
		if (release_of(app).pinned == h && fails_over_from(app, h))
			return true;
	}
	return false;
}

/* A failover may take a task from the node that its constraint names. Once that node is removed,
 * the task must still survive a crash, or the status must say that it would not. */
static void stay_away_for_good(struct host *h)
{
	year_wait(FAILOVER_TICKS);
	if (!operator_removes(h, false))
		return;
	year_wait(GRACE_TICKS);
	if (status_is_clear())
		crash_each(NULL);
}

static void stay_away(struct host *h, unsigned survivors, bool for_good)
{
	year_wait(ticks_until_request());
	expect_back(survivors);
	if (for_good)
		return stay_away_for_good(h);
	year_trace("the others are back");
	host_mend(h);
	year_tick();
	expect_back(ALL_APPS);
	check_data_of_sleepers();
}

static void lose(const void *host)
{
	struct host *h = &year.hosts[(const struct host *)host - year.hosts];
	unsigned survivors = survivors_of(h);
	bool for_good = has_pinned_failover(h) && year_chance(2);

	data_disturb(h);
	h->off = true;
	stay_away(h, survivors, for_good);
}

static bool is_in_use(const struct app *app)
{
	return app->sleeps || service_of(app).spec.replicas;
}

/* A volume that fails over has left by the time that the machine is off, or is on its way. */
static void shut_down(const void *host)
{
	struct host *h = &year.hosts[(const struct host *)host - year.hosts];
	unsigned survivors = survivors_of(h);

	data_disturb(h);
	host_shut_down(h);
	while (!h->off && !year.failed)
		year_tick();
	year_wait(5);
	EACH_APP (app) {
		if (is_among(app, survivors) && is_in_use(app) && !is_untried(app) &&
		    app->spec.mode != MODE_GLOBAL && fails_over_from(app, h))
			year_fail("the volume of %s was not handed over", app->name.p);
	}
	stay_away(h, survivors, false);
}

static void try_faults(const void *unused)
{
	year_check_copy(STR("requests come"), crash_each, unused);
	EACH_HOST (h) {
		if (h->removed)
			continue;
		if (year_chance(3))
			year_check_copy(arena_printf(&year.tick, "%s is lost", h->name.p), lose, h);
		else
			year_check_copy(arena_printf(&year.tick, "%s shuts down", h->name.p),
			                shut_down, h);
	}
}

/* After the time was set back a little, a job keeps its next turn, so as not to repeat the last.
 * Until that turn nobody can know that its new version is broken. */
static int ticks_of_delayed_turns(void)
{
	int64_t most_ns = 0;

	EACH_APP (app) {
		struct service s = service_of(app);
		int64_t ahead_ns = s.run.began.ns - agreed_now_ns();

		if (s.spec.schedule.n && s.run.began.ns && ahead_ns > most_ns)
			most_ns = ahead_ns;
	}
	return most_ns ? (int)(most_ns / NS_PER_SECOND) + 30 : 0; /* and the schedule's interval */
}

static void try_faults_after_grace(const void *unused)
{
	int grace = GRACE_TICKS + ticks_of_delayed_turns();

	for (int ticks = 0; ticks < grace; ticks += 10) {
		year_wait(10);
		if (!status_is_clear())
			return;
	}
	try_faults(unused);
}

static bool has_fault(void)
{
	EACH_HOST (h) {
		if (!h->removed && (h->mend_ms || h->stage))
			return true;
	}
	return false;
}

/* Mostly everything holds at once, which saves the wait. */
void check_promises(void)
{
	if (year.failed || has_fault() || !status_is_clear() || year_try_copy(try_faults, NULL))
		return;
	year_check_copy(STR("the status has no problem"), try_faults_after_grace, NULL);
}
