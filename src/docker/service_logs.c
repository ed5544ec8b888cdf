/* The logs of a service or a task, merged, one line a frame. A task's lines come from its node if
 * that still has all of them. Otherwise the kept ones come first, and the node's go on from there.
 */
#include "docker/swarm.h"

#include "api/auth/resource.h"
#include "api/service/kept_logs.h"
#include "base/budget.h"
#include "base/clock.h"
#include "os/fd.h"
#include "runtime/logs.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <unistd.h>

#define FOLLOWED_MAX 128 /* each costs its node a worker */
#define FRAME_MAX    (1 << 20)
#define READ_BYTES   (16 << 10)
#define FLUSH_BYTES  (64 << 10)
#define LOOK_MS      250 /* for new tasks */
#define DETAILS_MAX  256
#define MATCH_MAX    256

#define QUOTE_LINES 5 /* of a failed task, in the status of an update */
#define QUOTE_BYTES 200
#define QUOTE_MS    2000

struct feed {
	struct buf unread;
	char details[DETAILS_MAX];
};

/* How far one task has been read. */
struct reading {
	struct log_want want; /* first: the search casts it */
	enum { FROM_NODE, FROM_STORE, ONLY_STORE, OPENED } stage;
	struct task_cursor cursor; /* zeroed if none of its lines are kept */
	int64_t tail;              /* of the node's lines */
	int64_t listed;            /* the last look that found it */
	struct str trouble;        /* why its node cannot be read */
};

struct merge {
	struct log_search search; /* first: its callback casts it */
	struct req *r;
	struct service service;
	struct logs_call call;
	struct str match;
	bool raw, details;
	int64_t quote_until_ms; /* set: the lines stay in `out`, as a quotation */
	int64_t looks;
	bool again; /* a task has moved on to its next stage */
	struct pollfd fds[FOLLOWED_MAX];
	struct feed feeds[FOLLOWED_MAX];
	size_t count;
	struct buf out;
};

/* --- output --- */

static char lower(char c)
{
	return c >= 'A' && c <= 'Z' ? (char)(c | 0x20) : c;
}

static bool matches(struct str match, struct str text)
{
	for (size_t i = 0; i + match.n <= text.n; i++)
		if (!match.n || (lower(text.p[i]) == lower(match.p[0]) &&
		                 str_eq_nocase(str_make(text.p + i, match.n), match)))
			return true;
	return false;
}

/* The client prints a status as one line of a terminal. */
static void quote_add(struct merge *m, struct str text)
{
	size_t n = MIN(text.n - str_ends(text, STR("\n")), QUOTE_BYTES);

	while (n && n < text.n && (text.p[n] & 0xc0) == 0x80)
		n--;
	buf_puts(&m->out, m->out.n ? " | " : "");
	for (size_t i = 0; i < n; i++)
		buf_char(&m->out,
		         (unsigned char)text.p[i] < ' ' || text.p[i] == 0x7f ? ' ' : text.p[i]);
}

static void frame_add(struct merge *m, struct str details, char stream, struct str time,
                      struct str text)
{
	if (m->quote_until_ms) {
		quote_add(m, text);
		return;
	}
	if (!m->details)
		details.n = 0;
	if (!m->raw) {
		buf_be32(&m->out, (uint32_t)stream << 24);
		buf_be32(&m->out, (uint32_t)(time.n + details.n + text.n));
	}
	buf_str(&m->out, time);
	buf_str(&m->out, details);
	buf_str(&m->out, text);
}

static struct str stamp(const struct merge *m, int64_t ns, char room[48])
{
	return str_make(room, m->call.timestamps ? logs_stamp(ns, room) : 0);
}

/* The client inspects each task that a line names, so one that is not `listed` any more gets a
 * name that says all there is to know (task_find()). */
static struct str details_of(char room[DETAILS_MAX], const struct log_part *of, bool listed)
{
	char former[64] = "";

	if (!listed)
		snprintf(former, sizeof former, "%.*s.%lld.", STR_ARG(of->service),
		         (long long)of->slot);
	snprintf(room, DETAILS_MAX,
	         LABEL_TASK_NODE "=%.*s," LABEL_SERVICE_ID "=%.*s," LABEL_TASK_ID "=%s%.*s ",
	         STR_ARG(of->node), STR_ARG(of->service), former, STR_ARG(of->task));
	return str_of(room);
}

static struct log_part part_of(const struct task *t)
{
	return (struct log_part){ .service = t->service, .task = t->id, .node = t->node };
}

static void notice_add(struct merge *m, struct str details, const char *what, struct str why)
{
	auto_arena a = ARENA_INIT;
	char time[48];

	if (!m->quote_until_ms)
		frame_add(m, details, 2, stamp(m, clock_wall_ns(), time),
		          arena_printf(&a, "%s cannot be read: %.*s\n", what, STR_ARG(why)));
}

static int flush(struct merge *m, struct err *e)
{
	if (m->quote_until_ms)
		return clock_mono_ms() < m->quote_until_ms ? 0 : err_set(e, ETIMEDOUT, "too slow");
	budget_rest();
	if (!m->out.n)
		return reply_client_gone(m->r) ? err_set(e, EPIPE, "the client has gone") : 0;
	if (reply_write(m->r, m->out.p, m->out.n, e))
		return -1;
	m->out.n = 0;
	return 0;
}

static int kept_line(struct log_search *s, const struct log_part *part,
                     const struct logs_line *line, struct err *e)
{
	struct merge *m = (struct merge *)s;
	char details[DETAILS_MAX], time[48];
	const struct reading *of;

	if (!line)
		return flush(m, e);
	if (!(line->is_stderr ? m->call.stderr_ : m->call.stdout_) ||
	    line->time_ns < m->call.since_ns || !matches(m->match, line->text))
		return 0;
	of = map_get(&s->tasks, part->task);
	frame_add(m, details_of(details, part, of && of->listed == m->looks),
	          line->is_stderr ? 2 : 1, stamp(m, line->time_ns, time), line->text);
	return m->out.n > FLUSH_BYTES ? flush(m, e) : 0;
}

/* --- the nodes' lines --- */

/* Returns how many there were. Without `m` it only counts. */
static int64_t frames_take(struct merge *m, struct feed *from)
{
	struct str rest = buf_as_str(&from->unread);
	int64_t count = 0;

	for (; rest.n >= 8; count++) {
		const unsigned char *head = (const unsigned char *)rest.p;
		size_t size = (size_t)head[4] << 24 | (size_t)head[5] << 16 | (size_t)head[6] << 8 |
		              head[7];
		struct str line = str_make(rest.p + 8, size), time = str_head(line, 0);

		if (rest.n - 8 < size)
			break;
		if (m && m->call.timestamps)
			time.n = (size_t)(str_find(line, ' ') + 1);
		if (m && matches(m->match, str_drop(line, time.n)))
			frame_add(m, str_of(from->details), rest.p[0], time,
			          str_drop(line, time.n));
		rest = str_drop(rest, 8 + size);
	}
	buf_consume(&from->unread, from->unread.n - rest.n);
	return count;
}

/* Returns false at the end. */
static bool feed_fill(struct feed *from, int fd)
{
	char *room = buf_reserve(&from->unread, READ_BYTES);
	ssize_t n = room ? read(fd, room, READ_BYTES) : 0;

	from->unread.n += (size_t)MAX(n, 0);
	return n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
}

static void feed_close(struct merge *m, size_t i)
{
	close(m->fds[i].fd);
	buf_release(&m->feeds[i].unread);
	m->count--;
	m->fds[i] = m->fds[m->count];
	m->feeds[i] = m->feeds[m->count];
}

/* Passes on what arrives within LOOK_MS. */
static int pass(struct merge *m, struct err *e)
{
	budget_rest();
	for (size_t i = poll(m->fds, m->count, LOOK_MS) > 0 ? m->count : 0; i-- > 0;) {
		if (m->fds[i].revents && feed_fill(&m->feeds[i], m->fds[i].fd))
			frames_take(m, &m->feeds[i]);
		else if (m->fds[i].revents)
			feed_close(m, i);
	}
	return flush(m, e);
}

/* Returns a descriptor. Without a position, a node of an earlier release can answer too. */
static int node_ask(struct merge *m, const struct task *t, struct logs_from_call call,
                    struct err *e)
{
	auto_arena a = ARENA_INIT;
	int fd = -1;
	struct ipc_call ask = { .op = call.from.file ? OP_LOGS_FROM : OP_LOGS,
		                .in_fields =
		                        call.from.file ? logs_from_call_fields : logs_call_fields,
		                .in = &call,
		                .out_fds = &fd,
		                .out_fds_max = 1,
		                .timeout_ms = m->quote_until_ms ? QUOTE_MS / 2 : NODE_TIMEOUT_MS };

	call.logs.id = t->container;
	call.logs.account = t->account;
	if (t->container.n && api_ask(m->r, &a, t->node, &ask, e))
		return -1;
	return fd >= 0 ? fd : err_set(e, ENOENT, "its container is gone");
}

/* Returns how many lines of the task are not kept yet, but no more than `most`. */
static int64_t fresh_count(struct merge *m, const struct task *t, const struct reading *of,
                           int64_t most)
{
	struct logs_from_call call = { .logs = { .stdout_ = true, .stderr_ = true, .tail = most },
		                       .from = of->cursor.next };
	struct feed from = { .unread = BUF_INIT(FRAME_MAX) };
	struct err ignored;
	auto_fd fd = of->cursor.complete || of->trouble.n ? -1 : node_ask(m, t, call, &ignored);
	int64_t count = 0;

	while (fd >= 0 && fd_readable(fd, QUOTE_MS) && feed_fill(&from, fd))
		count += frames_take(NULL, &from);
	buf_release(&from.unread);
	return MIN(count, most);
}

/* The log of a task whose node does not answer ends with a line that says so. */
static int feed_open(struct merge *m, const struct task *t, struct reading *of, struct err *e)
{
	struct feed *from = &m->feeds[m->count];
	struct logs_from_call call = { .logs = m->call, .from = of->cursor.next };
	struct log_part part = part_of(t);
	size_t before = m->count;
	struct err why;
	int fd;

	*from = (struct feed){ .unread = BUF_INIT(FRAME_MAX) };
	details_of(from->details, &part, true);
	if (of->stage == ONLY_STORE || (of->stage == FROM_STORE && of->cursor.complete)) {
		if (of->trouble.n && !of->cursor.complete)
			notice_add(m, str_of(from->details), "this task's log", of->trouble);
		of->stage = OPENED;
		return 0;
	}
	call.logs.follow &= !task_has_ended(t);
	call.logs.tail = of->tail;
	call.strict = of->stage == FROM_NODE;
	if (call.strict)
		call.from = (struct log_position){ .file = of->cursor.origin };
	fd = node_ask(m, t, call, &why);
	if (fd < 0) {
		if (why.code != ENOENT && why.code != ESTALE)
			of->trouble = arena_str(&m->r->arena, str_of(why.msg));
		of->stage = why.code == ESTALE && call.strict ? FROM_STORE : ONLY_STORE;
		m->again = true;
		return 0;
	}
	of->stage = OPENED;
	of->want.to = of->want.from;
	m->fds[m->count++] = (struct pollfd){ .fd = fd, .events = POLLIN };
	while (!call.logs.follow && m->count > before) /* one after the other */
		if (pass(m, e))
			return -1;
	return 0;
}

/* --- which lines come from where --- */

static int oldest_first(const void *x, const void *y)
{
	const struct task *a = x, *b = y;

	if (task_has_ended(a) != task_has_ended(b))
		return task_has_ended(a) ? -1 : 1;
	return (a->serial > b->serial) - (a->serial < b->serial);
}

/* `kept` is the range of the stream that still exists. */
static int reading_update(struct merge *m, struct view_txn *v, const struct task *t,
                          struct log_segment kept, struct err *e)
{
	struct reading *of = map_get(&m->search.tasks, t->id);
	auto_arena a = ARENA_INIT;
	struct task_cursor c = { 0 };

	if (view_get(v, &a, key_make(&a, KEY_LOG_CURSOR, t->account, t->service, t->id),
	             task_cursor_fields, &c, e) < 0)
		return -1;
	if (c.to <= kept.start)
		c = (struct task_cursor){ 0 };
	if (!of) {
		of = arena_new(&m->r->arena, struct reading);
		of->want = (struct log_want){ c.lines ? c.from : kept.end, .tail = m->call.tail };
		of->tail = m->call.tail;
		map_put(&m->search.tasks, t->id, of);
	}
	of->listed = m->looks;
	of->cursor = c;
	if (of->stage == FROM_NODE && (!t->container.n || c.origin != c.next.file))
		of->stage = t->container.n ? FROM_STORE : ONLY_STORE;
	of->want.to = of->stage == FROM_NODE || of->stage == OPENED ? of->want.from
	                                                            : MAX(c.to, of->want.from);
	return 0;
}

/* Reads the tasks that have started, and their cursors, as of one moment. 1: more may come. */
static int readings_update(struct merge *m, struct arena *a, struct tasks *tasks, struct err *e)
{
	struct log_search *s = &m->search;
	struct kept_log log = { 0 };
	struct log_segment kept;
	auto_view t = { 0 };
	struct reading *of;
	size_t n = 0;
	struct str id;
	int rc = log_segment_find((struct objects){ api_of(m->r), a }, s->account, 0, false, &kept,
	                          e);
	bool more;

	if (rc < 0 || api_view(m->r, &t, e) ||
	    (who(m->r)->user.n && api_reauthenticate(m->r, &t, e)) ||
	    service_tasks(a, &t, &m->service, tasks, e) ||
	    view_get(&t, a, key_make(a, KEY_KEPT_LOG, s->account), kept_log_fields, &log, e) < 0)
		return -1;
	kept = (struct log_segment){ log.bytes ? kept.start : log.end, .end = log.end };
	s->others.to = kept.end;
	s->others.from = MAX(s->others.from, kept.start);
	for (size_t at = 0; map_next(&s->tasks, &at, &id, (void **)&of);)
		of->want.to = of->stage == OPENED ? of->want.from : kept.end;
	more = !s->only.n && view_count(&t, service_key(a, s->account, s->service));
	for (const struct task *task = tasks->v; task < tasks->v + tasks->n; task++) {
		if (s->only.n && !str_eq(task->id, s->only))
			continue;
		more |= !task_has_ended(task);
		if (s->only.n)
			s->others.from = kept.end;
		if (task->started.ns && reading_update(m, &t, task, kept, e))
			return -1;
		if (task->started.ns)
			tasks->v[n++] = *task;
	}
	tasks->n = n;
	return more;
}

/* Each listed task has a tail of its own, which its node and the store share. Earlier tasks make up
 * for what these lack together. */
static void tails_divide(struct merge *m, const struct tasks *tasks)
{
	struct log_want *others = &m->search.others;

	for (const struct task *t = tasks->v; t < tasks->v + tasks->n; t++) {
		struct reading *of = map_get(&m->search.tasks, t->id);
		bool shared = of->stage == FROM_STORE && of->want.tail > 0;
		bool lacking = others->tail > 0 && others->from < others->to;
		int64_t fresh = shared || lacking ? fresh_count(m, t, of, of->tail) : 0;

		if (lacking)
			others->tail = MAX(0, others->tail - fresh - of->cursor.lines);
		if (shared)
			of->want.tail -= fresh;
		if (shared && of->want.tail)
			of->tail = -1;
	}
}

/* Reads what is new in the store, and opens the logs of new tasks. 0: more may come; 1: none. */
static int look(struct merge *m, struct err *e)
{
	struct log_part unknown = { .service = m->service.id, .node = STR("unknown") };
	auto_arena a = ARENA_INIT;
	char details[DETAILS_MAX];
	struct tasks tasks;
	int more;

	m->looks++;
	m->again = false;
	more = readings_update(m, &a, &tasks, e);
	if (more < 0)
		return -1;
	if (tasks.n)
		qsort(tasks.v, tasks.n, sizeof *tasks.v, oldest_first);
	tails_divide(m, &tasks);
	if (log_search_run(api_of(m->r), &m->search, e))
		return -1;
	unknown.task = unknown.node;
	if (m->search.unreadable.code)
		notice_add(m, details_of(details, &unknown, false), "some kept lines",
		           str_of(m->search.unreadable.msg));
	m->search.unreadable.code = 0;
	m->search.others.tail = m->call.tail = -1; /* of later tasks everything is new */
	for (size_t i = 0; i < tasks.n && m->count < FOLLOWED_MAX; i++) {
		struct reading *of = map_get(&m->search.tasks, tasks.v[i].id);

		if (of->stage != OPENED && feed_open(m, &tasks.v[i], of, e))
			return -1;
	}
	return !m->again && (!more || !m->call.follow);
}

static int merge_run(struct merge *m, struct err *e)
{
	int64_t next_ms = 0;
	int done = 0;

	m->search.account = m->service.account;
	m->search.service = m->service.id;
	m->search.since_ns = m->call.since_ns;
	m->search.others.tail = m->call.tail;
	m->search.emit = kept_line;
	while (done >= 0 && (!done || m->count)) {
		if (!done && (m->again || clock_mono_ms() >= next_ms)) {
			done = look(m, e);
			next_ms = clock_mono_ms() + LOOK_MS;
		} else if (pass(m, e)) {
			done = -1;
		}
	}
	while (m->count)
		feed_close(m, 0);
	map_release(&m->search.tasks);
	return done < 0 ? -1 : 0;
}

/* --- requests --- */

static int options_read(struct merge *m, struct view_txn *t, struct err *e)
{
	struct req *r = m->r;
	const struct service *s = &m->service;
	struct str since = req_query(r, "since");
	struct task_template template = { 0 };

	m->details = req_query_bool(r, "details");
	m->match = req_query(r, "match");
	m->call = (struct logs_call){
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
	if (m->match.n > MATCH_MAX)
		return err_set(e, EINVAL, "the text to search for has more than %d bytes",
		               MATCH_MAX);
	if (!m->call.stdout_ && !m->call.stderr_)
		return err_set(e, EINVAL, "Bad parameters: you must choose at least one stream");
	if (m->call.follow && !m->search.only.n && s->spec.replicas > FOLLOWED_MAX)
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
	bool failed;

	if (api_view(r, &t, e) || (of_task ? task_find(r, &t, ref, &m->service, &task, e)
	                                   : service_find(r, &t, ref, &m->service, e)))
		return -1;
	m->r = r;
	m->search.only = task.id;
	m->out = BUF_INIT(SIZE_MAX);
	if (options_read(m, &t, e))
		return -1;
	view_end(&t);
	failed = resource_authorize(r, "getservicelogs", STR("services"), m->service.id, e) ||
	         reply_begin(r, 200,
	                     m->raw || api_before(r, 42)
	                             ? "application/vnd.docker.raw-stream"
	                             : "application/vnd.docker.multiplexed-stream",
	                     e) ||
	         merge_run(m, e) || (m->out.n && flush(m, e));
	buf_release(&m->out);
	return failed ? -1 : reply_end(r, e);
}

int service_logs(struct req *r, struct err *e)
{
	return logs(r, false, e);
}

int task_logs(struct req *r, struct err *e)
{
	return logs(r, true, e);
}

struct str update_message_with_lines(struct req *r, const struct service *s)
{
	const struct str lead = STR("termination of task ");
	struct str message = s->status.message;
	ptrdiff_t at = str_find_str(message, lead);
	struct err ignored;
	struct merge *m;

	if (at < 0 || !resource_allows(r, "getservicelogs", "services", s->id))
		return message;
	m = arena_new(&r->arena, struct merge);
	m->r = r;
	m->service = *s;
	m->search.only = str_head(str_drop(message, (size_t)at + lead.n), SERVICE_ID_LENGTH);
	m->call = (struct logs_call){ .stdout_ = true, .stderr_ = true, .tail = QUOTE_LINES };
	m->quote_until_ms = clock_mono_ms() + QUOTE_MS;
	m->out = BUF_INIT(2 * QUOTE_LINES * QUOTE_BYTES);
	merge_run(m, &ignored);
	if (m->out.n)
		message = arena_printf(&r->arena, "%.*s; its last lines: %.*s", STR_ARG(message),
		                       STR_ARG(buf_as_str(&m->out)));
	buf_release(&m->out);
	return message;
}
