/* `docker update` of a running container: gives its cgroup the limits of the record. */
#include "node/ops.h"

#include "node/container/life.h"
#include "os/fd.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define LIMITS_AGAIN_MS 50

/* The record says it, the control group is made to. It may take as long as a disk does, and goes one after the other for each container, so
 * that the last word is the record's. */
struct update {
	struct list       link;
	struct loop_watch watch;                      /* the child's word; fd -1: not begun */
	struct loop_timer again;                      /* while it waits for that revision, or the end of a start */
	struct node_role *n;
	struct arena      arena;
	struct str        id;
	int64_t           revision;
	struct ipc_token *token;
};

static void limits_end(struct update *p, const struct err *e)
{
	if (e->code)
		ipc_token_fail(p->token, e);
	else
		ipc_token_reply(p->token, NULL, NULL, NULL, 0);
	loop_cancel(&p->n->loop, &p->again);
	list_remove(&p->link);
	arena_release(&p->arena);
	free(p);
}

static void limits_begin(struct update *p)
{
	const struct local *l = map_get(&p->n->locals, p->id);
	auto_view t = { 0 };
	struct err e = { 0 };

	if (view_begin(p->n->view, &t, &e)) {
		limits_end(p, &e);
		return;
	}
	if (view_revision(&t) < p->revision || !p->n->recovered || (l && l->phase == STARTING)) { /* it would run with the record of before */
		loop_after(&p->n->loop, &p->again, LIMITS_AGAIN_MS);
		return;
	}
	p->watch.fd = life_limits(p->n, &t, p->id, &e);
	if (p->watch.fd >= 0 && loop_add(&p->n->loop, &p->watch, EPOLLIN, &e) == 0)
		return;
	fd_close(&p->watch.fd);
	limits_end(p, &e);
}

/* Those that have no earlier one of their container before them. */
static void limits_next(struct node_role *n)
{
	struct list *pos, *tmp, *before;

	list_each(pos, tmp, &n->limits) {
		struct update *p = list_entry(pos, struct update, link);

		for (before = n->limits.next; before != pos && !str_eq(list_entry(before, struct update, link)->id, p->id);)
			before = before->next;
		if (before == pos && p->watch.fd < 0)
			limits_begin(p);
	}
}

static void limits_again(struct loop_timer *t)
{
	limits_next(list_entry(t, struct update, again)->n);
}

static void limits_said(struct loop_watch *w, uint32_t events)
{
	struct update *p = list_entry(w, struct update, watch);
	struct node_role *n = p->n;
	struct err e;

	(void)events;
	if (recv(w->fd, &e, sizeof(e), MSG_DONTWAIT) != (ssize_t)sizeof(e))
		err_set(&e, EIO, "the process that sets the limits ended without a word");
	loop_remove(&n->loop, w);
	close(w->fd);
	limits_end(p, &e);
	limits_next(n);
}

int op_limits(struct ipc_req *r, void *in, struct err *e)
{
	const struct container_updated *q = in;
	struct update *p = calloc(1, sizeof(*p));

	(void)e;
	if (!p)
		abort();
	p->n = node_of(r);
	p->id = arena_str(&p->arena, q->id);
	p->revision = q->revision;
	p->watch = (struct loop_watch){ .fd = -1, .ready = limits_said };
	p->again.fire = limits_again;
	p->token = ipc_defer(r);
	list_add_tail(&p->n->limits, &p->link);
	limits_next(p->n);
	return 0;
}
