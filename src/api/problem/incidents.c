#include "api/problem/incidents.h"

#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/service/services.h"
#include "base/agreed_time.h"
#include "base/find.h"
#include "model/backup/backup.h"
#include "model/node/failover.h"
#include "sched/compose.h"
#include "sched/watch.h"
#include "store/project/read.h"
#include "store/state_walk.h"
#include "store/view_records.h"

/* The types of problem that an outage causes. Others, such as a full volume, may be its cause. */
#define EFFECTS "service job restart site snapshot default-snapshot unprotected failover copies"

static struct problem *problem_find(const struct problems *all, const char *type,
                                    struct str account, struct str name)
{
	for (struct problem *p = all->v; p < all->v + all->n; p++)
		if (str_is(p->type, type) && str_eq(p->name, name) &&
		    (!account.n || str_eq(p->account, account)))
			return p;
	return NULL;
}

/* Unlike the list of problems, this gives no time to a task that is starting. 1, 0, -1. */
static int service_is_down(struct view_txn *t, struct arena *a, const struct service *s,
                           struct err *e)
{
	struct service_counts n;
	struct tasks tasks;

	if (s->removed || mode_is_job(s->spec.mode) || compose_has_rule(&s->spec, RULE_HELPER) ||
	    account_is_suspended_in(t, s->account))
		return 0;
	if (service_tasks(a, t, s, &tasks, e))
		return -1;
	n = service_count(t, s, &tasks);
	return !n.running && n.desired > service_finished_slots(s, &tasks);
}

/* Of its services, volumes and hosts. `dead` gets the name of a lost node that has one of those. */
static int parts_read(struct object_tree state, const struct problem *incident, struct strs *names,
                      struct str *dead, struct err *e)
{
	struct stack_members all;

	if (stack_members_read(state, incident->account, incident->name, &all, e))
		return -1;
	for (const struct stack_member *it = all.v; it < all.v + all.n; it++) {
		const struct mount_points *mounts = &it->template.mounts;

		strs_add(state.a, names, it->service.spec.name);
		container_hosts_add(state.a, &it->template, names);
		for (const struct mount_point *m = mounts->v; m < mounts->v + mounts->n; m++) {
			struct node home = { 0 };
			struct volume v = { 0 };

			if (state_get(state,
			              key_make(state.a, KEY_VOLUME, incident->account, m->name),
			              volume_fields, &v, e) < 0 ||
			    state_get(state, key_make(state.a, KEY_NODE, v.node), node_fields,
			              &home, e) < 0)
				return -1;
			strs_add(state.a, names, m->name);
			if (v.node.n && node_is_lost(&home) && !home.shutdown)
				*dead = home.name;
		}
	}
	return 0;
}

/* A first deploy has its own alert. Another operation gets more time, since it may mean to pause.
 */
static int incident_add(struct object_tree state, const struct service *down,
                        struct problems *found, struct err *e)
{
	const struct problem *cause =
		problem_find(found, "service", down->account, down->spec.name);
	struct problem p = { .account = arena_str(state.a, down->account),
		             .kind = STR("project"),
		             .name = arena_str(state.a, service_project(&down->spec)),
		             .type = STR(PROBLEM_PROJECT_DOWN),
		             .severity = problem_severity(PROBLEM_CRITICAL),
		             .level = PROBLEM_CRITICAL,
		             .since_ns = agreed_now_ns() };
	struct project_record project;
	struct str dead = STR_NONE;
	struct problem *node;

	if (project_get(state, p.account, p.name, &project, e) < 0 ||
	    parts_read(state, &p, &(struct strs){ 0 }, &dead, e))
		return -1;
	if (!project.current)
		return 0;
	if (dead.n) {
		p.text = arena_printf(state.a, "its server %.*s does not answer", STR_ARG(dead));
		p.wait = WAIT_NONE;
		p.since_ns -= WATCH_LOST_MS * NS_PER_MS;
		if ((node = problem_find(found, PROBLEM_NODE_DOWN, STR_NONE, dead)))
			node->wait = WAIT_NONE; /* in the same message */
	} else {
		p.text = arena_printf(state.a, "service %.*s: %.*s", STR_ARG(down->spec.name),
		                      STR_ARG((cause ? cause->text : STR("no task runs"))));
		p.wait = project.operation ? WAIT_USUAL : WAIT_BRIEF;
	}
	ARENA_APPEND(state.a, found, p);
	return 0;
}

static int effects_mark(struct object_tree state, const struct problem *incident,
                        struct problems *found, struct err *e)
{
	struct strs names = { 0 };

	if (!str_is(incident->type, PROBLEM_PROJECT_DOWN))
		return 0;
	if (parts_read(state, incident, &names, &(struct str){ 0 }, e))
		return -1;
	for (struct problem *p = found->v; p < found->v + found->n; p++)
		if (str_eq(p->account, incident->account) && strs_has(&names, p->name) &&
		    str_lists(STR(EFFECTS), ' ', p->type))
			p->wait = WAIT_FOR_CAUSE;
	return 0;
}

static int incidents_find(struct req *r, struct view_txn *t, struct problems *found, struct err *e)
{
	struct str prefix = who(r)->operator_ ? STR(KEY_SERVICE "/")
	                                      : key_prefix(&r->arena, KEY_SERVICE, who(r)->login);
	auto_records all = view_records(t, prefix, service_fields, e);
	struct service s;

	while (RECORDS_NEXT(&all, &s)) {
		struct str project = service_project(&s.spec);
		int is_down;

		if (!project.n || problem_find(found, PROBLEM_PROJECT_DOWN, s.account, project))
			continue;
		is_down = service_is_down(t, &all.a, &s, e);
		if (is_down < 0 ||
		    (is_down && incident_add(object_tree_of(t, &r->arena), &s, found, e)))
			return -1;
	}
	return all.failed ? -1 : 0;
}

/* An outage that has not been sent hides nothing, unless it is sent at once. Otherwise one that
 * comes and goes would keep its effects from ever being sent. */
int incidents_add(struct req *r, const struct problems *open, struct problems *found, struct err *e)
{
	struct backup_status backup = { 0 };
	auto_view t = { 0 };
	const struct object_tree state = object_tree_of(&t, &r->arena);

	if (api_view(r, &t, e) ||
	    view_get(&t, state.a, STR(KEY_BACKUP), backup_status_fields, &backup, e) < 0 ||
	    (!backup.restoring.n && incidents_find(r, &t, found, e)))
		return -1;
	for (size_t i = 0; i < found->n; i++)
		if (found->v[i].wait == WAIT_NONE && effects_mark(state, &found->v[i], found, e))
			return -1;
	for (size_t i = 0; i < open->n; i++)
		if (effects_mark(state, &open->v[i], found, e))
			return -1;
	return 0;
}
