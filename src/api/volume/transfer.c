#include "api/volume/transfer.h"

#include "api/handler.h"
#include "base/budget.h"
#include "base/clock.h"
#include "base/fd.h"
#include "os/fd.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>

#define TICK_MS       1000
#define START_POLL_MS 10
#define STATUS_REST_S 30 /* from another node a status may come in pieces */
#define PASSES_MAX    5
#define SHORT_PASS_MS 200

struct transfer transfer_of(struct req *r, struct transfer_call call)
{
	return (struct transfer){ .r = r,
		                  .call = call,
		                  .stream = -1,
		                  .control = -1,
		                  .stall_ms = TRANSFER_STALL_MS,
		                  .ticked_ms = clock_mono_ms() };
}

void transfer_close_stream(struct transfer *t)
{
	if (t->stream >= 0)
		shutdown(t->stream, SHUT_RDWR); /* the sender may be blocked on its copy of it */
	fd_close(&t->stream);
}

void transfer_close(struct transfer *t)
{
	transfer_close_stream(t);
	fd_close(&t->control);
}

static int ask(struct transfer *t, struct str node, int op, int give, int *got, struct err *e)
{
	size_t count = 1;

	budget_rest();
	if (api_on(t->r, node, op, transfer_call_fields, &t->call, NULL, NULL, &give, give >= 0,
	           got, &count, NODE_TIMEOUT_MS, e))
		return -1;
	return count == 1 ? 0 : err_set(e, EIO, "the node answered without a stream");
}

int transfer_start_receiver(struct transfer *t, struct str node, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + NODE_TIMEOUT_MS;

	while (ask(t, node, OP_TRANSFER_RECEIVE, -1, &t->stream, e)) {
		if (e->code != EINPROGRESS || clock_mono_ms() > until_ms)
			return -1;
		clock_sleep_ms(20); /* the node is ending the receiver of an earlier attempt */
	}
	return 0;
}

int transfer_start_sender(struct transfer *t, int stream, struct err *e)
{
	if (ask(t, t->source, OP_TRANSFER_SEND, stream, &t->control, e))
		return -1;
	stream_set_timeout(t->control, STATUS_REST_S);
	return 0;
}

int transfer_tick(struct transfer *t, struct err *e)
{
	if (!t->tick || clock_mono_ms() - t->ticked_ms < TICK_MS)
		return 0;
	t->ticked_ms = clock_mono_ms();
	return t->tick(t, e);
}

int transfer_await(struct transfer *t, int fd, struct err *e)
{
	int64_t until = clock_mono_ms() + t->stall_ms;

	while (clock_mono_ms() < until) {
		if (transfer_tick(t, e))
			return -1;
		if (fd_readable(fd, TICK_MS))
			return 0;
	}
	return err_set(e, ETIMEDOUT, "the copy made no progress for %d s", t->stall_ms / 1000);
}

int transfer_was_killed(struct err *e)
{
	return err_set(e, ECONNRESET,
	               "the process that copies the files was killed, perhaps for lack of memory");
}

int transfer_send(struct transfer *t, struct str bytes, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + t->stall_ms;

	budget_rest();
	while (bytes.n) {
		ssize_t sent = send(t->stream, bytes.p, bytes.n, MSG_NOSIGNAL | MSG_DONTWAIT);

		if (sent < 0 && errno != EAGAIN)
			return 1;
		if (sent < 0 && clock_mono_ms() > until_ms)
			return err_set(e, ETIMEDOUT, "the node takes no more data");
		if (sent < 0)
			poll(&(struct pollfd){ .fd = t->stream, .events = POLLOUT }, 1, TICK_MS);
		else
			bytes = str_drop(bytes, (size_t)sent);
		if (transfer_tick(t, e))
			return -1;
	}
	return 0;
}

int transfer_send_frame(struct transfer *t, const struct copy_frame *f, struct err *e)
{
	auto_buf bytes = BUF_INIT(2 * COPY_FRAME_MAX);

	return copy_frame_encode(&bytes, f, e) ?: transfer_send(t, buf_as_str(&bytes), e);
}

int transfer_wait(struct transfer *t, struct err *e)
{
	struct copy_status *s = &t->status;

	do {
		if (transfer_await(t, t->control, e))
			return -1;
		if (recv(t->control, s, sizeof *s, MSG_WAITALL) != sizeof *s)
			return transfer_was_killed(e);
	} while (!s->finished);
	return s->err.code ? err_set(e, s->err.code, "%.*s", ERR_MSG_MAX - 1, s->err.msg) : 0;
}

int transfer_open(struct transfer *t, struct str target, struct err *e)
{
	if (transfer_start_receiver(t, target, e) || transfer_start_sender(t, t->stream, e))
		return -1;
	return transfer_wait(t, e);
}

int transfer_pass(struct transfer *t, enum copy_order order, struct err *e)
{
	send(t->control, &(char){ (char)order }, 1, MSG_NOSIGNAL); /* a failure shows below */
	return transfer_wait(t, e);
}

bool transfer_goes_on(struct convergence *c)
{
	int64_t took_ms = clock_mono_ms() - c->began_ms;
	bool gains = c->passes < 2 || took_ms <= c->took_ms / 4 * 3;

	c->began_ms += took_ms;
	c->took_ms = took_ms;
	return !c->passes++ || (c->passes <= PASSES_MAX && took_ms >= SHORT_PASS_MS && gains);
}

int transfer_converge(struct transfer *t, int64_t *sent, struct err *e)
{
	for (struct convergence c = { 0 }; transfer_goes_on(&c); *sent += t->status.progress.sent)
		if (transfer_pass(t, COPY_ORDER_PASS, e))
			return -1;
	return 0;
}

int transfer_install(struct transfer *t, struct str node, struct err *e)
{
	auto_fd synced = -1;
	char answer;

	if (ask(t, node, OP_TRANSFER_INSTALL, -1, &synced, e) || transfer_await(t, synced, e))
		return -1;
	if (fd_readable(synced, 0) && read(synced, &answer, 1) == 1 && answer == 'y')
		return 0;
	return err_set(e, EAGAIN, "the target did not confirm that the copy is on its disk");
}

int transfer_await_start(struct req *r, struct str id, const char *done, int64_t until_ms,
                         struct err *e)
{
	for (;; clock_sleep_ms(START_POLL_MS)) {
		struct container c = { 0 };

		arena_release(&r->arena);
		if (named_container(r, id, &c, e) || !c.held_gen || c.start_gen != c.held_gen ||
		    c.stopped_by_user || c.task.held)
			return 0;
		if (c.gen == c.start_gen && !c.error.n)
			return 0;
		if (c.gen == c.start_gen || clock_mono_ms() > until_ms)
			return err_set(e, EIO, "container %.*s %s, but did not start: %.*s",
			               STR_ARG(c.name), done,
			               STR_ARG(c.error.n ? c.error : STR("it is still waiting")));
	}
}

bool transfer_may_retry(const struct err *e)
{
	static const int lasting[] = { ENOSPC, EDQUOT,  EINVAL, ENOENT, EPERM,
		                       EBUSY,  ENOTSUP, E2BIG,  EFBIG,  ENAMETOOLONG };

	for (size_t i = 0; i < sizeof lasting / sizeof *lasting; i++)
		if (e->code == lasting[i])
			return false;
	return true;
}
