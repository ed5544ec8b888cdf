#include "http/grpc.h"

#include "base/budget.h"
#include "base/cond.h"
#include "base/list.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <errno.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#define STREAMS_MAX   512
#define HEADERS_MAX   (16 << 10) /* bytes received for one call */
#define SERVER_WINDOW 65535      /* requests are small */
#define CLIENT_WINDOW (2 << 20)  /* responses carry files */
#define SEND_AHEAD    (128 << 10)
#define PREFIX        5 /* of a message: compressed flag, length */

struct grpc {
	pthread_mutex_t lock; /* of all this, and of the calls */
	nghttp2_session *h2;
	grpc_accept_fn *accept;
	void *ctx;
	struct grpc_call *tunnel;
	int wake;
	bool woken, closed;
	struct list calls, arrived; /* arrived: calls that wait for `accept` */
};

/* Freed when its stream has closed and no thread owns it. */
struct grpc_call {
	struct grpc *g;
	struct list link;
	pthread_cond_t changed;
	int32_t id;
	int cancel_socket;
	struct arena arena;
	struct pairs headers, trailers; /* received; to send */
	size_t header_bytes;
	struct buf in, out;
	bool owned, closed, in_ended, out_ended, responding;
	/* The owner's, without the lock. */
	struct buf taken;
	size_t taken_at;
};

static struct grpc_call *call_new(struct grpc *g)
{
	struct grpc_call *c = or_die(calloc(1, sizeof(*c)));

	c->g = g;
	c->cancel_socket = -1;
	c->in = c->out = c->taken = BUF_INIT(2 * GRPC_MESSAGE_MAX);
	pthread_cond_init(&c->changed, NULL);
	list_add_tail(&g->calls, &c->link);
	return c;
}

static void call_free(struct grpc_call *c)
{
	list_remove(&c->link);
	pthread_cond_destroy(&c->changed);
	arena_release(&c->arena);
	buf_release(&c->in);
	buf_release(&c->out);
	free(c);
}

static void call_closed(struct grpc_call *c)
{
	c->closed = true;
	if (c->cancel_socket >= 0)
		shutdown(c->cancel_socket, SHUT_RDWR);
	if (c->owned)
		pthread_cond_broadcast(&c->changed);
	else
		call_free(c);
}

static nghttp2_nv *header_block(struct arena *a, const struct pairs *headers)
{
	nghttp2_nv *block = arena_new_n(a, nghttp2_nv, headers->n);

	for (size_t i = 0; i < headers->n; i++) {
		const struct pair *h = &headers->v[i];

		block[i] = (nghttp2_nv){ (uint8_t *)h->key.p, (uint8_t *)h->val.p, h->key.n,
			                 h->val.n, NGHTTP2_NV_FLAG_NONE };
	}
	return block;
}

/* --- nghttp2's callbacks, under the lock --- */

static int on_begin_headers(nghttp2_session *h2, const nghttp2_frame *frame, void *g)
{
	struct grpc_call *c;

	if (frame->hd.type != NGHTTP2_HEADERS || frame->headers.cat != NGHTTP2_HCAT_REQUEST)
		return 0;
	c = call_new(g);
	c->id = frame->hd.stream_id;
	return nghttp2_session_set_stream_user_data(h2, c->id, c);
}

static int on_header(nghttp2_session *h2, const nghttp2_frame *frame, const uint8_t *name,
                     size_t name_n, const uint8_t *value, size_t value_n, uint8_t flags, void *g)
{
	struct grpc_call *c = nghttp2_session_get_stream_user_data(h2, frame->hd.stream_id);

	(void)flags, (void)g;
	/* A request's headers stay as they are once its thread reads them. Binary ones are large.
	 */
	if (!c || (c->g->accept && c->owned) || str_ends(str_make(name, name_n), STR("-bin")))
		return 0;
	c->header_bytes += name_n + value_n + sizeof(struct pair);
	if (c->header_bytes > HEADERS_MAX)
		return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
	pairs_add(&c->arena, &c->headers, arena_str(&c->arena, str_make(name, name_n)),
	          arena_str(&c->arena, str_make(value, value_n)));
	return 0;
}

static int on_data(nghttp2_session *h2, uint8_t flags, int32_t id, const uint8_t *p, size_t n,
                   void *g)
{
	struct grpc_call *c = nghttp2_session_get_stream_user_data(h2, id);

	(void)flags, (void)g;
	if (c && !(c->g->accept && c->out_ended))
		buf_add(&c->in, p, n);
	/* Only streams push back, so a slow call does not hold up the others. */
	return nghttp2_session_consume_connection(h2, n);
}

static int on_frame(nghttp2_session *h2, const nghttp2_frame *frame, void *g)
{
	struct grpc_call *c = nghttp2_session_get_stream_user_data(h2, frame->hd.stream_id);

	(void)g;
	if (!c || (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA))
		return 0;
	c->in_ended |= frame->hd.flags & NGHTTP2_FLAG_END_STREAM;
	if (frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
		list_remove(&c->link);
		list_add_tail(&c->g->arrived, &c->link);
	}
	return 0;
}

static int on_close(nghttp2_session *h2, int32_t id, uint32_t code, void *g)
{
	struct grpc_call *c = nghttp2_session_get_stream_user_data(h2, id);

	(void)code, (void)g;
	if (c)
		call_closed(c);
	return 0;
}

static nghttp2_ssize provide(nghttp2_session *h2, int32_t id, uint8_t *to, size_t room,
                             uint32_t *flags, nghttp2_data_source *source, void *g)
{
	struct grpc_call *c = source->ptr;
	size_t n = c->out.n < room ? c->out.n : room;

	(void)g;
	if (n) {
		memcpy(to, c->out.p, n);
		buf_consume(&c->out, n);
		pthread_cond_broadcast(&c->changed);
	}
	if (c->out.n || !c->out_ended)
		return n ? (nghttp2_ssize)n : NGHTTP2_ERR_DEFERRED;
	*flags |= NGHTTP2_DATA_FLAG_EOF;
	if (c->trailers.n) {
		*flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
		nghttp2_submit_trailer(h2, id, header_block(&c->arena, &c->trailers),
		                       c->trailers.n);
	}
	return (nghttp2_ssize)n;
}

/* --- the connection --- */

static void h2_open(struct grpc *g)
{
	const nghttp2_settings_entry settings[] = {
		{ NGHTTP2_SETTINGS_ENABLE_PUSH, 0 },
		{ NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, STREAMS_MAX },
		{ NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, g->accept ? SERVER_WINDOW : CLIENT_WINDOW },
	};
	nghttp2_session_callbacks *on;
	nghttp2_option *options;

	if (nghttp2_session_callbacks_new(&on) || nghttp2_option_new(&options))
		die_of_memory();
	nghttp2_session_callbacks_set_on_begin_headers_callback(on, on_begin_headers);
	nghttp2_session_callbacks_set_on_header_callback(on, on_header);
	nghttp2_session_callbacks_set_on_data_chunk_recv_callback(on, on_data);
	nghttp2_session_callbacks_set_on_frame_recv_callback(on, on_frame);
	nghttp2_session_callbacks_set_on_stream_close_callback(on, on_close);
	nghttp2_option_set_no_auto_window_update(options, 1);
	nghttp2_option_set_no_closed_streams(options, 1);
	nghttp2_option_set_no_http_messaging(options, 1); /* BuildKit sends any :authority */
	nghttp2_option_set_max_send_header_block_length(options, 2 << 20);
	if (g->accept ? nghttp2_session_server_new2(&g->h2, on, g, options)
	              : nghttp2_session_client_new2(&g->h2, on, g, options))
		die_of_memory();
	nghttp2_session_callbacks_del(on);
	nghttp2_option_del(options);
	nghttp2_submit_settings(g->h2, 0, settings, sizeof(settings) / sizeof(*settings));
	nghttp2_session_set_local_window_size(g->h2, 0, 0, 4 * CLIENT_WINDOW);
}

struct grpc *grpc_new(grpc_accept_fn *accept, void *ctx, struct err *e)
{
	int wake = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	struct grpc *g;

	if (wake < 0)
		return err_sys_null(e, "eventfd");
	g = or_die(calloc(1, sizeof(*g)));
	*g = (struct grpc){ .accept = accept, .ctx = ctx, .wake = wake };
	pthread_mutex_init(&g->lock, NULL);
	list_init(&g->calls);
	list_init(&g->arrived);
	h2_open(g);
	return g;
}

void grpc_free(struct grpc *g)
{
	nghttp2_session_del(g->h2);
	pthread_mutex_destroy(&g->lock);
	close(g->wake);
	free(g);
}

static void unlock_and_wake(struct grpc *g)
{
	if (!g->woken)
		eventfd_write(g->wake, 1);
	g->woken = true;
	pthread_mutex_unlock(&g->lock);
}

static bool feed(struct grpc *g, struct str bytes)
{
	struct list *pos, *next;
	bool ok;

	pthread_mutex_lock(&g->lock);
	ok = nghttp2_session_mem_recv2(g->h2, (const uint8_t *)bytes.p, bytes.n) >= 0;
	list_each(pos, next, &g->calls)
	{
		struct grpc_call *c = list_entry(pos, struct grpc_call, link);

		if (c->in.n || c->in_ended)
			pthread_cond_broadcast(&c->changed);
	}
	while (!list_empty(&g->arrived)) {
		struct grpc_call *c = list_entry(g->arrived.next, struct grpc_call, link);

		list_remove(&c->link);
		list_add_tail(&g->calls, &c->link);
		c->owned = true;
		pthread_mutex_unlock(&g->lock);
		g->accept(g->ctx, c);
		pthread_mutex_lock(&g->lock);
	}
	pthread_mutex_unlock(&g->lock);
	return ok;
}

/* Adds frames to `out`. False when the session is over. */
static bool collect(struct grpc *g, struct buf *out)
{
	nghttp2_ssize n = 0;
	const uint8_t *p;
	eventfd_t count;

	LOCK_GUARD(&g->lock);
	if (g->woken)
		eventfd_read(g->wake, &count);
	g->woken = false;
	while (!g->closed && out->n < SEND_AHEAD && (n = nghttp2_session_mem_send2(g->h2, &p)) > 0)
		buf_add(out, p, (size_t)n);
	return !g->closed && n >= 0 && (out->n || nghttp2_session_want_read(g->h2));
}

static bool transmit(struct grpc *g, struct conn *conn, struct buf *out)
{
	struct err e = { 0 };

	while (collect(g, out)) {
		ssize_t n;

		if (!out->n)
			return conn->ops->flush(conn, &e) == 0 || e.code == EAGAIN;
		n = conn->ops->write(conn, out->p, out->n, &e);
		if (n < 0)
			return e.code == EAGAIN;
		buf_consume(out, (size_t)n);
	}
	return false;
}

static bool receive(struct grpc *g, struct conn *conn, bool more_to_write)
{
	struct pollfd p[] = { { .fd = conn->fd, .events = POLLIN },
		              { .fd = g->wake, .events = POLLIN } };
	struct err e = { 0 };
	char bytes[16 << 10];
	ssize_t n;

	if (more_to_write || conn->ops->wants_write(conn))
		p[0].events |= POLLOUT;
	if (!conn->ops->pending(conn) && (poll(p, 2, -1) <= 0 || !(p[0].revents & ~POLLOUT)))
		return true;
	n = conn->ops->read(conn, bytes, sizeof(bytes), &e);
	budget_rest();
	return n > 0 ? feed(g, str_make(bytes, (size_t)n)) : n < 0 && e.code == EAGAIN;
}

static void close_calls(struct grpc *g)
{
	struct list *pos, *next;

	pthread_mutex_lock(&g->lock);
	g->closed = true;
	list_each(pos, next, &g->calls) call_closed(list_entry(pos, struct grpc_call, link));
	unlock_and_wake(g);
}

void grpc_run(struct grpc *g, struct conn *conn, struct str ahead)
{
	auto_buf out = BUF_INIT(GRPC_MESSAGE_MAX);

	conn_nonblock(conn, true);
	for (bool alive = !ahead.n || feed(g, ahead); alive;)
		alive = transmit(g, conn, &out) && receive(g, conn, out.n);
	close_calls(g);
}

static void *tunnel_transmit(void *arg)
{
	auto_buf out = BUF_INIT(GRPC_MESSAGE_MAX);
	struct grpc *g = arg;

	for (; collect(g, &out); out.n = 0)
		if (!out.n)
			poll(&(struct pollfd){ .fd = g->wake, .events = POLLIN }, 1, -1);
		else if (grpc_send(g->tunnel, proto_string_fields, &(struct str){ out.p, out.n },
		                   NULL))
			break;
	return NULL;
}

static bool tunnel_receive(struct grpc *g)
{
	struct str message, bytes = STR("");
	struct err e;
	int rc = grpc_recv(g->tunnel, &message, GRPC_WAIT_MS, &e);

	if (rc <= 0)
		return rc < 0 && e.code == ETIMEDOUT;
	if (proto_decode(NULL, message, proto_string_fields, &bytes, &e) || !feed(g, bytes))
		return false;
	pthread_mutex_lock(&g->lock);
	unlock_and_wake(g); /* for acknowledgements, and data that waited for a window */
	return true;
}

void grpc_run_tunnel(struct grpc *g, struct grpc_call *tunnel)
{
	pthread_t thread;
	bool started;

	g->tunnel = tunnel;
	pthread_mutex_lock(&tunnel->g->lock);
	if (!tunnel->closed)
		nghttp2_session_set_local_window_size(tunnel->g->h2, 0, tunnel->id, CLIENT_WINDOW);
	unlock_and_wake(tunnel->g);
	started = pthread_create(&thread, NULL, tunnel_transmit, g) == 0;
	while (started && tunnel_receive(g))
		;
	close_calls(g);
	if (started)
		pthread_join(thread, NULL);
}

/* --- calls --- */

struct grpc_call *grpc_begin(struct grpc *g, const char *method, const struct pairs *metadata)
{
	struct pair fixed[] = {
		{ STR(":method"), STR("POST") },
		{ STR(":scheme"), STR("http") },
		{ STR(":path"), str_of(method) },
		{ STR(":authority"), STR("localhost") },
		{ STR("content-type"), STR("application/grpc") },
		{ STR("te"), STR("trailers") },
	};
	struct pairs all = { fixed, sizeof(fixed) / sizeof(*fixed) };
	nghttp2_data_provider2 body = { .read_callback = provide };
	auto_arena a = ARENA_INIT;
	struct grpc_call *c;

	for (size_t i = 0; metadata && i < metadata->n; i++)
		pairs_add(&a, &all, metadata->v[i].key, metadata->v[i].val);
	pthread_mutex_lock(&g->lock);
	body.source.ptr = c = call_new(g);
	c->owned = true;
	if (!g->closed)
		c->id = nghttp2_submit_request2(g->h2, NULL, header_block(&a, &all), all.n, &body,
		                                c);
	c->closed = c->id <= 0;
	unlock_and_wake(g);
	return c;
}

struct str grpc_header(const struct grpc_call *c, const char *name)
{
	return pairs_value(&c->headers, name);
}

/* Under the lock: tells nghttp2 that there is something to send. */
static void resume(struct grpc_call *c)
{
	struct pair head[] = { { STR(":status"), STR("200") },
		               { STR("content-type"), STR("application/grpc") } };
	const nghttp2_data_provider2 body = { .source.ptr = c, .read_callback = provide };

	if (c->closed)
		return;
	if (c->g->accept && !c->responding)
		nghttp2_submit_response2(c->g->h2, c->id,
		                         header_block(&c->arena, &(struct pairs){ head, 2 }), 2,
		                         &body);
	c->responding = true;
	nghttp2_session_resume_data(c->g->h2, c->id);
}

void grpc_close_send(struct grpc_call *c)
{
	pthread_mutex_lock(&c->g->lock);
	c->out_ended = true;
	resume(c);
	unlock_and_wake(c->g);
}

static void disown_and_unlock(struct grpc_call *c)
{
	struct grpc *g = c->g;

	buf_release(&c->taken);
	buf_release(&c->in);
	c->owned = false;
	c->cancel_socket = -1;
	if (c->closed)
		call_free(c);
	unlock_and_wake(g);
}

void grpc_release(struct grpc_call **call)
{
	struct grpc_call *c = *call;

	if (!c)
		return;
	*call = NULL;
	pthread_mutex_lock(&c->g->lock);
	if (!c->closed)
		nghttp2_submit_rst_stream(c->g->h2, 0, c->id, NGHTTP2_CANCEL);
	disown_and_unlock(c);
}

struct str grpc_escape(struct arena *a, struct str text)
{
	auto_buf b = BUF_INIT(3 * text.n + 8);

	for (size_t i = 0; i < text.n; i++)
		if (isalnum((unsigned char)text.p[i]) || str_find(STR("-._/"), text.p[i]) >= 0)
			buf_char(&b, text.p[i]);
		else
			buf_printf(&b, "%%%02X", (unsigned char)text.p[i]);
	return arena_str(a, buf_as_str(&b));
}

void grpc_finish(struct grpc_call *c, const struct err *failed)
{
	const char *status = !failed ? "0" : failed->code == ENOSYS ? "12" : "2";

	pthread_mutex_lock(&c->g->lock);
	pairs_add(&c->arena, &c->trailers, STR("grpc-status"), str_of(status));
	if (failed)
		pairs_add(&c->arena, &c->trailers, STR("grpc-message"),
		          grpc_escape(&c->arena, str_of(failed->msg)));
	c->out_ended = true;
	resume(c);
	disown_and_unlock(c);
}

bool grpc_is_cancelled(struct grpc_call *c)
{
	LOCK_GUARD(&c->g->lock);
	return c->closed;
}

void grpc_shutdown_on_cancel(struct grpc_call *c, int socket)
{
	LOCK_GUARD(&c->g->lock);
	c->cancel_socket = socket;
	if (c->closed)
		call_closed(c);
}

static int gone(struct err *e)
{
	return err_set(e, EPIPE, "the client has gone");
}

/* Under the lock, when nothing more will come: 0 if that is the proper end. */
static int outcome(const struct grpc_call *c, struct err *e)
{
	struct str status = grpc_header(c, "grpc-status");

	if (!c->in_ended)
		return gone(e);
	if (c->g->accept || str_is(status, "0"))
		return 0;
	return err_set(e,
	               str_is(status, "5")    ? ENOENT
	               : str_is(status, "12") ? ENOSYS
	                                      : EIO,
	               "%s", grpc_header(c, "grpc-message").p);
}

int grpc_send_bytes(struct grpc_call *c, struct str message, struct err *e)
{
	int rc = 0;

	if (message.n > GRPC_MESSAGE_MAX)
		return err_set(e, EMSGSIZE, "a message is larger than %d bytes", GRPC_MESSAGE_MAX);
	budget_rest();
	pthread_mutex_lock(&c->g->lock);
	while (!c->closed && c->out.n >= SEND_AHEAD)
		pthread_cond_wait(&c->changed, &c->g->lock);
	if (c->closed) {
		rc = outcome(c, e) ? -1 : gone(e);
	} else {
		buf_char(&c->out, 0);
		buf_be32(&c->out, (uint32_t)message.n);
		buf_str(&c->out, message);
		resume(c);
	}
	unlock_and_wake(c->g);
	return rc;
}

int grpc_send(struct grpc_call *c, const struct field *f, const void *in, struct err *e)
{
	auto_buf b = BUF_INIT(SIZE_MAX / 4);

	proto_encode(&b, f, in);
	return grpc_send_bytes(c, buf_as_str(&b), e);
}

/* Takes what has arrived, and lets the peer send as much again. 1, 0 at the end, or -1. */
static int take(struct grpc_call *c, int timeout_ms, struct err *e)
{
	int rc = 1;

	if (c->taken_at)
		buf_consume(&c->taken, c->taken_at);
	c->taken_at = 0;
	budget_rest();
	pthread_mutex_lock(&c->g->lock);
	while (!c->in.n && !c->in_ended && !c->closed &&
	       cond_wait_ms(&c->changed, &c->g->lock, timeout_ms))
		;
	if (c->in.n) {
		buf_str(&c->taken, buf_as_str(&c->in));
		if (!c->closed)
			nghttp2_session_consume_stream(c->g->h2, c->id, c->in.n);
		c->in.n = 0;
	} else if (c->in_ended || c->closed) {
		rc = outcome(c, e);
	} else {
		rc = err_set(e, ETIMEDOUT, "the client sent nothing for %d s", timeout_ms / 1000);
	}
	if (!c->closed && nghttp2_session_want_write(c->g->h2))
		unlock_and_wake(c->g);
	else
		pthread_mutex_unlock(&c->g->lock);
	return rc > 0 && budget_check(e) ? -1 : rc;
}

int grpc_recv(struct grpc_call *c, struct str *message, int timeout_ms, struct err *e)
{
	for (;;) {
		struct str have = str_drop(buf_as_str(&c->taken), c->taken_at);
		uint32_t n;
		int rc;

		if (have.n >= PREFIX) {
			memcpy(&n, have.p + 1, sizeof(n));
			n = ntohl(n);
			if (have.p[0] || n > GRPC_MESSAGE_MAX)
				return err_set(e, EMSGSIZE,
				               "a message is compressed or larger than %d bytes",
				               GRPC_MESSAGE_MAX);
			if (have.n - PREFIX >= n) {
				*message = str_make(have.p + PREFIX, n);
				c->taken_at += PREFIX + n;
				return 1;
			}
		}
		rc = take(c, timeout_ms, e);
		if (rc <= 0)
			return rc == 0 && have.n ? err_set(e, EBADMSG, "truncated message") : rc;
	}
}

int grpc_recv_one(struct grpc_call *c, struct arena *a, const struct field *f, void *out,
                  struct err *e)
{
	struct str message;
	int rc = grpc_recv(c, &message, GRPC_WAIT_MS, e);

	if (rc <= 0)
		return rc ? -1 : err_set(e, EBADMSG, "a call ended without its message");
	return proto_decode(a, arena_str(a, message), f, out, e);
}
