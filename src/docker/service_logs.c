/* The logs of a service or a task, kept and live, merged, one line a frame. */
#include "docker/swarm.h"

#include "api/auth/resource.h"
#include "api/service/kept_logs.h"
#include "base/budget.h"
#include "base/clock.h"
#include "base/fd.h"
#include "base/map.h"
#include "docker/log_search.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define FOLLOWED_MAX 128 /* each costs its node a worker */
#define UNREAD_MAX   (1 << 20)
#define READ_BYTES   (16 << 10)
#define DETAILS_MAX  256
#define LOOK_MS      250 /* for new tasks */

struct feed {
	struct buf unread;
	char details[DETAILS_MAX];
	struct log_search searches[2]; /* of stdout and stderr */
};

struct merge {
	struct log_reader reader;
	struct service service;
	struct str only;  /* a task's id, or empty */
	struct str match; /* a text that lines must contain, or empty */
	bool raw, details, begun;
	struct map opened; /* task ids */
	struct pollfd fds[FOLLOWED_MAX];
	struct feed feeds[FOLLOWED_MAX];
	size_t count;
	struct feed
		kept; /* of the task whose kept lines are read; its node may go on within a line */
	struct buf out;
};

/* The client inspects each task, so one without a record gets an id that task_find() accepts. */
static const char *details_of(const struct merge *m, const struct task *t, char out[DETAILS_MAX])
{
	char former[64] = "";

	if (!t->service.n)
		snprintf(former, sizeof former, "%.*s.%lld.", STR_ARG(m->service.id),
		         (long long)t->slot);
	snprintf(out, DETAILS_MAX,
	         LABEL_TASK_NODE "=%.*s," LABEL_SERVICE_ID "=%.*s," LABEL_TASK_ID "=%s%.*s ",
	         STR_ARG(t->node), STR_ARG(m->service.id), former, STR_ARG(t->id));
	return out;
}

static void line_add(struct merge *m, char stream, struct str time, const char *about,
                     struct str line)
{
	struct str details = str_of(m->details ? about : "");

	if (!m->raw) {
		buf_be32(&m->out, (uint32_t)stream << 24);
		buf_be32(&m->out, (uint32_t)(time.n + details.n + line.n));
	}
	buf_str(&m->out, time);
	buf_str(&m->out, details);
	buf_str(&m->out, line);
}

static int flush(struct merge *m, struct err *e)
{
	if (m->out.n && reply_write(m->reader.r, m->out.p, m->out.n, e))
		return -1;
	buf_consume(&m->out, m->out.n);
	return 0;
}

static void feed_release(struct feed *f)
{
	buf_release(&f->unread);
	log_search_reset(&f->searches[0]);
	log_search_reset(&f->searches[1]);
}

static void kept_turn_to(struct merge *m, const struct task *t)
{
	char details[DETAILS_MAX];

	if (strcmp(details_of(m, t, details), m->kept.details) == 0)
		return;
	feed_release(&m->kept);
	details_of(m, t, m->kept.details);
}

static int kept_line_add(struct log_reader *self, const struct task *t, struct logs_line l,
                         struct err *e)
{
	struct merge *m = self->to;
	char time[48];
	size_t n, before = m->out.n;

	kept_turn_to(m, t);
	n = self->call.timestamps ? logs_stamp(l.time_ns ?: clock_wall_ns(), time) : 0;
	line_add(m, l.is_stderr ? 2 : 1, str_make(time, n), m->kept.details, l.text);
	if (l.time_ns)
		log_search_filter(&m->kept.searches[l.is_stderr], m->match, l.text, &m->out,
		                  before);
	return m->out.n < READ_BYTES ? 0 : flush(m, e);
}

static void frames_take(struct merge *m, struct feed *from)
{
	struct str rest = buf_as_str(&from->unread), time = STR(""), line;

	while (rest.n >= 8) {
		const unsigned char *head = (const unsigned char *)rest.p;
		size_t size = (size_t)head[4] << 24 | (size_t)head[5] << 16 | (size_t)head[6] << 8 |
		              head[7];
		size_t before = m->out.n;

		if (rest.n - 8 < size)
			break;
		line = str_make(rest.p + 8, size);
		if (m->reader.call.timestamps)
			time = str_head(line, (size_t)(str_find(line, ' ') + 1));
		line = str_drop(line, time.n);
		line_add(m, rest.p[0], time, from->details, line);
		log_search_filter(&from->searches[rest.p[0] == 2], m->match, line, &m->out, before);
		rest = str_drop(rest, 8 + size);
	}
	buf_consume(&from->unread, from->unread.n - rest.n);
}

static void feed_close(struct merge *m, size_t i)
{
	close(m->fds[i].fd);
	feed_release(&m->feeds[i]);
	m->count--;
	m->fds[i] = m->fds[m->count];
	m->feeds[i] = m->feeds[m->count];
}

/* Passes on what arrives within LOOK_MS. */
static int pass(struct merge *m, struct err *e)
{
	budget_rest();
	if (poll(m->fds, m->count, LOOK_MS) <= 0)
		return reply_client_gone(m->reader.r) ? err_set(e, EPIPE, "the client has gone")
		                                      : flush(m, e);
	for (size_t i = m->count; i-- > 0;) {
		struct feed *from = &m->feeds[i];
		char *room = m->fds[i].revents ? buf_reserve(&from->unread, READ_BYTES) : NULL;
		ssize_t n = room ? read(m->fds[i].fd, room, READ_BYTES) : 0;

		if (!m->fds[i].revents || (n < 0 && (errno == EAGAIN || errno == EINTR)))
			continue;
		if (n <= 0) {
			feed_close(m, i);
			continue;
		}
		from->unread.n += (size_t)n;
		frames_take(m, from);
	}
	return flush(m, e);
}

static int feed_open(struct merge *m, const struct task *t, struct err *e)
{
	bool follow = m->reader.call.follow && !task_has_ended(t);
	size_t before = m->count;
	auto_fd fd = -1;

	if (task_log_read(&m->reader, t, &fd, e))
		return -1;
	if (fd < 0)
		return 0;
	kept_turn_to(m, t);
	m->feeds[m->count] = m->kept;
	m->kept = (struct feed){ 0 };
	m->feeds[m->count].unread = BUF_INIT(UNREAD_MAX);
	m->fds[m->count++] = (struct pollfd){ .fd = fd_take(&fd), .events = POLLIN };
	while (!follow && m->count > before) /* one after the other */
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
static int feeds_find(struct merge *m, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct tasks tasks;
	bool more;

	if (api_view(m->reader.r, &t, e) ||
	    (who(m->reader.r)->user.n && api_reauthenticate(m->reader.r, &t, e)) ||
	    service_tasks(&a, &t, &m->service, &tasks, e))
		return -1;
	more = !m->only.n && view_count(&t, service_key(&a, m->service.account, m->service.id));
	view_end(&t);
	if (!m->begun && former_logs_read(&m->reader, &tasks, m->only, e))
		return -1;
	m->begun = true;
	if (tasks.n)
		qsort(tasks.v, tasks.n, sizeof *tasks.v, oldest_first);
	for (size_t i = 0; i < tasks.n && m->count < FOLLOWED_MAX; i++) {
		const struct task *task = &tasks.v[i];

		if (m->only.n && !str_eq(task->id, m->only))
			continue;
		more |= !task_has_ended(task);
		if (!task->started.ns || map_get(&m->opened, task->id))
			continue;
		map_put(&m->opened, task->id, m);
		if (feed_open(m, task, e))
			return -1;
	}
	return !more || !m->reader.call.follow;
}

static int merge_run(struct merge *m, struct err *e)
{
	int64_t next_ms = 0;
	int done = 0;

	if (reply_begin(m->reader.r, 200,
	                m->raw || api_before(m->reader.r, 42)
	                        ? "application/vnd.docker.raw-stream"
	                        : "application/vnd.docker.multiplexed-stream",
	                e))
		return -1;
	while (!done || m->count) {
		if (!done && clock_mono_ms() >= next_ms) {
			done = feeds_find(m, e);
			m->reader.call.tail = -1; /* of later tasks everything is new */
			next_ms = clock_mono_ms() + LOOK_MS;
		}
		if (done < 0 || ((!done || m->count) && pass(m, e)))
			return -1;
	}
	return flush(m, e) ?: reply_end(m->reader.r, e);
}

static int options_read(struct merge *m, struct view_txn *t, struct err *e)
{
	struct req *r = m->reader.r;
	const struct service *s = &m->service;
	struct str since = req_query(r, "since");
	struct task_template template = { 0 };

	m->details = req_query_bool(r, "details");
	m->reader.call = (struct logs_call){
		.follow = req_query_bool(r, "follow"),
		.stdout_ = req_query_bool(r, "stdout"),
		.stderr_ = req_query_bool(r, "stderr"),
		.timestamps = req_query_bool(r, "timestamps"),
	};
	if (!str_to_i64(req_query(r, "tail"), &m->reader.call.tail) || m->reader.call.tail < 0)
		m->reader.call.tail = -1;
	if (since.n && !str_is(since, "0") && !clock_parse(since, &m->reader.call.since_ns))
		return err_set(e, EINVAL, "invalid value for \"since\": %.*s",
		               STR_ARG(str_head(since, 40)));
	if ((m->match = req_query(r, "match")).n > LOG_SEARCH_TEXT_MAX)
		return err_set(e, EINVAL, "the text to search for has more than 256 bytes");
	if (!m->reader.call.stdout_ && !m->reader.call.stderr_)
		return err_set(e, EINVAL, "Bad parameters: you must choose at least one stream");
	if (m->reader.call.follow && !m->only.n && s->spec.replicas > FOLLOWED_MAX)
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
	m->reader = (struct log_reader){ r, &m->service, .emit = kept_line_add, m };
	m->only = task.id;
	m->out = BUF_INIT(SIZE_MAX);
	if (options_read(m, &t, e))
		return -1;
	view_end(&t);
	rc = resource_authorize(r, "getservicelogs", STR("services"), m->service.id, e)
	             ?: merge_run(m, e);
	while (m->count)
		feed_close(m, 0);
	feed_release(&m->kept);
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
