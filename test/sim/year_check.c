/* What must hold. When the faults have ended, this plays a person who reads `triton status` and
 * does exactly what it says, until every service is whole. */
#include "sim/year.h"

#include "api/problem/list.h"
#include "sched/rules.h"

#include <stdlib.h>

#define SETTLE_TICKS 150
#define LOOK_TICKS   10
#define REMEDIES_MAX 16

static struct tasks tasks_of(const struct service *s)
{
	struct tasks all;

	year_list(key_prefix(&year.tick, KEY_TASK, s->account, s->id).p, task_fields, sizeof *all.v,
	          &all);
	return all;
}

static bool is_live(const struct task *t)
{
	return t->container.n && !task_has_ended(t);
}

static void describe(const struct service *s)
{
	struct tasks all = tasks_of(s);

	year_trace("  %.*s wants %.*s; %s", STR_ARG(s->spec.name), STR_ARG(s->spec.template),
	           update_state_name(s->status.state));
	EACH_IN (t, all) {
		year_trace("    task %d of %.*s, slot %d on %s: %s, goal %d %.*s", (int)t->serial,
		           STR_ARG(t->template), (int)t->slot,
		           t->node.n ? host_named(t->node)->name.p : "no node",
		           task_state_name(t->state), (int)t->goal, STR_ARG(t->error));
	}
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

/* --- whether a service is whole --- */

static struct container template_of(const struct service *s)
{
	struct {
		struct task_template *v;
		size_t n;
	} found;

	year_list(task_template_key(&year.tick, s, s->spec.template).p, task_template_fields,
	          sizeof *found.v, &found);
	return found.v[0].container;
}

static int64_t tasks_wanted(const struct service *s, const struct container *template)
{
	struct rules rules;
	struct nodes all;
	int64_t count = 0;

	if (s->spec.mode != MODE_GLOBAL)
		return s->spec.replicas;
	if (rules_of(&year.tick, &template->config.labels, LABEL_CONSTRAINTS, &rules, NULL))
		abort();
	READ_ALL(KEY_NODE, node, all);
	EACH_IN (n, all) {
		if (host_is_reachable(host_named(n->id)) && !node_is_leaving(n))
			count += !rules.n || rule_meets(&rules.v[0], n);
	}
	return count;
}

/* This goes by the machines, not by what the leader believes of them. */
static bool is_whole(const struct app *app)
{
	struct service s = service_of(app);
	struct container template = template_of(&s);
	struct tasks all = tasks_of(&s);
	int64_t serving = 0;

	EACH_IN (t, all) {
		if (!t->serving)
			continue;
		if (!str_eq(t->template, s.spec.template) ||
		    !host_is_reachable(host_named(t->node)))
			return false;
		serving++;
	}
	if (serving && template.mounts.n && !host_is_reachable(home_of(template.mounts.v[0].name)))
		return false;
	return serving == tasks_wanted(&s, &template);
}

static struct app *first_broken(void)
{
	EACH_APP (app) {
		if (!is_whole(app))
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

/* Returns a service that time has not mended. */
static struct app *settle(void)
{
	int whole = 0;

	while (is_shutting_down())
		year_tick();
	for (int looks = 0; looks < SETTLE_TICKS / LOOK_TICKS && whole < 2 && !year.failed;
	     looks++) {
		for (int i = 0; i < LOOK_TICKS; i++)
			year_tick();
		whole = first_broken() ? 0 : whole + 1;
	}
	return year.failed ? NULL : first_broken();
}

static struct str explanation_of(const struct app *app)
{
	auto_view t = { 0 };
	/* At time 0 no service counts as merely stuck, so each needs a real explanation. */
	struct problem_search s = { .t = &t, .a = &year.lasting, .lasting = &year.lasting };
	struct {
		struct service *v;
		size_t n;
	} services = { 0 };

	if (view_begin(year.view, &t, NULL) ||
	    view_list(&t, s.a, STR(KEY_SERVICE "/"), service_fields, sizeof *services.v, &services,
	              NULL))
		abort();
	for (size_t i = 0; i < services.n; i++)
		if (check_service_tasks(&s, &services.v[i], NULL))
			abort();
	EACH_IN (p, s.found) {
		if (str_eq(p->name, app->name))
			return p->text;
	}
	return STR_NONE;
}

/* --- remedies --- */

static bool says(struct str text, const char *phrase)
{
	return str_find_str(text, str_of(phrase)) >= 0;
}

static struct str word_after(struct str text, const char *phrase)
{
	struct str rest =
		str_drop(text, (size_t)str_find_str(text, str_of(phrase)) + strlen(phrase));
	size_t n = 0;

	while (n < rest.n && !strchr(" ,;`", rest.p[n]))
		n++;
	return str_head(rest, n);
}

static bool has_open_node(void)
{
	return tasks_wanted(&(struct service){ .spec.mode = MODE_GLOBAL },
	                    &(struct container){ 0 }) > 0;
}

static bool bring_back(struct str name)
{
	struct host *h = host_named(name);

	if (!h || h->removed || !h->off)
		return false;
	host_mend(h);
	return true;
}

/* A version that asks for a particular node may be rolled back for that. */
static bool release_plain(struct app *app)
{
	if (app->storage == BIND_WRITE)
		app->storage = BIND_READ;
	app->pinned = NULL;
	return app_release(app, SOUND);
}

/* A further node helps against max_replicas_per_node, and a constraint has to go. */
static bool add_node_or_ask_less(struct app *app, const struct service *s)
{
	struct container template = template_of(s);

	if (s->spec.max_per_node)
		host_join();
	if (pairs_get(&template.config.labels, STR(LABEL_CONSTRAINTS)))
		return release_plain(app);
	return s->spec.max_per_node > 0;
}

/* Returns false if the text names no remedy, or one that is refused or makes no sense. */
static bool follow(struct app *app, struct str text)
{
	static const struct {
		const char *words;
		bool (*run)(struct str argument);
	} commands[] = {
		{ "`triton volume restore ", owner_restores },
		{ "`triton volume move ", owner_moves },
		{ "`triton node activate ", operator_activates },
		{ "bring node ", bring_back },
	};
	struct service s = service_of(app);

	if (says(text, "bring that node back") &&
	    (!says(text, "`") || !has_open_node() || year_roll(2)))
		return bring_back(word_after(text, "is on node "));
	if (says(text, "deploy a version that works") || says(text, "use a read-only bind"))
		return release_plain(app);
	for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
		if (says(text, commands[i].words))
			return commands[i].run(word_after(text, commands[i].words));
	if (says(text, "restore it again"))
		return owner_restores(word_after(text, "volume "));
	if (says(text, "`docker service logs "))
		return !str_starts(s.spec.template, STR("sound")) && release_plain(app);
	return says(text, "add a node, or ask for less") && add_node_or_ask_less(app, &s);
}

/* One remedy may uncover the next cause, but the same complaint must not come again. */
void check_recovery(void)
{
	struct strs seen = { 0 };
	struct app *app;

	while ((app = settle())) {
		struct str text = explanation_of(app);
		struct str complaint =
			arena_printf(&year.lasting, "%s: %.*s", app->name.p, STR_ARG(text));
		struct service s = service_of(app);

		describe(&s);
		year_trace("%s", complaint.p);
		year.e = (struct err){ 0 };
		if (!text.n)
			year_fail("%s is not whole, and does not say why", app->name.p);
		else if (strs_has(&seen, complaint) || seen.n == REMEDIES_MAX)
			year_fail("the remedy has not helped: %s", complaint.p);
		else if (!follow(app, text))
			year_fail("there is no remedy to follow: %s (%s)", complaint.p, year.e.msg);
		strs_add(&year.lasting, &seen, complaint);
	}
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
	bool stays =
		app->storage == LOCAL || app->storage == FAILOVER || app->storage == BIND_WRITE;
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
	if (!stays && !app->pinned && most - least > 1 && s.status.state != UPDATE_PAUSED &&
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
	if (year.failed)
		return;
	EACH_APP (app) {
		AS_OWNER(NULL, CMD_SERVICE_REMOVE, by_id, { service_of(app).id });
	}
	for (int i = 0; i < SETTLE_TICKS && leftovers(); i++)
		year_tick();
	if (leftovers())
		year_fail("removed services leave %zu records", leftovers());
}
