/* See bucket.h. */
#include "object/bucket.h"

#include "base/log.h"
#include "codec/rec.h"
#include "ipc/msg.h"
#include "object/frame.h"
#include "os/fd.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>

#define SEGMENT    (BUCKET_SEGMENT_BLOCKS * FRAME_MAX)
#define NAME_BYTES (BLOB_ID_DIGITS + 24)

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
		if (s3_client_put(&s->client, segment_name(s, segments++), buf_as_str(&segment), e))
			return -1;
		segment.n = 0;
	}
	s->partial = false;
	return respond(s, e);
}

static int relay(struct session *s, int64_t left, struct err *e)
{
	while (left) {
		ssize_t n = http_body_read(&s->client.http, s->frame->payload,
		                           left < BLOB_BLOCK ? (size_t)left : BLOB_BLOCK, e);

		if (n <= 0)
			return n ? -1 : err_set(e, EUCLEAN, "segment %s is too short", s->name);
		if (fd_write_all(s->socket, s->frame->payload, (size_t)n))
			return err_sys(e, "send a blob");
		left -= n;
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

		if (s3_client_get(&s->client, segment_name(s, at / SEGMENT), offset, n, e))
			return report_damage(s, e);
		if (!s->sending && respond(s, e))
			return -1;
		s->sending = true;
		if (relay(s, n, e))
			return -1;
		at += n;
		left -= n;
	}
	s->sending = false;
	return 0;
}

/* The listing comes first, because some stores create a mistyped bucket on PUT. */
static int probe(struct session *s, struct arena *a, struct err *e)
{
	struct str id = str_of(s->id), name = segment_name(s, 0), got;
	struct s3_client *c = &s->client;

	if (s3_client_delete(c, id, e) || s3_client_put(c, name, id, e))
		return -1;
	s->partial = true;
	if (s3_client_get(c, name, 1, (int64_t)id.n - 1, e) ||
	    http_body(&c->http, a, id.n, &got, e) || s3_client_delete(c, id, e))
		return -1;
	s->partial = false;
	if (!str_eq(got, str_drop(id, 1)))
		return err_set(e, EPROTO,
		               "the bucket does not return the range that was asked for");
	return respond(s, e);
}

static int serve_request(struct session *s, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct blob_request q = { 0 };

	if (rec_decode(&a, frame_payload(s->frame), blob_request_fields, &q, e) ||
	    !str_is_hex(q.id, BLOB_ID_DIGITS))
		return err_set(e, EINVAL, "invalid id of a blob");
	memcpy(s->id, q.id.p, BLOB_ID_DIGITS);
	switch (frame_type(s->frame)) {
	case FRAME_PUT:
		return put(s, e);
	case FRAME_GET:
		return get(s, q.offset, q.length, e);
	case FRAME_DELETE:
		return s3_client_delete(&s->client, str_of(s->id), e) ?: respond(s, e);
	case FRAME_VERIFY:
		return probe(s, &a, e);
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

	s.client.http.address = strs_join(&a, &addresses, ' ');
	while (frame_read(socket, s.frame, 0, 0, &ended) == 0) {
		if (rc || serve_request(&s, &e)) {
			fail(&s, &a, &e);
			break;
		}
	}
	http_client_release(&s.client.http);
}
