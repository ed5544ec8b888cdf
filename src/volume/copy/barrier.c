#include "volume/copy/barrier.h"

#include "base/arena.h"
#include "ipc/sandbox.h"
#include "os/caps.h"
#include "os/fd.h"
#include "os/path.h"
#include "os/proc.h"
#include "os/writers.h"
#include "volume/track/changes.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

static const char *const calls[] = {
	"recvmsg",
	"sendto",
	"read",
	"close",
	"fcntl",
	"fstat",
	"fstatfs",
	"openat",
	"ftruncate",
	"ioctl",
	"fanotify_init",
	"fanotify_mark",
	"name_to_handle_at",
	"open_by_handle_at",
	"sendmsg",
	"poll",
	"ppoll",
	"pread64",
	"pwrite64",
	"memfd_create",
	"sync_file_range",
	"getrandom",
	"clock_gettime",
	"clock_nanosleep",
	"nanosleep",
	"mmap",
	"mremap",
	"mprotect",
	"munmap",
	"madvise",
	"brk",
	"restart_syscall",
	"exit",
	"exit_group",
	NULL,
};

/* A subvolume of Btrfs has a device of its own, and any barrier on its file system serves. */
static struct write_barrier *barrier_for(struct write_barrier *all, size_t count, int fd)
{
	struct stat st = { 0 };

	fstat(fd, &st);
	for (size_t i = 0; i < count; i++)
		if (all[i].device == st.st_dev)
			return &all[i];
	return all;
}

/* A request of one byte is for the barrier. */
static bool answer(int client, struct changes *changes, struct write_barrier *all, size_t count)
{
	auto_fd fd = -1, sets = -1;
	struct changes_request q;
	struct changes_answer a;
	ssize_t n = fd_recv(client, &q, sizeof q, &fd, &(size_t){ 1 }, NULL);
	struct write_barrier *barrier = barrier_for(all, count, fd);

	if (n == 1)
		return send(client, &(char){ write_barrier_wait(barrier, fd) }, 1, MSG_NOSIGNAL) ==
		       1;
	if (n != sizeof q)
		return false;
	a = changes_serve(changes, q, fd, barrier, &sets);
	return fd_send(client, &a, sizeof a, &sets, sets >= 0, NULL) == 0;
}

static void helper_main(int client, int dir, struct strs paths, uid_t uid, int tracker)
{
	const struct sandbox box = {
		.uid = uid,
		.gid = uid,
		.caps = CAP_BIT(SYS_ADMIN) | CAP_BIT(DAC_OVERRIDE) | CAP_BIT(DAC_READ_SEARCH),
		.root = "",
		.syscalls = calls,
	};
	struct arena a = ARENA_INIT;
	struct write_barrier *all = arena_new_n(&a, struct write_barrier, paths.n);
	struct changes changes = { .tracker = tracker };
	struct err e;

	proc_set_name("triton-barrier");
	fd_close_others((int[]){ client, dir, tracker }, 3);
	for (size_t i = 0; i < paths.n; i++) {
		auto_fd tree = path_open(dir, paths.v[i].p, O_PATH | O_DIRECTORY, 0, &e);

		if (tree < 0 || write_barrier_init(&all[i], tree, &e))
			return;
	}
	close(dir);
	if (paths.n && sandbox_enter(&box, &e) == 0)
		while (answer(client, &changes, all, paths.n))
			;
}

int copy_barrier_start(int dir, struct strs paths, uid_t uid, int tracker, struct err *e)
{
	auto_fd ours = -1, theirs = -1;
	pid_t pid;

	if (fd_socket_pair(SOCK_SEQPACKET, &ours, &theirs, e))
		return -1;
	pid = proc_clone(0, -1, NULL, e);
	if (pid == 0) {
		helper_main(theirs, dir, paths, uid, tracker);
		_exit(0);
	}
	return pid < 0 ? -1 : fd_take(&ours);
}

bool copy_barrier_wait(int helper, int fd)
{
	char ended = 0;

	return fd_send(helper, &ended, 1, &fd, 1, NULL) == 0 && read(helper, &ended, 1) == 1 &&
	       ended;
}
