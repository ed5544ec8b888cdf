/* The pool of sessions with holders. A new one to another node costs a TLS handshake. */
#include "api/object/blobs.h"

#include "api/auth/credentials.h"
#include "api/handler.h"
#include "base/budget.h"
#include "base/clock.h"
#include "base/cond.h"
#include "base/map.h"
#include "base/rand.h"
#include "codec/rec.h"
#include "object/bucket.h"

#include <errno.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

#define IDLE_MAX   64
#define IDLE_MS    5000
#define CONNECT_MS 10000
#define RESPONSE_S 20  /* then another holder is tried */
#define DISK_S     120 /* where no other can step in */
#define FAILING_MS 15000

_Static_assert(S3_PATIENCE_MS + S3_SILENCE_MS < DISK_S * 1000, "a bucket's retries end first");

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct map failing; /* holder -> until when, in ms */
static struct idle {
	char holder[40]; /* empty: a free slot */
	int fd;
	struct frame *frame;
	int64_t since_ms;
} pool[IDLE_MAX];

bool holder_is_failing(struct str holder)
{
	LOCK_GUARD(&lock);
	return (int64_t)map_count(&failing, holder) > clock_mono_ms();
}

static void set_failing(struct str holder, bool on)
{
	LOCK_GUARD(&lock);
	map_count_set(&failing, holder, on ? (size_t)(clock_mono_ms() + FAILING_MS) : 0);
}

bool blob_is_damaged(const struct err *e)
{
	return e->code == ENOENT || e->code == EUCLEAN;
}

static void idle_close(struct idle *slot)
{
	close(slot->fd);
	free(slot->frame);
	slot->holder[0] = 0;
}

void blob_sessions_expire(void)
{
	LOCK_GUARD(&lock);
	for (struct idle *slot = pool; slot < pool + IDLE_MAX; slot++)
		if (slot->holder[0] && clock_mono_ms() - slot->since_ms > IDLE_MS)
			idle_close(slot);
}

static bool pool_take(struct blob_session *s, struct str holder)
{
	LOCK_GUARD(&lock);
	for (struct idle *slot = pool; slot < pool + IDLE_MAX && !s->holder.n; slot++) {
		if (!slot->holder[0] || !str_is(holder, slot->holder))
			continue;
		if (poll(&(struct pollfd){ .fd = slot->fd, .events = POLLIN }, 1, 0)) {
			idle_close(slot); /* the other side has */
			continue;
		}
		*s = (struct blob_session){ .holder = holder,
			                    .fd = slot->fd,
			                    .frame = slot->frame };
		slot->holder[0] = 0;
	}
	return s->holder.n;
}

void blob_session_close(struct blob_session *s)
{
	struct idle ended = { .fd = s->fd, .frame = s->frame, .since_ms = clock_mono_ms() };
	struct idle *slot = pool;

	if (!s->holder.n)
		return;
	LOCK_GUARD(&lock);
	while (slot < pool + IDLE_MAX && slot->holder[0])
		slot++;
	if (s->busy || slot == pool + IDLE_MAX || s->holder.n >= sizeof(ended.holder)) {
		idle_close(&ended);
	} else {
		memcpy(ended.holder, s->holder.p, s->holder.n);
		*slot = ended;
	}
	*s = (struct blob_session){ 0 };
}

static int response_seconds(struct str holder)
{
	return holder_is_bucket(holder) ? DISK_S : RESPONSE_S;
}

/* `bucket` has the settings of one that is not in the state; otherwise it is zeroed. */
static int session_connect(struct api *api, struct blob_session *s, struct str holder,
                           struct bucket bucket, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct remote_call there = { .node = holder,
		                     .op = OP_BLOB_SESSION,
		                     .timeout_ms = CONNECT_MS };
	struct ipc_call call = {
		.op = OP_BLOB_SESSION,
		.out_fds = &s->fd,
		.out_fds_max = 1,
		.timeout_ms = CONNECT_MS,
	};
	const struct timeval patience = { .tv_sec = DISK_S };
	struct ipc_client *via = api->blob;

	if (holder_is_bucket(holder)) {
		struct str key = key_make(&a, KEY_BUCKET, holder);

		if (!bucket.url.n && storage_get((struct objects){ .api = api, .a = &a }, key,
		                                 bucket_fields, &bucket, e) < 0)
			return -1;
		if (credential_open(api, &a, key, bucket.sealed, &bucket.secret, e))
			return -1;
		via = api->peer;
		call.op = OP_BUCKET_SESSION;
		call.in_fields = bucket_fields;
		call.in = &bucket;
	} else if (!str_eq(holder, api->node_id)) {
		via = api->peer;
		call.op = OP_REMOTE;
		call.in_fields = remote_call_fields;
		call.in = &there;
	}
	if (ipc_call(via, &a, &call, e))
		return -1;
	if (!call.out_nfds)
		return err_set(e, EPROTO, "the holder opened no session");
	setsockopt(s->fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
	stream_set_timeout(s->fd, response_seconds(holder));
	s->holder = holder;
	s->frame = or_die(malloc(sizeof(*s->frame)));
	return 0;
}

/* The way to the holder failed, which says nothing about its files. */
static int bucket_unreachable(struct str holder, struct err *e)
{
	set_failing(holder, true);
	e->code = EAGAIN;
	return -1;
}

static int read_response(struct blob_session *s, int seconds, struct err *e)
{
	if (frame_wait(s->fd, seconds * 1000, e) || frame_read(s->fd, s->frame, 0, 0, e))
		return bucket_unreachable(s->holder, e);
	set_failing(s->holder, false);
	if (frame_type(s->frame) == FRAME_OK)
		return 0;
	ipc_err_decode(frame_payload(s->frame), e);
	return holder_is_bucket(s->holder) && e->code == EAGAIN ? bucket_unreachable(s->holder, e)
	                                                        : -1;
}

int blob_response(struct blob_session *s, struct err *e)
{
	return read_response(s, DISK_S, e);
}

int blob_request(struct api *api, struct blob_session *s, struct str holder, enum frame_type type,
                 const struct blob_request *q, struct err *e)
{
	auto_arena a = ARENA_INIT;
	int rc;

	budget_rest();
	blob_session_close(s);
	if (!pool_take(s, holder) && session_connect(api, s, holder, (struct bucket){ 0 }, e))
		return bucket_unreachable(holder, e);
	s->busy = true;
	frame_make(s->frame, type, rec_encode_arena(&a, blob_request_fields, q), 0);
	if (frame_write(s->fd, s->frame, e))
		return bucket_unreachable(holder, e);
	rc = read_response(
		s, type == FRAME_GET || type == FRAME_PUT ? response_seconds(holder) : DISK_S, e);
	s->busy = rc && e->code == EAGAIN;
	return rc;
}

int bucket_probe(struct objects o, struct bucket *b, struct err *e)
{
	struct blob_request q = { .id = rand_hex(o.a, BLOB_ID_DIGITS) };
	auto_session s = { .busy = true };

	budget_rest();
	if (session_connect(o.api, &s, STR(BUCKET_ID_PREFIX), *b, e))
		return -1;
	frame_make(s.frame, FRAME_VERIFY, rec_encode_arena(o.a, blob_request_fields, &q), 0);
	if (frame_write(s.fd, s.frame, e) || blob_response(&s, e))
		return -1;
	b->versioned = str_is(frame_payload(s.frame), BUCKET_VERSIONED);
	return 0;
}

int blob_decode(struct arena *a, const struct blob_session *s, const struct field *f, void *out,
                struct err *e)
{
	return rec_decode(a, arena_str(a, frame_payload(s->frame)), f, out, e);
}
