/* The services of a seed: how they are deployed, and whether one is as its spec says. */
#include "sim/year.h"

#include "base/clock.h"
#include "model/project/compose_rules.h"
#include "model/volume/binds.h"
#include "model/volume/node_volume.h"
#include "model/volume/share.h"
#include "sched/rules.h"

static const char *const trait_names[TRAITS] = {
	"no volume", "anonymous",       "scope=node",     "local",         "shared",
	"failover",  "shared failover", "read-only bind", "writable bind", "asleep",
	"scheduled", "pinned",          "global",
};
static const char *const flaw_names[FLAWS] = { "sound", "crashing", "unstartable", "unplaceable",
	                                       "hanging" };

const char *trait_name(int trait)
{
	return trait_names[trait];
}

/* --- deploying --- */

struct mount_point app_mount(const struct app *app)
{
	enum storage_kind storage = app->file.storage;
	struct mount_point m = { .type = STR("volume"),
		                 .name = app->file.volume,
		                 .destination = STR("/data"),
		                 .rw = storage != BIND_READ };

	m.driver =
		storage == SHARED || storage == SHARED_FAILOVER ? STR(DRIVER_SHARED) : STR("local");
	if (storage == FAILOVER || storage == SHARED_FAILOVER) {
		pairs_set(&year.tick, &m.options, STR("snapshot"),
		          str_ends(m.name, STR("a")) ? STR("1m") : STR("1h"));
		pairs_set(&year.tick, &m.options, STR("failover"), STR("snapshot"));
	}
	if (storage == NODE_SCOPE)
		pairs_set(&year.tick, &m.options, STR("scope"), STR("node"));
	if (storage >= BIND_READ) {
		m.source = STR("/srv/settings");
		m.subpath = str_drop(m.source, 1);
	}
	return m;
}

/* Each version has an image of its own without a tag, as after the tag has moved on. */
static struct task_template template_make(const struct app *app)
{
	const struct release *r = &app->file;
	const char *node = r->flaw == FITS_NOWHERE ? "none" : r->pinned ? r->pinned->name.p : NULL;
	int version = (int)app->releases.n - 1;
	struct arena *a = &year.tick;
	struct task_template t = { .hash = arena_printf(a, "%s:%d-0", flaw_names[r->flaw],
		                                        version) };
	struct container *c = &t.container;

	c->image_id = arena_printf(a, "sha256:%032d%032d", (int)(app - year.apps), version);
	c->config.image = t.hash;
	c->host.network_mode = app->attached ? year.network : STR("none");
	if (app_is_job(app))
		strs_add(a, &c->config.cmd, STR(COMMAND_ONCE));
	else if (r->flaw == SOUND && !year.plain)
		c->task.probe_port = 80;
	if (app->attached)
		ARENA_APPEND(a, &c->secrets,
		             (struct secret_file){ .id = year.config,
		                                   .name = STR("settings"),
		                                   .is_config = true,
		                                   .target = STR("/settings") });
	if (r->storage != NO_VOLUME)
		ARENA_APPEND(a, &c->mounts, app_mount(app));
	if (node && !(year.plain && year.without_options)) /* only tasks have them in Docker */
		pairs_set(a, &c->config.labels, STR(LABEL_CONSTRAINTS),
		          arena_printf(a, "[\"node==%s\"]", node));
	return t;
}

bool app_deploy(struct app *app)
{
	const struct release *r = &app->file;
	struct service old = service_of(app);
	struct service_put put = { .id = old.id,
		                   .version = old.version,
		                   .spec = app->spec,
		                   .template = template_make(app) };

	put.spec.template = put.template.hash;
	year_trace("deploy %s: %s, %s %.*s, %d replicas, on %s", app->name.p, put.spec.template.p,
	           trait_names[r->storage], STR_ARG(r->volume), (int)app->spec.replicas,
	           r->pinned ? r->pinned->name.p : "any node");
	data_give_up_anonymous(app);
	AS_OWNER(NULL, CMD_IMAGE_PUT, image_put, { .image.id = put.template.container.image_id });
	if (r->storage >= BIND_READ && !home_of(r->volume))
		AS_OWNER(NULL, CMD_BIND_TREE_ENSURE, by_name, { r->volume });
	if (year.plain)
		return compose_up(app);
	return told(year_send(NULL, OWNER, CMD_SERVICE_PUT, service_put_fields, &put));
}

/* Only a job can hang. */
bool app_release(struct app *app, enum flaw flaw)
{
	app->file.flaw = flaw == HANGS && !app_is_job(app) ? CRASHES : flaw;
	ARENA_APPEND(&year.lasting, &app->releases, app->file);
	return app_deploy(app);
}

/* Now and then two services have one volume. */
void app_choose_storage(struct app *app)
{
	struct release *r = &app->file;

	r->storage = (enum storage_kind)year_roll(STORAGES);
	if (year.without_options && r->storage >= NODE_SCOPE && r->storage <= SHARED_FAILOVER)
		r->storage = LOCAL;
	r->volume = arena_printf(&year.lasting, "data%d%c", r->storage, 'a' + year_roll(2));
	if (r->storage >= BIND_READ)
		r->volume = STR(BIND_TREE);
	if (r->storage <= ANONYMOUS)
		r->volume = STR_NONE;
}

static void choose_mode(struct app *app)
{
	struct service_spec *s = &app->spec;
	int kind = year_roll(10);

	s->replicas = 1;
	if ((year.without_options && kind < 5) || (year.plain && kind < 7))
		return; /* one replica takes the place of a mode that is not to be had */
	if (kind < 3) {
		app->sleeps = true;
		s->scale = (struct scale_policy){ year.without_sleep, 1, 10, 3 * NS_PER_SECOND };
	} else if (kind < 5) {
		s->mode = MODE_REPLICATED_JOB;
		s->schedule = STR("@every 30s");
		s->max_concurrent = 1;
		s->restart.condition = RESTART_ON_FAILURE;
	} else if (kind < 7) {
		s->mode = MODE_GLOBAL;
	} else {
		s->replicas = 1 + year_roll(3);
		s->max_per_node = year_roll(2) ? 0 : 1 + !year_roll(3);
	}
}

static void app_create(struct app *app)
{
	struct service_spec *s = &app->spec;

	s->name = app->name = arena_printf(&year.lasting, "app%d", (int)(app - year.apps));
	choose_mode(app);
	if (year.deployed)
		pairs_add(&year.lasting, &s->labels, STR(LABEL_DEPLOY_RULES),
		          STR(RULE_COMPOSE "," RULE_BACKOFF));
	s->update.parallelism = year_roll(3);
	s->update.start_first = year_roll(2);
	s->update.monitor_ns = s->restart.delay_ns = s->grace_ns = 5 * NS_PER_SECOND;
	s->rollback = s->update;
	s->update.failure_action = year_roll(3);
	app->attached = year_roll(2) && !year.plain;
	if (app->attached)
		ARENA_APPEND(&year.lasting, &s->networks,
		             (struct service_network){ .id = year.network });
	if (year_roll(6) == 0)
		app->file.pinned = &year.hosts[year_roll(year.host_count)];
	year_trace("%s is %s, at most %d per node, %s first, %d at a time, failure action %d",
	           app->name.p,
	           app->sleeps              ? "sleepy"
	           : app_is_job(app)        ? "a job"
	           : s->mode == MODE_GLOBAL ? "global"
	                                    : "replicated",
	           (int)s->max_per_node, s->update.start_first ? "start" : "stop",
	           (int)s->update.parallelism, (int)s->update.failure_action);
	app_choose_storage(app);
	if (!app_release(app, SOUND) && !year.plain) /* only a task can wait for a node */
		year_fail("a service cannot be created: %s", year.e.msg);
}

void apps_create(void)
{
	for (int count = 1 + year_roll(APPS_MAX); year.app_count < count;)
		app_create(&year.apps[year.app_count++]);
}

/* --- what the state says --- */

struct app *app_named(struct str name)
{
	EACH_APP (app) {
		if (str_eq(app->name, name))
			return app;
	}
	return NULL;
}

struct service service_of(const struct app *app)
{
	struct services all;

	READ_ALL(KEY_SERVICE, service, all);
	EACH_IN (s, all) {
		if (str_eq(s->spec.name, app->name) && !s->removed)
			return *s;
	}
	return (struct service){ 0 };
}

struct tasks tasks_of(const struct service *s)
{
	struct tasks all;

	year_list(key_prefix(&year.tick, KEY_TASK, s->account, s->id).p, task_fields, sizeof *all.v,
	          &all);
	return all;
}

struct task_template app_template(const struct app *app)
{
	struct service s = service_of(app);
	LIST_OF(struct task_template) found;

	if (year.plain)
		return template_make(app);
	year_list(task_template_key(&year.tick, &s, s.spec.template).p, task_template_fields,
	          sizeof *found.v, &found);
	return found.v[0];
}

/* The digest of a template is FLAW:VERSION. */
struct release release_of(const struct app *app)
{
	struct str flaw, version;
	uint64_t number;

	if (year.plain)
		return app->file;
	if (!str_cut(template_digest(service_of(app).spec.template), ':', &flaw, &version))
		return (struct release){ 0 };
	return str_to_u64(version, &number) ? app->releases.v[number] : (struct release){ 0 };
}

bool app_is_job(const struct app *app)
{
	return mode_is_job(app->spec.mode);
}

bool app_is_on(const struct app *app, const struct host *h)
{
	struct service s = service_of(app);
	struct str volume = release_of(app).volume;
	struct tasks tasks = tasks_of(&s);
	struct volumes volumes;

	if (str_eq(compose_container(app).node, h->id))
		return true;
	EACH_IN (t, tasks) {
		if (t->container.n && str_eq(t->node, h->id))
			return true;
	}
	READ_ALL(KEY_VOLUME, volume, volumes);
	EACH_IN (v, volumes) {
		if (volume.n && str_starts(v->name, volume) && str_eq(v->node, h->id))
			return true;
	}
	return false;
}

unsigned app_traits(const struct app *app)
{
	struct release r = release_of(app);
	unsigned traits = 1u << r.storage;

	if (app->sleeps && !service_of(app).spec.replicas)
		traits |= 1u << TRAIT_ASLEEP;
	if (app_is_job(app))
		traits |= 1u << TRAIT_SCHEDULED;
	if (r.pinned)
		traits |= 1u << TRAIT_PINNED;
	if (app->spec.mode == MODE_GLOBAL)
		traits |= 1u << TRAIT_GLOBAL;
	return traits;
}

/* --- whether a service is whole --- */

void apps_demand(void)
{
	EACH_APP (app) {
		app->in_demand = true;
		app->asked_ms = year.now_ms;
		if (app_is_job(app))
			AS_OWNER(NULL, CMD_SERVICE_TRIGGER, by_id, { service_of(app).id });
	}
}

static int64_t tasks_wanted(const struct app *app, const struct service *s)
{
	struct release r = release_of(app);
	int64_t count = 0;

	if (s->spec.mode != MODE_GLOBAL)
		return app->sleeps ? 1 : s->spec.replicas;
	EACH_HOST (h) {
		count += host_is_open(h) && r.flaw != FITS_NOWHERE && (!r.pinned || r.pinned == h);
	}
	return count;
}

static bool task_works(const struct task *t)
{
	struct container c = container_with(t->container);

	return container_is_running(&c) && host_is_reachable(host_named(c.node)) &&
	       (!c.mounts.n || host_is_reachable(home_of(c.mounts.v[0].name)));
}

/* This goes by the machines, not by what the leader believes of them. */
bool app_is_whole(const struct app *app)
{
	struct service s = service_of(app);
	struct tasks all = tasks_of(&s);
	int64_t serving = 0;

	if (app_is_job(app))
		return app->finished_ms > app->asked_ms;
	EACH_IN (t, all) {
		if (!t->serving)
			continue;
		if (!str_eq(t->template, s.spec.template) || !task_works(t))
			return false;
		serving++;
	}
	return serving == tasks_wanted(app, &s);
}

void app_describe(const struct app *app)
{
	struct service s = service_of(app);
	struct tasks all = tasks_of(&s);
	const struct host *home = home_of(release_of(app).volume);

	year_trace("  %s wants %d of %.*s; home %s; %s", app->name.p, (int)s.spec.replicas,
	           STR_ARG(s.spec.template), home ? home->name.p : "none",
	           update_state_name(s.status.state));
	EACH_IN (t, all) {
		year_trace("    task %d of %.*s, slot %d on %s: %s, goal %d %.*s", (int)t->serial,
		           STR_ARG(t->template), (int)t->slot,
		           t->node.n ? host_named(t->node)->name.p : "no node",
		           task_state_name(t->state), (int)t->goal, STR_ARG(t->error));
	}
}
