/* A container that triton freezes for a copy of its files must run again whatever becomes of that
 * copy. While there is any, a guard process waits for the node role's death, and thaws them then.
 * A pause that the owner asked for is not watched. */
#include "node/container/thaw.h"

#include "base/log.h"
#include "node/child.h"
#include "node/report.h"
#include "node/volume/transfer.h"
#include "os/path.h"
#include "os/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#define FROZEN_DIR "frozen" /* in the run directory: an empty file for each watched container */
#define UNREAD_MS  15000

struct watched {
	struct loop_timer unread;
	struct local *l;
	size_t readers;
};

static struct map all; /* container id -> struct watched */
static int guard = -1; /* pidfd */

static _Noreturn void guard_main(struct runtime *rt, int node_role)
{
	auto_arena a = ARENA_INIT;
	struct strs ids;

	setsid();
	while (!fd_readable(node_role, -1))
		;
	path_list(&a, rt->run, FROZEN_DIR, &ids, NULL);
	for (size_t i = 0; i < ids.n; i++) {
		runtime_pause(rt, ids.v[i], false, NULL);
		unlinkat(rt->run, arena_printf(&a, FROZEN_DIR "/%s", ids.v[i].p).p, 0);
	}
	_exit(0);
}

static int guard_ensure(struct runtime *rt, struct err *e)
{
	struct node_child child = { "triton-thaw", { rt->run }, &rt->cgroups, .pidfd = &guard };
	auto_fd self = -1;
	pid_t pid;

	if (guard >= 0 && !fd_readable(guard, 0))
		return 0;
	fd_close(&guard);
	child.keep[1] = self = proc_pidfd(getpid(), e);
	pid = self < 0 ? -1 : node_fork(child, NULL, e);
	if (pid == 0)
		guard_main(rt, self);
	return pid < 0 ? -1 : 0;
}

/* Thaws first: the command needs a quorum. */
static void on_unread(struct loop_timer *t)
{
	struct watched *w = list_entry(t, struct watched, unread);
	struct local *l = w->l;

	if (w->readers || freeze_covers(l)) {
		loop_after(&l->n->loop, t, UNREAD_MS);
		return;
	}
	if (l->rec.want_paused && l->rec.commit_pause) {
		log_warn("a container was paused for a copy that nobody makes", L("id", l->id));
		runtime_pause(&l->n->rt, l->id, false, NULL);
		node_command(l->n, l->account, CMD_CONTAINER_UNPAUSE, by_id_fields,
		             &(struct by_id){ l->id }, NULL, NULL);
	}
	thaw_forget(l);
}

int thaw_watch(struct local *l, struct err *e)
{
	struct watched *w = map_get(&all, l->id);
	auto_arena a = ARENA_INIT;
	auto_fd dir = -1, mark = -1;

	if (!w) {
		w = or_die(malloc(sizeof *w));
		*w = (struct watched){ .unread.fire = on_unread, .l = l };
		map_put(&all, l->id, w);
	}
	loop_after(&l->n->loop, &w->unread, UNREAD_MS);
	if ((dir = path_mkdirs(l->n->rt.run, FROZEN_DIR, 0700, e)) < 0 ||
	    (mark = path_open(dir, arena_cstr(&a, l->id), O_RDONLY | O_CREAT, 0600, e)) < 0)
		return -1;
	return guard_ensure(&l->n->rt, e);
}

void thaw_forget(struct local *l)
{
	struct watched *w = map_del(&all, l->id);
	auto_arena a = ARENA_INIT;

	if (!w)
		return;
	unlinkat(l->n->rt.run, arena_printf(&a, FROZEN_DIR "/%.*s", STR_ARG(l->id)).p, 0);
	loop_cancel(&l->n->loop, &w->unread);
	free(w);
	if (!all.n && guard >= 0) {
		proc_pidfd_signal(guard, SIGKILL, NULL);
		fd_close(&guard);
	}
}

int thaw_reader_begin(struct local *l, struct err *e)
{
	struct watched *w;

	if (!l || l->phase != RUNNING)
		return 0;
	w = map_get(&all, l->id);
	if (!w)
		return err_set(e, EAGAIN,
		               "container %.*s did not stay paused for the copy; try again",
		               STR_ARG(l->rec.name));
	w->readers++;
	return 0;
}

void thaw_reader_end(struct local *l)
{
	struct watched *w = l ? map_get(&all, l->id) : NULL;

	if (w && w->readers)
		w->readers--;
}
