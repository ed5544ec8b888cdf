/* Whatever the removal of a node loses was announced before, and is no more than was announced.
 * The models of volumes and containers call loss_expect() wherever they lose something. */
#include "sim/year.h"

#include "admin/admin.h"
#include "admin/project/projects.h"
#include "base/find.h"
#include "codec/rec.h"
#include "model/account/loss.h"
#include "model/node/failover.h"
#include "model/node/node_removal.h"
#include "model/volume/migration.h"
#include "store/service/service.h"

#define LOST_TICKS 30

struct promise {
	struct str volume;
	uint64_t writes;
};
DEFINE_LIST(promises, struct promise);

void loss_expect(const char *kind, struct str name, int64_t after, const char *what)
{
	struct losses all;

	READ_ALL(KEY_LOSS "/" OWNER, loss, all);
	EACH_IN (l, all) {
		if (l->revision > after && (str_is(l->kind, LOSS_LEFT_OUT) ||
		                            (str_is(l->kind, kind) && str_eq(l->name, name))))
			return;
	}
	year_fail("%s %.*s %s, and there is no loss record", kind, STR_ARG(name), what);
}

static struct node_removed announcement(const struct host *h, struct pair force)
{
	struct node_removed plan = { 0 };

	if (!api_handle(OPERATOR_ACCOUNT, admin_node_removal_plan, h->id, force) ||
	    rec_decode(&year.lasting, year.reply, node_removed_fields, &plan, &year.e))
		year_fail("the removal of %s has no plan: %s", h->name.p, year.e.msg);
	return plan;
}

static bool is_being_restored(struct str volume)
{
	struct volume_restores all;
	const struct volume_restore *last;

	READ_ALL(KEY_RESTORE, volume_restore, all);
	last = FIND_BY(&all, volume, volume);
	return last && (restore_is_running(last) || (last->switched && !last->installed));
}

/* A volume that the plan does not name as deleted keeps at least what was last saved of it, unless
 * its owner is taking it back to something older. */
static struct promises promises_of(const struct host *h, const struct node_removed *plan)
{
	struct promises out = { 0 };
	struct volumes all;

	READ_ALL(KEY_VOLUME "/" OWNER, volume, all);
	EACH_IN (v, all) {
		if (str_eq(v->node, h->id) && !FIND_BY(&plan->deleted, name, v->name))
			ARENA_APPEND(&year.lasting, &out,
			             (struct promise){ arena_str(&year.lasting, v->name),
			                               is_being_restored(v->name)
			                                       ? 0
			                                       : data_saved(v->name) });
	}
	return out;
}

static void give_up_announced(struct node_removed *plan, struct containers before)
{
	EACH_IN (v, plan->deleted) {
		data_give_up_volume(v->name);
	}
	EACH_IN (c, before) {
		if (strs_has(&plan->deleted_containers,
		             arena_printf(&year.tick, OWNER "/%.*s", STR_ARG(c->name))))
			compose_give_up(c->id);
	}
}

/* Each as its name -> its id. */
static struct pairs started_containers_on(const struct host *h)
{
	struct pairs out = { 0 };
	struct containers all;

	READ_ALL(KEY_CONTAINER "/" OWNER, container, all);
	EACH_IN (c, all) {
		if (str_eq(c->node, h->id) && !c->task.id.n && c->started.ns &&
		    !c->host.auto_remove && c->want != WANT_REMOVED)
			pairs_add(&year.lasting, &out, arena_str(&year.lasting, c->name),
			          arena_str(&year.lasting, c->id));
	}
	return out;
}

static struct strs volumes_with_writes_on(const struct host *h)
{
	struct strs out = { 0 };
	struct volumes all;

	READ_ALL(KEY_VOLUME "/" OWNER, volume, all);
	EACH_IN (v, all) {
		if (str_eq(v->node, h->id) && (year.plain || !v->anonymous) && data_of(v->name))
			strs_add(&year.lasting, &out, arena_str(&year.lasting, v->name));
	}
	return out;
}

static void deletions_expect(struct pairs containers, struct strs volumes, int64_t after)
{
	EACH_IN (c, containers) {
		if (!container_with(c->val).id.n)
			loss_expect("container", c->key, after, "is deleted with its node");
	}
	EACH_IN (v, volumes) {
		if (!volume_named(*v).name.n)
			loss_expect("volume", *v, after, "is deleted with its node");
	}
}

bool removal_keeps_its_word(struct host *h, bool force)
{
	const struct pair option = { STR("force"), force ? STR("1") : STR("0") };
	struct node_removed plan = announcement(h, option);
	struct promises promises = promises_of(h, &plan);
	struct pairs containers = started_containers_on(h);
	struct strs volumes = volumes_with_writes_on(h);
	int64_t revision = year_revision();
	struct containers before;

	READ_ALL(KEY_CONTAINER, container, before);
	h->removed = true; /* it does nothing more while the request waits */
	h->removed = told(api_handle(OPERATOR_ACCOUNT, admin_node_remove, h->id, option));
	EACH_IN (p, promises) {
		struct volume v = volume_named(p->volume);

		if (!v.name.n)
			year_fail("volume %s is deleted unannounced", p->volume.p);
		else if (!v.hold.n && p->writes & ~data_of(p->volume))
			year_fail("volume %s has lost more than was announced", p->volume.p);
	}
	deletions_expect(containers, volumes, revision);
	if (year.plain && h->removed)
		give_up_announced(&plan, before);
	return h->removed;
}

/* Few histories remove a node that has data, so each replay ends with that. */
void lose_home_for_good(void)
{
	const struct app *app = &year.apps[year_roll(year.app_count)];
	struct host *home = NULL;
	int open = 0;

	EACH_HOST (h) {
		open += host_is_open(h);
		if (host_is_open(h) && app_is_on(app, h))
			home = h;
	}
	if (!home || open < 2 || year.failed)
		return;
	year_trace("%s dies", home->name.p);
	data_disturb(home);
	home->off = true;
	home->stage = home->mend_ms = 0;
	year_wait(LOST_TICKS);
	if (!operator_removes(home, false))
		operator_removes(home, true);
	check_volumes();
}

/* --- plain containers without any option --- */

enum { WITH_NAMED = 1, WITH_ANONYMOUS = 2, MEMBERS = 4, MOVE_TICKS = 20 };

static void mount_add(struct container *c, const char *volume, const char *path)
{
	ARENA_APPEND(&year.tick, &c->mounts,
	             (struct mount_point){ .type = STR("volume"),
	                                   .name = str_of(volume),
	                                   .destination = str_of(path),
	                                   .rw = true });
}

static struct str member_start(int mounts)
{
	struct container c = { .image_id = arena_printf(&year.tick, "sha256:c%063d", 0),
		               .config.image = STR("sound") };
	struct container made = { 0 };

	pairs_add(&year.tick, &c.config.labels, STR(LABEL_COMPOSE_PROJECT), STR("plain"));
	pairs_add(&year.tick, &c.config.labels, STR(LABEL_COMPOSE_NUMBER), STR("1"));
	if (year_chance(2))
		pairs_add(&year.tick, &c.config.labels, STR("com.docker.compose.depends_on"),
		          STR("db"));
	if (year_chance(2))
		c.host.restart_policy.name = STR("always");
	if (mounts & WITH_NAMED)
		mount_add(&c, year_chance(2) ? "rows" : "uploads", "/data");
	if (mounts & WITH_ANONYMOUS)
		mount_add(&c, "", "/cache");
	AS_OWNER(NULL, CMD_IMAGE_PUT, image_put, { .image.id = c.image_id });
	if (AS_OWNER(NULL, CMD_CONTAINER_CREATE, container_create, { .c = c }))
		RESULT(container, made);
	if (!made.id.n || !AS_OWNER(NULL, CMD_CONTAINER_START, by_id, { made.id }))
		year_fail("a container of the project does not start: %s", year.e.msg);
	EACH_IN (m, made.mounts) {
		data_write_beside(m->name);
	}
	return arena_str(&year.lasting, made.id);
}

/* After the time was set back, the first turn may come up to a minute late. */
static void member_await_snapshots(struct str id)
{
	for (int ticks = 0; !year.failed; ticks++) {
		struct container c = container_with(id);
		bool saved = container_is_running(&c);

		EACH_IN (m, c.mounts) {
			saved &= data_saved(m->name) != 0;
		}
		if (saved)
			return;
		if (ticks == SETTLE_TICKS)
			year_fail("the volumes of container %.12s get no snapshot", id.p);
		year_tick();
	}
}

static void member_expect_back(struct str id)
{
	struct container c = container_with(id);

	if (!container_is_running(&c) || !host_is_working(host_named(c.node)))
		year_fail("container %.12s does not come back: %.*s", id.p,
		          STR_ARG((c.id.n ? c.error : STR("it is deleted"))));
	EACH_IN (m, c.mounts) {
		if (!data_of(m->name))
			year_fail("volume %.12s comes back empty", m->name.p);
	}
}

static bool is_called_divided(void)
{
	struct problems all = status_problems();

	EACH_IN (p, all) {
		if (str_is(p->type, "divided") && str_is(p->name, "plain"))
			return true;
	}
	return false;
}

static void members_check_home(const struct str *members, const char *when)
{
	const struct host *home = NULL;

	for (int i = 0; i < MEMBERS; i++) {
		struct container c = container_with(members[i]);

		EACH_IN (m, c.mounts) {
			home = home ?: home_of(m->name);
			if (home_of(m->name) != home || host_named(c.node) != home)
				year_fail("the project is divided %s", when);
		}
	}
}

/* A move of any of its volumes takes them all, and so does a gathering after one has gone alone. */
static void members_move(const struct str *members)
{
	struct container c = container_with(members[1 + year_chance(MEMBERS - 1)]);
	bool alone = year_chance(2);

	if (!told(AS_OWNER(NULL, CMD_MIGRATION_BEGIN, migration_begin,
	                   { c.mounts.v->name, .automatic = true, .alone = alone })))
		return;
	year_wait(MOVE_TICKS);
	for (int i = 0; alone && i < MEMBERS && is_called_divided(); i++) {
		if (!api_handle(OWNER, admin_project_gather, STR("plain"), (struct pair){ 0 }))
			year_fail("the project cannot be gathered: %s", year.e.msg);
		year_wait(MOVE_TICKS);
	}
	members_check_home(members, "after a move");
}

/* The services' volumes may need --force, which must not cost the project anything. */
static void project_loses_node(const void *unused)
{
	struct str members[MEMBERS];
	struct host *h;

	(void)unused;
	AS_OPERATOR(NULL, CMD_DATACENTER_SET, datacenter_settings,
	            { .default_snapshot = STR("5s") });
	for (int i = 0; i < MEMBERS; i++)
		members[i] = member_start(i);
	members_check_home(members, "from the start");
	if (!year.failed && year_chance(2))
		members_move(members);
	for (int i = 0; i < MEMBERS; i++)
		member_await_snapshots(members[i]);
	if (year.failed)
		return;
	h = host_named(container_with(members[year_chance(MEMBERS)]).node);
	h->off = true;
	year_wait(LOST_TICKS);
	for (int attempt = 0; !operator_removes(h, attempt > 0); attempt++)
		if (attempt == 2)
			return year_fail("%s cannot be removed: %s", h->name.p, year.e.msg);
	year_wait(5);
	for (int i = 0; i < MEMBERS; i++)
		member_expect_back(members[i]);
	members_check_home(members, "after the loss of a node");
}

void check_compose_project(void)
{
	int open = 0;

	EACH_HOST (h) {
		open += host_is_open(h);
	}
	if (open >= 2 && !year.failed)
		year_check_copy(STR("a Compose project loses a node"), project_loses_node, NULL);
}
