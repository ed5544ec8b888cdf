#include "runtime/tmpfs.h"

#include "os/machine.h"
#include "os/mount.h"
#include "os/ns.h"
#include "os/path.h"
#include "os/proc.h"
#include "runtime/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/socket.h>

#define OPTIONS_MAX 12

struct options {
	unsigned attrs;
	struct mount_option v[OPTIONS_MAX];
	size_t n;
};

/* `word` is an attribute of the mount, or "key=value" for the file system. */
static void options_add(struct options *o, struct arena *a, struct str word)
{
	static const struct {
		const char *word;
		unsigned set, clear;
	} flags[] = {
		{ "exec", 0, MOUNT_NOEXEC },
		{ "noexec", MOUNT_NOEXEC, 0 },
		{ "suid", 0, MOUNT_NOSUID },
		{ "dev", 0, MOUNT_NODEV },
		{ "ro", MOUNT_RO, 0 },
		{ "noatime", MOUNT_NOATIME, 0 },
		{ "nodiratime", MOUNT_NODIRATIME, 0 },
		{ "strictatime", MOUNT_STRICTATIME, 0 },
	};
	static const char *const keys[] = {
		"uid", "gid", "mode", "nr_inodes", "nr_blocks", "mpol"
	};
	struct str key, val;

	for (size_t i = 0; i < sizeof flags / sizeof *flags; i++)
		if (str_is(word, flags[i].word))
			o->attrs = (o->attrs & ~flags[i].clear) | flags[i].set;
	if (!str_cut(word, '=', &key, &val) || o->n == OPTIONS_MAX)
		return;
	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		if (str_is(key, keys[i]))
			o->v[o->n++] = (struct mount_option){ keys[i], arena_cstr(a, val) };
}

int tmpfs_new(const struct runtime_mount *m, mode_t mode, struct err *e)
{
	/* As in Docker, programs run from a volume, but not from --tmpfs. */
	struct options o = { .attrs = MOUNT_NOSUID | MOUNT_NODEV |
		                      (m->source.n ? 0 : MOUNT_NOEXEC) };
	auto_arena a = ARENA_INIT;
	struct str rest = m->options, word,
		   size = arena_printf(&a, "%lld", (long long)m->tmpfs_size);

	options_add(&o, &a,
	            arena_printf(&a, "mode=%o", m->tmpfs_mode ? (mode_t)m->tmpfs_mode : mode));
	if (m->tmpfs_size > 0)
		o.v[o.n++] = (struct mount_option){ "size", size.p };
	while (str_next(&rest, ',', &word))
		options_add(&o, &a, word);
	return mount_new("tmpfs", o.v, o.n, o.attrs, e);
}

bool tmpfs_can_share(void)
{
	return machine_kernel() >= (6 << 16 | 3);
}

/* F_OFD_GETLK also reports the caller's own lock: a container may mount a volume twice. */
static int find_user(int users, struct flock *lock, struct err *e)
{
	*lock = (struct flock){ .l_type = F_WRLCK };
	return fcntl(users, F_OFD_GETLK, lock) ? err_sys(e, "find its other users") : 0;
}

/* Takes the namespace from a present user; h->ns stays -1 if there is none. A user unlocks before
 * it closes, so what was opened is right if the lock is still there afterwards. */
static int find_namespace(struct tmpfs_hold *h, struct err *e)
{
	struct flock before, after;
	char path[64];

	if (find_user(h->users, &after, e))
		return -1;
	while (after.l_type != F_UNLCK) {
		before = after;
		snprintf(path, sizeof path, "/proc/%d/fd/%d", before.l_pid, (int)before.l_start);
		h->ns = open(path, O_RDONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
		if (find_user(h->users, &after, e))
			return -1;
		if (after.l_pid == before.l_pid && after.l_start == before.l_start)
			return h->ns < 0 ? err_sys(e, "open %s", path) : 0;
		fd_close(&h->ns);
	}
	return 0;
}

/* Enters a new mount namespace that has only the volume, and returns it. */
static int make_namespace(const struct runtime_mount *m, struct err *e)
{
	auto_fd ns = -1, fs = -1;

	if (unshare(CLONE_NEWNS))
		return err_sys(e, "make a mount namespace");
	ns = ns_open(getpid(), "mnt", e);
	fs = ns < 0 ? -1 : tmpfs_new(m, 01777, e);
	if (fs < 0 || mount_make_private("/", e) || mount_attach(fs, AT_FDCWD, "/", e) ||
	    mount_pivot(fs, e))
		return -1;
	return fd_take(&ns);
}

/* Sends the namespace and a clone of its mount, which can be made only from inside. */
static int send_clone(const struct runtime_mount *m, int ns, int sock, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd root = -1, sub = -1, copy = -1;
	int inside = ns < 0 ? make_namespace(m, e) : ns;

	if (inside < 0 || ns_enter(inside, CLONE_NEWNS, e))
		return -1;
	root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
	sub = path_root_open(root, arena_cstr(&a, m->subpath), O_PATH, 0, e);
	copy = sub < 0 ? -1 : mount_clone(sub, "", false, e);
	if (copy < 0)
		return -1;
	return birth_send(sock, &(struct birth_msg){ .kind = BIRTH_MOUNTS },
	                  (int[]){ inside, copy }, 2, e);
}

/* Returns a detached mount of the volume in `*ns`, which is made if it is -1. */
static int clone_volume(const struct runtime_mount *m, int *ns, struct err *e)
{
	struct birth_msg reply;
	int pair[2], fds[2], got;
	size_t n = 2;
	pid_t child;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
		return err_sys(e, "make a socket");
	child = proc_clone(0, -1, NULL, e);
	if (child == 0) {
		if (send_clone(m, *ns, pair[1], e))
			birth_fail(pair[1], e, 1);
		_exit(0);
	}
	close(pair[1]);
	got = child < 0 ? -1 : birth_recv(pair[0], &reply, fds, &n, e);
	close(pair[0]);
	if (child > 0)
		waitpid(child, NULL, 0);
	if (got <= 0)
		return got < 0 ? -1 : err_set(e, EIO, "the process that mounts it was killed");
	if (reply.kind != BIRTH_MOUNTS)
		return err_set(e, reply.code, "%s", reply.text);
	fd_close(ns);
	*ns = fds[0];
	return fds[1];
}

int tmpfs_volume_open(struct runtime *rt, struct arena *a, const struct runtime_mount *m,
                      int userns, struct tmpfs_hold **holds, struct err *e)
{
	struct str path = arena_printf(a, "fs/volumes/%.*s/users", STR_ARG(m->source));
	struct tmpfs_hold *h = arena_new(a, struct tmpfs_hold);
	struct flock use = { .l_type = F_RDLCK, .l_len = 1 };
	auto_fd fs = -1;

	*h = (struct tmpfs_hold){ *holds, path_open(rt->data, path.p, O_RDONLY | O_CREAT, 0600, e),
		                  -1 };
	*holds = h;
	if (h->users < 0)
		return -1;
	if (flock(h->users, LOCK_EX)) /* of two first users only one makes it */
		return err_sys(e, "lock %s", path.p);
	fs = find_namespace(h, e) ? -1 : clone_volume(m, &h->ns, e);
	if (fs < 0 || mount_set(fs, 0, false, userns, e))
		return -1;
	use.l_start = h->ns;
	if (fcntl(h->users, F_SETLK, &use) || flock(h->users, LOCK_UN))
		return err_sys(e, "lock %s", path.p);
	return fd_take(&fs);
}

void tmpfs_release(struct tmpfs_hold *holds)
{
	for (struct tmpfs_hold *h = holds; h; h = h->next) {
		fd_close(&h->users);
		fd_close(&h->ns);
	}
}
