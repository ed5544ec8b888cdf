#include "node/volume/fill.h"

#include "os/fd.h"
#include "os/mount.h"
#include "os/ns.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <sys/socket.h>
#include <sys/wait.h>

/* Only an attached mount can be cloned. In a namespace of its own, no crash leaves it behind. */
static int attach_privately(int dir, int fs, const char *at, struct err *e)
{
	if (fchdir(dir) || unshare(CLONE_NEWNS))
		return err_sys(e, "make a mount namespace");
	return mount_make_private("/", e) ? -1 : mount_attach(fs, AT_FDCWD, at, e);
}

static pid_t start(struct copy_worker w, const char *path, int stream, int control, struct err *e)
{
	auto_fd dir = open(".", O_PATH | O_CLOEXEC);

	w.copy = (struct copy){ .trees = &(struct copy_tree){ 0 },
		                .count = 1,
		                .stream = copy_stream_of(stream),
		                .disk_fd = -1 };
	w.dir = dir;
	w.paths = (struct strs){ (struct str[]){ str_of(path) }, 1 };
	w.control = control;
	return copy_worker_start(&w, e);
}

static int await_sender(int control, struct err *e)
{
	struct copy_status s = { 0 };

	while (!s.finished)
		if (recv(control, &s, sizeof s, 0) != sizeof s)
			return err_set(e, EIO, "the process that copies the files was killed");
	return s.err.code ? err_set(e, s.err.code, "%.*s", ERR_MSG_MAX - 1, s.err.msg) : 0;
}

int fill_file_system(const struct copy_worker *who, const char *from, int *fs, const char *at,
                     struct err *e)
{
	auto_fd host = ns_open(getpid(), "mnt", e), in = -1, out = -1, control = -1, theirs = -1;
	pid_t receiver = -1, sender = -1;
	int rc = host < 0 || fd_socket_pair(SOCK_STREAM, &in, &out, e) ||
	         fd_socket_pair(SOCK_SEQPACKET, &control, &theirs, e) ||
	         attach_privately(who->dir, *fs, at, e) ||
	         (receiver = start(*who, at, in, -1, e)) < 0 ||
	         (sender = start(*who, from, out, theirs, e)) < 0 ||
	         ns_enter(host, CLONE_NEWNS, e); /* the new one would keep other volumes mounted */

	fd_close(fs);
	fd_close(&in);
	fd_close(&out);
	fd_close(&theirs);
	rc = rc || await_sender(control, e);
	if (!rc)
		send(control, &(char){ COPY_ORDER_LAST }, 1, MSG_NOSIGNAL);
	rc = rc || await_sender(control, e);
	fd_close(&control);
	if (sender > 0)
		waitpid(sender, NULL, 0);
	if (receiver > 0)
		waitpid(receiver, NULL, 0);
	return rc ? -1 : 0;
}
