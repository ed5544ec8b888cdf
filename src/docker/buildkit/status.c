#include "docker/buildkit/status.h"

#include "base/cond.h"
#include "base/rand.h"
#include "base/scan.h"
#include "http/grpc.h"

#define LOG_MAX     (2 << 20) /* of one step, as in BuildKit */
#define BACKLOG_MAX (3 << 20) /* beyond it, only steps are queued for a slow client */
#define TEXT_BYTES  1000      /* cut between characters: clients reject what is not UTF-8 */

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
	LOCK_GUARD(&s->lock);
	s->ended = true;
	pthread_cond_broadcast(&s->changed);
}

bool status_take(struct build_status *s, struct buf *out)
{
	buf_release(out);
	LOCK_GUARD(&s->lock);
	if (!s->queue.n && !s->ended)
		cond_wait_ms(&s->changed, &s->lock, 200);
	*out = s->queue;
	s->queue = BUF_INIT(GRPC_MESSAGE_MAX);
	return out->n || !s->ended;
}

/* Concatenated protobuf messages are one message, so the queue needs no boundaries. */
static void add(struct build_status *s, uint32_t tag, const struct field *f, const void *item)
{
	auto_buf one = BUF_INIT(GRPC_MESSAGE_MAX);

	if (!s)
		return;
	proto_embed(&one, tag, f, item);
	LOCK_GUARD(&s->lock);
	if (buf_ok(&one) && s->queue.n + one.n < (tag == VERTEXES ? s->queue.max : BACKLOG_MAX))
		buf_str(&s->queue, buf_as_str(&one));
	pthread_cond_signal(&s->changed);
}

void vertex_begin(struct vertex *v, struct build_status *s, struct arena *a, struct str name)
{
	*v = (struct vertex){ .status = s,
		              .input = v->digest,
		              .name = utf8_head(name, TEXT_BYTES),
		              .started.ns = clock_wall_ns() };
	v->digest = arena_printf(a, "sha256:%.64s", rand_hex(a, 64).p);
	add(s, VERTEXES, vertex_fields, v);
}

int vertex_end(struct vertex *v, int rc, const struct err *e)
{
	v->completed.ns = clock_wall_ns();
	v->error = rc ? utf8_head(str_of(e->msg), TEXT_BYTES) : STR_NONE;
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
	struct note n = note_of(v, utf8_head(text, TEXT_BYTES));

	add(v->status, WARNINGS, warning_fields, &n);
}

void vertex_progress(struct vertex *v, struct str what, int64_t current, int64_t total, bool done)
{
	struct note n = note_of(v, utf8_head(what, TEXT_BYTES));

	n.current = current;
	n.total = total;
	n.completed.ns = done ? n.now.ns : 0;
	add(v->status, STATUSES, progress_fields, &n);
}
