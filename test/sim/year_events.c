/* The events of a history. TRACE=1 prints them. */
#include "sim/year.h"

#include "admin/admin.h"
#include "admin/door/routes.h"
#include "api/volume/restores.h"
#include "api/volume/volume_snapshots.h"
#include "docker/docker.h"
#include "model/volume/migration.h"

#include <signal.h>

#define CHORES_PER_STEP 2
#define MOVE_TICKS      30

static const struct pair no_option;

/* --- what the owner does to a service --- */

static void deploy(struct target at)
{
	app_release(at.app, SOUND);
}

static void deploy_broken(struct target at)
{
	app_release(at.app, (enum flaw)(1 + year_roll(FLAWS - 1)));
}

static void deploy_twice(struct target at)
{
	app_release(at.app, SOUND);
	year_wait(year_roll(8));
	app_deploy(at.app);
}

static void edit(struct target at)
{
	if (year_roll(2))
		app_choose_storage(at.app);
	else
		at.app->file.pinned = at.app->file.pinned ? NULL : at.host;
	app_release(at.app, SOUND);
}

static void scale(struct target at)
{
	if (!app_is_job(at.app) && !at.app->sleeps && at.app->spec.mode != MODE_GLOBAL)
		at.app->spec.replicas = year_roll(5);
	app_deploy(at.app);
}

static void deploy_former_file(struct app *app)
{
	if (app->releases.n < 2)
		return;
	app->file = app->releases.v[app->releases.n - 2];
	app_release(app, app->file.flaw);
}

static void roll_back(struct target at)
{
	struct service s = service_of(at.app);

	if (year.plain)
		return deploy_former_file(at.app);
	year_trace("docker service rollback %s", at.app->name.p);
	data_give_up_anonymous(at.app);
	told(AS_OWNER(NULL, CMD_SERVICE_PUT, service_put,
	              { .id = s.id, .version = s.version, .rollback = true }));
}

static void run_once(struct target at)
{
	struct service s = service_of(at.app);
	struct service_put put = { .id = s.id,
		                   .version = s.version,
		                   .template = app_template(at.app) };
	struct container made = { 0 };

	year_trace("triton service run %s", at.app->name.p);
	put.template.container.config.image = STR("migration");
	put.template.container.host.auto_remove = true;
	put.template.container.config.attach_stdout = true;
	strs_add(&year.tick, &put.template.container.config.cmd, STR(COMMAND_ONCE));
	if (!told(year.plain ? AS_OWNER(NULL, CMD_CONTAINER_CREATE, container_create,
	                                { .c = put.template.container })
	                     : year_send(NULL, OWNER, CMD_SERVICE_RUN, service_put_fields, &put)))
		return;
	RESULT(container, made);
	if (!told(AS_OWNER(NULL, CMD_CONTAINER_START, by_id, { made.id })))
		AS_OWNER(NULL, CMD_CONTAINER_REMOVE, container_remove, { made.id, .force = true });
}

/* Returns the container of the newest task that has one, whether it runs or not. */
static struct container newest_container(const struct app *app)
{
	struct service s = service_of(app);
	struct tasks all = tasks_of(&s);
	const struct task *newest = NULL;

	if (year.plain)
		return compose_container(app);
	EACH_IN (t, all) {
		if (t->container.n && (!newest || t->serial > newest->serial))
			newest = t;
	}
	return container_with(newest ? newest->container : STR("none"));
}

static void meddle_with_task(struct target at)
{
	static const struct {
		const char *verb;
		int cmd;
	} plain[] = {
		{ "stop", CMD_CONTAINER_STOP },
		{ "restart", CMD_CONTAINER_RESTART },
		{ "start", CMD_CONTAINER_START },
	};
	struct container c = newest_container(at.app);
	int choice = year_roll(5);

	data_give_up_anonymous(at.app);
	year_trace("docker %s %.*s",
	           choice < 3    ? plain[choice].verb
	           : choice == 3 ? "kill"
	                         : "rm -f",
	           STR_ARG(c.name));
	if (choice < 3) /* their payloads begin alike */
		told(AS_OWNER(NULL, plain[choice].cmd, by_id, { c.id }));
	else if (choice == 3)
		told(AS_OWNER(NULL, CMD_CONTAINER_KILL, container_kill, { c.id, SIGKILL }));
	else if (told(AS_OWNER(NULL, CMD_CONTAINER_REMOVE, container_remove,
	                       { c.id, .force = true })))
		compose_give_up(c.id);
}

static void crash_task(struct target at)
{
	struct container c = newest_container(at.app);

	data_give_up_anonymous(at.app);
	if (!container_is_running(&c) || !host_is_working(host_named(c.node)))
		return;
	year_trace("%.*s crashes", STR_ARG(c.name));
	container_crash(&c);
}

/* --- what the owner does to volumes --- */

static void prune_images(void)
{
	struct image_prune q = { .all = true };
	LIST_OF(struct image) all;

	READ_ALL(KEY_IMAGE "/" OWNER, image, all);
	EACH_IN (image, all) {
		strs_add(&year.tick, &q.image_ids, image->id);
	}
	told(year_send(NULL, OWNER, CMD_IMAGE_PRUNE, image_prune_fields, &q));
}

static void prune_volumes(struct target at)
{
	struct volumes before;

	(void)at;
	year_trace("docker volume prune --all");
	READ_ALL(KEY_VOLUME, volume, before);
	told(api_handle(OWNER, volume_prune, STR_NONE,
	                (struct pair){ STR("filters"), STR("{\"all\":[\"true\"]}") }));
	if (year.plain) /* a Compose file keeps no volume; only a container does */
		return;
	EACH_APP (app) {
		struct str name = release_of(app).volume;

		EACH_IN (v, before) {
			if (str_eq(v->name, name) && !volume_named(name).name.n)
				year_fail("a prune has taken volume %s, which %s names", name.p,
				          app->name.p);
		}
	}
}

static void prune_everything(struct target at)
{
	struct containers before;

	year_trace("docker system prune --all");
	READ_ALL(KEY_CONTAINER, container, before);
	told(api_handle(OWNER, container_prune, STR_NONE, no_option));
	EACH_IN (c, before) {
		if (!container_is_running(c))
			compose_give_up(c->id);
	}
	prune_images();
	prune_volumes(at);
}

static bool has_placed_task(const struct app *app)
{
	struct service s = service_of(app);
	struct tasks all = tasks_of(&s);

	EACH_IN (t, all) {
		if (t->container.n && (t->dormant || !task_has_ended(t)) &&
		    str_eq(t->template, s.spec.template))
			return true;
	}
	return false;
}

/* As in Docker, only a container keeps a volume from being removed by its name. So a service
 * whose tasks all wait for a node does not. */
static void remove_volume(struct target at)
{
	struct str volume = at.app->file.volume;

	year_trace("docker volume rm %.*s", STR_ARG(volume));
	if (!told(AS_OWNER(NULL, CMD_VOLUME_REMOVE, by_name, { volume })))
		return;
	EACH_APP (app) {
		if (str_eq(release_of(app).volume, volume) && has_placed_task(app))
			year_fail("volume %.*s of %s could be removed", STR_ARG(volume),
			          app->name.p);
	}
	data_give_up_volume(volume);
}

static bool service_is_gone(struct str id)
{
	return !year_scan(service_key(&year.tick, STR(OWNER), id)).n;
}

static void service_remove(const struct app *app, int patience)
{
	struct str id = arena_str(&year.lasting, service_of(app).id);
	struct release r = release_of(app);

	if (year.plain) {
		compose_down(app);
		return year_wait(patience / 4);
	}
	year_trace("docker service rm %s", app->name.p);
	if (r.storage == NODE_SCOPE) /* the next service's task may be on another node */
		data_give_up_volume(r.volume);
	told(AS_OWNER(NULL, CMD_SERVICE_REMOVE, by_id, { id }));
	for (; patience && !service_is_gone(id); patience--)
		year_tick();
}

static void service_create_again(struct app *app)
{
	if (!app_release(app, SOUND) && !year.plain)
		year_fail("a service cannot be created again: %s", year.e.msg);
	EACH_HOST (h) {
		h->loads = ~0u; /* the doors report it under its new id */
	}
}

static void remove_and_deploy(struct target at)
{
	service_remove(at.app, year_roll(20));
	service_create_again(at.app);
}

/* A move that the volume's removal has overtaken ends by itself, and the refusal says to wait. */
static bool owner_undeletes(struct str volume, int patience)
{
	year_trace("triton volume undelete %s", volume.p);
	while (!told(api_handle(OWNER, admin_volume_undelete, volume, no_option))) {
		if (!strstr(year.e.msg, "wait for that move") || !patience--)
			return false;
		year_tick();
	}
	return true;
}

/* A node that is lost keeps the files until it is back, and nothing else may refuse this. */
static void undelete(struct str volume, bool was_in_reach)
{
	if (owner_undeletes(volume, was_in_reach ? MOVE_TICKS : 0)) {
		data_expect_back(volume);
		year_wait(5);
	} else if (was_in_reach) {
		year_fail("volume %s cannot be brought back: %s", volume.p, year.e.msg);
	}
	if (!was_in_reach)
		data_give_up_volume(volume);
}

static bool all_hosts_are_well(void)
{
	EACH_HOST (h) {
		if (!h->removed && (h->mend_ms || h->stage || str_is(node_of(h).state, "lost")))
			return false;
	}
	return true;
}

static void remove_by_mistake(struct target at)
{
	struct str volume = release_of(at.app).volume;
	bool had_files = home_of(volume), all_well = all_hosts_are_well();

	service_remove(at.app, 30);
	prune_volumes(at);
	if (volume.n && !volume_named(volume).name.n)
		undelete(volume, had_files && all_well);
	service_create_again(at.app);
}

bool owner_purges(struct str ref)
{
	year_trace("triton volume purge %.*s", STR_ARG(ref));
	return told(api_handle(OWNER, admin_volume_purge, ref, no_option));
}

static void purge(struct target at)
{
	owner_purges(at.app->file.volume);
}

bool owner_snapshots(struct str volume)
{
	struct str name = arena_printf(&year.tick, "manual-%lld", (long long)year_revision());
	auto_request r = request_begin(OWNER);

	year_trace("triton volume snapshot %.*s %s", STR_ARG(volume), name.p);
	return told(api_volume_snapshot(r, (struct snapshot_plan){ .volume = volume, .name = name },
	                                &(struct snapshot_plan){ 0 }, &year.e) == 0);
}

bool owner_restores(struct str volume)
{
	auto_request r = request_begin(OWNER);
	struct volume_restore begun;

	year_trace("triton volume restore %.*s", STR_ARG(volume));
	return told(api_restore_begin(r, volume, STR_NONE, &begun, &year.e) == 0);
}

bool owner_moves(struct str volume, const struct host *to)
{
	year_trace("triton volume move %.*s %s", STR_ARG(volume), to ? to->name.p : "");
	return told(
		AS_OWNER(NULL, CMD_MIGRATION_BEGIN, migration_begin,
	                 { .volume = volume, .node = to ? to->id : STR_NONE, .automatic = true }));
}

static void snapshot(struct target at)
{
	owner_snapshots(at.app->file.volume);
}

static void restore(struct target at)
{
	owner_restores(at.app->file.volume);
}

static bool has_restored(struct str volume)
{
	auto_request r = request_begin(OWNER);
	struct volume_restore last;

	return api_restore_find(r, volume, &last, &year.e) == 0 && str_is(last.state, "successful");
}

/* A pipeline takes a snapshot, ruins the data, goes back, and deletes its snapshot. */
static void undo_with_snapshot(struct target at)
{
	struct str volume = at.app->file.volume;
	auto_request r = request_begin(OWNER);
	struct volume_snapshot taken;
	struct volume_restore begun;

	if (!owner_snapshots(volume))
		return;
	year_wait(2);
	if (api_volume_snapshot_find(r, arena_printf(&r->arena, "%s@latest", volume.p), &taken,
	                             &year.e) ||
	    !str_starts(taken.name, STR("manual")))
		return;
	year_wait(year_roll(70));
	year_trace("triton volume restore %s %.*s", volume.p, STR_ARG(taken.name));
	if (!told(api_restore_begin(r, volume, taken.name, &begun, &year.e) == 0))
		return;
	year_wait(10);
	if (!has_restored(volume))
		return;
	year_trace("triton volume snapshot-rm %s@%.*s", volume.p, STR_ARG(taken.name));
	told(api_volume_snapshot_remove(r, &taken, &year.e) == 0);
}

static void move(struct target at)
{
	owner_moves(at.app->file.volume, year_roll(2) ? at.host : NULL);
}

static void move_and_abort(struct target at)
{
	struct migration m = { 0 };
	struct str id;

	if (!owner_moves(at.app->file.volume, NULL))
		return;
	RESULT(migration, m);
	id = arena_str(&year.lasting, m.id);
	year_wait(year_roll(6));
	year_trace("triton volume move --abort");
	told(AS_OWNER(NULL, CMD_MIGRATION_ACTION, migration_step,
	              { .id = id, .action = STR("abort") }));
}

static void set_schedule(struct target at)
{
	struct volume q = { .name = at.app->file.volume };

	if (year.without_options)
		return;
	pairs_add(&year.tick, &q.options, STR("snapshot"), STR("45s"));
	year_trace("triton volume set %.*s snapshot=45s", STR_ARG(q.name));
	told(year_send(NULL, OWNER, CMD_VOLUME_SET, volume_fields, &q));
}

/* --- what the operator does --- */

static void drain(struct target at)
{
	year_trace("triton node drain %s", at.host->name.p);
	data_disturb(at.host);
	told(AS_OPERATOR(NULL, CMD_NODE_UPDATE, node_update,
	                 { .id = at.host->id, .availability = STR("drain") }));
}

static void drain_with_data(struct target at)
{
	year_trace("triton node drain --move-data %s", at.host->name.p);
	data_disturb(at.host);
	told(api_handle(OPERATOR_ACCOUNT, admin_evacuate, at.host->id, no_option));
}

bool operator_activates(struct str node)
{
	year_trace("triton node activate %.*s", STR_ARG(node));
	return told(AS_OPERATOR(NULL, CMD_NODE_UPDATE, node_update,
	                        { .id = host_named(node)->id, .availability = STR("active") }));
}

static void activate(struct target at)
{
	operator_activates(at.host->name);
}

static void join(struct target at)
{
	(void)at;
	if (year.host_count < HOSTS_MAX / 2) /* the others are for remedies */
		host_join();
}

bool operator_removes(struct host *h, bool force)
{
	year_trace("triton node remove %s%s", h->name.p, force ? " --force" : "");
	data_disturb(h);
	if (force && !year.plain)
		data_give_up_host(h);
	return removal_keeps_its_word(h, force);
}

static bool can_spare_node(void)
{
	return year_scan(STR(KEY_NODE "/")).n > 2;
}

static void remove_node(struct target at)
{
	if (can_spare_node())
		operator_removes(at.host, year_roll(2));
}

/* --- what happens to machines --- */

static void afflict(struct host *h, const char *what)
{
	h->mend_ms = year.now_ms + (int64_t)TICK_MS * year_roll(year_roll(3) ? 60 : 600);
	year_trace("%s %s", h->name.p, what);
	data_disturb(h);
}

static void reboot(struct target at)
{
	afflict(at.host, "reboots");
	host_shut_down(at.host);
}

static void change_address(struct target at)
{
	afflict(at.host, "reboots with a new address");
	at.host->address++;
	host_shut_down(at.host);
}

static void cut_power(struct target at)
{
	afflict(at.host, "loses power");
	at.host->off = true;
	at.host->stage = 0;
}

static void lose_and_remove(struct target at)
{
	cut_power(at);
	year_wait(8 + year_roll(30));
	if (at.host->off && can_spare_node())
		operator_removes(at.host, false);
}

static void partition(struct target at)
{
	afflict(at.host, "is cut off");
	at.host->cut = true;
}

static void fill_disk(struct target at)
{
	afflict(at.host, "has a full disk");
	at.host->disk_full = true;
}

static void elect_with_wrong_clock(struct target at)
{
	static const int64_t errors_s[] = { 0, -90, 90, -86400, 86400 };

	(void)at;
	year.elected_ms = year.now_ms;
	year.clock_error_ms = 1000 * errors_s[year_roll(sizeof errors_s / sizeof *errors_s)];
	year_trace("a new leader's clock is off by %lld s", (long long)year.clock_error_ms / 1000);
}

/* --- drawing --- */

const struct year_event year_events[] = {
	YEAR_EVENT(deploy, ON_APP),
	YEAR_EVENT(deploy_broken, ON_APP),
	YEAR_EVENT(deploy_twice, ON_APP),
	YEAR_EVENT(edit, ON_APP),
	YEAR_EVENT(scale, ON_APP),
	YEAR_EVENT(roll_back, ON_APP),
	YEAR_EVENT(run_once, ON_APP),
	YEAR_EVENT(meddle_with_task, ON_APP),
	YEAR_EVENT(crash_task, ON_APP),
	YEAR_EVENT(remove_volume, ON_APP),
	YEAR_EVENT(remove_and_deploy, ON_APP),
	YEAR_EVENT(remove_by_mistake, ON_APP),
	YEAR_EVENT(purge, ON_APP),
	YEAR_EVENT(snapshot, ON_APP),
	YEAR_EVENT(restore, ON_APP),
	YEAR_EVENT(undo_with_snapshot, ON_APP),
	YEAR_EVENT(move, ON_APP),
	YEAR_EVENT(move_and_abort, ON_APP),
	YEAR_EVENT(set_schedule, ON_APP),
	YEAR_EVENT(prune_volumes, ON_ALL),
	YEAR_EVENT(prune_everything, ON_ALL),
	YEAR_EVENT(join, ON_ALL),
	YEAR_EVENT(elect_with_wrong_clock, ON_ALL),
	YEAR_EVENT(drain, ON_HOST),
	YEAR_EVENT(drain_with_data, ON_HOST),
	YEAR_EVENT(activate, ON_HOST),
	YEAR_EVENT(remove_node, ON_HOST),
	YEAR_EVENT(reboot, ON_HOST),
	YEAR_EVENT(change_address, ON_HOST),
	YEAR_EVENT(cut_power, ON_HOST),
	YEAR_EVENT(lose_and_remove, ON_HOST),
	YEAR_EVENT(partition, ON_HOST),
	YEAR_EVENT(fill_disk, ON_HOST),
	{ 0 },
};

/* Every other machine is one that the service depends on. */
static struct target target_draw(void)
{
	struct target at = { .app = &year.apps[year_roll(year.app_count)] };
	bool near = year_roll(2);
	int first = year_roll(year.host_count);

	for (int i = 0; i < year.host_count; i++) {
		struct host *h = &year.hosts[(first + i) % year.host_count];

		if (!h->removed &&
		    (!at.host || (near && !app_is_on(at.app, at.host) && app_is_on(at.app, h))))
			at.host = h;
	}
	return at;
}

static void happen(const struct year_event *table)
{
	const struct year_event *event;
	struct target at = target_draw();
	int count = 0;

	while (table[count].name)
		count++;
	event = &table[year_roll(count)];
	EACH_APP (app) {
		if (year.plain) /* the pairs are counted for services */
			break;
		if (event->scope == ON_ALL ||
		    (event->scope == ON_APP ? app == at.app : app_is_on(app, at.host)))
			coverage_count_event(event, app_traits(app));
	}
	check_volumes();
	event->happen(at);
	check_volumes();
}

void history_step(void)
{
	happen(year_events);
	for (int i = 0; i < CHORES_PER_STEP && !year.failed; i++)
		happen(year_chores);
}
