/* /services: the wire format. The operations are in api/service/services.c. */
#include "docker/swarm.h"

#include "api/auth/variables.h"
#include "api/handler.h"
#include "api/project/operations.h"
#include "api/project/projects.h"
#include "api/service/kept_logs.h"
#include "codec/json_format.h"
#include "model/service/service_endpoint.h"

#include <errno.h>

#define LIST_MAX (128 << 20)

struct status_json {
	struct str state, message;
	struct field_time started, completed;
};
static const struct field status_json_fields[] = {
	FIELD(0, status_json, state, "State", 0),
	FIELD(0, status_json, started, "StartedAt", FIELD_OMIT_EMPTY),
	FIELD(0, status_json, completed, "CompletedAt", FIELD_OMIT_EMPTY),
	FIELD(0, status_json, message, "Message", 0),
	FIELD_END,
};

struct job_json {
	struct raw iteration;
	struct field_time executed, next;
};
static const struct field job_json_fields[] = {
	FIELD(0, job_json, iteration, "JobIteration", 0),
	FIELD(0, job_json, executed, "LastExecution", 0),
	FIELD(0, job_json, next, "NextExecution", FIELD_OMIT_EMPTY),
	FIELD_END,
};

struct vip_json {
	struct str network, address;
};
static const struct field vip_json_fields[] = {
	FIELD(0, vip_json, network, "NetworkID", 0),
	FIELD(0, vip_json, address, "Addr", 0),
	FIELD_END,
};

struct endpoint_json {
	struct raw spec;
	struct service_ports ports;
	LIST_OF(struct vip_json) vips;
};
static const struct field endpoint_json_fields[] = {
	FIELD(0, endpoint_json, spec, "Spec", 0),
	FIELD_LIST(0, endpoint_json, ports, "Ports", FIELD_OMIT_EMPTY, service_port_fields,
	           struct service_port),
	FIELD_LIST(0, endpoint_json, vips, "VirtualIPs", FIELD_OMIT_EMPTY, vip_json_fields,
	           struct vip_json),
	FIELD_END,
};

struct service_json {
	struct str id;
	struct raw version, spec, previous, counts;
	struct field_time created, updated;
	struct endpoint_json endpoint;
	struct status_json status;
	struct job_json job;
};
static const struct field service_json_fields[] = {
	FIELD(0, service_json, id, "ID", 0),
	FIELD(0, service_json, version, "Version", 0),
	FIELD(0, service_json, created, "CreatedAt", 0),
	FIELD(0, service_json, updated, "UpdatedAt", 0),
	FIELD(0, service_json, spec, "Spec", 0),
	FIELD(0, service_json, previous, "PreviousSpec", FIELD_OMIT_EMPTY),
	FIELD_OBJ(0, service_json, endpoint, "Endpoint", 0, endpoint_json_fields),
	FIELD_OBJ(0, service_json, status, "UpdateStatus", FIELD_OMIT_EMPTY, status_json_fields),
	FIELD(0, service_json, counts, "ServiceStatus", FIELD_OMIT_EMPTY),
	FIELD_OBJ(0, service_json, job, "JobStatus", FIELD_OMIT_EMPTY, job_json_fields),
	FIELD_END,
};

struct raw swarm_version(struct arena *a, int64_t index)
{
	return (struct raw){ json_format(a, "{'Index':%lld}", (long long)index) };
}

bool filters_match_prefix(const struct filters *f, const char *name, struct str value)
{
	const struct strs *prefixes = filters_get(f, name);

	for (size_t i = 0; prefixes && i < prefixes->n; i++)
		if (str_starts(value, prefixes->v[i]))
			return true;
	return !prefixes;
}

/* The pool address comes first, where Swarm has that of its ingress network. */
static int endpoint_fill(struct arena *a, struct view_txn *t, const struct service *s,
                         struct endpoint_json *j, struct err *e)
{
	static const struct field in_spec[] = { FIELD(0, endpoint_json, spec, "EndpointSpec", 0),
		                                FIELD_END };
	struct service_endpoint ep = { 0 };

	json_decode(a, s->spec.json.json, in_spec, j, NULL);
	if (view_get(t, a, service_endpoint_key(a, s->account, s->id),
	             service_endpoint_brief_fields, &ep, e) < 0)
		return -1;
	j->ports = service_endpoint_ports(a, &ep, false);
	j->vips.v = arena_new_n(a, struct vip_json, ep.vips.n + 1);
	if (ep.own.ip.n)
		j->vips.v[j->vips.n++] =
			(struct vip_json){ ep.own.pool,
			                   arena_printf(a, "%.*s/32", STR_ARG(ep.own.ip)) };
	for (const struct endpoint_settings *vip = ep.vips.v; vip < ep.vips.v + ep.vips.n; vip++)
		j->vips.v[j->vips.n++] = (struct vip_json){
			vip->network_id,
			arena_printf(a, "%.*s/%lld", STR_ARG(vip->ip), (long long)vip->prefix_len),
		};
	return 0;
}

static struct service_json service_json_of(struct req *r, struct view_txn *t, struct arena *a,
                                           const struct service *s, bool with_defaults)
{
	struct service_json j = {
		.id = s->id,
		.version = swarm_version(a, s->version),
		.created = s->created,
		.updated = s->updated,
		.spec = service_variables_conceal(r, t, a, s->id,
		                                  service_read_back(a, &s->spec, with_defaults)),
		.previous = service_variables_conceal(r, t, a, s->id,
		                                      service_read_back(a, &s->previous, false)),
		.status = { str_of(update_state_name(s->status.state)), s->status.message,
		            s->status.started, s->status.completed },
	};

	if (mode_is_job(s->spec.mode))
		j.job = (struct job_json){ swarm_version(a, s->iteration),
			                   s->spec.schedule.n ? s->run.began : s->updated,
			                   s->run.next };
	/* Unless an update is complete, the docker command waits for the job's next run. */
	if (s->spec.schedule.n)
		j.status =
			(struct status_json){ str_of(update_state_name(UPDATE_COMPLETED)),
			                      STR("it has a schedule: see `triton service list`"),
			                      s->updated, s->updated };
	return j;
}

static int render_listed(struct req *r, struct view_txn *t, const struct service *s, struct buf *b,
                         struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct service_json j = service_json_of(r, t, &a, s, false);
	struct service_counts n;
	struct tasks tasks;

	if (endpoint_fill(&a, t, s, &j.endpoint, e))
		return -1;
	if (req_query_bool(r, "status")) {
		if (service_tasks(&a, t, s, &tasks, e))
			return -1;
		n = service_count(t, s, &tasks);
		j.counts.json = json_format(
			&a, "{'RunningTasks':%lld,'DesiredTasks':%lld,'CompletedTasks':%lld}",
			(long long)n.running, (long long)n.desired, (long long)n.completed);
	}
	json_encode(b, service_json_fields, &j);
	return 0;
}

int services_get(struct req *r, struct err *e)
{
	static const char *const allowed[] = { "id", "label", "mode", "name", "runtime", NULL };
	static const char *const modes[] = { "replicated", "global", "replicated-job",
		                             "global-job" };
	auto_view t = { 0 };
	auto_buf b = BUF_INIT(LIST_MAX);
	struct services all;
	struct filters f;

	if (filters_parse(&r->arena, req_query(r, "filters"), allowed, &f, e) ||
	    api_view(r, &t, e) || services_read(r, &t, &all, e))
		return -1;
	for (const struct service *s = all.v; s < all.v + all.n; s++) {
		if (!filters_match_prefix(&f, "id", s->id) ||
		    !filters_match_prefix(&f, "name", s->spec.name) ||
		    !filters_match(&f, "mode", str_of(modes[s->spec.mode])) ||
		    !filters_match(&f, "runtime", STR("container")) ||
		    !filters_match_labels(&f, &s->spec.labels) ||
		    !project_is_visible(r, &t, service_project(&s->spec)))
			continue;
		if (render_listed(r, &t, s, json_array_next(&b), e))
			return -1;
	}
	view_end(&t);
	return reply_json(r, 200, json_array_end(&b), e);
}

static int service_of(struct req *r, struct service *s, struct err *e)
{
	auto_view t = { 0 };

	return api_view(r, &t, e) ?: service_find(r, &t, req_var(r, "id"), s, e);
}

int service_inspect(struct req *r, struct err *e)
{
	auto_view t = { 0 };
	struct service_json j;
	struct service s;

	if (api_view(r, &t, e) || service_find(r, &t, req_var(r, "id"), &s, e))
		return -1;
	j = service_json_of(r, &t, &r->arena, &s, req_query_bool(r, "insertDefaults"));
	if (endpoint_fill(&r->arena, &t, &s, &j.endpoint, e))
		return -1;
	view_end(&t);
	j.status.message = update_message_quote(r, &s, j.status.message);
	return reply(r, 200, service_json_fields, &j, e);
}

static int put(struct req *r, const struct service *old, int64_t version, struct err *e)
{
	struct pull_call pull = { 0 };
	struct service_request q;
	struct str body, id;

	if (req_body(r, REQ_JSON_MAX, &body, e) || service_decode(&r->arena, body, &q, e) ||
	    project_check_writer(r, service_project(&q.spec), e) ||
	    registry_auth_read(r, &pull, e) || api_service_put(r, old, version, &q, &pull, &id, e))
		return -1;
	return reply(r, old ? 200 : 201, service_stored_fields,
	             &(struct service_stored){ old ? STR_NONE : id, q.create.warnings }, e);
}

int service_create(struct req *r, struct err *e)
{
	return put(r, NULL, 0, e);
}

int service_update(struct req *r, struct err *e)
{
	struct str rollback = req_query(r, "rollback"), ignored;
	struct service s;
	int64_t version;

	if (req_query_i64(r, "version", -1, &version, e) || service_of(r, &s, e))
		return -1;
	if (version < 0)
		return err_set(e, EINVAL,
		               "invalid service version: give the Version.Index that you read");
	if (!rollback.n || str_is(rollback, "none"))
		return put(r, &s, version, e);
	if (!str_is(rollback, "previous"))
		return err_set(e, EINVAL, "unrecognized rollback option %.*s; use previous",
		               STR_ARG(str_head(rollback, 40)));
	if (req_body(r, REQ_JSON_MAX, &ignored, e) || api_service_rollback(r, &s, version, e))
		return -1;
	return reply(r, 200, service_stored_fields, &(struct service_stored){ 0 }, e);
}

/* `docker stack rm` names a service by its whole id, which people hardly type. */
static bool is_stack_removal(struct req *r, const struct service *s)
{
	return str_starts(req_header(r, "User-Agent"), STR("Docker-Client/")) &&
	       str_eq(req_var(r, "id"), s->id);
}

int service_remove(struct req *r, struct err *e)
{
	struct service s;

	if (service_of(r, &s, e) ||
	    project_check_writer(r, pairs_value(&s.spec.labels, LABEL_STACK), e) ||
	    (is_stack_removal(r, &s) ? api_stack_service_remove : api_service_remove)(r, &s, e))
		return -1;
	return reply_text(r, 200, "text/plain", STR(""), e);
}
