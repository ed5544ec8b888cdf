/* Freezes the containers that can write to a volume, for as long as the caller keeps a socket open.
 * The state knows nothing of it, so no crash leaves them frozen (node/container/thaw.c). The caller
 * sends FREEZE_READY, FREEZE_APPLY or FREEZE_CHECK and reads 'y' or 'n'. */
#include "node/volume/transfer.h"

#include "base/log.h"
#include "base/map_values.h"
#include "node/container/thaw.h"
#include "os/fd.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/socket.h>

struct freeze {
	struct list link;
	struct node_role *n;
	struct loop_watch watch;
	struct loop_timer limit;
	struct arena arena;
	struct str account, volume;
	size_t frozen;
	bool applied;
	bool brief; /* and the limit has yet to be shortened */
};

static struct list freezes = { &freezes, &freezes };

/* The id of a container stands for that container's own files. */
static bool writes(const struct freeze *f, const struct local *l)
{
	for (const struct mount_point *m = l->rec.mounts.v;
	     str_eq(l->account, f->account) && m < l->rec.mounts.v + l->rec.mounts.n; m++)
		if (m->rw && str_is(m->type, "volume") && str_eq(m->name, f->volume))
			return true;
	return str_eq(l->account, f->account) && str_eq(l->id, f->volume);
}

static struct local *next_writer(const struct freeze *f, size_t *at)
{
	struct local *l;

	while ((l = map_next_value(&f->n->locals, at)))
		if (writes(f, l))
			return l;
	return NULL;
}

static bool any_covers(const struct local *l, bool applied)
{
	for (struct list *pos = freezes.next; pos != &freezes; pos = pos->next) {
		const struct freeze *f = list_entry(pos, struct freeze, link);

		if (writes(f, l) && (f->applied || !applied))
			return true;
	}
	return false;
}

bool freeze_covers(const struct local *l)
{
	return any_covers(l, false);
}

static void freeze_end(struct freeze *f)
{
	size_t at = 0;
	struct err e;

	list_remove(&f->link);
	for (struct local *l; (l = next_writer(f, &at));) {
		if ((l->rec.want_paused && !l->stop_sent) || any_covers(l, true))
			continue;
		if (l->phase == RUNNING && runtime_pause(&f->n->rt, l->id, false, &e))
			log_failed("a container could not be thawed after a snapshot", &e,
			           L("id", l->id));
		thaw_forget(l);
	}
	loop_cancel(&f->n->loop, &f->limit);
	loop_remove(&f->n->loop, &f->watch);
	close(f->watch.fd);
	scan_within(f->n, 0);
	arena_release(&f->arena);
	free(f);
}

static bool is_ready(const struct freeze *f)
{
	size_t at = 0;

	for (const struct local *l; (l = next_writer(f, &at));)
		if (l->phase == STARTING)
			return false;
	return true;
}

/* One that is stuck in a system call does not keep the others from being frozen. */
static bool apply(struct freeze *f)
{
	bool all = is_ready(f);
	size_t at = 0;
	struct err e;

	f->applied = true;
	f->frozen = 0;
	for (struct local *l; (l = next_writer(f, &at));) {
		if (l->phase != RUNNING)
			continue;
		if (((!l->rec.want_paused || l->rec.commit_pause) && thaw_watch(l, &e)) ||
		    runtime_pause(&f->n->rt, l->id, true, &e))
			all = false;
		f->frozen++;
	}
	return all;
}

/* `docker unpause` or `docker stop` may have thawed one. */
static bool check(struct freeze *f)
{
	size_t at = 0, frozen = 0;

	for (const struct local *l; (l = next_writer(f, &at));)
		frozen += l->phase == RUNNING && cgroup_is_frozen(&f->n->rt.cgroups, l->id.p);
	return frozen == f->frozen;
}

static bool obey(struct freeze *f, char order)
{
	f->brief |= order == FREEZE_READY_BRIEF;
	if (order == FREEZE_READY || order == FREEZE_READY_BRIEF)
		return is_ready(f);
	if (f->brief)
		loop_after(&f->n->loop, &f->limit, FREEZE_BRIEF_MS);
	f->brief = false;
	return order == FREEZE_APPLY ? apply(f) : check(f);
}

static void on_order(struct loop_watch *w, uint32_t events)
{
	struct freeze *f = list_entry(w, struct freeze, watch);
	char order;

	(void)events;
	if (recv(w->fd, &order, 1, MSG_DONTWAIT) != 1 ||
	    send(w->fd, obey(f, order) ? "y" : "n", 1, MSG_DONTWAIT | MSG_NOSIGNAL) != 1)
		freeze_end(f);
}

static void on_limit(struct loop_timer *t)
{
	struct freeze *f = list_entry(t, struct freeze, limit);

	if (next_writer(f, &(size_t){ 0 }))
		freeze_end(f);
	else /* nobody is waiting */
		loop_after(&f->n->loop, t, FREEZE_MAX_MS);
}

int freeze_open(struct node_role *n, struct str account, struct str volume, struct err *e)
{
	auto_fd theirs = -1;
	struct freeze *f;
	int ours;

	if (fd_socket_pair(SOCK_STREAM, &ours, &theirs, e))
		return -1;
	f = or_die(malloc(sizeof *f));
	*f = (struct freeze){ .n = n,
		              .watch = { .fd = ours, .ready = on_order },
		              .limit.fire = on_limit };
	f->account = arena_str(&f->arena, account);
	f->volume = arena_str(&f->arena, volume);
	list_add_tail(&freezes, &f->link);
	loop_after(&n->loop, &f->limit, FREEZE_MAX_MS);
	if (loop_add(&n->loop, &f->watch, EPOLLIN, e) == 0)
		return fd_take(&theirs);
	freeze_end(f);
	return -1;
}

int op_volume_freeze(struct ipc_req *r, void *in, struct err *e)
{
	const struct volume_call *q = in;
	struct node_role *n = r->ctx;
	auto_fd theirs = -1;

	if (!n->settled)
		return err_set(e, EAGAIN, "the node is starting");
	theirs = freeze_open(n, q->account, q->name, e);
	return theirs < 0 ? -1 : ipc_reply(r, NULL, NULL, &theirs, 1);
}
