#include "api/project/report.h"

#include "api/container/sizes.h"
#include "api/handler.h"
#include "api/object/blobs.h"
#include "api/project/operations.h"
#include "api/project/projects.h"
#include "api/service/services.h"
#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/find.h"
#include "model/door/door.h"
#include "model/network/taken_ports.h"
#include "model/project/deploy.h"
#include "model/service/service_endpoint.h"
#include "model/volume/binds.h"
#include "store/gate/project.h"
#include "store/project/data.h"
#include "store/view_records.h"
#include "store/volume/volume_copy.h"

#include <errno.h>
#include <stdlib.h>

static const struct field service_report_fields[] = {
	FIELD(0, project_service_report, name, "name", 0),
	FIELD(0, project_service_report, service, "service", 0),
	FIELD(0, project_service_report, id, "id", 0),
	FIELD(0, project_service_report, image, "image", 0),
	FIELD(0, project_service_report, state, "state", 0),
	FIELD(0, project_service_report, message, "message", 0),
	FIELD(0, project_service_report, running, "running", 0),
	FIELD(0, project_service_report, desired, "desired", 0),
	FIELD(0, project_service_report, alive, "alive", 0),
	FIELD(0, project_service_report, tty, "tty", 0),
	FIELD_END,
};

static const struct field volume_report_fields[] = {
	FIELD(0, project_volume_report, name, "name", 0),
	FIELD(0, project_volume_report, key, "key", 0),
	FIELD(0, project_volume_report, node, "node", 0),
	FIELD(0, project_volume_report, state, "state", 0),
	FIELD(0, project_volume_report, at_risk, "at_risk", 0),
	FIELD(0, project_volume_report, shared_with, "shared_with", 0),
	FIELD(0, project_volume_report, mounts, "mounts", 0),
	FIELD(0, project_volume_report, own, "own", 0),
	FIELD(0, project_volume_report, bound, "bound", 0),
	FIELD(0, project_volume_report, quota, "quota", 0),
	FIELD(0, project_volume_report, can_fail_over, "can_fail_over", 0),
	FIELD(0, project_volume_report, fails_over, "fails_over", 0),
	FIELD(0, project_volume_report, failover_obstacle, "failover_obstacle", FIELD_OMIT_EMPTY),
	FIELD(0, project_volume_report, standby, "standby", FIELD_OMIT_EMPTY),
	FIELD(0, project_volume_report, standby_behind, "standby_behind", FIELD_OMIT_EMPTY),
	FIELD(0, project_volume_report, standby_time, "standby_time", FIELD_OMIT_EMPTY),
	FIELD(0, project_volume_report, standby_error, "standby_error", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static const struct field lost_writes_fields[] = {
	FIELD(0, lost_writes_report, label, "label", 0),
	FIELD(0, lost_writes_report, node, "node", 0),
	FIELD(0, lost_writes_report, volumes, "volumes", 0),
	FIELD(0, lost_writes_report, reachable, "reachable", 0),
	FIELD_END,
};

#define SUMMARY                                                                                   \
	FIELD(0, project_report, name, "name", 0), FIELD(0, project_report, health, "health", 0), \
		FIELD(0, project_report, message, "message", 0),                                  \
		FIELD(0, project_report, hosts, "hosts", 0),                                      \
		FIELD(0, project_report, ports, "ports", 0),                                      \
		FIELD(0, project_report, release, "release", 0),                                  \
		FIELD(0, project_report, commit, "commit", 0),                                    \
		FIELD(0, project_report, author, "author", 0),                                    \
		FIELD(0, project_report, deployed, "deployed", FIELD_OMIT_EMPTY),                 \
		FIELD(0, project_report, at_risk, "at_risk", 0),                                  \
		FIELD(0, project_report, folder, "folder", FIELD_OMIT_EMPTY),                     \
		FIELD(0, project_report, failover, "failover", 0),                                \
		FIELD(0, project_report, copy_of, "copy_of", 0),                                  \
		FIELD(0, project_report, online, "online", 0)

const struct field project_summary_fields[] = { SUMMARY, FIELD_END };

const struct field project_report_fields[] = {
	SUMMARY,
	FIELD_LIST(0, project_report, services, "services", 0, service_report_fields,
	           struct project_service_report),
	FIELD_LIST(0, project_report, volumes, "volumes", 0, volume_report_fields,
	           struct project_volume_report),
	FIELD_LIST(0, project_report, snapshots, "snapshots", 0, project_snapshot_fields,
	           struct project_snapshot),
	FIELD_LIST(0, project_report, releases, "releases", 0, release_entry_fields,
	           struct release_entry),
	FIELD(0, project_report, operation, "operation", FIELD_OMIT_EMPTY),
	FIELD(0, project_report, shared_paths, "shared_paths", 0),
	FIELD(0, project_report, removal_refusal, "removal_refusal", 0),
	FIELD(0, project_report, standby, "standby", FIELD_OMIT_EMPTY),
	FIELD_LIST(0, project_report, lost_writes, "lost_writes", 0, lost_writes_fields,
	           struct lost_writes_report),
	FIELD(0, project_report, failover_refusal, "failover_refusal", FIELD_OMIT_EMPTY),
	FIELD(0, project_report, keep_removed, "keep_removed", 0),
	FIELD_END,
};

/* The account's services and volumes are read once, however many projects it has. */
struct survey {
	struct req *r;
	struct view_txn *t;
	struct object_tree state;
	struct stack_members members;
	struct used_volumes volumes;
	struct nodes_seen nodes;
	struct nodes all_nodes;
	int64_t now_ns;
};

static int survey_take(struct survey *s, struct req *r, struct view_txn *t, struct str stack,
                       struct err *e)
{
	if (api_view(r, t, e))
		return -1;
	*s = (struct survey){ r, t, object_tree_of(t, &r->arena), .now_ns = agreed_now_ns() };
	if (view_nodes(t, &r->arena, &s->all_nodes, e))
		return -1;
	return stack_members_read(s->state, who(r)->login, stack, &s->members, e)
	               ?: used_volumes_read(s->state, who(r)->login, &s->volumes, e);
}

/* --- services --- */

static int tasks_count(struct survey *s, const struct service *service,
                       struct project_service_report *out, struct err *e)
{
	struct service_counts counts;
	auto_arena a = ARENA_INIT;
	struct tasks all;

	if (service_tasks(&a, s->t, service, &all, e))
		return -1;
	counts = service_count(s->t, service, &all);
	out->running = counts.running;
	out->desired = mode_is_job(service->spec.mode) ? counts.running : counts.desired;
	for (const struct task *t = all.v; t < all.v + all.n; t++)
		out->alive += t->container.n && !task_has_ended(t) && !t->dormant &&
		              !node_is_lost(node_seen(s->r, s->t, &s->nodes,
		                                      arena_str(s->state.a, t->node)));
	return 0;
}

static int ports_add(struct survey *s, const struct service *service, struct strs *out,
                     struct err *e)
{
	struct pairs taken = taken_ports_of(s->state.a, &s->all_nodes, service->id);
	struct service_endpoint endpoint = { 0 };

	if (service->spec.ports.n &&
	    state_get(s->state, service_endpoint_key(s->state.a, service->account, service->id),
	              service_endpoint_fields, &endpoint, e) < 0)
		return -1;
	for (size_t i = 0; i < endpoint.ports.n; i++) {
		const struct endpoint_port *port = &endpoint.ports.v[i];
		bool udp = str_is(port->asked.protocol, "udp");

		if (!pairs_get(&taken, taken_port_key(s->state.a, port->number, udp)))
			strs_add(s->state.a, out,
			         arena_printf(s->state.a, "%.*s:%lld%s", STR_ARG(endpoint.own.ip),
			                      (long long)port->number, udp ? "/udp" : ""));
	}
	return 0;
}

static int service_add(struct survey *s, const struct stack_member *m, struct project_report *out,
                       struct err *e)
{
	struct str key = pairs_value(&m->service.spec.labels, LABEL_DEPLOY_SERVICE);
	struct project_service_report it = { .name = key.n ? key : m->service.spec.name,
		                             .service = m->service.spec.name,
		                             .id = m->service.id,
		                             .image = m->template.config.image,
		                             .tty = m->template.config.tty };
	struct service_progress progress;

	if (service_progress_read(s->t, s->state.a, &m->service, &progress, e))
		return -1;
	it.state = progress.state;
	it.message = progress.message;
	if (tasks_count(s, &m->service, &it, e))
		return -1;
	if (progress.finished) {
		it.state = STR("ended");
		it.desired = it.running;
	}
	if (!it.desired && str_is(it.state, "running") && !mode_is_job(m->service.spec.mode))
		it.state = STR("stopped");
	ARENA_APPEND(s->state.a, &out->services, it);
	container_hosts_add(s->state.a, &m->template, &out->hosts);
	return ports_add(s, &m->service, &out->ports, e);
}

/* --- volumes --- */

static int64_t copy_time_ns(const struct volume_copy *copy)
{
	return copy->kind == VOLUME_COPY_STANDBY ? INT64_MAX : copy->time_ns;
}

/* Sets `at_risk`, and makes its newest copy `worst` if that is older. */
static int risk_add(struct survey *s, const struct volume *v, struct str *at_risk,
                    struct volume_copy *worst, struct err *e)
{
	struct volume_copy copy;

	if (volume_newest_copy(s->state, v, (struct copy_query){ .unattended = true }, &copy, e))
		return -1;
	*at_risk = volume_copy_loss(s->state.a, &copy, s->now_ns);
	if (copy_time_ns(&copy) < copy_time_ns(worst))
		*worst = copy;
	return 0;
}

static int volumes_add(struct survey *s, const struct project_record *p, struct project_report *out,
                       struct err *e)
{
	struct project_volumes all = project_volumes_of(s->state.a, &s->volumes, p);
	struct volume_copy worst = { .kind = VOLUME_COPY_STANDBY };
	struct volume tree = { 0 };

	for (const struct project_volume *it = all.v; it < all.v + all.n; it++) {
		const struct node *home = node_seen(s->r, s->t, &s->nodes, it->volume.node);
		struct project_volume_report v = {
			.name = it->volume.name,
			.key = pairs_value(&it->volume.labels, "com.docker.compose.volume"),
			.node = home ? home->name : STR(""),
			.state = str_of(!it->has_files       ? "empty"
			                : node_is_lost(home) ? "unreachable"
			                : it->volume.hold.n  ? "busy"
			                                     : "ready"),
			.shared_with = it->other_user,
			.mounts = it->places,
			.own = it->is_own,
			.bound = str_eq(volume_name_project(it->volume.name), p->name),
		};

		if (it->has_files && risk_add(s, &it->volume, &v.at_risk, &worst, e))
			return -1;
		ARENA_APPEND(s->state.a, &out->volumes, v);
	}
	if (out->shared_paths.n &&
	    (state_get(s->state, key_make(s->state.a, KEY_VOLUME, p->account, STR(BIND_TREE)),
	               volume_fields, &tree, e) < 0 ||
	     risk_add(s, &tree, &out->at_risk, &worst, e)))
		return -1;
	out->at_risk = volume_copy_loss(s->state.a, &worst, s->now_ns);
	return 0;
}

/* --- health --- */

static void health_set(struct project_report *out, const char *health, struct str message)
{
	out->health = str_of(health);
	out->message = message;
}

/* A service without any task counts before one that lacks some, or a job that has failed. */
static void health_of_services(struct survey *s, struct project_report *out)
{
	health_set(out, "stopped", STR(""));
	for (size_t i = 0; i < out->services.n; i++)
		if (out->services.v[i].running || str_is(out->services.v[i].state, "sleeping"))
			health_set(out, "running", STR(""));
	for (size_t i = 0; i < out->services.n && !str_is(out->health, "down"); i++) {
		const struct project_service_report *it = &out->services.v[i];

		if (it->running < it->desired || str_lists(STR("failed failing"), ' ', it->state))
			health_set(out, it->desired && !it->running ? "down" : "degraded",
			           arena_printf(s->state.a, "%.*s: %.*s", STR_ARG(it->name),
			                        STR_ARG(it->message)));
	}
	for (size_t i = 0; i < out->hosts.n && str_is(out->health, "running"); i++) {
		struct str key =
			key_make(s->state.a, KEY_SITE_FAILING, who(s->r)->login, out->hosts.v[i]);

		if (s->now_ns - view_get_number(s->t, key) < DOOR_FAILING_S * NS_PER_SECOND)
			health_set(out, "failing",
			           arena_printf(s->state.a,
			                        "most answers of %.*s have a status of 5xx",
			                        STR_ARG(out->hosts.v[i])));
	}
}

static void health_assess(struct survey *s, const struct project_record *p,
                          struct project_report *out)
{
	health_of_services(s, out);
	if (p->operation)
		health_set(out, "changing", STR(""));
	else if (p->copy_of.project.n && !p->copy_of.filled)
		health_set(out, "unfinished",
		           arena_printf(s->state.a,
		                        "the copy was not completed; repeat `triton deploy -p %.*s "
		                        "--from %.*s`",
		                        STR_ARG(p->name), STR_ARG(p->copy_of.project)));
}

/* --- a project --- */

/* One that a client of 0.6.0 has deployed may have no record. Returns whether it exists, or -1. */
static int report_make(struct survey *s, struct str name, struct project_record *p,
                       struct project_report *out, struct err *e)
{
	int exists = project_get(s->state, who(s->r)->login, name, p, e);
	struct stack_members own = { 0 };

	*out = (struct project_report){ .name = name,
		                        .release = p->current,
		                        .failover = p->failover,
		                        .copy_of = p->copy_of.project,
		                        .folder = p->folder,
		                        .online = !p->copy_of.project.n || p->copy_of.online,
		                        .releases = { p->releases.v, p->releases.n } };
	if (exists < 0)
		return -1;
	p->account = who(s->r)->login;
	p->name = name;
	for (const struct stack_member *m = s->members.v; m < s->members.v + s->members.n; m++) {
		if (!str_eq(pairs_value(&m->service.spec.labels, LABEL_STACK), name))
			continue;
		exists |= service_project(&m->service.spec).n > 0;
		ARENA_APPEND(s->state.a, &own, *m);
		if (service_add(s, m, out, e))
			return -1;
	}
	for (const struct release_entry *it = p->releases.v; it < p->releases.v + p->releases.n;
	     it++) {
		if (it->number != p->current)
			continue;
		out->commit = it->commit;
		out->author = it->author;
		out->deployed = it->created;
	}
	out->shared_paths = members_tree_paths(s->state.a, &own);
	if (volumes_add(s, p, out, e))
		return -1;
	health_assess(s, p, out);
	return exists;
}

static struct strs names_list(struct survey *s)
{
	auto_records all =
		view_keys(s->t, key_prefix(s->state.a, KEY_PROJECT, who(s->r)->login), NULL);
	struct strs names = { 0 };

	while (view_keys_next(&all))
		strs_add(s->state.a, &names, arena_str(s->state.a, all.name));
	for (size_t i = 0; i < s->members.n; i++) {
		struct str name = service_project(&s->members.v[i].service.spec);

		if (project_name_is_valid(name) && !strs_has(&names, name))
			strs_add(s->state.a, &names, name);
	}
	if (names.n)
		qsort(names.v, names.n, sizeof *names.v, str_order);
	return names;
}

/* A damaged record does not hide the others. */
int project_reports_read(struct req *r, struct project_reports *out, struct err *e)
{
	auto_view t = { 0 };
	struct strs names;
	struct survey s;

	*out = (struct project_reports){ 0 };
	if (survey_take(&s, r, &t, STR(""), e))
		return -1;
	names = names_list(&s);
	for (size_t i = 0; i < names.n; i++) {
		struct project_report it;
		struct project_record p;
		struct err why;
		int exists;

		if (project_authorize(r, &t, names.v[i], &why))
			continue;
		if ((exists = report_make(&s, names.v[i], &p, &it, &why)) < 0)
			health_set(&it, "unknown", arena_str(&r->arena, str_of(why.msg)));
		if (exists && (it.services.n || it.volumes.n || !str_is(it.health, "stopped")))
			ARENA_APPEND(&r->arena, out, it);
	}
	return 0;
}

int project_report_read(struct req *r, struct str name, struct project_report *out, struct err *e)
{
	struct project_record p;
	auto_view t = { 0 };
	struct operation op;
	struct survey s;
	struct judge j;
	struct err why;
	int exists;

	if (survey_take(&s, r, &t, name, e) || (exists = report_make(&s, name, &p, out, e)) < 0)
		return -1;
	if (!exists && view_get(&t, &r->arena, project_key(&r->arena, p.account, name),
	                        project_record_fields, &p, e) > 0)
		return err_set(
			e, ENOENT,
			"project %.*s was removed; bring its volumes back from `triton volume list "
			"--removed`, from their snapshots or from a backup, and deploy it again",
			STR_ARG(name));
	if (!exists)
		return err_set(e, ENOENT,
		               "account %.*s has no project %.*s; see `triton project list`",
		               STR_ARG(who(r)->login), STR_ARG(name));
	if (operation_get(s.state, p.account, name, 0, operation_fields, &op, e) < 0)
		return -1;
	if (op.number)
		out->operation.json = operation_describe(r, &t, &op, 0);
	if (failover_report(r, &t, project_volumes_of(s.state.a, &s.volumes, &p), out, e))
		return -1;
	out->snapshots = project_snapshots_of(s.state, &p, s.now_ns);
	j = api_judge(r, &t, &r->arena);
	if (who(r)->user.n && judge_project_removal(&j, name, &why))
		out->removal_refusal = arena_str(&r->arena, str_of(why.msg));
	if (view_get_raw(&t, &r->arena, STR(KEY_KEEP_REMOVED), &out->keep_removed, e) < 0)
		return -1;
	if (!out->keep_removed.n)
		out->keep_removed = STR(KEEP_REMOVED_DEFAULT);
	return 0;
}
