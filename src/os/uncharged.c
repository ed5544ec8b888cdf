#include "os/uncharged.h"

#include "base/clock.h"
#include "base/map.h"
#include "os/mount_table.h"
#include "os/ns.h"
#include "os/path.h"
#include "os/proc.h"

#include <dirent.h>
#include <fcntl.h>
#include <linux/kcmp.h>
#include <linux/openat2.h>
#include <linux/sock_diag.h>
#include <sched.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/shm.h>
#include <sys/socket.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>

#define LOCK_BYTES    192 /* struct file_lock */
#define MOUNTINFO_MAX (16 << 20)

static void add_shared(struct arena *a, struct uncharged *u, struct str key, int64_t bytes)
{
	if (bytes <= 0)
		return;
	ARENA_APPEND(a, &u->shared, (struct shared_memory){ arena_str(a, key), bytes });
}

/* --- descriptors --- */

struct walk {
	struct arena *a;
	struct uncharged *out;
	struct map seen; /* fork and dup show one object many times */
	dev_t memfds;
	int64_t until_ms;
};

static bool is_new(struct walk *w, struct str key)
{
	return !map_put(&w->seen, key, w);
}

/* fdinfo has a line for each lock that was taken through the descriptor (proc(5)). The first names
 * the owner, the file and a range, and so stands for all. */
static void count_locks(struct walk *w, int task, const char *number)
{
	static char text[64 << 10];
	struct str line, rest;
	char path[32];
	auto_fd fd = -1;
	ssize_t got;
	char *at;

	snprintf(path, sizeof path, "fdinfo/%.20s", number);
	fd = openat(task, path, O_RDONLY | O_CLOEXEC);
	got = fd < 0 ? 0 : read(fd, text, sizeof text);
	at = got > 0 ? memmem(text, (size_t)got, "\nlock:", 6) : NULL;
	if (!at)
		return;
	str_cut(str_make(at + 1, (size_t)(text + got - at - 1)), '\n', &line, &rest);
	if (!is_new(w, line))
		return;
	for (at++; got > 0; at = text, got = read(fd, text, sizeof text))
		for (; (at = memchr(at, '\n', (size_t)(text + got - at))); at++)
			w->out->lock_bytes += LOCK_BYTES;
}

/* An unfinished datagram counts as being sent. What a Unix socket sends is charged. */
static void count_socket(struct walk *w, int pidfd, int number, struct str name)
{
	auto_fd sock = map_get(&w->seen, name) ? -1 : proc_pidfd_getfd(pidfd, number);
	uint32_t info[SK_MEMINFO_VARS] = { 0 };
	int family = 0;

	if (sock < 0 || !is_new(w, name) ||
	    getsockopt(sock, SOL_SOCKET, SO_DOMAIN, &family, &(socklen_t){ sizeof family }) ||
	    (family != AF_INET && family != AF_INET6) ||
	    getsockopt(sock, SOL_SOCKET, SO_MEMINFO, info, &(socklen_t){ sizeof info }))
		return;
	w->out->socket_bytes += (int64_t)info[SK_MEMINFO_WMEM_ALLOC] + info[SK_MEMINFO_OPTMEM];
}

/* Any file can have such a name, also one whose server does not respond: hence no sync. */
static void count_memfd(struct walk *w, int fds, const char *number)
{
	struct stat st;
	char key[32];

	if (fstatat(fds, number, &st, AT_STATX_DONT_SYNC) || st.st_dev != w->memfds)
		return;
	snprintf(key, sizeof key, "memfd %llu", (unsigned long long)st.st_ino);
	if (is_new(w, str_of(key)))
		add_shared(w->a, w->out, str_of(key), st.st_blocks * 512);
}

static DIR *open_list(int dir, const char *path)
{
	auto_fd fd = openat(dir, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *list = fd < 0 ? NULL : fdopendir(fd);

	if (list)
		fd_take(&fd);
	return list;
}

static const char *next_number(const struct walk *w, DIR *list, int64_t *number)
{
	const struct dirent *d;

	while (list && clock_mono_ms() < w->until_ms && (d = readdir(list)))
		if (str_to_i64(str_of(d->d_name), number))
			return d->d_name;
	return NULL;
}

static void walk_descriptors(struct walk *w, int tasks, const char *tid, int pidfd)
{
	auto_fd task = openat(tasks, tid, O_PATH | O_DIRECTORY | O_CLOEXEC);
	DIR *fds = open_list(task, "fd");
	const char *name;
	int64_t number;

	while ((name = next_number(w, fds, &number))) {
		char target[64];
		ssize_t n = readlinkat(dirfd(fds), name, target, sizeof target);
		struct str what = str_make(target, n > 0 ? (size_t)n : 0);

		count_locks(w, task, name);
		if (str_starts(what, STR("socket:")) && pidfd >= 0)
			count_socket(w, pidfd, (int)number, what);
		else if (str_starts(what, STR("/memfd:")))
			count_memfd(w, dirfd(fds), name);
	}
	if (fds)
		closedir(fds);
}

/* A thread may have descriptors of its own. Its sockets can be had since Linux 6.9. */
static void walk_process(struct walk *w, pid_t pid)
{
	const unsigned pidfd_thread = O_EXCL;
	const char *name;
	char path[32];
	DIR *tasks;
	int64_t tid;

	snprintf(path, sizeof path, "/proc/%d/task", (int)pid);
	tasks = open_list(AT_FDCWD, path);
	while ((name = next_number(w, tasks, &tid))) {
		auto_fd pidfd = -1;

		if (tid != pid && syscall(SYS_kcmp, pid, (pid_t)tid, KCMP_FILES, 0, 0) <= 0)
			continue;
		pidfd = (int)syscall(SYS_pidfd_open, (pid_t)tid, tid == pid ? 0 : pidfd_thread);
		walk_descriptors(w, dirfd(tasks), name, pidfd);
	}
	if (tasks)
		closedir(tasks);
}

void uncharged_of_processes(struct arena *a, const pid_t *pids, size_t n, int64_t until_ms,
                            struct uncharged *out)
{
	struct walk w = { .a = a, .out = out, .until_ms = until_ms };
	auto_fd sample = memfd_create("sample", MFD_CLOEXEC);
	struct stat st;

	if (fstat(sample, &st) == 0)
		w.memfds = st.st_dev;
	for (size_t i = 0; i < n; i++)
		walk_process(&w, pids[i]);
	map_release(&w.seen);
}

/* --- namespaces --- */

struct mounts {
	struct pairs tmpfs; /* device, mount point */
	struct strs remote; /* mount points that a server answers for, with a slash at the end */
};

/* Lines are "ID PARENT DEVICE ROOT POINT ... - TYPE ..." (proc(5)). */
static struct mounts read_mounts(struct arena *a, int self)
{
	struct str text = STR_NONE, line, word[5];
	struct mounts all = { 0 };

	path_read(a, self, "mountinfo", MOUNTINFO_MAX, &text, NULL);
	while (str_cut(text, '\n', &line, &text)) {
		for (size_t i = 0; i < 5; i++)
			str_cut(line, ' ', &word[i], &line);
		if (str_contains(line, " - tmpfs "))
			pairs_add(a, &all.tmpfs, word[2], word[4]);
		else if (str_contains(line, " - fuse") || str_contains(line, " - nfs"))
			strs_add(a, &all.remote, arena_printf(a, "%.*s/", STR_ARG(word[4])));
	}
	return all;
}

/* A tenant's file server must not make us wait. An overlay cannot always be walked from the cache.
 */
static uint64_t resolve_flags(const struct mounts *all, struct str point)
{
	for (size_t i = 0; i < all->remote.n; i++)
		if (str_starts(point, all->remote.v[i]))
			return RESOLVE_NO_SYMLINKS | RESOLVE_CACHED;
	return RESOLVE_NO_SYMLINKS;
}

static int64_t tmpfs_bytes(struct arena *a, const struct mounts *all, const struct pair *mount)
{
	const struct open_how how = { .flags = O_PATH | O_CLOEXEC,
		                      .resolve = resolve_flags(all, mount->val) };
	auto_fd fd = (int)syscall(SYS_openat2, AT_FDCWD, mount_unescape(a, mount->val), &how,
	                          sizeof how);
	struct statfs fs;
	struct stat st;

	if (fd < 0 || fstatat(fd, "", &st, AT_EMPTY_PATH | AT_STATX_DONT_SYNC) ||
	    !str_eq(mount->key, arena_printf(a, "%u:%u", major(st.st_dev), minor(st.st_dev))) ||
	    fstatfs(fd, &fs))
		return 0;
	return (int64_t)((fs.f_blocks - fs.f_bfree) * fs.f_bsize);
}

static ino_t ipc_namespace(int self)
{
	struct stat st;

	return fstatat(self, "ns/ipc", &st, 0) ? 0 : st.st_ino;
}

int uncharged_of_namespaces(struct arena *a, pid_t pid, struct uncharged *out, struct err *e)
{
	auto_arena scratch = ARENA_INIT;
	auto_fd self = open("/proc/self", O_PATH | O_DIRECTORY | O_CLOEXEC);
	auto_fd own_mounts = ns_open(getpid(), "mnt", e), own_ipc = ns_open(getpid(), "ipc", e);
	auto_fd pidfd = proc_pidfd(pid, NULL);
	struct mounts known = read_mounts(&scratch, self), theirs;
	ino_t ipc = ipc_namespace(self);
	struct shm_info segments;

	if (own_mounts < 0 || own_ipc < 0)
		return -1;
	if (pidfd < 0 || ns_enter(pidfd, CLONE_NEWNS | CLONE_NEWIPC, NULL)) /* it has exited */
		return 0;
	theirs = read_mounts(&scratch, self);
	for (const struct pair *m = theirs.tmpfs.v; m && m < theirs.tmpfs.v + theirs.tmpfs.n; m++)
		if (!pairs_get(&known.tmpfs, m->key))
			add_shared(a, out, m->key, tmpfs_bytes(&scratch, &theirs, m));
	if (ipc_namespace(self) != ipc && shmctl(0, SHM_INFO, (struct shmid_ds *)&segments) >= 0)
		add_shared(
			a, out,
			arena_printf(&scratch, "ipc %llu", (unsigned long long)ipc_namespace(self)),
			(int64_t)segments.shm_rss * getpagesize());
	return ns_enter(own_mounts, CLONE_NEWNS, e) || ns_enter(own_ipc, CLONE_NEWIPC, e) ? -1 : 0;
}
