#include "object/bucket.h"

#include "base/log.h"
#include "codec/rec.h"
#include "ipc/msg.h"
#include "os/fd.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>

#define SEGMENT    (BUCKET_SEGMENT_BLOCKS * FRAME_MAX)
#define NAME_BYTES (BLOB_ID_DIGITS + 24)

/* A transfer that is under way outlasts a restart of the store. One that has not begun loses
 * nothing by failing, so its client hears of an outage soon, and within its own timeout. */
static const struct s3_patience under_way = { .busy_ms = S3_PATIENCE_MS,
	                                      .down_ms = S3_PATIENCE_MS };
static const struct s3_patience first_write = { .busy_ms = S3_PATIENCE_MS, .down_ms = 5000 };
static const struct s3_patience first_read = { .busy_ms = 30000, .down_ms = 5000 };
/* For the probe, which an operator waits for, and for deletions that are repeated anyway. */
static const struct s3_patience brief = { .busy_ms = 10000, .down_ms = 500 };

struct session {
	struct s3_client client;
	int socket;
	struct frame *frame;
	char id[BLOB_ID_DIGITS + 1], name[NAME_BYTES];
	bool sending; /* bytes of a file, between which no ERROR fits */
	bool partial; /* the bucket may have segments of a blob that was not acknowledged */
};

static struct str segment_name(struct session *s, int64_t index)
{
	snprintf(s->name, sizeof(s->name), "%s.%08lld", s->id, (long long)index);
	return str_of(s->name);
}

static int respond(struct session *s, struct err *e)
{
	frame_make(s->frame, FRAME_OK, STR(""), 0);
	return frame_write(s->socket, s->frame, e);
}

static int put(struct session *s, struct err *e)
{
	auto_buf segment = BUF_INIT(SEGMENT + FRAME_MAX);
	int64_t frames = 0, segments = 0;

	if (respond(s, e))
		return -1;
	for (bool last = false; !last;) {
		if (frame_read(s->socket, s->frame, frame_seed(str_of(s->id), frames++), 0, e))
			return -1;
		last = frame_type(s->frame) == FRAME_LABEL;
		buf_add(&segment, s->frame, FRAME_HEAD + frame_payload(s->frame).n);
		if (!last && segment.n < SEGMENT)
			continue;
		s->partial = true;
		s->client.patience = segments ? under_way : first_write;
		if (s3_client_put(&s->client, segment_name(s, segments++), buf_as_str(&segment), e))
			return -1;
		segment.n = 0;
	}
	s->partial = false;
	return respond(s, e);
}

/* The OK waits for the first bytes, so that an error before them can still be reported. It
 * has no payload, and leaves them in the frame. */
static int relay(struct session *s, struct s3_download *d, struct err *e)
{
	struct frame *f = s->frame;

	while (d->left) {
		ssize_t n;

		s->client.patience = s->sending ? under_way : first_read;
		n = s3_client_read(&s->client, d, f->payload, BLOB_BLOCK, e);
		if (n < 0 || (!s->sending && respond(s, e)))
			return -1;
		s->sending = true;
		if (fd_write_all(s->socket, f->payload, (size_t)n))
			return err_sys(e, "send a blob");
	}
	return 0;
}

/* A missing or short segment is a response like any other, and the session goes on. */
static int report_damage(struct session *s, struct err *e)
{
	auto_arena a = ARENA_INIT;

	if (s->sending || (e->code != ENOENT && e->code != EUCLEAN))
		return -1;
	frame_make(s->frame, FRAME_ERROR, ipc_err_encode(&a, e), 0);
	return frame_write(s->socket, s->frame, e);
}

static int get(struct session *s, int64_t at, int64_t left, struct err *e)
{
	if (at < 0 || left <= 0 || left > INT64_MAX - at)
		return err_set(e, EINVAL, "invalid range of a blob");
	while (left) {
		int64_t offset = at % SEGMENT,
			n = left < SEGMENT - offset ? left : SEGMENT - offset;
		struct s3_download d = { .name = segment_name(s, at / SEGMENT),
			                 .offset = offset,
			                 .left = n };

		if (relay(s, &d, e))
			return report_damage(s, e);
		at += n;
		left -= n;
	}
	s->sending = false;
	return 0;
}

/* The listing comes first, because some stores create a mistyped bucket on PUT. */
static int probe(struct session *s, struct err *e)
{
	struct str id = str_of(s->id), name = segment_name(s, 0);
	struct s3_download d = { .name = name, .offset = 1, .left = BLOB_ID_DIGITS - 1 };
	struct s3_client *c = &s->client;
	char got[BLOB_ID_DIGITS];

	c->verbose = true;
	if (s3_client_delete(c, id, e) || s3_client_put(c, name, id, e))
		return -1;
	s->partial = true;
	while (d.left)
		if (s3_client_read(c, &d, got + d.offset, (size_t)d.left, e) < 0)
			return -1;
	if (s3_client_delete(c, id, e))
		return -1;
	s->partial = false;
	if (memcmp(got + 1, id.p + 1, id.n - 1) != 0)
		return err_set(e, EPROTO,
		               "the bucket does not return the range that was asked for");
	frame_make(s->frame, FRAME_OK, str_of(c->versioned ? BUCKET_VERSIONED : ""), 0);
	return frame_write(s->socket, s->frame, e);
}

static int serve_request(struct session *s, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct blob_request q = { 0 };

	if (rec_decode(&a, frame_payload(s->frame), blob_request_fields, &q, e) ||
	    !str_is_hex(q.id, BLOB_ID_DIGITS))
		return err_set(e, EINVAL, "invalid id of a blob");
	memcpy(s->id, q.id.p, BLOB_ID_DIGITS);
	s->client.patience = brief;
	switch (frame_type(s->frame)) {
	case FRAME_PUT:
		return put(s, e);
	case FRAME_GET:
		return get(s, q.offset, q.length, e);
	case FRAME_DELETE:
		return s3_client_delete(&s->client, str_of(s->id), e) ?: respond(s, e);
	case FRAME_VERIFY:
		return probe(s, e);
	default:
		return err_set(e, ENOTSUP, "a bucket does not take this request");
	}
}

static void fail(struct session *s, struct arena *a, struct err *e)
{
	if (e->code != EPIPE && e->code != ECONNRESET)
		log_failed("a request to the bucket failed", e, L("blob", (const char *)s->id));
	e->code = EAGAIN; /* the client then drops the session, and the next has the current key */
	frame_make(s->frame, FRAME_ERROR, ipc_err_encode(a, e), 0);
	if (!s->sending)
		frame_write(s->socket, s->frame, e);
	shutdown(s->socket, SHUT_RDWR);
	s->client.watched = -1;
	s->client.patience = brief;
	if (s->partial && s3_client_delete(&s->client, str_of(s->id), e))
		log_failed("a broken upload may remain in the bucket", e,
		           L("blob", (const char *)s->id));
}

void bucket_serve(const struct bucket *b, const struct resolver_files *names, int socket)
{
	auto_arena a = ARENA_INIT;
	struct session s = { .socket = socket, .frame = arena_new(&a, struct frame) };
	struct strs addresses = { 0 };
	struct err e, ended;
	int rc = s3_client_init(&s.client, &a, b, &e)
	                 ?: resolve_confined(&a, names, s.client.http.host, &addresses, &e);

	s.client.watched = socket;
	s.client.http.address = strs_join(&a, &addresses, ' ');
	while (frame_read(socket, s.frame, 0, 0, &ended) == 0) {
		if (rc || serve_request(&s, &e)) {
			fail(&s, &a, &e);
			break;
		}
	}
	http_client_release(&s.client.http);
}
