/* A project with a database, a migration and a site goes through whatever changes its data. Each
 * migration writes one bit into the volume. The site never starts while its migration is due, and a
 * while after each event the data has the present migration, and the site serves. */
#include "sim/year.h"

#include "model/project/compose_rules.h"
#include "model/project/deploy.h"
#include "model/project/project.h"

#define EVENTS     5
#define OPEN_HOSTS 3
#define LOST_TICKS 60

static const struct app db = { .name = STR("shop_db") }, job = { .name = STR("shop_migrate") },
			web = { .name = STR("shop_web") };

static struct shop {
	int version; /* of the migration that was deployed last; 0: there is no project */
	bool web_has_volume, migration_fails;
	struct str volume, old_snapshot;
} shop;

static bool is_task_of(const struct container *c, const struct app *app)
{
	return shop.version &&
	       str_eq(pairs_value(&c->config.labels, LABEL_SERVICE_NAME), app->name);
}

static uint64_t schema_bit(void)
{
	return UINT64_C(1) << shop.version;
}

bool serves(const struct app *app)
{
	struct service s = service_of(app);
	struct tasks all = tasks_of(&s);

	EACH_IN (t, all)
		if (t->serving && t->state == TASK_RUNNING)
			return true;
	return false;
}

void reruns_see_start(const struct container *c)
{
	if (is_task_of(c, &web) && service_of(&job).rerun.due.ns)
		year_fail("the site starts while its migration is due");
}

int reruns_see_end(const struct container *c)
{
	if (!is_task_of(c, &job))
		return 0;
	if (shop.migration_fails || !serves(&db) || !host_is_working(home_of(shop.volume)))
		return 1;
	data_write_bits(shop.volume, schema_bit());
	return 0;
}

/* --- the project --- */

static void put(const struct app *app, const struct app *after, int64_t replicas)
{
	struct service old = service_of(app);
	struct service_put q = { old.id, old.version,
		                 .spec = { .name = app->name, .replicas = replicas } };
	struct container *c = &q.template.container;
	struct pairs *labels = &q.spec.labels;
	struct mount_point m = { STR("volume"), shop.volume, .destination = STR("/v"), .rw = true };
	struct arena *a = &year.tick;

	pairs_add(a, labels, STR(LABEL_STACK), STR("shop"));
	pairs_add(a, labels, STR(LABEL_DEPLOY_SERVICE), app->name);
	pairs_add(a, labels, STR(LABEL_DEPLOY_RULES), STR(RULE_COMPOSE));
	if (after)
		pairs_add(a, labels, STR(LABEL_DEPLOY_AFTER), after->name);
	q.spec.template = q.template.hash = app == &job ? arena_printf(a, "v%d-0", shop.version)
	                                                : arena_printf(a, "%s-0", shop.volume.p);
	c->image_id = arena_printf(a, "sha256:d%063d", 0);
	c->host.network_mode = STR("none");
	pairs_add(a, &m.options, STR("snapshot"), STR("1h"));
	pairs_add(a, &m.options, STR("failover"), STR("snapshot"));
	if (app == &db || (app == &web && shop.web_has_volume))
		ARENA_APPEND(a, &c->mounts, m);
	if (app == &job) {
		q.spec.mode = MODE_REPLICATED_JOB;
		q.spec.max_concurrent = 1;
		q.spec.restart.condition = RESTART_NONE;
		pairs_add(a, labels, STR(LABEL_DEPLOY_FOR), q.spec.template);
		strs_add(a, &c->config.cmd, STR(COMMAND_ONCE));
	}
	AS_OWNER(NULL, CMD_IMAGE_PUT, image_put, { .image.id = c->image_id });
	told(year_send(NULL, OWNER, CMD_SERVICE_PUT, service_put_fields, &q));
}

static bool is_whole(void)
{
	struct service s = service_of(&job);

	return s.run.state == RUN_SUCCEEDED && !s.rerun.due.ns && serves(&db) && serves(&web) &&
	       (data_of(shop.volume) & schema_bit());
}

static bool comes_to(bool (*condition)(void), int ticks)
{
	for (; ticks > 0 && !year.failed && !condition(); ticks--)
		year_tick();
	return ticks > 0;
}

static bool database_serves(void)
{
	return serves(&db);
}

void hosts_provide(void)
{
	int open = 0;

	EACH_HOST (h) {
		if (!h->removed)
			host_mend(h);
		open += host_is_open(h);
	}
	for (; open < OPEN_HOSTS; open++)
		host_join();
	hosts_copy_images();
}

/* --- events --- */

static void deploy(void)
{
	shop.old_snapshot = arena_printf(&year.lasting, "%s@manual-%lld", shop.volume.p,
	                                 (long long)year_revision());
	owner_snapshots(shop.volume);
	year_wait(2);
	shop.version++;
	put(&job, &db, 1);
}

static void restore(void)
{
	told(AS_OWNER(NULL, CMD_RESTORE_BEGIN, volume_restore,
	              { .volume = shop.volume, .snapshot = shop.old_snapshot }));
	year_wait(1 + year_chance(8));
}

/* It may come so early that the migration is still running, or has no snapshot yet. */
static void deploy_and_fail_over(void)
{
	struct host *home = home_of(shop.volume);

	deploy();
	year_wait(year_chance(8));
	data_disturb(home);
	home->off = true;
	year_wait(LOST_TICKS);
}

static void restore_and_roll_back(void)
{
	restore();
	put(&job, &db, 0);
}

static void restore_and_reboot(void)
{
	struct host *h = &year.hosts[year_chance(year.host_count)];

	restore();
	data_disturb(h);
	h->off |= !h->removed;
	year_wait(2);
}

static void restore_and_fail(void)
{
	shop.migration_fails = true;
	restore();
	year_wait(SETTLE_TICKS / 2);
	year_wait(SETTLE_TICKS);
	shop.migration_fails = false;
}

static void change_volume(void)
{
	shop.volume = arena_printf(&year.lasting, "shop_rows%d", shop.version);
	put(&db, NULL, 1);
	if (shop.web_has_volume)
		put(&web, &job, 1);
	if (!comes_to(is_whole, 3 * SETTLE_TICKS) && serves(&db))
		year_fail("the shop's new volume lacks its migration");
	deploy();
}

static void remove_home(void)
{
	struct host *home = home_of(shop.volume);

	data_give_up_host(home);
	home->removed = told(AS_OPERATOR(&year.hosts[home == year.hosts], CMD_NODE_REMOVE,
	                                 node_update, { .id = home->id, .force = true }));
}

static void shop_lives(const void *unused)
{
	static void (*const events[])(void) = {
		restore,          deploy_and_fail_over, restore_and_roll_back, restore_and_reboot,
		restore_and_fail, remove_home,          change_volume,
	};

	(void)unused;
	shop = (struct shop){ .version = 1,
		              .volume = STR("shop_rows"),
		              .web_has_volume = year_chance(2) };
	settle();
	hosts_provide();
	put(&db, NULL, 1);
	if (!comes_to(database_serves, LOST_TICKS))
		return; /* the account's limits may have no room for it */
	deploy();
	put(&web, &job, 1);
	if (!comes_to(is_whole, LOST_TICKS))
		return;
	for (int i = 0; i < EVENTS && !year.failed && year.host_count < HOSTS_MAX; i++) {
		int which = year_chance(sizeof events / sizeof *events);

		year_trace("the shop's event %d", which);
		events[which]();
		hosts_provide();
		year_wait(10);
		if (!comes_to(is_whole, 3 * SETTLE_TICKS))
			year_fail("after event %d, code and schema of the shop do not fit", which);
	}
}

void check_reruns(void)
{
	if (!year.failed)
		year_check_copy(STR("a project's data goes back"), shop_lives, NULL);
}
