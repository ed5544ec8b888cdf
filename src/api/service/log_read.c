/* Reading a task's log from the store and from its node, with each line once. See kept_logs.h. */
#include "api/service/kept_logs.h"

#include "api/auth/resource.h"
#include "api/object/blobs.h"
#include "base/budget.h"
#include "base/clock.h"
#include "base/find.h"
#include "base/scan.h"
#include "codec/inflate.h"
#include "model/messages.h"
#include "os/fd.h"

#include <errno.h>
#include <stdio.h>
#include <sys/param.h>
#include <time.h>
#include <unistd.h>

#define ASK_MS      10000
#define QUOTE_MS    2000
#define QUOTE_LINES 5
#define QUOTE_BYTES 200 /* of each */

int task_log_open(struct req *r, const struct task *t, struct logs_call call, int *fd,
                  struct log_span *span, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct ipc_call ask = { .op = OP_LOGS,
		                .in_fields = logs_call_fields,
		                .in = &call,
		                .out_fields = log_span_fields,
		                .out = span,
		                .out_fds = fd,
		                .out_fds_max = 1,
		                .timeout_ms = ASK_MS };

	*span = (struct log_span){ 0 };
	call.id = t->container;
	call.account = t->account;
	if (api_ask(r, &a, t->node, &ask, e))
		return -1;
	if ((uint64_t)span->bytes > LOG_SPAN_MAX || (uint64_t)span->offset > INT64_MAX / 2)
		return err_set(e, EBADMSG, "its node reports an impossible log");
	return 0;
}

struct str log_path_prefix(struct arena *a, const struct service *s, const struct task *t)
{
	struct str directory = arena_printf(a, LOG_ROOT "/%.*s.%.*s/", STR_ARG(s->account),
	                                    STR_ARG(s->spec.name), STR_ARG(s->id));
	char second[RFC3339_MAX];

	if (!t)
		return directory;
	strftime(second, sizeof second, "%Y%m%dT%H%M%S",
	         gmtime_r(&(time_t){ t->created.ns / NS_PER_SECOND }, &(struct tm){ 0 }));
	return arena_printf(a, "%s%s%03dZ.%lld.%.*s.", directory.p, second,
	                    (int)(t->created.ns / NS_PER_MS % 1000), (long long)t->slot,
	                    STR_ARG(t->id));
}

static bool number_cut(struct str *rest, char end, int64_t *out)
{
	struct str digits;

	return str_cut(*rest, end, &digits, rest) && str_to_i64(digits, out) && *out >= 0;
}

/* The name begins with CREATED.SLOT.TASK. */
static bool name_parse(struct str name, struct log_object *out)
{
	struct str created;

	return str_cut(name, '.', &created, &name) && number_cut(&name, '.', &out->task.slot) &&
	       str_cut(name, '.', &out->task.id, &name) &&
	       str_is_name(out->task.id, SERVICE_ID_LENGTH, SERVICE_ID_LENGTH);
}

/* The header is LINES FILE OFFSET NODE. FILE and OFFSET say where the node's log goes on. */
static bool header_parse(struct str header, struct log_object *out)
{
	if (!number_cut(&header, ' ', &out->lines) || out->lines > INT32_MAX)
		return false;
	if (!number_cut(&header, ' ', &out->next.file) ||
	    !number_cut(&header, ' ', &out->next.offset))
		return false;
	out->task.node = header;
	return str_is_name(header, 1, 64);
}

bool log_object_parse(const struct object *obj, struct log_object *out)
{
	*out = (struct log_object){ obj, .path = out->path };
	return !obj->directory && name_parse(obj->name, out) &&
	       header_parse(pairs_value(&obj->meta.headers, "m-log"), out);
}

/* Each entry is looked up just before its use, because the newest is replaced as it grows. */
int log_objects_walk(struct api *api, struct str prefix, log_object_fn *fn, void *ctx,
                     struct err *e)
{
	struct str directory = str_head(prefix, (size_t)str_rfind(prefix, '/') + 1);
	struct object_query q = { .marker = str_drop(prefix, directory.n), .limit = 1 };
	bool is_root = str_ends(prefix, STR("/reports/logs/"));

	for (char after[OBJECT_NAME_MAX + 2];; q.marker = str_of(after)) {
		auto_arena a = ARENA_INIT;
		struct object_page page;
		struct log_object l;

		if (object_list((struct objects){ .api = api, .a = &a }, directory, &q, &page, e))
			return e->code == ENOENT || e->code == ENOTDIR ? 0 : -1;
		if (!page.n)
			return 0;
		l.path = key_join(&a, directory, page.v->name);
		if (!str_starts(l.path, prefix))
			return 0;
		if (is_root) { /* The entry is a service's directory. */
			if (log_objects_walk(api, key_join(&a, l.path, STR("/")), fn, ctx, e))
				return -1;
		} else if (log_object_parse(page.v, &l) && fn(ctx, &l, e)) {
			return -1;
		}
		snprintf(after, sizeof after, "%.*s\x01", STR_ARG(page.v->name));
	}
}

struct pass {
	struct log_reader *reader;
	const struct task *task; /* NULL: those that the next two select */
	const struct tasks *except;
	struct str only;
	bool counting;
	int64_t skip; /* lines; the counting pass adds all that there are */
	struct log_span next;
};

static int failure_emit(struct log_reader *reader, const struct task *t, const struct err *why,
                        struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str text = arena_printf(&a, "this task's log cannot be read: %s\n", why->msg);

	return reader->emit(reader, t, (struct logs_line){ text, .is_stderr = true }, e);
}

static bool is_asked_for(const struct logs_call *call, const struct logs_line *l)
{
	return l->time_ns >= call->since_ns && (l->is_stderr ? call->stderr_ : call->stdout_);
}

/* Takes the whole lines out of `text`. */
static int lines_emit(struct pass *p, const struct task *t, struct buf *text, struct err *e)
{
	const struct logs_call *call = &p->reader->call;
	struct str rest = buf_as_str(text), json, after;
	struct logs_line l;

	for (; str_cut(rest, '\n', &json, &after); rest = after) {
		if (p->skip > 0) {
			p->skip--;
			continue;
		}
		if (!logs_parse((char *)json.p, json.n, &l) || !is_asked_for(call, &l))
			continue;
		if (p->reader->emit(p->reader, t, l, e))
			return -1;
	}
	if (rest.n >= LOGS_LINE_BYTES) /* No line is that long, so it is dropped. */
		rest.n = 0;
	buf_consume(text, text->n - rest.n);
	return 0;
}

static int object_emit(struct pass *p, const struct task *t, const struct object *obj,
                       struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct objects o = { .api = api_of(p->reader->r), .a = &a };
	auto_buf text = BUF_INIT(2 * LOGS_LINE_BYTES);
	struct err why;
	auto_reader *from = object_open(o, p->reader->service->account, obj, 0, obj->size, &why);
	struct inflate *z;
	ssize_t n;
	int rc = 0;

	if (!from)
		return failure_emit(p->reader, t, &why, e);
	z = inflate_new(INFLATE_GZIP, object_source(from),
	                &(struct inflate_limits){ .max_out = 16 * LOG_SPAN_MAX });
	do {
		budget_turn();
		n = inflate_read(z, buf_reserve(&text, LOGS_LINE_BYTES), LOGS_LINE_BYTES, &why);
		if (n > 0) {
			text.n += (size_t)n;
			rc = lines_emit(p, t, &text, e);
		}
	} while (n > 0 && rc == 0);
	inflate_free(z);
	if (n < 0)
		return failure_emit(p->reader, t, &why, e);
	return rc;
}

static int object_pass(void *ctx, const struct log_object *l, struct err *e)
{
	struct pass *p = ctx;

	p->next = l->next;
	if ((p->only.n && !str_eq(l->task.id, p->only)) ||
	    (p->except && FIND_BY(p->except, id, l->task.id)) ||
	    l->object->mtime.ns + NS_PER_MINUTE < p->reader->call.since_ns)
		return 0;
	if (p->counting) {
		p->skip += l->lines;
		return 0;
	}
	if (p->skip >= l->lines) {
		p->skip -= l->lines;
		return 0;
	}
	if (reply_client_gone(p->reader->r))
		return err_set(e, EPIPE, "the client has gone");
	return object_emit(p, p->task ?: &l->task, l->object, e);
}

static int kept_emit(struct pass *p, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str prefix = log_path_prefix(&a, p->reader->service, p->task);

	p->skip = 0;
	if (p->reader->call.tail >= 0) { /* A first pass counts, to skip all but the last lines. */
		p->counting = true;
		if (log_objects_walk(api_of(p->reader->r), prefix, object_pass, p, e))
			return -1;
		p->skip -= p->reader->call.tail;
	}
	p->counting = false;
	return log_objects_walk(api_of(p->reader->r), prefix, object_pass, p, e);
}

int task_log_read(struct log_reader *reader, const struct task *t, int *fd, struct err *e)
{
	const struct logs_line gap = { STR(LOG_GAP), .is_stderr = true };
	struct err why = { .code = t->container.n ? 0 : ENOENT };
	struct pass p = { reader, .task = t };
	struct logs_call call = reader->call;
	struct log_span span = { 0 };

	call.follow &= !task_has_ended(t);
	call.from.file = t->first_file;
	/* A node that has the first kept line has all of them, also those that have expired. */
	if (!why.code && !task_log_open(reader->r, t, call, fd, &span, &why) &&
	    (!span.gap || call.tail >= 0))
		return 0;
	fd_close(fd);
	if (kept_emit(&p, e))
		return -1;
	call.from = p.next;
	if (!why.code && !task_log_open(reader->r, t, call, fd, &span, &why))
		return span.gap ? reader->emit(reader, t, gap, e) : 0;
	if (why.code == ENOENT || t->log_complete) /* The node has nothing that the store lacks. */
		return 0;
	return failure_emit(reader, t, &why, e);
}

int former_logs_read(struct log_reader *reader, const struct tasks *listed, struct str only,
                     struct err *e)
{
	return kept_emit(&(struct pass){ reader, .except = listed, .only = only }, e);
}

static int quote_add(struct log_reader *reader, const struct task *t, struct logs_line l,
                     struct err *e)
{
	(void)t;
	buf_str(reader->to, l.text);
	return buf_ok(reader->to) ? 0 : err_set(e, E2BIG, "too many lines");
}

struct str update_message_quote(struct req *r, const struct service *s, struct str message)
{
	const struct str lead = STR(MSG_TASK_TERMINATED);
	auto_buf text = BUF_INIT(QUOTE_LINES * JSONLOG_LINE_MAX);
	struct logs_call call = {
		.stdout_ = true, .stderr_ = true, .tty = true, .tail = QUOTE_LINES
	};
	struct log_reader reader = { r, s, call, quote_add, &text };
	ptrdiff_t at = str_find_str(message, lead);
	struct str id = str_head(str_drop(message, (size_t)at + lead.n), SERVICE_ID_LENGTH);
	struct str rest, line;
	struct task t = { 0 };
	auto_fd fd = -1;
	char piece[4096];
	struct err e;

	if (at < 0 || !resource_allows(r, "getservicelogs", "services", s->id))
		return message;
	storage_get(OBJECTS_OF(r), task_key(&r->arena, s->account, s->id, id), task_fields, &t, &e);
	if (t.id.n)
		task_log_read(&reader, &t, &fd, &e);
	else
		former_logs_read(&reader, NULL, id, &e);
	for (ssize_t n = fd >= 0; n > 0 && buf_ok(&text) && fd_readable(fd, QUOTE_MS);)
		if ((n = read(fd, piece, sizeof piece)) > 0)
			buf_add(&text, piece, (size_t)n);
	for (size_t i = 0; i < text.n; i++) /* It is shown in a terminal. */
		if ((unsigned char)text.p[i] < ' ' && text.p[i] != '\n')
			text.p[i] = ' ';
	rest = buf_as_str(&text);
	for (int i = 0; i < QUOTE_LINES && rest.n && str_next(&rest, '\n', &line); i++)
		message = arena_printf(
			&r->arena, "%.*s%s%.*s", STR_ARG(message),
			i ? " | " : "; its last lines: ", STR_ARG(utf8_head(line, QUOTE_BYTES)));
	return message;
}
