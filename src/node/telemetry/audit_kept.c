/* Replaces the oldest files of this node's audit log by the lines that are kept of them
 * (audit/files.h). A child chooses those, one log at a time. */
#include "node/telemetry/telemetry.h"

#include "audit/files.h"
#include "base/log.h"
#include "node/child.h"
#include "os/fd.h"
#include "os/path.h"

#include <errno.h>
#include <fcntl.h>

#define LOOK_MS  2000
#define RETRY_MS 20000

static struct {
	struct node_role *n;
	struct loop_timer timer; /* set while no child runs */
	struct loop_watch child; /* it sends a byte if it has succeeded */
	int dir;
	enum audit_log log;
	struct audit_range old;
} self = { .dir = -1 };

static _Noreturn void child_main(int out, int say)
{
	struct err e;

	if (dup2(say, STDIN_FILENO) < 0) /* the only other descriptor that a reader keeps */
		_exit(1);
	if (audit_reader_enter(self.n, STR(OPERATOR_ACCOUNT), "triton-audit", self.dir, out, false,
	                       &e) ||
	    audit_thin(self.dir, self.log, self.old, out, &e) ||
	    (fsync(out) && err_sys(&e, "sync"))) {
		log_failed("cannot keep each account's share of the audit log", &e);
		_exit(1);
	}
	_exit(write(STDIN_FILENO, "", 1) != 1);
}

static void child_ended(struct loop_watch *w, uint32_t events)
{
	char byte;
	bool well = read(w->fd, &byte, 1) == 1;

	(void)events;
	loop_remove(&self.n->loop, w);
	fd_close(&w->fd);
	well = audit_kept_end(self.dir, self.log, self.old, well);
	loop_after(&self.n->loop, &self.timer, well ? 0 : RETRY_MS);
}

static int child_start(struct err *e)
{
	auto_fd out = audit_kept_begin(self.dir, e);
	struct node_child child = { .keep = { self.dir, out },
		                    .cgroups = &self.n->rt.cgroups,
		                    .channel = SOCK_STREAM };
	auto_fd end = -1;
	pid_t pid = out < 0 ? -1 : node_fork(child, &end, e);

	if (pid == 0)
		child_main(out, end);
	self.child = (struct loop_watch){ .fd = end, .ready = child_ended };
	if (pid < 0 || loop_add(&self.n->loop, &self.child, EPOLLIN, e))
		return -1;
	fd_take(&end);
	return 0;
}

/* Begins behind the last one, so that a flood in one log does not starve the others. */
static bool find_surplus(void)
{
	fd_close(&self.dir);
	self.dir = path_open(self.n->rt.data, AUDIT_DIR, O_RDONLY | O_DIRECTORY, 0, NULL);
	for (int i = 0; self.dir >= 0 && i < AUDIT_LOGS; i++) {
		self.log = (self.log + 1) % AUDIT_LOGS;
		if (audit_surplus(self.dir, self.log, &self.old))
			return true;
	}
	return false;
}

static void look(struct loop_timer *timer)
{
	struct err e;

	if (!find_surplus()) {
		loop_after(&self.n->loop, timer, LOOK_MS);
	} else if (child_start(&e)) {
		log_failed("cannot keep each account's share of the audit log", &e);
		audit_kept_end(self.dir, self.log, self.old, false);
		loop_after(&self.n->loop, timer, RETRY_MS);
	}
}

void audit_kept_open(struct node_role *n)
{
	self.n = n;
	self.timer.fire = look;
	loop_after(&n->loop, &self.timer, LOOK_MS);
}
