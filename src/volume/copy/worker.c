#include "volume/copy/worker.h"

#include "ipc/sandbox.h"
#include "os/caps.h"
#include "os/errand.h"
#include "os/mount.h"
#include "os/path.h"
#include "os/proc.h"
#include "volume/copy/barrier.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/resource.h>
#include <sys/socket.h>

/* Not "@base", which has ioctl(2) and kill(2). */
static const char *const calls[] = {
	"@files",       "read",         "write",         "close",           "lseek",
	"fcntl",        "dup",          "fstat",         "ftruncate",       "poll",
	"ppoll",        "sendto",       "sendmsg",       "recvmsg",         "mmap",
	"munmap",       "mremap",       "mprotect",      "madvise",         "brk",
	"getrandom",    "getpid",       "clock_gettime", "restart_syscall", "exit",
	"exit_group",   "fchdir",       "mknodat",       "syncfs",          "flistxattr",
	"llistxattr",   "fgetxattr",    "lgetxattr",     "fsetxattr",       "lsetxattr",
	"fremovexattr", "lremovexattr", "pread64",       "pwrite64",        "ioctl-clone",
	"thread-clone", "futex",        "membarrier",    "rt_sigprocmask",  "sched_getaffinity",
	"sysinfo",      NULL,
};

/* The mount's own descriptor stays open: closing it would unmount it. */
static int tree_open(int dir, const char *path, unsigned flags, struct err *e)
{
	auto_fd at = path_open(dir, path, O_PATH | O_DIRECTORY, 0, e);
	int mount = at < 0 ? -1 : mount_clone(at, "", false, e);

	if (mount < 0 ||
	    mount_set(mount, flags | MOUNT_NODEV | MOUNT_NOSUID | MOUNT_NOEXEC, false, -1, e))
		return -1;
	return path_open(mount, ".", O_RDONLY | O_DIRECTORY, 0, e);
}

/* Without names, so that nothing is left of them however the process ends. */
static int scratch_open(struct copy_worker *w, struct err *e)
{
	struct pack_scratch *s = &w->scratch;
	int *const fds[] = { &s->manifests[0], &s->manifests[1], &s->spool, &s->clones, &s->shelf };

	for (size_t i = 0; i < sizeof fds / sizeof *fds; i++)
		if ((*fds[i] = openat(w->dir, "fs", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600)) < 0)
			return err_sys(e, "create a temporary file on the volume's node");
	return 0;
}

static bool await_writes(struct copy *c, int fd)
{
	return copy_barrier_wait(((struct copy_worker *)c)->barrier, fd);
}

static int confine_worker(struct copy_worker *w, struct err *e)
{
	const bool receives = w->control < 0 && !w->packs;
	const int keep[] = { w->dir, w->copy.stream.fd, receives ? w->copy.disk_fd : w->control,
		             w->copy.has_note ? w->copy.note_fd : w->tracker };
	struct sandbox box = {
		.uid = w->uid,
		.gid = w->uid,
		.caps = CAP_BIT(DAC_OVERRIDE) | (w->operator_ ? CAP_BIT(SYS_ADMIN) : 0),
		.root = "",
		.limits = &(struct sandbox_limit){ RLIMIT_CORE, 0 },
		.nlimits = 1,
		.syscalls = calls,
	};

	if (errand_begin(w->cgroups, w->account, "triton-copy", keep, sizeof keep / sizeof *keep,
	                 e) ||
	    (w->packs && scratch_open(w, e)))
		return -1;
	signal(SIGPIPE, SIG_IGN);
	if (!receives) {
		w->barrier = copy_barrier_start(w->dir, w->paths, w->uid, w->tracker, e);
		fd_close(&w->tracker);
		if (w->barrier < 0)
			return -1;
		w->copy.tracking.helper = w->barrier;
		w->copy.await_writes = await_writes;
		box.caps |= CAP_BIT(LEASE);
	}
	for (size_t i = 0; i < w->copy.count; i++) {
		struct copy_tree *t = &w->copy.trees[i];

		t->read_fd = tree_open(w->dir, w->paths.v[i].p, MOUNT_RO, e);
		t->write_fd = receives ? tree_open(w->dir, w->paths.v[i].p, 0, e) : t->read_fd;
		if (t->read_fd < 0 || t->write_fd < 0)
			return -1;
	}
	fd_close(&w->dir);
	if (receives)
		box.caps |= CAP_BIT(CHOWN) | CAP_BIT(FOWNER) | CAP_BIT(FSETID) | CAP_BIT(SETFCAP);
	if (receives && (!w->copy.archive || w->operator_)) /* anybody can forge an archive */
		box.caps |= CAP_BIT(MKNOD);
	return sandbox_enter(&box, e);
}

static int report_progress(struct copy *c, struct err *e)
{
	const struct copy_worker *w = (struct copy_worker *)c;
	const struct copy_status status = { .progress = c->progress };

	if (send(w->control, &status, sizeof status, MSG_DONTWAIT) < 0 && errno != EAGAIN)
		return err_set(e, ECANCELED, "the copy was cancelled");
	return 0;
}

static void report_finished(const struct copy_worker *w, const struct err *failure)
{
	struct copy_status status = { .finished = true, .progress = w->copy.progress };

	status.needs_check = w->copy.tracking.begun && copy_needs_check(&w->copy);
	memcpy(status.digest, w->copy.digest, COPY_DIGEST);
	if (failure)
		err_set(&status.err, failure->code, "%s", failure->msg);
	send(w->control, &status, sizeof status, 0);
}

static void run_sender(struct copy_worker *w)
{
	struct err e;
	char order;
	int rc;

	w->copy.report = report_progress;
	rc = confine_worker(w, &e) || copy_send_begin(&w->copy, &e);
	if (w->copy.archive) {
		rc = rc || copy_send_pass(&w->copy, true, &e);
		fd_close(&w->copy.stream.fd);
	}
	report_finished(w, rc ? &e : NULL);
	while (!rc && read(w->control, &order, 1) == 1) {
		rc = order == COPY_ORDER_CHECK
		             ? copy_check(&w->copy, &e)
		             : copy_send_pass(&w->copy, order == COPY_ORDER_LAST, &e);
		report_finished(w, rc ? &e : NULL);
	}
}

/* The worker holds the lock that keeps its trees from being swept. */
static void await_hangup(int fd)
{
	char rest[4096];

	while (read(fd, rest, sizeof rest) > 0)
		;
	poll(&(struct pollfd){ .fd = fd }, 1, -1);
}

static void run_receiver(struct copy_worker *w)
{
	struct err e;

	if (confine_worker(w, &e)) {
		copy_send_error(&w->copy, &e);
		return;
	}
	if (copy_receive(&w->copy, &e) == 0 && w->copy.archive)
		await_hangup(w->copy.stream.fd);
	fd_close(&w->copy.stream.fd);
}

static void run_packer(struct copy_worker *w)
{
	struct err e;

	if (confine_worker(w, &e))
		copy_send_error(&w->copy, &e);
	else
		copy_pack(&w->copy, &w->scratch, &e);
}

pid_t copy_worker_start(const struct copy_worker *w, struct err *e)
{
	struct copy_worker own = *w;
	pid_t pid = proc_clone(0, -1, NULL, e);

	if (pid)
		return pid;
	if (own.packs)
		run_packer(&own);
	else if (own.control < 0)
		run_receiver(&own);
	else
		run_sender(&own);
	_exit(0);
}
