/* /tasks: the wire format. */
#include "docker/swarm.h"

#include "api/auth/resource.h"
#include "api/auth/variables.h"
#include "api/handler.h"
#include "api/problem/problems.h"
#include "api/project/projects.h"
#include "codec/json_format.h"
#include "model/service/service_endpoint.h"

#define LIST_MAX (128 << 20)

struct container_json {
	struct str id;
	int64_t exit_code;
};
static const struct field container_json_fields[] = {
	FIELD(0, container_json, id, "ContainerID", 0),
	FIELD(0, container_json, exit_code, "ExitCode", 0),
	FIELD_END,
};

struct ports_json {
	struct service_ports ports;
};
static const struct field ports_json_fields[] = {
	FIELD_LIST(0, ports_json, ports, "Ports", FIELD_OMIT_EMPTY, service_port_fields,
	           struct service_port),
	FIELD_END,
};

struct status_json {
	struct field_time time;
	struct str state, message, error;
	struct container_json container;
	struct ports_json ports;
	bool port_closed;      /* triton's own: the port that it was to open has not answered yet */
	struct strs listening; /* likewise: where it does listen meanwhile */
	int64_t restarts;      /* likewise: of the same container */
};
static const struct field status_json_fields[] = {
	FIELD(0, status_json, time, "Timestamp", 0),
	FIELD(0, status_json, state, "State", 0),
	FIELD(0, status_json, message, "Message", 0),
	FIELD(0, status_json, error, "Err", FIELD_OMIT_EMPTY),
	FIELD_OBJ(0, status_json, container, "ContainerStatus", FIELD_OMIT_EMPTY,
	          container_json_fields),
	FIELD_OBJ(0, status_json, ports, "PortStatus", 0, ports_json_fields),
	FIELD(0, status_json, port_closed, "PortClosed", FIELD_OMIT_EMPTY),
	FIELD(0, status_json, listening, "Listening", FIELD_OMIT_EMPTY),
	FIELD(0, status_json, restarts, "Restarts", FIELD_OMIT_EMPTY),
	FIELD_END,
};

struct task_json {
	struct str id, service, node, desired;
	struct raw version, spec, iteration, networks;
	struct field_time created, updated;
	struct pairs labels;
	int64_t slot;
	struct status_json status;
};
static const struct field task_json_fields[] = {
	FIELD(0, task_json, id, "ID", 0),
	FIELD(0, task_json, version, "Version", 0),
	FIELD(0, task_json, created, "CreatedAt", 0),
	FIELD(0, task_json, updated, "UpdatedAt", 0),
	FIELD(0, task_json, labels, "Labels", 0),
	FIELD(0, task_json, spec, "Spec", 0),
	FIELD(0, task_json, service, "ServiceID", 0),
	FIELD(0, task_json, slot, "Slot", FIELD_OMIT_EMPTY),
	FIELD(0, task_json, node, "NodeID", FIELD_OMIT_EMPTY),
	FIELD_OBJ(0, task_json, status, "Status", 0, status_json_fields),
	FIELD(0, task_json, desired, "DesiredState", 0),
	FIELD(0, task_json, networks, "NetworksAttachments", FIELD_OMIT_EMPTY),
	FIELD(0, task_json, iteration, "JobIteration", FIELD_OMIT_EMPTY),
	FIELD_END,
};

static struct str desired_state(const struct service *s, const struct task *t)
{
	if (t->goal == GOAL_REMOVE)
		return STR("remove");
	if (t->goal == GOAL_SHUTDOWN)
		return STR("shutdown");
	if (mode_is_job(s->spec.mode) && t->state <= TASK_COMPLETE)
		return STR("complete");
	return task_has_ended(t) ? STR("shutdown") : STR("running");
}

static struct str attachments_of(struct arena *a, const struct task *task)
{
	auto_buf b = BUF_INIT(LIST_MAX);

	for (size_t i = 0; i < task->endpoints.n; i++) {
		const struct endpoint_settings *ep = &task->endpoints.v[i];

		json_printf(&b,
		            "%s{'Network':{'ID':'%.*s','Spec':{'Name':'%.*s'}},"
		            "'Addresses':['%.*s/%lld']}",
		            i ? "," : "", STR_ARG(ep->network_id), STR_ARG(ep->network),
		            STR_ARG(ep->ip), (long long)ep->prefix_len);
	}
	return b.n ? json_format(a, "[%.*s]", STR_ARG(buf_as_str(&b))) : STR_NONE;
}

static int render_task(struct req *r, struct view_txn *t, const struct service *s,
                       const struct task *task, struct buf *b, struct err *e)
{
	static const struct field only_json[] = { FIELD(2, task_template, json, "json", 0),
		                                  FIELD_END };
	auto_arena a = ARENA_INIT;
	struct task_template template = { 0 };
	struct service_endpoint endpoint = { 0 };
	struct task seen = *task;
	struct task_json j = {
		.id = task->id,
		.version = swarm_version(&a, task->serial),
		.created = task->created,
		.updated = task->changed,
		.service = s->id,
		.slot = task->slot,
		.node = task->node,
		.desired = desired_state(s, task),
		.status = { .time = task->changed,
		            .container = { task->container, task->exit_code } },
	};

	if (task_diagnose(t, &a, &seen, e))
		return -1;
	j.status.state = j.status.message = str_of(task_state_name(seen.state));
	j.status.error = seen.error;
	j.status.port_closed =
		(task->serving || (s->spec.compose && task->state == TASK_STARTING)) &&
		task->probed && !task->listens &&
		(task->health == HEALTH_UNCHECKED ||
	         (s->spec.compose && task->serving && task->health != HEALTH_GOOD));
	if (task->state == TASK_STARTING || j.status.port_closed || task_shows_listeners(task))
		j.status.listening = task->listening;
	j.status.restarts = task->compose.restarts;
	if (!seen.error.n && task_shared_writes(t, &a, task, &j.status.error, e))
		return -1;
	if (view_get(t, &a, task_template_key(&a, s, task->template), only_json, &template, e) < 0)
		return -1;
	if (task->serving && view_get(t, &a, service_endpoint_key(&a, s->account, s->id),
	                              service_endpoint_brief_fields, &endpoint, e) < 0)
		return -1;
	j.status.ports.ports = service_endpoint_ports(&a, &endpoint, true);
	j.spec = service_variables_conceal(r, t, &a, s->id, template.json);
	if (mode_is_job(s->spec.mode))
		j.iteration = swarm_version(&a, task->iteration);
	j.networks.json = attachments_of(&a, task);
	json_encode(b, task_json_fields, &j);
	return 0;
}

static bool is_listed(struct req *r, struct view_txn *t, struct nodes_seen *nodes,
                      const struct filters *f, const struct service *s, const struct task *task)
{
	const struct node *n = filters_get(f, "node") ? node_seen(r, t, nodes, task->node) : NULL;

	if (task->reservation)
		return false;
	if (filters_get(f, "_up-to-date") && !str_eq(task->template, s->spec.template))
		return false;
	if (filters_get(f, "name") &&
	    !filters_match_prefix(f, "name", task_name(&r->arena, s, task)))
		return false;
	return filters_match_prefix(f, "id", task->id) &&
	       filters_match(f, "desired-state", desired_state(s, task)) &&
	       (filters_match_prefix(f, "node", task->node) ||
	        (n && filters_match(f, "node", n->name)));
}

/* Those that the filter "service" names, or all. */
static int services_chosen(struct req *r, struct view_txn *t, const struct filters *f,
                           struct services *out, struct err *e)
{
	const struct strs *refs = filters_get(f, "service");
	struct strs seen = { 0 };

	if (!refs)
		return services_read(r, t, out, e);
	*out = (struct services){ arena_new_n(&r->arena, struct service, refs->n), 0 };
	for (size_t i = 0; i < refs->n; i++) {
		if (service_find(r, t, refs->v[i], &out->v[out->n], e))
			return -1;
		if (!strs_has(&seen, out->v[out->n].id))
			strs_add(&r->arena, &seen, out->v[out->n++].id);
	}
	return 0;
}

int tasks_get(struct req *r, struct err *e)
{
	static const char *const allowed[] = { "_up-to-date", "desired-state", "id",
		                               "label",       "name",          "node",
		                               "runtime",     "service",       NULL };
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(LIST_MAX);
	struct nodes_seen nodes = { 0 };
	struct services services;
	struct filters f;

	if (filters_parse(&r->arena, req_query(r, "filters"), allowed, &f, e) ||
	    api_view(r, &t, e) || services_chosen(r, &t, &f, &services, e))
		return -1;
	for (size_t i = 0; i < services.n && filters_match(&f, "runtime", STR("container")); i++) {
		const struct service *s = &services.v[i];
		auto_arena a = ARENA_INIT;
		struct tasks tasks = { 0 };

		if (filters_match_labels(&f, &s->spec.labels) &&
		    project_is_visible(r, &t, service_project(&s->spec)) &&
		    service_tasks(&a, &t, s, &tasks, e))
			return -1;
		for (size_t k = 0; k < tasks.n && buf_ok(&b); k++)
			if (is_listed(r, &t, &nodes, &f, s, &tasks.v[k]) &&
			    render_task(r, &t, s, &tasks.v[k], json_array_next(&b), e))
				return -1;
	}
	view_end(&t);
	return reply_json(r, 200, json_array_end(&b), e);
}

int task_inspect(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(LIST_MAX);
	struct service s;
	struct task task;

	if (api_view(r, &t, e) || task_find(r, &t, req_var(r, "id"), &s, &task, e) ||
	    render_task(r, &t, &s, &task, &b, e))
		return -1;
	view_end(&t);
	return resource_authorize(r, "getservice", STR("services"), s.id, e)
	               ?: reply_json(r, 200, &b, e);
}
