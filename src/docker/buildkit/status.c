#include "docker/buildkit/status.h"

#include "base/cond.h"
#include "base/rand.h"
#include "http/grpc.h"

#define LOG_MAX     (2 << 20) /* of one step, as in BuildKit */
#define BACKLOG_MAX (3 << 20) /* beyond it, only steps are queued for a slow client */

enum { VERTEXES = 1, STATUSES, LOGS, WARNINGS }; /* the fields of StatusResponse */

static const struct field vertex_fields[] = {
	PROTO(1, vertex, digest),  PROTO(2, vertex, input),
	PROTO(3, vertex, name),    PROTO(4, vertex, cached),
	PROTO(5, vertex, started), PROTO(6, vertex, completed),
	PROTO(7, vertex, error),   FIELD_END,
};

struct note {
	struct str vertex, text;
	int64_t current, total, level;
	struct field_time now, started, completed;
};
static const struct field progress_fields[] = {
	PROTO(1, note, text),      PROTO(2, note, vertex),
	PROTO(4, note, current),   PROTO(5, note, total),
	PROTO(6, note, now),       PROTO(7, note, started),
	PROTO(8, note, completed), FIELD_END,
};
static const struct field log_fields[] = {
	PROTO(1, note, vertex), PROTO(2, note, now), PROTO(3, note, level),
	PROTO(4, note, text),   FIELD_END,
};
static const struct field warning_fields[] = {
	PROTO(1, note, vertex),
	PROTO(2, note, level),
	PROTO(3, note, text),
	FIELD_END,
};

void status_init(struct build_status *s)
{
	*s = (struct build_status){ .queue = BUF_INIT(GRPC_MESSAGE_MAX) };
	pthread_mutex_init(&s->lock, NULL);
	pthread_cond_init(&s->changed, NULL);
}

void status_release(struct build_status *s)
{
	buf_release(&s->queue);
	pthread_cond_destroy(&s->changed);
	pthread_mutex_destroy(&s->lock);
}

void status_end(struct build_status *s)
{
	pthread_mutex_lock(&s->lock);
	s->ended = true;
	pthread_cond_broadcast(&s->changed);
	pthread_mutex_unlock(&s->lock);
}

bool status_take(struct build_status *s, struct buf *out)
{
	bool more;

	buf_release(out);
	pthread_mutex_lock(&s->lock);
	if (!s->queue.n && !s->ended)
		cond_wait_ms(&s->changed, &s->lock, 200);
	*out = s->queue;
	s->queue = BUF_INIT(GRPC_MESSAGE_MAX);
	more = out->n || !s->ended;
	pthread_mutex_unlock(&s->lock);
	return more;
}

/* Concatenated protobuf messages are one message, so the queue needs no boundaries. */
static void add(struct build_status *s, uint32_t tag, const struct field *f, const void *item)
{
	auto_buf one = BUF_INIT(GRPC_MESSAGE_MAX);

	if (!s)
		return;
	proto_embed(&one, tag, f, item);
	pthread_mutex_lock(&s->lock);
	if (buf_ok(&one) && s->queue.n + one.n < (tag == VERTEXES ? s->queue.max : BACKLOG_MAX))
		buf_str(&s->queue, buf_as_str(&one));
	pthread_cond_signal(&s->changed);
	pthread_mutex_unlock(&s->lock);
}

/* Clients reject a message with a string that is not UTF-8. */
static struct str valid_head(struct str text)
{
	text = str_head(text, 1000);
	while (!str_is_utf8(text))
		text.n--;
	return text;
}

void vertex_begin(struct vertex *v, struct build_status *s, struct arena *a, struct str name)
{
	*v = (struct vertex){ .status = s,
		              .input = v->digest,
		              .name = valid_head(name),
		              .started.ns = clock_wall_ns() };
	v->digest = arena_printf(a, "sha256:%.64s", rand_hex(a, 64).p);
	add(s, VERTEXES, vertex_fields, v);
}

int vertex_end(struct vertex *v, int rc, const struct err *e)
{
	v->completed.ns = clock_wall_ns();
	v->error = rc ? valid_head(str_of(e->msg)) : STR_NONE;
	add(v->status, VERTEXES, vertex_fields, v);
	v->status = NULL;
	return rc ? -1 : 0;
}

static struct note note_of(const struct vertex *v, struct str text)
{
	return (struct note){ .vertex = v->digest,
		              .text = text,
		              .level = 1,
		              .now.ns = clock_wall_ns(),
		              .started = v->started };
}

void vertex_log(struct vertex *v, struct str text)
{
	struct note n = note_of(v, text);

	if (v->logged > LOG_MAX)
		return;
	v->logged += text.n;
	if (v->logged > LOG_MAX)
		n.text = STR("\n[output clipped, log limit 2MiB reached]\n");
	add(v->status, LOGS, log_fields, &n);
}

void vertex_warn(struct vertex *v, struct str text)
{
	struct note n = note_of(v, valid_head(text));

	add(v->status, WARNINGS, warning_fields, &n);
}

void vertex_progress(struct vertex *v, struct str what, int64_t current, int64_t total, bool done)
{
	struct note n = note_of(v, valid_head(what));

	n.current = current;
	n.total = total;
	n.completed.ns = done ? n.now.ns : 0;
	add(v->status, STATUSES, progress_fields, &n);
}
