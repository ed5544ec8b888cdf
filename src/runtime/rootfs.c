/* The root file system of a container, made by its own init inside its user and mount namespace. What is the host's comes in as
 * descriptors of detached mounts (BIRTH_MOUNTS); all paths below the root are resolved in the root. */
#include "runtime/parts.h"
#include "runtime/sysctls.h"
#include "base/clock.h"
#include "model/volume/share.h"
#include "runtime/build.h"
#include "model/volume/binds.h"
#include "model/messages.h"
#include "os/mount.h"
#include "os/path.h"
#include "os/pty.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>

#define LAYERS_MAX 500                                /* overlayfs' own limit */

static int mount_at(int root, const char *path, const char *fstype, const struct mount_option *o, size_t n, unsigned attrs, struct err *e)
{
	auto_fd target = path_root_mkdirs(root, path, 0755, e);
	auto_fd m = target < 0 ? -1 : mount_new(fstype, o, n, attrs, e);

	if (m < 0 || mount_attach(m, target, "", e))
		return err_wrap(e, "mount %s", path);
	return 0;
}

/* Where an attached mount can be reached although its mount point is hidden: a directory takes any number of mounts on top, and the
 * descriptor of the clone stays valid. Those below the old root leave with it; each on "/" takes an unmount, which waits for all CPUs. */
static int stow(int mount, struct err *e)
{
	return mount_attach(mount, AT_FDCWD, "/etc", NULL) == 0 ? 0 : mount_attach(mount, AT_FDCWD, "/", e);
}

static void lowers_close(const int *lower, size_t n)
{
	while (n)
		close(lower[--n]);
}

/* Of fs/layers, highest first, as overlayfs wants them: LAYERS_MAX descriptors at most. Returns how many, -1: none is open. */
static int lowers_open(int layers, const struct strs *names, int *lower, struct err *e)
{
	size_t n = 0;

	if (names->n == 0 || names->n > LAYERS_MAX)
		return err_set(e, EINVAL, "an image of %zu layers", names->n);
	for (; n < names->n; n++) {
		char name[72];

		snprintf(name, sizeof name, "%.*s", STR_ARG(names->v[names->n - 1 - n]));
		lower[n] = path_open(layers, name, O_PATH | O_DIRECTORY, 0, e);
		if (lower[n] < 0) {
			lowers_close(lower, n);
			return err_wrap(e, "%simage layer", e->code == ENOENT ? "the image is lost, so deploy, build or pull it again: " : "");
		}
	}
	return (int)n;
}

static int work_of_life(int own, struct err *e)
{
	return path_open(own, "work", O_PATH | O_DIRECTORY, 0, e);
}

/* A mount empties its work directory, also when another one uses it: then that cannot make files any more. So each process that copies
 * files of a container has one of its own as long as it lives; they stay, for the next. */
static int work_of_copy(int own, struct err *e)
{
	for (unsigned i = 0;; i++) {
		char name[24];
		auto_fd work = -1;
		int lock;

		snprintf(name, sizeof name, "work/copy%u", i);
		work = path_mkdirs(own, name, 0700, e);
		if (work < 0)                         /* the disk is full: files can still be read */
			return work_of_life(own, e);
		lock = path_open(work, ".", O_RDONLY | O_DIRECTORY, 0, e);
		if (lock < 0)
			return -1;
		if (flock(lock, LOCK_EX | LOCK_NB) == 0)
			return fd_take(&work);        /* `lock` stays open until the process ends */
		close(lock);
	}
}

static int overlay(const struct runtime_spec *s, int layers, int own, int (*work_open)(int own, struct err *e), struct err *e)
{
	int lower[LAYERS_MAX], n, upper = -1, work = -1, merged = -1, root = -1;

	if (stow(layers, e) || stow(own, e))
		return -1;
	n = lowers_open(layers, &s->layers, lower, e);
	if (n < 0)
		return -1;
	upper = path_open(own, "upper", O_PATH | O_DIRECTORY, 0, e);
	work = upper < 0 ? -1 : work_open(own, e);
	merged = work < 0 ? -1 : path_open(own, "merged", O_PATH | O_DIRECTORY, 0, e);
	if (merged >= 0 && mount_overlay(merged, lower, (size_t)n, upper, work, false, e) == 0)
		root = path_open(own, "merged", O_PATH | O_DIRECTORY, 0, e); /* now the overlay's root */
	lowers_close(lower, (size_t)n);
	fd_close(&upper);
	fd_close(&work);
	fd_close(&merged);
	return root;
}

/* The machine's own, as this process sees it: for namespaces that are the machine's, whose file systems only its root may mount. */
static int bind_host(int root, const char *path, unsigned attrs, struct err *e)
{
	char from[40];
	auto_fd target = path_root_mkdirs(root, path, 0755, e);
	auto_fd m = -1;

	snprintf(from, sizeof from, "/%s", path);
	m = target < 0 ? -1 : mount_clone(AT_FDCWD, from, true, e);
	if (m < 0 || mount_set(m, attrs, true, -1, e) || mount_attach(m, target, "", e))
		return err_wrap(e, "mount %s", from);
	return 0;
}

/* What was mounted there, now that all mount points in it are made. */
static int close_directory(int root, const char *path, unsigned attrs, struct err *e)
{
	auto_fd top = path_root_open(root, path, O_PATH | O_DIRECTORY, 0, e);

	return top < 0 ? -1 : mount_set(top, attrs, false, -1, e);
}

/* Masks are put on by these names later. A link could lead elsewhere by then, by way of a volume, and leave all of it open (CVE-2023-28642). */
static int plain_directory(int root, const char *name, struct err *e)
{
	auto_fd dir = path_mkdirs(root, name, 0755, e);

	if (dir < 0 && (e->code == ELOOP || e->code == ENOTDIR))
		return err_set(e, EINVAL, "/%s must be a directory in the image, or not be there", name);
	return dir < 0 ? -1 : 0;
}

/* The container's own control group, as its root: what a JVM or a Go program reads its limits from. `controller`: of version 1, or NULL. A kernel that does not
 * want this is no reason not to start. */
static int own_group(int root, const char *path, const char *controller, unsigned attrs, struct err *e)
{
	if (mount_at(root, path, controller ? "cgroup" : "cgroup2", &(struct mount_option){ controller, NULL }, controller != NULL, attrs, e) == 0)
		return 0;
	return e->code == EPERM || e->code == EBUSY || e->code == EINVAL || e->code == ENOENT || e->code == ENODEV ? 0 : -1;
}

static int make_proc_sys(const struct runtime_spec *s, int root, struct err *e)
{
	static const char *const v1[] = { "memory", "cpu", "cpuacct", "cpuset", "devices", "freezer", "blkio", "pids" };
	unsigned safe = MOUNT_NOSUID | MOUNT_NODEV | MOUNT_NOEXEC, ro = s->privileged || s->nesting ? 0 : MOUNT_RO;

	if (plain_directory(root, "proc", e) || plain_directory(root, "sys", e))
		return -1;
	if (s->pid_host && s->uid_first ? bind_host(root, "proc", safe, e) : mount_at(root, "proc", "proc", NULL, 0, safe, e))
		return -1;
	if (mount_at(root, "sys", "sysfs", NULL, 0, safe | ro, e)) /* not the owner of the network namespace (net=host) */
		return e->code == EPERM ? bind_host(root, "sys", ro, e) : -1;
	if (s->cgroup_host && s->uid_first)
		return bind_host(root, "sys/fs/cgroup", ro, e);
	if (s->nesting || faccessat(AT_FDCWD, "/sys/fs/cgroup/memory", F_OK, 0))
		return own_group(root, "sys/fs/cgroup", NULL, s->is_system ? safe : safe | ro, e);
	if (mount_at(root, "sys/fs/cgroup", "tmpfs", (struct mount_option[]){ { "mode", "755" } }, 1, safe, e))
		return -1;
	for (size_t i = 0; i < sizeof v1 / sizeof *v1; i++) {
		char path[40];

		snprintf(path, sizeof path, "sys/fs/cgroup/%s", v1[i]);
		if (own_group(root, path, v1[i], safe | ro, e))
			return -1;
	}
	return close_directory(root, "sys/fs/cgroup", safe | ro, e);
}

/* One that was made outside. */
static int attach_at(int root, const char *path, int mount, struct err *e)
{
	auto_fd target = path_root_mkdirs(root, path, 0755, e);

	return target < 0 || mount_attach(mount, target, "", e) ? err_wrap(e, "mount /%s", path) : 0;
}

/* `nodes`: the mount of runtime/devices.c. A privileged container has the machine's own /dev. */
static int add_devices(const struct runtime_spec *s, int root, int nodes, struct err *e)
{
	if (stow(nodes, e))
		return -1;
	for (size_t i = 0; i < s->devices.n; i++) {
		auto_arena a = ARENA_INIT;
		auto_fd target = path_root_mkfile(root, arena_cstr(&a, s->devices.v[i].container_path), 0666, e);
		auto_fd node = -1;
		char name[24];

		snprintf(name, sizeof name, "%zu", i);
		node = target < 0 ? -1 : mount_clone(nodes, name, false, e);
		if (node < 0 || mount_attach(node, target, "", e))
			return err_wrap(e, "device %.*s", STR_ARG(str_head(s->devices.v[i].container_path, 100)));
	}
	return 0;
}

/* `dev`: the mount of devices_standard(). A privileged container has none, but the machine's devices: the kernel's one devtmpfs. */
static int make_dev(const struct runtime_spec *s, int root, int dev, struct err *e)
{
	static const char *const links[][2] = {
		{ "/proc/self/fd", "fd" }, { "/proc/self/fd/0", "stdin" }, { "/proc/self/fd/1", "stdout" },
		{ "/proc/self/fd/2", "stderr" }, { "pts/ptmx", "ptmx" }, { "/proc/kcore", "core" },
	};
	unsigned safe = MOUNT_NOSUID | MOUNT_NODEV | MOUNT_NOEXEC;
	auto_arena a = ARENA_INIT;
	struct str size = arena_printf(&a, "%lld", (long long)(s->shm_size > 0 ? s->shm_size : 64 << 20));
	struct mount_option pts[] = { { "newinstance", NULL }, { "ptmxmode", "0666" }, { "mode", "0620" }, { "gid", "5" },
		{ "max", "1024" } };                  /* all containers together have a million (os/machine.h) */
	struct mount_option shm[] = { { "mode", "1777" }, { "size", size.p } };

	if (s->privileged ? mount_at(root, "dev", "devtmpfs", NULL, 0, MOUNT_NOSUID, e) : attach_at(root, "dev", dev, e))
		return -1;
	for (size_t i = 0; !s->privileged && i < sizeof links / sizeof *links; i++)
		if (symlinkat(links[i][0], dev, links[i][1]))
			return err_sys(e, "link /dev/%s", links[i][1]);
	if (mount_at(root, "dev/pts", "devpts", pts, 5, MOUNT_NOSUID | MOUNT_NOEXEC, e))
		return -1;
	if (s->ipc_host && s->uid_first) {            /* not every machine has queues mounted */
		if (faccessat(AT_FDCWD, "/dev/mqueue", F_OK, 0) == 0 && bind_host(root, "dev/mqueue", safe, e))
			return -1;
		return bind_host(root, "dev/shm", safe, e);
	}
	if (mount_at(root, "dev/mqueue", "mqueue", NULL, 0, safe, e))
		return -1;
	if (s->ipc_host)
		return bind_host(root, "dev/shm", safe, e);
	if (s->ipc_pid)                               /* the other one's comes by descriptor */
		return 0;
	return s->no_shm ? 0 : mount_at(root, "dev/shm", "tmpfs", shm, 2, safe, e);
}

/* The next of the descriptors that a spec has or has not; -1 when it is missing. */
static int take_fd(const int **fds, size_t *nfds, const char *what, struct err *e)
{
	if (*nfds == 0)
		return err_set(e, EINVAL, "%s has no descriptor", what);
	--*nfds;
	return *(*fds)++;
}

/* As with runc it has the mode of the directory that it covers, or 1777 if there is none. A mount point that we make in the root gets that
 * mode too, so that the next start finds the same. */
static int add_tmpfs(const struct runtime_mount *m, int root, const char *path, struct err *e)
{
	auto_fd target = path_root_open(root, path, O_PATH | O_DIRECTORY, 0, e), fs = -1;
	bool is_new = target < 0 && e->code == ENOENT;
	struct stat st, top;

	if (is_new)
		target = path_root_mkdirs(root, path, 0755, e);
	if (target < 0)
		return -1;
	if (fstat(target, &st) || fstat(root, &top) || (is_new && st.st_dev == top.st_dev && fchmodat(target, ".", 01777, 0)))
		return err_sys(e, "prepare the mount point");
	fs = tmpfs_new(m, is_new ? 01777 : st.st_mode & 07777, e);
	return fs < 0 || mount_set(fs, m->read_only ? MOUNT_RO : 0, false, -1, e) ? -1 : mount_attach(fs, target, "", e);
}

/* --mount type=image: what its layers make together, or the path in it, as a detached mount. It is put together on top of the container's
 * own upper directory, which the root's overlay has in hand and nobody looks up any more; that goes with the old root. An overlay also of one layer:
 * its files are other accounts', too, and a lease on one would keep those from opening it. */
static int image_open(const struct runtime_mount *m, int layers, int own, struct err *e)
{
	auto_arena a = ARENA_INIT;
	int lower[LAYERS_MAX], n = lowers_open(layers, &m->layers, lower, e);
	auto_fd place = -1, top = -1, sub = -1;

	if (n < 0)
		return -1;
	place = path_open(own, "upper", O_PATH | O_DIRECTORY, 0, e);
	if (place >= 0 && mount_overlay(place, lower, (size_t)n, -1, -1, false, e) == 0)
		top = path_open(own, "upper", O_PATH | O_DIRECTORY, 0, e);
	lowers_close(lower, (size_t)n);
	if (top < 0)
		return -1;
	if (!m->subpath.n)
		return mount_clone(top, "", false, e);
	sub = path_root_open(top, arena_cstr(&a, m->subpath), O_PATH, 0, e);
	return sub < 0 ? -1 : mount_clone(sub, "", false, e);
}

/* Only an attached mount can be cloned, so a served volume is put where an image would be. */
static int served_subpath_open(const struct runtime_mount *m, int volume, int own, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd place = path_open(own, "upper", O_PATH | O_DIRECTORY, 0, e), sub = -1;

	if (place < 0 || mount_attach(volume, place, "", e))
		return -1;
	sub = path_root_open(volume, arena_cstr(&a, m->subpath), O_PATH, 0, e);
	if (sub < 0 && e->code == ENOENT && volume_path_holds_binds(m->source))
		return err_set(e, ENOENT, MSG_NO_BIND_SOURCE ": %.*s; " BIND_REMEDY, STR_ARG(str_head(m->subpath, 200)));
	return sub < 0 ? -1 : mount_clone(sub, "", false, e);
}

/* As runtime_volume_create() made it. */
static bool is_untouched(const struct stat *volume)
{
	return volume->st_uid == 0 && volume->st_gid == 0 && (volume->st_mode & 07777) == 0755;
}

/* The lock of start.c does not reach other nodes. 1: `*lock` is ours and the volume is still to be filled; 0: another has filled it. */
static int fill_lock(int volume, bool served, int *lock, struct err *e)
{
	int64_t until_ms = clock_mono_ms() + 120000;

	*lock = path_open(volume, ".", O_RDONLY | O_DIRECTORY, 0, e);
	for (; *lock >= 0; clock_sleep_ms(20)) {
		bool ours = (served ? ioctl(*lock, SHARE_IOCTL_FILL, 0) : flock(*lock, LOCK_EX | LOCK_NB)) == 0;
		int due = ours || errno == EAGAIN ? copy_is_due(volume, e) : err_sys(e, "lock the volume");

		if (ours || due <= 0)
			return due;
		if (clock_mono_ms() > until_ms)
			return err_set(e, EBUSY, "another container is still filling it; try again");
	}
	return -1;
}

/* Of an empty directory a new volume takes the owner and mode: images make one for a user who is not root. */
static int fill(int from, int volume, bool served, struct err *e)
{
	auto_fd lock = -1;
	struct stat st;
	int due = fstat(volume, &st) ? err_sys(e, "look at a volume") : copy_is_due(volume, e);
	int nothing = due > 0 && !is_untouched(&st) ? copy_is_empty(from, e) : 0;

	if (due > 0 && copy_is_empty(from, NULL) == 0)
		due = fill_lock(volume, served, &lock, e);
	if (due < 0 || nothing < 0)
		return -1;
	return due && !nothing ? copy_fill(from, volume, e) : 0;
}

static int wrong_type(const struct runtime_mount *m, struct err *e)
{
	const char *what = "not a directory: Are you trying to mount a directory onto a file (or vice-versa)?";

	if (m->kind == MOUNT_VOLUME && volume_path_holds_binds(m->source))
		return err_set(e, ENOTDIR, "%s Check %.*s; " BIND_REMEDY, what, STR_ARG(str_head(m->subpath, 200)));
	if (m->kind == MOUNT_VOLUME && !m->subpath.n)
		return err_set(e, ENOTDIR, "%s A volume is a directory, and the image has a file there: name the file's directory in VOLUME or -v", what);
	return err_set(e, ENOTDIR, "%s Check if the specified host path exists and is the expected type", what);
}

static int own_device_open(int root, const char *path, struct err *e)
{
	auto_fd node = path_root_open(root, path, O_PATH | O_NOFOLLOW, 0, e);

	return node < 0 ? -1 : mount_clone(node, "", false, e);
}

/* `fd`: of what is not made here; `base`: fs/layers and the container's own files, as in rootfs_enter(). */
static int add_mount(const struct runtime_mount *m, int root, int fd, const int *base, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const char *path = arena_cstr(&a, m->target);
	auto_fd target = -1, image = -1;
	struct stat st, there;

	if (m->kind == MOUNT_TMPFS && !mount_has_source(m))
		return add_tmpfs(m, root, path, e);
	if (m->kind == MOUNT_SECRET && (fd = image = build_secret_mount(m, e)) < 0)
		return -1;
	if (m->kind == MOUNT_OWN_DEVICE && (fd = image = own_device_open(root, arena_cstr(&a, m->source), e)) < 0)
		return -1;
	if (m->kind == MOUNT_SERVED && m->subpath.n && (fd = image = served_subpath_open(m, fd, base[1], e)) < 0)
		return -1;
	if (m->kind == MOUNT_IMAGE) {
		fd = image = image_open(m, base[0], base[1], e);
		if (fd < 0)
			return err_wrap(e, "image %.*s", STR_ARG(str_head(m->source, 200)));
	}
	if (fstat(fd, &st))
		return err_sys(e, "look at a volume");
	target = S_ISDIR(st.st_mode) ? path_root_mkdirs(root, path, 0755, e) : path_root_mkfile(root, path, 0644, e);
	if (target >= 0 && fstat(target, &there))
		return err_sys(e, "look at a mount point");
	if (target < 0 ? e->code == ENOTDIR : S_ISDIR(st.st_mode) != S_ISDIR(there.st_mode))
		return wrong_type(m, e);
	if (target < 0 || (m->seeded && fill(target, fd, m->kind == MOUNT_SERVED, e)))
		return -1;
	if (mount_set(fd, m->read_only ? MOUNT_RO : 0, !m->top_read_only, -1, e))
		return -1;
	return mount_attach(fd, target, "", e) ? -1 : build_mount_finish(m, root, path, base[1], e);
}

static size_t depth_of(struct str path)
{
	struct str rest = path, part;
	size_t n = 0;

	while (str_next(&rest, '/', &part))
		n += part.n > 0;
	return n;
}

/* Our files of /etc: those that have a text, and a descriptor each. */
static size_t etc_files(const struct runtime_spec *s, const char **paths)
{
	size_t n = 0;

	if (s->etc_hosts.n)
		paths[n++] = "etc/hosts";
	if (s->etc_resolv.n)
		paths[n++] = "etc/resolv.conf";
	if (s->etc_hostname.n)
		paths[n++] = "etc/hostname";
	return n;
}

/* Before anything is mounted there, so that a new volume on /etc has it, too: where our files of /etc go, and what programs look for
 * to see that they are in a container, and what is mounted. */
static int make_etc(const struct runtime_spec *s, int root, struct err *e)
{
	const char *paths[3];
	size_t n = etc_files(s, paths);
	auto_fd env = path_root_mkfile(root, ".dockerenv", 0755, e);
	auto_fd etc = env < 0 ? -1 : path_root_mkdirs(root, "etc", 0755, e);

	if (etc < 0)
		return -1;
	if (symlinkat("/proc/mounts", etc, "mtab") && errno != EEXIST)
		return err_sys(e, "link /etc/mtab");
	for (size_t i = 0; i < n; i++) {
		const char *name = paths[i] + strlen("etc/");
		auto_fd target = -1;
		struct stat st;

		/* A link, such as systemd-resolved's into /run, gives way to a plain file: a mount could hide its target. */
		if (fstatat(etc, name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISLNK(st.st_mode) && unlinkat(etc, name, 0))
			return err_sys(e, "replace the link /%s", paths[i]);
		target = path_root_mkfile(root, paths[i], 0644, e);
		if (target < 0)
			return -1;
	}
	return 0;
}

static int add_etc(const struct runtime_spec *s, int root, const int *fds, struct err *e)
{
	const char *paths[3];
	size_t n = etc_files(s, paths);

	for (size_t i = 0; i < n; i++) {
		auto_fd target = path_root_mkfile(root, paths[i], 0644, e);

		if (target < 0 || mount_set(fds[i], s->read_only ? MOUNT_RO : 0, false, -1, e) || mount_attach(fds[i], target, "", e))
			return err_wrap(e, "mount %s", paths[i]);
	}
	return 0;
}

/* These are mounted already, and hold no files of the image. */
static bool is_kernel_path(struct str path)
{
	return str_is(path, "/sys") || str_starts(path, STR("/sys/")) || str_is(path, "/dev") || str_starts(path, STR("/dev/")) ||
	       str_starts(path, STR("/proc/"));
}

/* Before anything is mounted: with `-v .:/app -v /app/node_modules`, the outer mount hides the image's files. */
static int fill_volumes(const struct runtime_spec *s, int root, const int *fds, size_t nfds, struct err *e)
{
	for (size_t i = 0, next = 0; i < s->mounts.n && next < nfds; i++) {
		const struct runtime_mount *m = &s->mounts.v[i];
		int volume = mount_has_source(m) ? fds[next++] : -1;
		auto_arena a = ARENA_INIT;
		auto_fd from = -1;

		if (m->kind == MOUNT_SERVED && fstat(volume, &(struct stat){ 0 }))
			return err_set(e, EAGAIN, "volume %.*s: its node does not serve it; see `triton status`", STR_ARG(m->source));
		if ((m->kind != MOUNT_VOLUME && (m->kind != MOUNT_SERVED || m->read_only)) || m->no_copy || is_kernel_path(m->target))
			continue;
		from = path_root_open(root, arena_cstr(&a, m->target), O_PATH | O_DIRECTORY, 0, e);
		if (from < 0 ? !path_is_absent(e->code) : fill(from, volume, m->kind == MOUNT_SERVED, e) != 0)
			return err_wrap(e, "mount %s: copy the image's files into the volume", path_printable(&a, m->target).p);
	}
	return 0;
}

/* Outer mount points first, whatever the order in the spec. `etc` (or NULL) are the descriptors of our files there: they lie on
 * what is mounted on /etc, and below what somebody mounts on one of them. */
static int add_mounts(const struct runtime_spec *s, int root, const int *base, const int *etc, const int *fds, size_t nfds, struct err *e)
{
	if (fill_volumes(s, root, fds, nfds, e))
		return -1;
	for (size_t depth = 0, left = s->mounts.n; (left || depth <= 2) && depth < 2048; depth++) {
		size_t fd = 0;

		if (depth == 2 && etc && add_etc(s, root, etc, e))
			return -1;
		for (size_t i = 0; i < s->mounts.n; i++) {
			const struct runtime_mount *m = &s->mounts.v[i];
			bool has_fd = mount_has_source(m);

			if (has_fd && fd >= nfds)
				return err_set(e, EINVAL, "a mount has no descriptor");
			if (depth_of(m->target) == depth) {
				left--;
				if (depth == 0)
					return err_set(e, EINVAL, "invalid mount: the destination can't be '/'");
				if (add_mount(m, root, has_fd ? fds[fd] : -1, base, e))
					return err_wrap(e, "mount %.*s", STR_ARG(path_printable(&(struct arena){ 0 }, m->target)));
			}
			fd += has_fd;
		}
	}
	return 0;
}

static int make_cwd(const struct runtime_spec *s, int root, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd cwd = path_root_mkdirs(root, arena_cstr(&a, s->cwd), 0755, e);

	return cwd < 0 ? err_wrap(e, "working directory") : 0;
}

/* overlayfs mounts read-only if it cannot make its work directory, and stays so when there is room again. */
static int check_writable(int root, struct err *e)
{
	struct statvfs fs;

	if (fstatvfs(root, &fs))
		return err_sys(e, "look at the root file system");
	if (fs.f_flag & ST_RDONLY)
		return err_set(e, ENOSPC, "it cannot get a writable root, since its disk is full or has failed");
	return 0;
}

int rootfs_enter(const struct runtime_spec *s, const int *fds, size_t nfds, struct err *e)
{
	auto_fd root = -1;
	const int *base = fds, *etc;
	const char *paths[3];
	int fd = -1;

	if (nfds < 2)
		return err_set(e, EINVAL, "the root file system has no descriptors");
	/* Nothing of what is mounted from here on may reach the host's mount table. */
	if (mount_make_private("/", e))
		return -1;
	root = overlay(s, fds[0], fds[1], work_of_life, e);
	if (root < 0 || (!s->read_only && check_writable(root, e)))
		return -1;
	etc = fds += 2;
	nfds -= 2;
	for (size_t n = etc_files(s, paths); n; n--)  /* they come in when all of /etc is there */
		if (take_fd(&fds, &nfds, "a file of /etc", e) < 0)
			return -1;
	if (!s->privileged && (fd = take_fd(&fds, &nfds, "/dev", e)) < 0)
		return -1;
	if (make_proc_sys(s, root, e) || make_dev(s, root, fd, e) || make_etc(s, root, e))
		return -1;
	if (s->devices.n && !s->privileged && ((fd = take_fd(&fds, &nfds, "--device", e)) < 0 || add_devices(s, root, fd, e)))
		return -1;
	if (s->ipc_pid && ((fd = take_fd(&fds, &nfds, "/dev/shm", e)) < 0 || attach_at(root, "dev/shm", fd, e)))
		return -1;
	if (add_mounts(s, root, base, etc, fds, nfds, e) || make_cwd(s, root, e))
		return -1;
	if (s->read_only && mount_set(root, MOUNT_RO, false, -1, e))
		return -1;
	return mount_pivot(root, e);
}

/* Our files of /etc as the last run left them in `own`; before the first they are empty, as in Docker. The mounts close with the process. */
static int last_etc(const struct runtime_spec *s, int own, int *fds, struct err *e)
{
	const char *paths[3];

	for (size_t i = etc_files(s, paths); i-- > 0;) {
		auto_fd file = path_open(own, paths[i] + strlen("etc/"), O_RDONLY | O_CREAT, 0644, e);

		fds[i] = file < 0 ? -1 : mount_clone(file, "", false, e);
		if (fds[i] < 0)
			return -1;
	}
	return 0;
}

/* A full disk, or an image that cannot start, does not keep the other files from being copied. */
static bool can_copy_despite(const struct err *e)
{
	return e->code == ENOSPC || e->code == EDQUOT || e->code == EROFS || path_is_absent(e->code);
}

int rootfs_enter_files(const struct runtime_spec *s, const int *fds, size_t nfds, struct err *e)
{
	auto_fd root = -1;
	const char *paths[3];
	int files[3], *etc = etc_files(s, paths) ? files : NULL;

	if (nfds < 2)
		return err_set(e, EINVAL, "the root file system has no descriptors");
	if (mount_make_private("/", e))
		return -1;
	root = overlay(s, fds[0], fds[1], work_of_copy, e);
	if (root < 0)
		return -1;
	umask(022);
	if (etc && (make_etc(s, root, e) || last_etc(s, fds[1], etc, e))) {
		if (!can_copy_despite(e))
			return -1;
		etc = NULL;
	}
	if (add_mounts(s, root, fds, etc, fds + 2, nfds - 2, e) || (!s->last_started_ns && make_cwd(s, root, e) && !can_copy_despite(e)))
		return -1;
	if (s->read_only && mount_set(root, MOUNT_RO, false, -1, e))
		return -1;
	return mount_pivot(root, e);
}

int rootfs_terminal(const struct runtime_spec *s, int *slave, struct err *e)
{
	char name[32];
	unsigned number;
	auto_fd master = pty_open("/dev/pts/ptmx", slave, &number, e);
	auto_fd target = -1;

	if (master < 0)
		return -1;
	snprintf(name, sizeof name, "/dev/pts/%u", number);
	if (!s->privileged) {                         /* there /dev is the machine's: its console stays */
		auto_fd root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);

		target = path_root_mkfile(root, "dev/console", 0600, e);
		if (target < 0 || mount_bind_file(name, target, e))
			return err_wrap(e, "console");
	}
	if (s->rows > 0 && s->cols > 0)
		pty_resize(master, (uint16_t)s->rows, (uint16_t)s->cols, NULL);
	return fd_take(&master);
}

/* CVE-2025-31133: what is called so may be a link on a volume that lies on /dev, and then that would lie over what is to be hidden. */
static int null_device(int root, struct err *e)
{
	auto_fd null = path_root_open(root, "dev/null", O_PATH | O_NOFOLLOW, 0, e);
	struct stat st;

	if (null < 0 || fstat(null, &st))
		return null < 0 ? -1 : err_sys(e, "look at /dev/null");
	if (!S_ISCHR(st.st_mode) || st.st_rdev != makedev(1, 3))
		return err_set(e, EINVAL, "/dev/null is no null device: something is mounted on /dev");
	return fd_take(&null);
}

/* A file is hidden by /dev/null, a directory by an empty, read-only tmpfs. Absent is fine. */
static int mask(int root, const char *path, struct err *e)
{
	auto_fd target = path_root_open(root, path, O_PATH, 0, e);
	auto_fd m = -1, null = -1;
	struct stat st;

	if (target < 0)
		return path_is_absent(e->code) ? 0 : -1;
	if (fstat(target, &st))
		return err_sys(e, "look at %s", path);
	if (S_ISDIR(st.st_mode)) {
		m = mount_empty(e);
		return m < 0 || mount_attach(m, target, "", e) ? err_wrap(e, "mask %s", path) : 0;
	}
	null = null_device(root, e);
	m = null < 0 ? -1 : mount_clone(null, "", false, e);
	return m < 0 || mount_attach(m, target, "", e) ? err_wrap(e, "mask %s", path) : 0;
}

/* Like /proc/interrupts these tell what others do on the same processor; as moby has it. Absent on virtual machines. */
static int mask_throttles(int root, struct err *e)
{
	char path[64];

	for (int cpu = 0;; cpu++) {
		auto_fd dir = -1;

		snprintf(path, sizeof path, "sys/devices/system/cpu/cpu%d", cpu);
		dir = path_root_open(root, path, O_PATH, 0, e);
		if (dir < 0)
			return path_is_absent(e->code) ? 0 : -1;
		snprintf(path, sizeof path, "sys/devices/system/cpu/cpu%d/thermal_throttle", cpu);
		if (mask(root, path, e))
			return -1;
	}
}

static int protect(int root, const char *path, struct err *e)
{
	auto_fd target = path_root_open(root, path, O_PATH, 0, e);
	auto_fd m = -1;

	if (target < 0)
		return path_is_absent(e->code) ? 0 : -1;
	m = mount_clone(target, "", true, e);
	if (m < 0 || mount_set(m, MOUNT_RO, true, -1, e) || mount_attach(m, target, "", e))
		return err_wrap(e, "make %s read only", path);
	return 0;
}

int rootfs_finish(const struct runtime_spec *s, int log, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);

	if (sysctls_apply(root, &s->sysctls, log, e))
		return -1;
	for (size_t i = 0; i < s->readonly_paths.n; i++)
		if (protect(root, arena_cstr(&a, s->readonly_paths.v[i]), e))
			return -1;
	for (size_t i = 0; i < s->masked_paths.n; i++)
		if (mask(root, arena_cstr(&a, s->masked_paths.v[i]), e))
			return -1;
	/* Besides Docker's. While /proc/locks is read no lock of the machine changes, for as long as the reader's own make the list. */
	return s->masked_paths.n && (mask(root, "proc/locks", e) || mask_throttles(root, e)) ? -1 : 0;
}
