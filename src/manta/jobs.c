/* /LOGIN/jobs and /LOGIN/jobs/ID/live. */
#include "manta/manta.h"

#include "api/auth/access.h"
#include "api/auth/source_ip.h"
#include "api/job/jobs.h"
#include "api/object/blobs.h"
#include "base/budget.h"
#include "base/ip.h"
#include "codec/json_format.h"
#include "image/reference.h"
#include "manta/job_parse.h"

#include <errno.h>
#include <sys/param.h>

#define DEFINITION_MAX (64 << 10)
#define INPUT_BODY_MAX (4 << 20)
#define USER_AGENT_MAX 256
#define PAGE           256

/* The task checks the right again, on the object that it then finds. */
static int inputs_authorize(struct manta *m, const struct strs *paths, struct err *e)
{
	for (size_t i = 0; i < paths->n; i++)
		if (budget_check(e) || manta_authorize(m->r, "getobject", paths->v[i], e))
			return -1;
	return 0;
}

static int phase_resolve(struct manta *m, struct job_phase *p, struct err *e)
{
	struct reference image;
	struct str package;

	if (inputs_authorize(m, &p->assets, e))
		return -1;
	if (p->image.n && !is_hex(p->image) && reference_parse(m->o.a, p->image, &image, e))
		return -1;
	return job_package(m->r, p, &package, e);
}

static struct job_caller caller_of(struct req *r)
{
	struct job_caller c = {
		.user_id = who(r)->user_id,
		.user_agent = str_head(req_header(r, "User-Agent"), USER_AGENT_MAX),
		.role_ids = api_active_role_ids(r),
	};
	struct strs names = { 0 };

	for (size_t i = 0; i < who(r)->roles.n; i++)
		strs_add(&r->arena, &names, who(r)->roles.v[i].name);
	c.roles = strs_join(&r->arena, &names, ',');
	c.address = api_source_ip(r);
	return c;
}

static int create(struct manta *m, struct err *e)
{
	struct job j = { .account = m->path.login,
		         .home = m->o.api->node_id,
		         .caller = caller_of(m->r) };
	struct by_id made = { 0 };
	struct str body;

	if (manta_authorize(m->r, "createjob", m->path.text, e) ||
	    req_body(m->r, DEFINITION_MAX, &body, e) || job_definition_parse(m->o.a, body, &j, e))
		return -1;
	for (size_t i = 0; i < j.phases.n; i++)
		if (phase_resolve(m, &j.phases.v[i], e))
			return err_wrap(e, "phase %zu", i);
	if (storage_command(m->o, j.account, CMD_JOB_CREATE, job_fields, &j, by_id_fields, &made,
	                    e))
		return -1;
	j.id = made.id;
	reply_header(m->r, "Location", job_path(m->o.a, &j, ""));
	return reply_text(m->r, 201, "text/plain", STR(""), e);
}

static int put_if_wanted(struct manta *m, struct objects o, const struct object *dir, struct buf *b,
                         struct err *e)
{
	struct str state = req_query(m->r, "state"), wanted = req_query(m->r, "name");
	const struct str *name = pairs_get(&dir->meta.headers, STR(JOB_NAME_HEADER));
	struct job j;

	if (job_get(o, m->path.login, dir->name, &j, e) < 0)
		return -1;
	if ((wanted.n && (!name || !str_eq(*name, wanted))) ||
	    (state.n && !str_is(state, j.id.n && !j.done.ns && !j.archived ? "running" : "done")))
		return 0;
	json_printf(b, "{'name':'%.*s','type':'directory','mtime':'%s'}\n", STR_ARG(dir->name),
	            manta_time(o.a, dir->mtime.ns).p);
	return 0;
}

/* All of them: mjob asks for no second page. */
static int list(struct manta *m, struct err *e)
{
	struct object_query q = { .limit = PAGE + 1, .no_objects = true };
	struct buf *b = reply_buf(m->r, JOB_REPORT_MAX);
	struct str state = req_query(m->r, "state");

	if (manta_authorize(m->r, "listjobs", m->path.text, e))
		return -1;
	if (state.n && !str_is(state, "running") && !str_is(state, "done") &&
	    !str_is(state, "queued"))
		return err_set(e, EINVAL, "state must be running or done");
	do {
		auto_arena a = ARENA_INIT;
		struct objects o = { .api = m->o.api, .a = &a };
		struct object_page page;

		if (object_list(o, m->path.text, &q, &page, e))
			return -1;
		for (size_t i = 0; i < MIN(page.n, PAGE); i++)
			if (put_if_wanted(m, o, &page.v[i], b, e))
				return -1;
		q.marker = page.n > PAGE ? arena_str(m->o.a, page.v[PAGE].name) : STR_NONE;
	} while (q.marker.n);
	return reply_text(m->r, 200, "application/x-json-stream; type=directory", buf_as_str(b), e);
}

int manta_job_find(struct manta *m, struct str id, const char *action, bool creator_only,
                   struct job *out, struct err *e)
{
	int found = job_get(m->o, m->path.login, id, out, e);
	struct object directory;
	struct str path;

	out->id = id;
	out->account = m->path.login;
	path = job_path(m->o.a, out, "");
	if (found < 0 || manta_authorize(m->r, action, path, e))
		return -1;
	if (!found)
		return object_stat(m->o, path, &directory, e);
	if (creator_only && who(m->r)->user.n && !str_eq(who(m->r)->user_id, out->caller.user_id))
		return err_set(e, EPERM, "job %.*s was created by someone else", STR_ARG(id));
	return 0;
}

/* mjob watch does not turn to the archive by itself. */
static int send_report(struct manta *m, const struct job_report *report, struct err *e)
{
	struct buf *b = reply_buf(m->r, JOB_REPORT_MAX);
	struct object file;
	struct job j;

	if (manta_job_find(m, m->path.names.v[1], "getjob", false, &j, e))
		return -1;
	if (job_report_write(m->o, &j, report, b, e) == 0)
		return reply_text(m->r, 200, report->type, buf_as_str(b), e);
	if (e->code != ESTALE || object_stat(m->o, job_path(m->o.a, &j, report->file), &file, e))
		return -1;
	return manta_send(m, &file, e);
}

static int inputs_add(struct manta *m, struct err *e)
{
	struct strs paths = { 0 };
	struct str body;
	struct job j;

	if (manta_job_find(m, m->path.names.v[1], "managejob", true, &j, e) ||
	    req_body(m->r, INPUT_BODY_MAX, &body, e) ||
	    job_inputs_parse(m->o.a, body, j.inputs, &paths, e) || inputs_authorize(m, &paths, e))
		return -1;
	for (size_t i = 0; i < paths.n; i += JOB_BATCH_MAX) {
		struct job_change q = {
			.verb = JOB_ADD, .inputs = { paths.v + i, MIN(paths.n - i, JOB_BATCH_MAX) }
		};

		if (job_command(m->o, &j, q, e))
			return i ? err_wrap(e, "only %zu inputs were added", i) : -1;
	}
	if (req_query_bool(m->r, "end") &&
	    job_command(m->o, &j, (struct job_change){ .verb = JOB_CLOSE }, e))
		return -1;
	return reply_empty(m->r, 204, e);
}

static int change(struct manta *m, enum job_verb verb, struct err *e)
{
	struct job j;

	if (manta_job_find(m, m->path.names.v[1], "managejob", false, &j, e) ||
	    job_command(m->o, &j, (struct job_change){ .verb = verb }, e))
		return -1;
	return reply_text(m->r, 202, "text/plain", STR(""), e);
}

bool manta_is_job_request(const struct manta *m)
{
	const struct strs *names = &m->path.names;

	if (!object_path_in(&m->path, "jobs"))
		return !m->mounted && object_path_in(&m->path, "medusa");
	if (names->n > 1)
		return names->n > 3 && str_is(names->v[2], "live");
	/* mls and mfind page with a limit. */
	return manta_method_is(m, "POST") || req_query(m->r, "state").n ||
	       req_query(m->r, "name").n || (manta_method_is(m, "GET") && !m->r->query.n);
}

int manta_jobs(struct manta *m, struct err *e)
{
	bool post = manta_method_is(m, "POST");
	struct str route;

	if (!post && !manta_is_read(m))
		return manta_bad_method(m, e);
	if (m->signed_url && (post || object_path_in(&m->path, "medusa")))
		return err_set(e, EPERM, "a signed URL cannot run a job");
	if (object_path_in(&m->path, "medusa"))
		return mlogin_attach(m, e);
	if (m->path.names.n == 1)
		return post ? create(m, e) : list(m, e);
	route = str_drop(m->path.text, object_path_head(&m->path, 3).n + 1);
	if (post && str_is(route, "in"))
		return inputs_add(m, e);
	if (post && str_is(route, "in/end"))
		return change(m, JOB_CLOSE, e);
	if (post && str_is(route, "cancel"))
		return change(m, JOB_CANCEL, e);
	for (size_t i = 0; !post && i < JOB_REPORTS; i++)
		if (str_is(route, job_reports[i].name))
			return send_report(m, &job_reports[i], e);
	return manta_bad_method(m, e);
}
