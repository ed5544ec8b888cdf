/* POST /grpc. For one build, buildx makes these calls at the same time, tied by an id of its
 * choice:
 *
 *   Control.Solve     names the session and the outputs, waits for a result and exports it
 *   Control.Status    streams the progress
 *   LLBBridge.Solve   builds the Dockerfile; then LLBBridge.Return hands the result to the first
 *
 * Each call has a thread and is authorized like a request, since the connection may last long. */
#include "base/fd.h"
#include "docker/buildkit/buildkit.h"

#include "base/budget.h"
#include "base/cond.h"
#include "base/map_values.h"
#include "codec/crypto/sha256.h"
#include "docker/builder/holds.h"
#include "docker/builder/task.h"

#include <errno.h>
#include <stdlib.h>

#define JOBS_MAX 256 /* of one connection at a time */
#define CONTROL  "/moby.buildkit.v1.Control/"
#define BRIDGE   "/moby.buildkit.v1.frontend.LLBBridge/"

struct control {
	struct req *r;
	pthread_mutex_t lock; /* also of the jobs */
	pthread_cond_t changed;
	struct map jobs;
	size_t calls;
};

struct job {
	struct arena arena;
	struct str id, session, result;
	struct str holder; /* as in struct build */
	struct str node;   /* docker/builder/node.h */
	struct err error;  /* that the client returned */
	struct build_status status;
	struct source_files files;
	size_t users;
	bool inline_cache, offers_policy, has_holder, has_node; /* set before `begun` */
	bool begun, returned, ended, watched;
};

struct call {
	struct control *control;
	struct grpc_call *grpc;
	struct task task;
	struct job *job;
	int (*serve)(struct call *c, struct err *e);
};

/* --- jobs --- */

static void job_free(struct job *j)
{
	status_release(&j->status);
	files_release(&j->files);
	arena_release(&j->arena);
	free(j);
}

/* Whichever call comes first creates the job. */
static int job_join(struct call *c, struct str id, struct err *e)
{
	struct control *ctl = c->control;

	if (!id.n || id.n > 128)
		return err_set(e, EINVAL, "the call names no build");
	LOCK_GUARD(&ctl->lock);
	c->job = map_get(&ctl->jobs, id);
	if (!c->job && ctl->jobs.n >= JOBS_MAX)
		return err_set(e, EAGAIN, "more than %d builds on one connection", JOBS_MAX);
	if (!c->job) {
		c->job = or_die(calloc(1, sizeof(*c->job)));
		c->job->id = arena_str(&c->job->arena, id);
		status_init(&c->job->status);
		pthread_mutex_init(&c->job->files.lock, NULL);
		map_put(&ctl->jobs, id, c->job);
	}
	c->job->users++;
	return 0;
}

static int job_join_bridge(struct call *c, struct err *e)
{
	return job_join(c, grpc_header(c->grpc, "buildkit-controlapi-buildid"), e);
}

/* Sets one of the job's flags and, the first time, the text and error that go with it. */
static bool job_set(struct call *c, bool *flag, struct str *text, struct str value,
                    const struct err *error)
{
	LOCK_GUARD(&c->control->lock);
	if (*flag)
		return false;
	*flag = true;
	if (text)
		*text = arena_str(&c->job->arena, str_head(value, 128));
	if (error)
		c->job->error = *error;
	pthread_cond_broadcast(&c->control->changed);
	return true;
}

static int job_await(struct call *c, const bool *flag, struct err *e)
{
	LOCK_GUARD(&c->control->lock);
	while (!*flag && !c->job->ended && !grpc_is_cancelled(c->grpc))
		cond_wait_ms(&c->control->changed, &c->control->lock, 200);
	if (c->job->error.code)
		return err_set(e, c->job->error.code, "%s", c->job->error.msg);
	return *flag ? 0 : err_set(e, ECANCELED, "the build was cancelled");
}

/* --- building --- */

static struct build build_of(struct call *c)
{
	build_node_set(&c->task.r, c->job->node);
	return (struct build){ .r = &c->task.r,
		               .a = &c->task.r.arena,
		               .guard = -1,
		               .modern = true,
		               .inline_cache = c->job->inline_cache,
		               .offers_policy = c->job->offers_policy,
		               .status = &c->job->status,
		               .holder = c->job->holder,
		               .session_id = c->job->session };
}

static int check_request(const struct solve_request *q, struct err *e)
{
	const struct str *image = pairs_get(&q->options, STR("source"));

	if (q->definition.n)
		return llb_refuse(e);
	if (q->policy.n)
		return policy_refuse(e);
	if (!q->frontend.n || str_is(q->frontend, "dockerfile.v0"))
		return 0;
	return build_check_frontend(image ? *image : q->frontend, e);
}

static int solve(struct build *b, const struct solve_request *q, struct err *e)
{
	auto_session s = b->session = session_get(b->r, b->session_id, e);
	const struct str *context = pairs_get(&q->inputs, STR("context"));
	struct llb_source source = { 0 };

	if (!s || frontend_options(b, &q->options, e) ||
	    (context && llb_source(b->a, *context, &source, e)))
		return -1;
	if (context)
		b->context_url = source.address;
	/* buildx offers a policy for each context that is no directory, even if it has none. */
	if (b->offers_policy && !b->context_url.n)
		return policy_refuse(e);
	for (size_t i = 0; i < b->named_contexts.n; i++) {
		struct str *value = &b->named_contexts.v[i].val;
		const struct str *input = str_starts(*value, STR("input:"))
		                                  ? pairs_get(&q->inputs, str_drop(*value, 6))
		                                  : NULL;

		if (input && llb_source(b->a, *input, &source, e))
			return -1;
		if (input)
			*value = source.address;
	}
	return frontend_build(b, e);
}

static int solve_source(struct call *c, struct str definition, struct err *e)
{
	struct solved out = { .result.ref.definition = definition };
	struct llb_source source;

	if (llb_source(&c->task.r.arena, definition, &source, e))
		return -1;
	if (!remote_is(source.address))
		return llb_refuse(e);
	out.result.ref.id = files_ref(&c->task.r.arena, &source);
	return grpc_send(c->grpc, bridge_response_fields, &out, e);
}

static int bridge_file(struct call *c, struct err *e)
{
	auto_session s = NULL;
	struct build b;

	if (job_join_bridge(c, e) || job_await(c, &c->job->begun, e))
		return -1;
	b = build_of(c);
	b.session = s = session_get(b.r, b.session_id, e);
	return s ? files_serve(&b, &c->job->files, c->grpc,
	                       str_is(grpc_header(c->grpc, ":path"), BRIDGE "ReadFile"), e)
	         : -1;
}

static int bridge_solve(struct call *c, struct err *e)
{
	struct solve_request q = { 0 };
	struct solved out = { 0 };
	struct result_ref *ref = &out.result.ref;
	struct build b;

	if (grpc_recv_one(c->grpc, &c->task.r.arena, bridge_solve_fields, &q, e))
		return -1;
	if (q.definition.n && !q.policy.n)
		return solve_source(c, q.definition, e);
	if (check_request(&q, e) || job_join_bridge(c, e) || job_await(c, &c->job->begun, e))
		return -1;
	b = build_of(c);
	if (solve(&b, &q, e))
		return -1;
	ref->id = b.image.id.n ? b.image.id : STR("scratch");
	ref->definition =
		llb_of_source(b.a, arena_printf(b.a, "docker-image://%.*s", STR_ARG(ref->id)));
	return grpc_send(c->grpc, bridge_response_fields, &out, e);
}

static int bridge_return(struct call *c, struct err *e)
{
	struct solved in = { 0 };
	struct err failed = { 0 };

	if (grpc_recv_one(c->grpc, &c->task.r.arena, bridge_return_fields, &in, e) ||
	    job_join_bridge(c, e))
		return -1;
	if (in.error.code)
		err_set(&failed, EIO, "%.*s", STR_ARG(in.error.message));
	job_set(c, &c->job->returned, &c->job->result, in.result.ref.id, &failed);
	return grpc_send_bytes(c->grpc, STR(""), e);
}

static int await_result(struct call *c, struct build *b, struct err *e)
{
	if (job_await(c, &c->job->returned, e))
		return -1;
	return digest_is(c->job->result) ? build_next(b, c->job->result, e) : 0;
}

static int solve_and_export(struct call *c, struct solve_request *q, struct err *e)
{
	struct pairs response = { 0 };
	auto_session s = NULL;
	auto_fd guard = -1;
	struct str holder;
	struct build b;

	if (!q->exporters.n && q->exporter.type.n)
		q->exporters = (struct exporters){ &q->exporter, 1 };
	if (check_request(q, e) || exporters_check(&c->task.r, &q->exporters, e))
		return -1;
	for (size_t i = 0; i < q->cache.exports.n; i++)
		if (str_is(q->cache.exports.v[i].type, "inline"))
			job_set(c, &c->job->inline_cache, NULL, STR_NONE, NULL);
	if (q->policy_session.n)
		job_set(c, &c->job->offers_policy, NULL, STR_NONE, NULL);
	if (build_node_choose(&c->task.r, e))
		return -1;
	job_set(c, &c->job->has_node, &c->job->node, build_node(&c->task.r), NULL);
	guard = holder_new(&c->task.r, &holder, e);
	if (guard < 0)
		return -1;
	job_set(c, &c->job->has_holder, &c->job->holder, holder, NULL);
	if (!job_set(c, &c->job->begun, &c->job->session, q->session, NULL))
		return err_set(e, EEXIST, "a build with this id exists");
	b = build_of(c);
	if (q->policy_session.n) {
		vertex_begin(&b.vertex, b.status, b.a,
		             STR("[internal] source policies, if any, are not applied"));
		vertex_end(&b.vertex, 0, e);
	}
	if (q->frontend.n ? solve(&b, q, e) : await_result(c, &b, e))
		return -1;
	if (q->exporters.n && !(b.session = s = session_get(b.r, b.session_id, e)))
		return -1;
	if (exporters_run(&b, &q->exporters, &response, e))
		return -1;
	return grpc_send(c->grpc, solve_response_fields, &response, e);
}

static int control_solve(struct call *c, struct err *e)
{
	struct solve_request q = { 0 };
	int rc;

	if (grpc_recv_one(c->grpc, &c->task.r.arena, control_solve_fields, &q, e) ||
	    job_join(c, q.ref, e))
		return -1;
	rc = solve_and_export(c, &q, e);
	job_set(c, &c->job->ended, NULL, STR_NONE, rc ? e : NULL);
	status_end(&c->job->status);
	return rc;
}

static int control_status(struct call *c, struct err *e)
{
	auto_buf news = BUF_INIT(0);
	struct str id = STR_NONE;

	if (grpc_recv_one(c->grpc, &c->task.r.arena, proto_string_fields, &id, e) ||
	    job_join(c, id, e))
		return -1;
	job_set(c, &c->job->watched, NULL, STR_NONE, NULL);
	while (!grpc_is_cancelled(c->grpc) && status_take(&c->job->status, &news))
		if (news.n && grpc_send_bytes(c->grpc, buf_as_str(&news), e))
			return -1;
	return 0;
}

/* --- the other methods --- */

/* The replies that need nothing from the request. That of Evaluate is empty: results are built. */
static int describe(struct call *c, struct err *e)
{
	struct str method = grpc_header(c->grpc, ":path"), node = api_of(&c->task.r)->node_id,
		   request;
	auto_buf b = BUF_INIT(GRPC_MESSAGE_MAX);

	if (str_is(method, CONTROL "Info"))
		message_info(&b);
	else if (str_is(method, CONTROL "ListWorkers"))
		message_workers(&b, node);
	else if (str_is(method, BRIDGE "Ping"))
		message_pong(&b, node);
	return grpc_recv(c->grpc, &request, GRPC_WAIT_MS, e) < 0
	               ? -1
	               : grpc_send_bytes(c->grpc, buf_as_str(&b), e);
}

static int control_session(struct call *c, struct err *e)
{
	return session_tunnel(&c->task.r, c->grpc, e);
}

static int control_usage(struct call *c, struct err *e)
{
	return usage_report(&c->task.r, c->grpc, e);
}

static int control_prune(struct call *c, struct err *e)
{
	return usage_prune(&c->task.r, c->grpc, e);
}

static const struct {
	const char *name;
	int (*serve)(struct call *c, struct err *e);
} methods[] = {
	{ CONTROL "Solve", control_solve },     { CONTROL "Status", control_status },
	{ CONTROL "Session", control_session }, { CONTROL "DiskUsage", control_usage },
	{ CONTROL "Prune", control_prune },     { CONTROL "Info", describe },
	{ CONTROL "ListWorkers", describe },    { BRIDGE "Ping", describe },
	{ BRIDGE "Evaluate", describe },        { BRIDGE "Solve", bridge_solve },
	{ BRIDGE "Return", bridge_return },     { BRIDGE "StatFile", bridge_file },
	{ BRIDGE "ReadFile", bridge_file },
};

/* --- the connection --- */

static void call_end(struct call *c, const struct err *failed)
{
	struct control *ctl = c->control;
	struct job *j = c->job;

	grpc_finish(c->grpc, failed);
	task_release(&c->task);
	free(c);
	LOCK_GUARD(&ctl->lock);
	/* A job that was refused stays, to give its reason to calls that are still on their way. */
	if (j && --j->users == 0 && j->begun && j->ended && j->watched)
		job_free(map_del(&ctl->jobs, j->id));
	if (--ctl->calls == 0)
		pthread_cond_broadcast(&ctl->changed);
}

static void call_run(void *arg)
{
	struct call *c = arg;
	struct err e = { 0 };

	grpc_shutdown_on_cancel(c->grpc, c->task.peer);
	call_end(c, c->serve(c, &e) ? &e : NULL);
}

static int call_admit(struct call *c, struct err *e)
{
	struct str name = grpc_header(c->grpc, ":path");
	struct req *r = &c->task.r;
	struct conn *own = r->conn;
	int rc;

	for (size_t i = 0; i < sizeof(methods) / sizeof(*methods); i++)
		if (str_is(name, methods[i].name))
			c->serve = methods[i].serve;
	if (!c->serve)
		return err_set(e, ENOSYS, "%.200s is not supported by this builder", name.p);
	if (c->serve == control_prune) /* it needs the rights of POST /build/prune */
		for (r->endpoint = docker_endpoints; r->endpoint->fn != build_prune;)
			r->endpoint++;
	r->conn = c->control->r->conn;
	rc = r->listener->authorize(r, e);
	r->conn = own;
	budget_rest();
	return rc;
}

static void call_accept(void *ctx, struct grpc_call *grpc)
{
	struct call *c = or_die(calloc(1, sizeof(*c)));
	struct control *ctl = ctx;
	struct err e = { 0 };
	pthread_t thread;

	c->control = ctl;
	c->grpc = grpc;
	pthread_mutex_lock(&ctl->lock);
	ctl->calls++;
	pthread_mutex_unlock(&ctl->lock);
	if (task_init(&c->task, ctl->r, &e) || call_admit(c, &e) ||
	    task_thread(&thread, ctl->r, call_run, c, &e))
		call_end(c, &e);
	else
		pthread_detach(thread);
}

int buildkit_grpc(struct req *r, struct err *e)
{
	struct control ctl = { .r = r,
		               .lock = PTHREAD_MUTEX_INITIALIZER,
		               .changed = PTHREAD_COND_INITIALIZER };
	struct grpc *g = grpc_new(call_accept, &ctl, e);
	struct conn *conn;
	struct str ahead;

	if (!g)
		return -1;
	conn = buildkit_upgrade(r, &ahead, e);
	if (conn)
		grpc_run(g, conn, ahead);
	pthread_mutex_lock(&ctl.lock);
	while (ctl.calls)
		pthread_cond_wait(&ctl.changed, &ctl.lock);
	pthread_mutex_unlock(&ctl.lock);
	for (struct map_entry it = { 0 }; map_next_entry(&ctl.jobs, &it);)
		job_free(it.val);
	map_release(&ctl.jobs);
	grpc_free(g);
	conn_free(conn);
	return r->taken ? 0 : -1;
}
