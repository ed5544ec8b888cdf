/* The file system of the data directory, and the disks below it. */
#include "check/check.h"

#include "base/dirname.h"
#include "base/rand.h"
#include "model/container/container.h"
#include "os/cgroup/io_shares.h"
#include "os/mount.h"
#include "os/ns.h"
#include "os/path.h"
#include "os/quota.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/statfs.h>

#define DIRECTORY (O_RDONLY | O_DIRECTORY | O_CLOEXEC)

static int open_nearest(struct arena *a, const char *path)
{
	char *at = arena_cstr(a, str_of(path));
	int fd;

	while ((fd = open(at, DIRECTORY)) < 0 && errno == ENOENT && strcmp(at, ".") != 0)
		at = dirname(at);
	return fd;
}

static bool is_on(int dir, unsigned long type)
{
	struct statfs fs;

	return fstatfs(dir, &fs) == 0 && fs.f_type == type;
}

/* As runtime/rootfs.c mounts a container's root. */
static int try_overlay(int dir, struct err *e)
{
	enum { LOWER, UPPER, WORK, MERGED, PARTS };
	static const char *const names[PARTS] = { "lower", "upper", "work", "merged" };
	int userns = ns_user_new(UID_BASE, UID_RANGE, e), part[PARTS];
	int mapped = userns < 0 ? -1 : mount_clone(dir, "", false, e);

	if (mapped < 0 || mount_set(mapped, 0, false, userns, e) ||
	    ns_enter(userns, CLONE_NEWUSER, e))
		return -1;
	if (setresgid(0, 0, 0) || setresuid(0, 0, 0) || unshare(CLONE_NEWNS))
		return err_sys(e, "become root of a user namespace");
	if (mount_attach(mapped, AT_FDCWD, "/", e))
		return -1;
	for (int i = 0; i < PARTS; i++)
		if ((part[i] = path_mkdirs(mapped, names[i], 0700, e)) < 0)
			return -1;
	if (mount_overlay(part[MERGED], &part[LOWER], 1, part[UPPER], part[WORK], true, e))
		return -1;
	return mkdirat(mapped, "merged/new", 0700) ? err_sys(e, "write to an overlay") : 0;
}

static int try_in(struct arena *a, int dir, struct err *e)
{
	const char *name = arena_printf(a, ".triton-check-%.*s", 8, rand_hex(a, 8).p).p;
	auto_fd scratch = path_mkdirs(dir, name, 0700, e);
	int rc = scratch < 0 ? -1 : check_in_child(try_overlay, scratch, e);

	path_remove_tree(dir, name, &(struct err){ 0 });
	return rc;
}

void check_file_system(struct checker *c, const char *path)
{
	const char *name = "file-system";
	const char *elsewhere =
		"put the data directory on ext4 or XFS, as `triton install --data-disk file` does";
	auto_fd dir = open_nearest(c->a, path);
	struct err e;

	if (dir < 0)
		check_add(c, name, CHECK_FAILURE, "choose another --data-dir", "open %s: %s", path,
		          strerror(errno));
	else if (try_in(c->a, dir, &e))
		check_add(c, name, CHECK_FAILURE,
		          e.code == ENOSPC || e.code == EROFS
		                  ? "choose a --data-dir that can be written"
		          : e.code == ENODEV ? "modprobe overlay"
		                             : elsewhere,
		          "%s cannot hold the idmapped overlay of a container (%s)", path, e.msg);
	else if (is_on(dir, TMPFS_MAGIC))
		check_add(c, name, CHECK_WARNING, elsewhere,
		          "%s is in memory, and is lost at a reboot", path);
	else
		check_add(c, name, CHECK_PASSED, NULL, "%s can hold idmapped overlays", path);
}

void check_quotas(struct checker *c, const char *path)
{
	auto_fd dir = open_nearest(c->a, path);
	const char *remedy = "put --data-dir on ext4 or XFS, mounted with -o prjquota";

	if (dir >= 0 && quota_is_on(dir)) {
		check_add(c, "quotas", CHECK_PASSED, NULL, "project quotas are enforced");
		return;
	}
	if (is_on(dir, XFS_SUPER_MAGIC))
		remedy = "add prjquota to its options in /etc/fstab (for /: boot with "
			 "rootflags=prjquota)";
	if (is_on(dir, EXT4_SUPER_MAGIC))
		remedy = "unmount it, run tune2fs -O project -Q prjquota DEVICE, and mount it with "
			 "-o prjquota";
	check_add(c, "quotas", CHECK_WARNING, remedy,
	          "no project quotas: disk limits hold only by pausing containers");
}

/* A file system that cannot clone says so before it looks at the files, which may thus be empty. */
void check_clones(struct checker *c, const char *path)
{
	auto_fd dir = open_nearest(c->a, path);
	auto_fd from = openat(dir, ".", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	auto_fd to = openat(dir, ".", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);

	if (ioctl(to, (int)FICLONE, from) == 0)
		check_add(c, "clones", CHECK_PASSED, NULL,
		          "the file system clones files for snapshots");
	else
		check_add(c, "clones", CHECK_WARNING,
		          "put --data-dir on XFS, made with mkfs.xfs -m reflink=1",
		          "the file system cannot clone files: a snapshot pauses a large, busy "
		          "database for long");
}

/* Changing a disk's scheduler stalls its I/O, so this one is not tried. */
void check_io_controller(struct checker *c, const char *path)
{
	auto_fd dir = open_nearest(c->a, path), root = open("/", DIRECTORY);
	struct stat st = { 0 };
	struct io_shares io;

	fstat(dir, &st);
	io = io_shares_read(c->a, root, st.st_dev);
	if (!io.problem.n)
		check_add(c, "io-controller", CHECK_PASSED, NULL, "%.*s enforces I/O weights",
		          STR_ARG(io.controller));
	else if (io_shares_possible(root, st.st_dev))
		check_add(c, "io-controller", CHECK_PASSED, NULL,
		          "off; serve will try to turn on BFQ or io.cost");
	else
		check_add(c, "io-controller", CHECK_WARNING,
		          "see \"I/O shares\" in docs/setup/install.md",
		          "I/O weights will have no effect: %.*s", STR_ARG(io.problem));
}
