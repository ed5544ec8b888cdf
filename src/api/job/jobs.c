/* Reading a job's records, and the reports that replace them at its end. */
#include "api/job/jobs.h"

#include "api/handler.h"
#include "api/object/blobs.h"
#include "base/agreed_time.h"
#include "base/budget.h"
#include "base/clock.h"
#include "codec/json_format.h"
#include "codec/rec.h"
#include "store/view_records.h"

#include <errno.h>

#define ARCHIVE_RETRY_MS 5000

const struct job_report job_reports[JOB_REPORTS] = {
	{ "in", "in.txt", "text/plain", "in" },
	{ "out", "out.txt", "text/plain", "out" },
	{ "fail", "fail.txt", "text/plain", "err" },
	{ "err", "err.txt", "application/x-json-stream; type=job-error", "err" },
	{ "status", "job.json", "application/json", NULL },
};

int job_get(struct objects o, struct str login, struct str id, struct job *out, struct err *e)
{
	*out = (struct job){ 0 };
	return storage_get(o, job_key(o.a, login, id), job_fields, out, e);
}

int job_command(struct objects o, const struct job *j, struct job_change q, struct err *e)
{
	struct removal step;

	q.id = j->id;
	do {
		step.more = false;
		if (storage_command(o, j->account, CMD_JOB_CHANGE, job_change_fields, &q,
		                    removal_fields, &step, e))
			return -1;
	} while (step.more);
	return 0;
}

int job_item_next(struct objects o, const struct job *j, const char *list, int64_t from,
                  struct job_item *out, struct err *e)
{
	struct str prefix = job_list_prefix(o.a, j, list);
	struct str key = arena_printf(o.a, "%s%010lld", prefix.p, (long long)from);
	auto_view t = { 0 };
	struct pair first;
	int found;

	*out = (struct job_item){ 0 };
	found = view_begin(o.api->view, &t, e) ?: view_first(&t, prefix, key, &first, e);
	if (found <= 0)
		return found;
	return rec_decode(o.a, arena_str(o.a, first.val), job_item_fields, out, e) ?: 1;
}

static void put_status(struct buf *b, const struct job *j)
{
	char time[RFC3339_MAX];

	json_printf(b, "{'id':'%.*s','name':'%.*s'", STR_ARG(j->id), STR_ARG(j->name));
	json_printf(b, ",'state':'%s','cancelled':%s,'inputDone':%s,'stats':",
	            j->done.ns ? "done" : "running", JSON_BOOL_ARG(j->cancelled),
	            JSON_BOOL_ARG(j->input_done));
	json_encode(b, job_stats_fields, &j->stats);
	json_optional(b, "timeCreated", clock_rfc3339(j->created.ns, time));
	if (j->done.ns)
		json_optional(b, "timeDone", clock_rfc3339(j->done.ns, time));
	if (j->archived)
		json_optional(b, "timeArchiveDone", clock_rfc3339(agreed_now_ns(), time));
	json_printf(b, ",'phases':");
	json_encode_list(b, job_phase_fields, sizeof(*j->phases.v), &j->phases);
	json_printf(b, ",'options':{}}\n");
}

static void put_error(struct buf *b, struct arena *a, const struct job_item *item)
{
	int phase = (int)item->phase;

	json_printf(b, "{'phase':'%d'", phase);
	json_optional(b, "what",
	              item->path.n ? arena_printf(a, "phase %d: input \"%.*s\"", phase,
	                                          STR_ARG(item->path))
	                           : arena_printf(a, "phase %d: reduce", phase));
	json_optional(b, "code", item->code);
	json_optional(b, "message", item->message);
	json_optional(b, "stderr", item->stderr_path);
	json_optional(b, "input", item->path);
	json_optional(b, "p0input", item->origin);
	buf_puts(b, "}\n");
}

static int put_item(struct buf *b, struct str report, struct str record, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct job_item item = { 0 };
	struct str path;

	if (budget_check(e) || rec_decode(&a, record, job_item_fields, &item, e))
		return -1;
	path = str_is(report, "fail") ? item.origin : item.path;
	if (str_is(report, "err"))
		put_error(b, &a, &item);
	else if (path.n)
		buf_printf(b, "%.*s\n", STR_ARG(path));
	return buf_ok(b) ? 0 : err_set(e, E2BIG, "the job's report is too long");
}

int job_report_write(struct objects o, const struct job *j, const struct job_report *report,
                     struct buf *b, struct err *e)
{
	auto_view t = { 0 };
	struct job now = { 0 };

	if (view_begin(o.api->view, &t, e) ||
	    view_get(&t, o.a, job_key(o.a, j->account, j->id), job_fields, &now, e) < 0)
		return -1;
	if (!now.id.n || now.archived)
		return err_set(e, ESTALE, "the job is archived");
	if (!report->list) {
		put_status(b, j);
		return 0;
	}
	auto_records items = view_keys(&t, job_list_prefix(o.a, j, report->list), e);

	while (view_keys_next(&items))
		if (put_item(b, str_of(report->name), items.val, e))
			return -1;
	return items.failed ? -1 : 0;
}

static int reports_store(struct objects o, struct job j, struct err *e)
{
	j.archived = true;
	j.done.ns = j.done.ns ?: agreed_now_ns();
	for (const struct job_report *p = job_reports; p < job_reports + JOB_REPORTS; p++) {
		auto_buf b = BUF_INIT(JOB_REPORT_MAX);
		struct object_write w = {
			.path = job_path(o.a, &j, p->file),
			.meta = { .type = str_of(p->type), .roles = j.caller.role_ids },
			.parents = true,
		};

		if (job_report_write(o, &j, p, &b, e))
			return -1;
		w.size = (int64_t)b.n;
		if (object_put(o, &w, source_of_slice(&(struct source_slice){ b.p, b.n, 0 }), NULL,
		               e))
			return -1;
	}
	return 0;
}

static int archive(struct objects o, const struct job *j, struct err *e)
{
	if (!j->done.ns && job_command(o, j, (struct job_change){ .verb = JOB_CLEAN }, e))
		return -1;
	if (j->archived || reports_store(o, *j, e) == 0)
		return job_command(o, j, (struct job_change){ .verb = JOB_DROP }, e);
	/* A full quota must not keep clients waiting: the records answer until there is room. */
	if (!j->done.ns)
		job_command(o, j, (struct job_change){ .verb = JOB_DONE }, e);
	return -1;
}

void job_archive(struct req *r, struct str id)
{
	struct job j;
	struct err e;

	if (job_get(OBJECTS_OF(r), who(r)->login, id, &j, &e) == 1 &&
	    archive(OBJECTS_OF(r), &j, &e))
		clock_sleep_ms(ARCHIVE_RETRY_MS);
}
