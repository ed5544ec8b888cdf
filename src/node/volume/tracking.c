/* Starts the node's tracker (volume/track/tracker.h) when a copy first asks for it, which only one
 * of a large tree does. The node passes the socket on without reading it. */
#include "node/volume/transfer.h"

#include "base/log.h"
#include "node/child.h"
#include "os/fd.h"
#include "os/path.h"
#include "volume/copy/worker.h"
#include "volume/track/tracker.h"

#include <fcntl.h>
#include <stdlib.h>

struct applicant {
	struct loop_watch watch;
	uint64_t owner;
};

static struct {
	struct node_role *n;
	struct loop_watch watch; /* of the tracker, which ends when this is closed */
	bool distrusted;         /* and the file that says so could not be written */
} self = { .watch.fd = -1 };

static void tracker_end(void)
{
	char byte;

	if (self.watch.fd < 0)
		return;
	if (read(self.watch.fd, &byte, 1) == 1) {
		log_error("an audit found a change that was not tracked; copies read whole files "
		          "from now on",
		          L("file", (const char *)TRACKING_DISTRUST_FILE));
		self.distrusted = path_write(self.n->rt.data, TRACKING_DISTRUST_FILE, STR(""), 0600,
		                             true, NULL) != 0;
	}
	loop_remove(&self.n->loop, &self.watch);
	fd_close(&self.watch.fd);
}

static void on_tracker(struct loop_watch *w, uint32_t events)
{
	(void)events;
	if (fd_readable(w->fd, 0)) /* or else it was that of a former one */
		tracker_end();
}

static bool is_distrusted(void)
{
	return self.distrusted || faccessat(self.n->rt.data, TRACKING_DISTRUST_FILE, F_OK, 0) == 0;
}

static int tracker_start(struct err *e)
{
	auto_fd dir = path_open(self.n->rt.data, "fs", O_RDONLY | O_DIRECTORY, 0, e);
	const struct node_child child = { "triton-tracker", { dir }, .channel = SOCK_SEQPACKET };
	pid_t pid = dir < 0 ? -1 : node_fork(child, &self.watch.fd, e);

	if (pid == 0) {
		tracker_run((struct tracker_config){ self.watch.fd, dir, self.n->sender_uid,
		                                     TRACKER_RING_BYTES });
		_exit(0);
	}
	if (pid < 0)
		return -1;
	fd_nonblock(self.watch.fd, true);
	self.watch.ready = on_tracker;
	return loop_add(&self.n->loop, &self.watch, EPOLLIN, e);
}

static void on_applicant(struct loop_watch *w, uint32_t events)
{
	struct applicant *it = list_entry(w, struct applicant, watch);
	struct err e;

	on_tracker(&self.watch, 0);
	if (!(events & EPOLLHUP) && !is_distrusted() &&
	    ((self.watch.fd < 0 && tracker_start(&e)) ||
	     tracker_introduce(self.watch.fd, w->fd, it->owner, &e)))
		log_failed("a copy cannot track writes", &e);
	loop_remove(&self.n->loop, w);
	close(w->fd);
	free(it);
}

static enum tracking refusal_of(struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct str setting = STR_NONE;

	if (view_get_raw(t, &a, STR(KEY_TRACK_WRITES), &setting, NULL) < 0 ||
	    str_is(setting, "off"))
		return TRACKING_OFF;
	return is_distrusted() ? TRACKING_DISTRUSTED : TRACKING_UNUSED;
}

void tracking_sweep(struct view_txn *t)
{
	if (self.watch.fd >= 0 && refusal_of(t))
		tracker_end();
}

pid_t tracking_worker_start(struct node_role *n, struct view_txn *t, struct copy_worker *w,
                            struct err *e)
{
	auto_fd ours = -1, theirs = -1;
	unsigned char hash[COPY_HASH];
	struct applicant *it;

	self.n = n;
	tracking_sweep(t);
	w->copy.tracking = (struct copy_tracking){ .from_bytes = TRACKED_TREE_BYTES,
		                                   .confirm_ms = TRACKED_CONFIRM_MS,
		                                   .refusal = refusal_of(t) };
	if (w->copy.tracking.refusal || !w->paths.n)
		return copy_worker_start(w, e);
	if (fd_socket_pair(SOCK_SEQPACKET, &ours, &theirs, e))
		return -1;
	it = or_die(calloc(1, sizeof *it));
	it->watch = (struct loop_watch){ .fd = ours, .ready = on_applicant };
	copy_hash(w->paths.v[0], hash);
	memcpy(&it->owner, hash, sizeof it->owner);
	if (loop_add(&n->loop, &it->watch, EPOLLIN, e)) {
		free(it);
		return -1;
	}
	fd_take(&ours);
	w->tracker = theirs;
	return copy_worker_start(w, e);
}
