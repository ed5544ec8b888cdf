/* OP_SNAPSHOT: the workers that create, restore and delete snapshots of instances. */
#include "node/volume/snapshots.h"

#include "node/child.h"
#include "node/container/thaw.h"
#include "node/handlers.h"
#include "node/report.h"
#include "node/volume/transfer.h"
#include "os/fd.h"
#include "runtime/snapshot.h"

#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

struct worker {
	struct loop_watch watch; /* for its struct err */
	struct node_role *n;
	struct ipc_token *token;
	char id[64];
	bool paused;
};

static struct map busy; /* container id -> number of workers */

bool snapshots_busy(struct str id)
{
	return map_count(&busy, id) > 0;
}

static void worker_done(struct loop_watch *watch, uint32_t events)
{
	struct worker *w = list_entry(watch, struct worker, watch);
	struct by_id container = { str_make(w->id, sizeof w->id) };
	struct local *l = map_get(&w->n->locals, container.id);
	struct err e;

	(void)events;
	if (fd_read_full(watch->fd, &e, sizeof e) != (ssize_t)sizeof e)
		err_set(&e, EIO, "the process that copies the files died");
	e.msg[sizeof e.msg - 1] = 0;
	thaw_reader_end(w->paused ? l : NULL);
	if (w->paused && l && l->rec.want_paused && l->rec.commit_pause) /* api may be gone */
		node_command(w->n, l->account, CMD_CONTAINER_UNPAUSE, by_id_fields, &container,
		             NULL, NULL);
	if (e.code)
		ipc_token_fail(w->token, &e);
	else
		ipc_token_reply(w->token, NULL, NULL, NULL, 0);
	map_count_set(&busy, container.id, map_count(&busy, container.id) - 1);
	scan_within(w->n, 0);
	loop_remove(&w->n->loop, watch);
	close(watch->fd);
	free(w);
}

/* Returns the socket on which it reports. */
static int worker_fork(struct runtime *rt, const struct runtime_spec *s,
                       const struct snapshot_call *call, struct err *e)
{
	struct node_child child = { .keep = { rt->data },
		                    .cgroups = &rt->cgroups,
		                    .channel = SOCK_STREAM };
	int end = -1;

	if (node_fork(child, &end, e))
		return end;
	if (layer_snapshot(rt, s, call, end, e) == 0)
		e->code = 0;
	fd_write_all(end, e, sizeof *e);
	_exit(0);
}

int op_snapshot(struct ipc_req *r, void *in, struct err *e)
{
	struct node_role *n = r->ctx;
	const struct snapshot_call *call = in;
	struct local *l = map_get(&n->locals, call->id);
	struct runtime_spec s;
	struct worker *w;
	pid_t init;
	int fd;

	if (!n->recovered)
		return err_set(e, EAGAIN, "its node is starting; try again");
	if (transfer_holds(n, call->account, call->id))
		return err_set(e, EBUSY, "the instance is switching to another node; try again");
	if (call->action == SNAPSHOT_ROLLBACK && l && (l->phase == STARTING || l->phase == RUNNING))
		return err_set(e, EBUSY, "the instance was started meanwhile; try again");
	if (snapshot_name_check(call->name, e) ||
	    (call->action != SNAPSHOT_DELETE && image_host_has_room(n->images, e)) ||
	    node_files_of(r, call->account, call->id, &s, &init, e) ||
	    thaw_reader_begin(call->paused ? l : NULL, e))
		return -1;
	fd = worker_fork(&n->rt, &s, call, e);
	if (fd < 0) {
		thaw_reader_end(call->paused ? l : NULL);
		return -1;
	}
	w = or_die(malloc(sizeof *w));
	*w = (struct worker){ .watch = { .fd = fd, .ready = worker_done },
		              .n = n,
		              .token = ipc_defer(r),
		              .paused = call->paused };
	memcpy(w->id, s.id.p, sizeof w->id);
	map_count_set(&busy, s.id, map_count(&busy, s.id) + 1);
	return loop_add(&n->loop, &w->watch, EPOLLIN, e);
}
