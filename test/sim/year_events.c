/* The services of a seed, and its events. TRACE=1 prints them. */
#include "sim/year.h"

#include "base/clock.h"
#include "codec/rec.h"
#include "model/binds.h"
#include "model/failover.h"
#include "model/migration.h"
#include "model/share.h"
#include "model/shutdown.h"
#include "model/volume_restore.h"
#include "model/volume_snapshot.h"
#include "sched/rules.h"

static const char *const storage_names[STORAGES] = {
	"no volume",       "local",          "shared",        "failover",
	"shared failover", "read-only bind", "writable bind",
};
static const char *const flaw_names[FLAWS] = { "sound", "crashing", "unstartable", "unplaceable" };

static bool told(bool accepted)
{
	if (!accepted)
		year_trace("  refused: %s", year.e.msg);
	return accepted;
}

/* --- services --- */

static struct mount_point mount_of(const struct app *app)
{
	struct mount_point m = { .type = STR("volume"),
		                 .name = app->volume,
		                 .destination = STR("/data"),
		                 .rw = app->storage != BIND_READ };

	m.driver = app->storage == SHARED || app->storage == SHARED_FAILOVER ? STR(DRIVER_SHARED)
	                                                                     : STR("local");
	if (app->storage == FAILOVER || app->storage == SHARED_FAILOVER) {
		pairs_set(&year.tick, &m.options, STR("snapshot"), STR("1m"));
		pairs_set(&year.tick, &m.options, STR("failover"), STR("snapshot"));
	}
	if (app->storage >= BIND_READ) {
		m.source = STR("/srv/settings");
		m.subpath = str_drop(m.source, 1);
	}
	return m;
}

/* Each version has an image of its own without a tag, as after the tag has moved on. */
static struct task_template template_of(const struct app *app, struct mount_point *mount)
{
	struct arena *a = &year.tick;
	const char *node = app->flaw == FITS_NOWHERE ? "none"
	                   : app->pinned             ? app->pinned->name.p
	                                             : NULL;
	struct task_template t = { .hash = arena_printf(a, "%s%d", flaw_names[app->flaw],
		                                        app->version) };
	struct container *c = &t.container;

	c->image_id = arena_printf(a, "sha256:%032d%032d", (int)(app - year.apps), app->version);
	c->config.image = t.hash;
	c->host.network_mode = STR("none");
	c->mounts.v = mount;
	c->mounts.n = app->storage != NO_VOLUME;
	if (node)
		pairs_set(a, &c->config.labels, STR(LABEL_CONSTRAINTS),
		          arena_printf(a, "[\"node==%s\"]", node));
	return t;
}

static bool app_deploy(struct app *app)
{
	struct mount_point mount = mount_of(app);
	struct service old = service_of(app);
	struct service_put put = { .id = old.id,
		                   .version = old.version,
		                   .spec = app->spec,
		                   .template = template_of(app, &mount) };

	put.spec.template = put.template.hash;
	year_trace("deploy %s: %s, %s %s, %d replicas, on %s", app->name.p, put.spec.template.p,
	           storage_names[app->storage], app->volume.p, (int)app->spec.replicas,
	           app->pinned ? app->pinned->name.p : "any node");
	AS_OWNER(NULL, CMD_IMAGE_PUT, image_put, { .image.id = put.template.container.image_id });
	if (app->storage >= BIND_READ && !home_of(app->volume))
		AS_OWNER(NULL, CMD_BIND_TREE_ENSURE, by_name, { app->volume });
	return told(year_send(NULL, OWNER, CMD_SERVICE_PUT, service_put_fields, &put));
}

/* Now and then two services have one volume. */
static void app_set_storage(struct app *app, enum storage_kind storage)
{
	app->storage = storage;
	app->volume = storage >= BIND_READ ? STR(BIND_TREE)
	                                   : arena_printf(&year.lasting, "data%d%c", storage,
	                                                  'a' + year_roll(2));
}

static void app_create(struct app *app)
{
	struct service_spec *s = &app->spec;

	s->name = app->name = arena_printf(&year.lasting, "app%d", (int)(app - year.apps));
	s->mode = year_roll(5) ? MODE_REPLICATED : MODE_GLOBAL;
	s->replicas = 1 + year_roll(3);
	s->max_per_node = s->mode == MODE_GLOBAL || year_roll(2) ? 0 : 1 + !year_roll(3);
	s->update.parallelism = year_roll(3);
	s->update.start_first = year_roll(2);
	s->update.monitor_ns = s->restart.delay_ns = s->grace_ns = 5 * NS_PER_SECOND;
	s->rollback = s->update;
	s->update.failure_action = year_roll(3);
	year_trace("%s is %s, at most %d per node, %s first, %d at a time, failure action %d",
	           app->name.p, s->mode == MODE_GLOBAL ? "global" : "replicated",
	           (int)s->max_per_node, s->update.start_first ? "start" : "stop",
	           (int)s->update.parallelism, (int)s->update.failure_action);
	app_set_storage(app, (enum storage_kind)year_roll(STORAGES));
	if (!app_deploy(app))
		year_fail("a service cannot be created: %s", year.e.msg);
}

void events_begin(void)
{
	for (int n = 3 + year_roll(2); n; n--)
		host_join();
	AS_OPERATOR(NULL, CMD_ACCOUNT_PUT, account_put, { .account.login = STR(OWNER) });
	AS_OPERATOR(NULL, CMD_DATACENTER_SET, datacenter_settings,
	            { .on_partition = year_roll(3) ? STR("keep") : STR("stop") });
	year.app_count = 1 + year_roll(APPS_MAX);
	EACH_APP (app) {
		app_create(app);
	}
}

static struct app *some_app(void)
{
	return &year.apps[year_roll(year.app_count)];
}

static struct host *some_host(void)
{
	struct host *h;

	do
		h = &year.hosts[year_roll(year.host_count)];
	while (h->removed);
	return h;
}

bool app_release(struct app *app, enum flaw flaw)
{
	app->version++;
	app->flaw = flaw;
	return app_deploy(app);
}

/* --- what the owner does --- */

static void deploy(void)
{
	app_release(some_app(), SOUND);
}

static void deploy_broken(void)
{
	enum flaw flaw = (enum flaw)(1 + year_roll(FLAWS - 1));

	app_release(some_app(), flaw);
}

static void edit(void)
{
	struct app *app = some_app();

	if (year_roll(2))
		app_set_storage(app, (enum storage_kind)year_roll(STORAGES));
	else
		app->pinned = app->pinned ? NULL : some_host();
	app_release(app, SOUND);
}

static void scale(void)
{
	struct app *app = some_app();

	app->spec.replicas = year_roll(5);
	app_deploy(app);
}

static void deploy_twice(void)
{
	struct app *app = some_app();

	app_release(app, SOUND);
	for (int ticks = year_roll(8); ticks; ticks--)
		year_tick();
	app_deploy(app);
}

static void roll_back(void)
{
	struct service s = service_of(some_app());

	year_trace("docker service rollback %.*s", STR_ARG(s.spec.name));
	told(AS_OWNER(NULL, CMD_SERVICE_PUT, service_put,
	              { .id = s.id, .version = s.version, .rollback = true }));
}

static void prune(void)
{
	struct pairs images = year_scan(STR(KEY_IMAGE "/" OWNER "/"));
	struct image_prune q = { .all = true };
	struct container_list all;

	year_trace("docker system prune --all");
	READ_ALL(KEY_CONTAINER, container, all);
	EACH_IN (c, all) {
		if (c->want == WANT_STOPPED && !container_is_running(c))
			AS_OWNER(NULL, CMD_CONTAINER_REMOVE, container_remove, { .id = c->id });
	}
	EACH_IN (record, images) {
		struct image image = { 0 };

		rec_decode(&year.tick, record->val, image_fields, &image, NULL);
		strs_add(&year.tick, &q.image_ids, image.id);
	}
	told(year_send(NULL, OWNER, CMD_IMAGE_PRUNE, image_prune_fields, &q));
}

static void snapshot(void)
{
	struct str volume = some_app()->volume;

	year_trace("triton volume snapshot %s", volume.p);
	told(AS_OWNER(NULL, CMD_VOLUME_SNAPSHOT, snapshot_plan,
	              { .volume = volume, .name = STR("manual") }));
}

bool owner_restores(struct str volume)
{
	struct str latest = arena_printf(&year.tick, "%.*s@latest", STR_ARG(volume));

	year_trace("triton volume restore %.*s", STR_ARG(volume));
	return told(AS_OWNER(NULL, CMD_RESTORE_BEGIN, volume_restore,
	                     { .volume = volume, .snapshot = latest }));
}

bool owner_moves(struct str volume)
{
	year_trace("triton volume move %.*s", STR_ARG(volume));
	return told(AS_OWNER(NULL, CMD_MIGRATION_BEGIN, migration_begin,
	                     { .volume = volume, .automatic = true }));
}

static void restore(void)
{
	owner_restores(some_app()->volume);
}

static void move(void)
{
	owner_moves(some_app()->volume);
}

/* --- what the operator does --- */

/* Half of them are with --move-data. */
static void drain(void)
{
	struct volume_list all = { 0 };
	struct host *h = some_host();

	year_trace("triton node drain %s", h->name.p);
	if (year_roll(2))
		READ_ALL(KEY_VOLUME, volume, all);
	EACH_IN (v, all) {
		if (str_eq(v->node, h->id))
			owner_moves(v->name);
	}
	told(AS_OPERATOR(NULL, CMD_NODE_UPDATE, node_update,
	                 { .id = h->id, .availability = STR("drain") }));
}

bool operator_activates(struct str node)
{
	year_trace("triton node activate %.*s", STR_ARG(node));
	return told(AS_OPERATOR(NULL, CMD_NODE_UPDATE, node_update,
	                        { .id = host_named(node)->id, .availability = STR("active") }));
}

static void activate(void)
{
	operator_activates(some_host()->name);
}

static void join(void)
{
	if (year.host_count < HOSTS_MAX / 2) /* the others are for remedies */
		host_join();
}

static void remove_node(void)
{
	struct host *h = some_host();
	bool force = year_roll(2);

	if (year_scan(STR(KEY_NODE "/")).n <= 2)
		return;
	year_trace("triton node remove %s%s", h->name.p, force ? " --force" : "");
	h->removed = told(
		AS_OPERATOR(NULL, CMD_NODE_REMOVE, node_update, { .id = h->id, .force = force }));
}

/* --- what happens to machines --- */

static struct host *afflict(const char *what)
{
	struct host *h = some_host();

	h->mend_ms = year.now_ms + (int64_t)TICK_MS * year_roll(year_roll(3) ? 60 : 600);
	year_trace("%s %s", h->name.p, what);
	return h;
}

static void begin_shutdown(struct host *h)
{
	if (h->off || h->stage)
		return;
	h->stage = SHUTDOWN_REPLACE;
	h->stage_ms = year.now_ms;
}

static void reboot(void)
{
	begin_shutdown(afflict("reboots"));
}

static void change_address(void)
{
	struct host *h = afflict("reboots with a new address");

	h->address++;
	begin_shutdown(h);
}

static void cut_power(void)
{
	struct host *h = afflict("loses power");

	h->off = true;
	h->stage = 0;
}

static void partition(void)
{
	afflict("is cut off")->cut = true;
}

static void fill_disk(void)
{
	afflict("has a full disk")->disk_full = true;
}

static void elect_with_wrong_clock(void)
{
	static const int64_t errors_s[] = { 0, -90, 90, -86400, 86400 };

	year.elected_ms = year.now_ms;
	year.clock_error_ms = 1000 * errors_s[year_roll(sizeof errors_s / sizeof *errors_s)];
	year_trace("a new leader's clock is off by %lld s", (long long)year.clock_error_ms / 1000);
}

void event_happen(void)
{
	static void (*const events[])(void) = {
		deploy,         deploy_twice, deploy_broken,
		edit,           scale,        roll_back,
		prune,          snapshot,     restore,
		move,           drain,        activate,
		join,           remove_node,  reboot,
		change_address, cut_power,    cut_power,
		partition,      fill_disk,    elect_with_wrong_clock,
	};

	events[year_roll(sizeof events / sizeof *events)]();
}
