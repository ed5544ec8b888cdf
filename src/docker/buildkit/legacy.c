/* Docker 18.09 to 20.10 have a BuildKit client built in. It opens a session, sends the options to
 * POST /build, and reads progress from the reply. Two more requests name the build by its id: one
 * cancels it, and one brings a context that came from standard input. */
#include "docker/buildkit/buildkit.h"

#include "base/budget.h"
#include "base/cond.h"
#include "base/fd.h"
#include "base/map.h"
#include "codec/base64.h"
#include "codec/json_format.h"
#include "docker/builder/scratch.h"
#include "docker/builder/task.h"

#include <errno.h>

#define UPLOAD              "upload-request"
#define JOIN_MS             30000
#define OPTIONAL_SESSION_MS 3000

struct legacy {
	struct task task;
	struct build b;
	struct build_status status;
	struct exporters exporters;
	struct pairs response;
	bool uploaded;
	int rc;
	struct err err;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static struct map builds; /* by buildkit_key() */

/* Tells the build, if it is still there, that its context is complete, or cancels it. */
static void notify(struct str key, bool uploaded)
{
	struct legacy *l;

	LOCK_GUARD(&lock);
	l = map_get(&builds, key);
	if (l && uploaded)
		l->uploaded = true;
	else if (l)
		task_cancel(&l->task);
	pthread_cond_broadcast(&changed);
}

int build_cancel(struct req *r, struct err *e)
{
	if (!req_query(r, "id").n)
		return err_set(e, EINVAL, "build ID not provided");
	notify(buildkit_key(r, req_query(r, "id")), false);
	return reply_text(r, 200, "text/plain", STR(""), e);
}

static int upload(struct req *r, struct str key, struct err *e)
{
	const int64_t until = clock_mono_ms() + JOIN_MS;
	struct str root = STR_NONE;
	struct legacy *l;
	int rc;

	pthread_mutex_lock(&lock);
	while (!(l = map_get(&builds, key)) &&
	       cond_wait_ms(&changed, &lock, until - clock_mono_ms()))
		;
	if (l && !l->uploaded) {
		root = arena_str(&r->arena, l->b.scratch);
		build_node_set(r, build_node(l->b.r));
	}
	pthread_mutex_unlock(&lock);
	if (!root.n)
		return err_set(e, ENOENT, "no build waits for this context");
	rc = scratch_fill_from_body(r, root, e);
	notify(key, rc == 0);
	return rc ? -1 : reply_text(r, 200, "application/json", STR(""), e);
}

static int await_upload(struct legacy *l, struct err *e)
{
	LOCK_GUARD(&lock);
	while (!l->uploaded && !reply_client_gone(&l->task.r))
		cond_wait_ms(&changed, &lock, 200);
	return l->uploaded ? 0 : err_set(e, ECANCELED, "the build context did not arrive");
}

/* Libraries send the context as the body. They name no session, or one that may never connect, as
 * dockerode does over TLS; the build then goes on without it. */
static int session_attach(struct build *b, struct err *e)
{
	if (b->session_id.n && req_query(b->r, "remote").n)
		return (b->session = session_get(b->r, b->session_id, e)) ? 0 : -1;
	if (b->session_id.n &&
	    !(b->session = session_get_within(b->r, b->session_id, OPTIONAL_SESSION_MS, e)))
		b->session_id = STR_NONE;
	return 0;
}

static void run(void *arg)
{
	struct legacy *l = arg;
	struct err *e = &l->err;
	int unattached = session_attach(&l->b, e);
	auto_session s = l->b.session;

	l->rc = unattached || await_upload(l, e) || frontend_build(&l->b, e) ||
	        exporters_run(&l->b, &l->exporters, &l->response, e);
	status_end(&l->status);
}

static int exporters_of(struct build *b, struct exporters *all, struct err *e)
{
	struct str json = req_query(b->r, "outputs");

	if (json.n && !str_is(json, "null") &&
	    json_decode_list(b->a, json, exporter_fields, sizeof(*all->v), all, e))
		return err_wrap(e, "error reading outputs");
	if (!all->n)
		*all = (struct exporters){ arena_new(b->a, struct exporter), 1 };
	if (!all->v->type.n || str_is(all->v->type, "image"))
		all->v->type = STR("moby");
	if (b->tags.n)
		pairs_set(b->a, &all->v->attrs, STR("name"), strs_join(b->a, &b->tags, ','));
	if (str_is(all->v->type, "cacheonly"))
		all->n = 0;
	return exporters_check(b->r, all, e);
}

static int send_trace(struct req *r, struct str message, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str text = base64_encode(&a, message);

	text = json_format(&a, "{'id':'moby.buildkit.trace','aux':'%.*s'}\r\n", STR_ARG(text));
	return reply_write(r, text.p, text.n, e);
}

static int run_and_report(struct legacy *l, struct build *b, struct err *e)
{
	auto_buf news = BUF_INIT(0);
	pthread_t thread;
	struct str line;
	int rc;

	if (task_thread(&thread, b->r, run, l, e))
		return -1;
	rc = reply_begin(b->r, 200, "application/json", e);
	while (rc == 0 && status_take(&l->status, &news))
		if (news.n)
			rc = send_trace(b->r, buf_as_str(&news), e);
		else if (reply_client_gone(b->r))
			rc = err_set(e, EPIPE, "the client has gone");
	task_cancel(&l->task);
	pthread_join(thread, NULL);
	if (rc || (l->rc && build_failed(b, &l->err, 0, e)))
		return -1;
	line = json_format(b->a, "{'id':'moby.image.id','aux':{'ID':'%.*s'}}\r\n",
	                   STR_ARG(l->b.image.id));
	return !l->rc && l->response.n && reply_write(b->r, line.p, line.n, e) ? -1
	                                                                       : reply_end(b->r, e);
}

static int run_as(struct legacy *l, struct build *b, struct str key, struct err *e)
{
	int rc;

	pthread_mutex_lock(&lock);
	map_put(&builds, key, l);
	pthread_cond_broadcast(&changed);
	pthread_mutex_unlock(&lock);
	rc = run_and_report(l, b, e);
	pthread_mutex_lock(&lock);
	if (map_get(&builds, key) == l)
		map_del(&builds, key);
	pthread_mutex_unlock(&lock);
	return rc;
}

int legacy_build(struct build *b, struct err *e)
{
	struct req *r = b->r;
	struct str id = req_query(r, "buildid"), remote = req_query(r, "remote");
	struct legacy *l = arena_new(b->a, struct legacy);
	bool failed;

	budget_rest();
	if (str_starts(id, STR(UPLOAD ":")))
		return upload(r, buildkit_key(r, str_drop(id, sizeof(UPLOAD))), e);
	b->session_id = req_query(r, "session");
	b->has_context = !str_is(remote, "client-session");
	if (exporters_of(b, &l->exporters, e))
		return -1;
	l->uploaded = !str_is(remote, UPLOAD);
	l->b = *b;
	l->b.r = &l->task.r;
	l->b.a = &l->task.r.arena;
	l->b.status = &l->status;
	status_init(&l->status);
	failed = task_init(&l->task, r, e) || (l->b.guard = scratch_new(r, &l->b.scratch, e)) < 0 ||
	         (!remote.n && scratch_fill_from_body(r, l->b.scratch, e)) ||
	         run_as(l, b, buildkit_key(r, id), e);
	fd_close(&l->b.guard);
	task_release(&l->task);
	status_release(&l->status);
	return failed ? -1 : 0;
}
