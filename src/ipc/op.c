/* Channels with tables of operations; see op.h. A channel may be told to go (ipc_chan_free) or find out that it broke while
 * its own handlers run: it is marked then, and freed when the last of them has returned. */
#include "ipc/op.h"

#include "base/clock.h"
#include "base/fd.h"
#include "base/list.h"
#include "base/log.h"
#include "base/map.h"
#include "base/share.h"
#include "codec/rec.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>

#define QUEUE_BYTES_MAX (8 << 20)
#define READ_AT_ONCE    32                            /* messages of one channel before the others get their turn */

struct ipc_chan {
	struct loop       *loop;
	struct loop_watch  watch;
	struct loop_timer  soon;                      /* it broke: closed when no handler runs */
	unsigned           role;
	const struct ipc_op *ops;
	struct ipc_chan_fns  fns;
	void              *ctx;
	uint64_t           next_id;
	struct list        tokens, asked;             /* deferred answers; our own requests under way */
	struct list        out;                       /* struct held: not sent yet */
	size_t             out_bytes;
	ipc_whose_fn      *whose;                     /* NULL: first come, first served */
	struct map         turns;                     /* owner -> struct turn */
	int                depth;                     /* handlers of this channel on the stack */
	bool               broken, closed;            /* broken: to be closed soon, `why` says why */
	struct err         why;
};

struct ipc_token {
	struct list      link;
	struct ipc_chan *chan;                        /* NULL: nobody waits any more */
	uint16_t         op;
	uint64_t         id;
};

struct asked {
	struct list       link;
	struct ipc_chan  *chan;
	uint64_t          id;
	ipc_done_fn      *done;
	void             *ctx;
	struct loop_timer timer;
	int               unsent;                     /* why it was never sent; 0: it was */
};

struct held {
	struct list    link;
	struct ipc_msg msg;
};

struct turn {
	struct ipc_chan  *chan;
	struct loop_timer timer;                      /* set while some wait */
	struct list       waiting;                    /* struct held */
	size_t            n, bytes;                   /* of those */
	struct share      share;
};

static void *alloc_or_die(size_t n)
{
	void *p = calloc(1, n);

	if (!p)
		abort();
	return p;
}

static size_t held_bytes(const struct ipc_msg *m)
{
	return sizeof(struct held) + m->body.n;
}

/* A copy, with the same numbers of descriptors. */
static struct held *held_new(const struct ipc_msg *m)
{
	struct held *h = alloc_or_die(held_bytes(m)); /* with the body behind it: most are a few bytes */

	h->msg = *m;
	bytes_copy((char *)(h + 1), m->body.p, m->body.n);
	h->msg.body = str_make((char *)(h + 1), m->body.n);
	list_init(&h->link);
	return h;
}

static void held_free(struct held *h)
{
	list_remove(&h->link);
	ipc_msg_close(&h->msg);
	free(h);
}

/* ---- closing ---- */

static void asked_end(struct asked *q, struct arena *a, struct ipc_msg *m, const struct err *e)
{
	ipc_done_fn *done = q->done;
	void *ctx = q->ctx;

	loop_cancel(q->chan->loop, &q->timer);
	list_remove(&q->link);
	free(q);
	done(ctx, a, m, e);
}

static void fail_asked(struct ipc_chan *c)
{
	struct err e;

	while (!list_empty(&c->asked)) {              /* what was sent may have been done */
		err_set(&e, EAGAIN, "the %s role ended before it answered; it is not known whether this was done", role_name(c->role));
		asked_end(list_entry(c->asked.next, struct asked, link), NULL, NULL, &e);
	}
}

static void chan_close(struct ipc_chan *c)
{
	struct list *pos, *tmp;

	if (c->closed)
		return;
	c->closed = true;
	loop_remove(c->loop, &c->watch);
	loop_cancel(c->loop, &c->soon);
	close(c->watch.fd);
	list_each(pos, tmp, &c->tokens) {
		list_entry(pos, struct ipc_token, link)->chan = NULL;
		list_remove(pos);
	}
	list_each(pos, tmp, &c->out)
		held_free(list_entry(pos, struct held, link));
	c->depth++;
	fail_asked(c);
	if (c->broken && c->fns.on_close)
		c->fns.on_close(c, c->ctx, &c->why);
	c->depth--;
}

static void turns_free(struct ipc_chan *c)
{
	struct list *pos, *tmp;
	struct str owner;
	void *val;

	for (size_t at = 0; map_next(&c->turns, &at, &owner, &val);) {
		struct turn *t = val;

		loop_cancel(c->loop, &t->timer);
		list_each(pos, tmp, &t->waiting)
			held_free(list_entry(pos, struct held, link));
		free(t);
	}
	map_release(&c->turns);
}

static void chan_settle(struct ipc_chan *c)
{
	if (c->depth)
		return;
	if (c->broken)
		chan_close(c);
	if (!c->closed)
		return;
	turns_free(c);
	free(c);
}

void ipc_chan_free(struct ipc_chan *c)
{
	if (!c || c->closed)
		return;
	c->broken = false;
	chan_close(c);
	chan_settle(c);
}

/* The caller may be anybody's handler: the end comes from the loop. */
static void chan_break(struct ipc_chan *c, const struct err *why)
{
	if (c->broken || c->closed)
		return;
	c->broken = true;
	c->why = *why;
	loop_after(c->loop, &c->soon, 0);
}

/* ---- sending ---- */

static void watch_out(struct ipc_chan *c)
{
	loop_change(c->loop, &c->watch, EPOLLIN | (list_empty(&c->out) ? 0 : EPOLLOUT));
}

static int enqueue(struct ipc_chan *c, const struct ipc_msg *m, struct err *e)
{
	struct held *h;
	size_t i;

	if (m->body.n > IPC_BODY_MAX)
		return err_set(e, EMSGSIZE, "a message of %zu bytes is too large", m->body.n);
	if (c->out_bytes + held_bytes(m) > QUEUE_BYTES_MAX)
		return err_set(e, ENOBUFS, "the %s role does not read its messages", role_name(c->role));
	h = held_new(m);
	for (i = 0; i < m->nfds; i++) {
		h->msg.fds[i] = fcntl(m->fds[i], F_DUPFD_CLOEXEC, 0);
		if (h->msg.fds[i] >= 0)
			continue;
		err_sys(e, "keep a descriptor for the %s role", role_name(c->role));
		h->msg.nfds = i;
		held_free(h);
		return -1;
	}
	list_add_tail(&c->out, &h->link);
	c->out_bytes += held_bytes(m);
	watch_out(c);
	return 0;
}

/* This message cannot be sent, others can: it is too long, or there are too many descriptors here or on their way (unix(7)). */
static bool is_its_own(int code)
{
	return code == EMSGSIZE || code == EMFILE;
}

/* 0 sent or queued; -1: nothing happened, for a reason of its own. Everything else breaks the channel and is 0 for the sender. */
static int post(struct ipc_chan *c, const struct ipc_msg *m, struct err *e)
{
	struct err why = { EAGAIN, "" };

	if (c->broken || c->closed)
		return 0;
	if (list_empty(&c->out) && !ipc_send(c->watch.fd, m, 0, &why))
		return 0;
	if (why.code == EAGAIN && enqueue(c, m, &why) == 0)
		return 0;
	if (is_its_own(why.code))
		return err_set(e, why.code, "%s", why.msg);
	chan_break(c, &why);
	return 0;
}

static void flush_out(struct ipc_chan *c)
{
	struct held *h;
	struct err e;

	while (!list_empty(&c->out) && !c->broken) {
		h = list_entry(c->out.next, struct held, link);
		if (ipc_send(c->watch.fd, &h->msg, 0, &e)) {
			if (e.code != EAGAIN)
				chan_break(c, &e);
			return;
		}
		c->out_bytes -= held_bytes(&h->msg);
		held_free(h);
	}
	watch_out(c);
}

static void fill_fds(struct ipc_msg *m, const int *fds, size_t nfds)
{
	assert(nfds <= IPC_FDS_MAX);
	m->nfds = nfds;
	if (nfds)
		memcpy(m->fds, fds, nfds * sizeof *fds);
}

static void answer_failed(struct ipc_chan *c, uint16_t op, uint64_t id, const struct err *why)
{
	auto_arena a = ARENA_INIT;
	struct ipc_msg m = { .kind = IPC_ERROR, .op = op, .id = id, .body = ipc_err_encode(&a, why) };

	post(c, &m, NULL);
}

static void answer(struct ipc_chan *c, uint16_t op, uint64_t id, const struct field *f, const void *out, const int *fds,
                   size_t nfds)
{
	auto_arena a = ARENA_INIT;
	struct ipc_msg m = { .kind = IPC_REPLY, .op = op, .id = id };
	struct err e, why;

	if (f)
		m.body = rec_encode_arena(&a, f, out);
	fill_fds(&m, fds, nfds);
	if (post(c, &m, &e) == 0)
		return;
	/* What was asked for is done: no code may say that it was refused. */
	err_set(&why, e.code == EMSGSIZE ? EIO : e.code, "it is not known whether this was done, its answer cannot be sent: %s", e.msg);
	answer_failed(c, op, id, &why);
}

int ipc_reply(struct ipc_req *r, const struct field *f, const void *out, const int *fds, size_t nfds)
{
	assert(!r->answered);
	r->answered = true;
	if (r->msg->kind == IPC_REQUEST)
		answer(r->chan, r->msg->op, r->msg->id, f, out, fds, nfds);
	return 0;
}

struct ipc_token *ipc_defer(struct ipc_req *r)
{
	struct ipc_token *t = alloc_or_die(sizeof *t);

	assert(!r->answered);
	r->answered = true;
	list_init(&t->link);
	t->op = r->msg->op;
	t->id = r->msg->id;
	if (r->msg->kind == IPC_REQUEST && !r->chan->closed) {
		t->chan = r->chan;
		list_add_tail(&r->chan->tokens, &t->link);
	}
	return t;
}

void ipc_token_reply(struct ipc_token *t, const struct field *f, const void *out, const int *fds, size_t nfds)
{
	if (t->chan)
		answer(t->chan, t->op, t->id, f, out, fds, nfds);
	list_remove(&t->link);
	free(t);
}

void ipc_token_fail(struct ipc_token *t, const struct err *e)
{
	if (t->chan)
		answer_failed(t->chan, t->op, t->id, e);
	list_remove(&t->link);
	free(t);
}

void ipc_chan_event(struct ipc_chan *c, uint16_t op, const struct field *f, const void *in, const int *fds, size_t nfds)
{
	auto_arena a = ARENA_INIT;
	struct ipc_msg m = { .kind = IPC_EVENT, .op = op };
	struct err e;

	if (f)
		m.body = rec_encode_arena(&a, f, in);
	fill_fds(&m, fds, nfds);
	if (post(c, &m, &e) && c->fns.on_error)
		c->fns.on_error(c, c->ctx, op, &e);
}

/* ---- asking ---- */

static void asked_late(struct loop_timer *t)
{
	struct asked *q = list_entry(t, struct asked, timer);
	struct ipc_chan *c = q->chan;
	struct err e;

	if (q->unsent == EMSGSIZE)
		err_set(&e, EMSGSIZE, "this is more than can be said to the %s role at once", role_name(c->role));
	else if (q->unsent)
		err_set(&e, q->unsent, "there are no descriptors left to ask the %s role with; try again", role_name(c->role));
	else
		err_set(&e, ETIMEDOUT, "the %s role did not answer in time", role_name(c->role));
	c->depth++;
	asked_end(q, NULL, NULL, &e);
	c->depth--;
	chan_settle(c);
}

/* `done` never runs inside this function: what fails at once is told by the timer. */
void ipc_chan_request(struct ipc_chan *c, uint16_t op, const struct field *f, const void *in, const int *fds, size_t nfds,
                      int timeout_ms, ipc_done_fn *done, void *ctx)
{
	auto_arena a = ARENA_INIT;
	struct ipc_msg m = { .kind = IPC_REQUEST, .op = op, .id = c->next_id++ };
	struct asked *q = alloc_or_die(sizeof *q);
	struct err why;

	q->chan = c;
	q->id = m.id;
	q->done = done;
	q->ctx = ctx;
	q->timer.fire = asked_late;
	list_add_tail(&c->asked, &q->link);
	if (timeout_ms >= 0)
		loop_after(c->loop, &q->timer, timeout_ms);
	if (f)
		m.body = rec_encode_arena(&a, f, in);
	fill_fds(&m, fds, nfds);
	if (post(c, &m, &why)) {                      /* what is in it may be a tenant's */
		q->unsent = why.code;
		loop_after(c->loop, &q->timer, 0);
	}
}

static void take_reply(struct ipc_chan *c, struct arena *a, struct ipc_msg *m)
{
	struct list *pos, *tmp;
	struct asked *q;
	struct err e;

	list_each(pos, tmp, &c->asked) {
		q = list_entry(pos, struct asked, link);
		if (q->id != m->id)
			continue;
		if (m->kind == IPC_ERROR)
			ipc_err_decode(m->body, &e);
		asked_end(q, a, m->kind == IPC_ERROR ? NULL : m, m->kind == IPC_ERROR ? &e : NULL);
		return;
	}
}

/* ---- receiving ---- */

static const struct ipc_op *find_op(const struct ipc_chan *c, uint16_t number)
{
	const struct ipc_op *op;

	for (op = c->ops; op && op->handler; op++)
		if (op->op == number)
			return op->roles & c->role ? op : NULL;
	return NULL;
}

static void handle(struct ipc_req *r, const struct ipc_op *op, void *in)
{
	struct ipc_chan *c = r->chan;
	struct ipc_msg *m = r->msg;
	struct err e = { 0 };

	if (op->handler(r, in, &e) == 0) {
		if (!r->answered)
			ipc_reply(r, NULL, NULL, NULL, 0);
	} else if (m->kind == IPC_REQUEST && !r->answered) {
		answer_failed(c, m->op, m->id, &e);
	} else if (!c->closed && c->fns.on_error) {
		c->fns.on_error(c, c->ctx, m->op, &e);
	}
}

static void serve_op(struct ipc_chan *c, const struct ipc_op *op, struct arena *a, struct ipc_msg *m, struct turn *waited);

static int64_t turn_wait_ms(const struct turn *t)
{
	int64_t left = share_next_ms(&t->share) - clock_mono_ms();

	return left > 0 ? left : 0;
}

static void turn_comes(struct loop_timer *timer)
{
	struct turn *t = list_entry(timer, struct turn, timer);
	struct held *h = list_entry(t->waiting.next, struct held, link);
	struct ipc_chan *c = t->chan;
	auto_arena a = ARENA_INIT;

	c->depth++;
	if (!c->broken)
		serve_op(c, find_op(c, h->msg.op), &a, &h->msg, t);
	c->depth--;
	t->bytes -= held_bytes(&h->msg);
	held_free(h);
	if (--t->n)
		loop_after(c->loop, &t->timer, turn_wait_ms(t));
	chan_settle(c);
}

static struct turn *turn_of(struct ipc_chan *c, struct str owner)
{
	struct turn *t = map_get(&c->turns, owner);

	if (t || !owner.n)
		return t;
	t = alloc_or_die(sizeof *t);
	*t = (struct turn){ .chan = c, .timer.fire = turn_comes };
	list_init(&t->waiting);
	map_put(&c->turns, owner, t);
	return t;
}

static void turn_queue(struct turn *t, struct ipc_msg *m)
{
	struct err e;

	if (t->n == IPC_WAITING_MAX || t->bytes + held_bytes(m) > QUEUE_BYTES_MAX) {
		err_set(&e, EAGAIN, "too many requests of this account wait for the node; try again later");
		answer_failed(t->chan, m->op, m->id, &e);
		return;
	}
	list_add_tail(&t->waiting, &held_new(m)->link);
	m->nfds = 0;                                  /* they are the copy's */
	t->bytes += held_bytes(m);
	if (t->n++ == 0)
		loop_after(t->chan->loop, &t->timer, turn_wait_ms(t));
}

static void turn_take(struct turn *t, struct ipc_req *r, const struct ipc_op *op, void *in)
{
	int64_t worked = clock_cpu_ms();

	handle(r, op, in);
	share_take(&t->share, clock_cpu_ms() - worked, clock_mono_ms());
}

/* `waited`: the turn that it has waited for, or NULL. */
static void serve_op(struct ipc_chan *c, const struct ipc_op *op, struct arena *a, struct ipc_msg *m, struct turn *waited)
{
	struct ipc_req r = { c, c->ctx, c->role, a, m, false };
	void *in = op->fields ? arena_alloc(a, op->size) : NULL;
	struct turn *t = waited;
	struct err e, why;

	if (op->fields && rec_decode(a, m->body, op->fields, in, &e)) {
		err_set(&why, EBADMSG, "the %s role sent operation %u: %s", role_name(c->role), m->op, e.msg);
		chan_break(c, &why);
		return;
	}
	if (!t && c->whose && m->kind == IPC_REQUEST)
		t = turn_of(c, c->whose(&r, op, in));
	if (!t)
		handle(&r, op, in);
	else if (waited || (t->n == 0 && turn_wait_ms(t) == 0))
		turn_take(t, &r, op, in);
	else
		turn_queue(t, m);
}

static void dispatch(struct ipc_chan *c, struct arena *a, struct ipc_msg *m)
{
	const struct ipc_op *op;
	struct err why;

	if (m->kind == IPC_REPLY || m->kind == IPC_ERROR) {
		take_reply(c, a, m);
		return;
	}
	op = find_op(c, m->op);
	if (op && m->lost) {
		ipc_lost(&why);
		answer_failed(c, m->op, m->id, &why);
		return;
	}
	if (op) {
		serve_op(c, op, a, m, NULL);
		return;
	}
	if (m->kind == IPC_REQUEST && c->role == ROLE_PEER) { /* it passes on what nodes of newer builds ask */
		err_set(&why, ENOSYS, "this node's build of triton does not know operation %u", m->op);
		answer_failed(c, m->op, m->id, &why);
		return;
	}
	err_set(&why, EPERM, "the %s role sent operation %u, which it may not", role_name(c->role), m->op);
	chan_break(c, &why);
}

/* False when there is no more, or no more channel. */
static bool read_one(struct ipc_chan *c)
{
	auto_arena a = ARENA_INIT;
	struct ipc_msg m;
	struct err e;
	int got = ipc_recv(c->watch.fd, &a, &m, 0, &e);

	if (got < 0 && e.code == EAGAIN)
		return false;
	if (got == 0)
		err_set(&e, ECONNRESET, "the %s role closed its channel", role_name(c->role));
	if (got <= 0) {
		chan_break(c, &e);
		return false;
	}
	dispatch(c, &a, &m);
	ipc_msg_close(&m);
	return !c->broken && !c->closed;
}

static void chan_ready(struct loop_watch *w, uint32_t events)
{
	struct ipc_chan *c = list_entry(w, struct ipc_chan, watch);
	int n;

	c->depth++;
	if (events & EPOLLOUT)
		flush_out(c);
	for (n = 0; n < READ_AT_ONCE && !c->broken && !c->closed && read_one(c); n++)
		;
	c->depth--;
	chan_settle(c);
}

static void chan_soon(struct loop_timer *t)
{
	chan_settle(list_entry(t, struct ipc_chan, soon));
}

/* ---- making ---- */

struct ipc_chan *ipc_chan_new(struct loop *l, int fd, unsigned role, const struct ipc_op *ops,
                              const struct ipc_chan_fns *fns, void *ctx, struct err *e)
{
	struct ipc_chan *c = alloc_or_die(sizeof *c);

	c->loop = l;
	c->watch = (struct loop_watch){ fd, chan_ready, false };
	c->soon.fire = chan_soon;
	c->role = role;
	c->ops = ops;
	c->ctx = ctx;
	c->next_id = 1;
	if (fns)
		c->fns = *fns;
	list_init(&c->tokens);
	list_init(&c->asked);
	list_init(&c->out);
	if (loop_add(l, &c->watch, EPOLLIN, e)) {
		close(fd);
		free(c);
		return NULL;
	}
	return c;
}

void ipc_chan_share(struct ipc_chan *c, ipc_whose_fn *whose)
{
	c->whose = whose;
}

unsigned ipc_chan_role(const struct ipc_chan *c)
{
	return c->role;
}

void ipc_log_refused(struct ipc_chan *c, void *ctx, uint16_t op, const struct err *e)
{
	(void)ctx;
	log_failed("event refused", e, L("partner", role_name(ipc_chan_role(c))), L("op", op));
}
