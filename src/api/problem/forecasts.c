/* What works now, but would not survive the fault that its options promise to outlast. The leader's
 * own commands are asked (store/node/forecast.h). */
#include "api/problem/list.h"

#include "api/object/blobs.h"
#include "api/volume/restores.h"
#include "codec/rec.h"
#include "model/node/failover.h"
#include "model/node/shutdown.h"
#include "model/volume/drbd_volume.h"
#include "model/volume/volume_standby.h"
#include "store/node/forecast.h"
#include "store/project/failover.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>

/* Records that the failovers of one account may read, which takes about a second. Each looks at all
 * containers of the account. */
#define FAILOVER_WORK_MAX 2000000

struct outlook {
	struct problem_search *s;
	struct trial *trial;
	enum problem_wait wait;
};

typedef int account_check(const struct outlook *o, struct str account, struct err *e);

static int accounts_check(const struct outlook *o, account_check *check, struct err *e)
{
	auto_records all = view_keys(o->s->t, STR(KEY_ACCOUNT "/"), e);
	int rc = 0;

	o->s->a = &all.a;
	while (!rc && view_keys_next(&all))
		rc = check(o, all.name, e);
	o->s->a = NULL;
	return all.failed ? -1 : rc;
}

/* What a node's reboot takes away comes back with it, so it is not sent at once. */
static int foresee(struct problem_search *s, account_check *check, struct err *e)
{
	auto_trial *trial = trial_new(s->t, s->now_ns, e);
	struct outlook o = { s, trial, WAIT_USUAL };
	struct nodes nodes = { 0 };
	int rc;

	if (!trial || view_nodes(s->t, s->a, &nodes, e))
		return -1;
	for (size_t i = 0; i < nodes.n; i++)
		if (nodes.v[i].shutdown)
			o.wait = WAIT_LONG;
	rc = s->account.n ? check(&o, s->account, e) : accounts_check(&o, check, e);
	s->work += trial_work(trial);
	return rc;
}

/* --- restarts --- */

static bool is_reported(const struct problem_search *s, const struct service *service)
{
	for (const struct problem *p = s->found.v; p < s->found.v + s->found.n; p++)
		if (str_is(p->type, "service") && str_eq(p->name, service->spec.name) &&
		    str_eq(p->account, service->account))
			return true;
	return false;
}

static const char *what_would_fail(const struct service *service)
{
	if (mode_is_job(service->spec.mode))
		return "its next run would not be able to start";
	if (service->spec.scale.max && !service->spec.replicas)
		return "it sleeps, and would not be able to wake";
	return "a task would not be able to restart after a crash";
}

/* A forecast that fails must not take the whole list with it. */
static void service_check(const struct outlook *o, struct arena *a, const struct service *service)
{
	struct problem p = { .account = service->account,
		             .kind = STR("service"),
		             .name = service->spec.name,
		             .wait = o->wait };
	struct str obstacle;
	struct err e;

	if (forecast_restart(o->trial, a, service, &obstacle, &e))
		obstacle = str_of(e.msg);
	if (obstacle.n)
		problem_reportf(o->s, p, "%s: %.*s", what_would_fail(service), STR_ARG(obstacle));
}

static int restarts_check(const struct outlook *o, struct str account, struct err *e)
{
	struct str prefix = key_prefix(o->s->a, KEY_SERVICE, account);
	auto_records all = view_records(o->s->t, prefix, service_fields, e);
	struct service service;

	while (RECORDS_NEXT(&all, &service))
		if (!service.removed && !is_reported(o->s, &service))
			service_check(o, &all.a, &service);
	return all.failed ? -1 : 0;
}

int find_restart_problems(struct problem_search *s, struct err *e)
{
	return foresee(s, restarts_check, e);
}

/* --- failovers --- */

/* No volume fails over from a drained node. One that is held, or whose home is down, is changing
 * its home already or has a problem of its own. */
static bool promises_failover(struct problem_search *s, struct arena *a, const struct volume *v)
{
	struct volume_restore restore = { 0 };
	struct node home = { 0 };

	if ((!volume_fails_over(&v->options) && !volume_has_two_copies(&v->options)) || v->hold.n)
		return false;
	view_get(s->t, a, key_make(a, KEY_RESTORE, v->account, v->name), volume_restore_fields,
	         &restore, NULL);
	return view_get(s->t, a, key_make(a, KEY_NODE, v->node), node_fields, &home, NULL) == 1 &&
	       !node_is_away(&home) && !node_is_leaving(&home) && !restore_is_running(&restore);
}

static int by_home(const void *x, const void *y)
{
	const struct failover_forecast *a = x, *b = y;

	return str_cmp(a->volume.node, b->volume.node) ?: str_cmp(a->volume.name, b->volume.name);
}

static int promises_read(struct problem_search *s, struct str account,
                         struct failover_forecasts *out, struct err *e)
{
	auto_records all =
		view_records(s->t, key_prefix(s->a, KEY_VOLUME, account), volume_fields, e);
	struct volume v;

	*out = (struct failover_forecasts){ 0 };
	while (RECORDS_NEXT(&all, &v)) {
		s->work++;
		if (!promises_failover(s, &all.a, &v))
			continue;
		ARENA_APPEND(s->a, out, (struct failover_forecast){ 0 });
		rec_copy(s->a, volume_fields, &out->v[out->n - 1].volume, &v);
	}
	if (out->n)
		qsort(out->v, out->n, sizeof *out->v, by_home);
	return all.failed ? -1 : 0;
}

/* Asks as the driver of a failover does. A new volume gets a minute for its first snapshot. */
static struct str snapshot_obstacle(struct problem_search *s, const struct volume *v)
{
	struct principal owner = { .login = v->account };
	struct req r = { .listener = s->listener, .principal = &owner };
	struct volume_snapshot newest;
	struct err why;
	int rc;

	if (s->now_ns - v->created.ns < PROBLEM_PATIENCE_NS)
		return STR_NONE;
	rc = api_restore_newest(&r, v->name, &newest, &why);
	arena_release(&r.arena);
	if (rc == 0 || why.code != ENOENT)
		return STR_NONE;
	return arena_printf(
		s->a,
		"there is no snapshot of its present files; run `triton volume snapshot %.*s`",
		STR_ARG(v->name));
}

/* Only an attempt to unpack the snapshot shows that a disk is too full for it. */
static struct str disk_obstacle(struct problem_search *s, const struct volume *v)
{
	struct volume_standby standby = { 0 };

	view_get(s->t, s->a, key_make(s->a, KEY_STANDBY, v->account, v->name),
	         volume_standby_fields, &standby, NULL);
	if (standby.node.n || !standby.full.n)
		return STR_NONE;
	return STR("no other node has room for it on its disk; free some, or add a node");
}

static void failover_report(struct problem_search *s, const struct failover_forecast *f,
                            enum problem_wait wait)
{
	const struct volume *v = &f->volume;
	struct problem p = {
		.account = v->account, .kind = STR("volume"), .name = v->name, .wait = wait
	};
	bool restores = !f->unwanted && !volume_has_two_copies(&v->options);
	struct str obstacle = f->obstacle;

	if (restores && !obstacle.n)
		obstacle = snapshot_obstacle(s, v);
	if (restores && !obstacle.n)
		obstacle = disk_obstacle(s, v);
	if (obstacle.n)
		problem_reportf(s, p, "it could not fail over if its node were lost: %.*s",
		                STR_ARG(obstacle));
}

static int homes_try(struct trial *trial, struct arena *a, const struct failover_forecasts *all,
                     struct err *e)
{
	int64_t work_max = trial_work(trial) + FAILOVER_WORK_MAX;

	for (size_t first = 0; first < all->n;) {
		struct failover_forecasts together = { all->v + first, 0 };

		while (first + together.n < all->n &&
		       str_eq(together.v[together.n].volume.node, together.v[0].volume.node))
			together.n++;
		if (forecast_failovers(trial, a, &together, work_max, e))
			return -1;
		first += together.n;
	}
	return 0;
}

/* The switch was refused with fewer managers, but they can be removed later. */
static int switches_check(struct problem_search *s, struct str account, struct err *e)
{
	auto_records all = view_keys(s->t, key_prefix(s->a, KEY_PROJECT, account), e);
	struct problem p = { .account = account, .kind = STR("project") };
	struct project_record project;
	struct err why;

	while (view_keys_next(&all)) {
		struct object_tree state = object_tree_of(s->t, &all.a);

		s->work++;
		if (project_get(state, account, all.name, &project, &why) <= 0 || !project.failover)
			continue;
		if (failover_check_managers(state, &why) == 0)
			break;
		p.name = project.name;
		problem_reportf(s, p,
		                "its failover is on, but %s. To do without, run `triton "
		                "project failover %.*s off`",
		                why.msg, STR_ARG(p.name));
	}
	return all.failed ? -1 : 0;
}

static int failovers_check(const struct outlook *o, struct str account, struct err *e)
{
	struct problem untried = { .account = account,
		                   .kind = STR("volumes"),
		                   .level = PROBLEM_NOTICE };
	struct failover_forecasts all;
	struct err why;

	if (switches_check(o->s, account, e) || promises_read(o->s, account, &all, e))
		return -1;
	if (homes_try(o->trial, o->s->a, &all, &why))
		problem_reportf(o->s, untried, "not all of their failovers were tried: %s",
		                why.msg);
	for (size_t i = 0; i < all.n; i++)
		failover_report(o->s, &all.v[i], o->wait);
	return 0;
}

int find_failover_problems(struct problem_search *s, struct err *e)
{
	return foresee(s, failovers_check, e);
}
