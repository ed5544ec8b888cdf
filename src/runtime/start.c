/* The operation child: from a forked node to a running container; then this process is its shim. The order makes everything
 * go away by itself when this process dies in the middle: descriptors, detached mounts, namespaces; init dies of its
 * parent's death. What can stay behind (control group, socket) is removed at the container's next start or removal. */
#include "runtime/secrets.h"
#include "runtime/held.h"
#include "base/clock.h"
#include "os/cgroup/delegate.h"
#include "os/mount.h"
#include "os/ns.h"
#include "os/path.h"
#include "os/proc.h"
#include "runtime/parts.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>

#define LAST_RUN_MS 30000                             /* for the shim of the run before */
#define MOUNTS_MS   100                               /* for its mounts alone */
#define HELD_UP_S   20                                /* for an init that the tenant can hold up */

struct birth {
	struct runtime *rt;
	struct runtime_spec *s;                       /* a copy: its devices are expanded here */
	struct arena *arena;
	char  id[65];
	int   sync;                                   /* our end */
	struct start_io inside;                       /* init's ends */
	struct shim_io  io;
	struct agent agent;
	struct procview view;
	int   view_mount, listener;
	const struct birthplace *place;               /* NULL: none was made beforehand */
	pid_t pid;
	int   pidfd, listen, exit_code;
	int   volumes;                                /* a lock on the account's volumes until the root is ready; -1: none */
	bool  fills;                                  /* it keeps others out */
	int   joined[3];                              /* first processes of those whose namespaces it shares; -1: none */
	int   dev;                                    /* its /dev until init has it; -1: the machine's */
	int   null, lock, mounts;                     /* for shim_start */
	struct tmpfs_hold *tmpfs;
	struct guest_sockets *sockets;
};

static int check_spec(const struct runtime_spec *s, struct err *e)
{
	if (!str_is_hex(s->id, 64))
		return err_set(e, EINVAL, "a container id has 64 hex digits");
	for (size_t i = 0; i < s->layers.n; i++)
		if (!str_is_hex(s->layers.v[i], 64))
			return err_set(e, EINVAL, "a layer is named by 64 hex digits");
	for (size_t i = 0; i < s->args.n; i++)
		if (str_has_nul(s->args.v[i]))
			return err_set(e, EINVAL, "an argument holds a NUL byte");
	for (size_t i = 0; i < s->mounts.n; i++)
		if (str_has_nul(s->mounts.v[i].target) || str_has_nul(s->mounts.v[i].source) || s->mounts.v[i].target.n == 0 ||
		    s->mounts.v[i].target.p[0] != '/')
			return err_set(e, EINVAL, "invalid mount path: mount path must be absolute");
	if (str_has_nul(s->cwd) || str_has_nul(s->user))
		return err_set(e, EINVAL, "a NUL byte in the working directory or user");
	return 0;
}

int make_pipe(int *ours, int *theirs, bool we_write, uint32_t owner, struct err *e)
{
	int p[2];

	if (pipe2(p, O_CLOEXEC))
		return err_sys(e, "make a pipe");
	*ours = p[we_write];
	*theirs = p[!we_write];
	fd_nonblock(*ours, true);
	if (owner && fchown(*theirs, owner, owner))
		return err_sys(e, "make a pipe");
	return 0;
}

static int null_open(const struct birth *b, int flags, struct err *e)
{
	int fd = openat(b->dev, b->dev < 0 ? "/dev/null" : "null", flags | O_CLOEXEC);

	return fd < 0 ? err_sys(e, "open /dev/null") : fd;
}

static int make_devices(struct birth *b, struct err *e)
{
	if (!b->s->privileged && (b->dev = devices_standard((uint32_t)b->s->uid_first, e)) < 0)
		return -1;
	b->null = null_open(b, O_RDWR, e);
	return b->null < 0 ? -1 : 0;
}

static int make_io(struct birth *b, struct err *e)
{
	uint32_t owner = (uint32_t)b->s->uid_first;
	int pair[2];

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
		return err_sys(e, "make a socket");
	b->sync = pair[0];
	b->inside.sync = pair[1];
	if (b->s->tty)
		return 0;
	if (make_pipe(&b->io.out, &b->inside.out, false, owner, e) || make_pipe(&b->io.err, &b->inside.err, false, owner, e))
		return -1;
	if (b->s->stdin_open)
		return make_pipe(&b->io.in, &b->inside.in, true, owner, e);
	b->inside.in = null_open(b, O_RDONLY, e);
	return b->inside.in < 0 ? -1 : 0;
}

/* One more for the inside, from a function that says -1 when it has failed. */
static int add_fd(int fd, int *fds, size_t *n)
{
	if (fd < 0)
		return -1;
	fds[(*n)++] = fd;
	return 0;
}

/* Beside its root file system: it may write to them, and they are held by the quota of its disk. */
static int add_file(struct birth *b, const char *name, struct str text, int userns, int *fds, size_t *n, struct err *e)
{
	struct str dir = arena_printf(b->arena, "fs/containers/%s", b->id);
	auto_fd d = -1;

	if (text.n == 0)
		return 0;
	d = path_open(b->rt->data, dir.p, O_PATH | O_DIRECTORY, 0, e);
	if (d < 0 || path_write(d, name, text, 0644, false, e))
		return -1;
	return add_fd(mapped_clone(d, name, userns, e), fds, n);
}

/* A copy, because an upgrade may have deleted the file, which can then not be mounted. */
static int add_program(struct birth *b, int userns, int *fds, size_t *n, struct err *e)
{
	auto_fd dir = path_open(b->rt->data, arena_printf(b->arena, "fs/containers/%s", b->id).p, O_PATH | O_DIRECTORY, 0, e);
	auto_fd self = open("/proc/self/exe", O_RDONLY | O_CLOEXEC);
	struct stat st;
	void *bytes;
	int rc;

	if (dir < 0)
		return -1;
	if (self < 0 || fstat(self, &st) || (bytes = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, self, 0)) == MAP_FAILED)
		return err_sys(e, "read this program");
	rc = path_write(dir, "program", str_make(bytes, (size_t)st.st_size), 0755, false, e);
	munmap(bytes, (size_t)st.st_size);
	return rc ? -1 : add_fd(mapped_clone(dir, "program", userns, e), fds, n);
}

static _Noreturn void shm_child(int64_t pid, int sock)
{
	struct err e = { 0 };
	auto_fd pidfd = proc_pidfd((pid_t)pid, &e);
	auto_fd root = -1, dir = -1, m = -1;

	/* EINVAL: it has the machine's user ids. */
	if (pidfd < 0 || (ns_enter(pidfd, CLONE_NEWUSER | CLONE_NEWNS, &e) && (errno != EINVAL || ns_enter(pidfd, CLONE_NEWNS, &e))))
		_exit(1);
	root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);
	dir = path_root_open(root, "dev/shm", O_PATH | O_DIRECTORY, 0, &e);
	m = dir < 0 ? -1 : mount_clone(dir, "", false, &e);
	if (m >= 0)
		fd_send(sock, "m", 1, &m, 1, &e);
	_exit(0);
}

/* /dev/shm of the container whose IPC is joined. Somebody has to go in for it: mounts can be cloned only where they are mounted,
 * and what lies at that path is for the other one to say. */
static int clone_shm(int64_t pid, struct err *e)
{
	int pair[2], m = -1;
	size_t n = 1;
	pid_t child;
	char byte;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
		return err_sys(e, "make a socket");
	child = proc_clone(0, -1, NULL, e);
	if (child == 0)
		shm_child(pid, pair[1]);
	close(pair[1]);
	if (child > 0 && (fd_recv(pair[0], &byte, 1, &m, &n, e) < 1 || n != 1)) {
		err_set(e, EIO, "/dev/shm of the container whose IPC is joined cannot be had");
		m = -1;
	}
	close(pair[0]);
	while (child > 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR)
		;
	return m;
}

/* A new volume takes the image's files when it is first mounted (rootfs.c). Who comes meanwhile waits until all are there, and does not copy them
 * as well. One lock for all volumes of an account: so no two starts wait for each other. */
static int lock_volume(struct birth *b, struct str account, struct str name, struct err *e)
{
	auto_fd files = runtime_volume_open(b->rt, account, name, e);
	int empty = files < 0 ? -1 : copy_is_due(files, e);

	if (empty >= 0 && b->volumes < 0)
		b->volumes = path_open(b->rt->data, arena_printf(b->arena, "fs/volumes/%.*s", STR_ARG(account)).p, O_RDONLY | O_DIRECTORY, 0, e);
	if (empty < 0 || b->volumes < 0)
		return -1;
	if (b->fills)
		return 0;
	b->fills = empty;
	return flock(b->volumes, empty ? LOCK_EX : LOCK_SH) ? err_sys(e, "wait for who fills it") : 0;
}

static int add_mount(struct birth *b, const struct runtime_mount *m, int userns, int *fds, size_t *n, struct err *e)
{
	struct str account, name;

	if (!mount_has_source(m))
		return 0;
	if (*n >= FD_PASS_MAX - 1)
		return err_set(e, E2BIG, "more than %d mounts", FD_PASS_MAX - 9);
	if (m->kind == MOUNT_SOCKET)
		return add_fd(guest_socket_mount(b->rt, b->arena, b->s->id, m->source, userns, &b->sockets, e), fds, n);
	if (m->kind == MOUNT_TIMEZONE)
		return add_file(b, arena_printf(b->arena, "timezone-%zu", *n).p, timezone_file(b->arena, m->source), userns, fds, n, e);
	if (m->kind == MOUNT_PROGRAM)
		return add_program(b, userns, fds, n, e);
	if (m->kind == MOUNT_TMPFS) {
		str_cut(m->source, '/', &account, &name);
		if (runtime_volume_create(b->rt, account, name, m->created_ns, 0, e) ||
		    add_fd(tmpfs_volume_open(b->rt, b->arena, m, userns, &b->tmpfs, e), fds, n))
			return err_wrap(e, "volume %.*s", STR_ARG(name));
		return 0;
	}
	if (m->kind == MOUNT_VOLUME && (!str_cut(m->source, '/', &account, &name) ||
	    runtime_volume_prepare(b->rt, b->s, m, e) ||
	    lock_volume(b, account, name, e)))
		return err_wrap(e, "volume %.*s", STR_ARG(str_head(m->source, 300)));
	return add_fd(mount_source(b->rt, b->arena, m, userns, e), fds, n);
}

static int send_mounts(struct birth *b, struct err *e)
{
	struct birth_msg m = { .kind = BIRTH_MOUNTS };
	struct str own = arena_printf(b->arena, "fs/containers/%s", b->id);
	int fds[FD_PASS_MAX], rc = -1;
	auto_fd userns = -1;
	size_t n = 0;

	if (b->s->uid_first) {
		userns = ns_open(b->pid, "user", e);
		if (userns < 0)
			return -1;
	}
	if (add_fd(mapped_clone(b->rt->data, "fs/layers", userns, e), fds, &n) ||
	    add_fd(mapped_clone(b->rt->data, own.p, userns, e), fds, &n) ||
	    add_file(b, "hosts", b->s->etc_hosts, userns, fds, &n, e) ||
	    add_file(b, "resolv.conf", b->s->etc_resolv, userns, fds, &n, e) ||
	    add_file(b, "hostname", b->s->etc_hostname, userns, fds, &n, e) ||
	    (!b->s->privileged && add_fd(fd_take(&b->dev), fds, &n)) ||
	    (b->s->devices.n && !b->s->privileged &&
	     add_fd(devices_mount(&b->s->devices, (uint32_t)b->s->uid_first, e), fds, &n)) ||
	    (b->s->ipc_pid && add_fd(clone_shm(b->s->ipc_pid, e), fds, &n)))
		goto out;
	for (size_t i = 0; i < b->s->mounts.n; i++)
		if (add_mount(b, &b->s->mounts.v[i], userns, fds, &n, e))
			goto out;
	m.code = b->view_mount >= 0;
	if (m.code)
		fds[n++] = fd_take(&b->view_mount);
	rc = birth_send(b->sync, &m, fds, n, e);
out:
	while (n)
		close(fds[--n]);
	return rc;
}

static int attach_network(struct birth *b, struct err *e)
{
	auto_fd net = -1;

	if (b->s->net != NET_OWN || !b->rt->net_attach)
		return 0;
	net = ns_open(b->pid, "net", e);
	if (net < 0 || b->rt->net_attach(b->rt, b->s, net, e))
		return err_wrap(e, "network");
	return 0;
}

/* They are named by the numbers that the node saw. Who ended since leaves his to anybody on the machine, another account's container even,
 * and a start may take seconds: so each process is held first, must be of the container that is meant, and must live when all is joined. */
static int joined_hold(struct birth *b, struct err *e)
{
	const struct { int64_t pid; struct str id; } all[] = {
		{ b->s->net == NET_JOIN ? b->s->net_pid : 0, b->s->net_id }, { b->s->ipc_pid, b->s->ipc_id }, { b->s->pid_pid, b->s->pid_id },
	};

	for (int i = 0; i < 3; i++) {
		if (!all[i].pid)
			continue;
		b->joined[i] = proc_pidfd((pid_t)all[i].pid, e);
		if (b->joined[i] < 0 || (all[i].id.n && !runtime_has(b->rt, all[i].id, (pid_t)all[i].pid)))
			return err_set(e, EBUSY, "cannot join a container that has just ended");
	}
	return 0;
}

static int joined_check(const struct birth *b, struct err *e)
{
	for (int i = 0; i < 3; i++)
		if (b->joined[i] >= 0 && proc_pidfd_signal(b->joined[i], 0, NULL))
			return err_set(e, EBUSY, "a container that it joins has just ended");
	return 0;
}

/* What init says next. 1 a message, 0 it executed (the socket closed), -1. Its root file system may ask for our view meanwhile.
 * `exposed`: to the tenant's seccomp profile, or to SIGSTOP from a container whose processes it shares. Else only the kernel keeps it waiting. */
static int next(struct birth *b, bool exposed, struct birth_msg *m, int *fds, size_t *nfds, struct err *e)
{
	size_t room = *nfds;
	int n = procview_wait(&b->view, b->sync, exposed ? HELD_UP_S * 1000 : -1);

	if (n < 0)
		return err_sys(e, "wait for the container's first process");
	if (n == 0)
		return err_set(e, ETIMEDOUT, "the container's program did not start within %d s: was it stopped, or does its seccomp profile deny execve?", HELD_UP_S);
	n = birth_recv(b->sync, m, fds, nfds, e);
	if (n == 1 && m->kind == BIRTH_LISTENER) {
		if (*nfds == 1 && b->listener < 0)
			b->listener = fds[0];
		else
			while (*nfds)
				close(fds[--*nfds]);
		*nfds = room;
		return next(b, exposed, m, fds, nfds, e);
	}
	if (n == 1 && m->kind == BIRTH_FAILED) {
		b->exit_code = m->exit_code;
		return err_set(e, m->code, "%s", m->text);
	}
	return n;
}

/* The last shim of this container may still be here, and take away what has the container's name: its socket is the last of that. Not for ever: a
 * shim that does not listen is left to itself, and what is starting can be neither stopped nor removed. Its mounts may take longer, minutes while
 * others write a lot: nobody uses them any more, so the overlay is mounted anew beside them (`index=off`, os/mount.c). */
static void lock_take(struct birth *b)
{
	struct str sock = arena_printf(b->arena, "shim/%s.sock", b->id);
	int64_t until = clock_mono_ms() + (faccessat(b->rt->run, sock.p, F_OK, 0) ? MOUNTS_MS : LAST_RUN_MS);

	b->lock = path_open(b->rt->data, arena_printf(b->arena, "fs/containers/%s/lock", b->id).p, O_RDONLY | O_CREAT, 0600, NULL);
	for (int wait = 1; b->lock >= 0 && flock(b->lock, LOCK_EX | LOCK_NB) && clock_mono_ms() < until; wait = wait < 16 ? wait * 2 : 16)
		clock_sleep_ms(wait);
}

/* The frame of start_at() stays for as long as the container runs, so what is done only once has frames of its own. */
#define ONCE __attribute__((noinline))

/* Making the namespaces and mounts takes more than a small package may use in one period, the more so on a crowded machine, and
 * init would stand still until the next. So the quota comes late: before the tenant's program, or while volumes may be filled. */
static int limit_cpu(struct birth *b, struct err *e)
{
	struct cgroup_limits l = { .cpu_quota_us = b->s->cpu_quota_us, .cpu_period_us = b->s->cpu_period_us, .swappiness = -1 };

	return l.cpu_quota_us > 0 ? cgroup_update(&b->rt->cgroups, b->id, &l, e) : 0;
}

ONCE static int bring_up(struct birth *b, struct err *e)
{
	struct birth_msg m;
	struct err network;
	int master = -1, n, unwired;
	size_t nfds = 1;
	bool lent;

	close(b->inside.sync);
	b->inside.sync = -1;
	b->pidfd = proc_pidfd(b->pid, e);
	if (b->pidfd < 0)
		return -1;
	if (b->s->uid_first && !b->s->userns_pid && ns_map_ids(b->pid, (uint32_t)b->s->uid_first, 65536, e))
		return -1;
	if ((b->s->nesting || (b->s->is_system && b->rt->cgroups.version == 2)) &&
	    cgroup_delegate(&b->rt->cgroups, b->id, b->pid, (uid_t)b->s->uid_first, e))
		return -1;
	lent = runtime_disk_lend(b->rt, b->s->id);
	if (send_mounts(b, e))
		return -1;
	unwired = attach_network(b, &network);
	if (b->s->mounts.n && limit_cpu(b, e))
		return -1;
	n = next(b, b->s->pid_pid, &m, &master, &nfds, e);
	if (n == 0)
		return err_set(e, EPIPE, "the container's first process died while it was set up");
	if (n > 0 && unwired) {                       /* not because it had ended: it says itself why */
		*e = network;
		return -1;
	}
	if (n < 0 || joined_check(b, e) || (b->mounts = ns_open(b->pid, "mnt", e)) < 0)
		return -1;
	if (!b->s->mounts.n && limit_cpu(b, e))
		return -1;
	/* Only now: the root of its cgroup namespace is the group that init was in. */
	if (b->s->nesting && cgroup_delegate_controllers(&b->rt->cgroups, b->id, b->pid, b->agent.pid, e))
		return -1;
	if (lent && runtime_create(b->rt, b->s->id, b->s->disk, e))
		return -1;
	runtime_container_confine(b->rt, b->s);
	fd_close(&b->volumes);
	if (b->s->tty) {
		if (nfds != 1)
			return err_set(e, EBADMSG, "no terminal came from the container");
		b->io.master = master;
		fd_nonblock(master, true);
	}
	m = (struct birth_msg){ .kind = BIRTH_GO };
	nfds = 1;
	/* The socket also closes when init is killed before its execve; killed just after it looks the same: the shim reports it. */
	return birth_send(b->sync, &m, NULL, 0, e) || next(b, true, &m, &master, &nfds, e) < 0 ? -1 : 0;
}

/* A machine without FUSE, or one that keeps it from us: no files of the view (the node role says so). */
static int make_view(struct birth *b, struct err *e)
{
	if (!b->s->cpu_view)
		return 0;
	b->view_mount = procview_open(&b->view, b->rt, b->s, e);
	return b->view_mount < 0 && err_is_shortage(e) ? -1 : 0;
}

static int make_group(struct birth *b, struct err *e)
{
	struct cgroups *g = &b->rt->cgroups;
	struct cgroup_limits l;

	if (runtime_limits(b->s, b->arena, &l, e))
		return -1;
	l.cpu_quota_us = 0;                           /* see limit_cpu() */
	/* It may be left over from a shim that died, with a workload that nobody hears: there is one at a time. And what it counted is not ours. */
	if (cgroup_kill(g, b->id, e) || cgroup_remove(g, b->id, 2000, e) ||
	    (b->place && cgroup_rename(g, b->place->group, b->id, e)) || cgroup_create(g, b->id, &l, e))
		return -1;
	return b->s->uid_first ? cgroup_hide(g, b->id, e) : 0;
}

/* While the agent clones init, which does nothing before BIRTH_MOUNTS. */
static int meanwhile(struct birth *b, struct err *e)
{
	if ((b->place && make_group(b, e)) || make_view(b, e))
		return -1;
	b->listen = shim_listen(b->rt, b->s->id, e);
	return b->listen < 0 ? -1 : 0;
}

ONCE static int make_init(struct birth *b, struct err *e)
{
	int failed;

	/* The agent, so that execs have the same. Here and not inside: both are rights over the whole machine. */
	if (ulimits_allow(b->agent.pid, &b->s->ulimits, e) || proc_oom_score(b->agent.pid, b->s->oom_score_adj, e) || joined_hold(b, e) ||
	    agent_ask_init(&b->agent, b->s, &b->inside, e))
		return -1;
	failed = meanwhile(b, e);
	b->pid = agent_answer(&b->agent, failed ? &(struct err){ 0 } : e); /* undo() needs it */
	return failed || b->pid < 0 ? -1 : 0;
}

ONCE static int prepare(struct birth *b, struct err *e)
{
	struct runtime_devices named = b->s->devices;
	char path[128];

	if (check_spec(b->s, e) || devices_expand(b->arena, &named, &b->s->devices, e) || runtime_create(b->rt, b->s->id, b->s->disk, e))
		return -1;
	lock_take(b);                                 /* first: until its shim has gone, what has the container's name may be taken away by that */
	snprintf(path, sizeof path, "containers/%s/exit", b->id);
	unlinkat(b->rt->data, path, 0);
	if (make_devices(b, e) || make_io(b, e))
		return -1;
	return !b->place && (make_group(b, e) || agent_start(&b->agent, b->rt, b->id, b->s, &b->inside, e)) ? -1 : 0;
}

ONCE static void undo(struct birth *b)
{
	char path[96];
	int status;

	if (b->pid > 0)
		kill(b->pid, SIGKILL);
	if (b->agent.pid > 0)
		close(b->agent.sock);
	fd_close(&b->sync);                           /* for an init whose agent died before it named it */
	while (waitpid(-1, &status, 0) > 0 || errno == EINTR)
		;
	cgroup_kill(&b->rt->cgroups, b->id, NULL);
	cgroup_remove(&b->rt->cgroups, b->id, 2000, NULL);
	if (b->place)
		cgroup_remove(&b->rt->cgroups, b->place->group, 2000, NULL);
	snprintf(path, sizeof path, "%s.sock", b->id);
	unlinkat(b->rt->held.shims, path, 0);
}

ONCE static _Noreturn void give_up(struct birth *b, const struct runtime_attach *attaches, size_t n, int report, const struct err *e)
{
	struct runtime_event ev = { .kind = EVENT_FAILED, .id = b->s->id, .gen = b->s->gen, .exit_code = b->exit_code,
		.time = { clock_wall_ns() }, .error_code = e->code, .error = str_of(e->msg) };

	for (size_t i = 0; i < n; i++)
		close(attaches[i].fd);
	fuse_close(&b->view.fuse);                    /* who waits for an answer would not end */
	tmpfs_release(b->tmpfs);
	undo(b);
	event_send(report, &ev);
	fd_close(&b->mounts);                         /* before the lock: an exit lets go of that first */
	_exit(0);
}

void runtime_start(struct runtime *rt, const struct runtime_spec *s, const struct runtime_attach *attaches, size_t n, int report)
{
	struct arena a = ARENA_INIT;

	arena_keep_blocks(false);                     /* as the node does: a shim is small */
	proc_reset_signals();
	signal(SIGPIPE, SIG_IGN);
	start_at(&a, rt, s, attaches, n, report, NULL);
}

void start_at(struct arena *a, struct runtime *rt, const struct runtime_spec *s, const struct runtime_attach *attaches, size_t n, int report,
	      const struct birthplace *place)
{
	struct runtime_spec own = *s;
	struct birth b = { .rt = rt, .s = &own, .arena = a, .sync = -1, .inside = { -1, -1, -1, -1 }, .io = { -1, -1, -1, -1 },
		.pidfd = -1, .listen = -1, .exit_code = 128, .agent = { .sock = -1 }, .place = place, .view.fuse.fd = -1, .view_mount = -1, .listener = -1, .volumes = -1,
		.joined = { -1, -1, -1 }, .dev = -1, .null = -1, .lock = -1, .mounts = -1 };
	int *keep = arena_new_n(a, int, n + 2 * s->mounts.n + CGROUP_KINDS + HELD_FDS + 22);
	struct opened_secrets secrets = { 0 };
	struct err e = { 0 };
	size_t k = 0, lasting;

	if (place) {
		b.agent = place->agent;
		keep[k++] = b.agent.sock;
	}
	keep[k++] = report;
	for (size_t i = 0; i < n; i++)
		keep[k++] = attaches[i].fd;
	k += held_list(rt, keep + k);
	lasting = k;                                  /* the rest is for the start alone */
	keep[k++] = rt->data;
	keep[k++] = rt->run;
	for (int i = 0; i < CGROUP_KINDS; i++)
		keep[k++] = rt->cgroups.parent[i];
	fd_close_others(keep, k);
	proc_set_name("triton-shim");
	umask(022);
	setsid();
	/* The next node role makes again what this one did not see the end of: two births at once would undo each other. */
	if (prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != rt->owner || chdir("/"))
		_exit(1);
	snprintf(b.id, sizeof b.id, "%.*s", STR_ARG(str_head(s->id, 64)));
	if (secrets_open(rt, a, &own, &secrets, &e) || prepare(&b, &e) || make_init(&b, &e) || bring_up(&b, &e))
		give_up(&b, attaches, n, report, &e);
	secrets_close(&secrets);
	close(b.sync);
	close(b.inside.in);
	close(b.inside.out);
	close(b.inside.err);
	k = lasting;
	keep[k++] = b.agent.sock;
	keep[k++] = b.pidfd;
	keep[k++] = b.listen;
	keep[k++] = b.io.in;
	keep[k++] = b.io.out;
	keep[k++] = b.io.err;
	keep[k++] = b.io.master;
	keep[k++] = b.view.fuse.fd;
	keep[k++] = b.listener;
	keep[k++] = b.null;
	keep[k++] = b.lock;
	keep[k++] = b.mounts;
	for (size_t i = 0; b.sockets && i < b.sockets->n; i++)
		keep[k++] = b.sockets->v[i].fd;
	for (const struct tmpfs_hold *h = b.tmpfs; h; h = h->next) {
		keep[k++] = h->users;
		keep[k++] = h->ns;
	}
	fd_close_others(keep, k);
	held_only(rt);
	shim_run(&(struct shim_start){ .rt = rt, .spec = &own, .view = &b.view, .listener = b.listener, .pid = b.pid,
		.pidfd = b.pidfd, .report = report, .listen = b.listen, .null = b.null, .lock = b.lock, .mounts = b.mounts,
		.agent = b.agent, .io = b.io, .tmpfs = b.tmpfs, .sockets = b.sockets, .attaches = attaches, .nattaches = n }, &e);
	give_up(&b, attaches, n, report, &e);
}
