/* The logs of a service or a task: those of its containers, merged, one line a frame. */
#include "docker/swarm.h"

#include "api/auth/resource.h"
#include "base/budget.h"
#include "base/clock.h"
#include "base/map.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define FOLLOWED_MAX 128 /* each costs its node a worker */
#define FRAME_MAX    (1 << 20)
#define READ_BYTES   (16 << 10)
#define LOOK_MS      250 /* for new tasks */

struct source {
	struct buf unread;
	char details[256];
};

struct merge {
	struct req *r;
	struct service service;
	struct str only; /* a task's id, or empty */
	struct logs_call call;
	bool raw, details;
	struct map opened; /* task ids */
	struct pollfd fds[FOLLOWED_MAX];
	struct source sources[FOLLOWED_MAX];
	size_t count;
	struct buf out;
};

static void line_add(struct merge *m, const struct source *from, char stream, struct str line)
{
	struct str time = STR(""), details = str_of(m->details ? from->details : "");

	if (m->call.timestamps) {
		time = str_head(line, (size_t)(str_find(line, ' ') + 1));
		line = str_drop(line, time.n);
	}
	if (!m->raw) {
		buf_be32(&m->out, (uint32_t)stream << 24);
		buf_be32(&m->out, (uint32_t)(time.n + details.n + line.n));
	}
	buf_str(&m->out, time);
	buf_str(&m->out, details);
	buf_str(&m->out, line);
}

static void frames_take(struct merge *m, struct source *from)
{
	struct str rest = buf_as_str(&from->unread);

	while (rest.n >= 8) {
		const unsigned char *head = (const unsigned char *)rest.p;
		size_t size = (size_t)head[4] << 24 | (size_t)head[5] << 16 | (size_t)head[6] << 8 |
		              head[7];

		if (rest.n - 8 < size)
			break;
		line_add(m, from, rest.p[0], str_make(rest.p + 8, size));
		rest = str_drop(rest, 8 + size);
	}
	buf_consume(&from->unread, from->unread.n - rest.n);
}

static void source_close(struct merge *m, size_t i)
{
	close(m->fds[i].fd);
	buf_release(&m->sources[i].unread);
	m->count--;
	m->fds[i] = m->fds[m->count];
	m->sources[i] = m->sources[m->count];
}

/* Passes on what arrives within LOOK_MS. */
static int pass(struct merge *m, struct err *e)
{
	budget_rest();
	if (poll(m->fds, m->count, LOOK_MS) <= 0)
		return reply_client_gone(m->r) ? err_set(e, EPIPE, "the client has gone") : 0;
	for (size_t i = m->count; i-- > 0;) {
		struct source *from = &m->sources[i];
		char *room = m->fds[i].revents ? buf_reserve(&from->unread, READ_BYTES) : NULL;
		ssize_t n = room ? read(m->fds[i].fd, room, READ_BYTES) : 0;

		if (!m->fds[i].revents || (n < 0 && (errno == EAGAIN || errno == EINTR)))
			continue;
		if (n <= 0) {
			source_close(m, i);
			continue;
		}
		from->unread.n += (size_t)n;
		frames_take(m, from);
	}
	if (m->out.n && reply_write(m->r, m->out.p, m->out.n, e))
		return -1;
	buf_consume(&m->out, m->out.n);
	return 0;
}

/* The log of a task whose node does not answer is replaced by a line that says so. */
static int source_open(struct merge *m, struct arena *a, const struct task *t, struct err *e)
{
	struct source *from = &m->sources[m->count];
	struct logs_call call = m->call;
	int fd = -1;
	struct ipc_call ask = { .op = OP_LOGS,
		                .in_fields = logs_call_fields,
		                .in = &call,
		                .out_fds = &fd,
		                .out_fds_max = 1,
		                .timeout_ms = NODE_TIMEOUT_MS };
	char now[RFC3339_MAX];
	struct err why = { 0 };
	size_t before = m->count;

	*from = (struct source){ .unread = BUF_INIT(FRAME_MAX) };
	snprintf(from->details, sizeof from->details,
	         LABEL_TASK_NODE "=%.*s," LABEL_SERVICE_ID "=%.*s," LABEL_TASK_ID "=%.*s ",
	         STR_ARG(t->node), STR_ARG(t->service), STR_ARG(t->id));
	call.id = t->container;
	call.follow &= !task_has_ended(t);
	if (api_ask(m->r, a, t->node, &ask, &why) == 0 && ask.out_nfds)
		m->fds[m->count++] = (struct pollfd){ .fd = fd, .events = POLLIN };
	else if (why.code != ENOENT)
		line_add(m, from, 2,
		         arena_printf(a, "%.*s%sthis task's log cannot be read: %s\n",
		                      STR_ARG(call.timestamps ? clock_rfc3339(clock_wall_ns(), now)
		                                              : STR("")),
		                      call.timestamps ? " " : "", why.msg));
	while (!call.follow && m->count > before) /* one after the other */
		if (pass(m, e))
			return -1;
	return 0;
}

static int oldest_first(const void *x, const void *y)
{
	const struct task *a = x, *b = y;

	if (task_has_ended(a) != task_has_ended(b))
		return task_has_ended(a) ? -1 : 1;
	return (a->serial > b->serial) - (a->serial < b->serial);
}

/* Opens the logs of tasks that have started since the last time. 0: more may come; 1: none. */
static int sources_find(struct merge *m, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct tasks tasks;
	bool more;

	if (api_view(m->r, &t, e) || (who(m->r)->user.n && api_reauthenticate(m->r, &t, e)) ||
	    service_tasks(&a, &t, &m->service, &tasks, e))
		return -1;
	more = !m->only.n && view_count(&t, service_key(&a, m->service.account, m->service.id));
	view_end(&t);
	if (tasks.n)
		qsort(tasks.v, tasks.n, sizeof *tasks.v, oldest_first);
	for (size_t i = 0; i < tasks.n && m->count < FOLLOWED_MAX; i++) {
		const struct task *task = &tasks.v[i];

		if (m->only.n && !str_eq(task->id, m->only))
			continue;
		more |= !task_has_ended(task);
		if (!task->container.n || !task->started.ns || map_get(&m->opened, task->id))
			continue;
		map_put(&m->opened, task->id, m);
		if (source_open(m, &a, task, e))
			return -1;
	}
	return !more || !m->call.follow;
}

static int merge_run(struct merge *m, struct err *e)
{
	int64_t next_ms = 0;
	int done = 0;

	if (reply_begin(m->r, 200,
	                m->raw || api_before(m->r, 42)
	                        ? "application/vnd.docker.raw-stream"
	                        : "application/vnd.docker.multiplexed-stream",
	                e))
		return -1;
	while (!done || m->count) {
		if (!done && clock_mono_ms() >= next_ms) {
			done = sources_find(m, e);
			m->call.tail = -1; /* of later tasks everything is new */
			next_ms = clock_mono_ms() + LOOK_MS;
		}
		if (done < 0 || ((!done || m->count) && pass(m, e)))
			return -1;
	}
	return m->out.n && reply_write(m->r, m->out.p, m->out.n, e) ? -1 : reply_end(m->r, e);
}

static int options_read(struct merge *m, struct view_txn *t, struct err *e)
{
	struct req *r = m->r;
	const struct service *s = &m->service;
	struct str since = req_query(r, "since");
	struct task_template template = { 0 };

	m->details = req_query_bool(r, "details");
	m->call = (struct logs_call){
		.account = s->account,
		.follow = req_query_bool(r, "follow"),
		.stdout_ = req_query_bool(r, "stdout"),
		.stderr_ = req_query_bool(r, "stderr"),
		.timestamps = req_query_bool(r, "timestamps"),
	};
	if (!str_to_i64(req_query(r, "tail"), &m->call.tail) || m->call.tail < 0)
		m->call.tail = -1;
	if (since.n && !str_is(since, "0") && !clock_parse(since, &m->call.since_ns))
		return err_set(e, EINVAL, "invalid value for \"since\": %.*s",
		               STR_ARG(str_head(since, 40)));
	if (!m->call.stdout_ && !m->call.stderr_)
		return err_set(e, EINVAL, "Bad parameters: you must choose at least one stream");
	if (m->call.follow && !m->only.n && s->spec.replicas > FOLLOWED_MAX)
		return err_set(e, EINVAL, "at most %d tasks can be followed at once; name a task",
		               FOLLOWED_MAX);
	if (view_get(t, &r->arena, task_template_key(&r->arena, s, s->spec.template),
	             task_template_fields, &template, e) < 0)
		return -1;
	m->raw = template.container.config.tty;
	if (str_is(template.container.host.log_config.type, "none"))
		return err_set(e, ENOTSUP, "configured logging driver does not support reading");
	return 0;
}

static int logs(struct req *r, bool of_task, struct err *e)
{
	struct merge *m = arena_new(&r->arena, struct merge);
	struct str ref = req_var(r, "id");
	struct task task = { 0 };
	auto_view t = { 0 };
	int rc;

	if (api_view(r, &t, e) || (of_task ? task_find(r, &t, ref, &m->service, &task, e)
	                                   : service_find(r, &t, ref, &m->service, e)))
		return -1;
	m->r = r;
	m->only = task.id;
	m->out = BUF_INIT(SIZE_MAX);
	if (options_read(m, &t, e))
		return -1;
	view_end(&t);
	rc = resource_authorize(r, "getservicelogs", STR("services"), m->service.id, e)
	             ?: merge_run(m, e);
	while (m->count)
		source_close(m, 0);
	map_release(&m->opened);
	buf_release(&m->out);
	return rc;
}

int service_logs(struct req *r, struct err *e)
{
	return logs(r, false, e);
}

int task_logs(struct req *r, struct err *e)
{
	return logs(r, true, e);
}
