/* Metrics of services and of problems: the caller's, or for an operator those of all accounts. */
#include "web/metrics.h"

#include "api/problem/list.h"
#include "api/service/services.h"
#include "codec/exposition.h"

struct row {
	const struct service *service;
	struct service_counts counts;
	int64_t pending;
};

DEFINE_LIST(rows, struct row);

static int row_count(struct view_txn *t, struct row *row, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct tasks tasks;

	if (service_tasks(&a, t, row->service, &tasks, e))
		return -1;
	row->counts = service_count(t, row->service, &tasks);
	for (size_t i = 0; i < tasks.n; i++)
		row->pending += tasks.v[i].state == TASK_PENDING && tasks.v[i].goal == GOAL_RUN;
	return 0;
}

static int rows_read(struct req *r, struct rows *out, struct err *e)
{
	struct arena *a = &r->arena;
	struct str prefix = who(r)->operator_ ? STR(KEY_SERVICE "/")
	                                      : key_prefix(a, KEY_SERVICE, who(r)->login);
	auto_view t = { 0 };
	struct services all = { 0 };

	if (api_view(r, &t, e) || view_list(&t, a, prefix, service_fields, sizeof *all.v, &all, e))
		return -1;
	*out = (struct rows){ .v = arena_new_n(a, struct row, all.n) };
	for (size_t i = 0; i < all.n; i++) {
		if (all.v[i].removed)
			continue;
		out->v[out->n].service = &all.v[i];
		if (row_count(&t, &out->v[out->n++], e))
			return -1;
	}
	return 0;
}

static void rows_keep_allowed(struct req *r, struct rows *rows)
{
	size_t kept = 0;

	for (size_t i = 0; i < rows->n; i++)
		if (resource_allows(r, "getservice", "services", rows->v[i].service->id))
			rows->v[kept++] = rows->v[i];
	rows->n = kept;
}

static void sample(struct metric_family f, const struct service *s, const char *state,
                   int64_t value)
{
	struct str stack = pairs_value(&s->spec.labels, LABEL_STACK);

	metric_sample(f,
	              LABELS({ "account", s->account }, { "stack", stack },
	                     { "service", s->spec.name }, { "state", str_of(state) }),
	              value);
}

static void write_tasks(struct metric_family f, const struct rows *rows, bool of_jobs)
{
	for (const struct row *row = rows->v; row < rows->v + rows->n; row++) {
		if (mode_is_job(row->service->spec.mode) != of_jobs)
			continue;
		sample(f, row->service, "running", row->counts.running);
		sample(f, row->service, "pending", row->pending);
		if (of_jobs)
			sample(f, row->service, "completed", row->counts.completed);
		else
			sample(f, row->service, "desired", row->counts.desired);
	}
}

static int write_problems(struct req *r, struct buf *out, struct err *e)
{
	struct metric_family f = metric_family(out, "triton_problem", "gauge",
	                                       "1 for each problem that triton status lists.");
	struct problems all;

	if (problems_read(r, NULL, &all, e))
		return -1;
	for (const struct problem *p = all.v; p < all.v + all.n; p++)
		metric_sample(f,
		              LABELS({ "type", p->type }, { "severity", p->severity },
		                     { "account", p->account }, { "kind", p->kind },
		                     { "name", p->name }),
		              1);
	return 0;
}

int metrics_of_services(struct req *r, struct buf *out, struct err *e)
{
	struct metric_family f;
	struct rows rows;

	if (rows_read(r, &rows, e))
		return -1;
	rows_keep_allowed(r, &rows);
	write_tasks(metric_family(out, "triton_service_tasks", "gauge", "Tasks of a service."),
	            &rows, false);
	write_tasks(metric_family(out, "triton_service_job_tasks", "gauge",
	                          "Tasks of a job's last run."),
	            &rows, true);
	f = metric_family(out, "triton_service_update", "gauge",
	                  "1 for the state of the last update.");
	for (size_t i = 0; i < rows.n; i++) {
		const struct service *s = rows.v[i].service;

		if (s->status.state)
			sample(f, s, update_state_name(s->status.state), 1);
	}
	return write_problems(r, out, e);
}
