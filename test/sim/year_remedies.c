/* This plays a person who reads `triton status` and does exactly what it says. */
#include "sim/year.h"

#include "admin/door/routes.h"
#include "base/clock.h"

#define REMEDIES_MAX  16
#define LOOP_TICKS    300 /* for so long, crashes count towards a loop */
#define LOOK_TICKS    5
#define PASSING_TICKS 60 /* a problem that lasts longer is sent as an alert */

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

static int open_nodes_with_room(void)
{
	int count = 0;

	EACH_HOST (h) {
		count += host_is_open(h) && !h->disk_full;
	}
	return count;
}

/* --- remedies for nodes --- */

static bool bring_back(struct str name)
{
	struct host *h = host_named(name);

	if (!h || h->removed || host_is_reachable(h))
		return false;
	host_mend(h);
	return true;
}

/* The model does not say what fills a disk, so any removal empties it. */
static bool make_room(void)
{
	bool was_full = false;

	EACH_HOST (h) {
		was_full |= h->disk_full;
		h->disk_full = false;
	}
	return was_full;
}

static bool open_two_nodes(void)
{
	if (open_nodes_with_room() >= 2)
		return false;
	while (open_nodes_with_room() < 2 && year.host_count < HOSTS_MAX)
		host_join();
	return true;
}

/* The removal guards data, and names the way past that guard. */
static bool remove_for_good(struct str name)
{
	struct host *h = host_named(name);

	return operator_removes(h, false) ||
	       (says(str_of(year.e.msg), "--force") && operator_removes(h, true)) ||
	       (says(str_of(year.e.msg), "repeat the command") && operator_removes(h, true));
}

static bool follow_for_node(const struct problem *p)
{
	bool is_last = year_scan(STR(KEY_NODE "/")).n <= 2;

	if (says(p->text, "`triton node remove ") && !is_last && year_chance(2))
		return remove_for_good(word_after(p->text, "`triton node remove "));
	if (says(p->text, "bring it back") || says(p->text, "start it") ||
	    says(p->text, "check its network"))
		return bring_back(p->name);
	return says(p->text, "`triton node df ") && make_room();
}

/* --- remedies for services --- */

/* A version that asks for a particular node may be rolled back for that. */
static bool release_plain(struct app *app)
{
	if (app->file.storage == BIND_WRITE)
		app->file.storage = BIND_READ;
	app->file.pinned = NULL;
	return app_release(app, SOUND);
}

/* A further node helps against max_replicas_per_node, and a constraint has to go. */
static bool add_node_or_ask_less(struct app *app)
{
	struct release r = release_of(app);
	bool crowded = app->spec.max_per_node > 0;

	if (crowded)
		host_join();
	return r.pinned || r.flaw == FITS_NOWHERE ? release_plain(app) : crowded;
}

/* Only a task that cannot avoid a full disk may wait for a person to empty it. */
static bool cannot_avoid_full_disk(const struct app *app)
{
	struct release r = release_of(app);
	bool runs_anywhere = r.storage <= ANONYMOUS || r.storage == SHARED ||
	                     r.storage == SHARED_FAILOVER || r.storage == BIND_READ;

	return !runs_anywhere || r.pinned || app->spec.mode == MODE_GLOBAL ||
	       app->spec.max_per_node || !open_nodes_with_room();
}

static bool act_on_log(struct app *app, struct str text)
{
	if (release_of(app).flaw != SOUND)
		return release_plain(app);
	if (says(text, "crash loop") && app_is_whole(app)) { /* the history killed it that often */
		year_wait(LOOP_TICKS);
		return true;
	}
	return false;
}

static bool limit_runs(struct app *app, struct str timeout)
{
	return clock_parse_span(timeout, &app->spec.timeout_ns) && app_deploy(app);
}

static bool follow_for_service(struct app *app, struct str text)
{
	if (says(text, LABEL_RUN_TIMEOUT "="))
		return limit_runs(app, word_after(text, LABEL_RUN_TIMEOUT "="));
	if (says(text, DISK_FULL) && cannot_avoid_full_disk(app) && make_room() &&
	    !says(text, "deploy a version that works"))
		return true;
	if (says(text, "use a read-only bind") && app->spec.mode == MODE_GLOBAL)
		make_room(); /* the new version runs on every node, and a full one rolls it back */
	if (says(text, "deploy a version that works") || says(text, "use a read-only bind"))
		return release_plain(app);
	if (says(text, "`docker service logs ") || says(text, "`docker logs "))
		return act_on_log(app, text);
	return says(text, "add a node, or ask for less") && add_node_or_ask_less(app);
}

/* --- remedies for containers that are no tasks --- */

static bool follow_for_container(const struct problem *p)
{
	struct str id =
		year_scan(key_make(&year.tick, KEY_CONTAINER_NAME, STR(OWNER), p->name)).v->val;

	if (says(p->text, "`docker stop "))
		return AS_OWNER(NULL, CMD_CONTAINER_STOP, container_stop, { .id = id });
	if (says(p->text, "`docker rm -f ") || says(p->text, "or remove it"))
		return AS_OWNER(NULL, CMD_CONTAINER_REMOVE, container_remove,
		                { id, .force = true });
	return false;
}

/* --- any remedy --- */

static bool move_as_told(struct str text)
{
	struct str volume = word_after(text, "`triton volume move ");
	const char *command = arena_printf(&year.tick, "move %.*s ", STR_ARG(volume)).p;

	return owner_moves(volume,
	                   says(text, command) ? host_named(word_after(text, command)) : NULL);
}

static bool do_without_failover(struct str volume)
{
	struct volume q = { .name = volume };

	pairs_add(&year.tick, &q.options, STR("failover"), STR("off"));
	return year_send(NULL, OWNER, CMD_VOLUME_SET, volume_fields, &q);
}

/* A snapshot by hand shows the cause again, and that has to be mended. */
static bool try_snapshot(struct str volume)
{
	make_room();
	return owner_snapshots(volume);
}

/* A node volume needs a node that has none yet, and the refusal says so. */
static bool restore_or_add_node(struct str volume)
{
	struct str name = arena_str(&year.lasting, volume);

	if (owner_restores(name))
		return true;
	if (!says(str_of(year.e.msg), "add a node") || year.host_count == HOSTS_MAX)
		return false;
	host_join();
	return owner_restores(name);
}

static bool restore_or_undelete(struct str volume)
{
	struct str name = arena_str(&year.lasting, volume);

	return owner_restores(name) || told(api_handle(OWNER, admin_volume_undelete, name,
	                                               (struct pair){ STR("replace"), STR("1") }));
}

/* Returns false if the text names no remedy, or one that is refused or makes no sense. */
static bool follow(const struct problem *p)
{
	static const struct {
		const char *words;
		bool (*run)(struct str argument);
	} commands[] = {
		{ "`triton volume restore ", restore_or_add_node },
		{ "`triton volume snapshot ", try_snapshot },
		{ "`triton volume purge ", owner_purges },
		{ "`triton volume set ", do_without_failover },
		{ "`triton node activate ", operator_activates },
		{ "bring node ", bring_back },
		{ "wait until node ", bring_back },
	};
	struct str text = p->text;

	if (str_is(p->kind, "node"))
		return follow_for_node(p);
	if (says(text, "bring that node back") &&
	    (!says(text, "`") || !open_nodes_with_room() || year_chance(2)))
		return bring_back(word_after(text, "is on node "));
	if (says(text, "deploy a version that works") || says(text, "use a read-only bind"))
		return follow_for_service(app_named(p->name), text);
	if (says(text, "`triton volume move "))
		return move_as_told(text);
	for (size_t i = 0; i < sizeof commands / sizeof *commands; i++)
		if (says(text, commands[i].words))
			return commands[i].run(word_after(text, commands[i].words));
	if (says(text, "the job has failed") && says(text, "the home of a volume does not answer"))
		return bring_back(volume_named(app_named(p->name)->file.volume).node);
	if (says(text, "see whether its node is up"))
		return bring_back(volume_named(p->name).node);
	if (says(text, "free some, or add a node"))
		return make_room();
	if (str_is(p->kind, "container"))
		return follow_for_container(p);
	if (says(text, "needs two active nodes"))
		return open_two_nodes();
	if (says(text, "restore it again"))
		return restore_or_undelete(word_after(text, "volume "));
	if (says(text, "keeps the task's files; wait for it"))
		return bring_back(word_after(text, "node "));
	return str_is(p->kind, "service") && follow_for_service(app_named(p->name), text);
}

static const struct problem *problem_like(const struct problem *like)
{
	struct problems all = status_problems();

	EACH_IN (p, all) {
		if (str_eq(p->type, like->type) && str_eq(p->name, like->name))
			return p;
	}
	return NULL;
}

/* A job's failure is listed until its next run. What keeps that from starting has its own line. */
static bool follow_cause(const struct problem *p)
{
	const struct problem like = { .type = STR("service"), .name = p->name };
	const struct problem *cause = str_is(p->type, "job") ? problem_like(&like) : NULL;

	return cause && follow(cause);
}

/* One remedy may uncover the next cause, but the same complaint must not come again. */
static void follow_once(const struct problem *p, struct strs *seen)
{
	struct str complaint = arena_printf(&year.lasting, "%.*s %.*s: %.*s", STR_ARG(p->kind),
	                                    STR_ARG(p->name), STR_ARG(p->text));

	if (app_named(p->name))
		app_describe(app_named(p->name));
	year_trace("%s", complaint.p);
	year.e = (struct err){ 0 };
	if (strs_has(seen, complaint) || seen->n == REMEDIES_MAX)
		year_fail("the remedy has not helped: %s", complaint.p);
	else if (!follow(p) && !follow_cause(p))
		year_fail("there is no remedy to follow: %s (%s)", complaint.p, year.e.msg);
	strs_add(&year.lasting, seen, complaint);
}

/* --- each problem by itself --- */

/* Returns the problem as it reads after `ticks`, unless it has ended by then. */
static const struct problem *outlasting(const struct problem *p, int ticks)
{
	for (; p && ticks > 0; ticks -= LOOK_TICKS) {
		year_wait(LOOK_TICKS);
		p = problem_like(p);
	}
	return year.failed ? NULL : p;
}

static void remedy(const void *problem)
{
	struct strs seen = { 0 };

	for (const struct problem *p = problem; p; p = outlasting(p, SETTLE_TICKS))
		follow_once(p, &seen);
}

static void remedy_each(const void *unused)
{
	const struct host *lasting = &year.hosts[year_chance(year.host_count)];
	struct problems all;

	(void)unused;
	EACH_HOST (h) {
		lasting = h->mend_ms && (!lasting->mend_ms || year_chance(2)) ? h : lasting;
	}
	EACH_HOST (h) {
		h->mend_ms = h == lasting ? 0 : year.now_ms;
	}
	year_wait(PASSING_TICKS);
	all = status_problems();
	if (all.n)
		year_wait(SETTLE_TICKS - PASSING_TICKS);
	EACH_IN (was, all) {
		const struct problem *p = problem_like(was);

		if (p && p->level != PROBLEM_NOTICE)
			year_check_copy(p->type, remedy, p);
	}
}

void check_remedies(void)
{
	year_check_copy(STR("a fault lasts"), remedy_each, NULL);
}

/* --- until every service is whole --- */

static const struct problem *explanation_of(const struct app *app)
{
	struct problems all = status_problems();

	EACH_IN (p, all) {
		if (str_is(p->kind, "service") && str_eq(p->name, app->name))
			return p;
	}
	return NULL;
}

void check_recovery(void)
{
	struct strs seen = { 0 };
	struct app *app;

	while ((app = settle())) {
		const struct problem *p = explanation_of(app);

		if (p) {
			follow_once(p, &seen);
		} else {
			app_describe(app);
			year_fail("%s is not whole, and does not say why", app->name.p);
		}
	}
}
