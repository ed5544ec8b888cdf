/* Calls to shims, answered when they are: a shim that is starved of CPU, stopped, or waits for an exec to begin holds up its own
 * container only, never the node's one thread. Each call has a connection of its own, so the shim hears them in order of connecting. */
#include "node/ask.h"

#include "os/fd.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#define ASK_MS 25000                                  /* the shim gives an exec 5 s to begin, and several may wait for one another */
#define AGAIN_MS 200

struct ask {
	struct list       link;
	struct local     *l;
	struct loop_watch watch;                      /* fd -1: it could not even be asked, `why` */
	struct loop_timer limit;
	struct err        why;
	int64_t           signal, run_ns;             /* of SHIM_SIGNAL, and for which run; else 0 */
	ask_done_fn      *done;
	void             *ctx;
};

#define ASK_OF(p, member_) ((struct ask *)((char *)(p) - offsetof(struct ask, member_)))

bool shim_gone(const struct err *e)
{
	return e->code == ESRCH || e->code == ENOENT || e->code == ECONNREFUSED;
}

static void finish(struct ask *k, const struct shim_reply *r, const struct err *e)
{
	struct local *l = k->l;
	struct loop *loop = &l->n->loop;

	loop_cancel(loop, &k->limit);
	loop_remove(loop, &k->watch);
	fd_close(&k->watch.fd);
	list_remove(&k->link);
	if (k->done)
		k->done(l, k->ctx, r, e);
	free(k);
	scan_within(l->n, 0);                         /* what has waited for it, and l itself if it was only kept for this */
}

static void take(struct ask *k)
{
	auto_arena a = ARENA_INIT;
	struct shim_reply r;
	struct err e = { 0 };

	if (shim_answer(&a, k->watch.fd, &r, &e) == 0)
		finish(k, &r, NULL);
	else if (r.error || e.code != EAGAIN)         /* the reply itself may be EAGAIN */
		finish(k, &r, &e);
}

static void answered(struct loop_watch *w, uint32_t events)
{
	(void)events;
	take(ASK_OF(w, watch));
}

/* No client hears that a signal was not sent, so it waits until it can be. */
static bool is_put_off(const struct ask *k)
{
	return k->watch.fd < 0 && k->signal && err_is_shortage(&k->why) && k->l->phase == RUNNING && k->l->started_ns == k->run_ns;
}

static void transmit(struct ask *k, const struct shim_call *c, int fd)
{
	struct node_role *n = k->l->n;

	k->watch = (struct loop_watch){ .fd = shim_connect(&n->rt, k->l->id, &k->why), .ready = answered };
	if (k->watch.fd >= 0 && (shim_send(k->watch.fd, c, fd, &k->why) || loop_add(&n->loop, &k->watch, EPOLLIN, &k->why)))
		fd_close(&k->watch.fd);
	loop_after(&n->loop, &k->limit, k->watch.fd >= 0 ? ASK_MS : is_put_off(k) ? AGAIN_MS : 0);
}

static void over(struct loop_timer *t)
{
	struct ask *k = ASK_OF(t, limit);

	if (k->watch.fd >= 0)
		err_set(&k->why, ETIMEDOUT, "the container's shim does not answer");
	if (is_put_off(k))
		transmit(k, &(struct shim_call){ .op = SHIM_SIGNAL, .signal = k->signal }, -1);
	else
		finish(k, &(struct shim_reply){ 0 }, &k->why);
}

void shim_ask(struct local *l, const struct shim_call *c, int fd, ask_done_fn *done, void *ctx)
{
	struct ask *k = calloc(1, sizeof *k);

	if (!k)
		abort();
	*k = (struct ask){ .l = l, .limit.fire = over, .signal = c->signal, .run_ns = l->started_ns, .done = done, .ctx = ctx };
	list_init(&k->link);
	list_add_tail(&l->asks, &k->link);
	transmit(k, c, fd);
}

void shim_asks_take(struct local *l)
{
	struct list *pos, *tmp;

	list_each(pos, tmp, &l->asks) {
		struct ask *k = list_entry(pos, struct ask, link);

		if (k->watch.fd >= 0)
			take(k);
	}
}
