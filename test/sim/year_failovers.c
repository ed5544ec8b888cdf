/* A project stores each order in two volumes at once. It fails over or is restored, one of its
 * volumes is slow about that, and something else goes wrong at any step. The volumes always share
 * a node and have the same orders, and each failover is one loss. */
#include "sim/year.h"

#include "api/object/blobs.h"
#include "base/find.h"
#include "model/account/loss.h"
#include "model/project/compose_rules.h"
#include "model/project/deploy.h"
#include "model/volume/volume_snapshot.h"
#include "store/project/data.h"

#define PROJECT      "mart"
#define ROUNDS       3
#define ORDERS_MAX   60
#define LAG_TICKS    4
#define REPEAT_TICKS 90 /* after which a failover that has failed has been tried again */

static const struct app writers[] = { { .name = STR(PROJECT "_db") },
	                              { .name = STR(PROJECT "_web") } };
static const struct str volumes[] = { STR(PROJECT "_rows"), STR(PROJECT "_uploads") };

static struct mart {
	struct deployed project;
	int orders;
	const struct host *home;
	struct str slow; /* a volume */
	bool tears;      /* the home dies while it stores the next snapshots */
} mart;

bool failovers_delay(struct str volume)
{
	return str_eq(volume, mart.slow) && year.now_ms / TICK_MS % LAG_TICKS;
}

bool failovers_tear(struct str volume)
{
	if (!mart.tears || !str_eq(volume, mart.slow))
		return false;
	mart.tears = false;
	home_of(volume)->off = true;
	return true;
}

static bool is_held(void)
{
	return volume_named(volumes[0]).hold.n || volume_named(volumes[1]).hold.n;
}

static bool is_up(void)
{
	return serves(&writers[0]) && serves(&writers[1]) && !is_held() &&
	       host_is_working(home_of(volumes[0]));
}

static int losses_count(void)
{
	struct losses all;
	int count = 0;

	READ_ALL(KEY_LOSS "/" OWNER, loss, all);
	EACH_IN (l, all)
		count += str_starts(l->name, STR(PROJECT));
	return count;
}

static void tick(void)
{
	int losses = losses_count();

	year_tick();
	if (home_of(volumes[0]) != home_of(volumes[1]))
		year_fail("the project is divided");
	else if (!is_held() && data_of(volumes[0]) != data_of(volumes[1]))
		year_fail("it has the rows %llx, but the uploads %llx",
		          (unsigned long long)data_of(volumes[0]),
		          (unsigned long long)data_of(volumes[1]));
	if (losses_count() - losses > (home_of(volumes[0]) != mart.home))
		year_fail("one failover is %d losses", losses_count() - losses);
	mart.home = home_of(volumes[0]);
}

static void ticks_pass(int count)
{
	while (count-- > 0 && !year.failed)
		tick();
}

static bool comes_to(bool (*condition)(void), int ticks)
{
	for (; ticks > 0 && !year.failed && !condition(); ticks--)
		tick();
	return ticks > 0;
}

static void orders_take(int count)
{
	for (; count > 0 && mart.orders < ORDERS_MAX && is_up(); count--, ticks_pass(3)) {
		data_write_bits(volumes[0], UINT64_C(1) << mart.orders);
		data_write_bits(volumes[1], UINT64_C(1) << mart.orders++);
	}
}

/* --- the project --- */

/* The site may mount both volumes. */
static bool writer_put(size_t i)
{
	struct service_put q = { .spec = { .name = writers[i].name, .replicas = 1 } };
	struct container *c = &q.template.container;
	struct pairs *labels = &q.spec.labels, owner = { 0 };
	struct arena *a = &year.tick;

	pairs_add(a, &owner, STR(LABEL_STACK), STR(PROJECT));
	pairs_add(a, labels, STR(LABEL_STACK), STR(PROJECT));
	pairs_add(a, labels, STR(LABEL_DEPLOY_SERVICE), writers[i].name);
	pairs_add(a, labels, STR(LABEL_DEPLOY_RULES), STR(RULE_COMPOSE));
	q.spec.template = q.template.hash = STR("v1-0");
	c->image_id = arena_printf(a, "sha256:c%063d", 0);
	c->author = STR("account");
	c->host.network_mode = STR("none");
	for (size_t k = year_chance(2) ? 0 : i; k <= i; k++)
		ARENA_APPEND(a, &c->mounts,
		             (struct mount_point){ STR("volume"), volumes[k], .rw = k == i,
		                                   .destination = arena_printf(a, "/%zu", k),
		                                   .labels = owner });
	AS_OWNER(NULL, CMD_IMAGE_PUT, image_put, { .image.id = c->image_id });
	return told(year_send(NULL, OWNER, CMD_SERVICE_PUT, service_put_fields, &q));
}

/* The account's limits or the nodes may have no room for it. */
static bool project_open(void)
{
	struct deployed *s = &mart.project;
	bool is_put;

	*s = (struct deployed){ .app.name = STR(PROJECT), .holder = STR("owner") };
	lock_take(s, s->holder);
	operation_begin(s, "deploy", 0);
	is_put = told(AS_OWNER(NULL, CMD_DEPLOY_BEGIN, deploy_begin,
	                       { s->app.name, .holder = s->holder })) &&
	         writer_put(0) && writer_put(1) &&
	         told(AS_OWNER(NULL, CMD_DEPLOY_END, deploy_end,
	                       { s->app.name, s->holder, true, true }));
	operation_end(s, PHASE_FAILED);
	if (!is_put || !told(AS_OWNER(NULL, CMD_PROJECT_FAILOVER, project_failover,
	                              { s->app.name, s->holder, true })))
		return false;
	year_wait(30);
	hosts_copy_images();
	mart.home = home_of(volumes[0]);
	return is_up() && mart.home == home_of(volumes[1]);
}

/* --- events --- */

static struct volume_restore restore_of(struct str volume)
{
	struct volume_restores all;
	const struct volume_restore *r;

	READ_ALL(KEY_RESTORE, volume_restore, all);
	r = FIND_BY(&all, volume, volume);
	return r ? *r : (struct volume_restore){ 0 };
}

static bool is_restoring(void)
{
	return str_is(restore_of(volumes[0]).state, "running");
}

static bool is_failing_over(void)
{
	return is_restoring() && restore_of(volumes[0]).failover;
}

static bool is_staged(void)
{
	return restore_of(volumes[0]).staged && restore_of(volumes[1]).staged;
}

static void second_failure(struct host *old_home)
{
	struct host *target = host_named(restore_of(volumes[0]).target);
	int which = year_chance(4);

	year_trace("the second failure is %d", which);
	if (which == 0)
		host_mend(old_home);
	else if (which == 1 && target)
		target->off = true;
	else if (which == 2 && target)
		target->disk_full = !is_held(); /* afterwards, only a person can go on */
}

static void fail_over(void)
{
	struct host *home = home_of(volumes[0]);

	mart.tears = year_chance(2);
	home->off = !mart.tears;
	if (!comes_to(is_restoring, REPEAT_TICKS))
		return;
	ticks_pass(year_chance(3 * LAG_TICKS));
	second_failure(home);
	ticks_pass(REPEAT_TICKS);
}

static void restore_plan_read(const struct project_record *p, struct project_restore *q)
{
	struct restore_plan plan = { 0 };
	auto_view t = { 0 };

	if (view_begin(year.view, &t, &year.e) ||
	    restore_plan_make(object_tree_of(&t, &year.lasting), p, q->snapshot, &plan, &year.e))
		year_fail("the restore has no plan: %s", year.e.msg);
	q->taken = plan.taken;
	EACH_IN (volume, plan.volumes)
		strs_add(&year.lasting, &q->volumes, arena_str(&year.lasting, *volume));
}

/* The home dies at any step, and the failover may meet a second failure. What the restore takes
 * back is no loss. */
static void restore_and_fail_over(void)
{
	struct deployed *s = &mart.project;
	struct str label = arena_printf(&year.lasting, "at-%d", mart.orders);
	struct project_restore q = { s->app.name, .snapshot = label };
	struct project_record p;
	int losses = losses_count();
	bool was_untouched;
	struct host *home;

	if (!told(AS_OWNER(
		    NULL, CMD_VOLUME_SNAPSHOT, snapshot_plan,
		    { .volume = volumes[0], .name = label, .with = { (struct str *)volumes, 2 } })))
		return;
	ticks_pass(2);
	if (!told(AS_OWNER(NULL, CMD_PROJECT_SNAPSHOT, project_snapshot_set,
	                   { s->app.name, s->holder, .label = label })))
		return;
	orders_take(4);
	p = project_record_of(s);
	restore_plan_read(&p, &q);
	operation_begin(s, "restore", p.current);
	q.holder = s->holder;
	if (!year_send(NULL, OWNER, CMD_PROJECT_STAGE, project_restore_fields, &q) ||
	    !AS_OWNER(NULL, CMD_DEPLOY_BEGIN, deploy_begin, { s->app.name, .holder = s->holder }))
		year_fail("the restore is refused: %s", year.e.msg);
	year.operation_of = STR_NONE;
	comes_to(is_staged, year_chance(3 * LAG_TICKS));
	year.operation_of = s->app.name;
	year_send(NULL, OWNER, CMD_PROJECT_SWITCH, project_restore_fields, &q);
	operation_end(s, PHASE_FAILED);
	ticks_pass(year_chance(2 * LAG_TICKS));
	was_untouched = volume_named(volumes[0]).hold.n && volume_named(volumes[1]).hold.n;
	home = home_of(volumes[0]);
	home->off = true;
	if (year_chance(2) && comes_to(is_failing_over, REPEAT_TICKS)) {
		ticks_pass(year_chance(3 * LAG_TICKS));
		was_untouched &= is_failing_over() && !restore_of(volumes[0]).installed &&
		                 !restore_of(volumes[1]).installed;
		second_failure(home);
	}
	ticks_pass(REPEAT_TICKS);
	if (was_untouched && losses_count() > losses)
		year_fail("a restore that a failover has completed is a loss");
}

static void mart_lives(const void *unused)
{
	(void)unused;
	settle();
	hosts_provide();
	if (!project_open())
		return;
	for (int i = 0; i < ROUNDS && !year.failed; i++) {
		mart.slow = volumes[year_chance(2)];
		orders_take(5 + year_chance(5));
		(year_chance(3) ? fail_over : restore_and_fail_over)();
		EACH_HOST (h)
			h->disk_full = false;
		hosts_provide();
		if (!comes_to(is_up, 2 * SETTLE_TICKS))
			year_fail("the project stays down");
		ticks_pass(15);
	}
}

void check_failovers(void)
{
	if (!year.failed)
		year_check_copy(STR("a project fails over"), mart_lives, NULL);
}
