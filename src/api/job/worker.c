/* Working off one queue of a job, a task at a time. */
#include "api/job/jobs.h"

#include "api/auth/access.h"
#include "api/auth/reserved.h"
#include "api/auth/resource.h"
#include "api/handler.h"
#include "base/agreed_time.h"
#include "base/clock.h"

#include <errno.h>
#include <sys/param.h>

#define CHECK_MS  250
#define LINGER_MS 1000 /* an idle container waits so long for another task */
#define RETRY_MS  2000
#define OUTAGE_MS 120000 /* so long, a missing leader or node costs a task none of its tries */

#define SAVE(path, mode) "f=" path "; mkdir -p \"${f%/*}\" && cat >\"$f\" && chmod " mode " \"$f\""
#define SAVE_ASSET       SAVE("/assets$MANTA_INPUT_OBJECT", "755")
#define SAVE_INPUT       SAVE("$MANTA_INPUT_FILE", "444")
#define RUN_INIT         JOB_SHELL_PATH " -c \"$MANTA_PHASE_INIT\" >/dev/null"
#define RUN_REDUCE       JOB_SHELL_PATH " -c \"$MANTA_PHASE_EXEC\""
#define RUN_MAP          SAVE_INPUT " && " RUN_REDUCE " <\"$f\"; s=$?; rm -f \"$f\"; exit $s"

int job_worker_check(struct job_worker *w, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct job j = { 0 };

	if (clock_mono_ms() - w->checked_ms < CHECK_MS)
		return 0;
	if (api_view(w->r, &t, e) ||
	    view_get(&t, &a, job_key(&a, w->job.account, w->job.id), job_fields, &j, e) < 0)
		return -1;
	if (!j.id.n || job_has_ended(&j) || account_is_suspended_in(&t, j.account) ||
	    !job_queue_is_ours(api_of(w->r), &t, w->queue))
		return err_set(e, ECANCELED, "the task has ended");
	w->job.heartbeats = j.heartbeats;
	w->checked_ms = clock_mono_ms();
	return 0;
}

int job_creator(struct job_worker *w, struct arena *a, struct principal *out, struct err *e)
{
	const struct job *j = &w->job;
	struct credential c = { .account = j->account,
		                .user = j->caller.user_id,
		                .roles = j->caller.roles };
	auto_view t = { 0 };

	return api_view(w->r, &t, e) ? -1 : api_authenticate(&t, a, &c, out, e);
}

static int owner_check(struct job_worker *w, struct str login, struct err *e)
{
	struct account owner = { 0 };

	if (api_get(w->r, key_make(&w->r->arena, KEY_ACCOUNT, login), account_fields, &owner, e) <
	    0)
		return -1;
	if (account_is_open(&owner))
		return 0;
	return err_set(e, EPERM, "the public objects of %.*s are not served", STR_ARG(login));
}

/* As if it came with the request that created the job. */
static struct policy_request request_of(const struct job_worker *w, const struct principal *creator,
                                        const char *action)
{
	return (struct policy_request){
		.user = creator->user,
		.action = str_of(action),
		.method = STR("GET"),
		.source_ip = w->job.caller.address,
		.user_agent = w->job.caller.user_agent,
		.datacenter = api_of(w->r)->datacenter,
		.now_ns = agreed_now_ns(),
	};
}

int job_authorize_pull(struct job_worker *w, struct err *e)
{
	struct principal creator;
	struct policy_request q;
	struct resource images;
	auto_view t = { 0 };

	if (job_creator(w, &w->r->arena, &creator, e))
		return -1;
	if (!creator.user.n)
		return 0;
	if (api_view(w->r, &t, e) || resource_find(w->r, &t, STR("images"), STR(""), &images, e))
		return -1;
	q = request_of(w, &creator, "createimage");
	q.method = STR("POST");
	q.resource = images.policy;
	return policy_authorize(&creator.roles, &q, e);
}

/* Looks up an input or an asset with the rights that the job's creator has now. */
static int input_find(struct job_worker *w, struct objects o, struct str path, struct object *obj,
                      struct err *e)
{
	struct policy_request q;
	auto_view t = { 0 };
	struct principal caller;
	struct object_path p;

	if (object_path_parse(o.a, path, &p, e) || object_stat(o, path, obj, e))
		return -1;
	if (object_path_in(&p, "public"))
		return owner_check(w, p.login, e);
	if (job_creator(w, o.a, &caller, e))
		return -1;
	q = request_of(w, &caller, "getobject");
	q.resource.path = p.text;
	q.resource.role_tags = obj->meta.roles;
	if (!str_eq(p.login, caller.login) || (caller.user.n && !policy_allows(&caller.roles, &q)))
		return err_set(e, EPERM, "the job's creator may not read %.*s", STR_ARG(path));
	if (!caller.user.n)
		return 0;
	return api_view(w->r, &t, e) ?: reserved_authorize(w->r, &t, &caller.roles, q, &p, obj, e);
}

/* After phase 0 the objects are the job's own. */
static int item_find(struct job_worker *w, struct objects o, const struct job_item *item,
                     struct object *obj, struct err *e)
{
	if (item->phase ? object_stat(o, item->path, obj, e) : input_find(w, o, item->path, obj, e))
		return -1;
	return obj->directory ? err_set(e, EISDIR, "%.*s is a directory", STR_ARG(item->path)) : 0;
}

static int run_on(struct job_script *s, const char *text, const struct job_item *item,
                  struct err *e)
{
	struct objects o = OBJECTS_OF(s->w->r);
	struct object obj;

	if ((item->path.n && item_find(s->w, o, item, &obj, e)) ||
	    job_script_start(s, text, job_task_env(o.a, item->path), e) ||
	    (item->path.n &&
	     job_script_feed(s, item->path, &obj, (struct job_range){ 0, obj.size }, e)))
		return -1;
	return job_script_wait(s, e);
}

static int partition_find(struct objects o, const struct job *j, const struct job_item *task,
                          const struct object *obj, struct job_range *out, struct err *e)
{
	int64_t reducers = j->phases.v[task->phase].count ?: 1;
	auto_reader *head =
		object_open(o, j->account, obj, 0, MIN(obj->size, reducers * JOB_SIZE_DIGITS), e);

	if (!head)
		return -1;
	return job_split_find(object_source(head), obj->size, reducers, task->reducer, out, e);
}

static int reducer_feed(struct job_script *s, const struct job_item *task, bool split,
                        struct err *e)
{
	struct req *r = s->w->r;
	const char *list =
		job_reducer_list(&r->arena, task->phase, split ? JOB_ALL_REDUCERS : task->reducer);
	struct job_item item;

	for (int64_t from = 0;; from = item.number + 1) {
		auto_arena a = ARENA_INIT;
		struct objects o = { .api = api_of(r), .a = &a };
		int found = job_item_next(o, &s->w->job, list, from, &item, e);
		struct job_range range = { 0 };
		struct object obj;

		if (found <= 0)
			return found;
		if (item_find(s->w, o, &item, &obj, e))
			return -1;
		range.length = obj.size;
		if ((split && partition_find(o, &s->w->job, task, &obj, &range, e)) ||
		    (range.length && job_script_feed(s, item.path, &obj, range, e)))
			return -1;
	}
}

static int run_reducer(struct job_script *s, const struct job_item *task, struct err *e)
{
	struct str variable = arena_printf(&s->w->r->arena, "MANTA_REDUCER=%d", (int)task->reducer);

	if (job_script_start(s, RUN_REDUCE, (struct strs){ &variable, 1 }, e) ||
	    reducer_feed(s, task, false, e) || reducer_feed(s, task, true, e))
		return -1;
	return job_script_wait(s, e);
}

static int setup_step(struct job_worker *w, const char *text, struct str path, struct err *e)
{
	auto_script s = { .w = w, .fd = -1 };
	char said[300];
	ssize_t n;

	if (run_on(&s, text, &(struct job_item){ .path = path }, e))
		return -1;
	if (!s.status)
		return 0;
	n = source_read_full(job_script_output(&s), said, sizeof(said), e);
	return n < 0 ? -1
	             : err_set(e, ENOEXEC, "exited with code %d: %.*s", (int)s.status, (int)n,
	                       said);
}

static int setup(struct job_worker *w, const struct job_phase *p, struct err *e)
{
	int64_t reducers = p + 1 < w->job.phases.v + w->job.phases.n ? p[1].count : 0;

	if (job_container_start(w, p, e))
		return -1;
	if (reducers > 1 && setup_step(w, job_split_installer(&w->r->arena, reducers), STR_NONE, e))
		return err_wrap(e, "install msplit");
	for (size_t i = 0; i < p->assets.n; i++)
		if (setup_step(w, SAVE_ASSET, p->assets.v[i], e))
			return err_wrap(e, "asset");
	return p->init.n && setup_step(w, RUN_INIT, STR_NONE, e) ? err_wrap(e, "init") : 0;
}

static struct str output_path(struct arena *a, const struct job *j, const struct job_item *task,
                              bool failed)
{
	struct str origin = task->phase ? task->origin : task->path, path;
	const char *suffix = arena_printf(a, "%d.%lld%s", (int)task->phase, (long long)task->number,
	                                  failed ? ".err" : "")
	                             .p;
	bool stays = failed || task->phase + 1 == (int64_t)j->phases.n;
	const char *directory = job_path(a, j, stays ? "stor" : "tmp").p;
	struct object_path parsed;

	if (stays && origin.n) {
		path = arena_printf(a, "%s%.*s.%s", directory, STR_ARG(origin), suffix);
		if (object_path_parse(a, path, &parsed, NULL) == 0) /* it may be too long */
			return path;
	}
	return arena_printf(a, "%s/%s.%s", directory, task->path.n ? "map" : "reduce", suffix);
}

static int report(struct job_worker *w, const struct job_item *task, struct job_change q,
                  struct err *e)
{
	q.queue = w->queue;
	q.number = task->number;
	return job_command(OBJECTS_OF(w->r), &w->job, q, e);
}

static int result_store(struct job_script *s, const struct job_item *task, struct err *e)
{
	struct objects o = OBJECTS_OF(s->w->r);
	struct job_change q = { .verb = JOB_FINISH, .split = s->split };
	struct object_write to = {
		.path = output_path(o.a, &s->w->job, task, s->status),
		.meta.roles = s->w->job.caller.role_ids,
		.size = s->size,
		.parents = true,
	};

	if (s->status) {
		q.code = STR("UserTaskError");
		q.message = arena_printf(o.a, "user command exited with code %d", (int)s->status);
	}
	if ((!s->status || s->size) && object_stage(o, &to, job_script_output(s), &q.output, e))
		return -1;
	return report(s->w, task, q, e);
}

/* Keeps the container for mlogin, whose session may be on any node, until that ends or is silent.
 */
static int host_session(struct job_worker *w, const struct job_item *task, struct err *e)
{
	struct job_change ready = { .verb = JOB_SHELL, .container = w->container.id };
	int64_t heard_ms;

	if ((task->path.n && setup_step(w, SAVE_INPUT, task->path, e)) || report(w, task, ready, e))
		return -1;
	heard_ms = clock_mono_ms();
	while (w->job.heartbeats >= 0 && (clock_mono_ms() - heard_ms) / JOB_HEARTBEAT_MS < 4) {
		int64_t before = w->job.heartbeats;

		clock_sleep_ms(CHECK_MS);
		if (job_worker_check(w, e))
			return -1;
		if (w->job.heartbeats != before)
			heard_ms = clock_mono_ms();
	}
	return report(w, task, (struct job_change){ .verb = JOB_FINISH }, e);
}

static bool is_outage(const struct err *e)
{
	return e->code == EAGAIN || e->code == ETIMEDOUT || err_is_shortage(e);
}

static bool is_transient(const struct err *e)
{
	return is_outage(e) || e->code == ECONNRESET || e->code == EPIPE ||
	       e->code == EINPROGRESS || e->code == ECANCELED || e->code == EEXIST;
}

static int attempt(struct job_worker *w, const struct job_item *task, struct err *e)
{
	auto_script s = { .w = w, .fd = -1 };
	struct principal caller;

	if (w->init_error.code) {
		*e = w->init_error;
		return -1;
	}
	if (job_creator(w, &w->r->arena, &caller, e))
		return -1;
	if (!w->container.id.n && setup(w, &w->job.phases.v[task->phase], e)) {
		if (!is_transient(e))
			w->init_error = *e;
		return -1;
	}
	if (w->job.interactive)
		return host_session(w, task, e);
	if (task->path.n ? run_on(&s, RUN_MAP, task, e) : run_reducer(&s, task, e))
		return -1;
	return result_store(&s, task, e);
}

static const char *error_name(int code)
{
	switch (code) {
	case ENOENT:
		return "ResourceNotFoundError";
	case EACCES:
	case EPERM:
		return "AuthorizationError";
	case EISDIR:
		return "InvalidArgumentError";
	case ENOSPC:
	case EDQUOT:
		return "NotEnoughSpaceError";
	case ECONNRESET:
		return "TaskKilledError";
	default:
		return "InternalError";
	}
}

/* 1: the task is still in the queue. */
static int failure_handle(struct job_worker *w, const struct job_item *task, const struct err *why,
                          int64_t failing_ms, struct err *e)
{
	struct job_change q = {
		.verb = is_transient(why) && task->tries + 1 < JOB_TRIES ? JOB_RETRY : JOB_FINISH,
		.code = str_of(w->init_error.code ? "TaskInitError" : error_name(why->code)),
		.message = str_of(why->msg),
	};

	/* A suspension has stopped its container, which is no fault of the task. Or the command may
	 * still be running. */
	w->checked_ms = 0;
	if (why->code == ECANCELED || job_worker_check(w, e) || job_container_remove(w, e))
		return -1;
	if (why->code == EINPROGRESS || (is_outage(why) && failing_ms < OUTAGE_MS))
		return 1;
	return report(w, task, q, e) ? -1 : q.verb == JOB_RETRY;
}

static void drain(struct job_worker *w)
{
	const char *list = job_queue_list(&w->kept, w->queue);
	int64_t busy_ms = clock_mono_ms(), failed_ms = 0;
	struct job_item task;
	struct err e, why;
	int rc = 0;

	while (rc >= 0 && job_worker_check(w, &e) == 0) {
		arena_release(&w->r->arena);
		if (job_item_next(OBJECTS_OF(w->r), &w->job, list, 0, &task, &e) != 1) {
			if (!w->container.id.n || clock_mono_ms() - busy_ms > LINGER_MS)
				return;
			clock_sleep_ms(20);
			continue;
		}
		rc = attempt(w, &task, &why);
		busy_ms = clock_mono_ms();
		failed_ms = rc && is_outage(&why) ? failed_ms ?: busy_ms : 0;
		if (rc)
			rc = failure_handle(w, &task, &why, busy_ms - failed_ms, &e);
		if (rc > 0)
			clock_sleep_ms(RETRY_MS);
		w->checked_ms = 0;
	}
}

void job_work(struct req *r, struct str container_name)
{
	struct str rest = str_drop(container_name, STR(JOB_CONTAINER_PREFIX).n);
	struct job_worker w = { .r = r,
		                .name = container_name,
		                .queue = str_drop(rest, JOB_ID_LENGTH + 1) };
	struct objects o = { .api = api_of(r), .a = &w.kept };
	auto_view t = { 0 };
	struct err e;
	bool ours = api_view(r, &t, &e) == 0 && job_queue_is_ours(o.api, &t, w.queue);

	view_end(&t);
	if (!ours || job_container_remove(&w, &e))
		clock_sleep_ms(RETRY_MS);
	else if (job_get(o, who(r)->login, str_head(rest, JOB_ID_LENGTH), &w.job, &e) == 1)
		drain(&w);
	if (w.container.id.n)
		job_container_remove(&w, &e); /* on failure a later scan finds it */
	arena_release(&w.kept);
}
