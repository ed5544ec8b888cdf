/* The client's stream: it is dialled, kept alive, and handed over to another server. */
#include "volume/share/client.h"

#include "base/clock.h"
#include "base/rand.h"
#include "os/fd.h"

#include <errno.h>
#include <poll.h>

#define REDIAL_MS    250
#define MOVING_MS    50   /* between dials while the volume moves */
#define FAIL_FAST_MS 1000 /* after the home could not be reached */
#define OWN_UNIQUE   UINT64_MAX

/* The requests of a paused session stay pending. */
static void disconnect(struct client *c)
{
	fd_close(&c->socket);
	free(c->stream);
	c->stream = NULL;
	c->hints.dir_until_ms = c->hints.file_until_ms = 0;
	c->to_send = c->sent = c->received = 0;
	c->must_pause = false;
	if (!c->ticket)
		share_fail_pending(c);
}

static void send_more(struct client *c)
{
	ssize_t n = share_stream_write(c->stream, (char *)&c->request + c->sent, c->to_send);

	if (n < 0 && errno != EAGAIN)
		disconnect(c);
	if (n > 0) {
		c->sent += (size_t)n;
		c->to_send -= (size_t)n;
	}
}

void share_send_frame(struct client *c, size_t size)
{
	c->request.frame.size = (uint32_t)size;
	c->to_send = sizeof c->request.frame + size;
	c->sent = 0;
	c->sent_ms = clock_mono_ms();
	send_more(c);
}

/* At most one reply. False: the stream is broken. */
static bool receive(struct client *c)
{
	const struct fuse_out_header *h = &c->reply.header;

	for (;;) {
		size_t size = c->received < sizeof *h ? sizeof *h : h->len;
		ssize_t n;

		if (size < sizeof *h || size > sizeof c->reply)
			return false;
		if (c->received == size)
			break;
		n = share_stream_read(c->stream, (char *)&c->reply + c->received,
		                      size - c->received);
		if (n <= 0)
			return n < 0 && errno == EAGAIN;
		c->received += (size_t)n;
		c->heard_ms = clock_mono_ms();
	}
	c->received = 0;
	if (h->unique == OWN_UNIQUE)
		c->answered = true;
	else if (!h->unique && h->error == SHARE_PAUSE)
		c->must_pause = true;
	else
		share_on_reply(c);
	return true;
}

static void tend_stream(struct client *c, int events)
{
	bool whole = !(events & ~POLLOUT) || receive(c);

	while (whole && !c->answered && share_stream_pending(c->stream))
		whole = receive(c);
	if (!whole || c->revoked || clock_mono_ms() > c->heard_ms + SHARE_SILENCE_MS)
		disconnect(c);
	else if (c->to_send)
		send_more(c);
	else if (clock_mono_ms() >= c->sent_ms + SHARE_BEAT_MS)
		share_send_frame(c, 0);
}

/* --- the client's own requests --- */

static void send_own(struct client *c, uint32_t opcode, struct str body)
{
	size_t size = sizeof c->request.header + body.n;

	c->request.header = (struct fuse_in_header){ .len = (uint32_t)size,
		                                     .opcode = opcode,
		                                     .unique = OWN_UNIQUE };
	memcpy(c->request.body, body.p, body.n);
	memset(c->request.body + body.n, 0, 2); /* two empty paths */
	share_send_frame(c, size + 2);
}

static void await_stream(struct client *c)
{
	struct pollfd p = { c->socket, c->to_send ? POLLIN | POLLOUT : POLLIN, 0 };

	poll(&p, 1, share_stream_pending(c->stream) ? 0 : SHARE_BEAT_MS);
	tend_stream(c, p.revents);
}

/* False: the stream is broken. */
static bool flush(struct client *c)
{
	while (c->socket >= 0 && c->to_send)
		await_stream(c);
	return c->socket >= 0;
}

/* Returns the reply, or NULL if that has not `size` bytes or the stream is broken. */
static const void *ask(struct client *c, uint32_t opcode, struct str body, size_t size)
{
	const struct fuse_out_header *h = &c->reply.header;
	bool good;

	if (flush(c))
		send_own(c, opcode, body);
	while (c->socket >= 0 && !c->answered)
		await_stream(c);
	good = c->answered && !h->error && h->len == sizeof *h + size;
	c->answered = false;
	return good ? c->reply.body : NULL;
}

static const struct share_identity *resolve(void *c, struct str batch, size_t count)
{
	return ask(c, SHARE_RESOLVE, batch, count * sizeof(struct share_identity));
}

static bool adopt_home(struct client *c, struct share_identity root)
{
	if (!c->root)
		share_name_describe(&c->names, FUSE_ROOT_ID, root.ino, root.type);
	else if (c->root != root.node &&
	         share_aliases_rebuild(&c->aliases, &c->names, &c->opened, resolve, c))
		return false;
	c->root = root.node;
	if (flush(c))
		send_own(c, SHARE_PROCEED, STR(""));
	return flush(c);
}

/* --- sessions --- */

/* Nothing may follow the first heartbeat until the server has sent its own. */
static bool exchange_beats(struct client *c)
{
	const struct share_frame hello = { 0 };
	struct fuse_out_header beat;

	if (fd_nonblock(c->socket, true) || share_stream_write(c->stream, &hello, sizeof hello) < 0)
		return false;
	return fd_readable(c->socket, SHARE_SILENCE_MS) &&
	       share_stream_read(c->stream, &beat, sizeof beat) == sizeof beat;
}

static bool greet(struct client *c, bool *resumed)
{
	const struct share_welcome *w;

	c->heard_ms = clock_mono_ms();
	w = ask(c, SHARE_HELLO, SHARE_KEY(c->ticket), sizeof *w);
	*resumed = w && w->resumed;
	return w ? adopt_home(c, w->root) : flush(c);
}

static int dial_server(struct client *c, bool *resumed, struct err *e)
{
	struct share_keys keys;

	share_keys_generate(&keys);
	c->socket = c->dial(c->ctx, &keys, e);
	if (c->socket < 0)
		return -1;
	c->revoked = false;
	c->stream = share_stream_new(c->socket, &keys, SHARE_CLIENT);
	if (exchange_beats(c) && greet(c, resumed))
		return 0;
	disconnect(c);
	return err_set(e, EAGAIN, "the server did not start");
}

/* How long the client goes on dialling after this refusal. */
static int64_t patience_ms(const struct client *c, int code, bool planned)
{
	if (code == ESTALE || code == EHOSTDOWN || c->failed_ms)
		return 0;
	return planned ? SHARE_DOWNTIME_MS : SHARE_SILENCE_MS;
}

/* True: the paused session goes on. */
static bool dial_patiently(struct client *c)
{
	int64_t since = clock_mono_ms();
	bool resumed = false, planned = c->ticket;
	struct err e;

	while (dial_server(c, &resumed, &e)) {
		int64_t now = clock_mono_ms();

		planned |= e.code == EINPROGRESS;
		if (e.code == EBUSY)
			since = now;
		else if (now >= since + patience_ms(c, e.code, planned))
			return false;
		if (poll(&(struct pollfd){ .fd = c->fuse }, 1,
		         e.code == EBUSY ? MOVING_MS : REDIAL_MS) > 0)
			return false; /* unmounted */
	}
	return resumed;
}

static void begin_session(struct client *c)
{
	bool resumed = dial_patiently(c);

	c->ticket = 0;
	c->failed_ms = c->socket < 0 ? clock_mono_ms() : 0;
	if (resumed)
		return;
	share_fail_pending(c);
	c->request.frame.session++;
	if (c->lockers.n)
		disconnect(c);
}

/* A program cannot know that it lost a lock, and the lock may guard any other file. So there is no
 * new session until every file that had a lock is closed. */
bool share_connect(struct client *c)
{
	char *request = (char *)&c->request + sizeof c->request.frame, *kept;
	size_t size = c->request.header.len;

	if (c->lockers.n || (c->failed_ms && clock_mono_ms() < c->failed_ms + FAIL_FAST_MS))
		return false;
	kept = memcpy(share_alloc(size), request, size);
	begin_session(c);
	memcpy(request, kept, size);
	free(kept);
	return c->socket >= 0;
}

static void hand_over(struct client *c)
{
	uint64_t ticket = rand_u64() | 1;

	if (ask(c, SHARE_PAUSED, SHARE_KEY(ticket), 0))
		c->ticket = ticket;
	disconnect(c);
	if (c->ticket)
		begin_session(c);
}

void share_tend(struct client *c, int events)
{
	tend_stream(c, events);
	while (c->must_pause)
		hand_over(c);
}
