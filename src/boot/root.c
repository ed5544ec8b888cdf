/* The root file system of a booted machine. */
#include "boot/init.h"

#include "boot/files.h"
#include "os/path.h"

#include <fcntl.h>
#include <linux/loop.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/syscall.h>

#define INERT (MS_NOSUID | MS_NODEV | MS_NOEXEC)

static const struct mount_point {
	const char *source, *target, *type;
	unsigned long flags;
	const char *options;
} mounts[] = {
	{ "/dev/loop0", "/new", "squashfs", MS_RDONLY, NULL },
	{ "/triton-init", "/new" TRITON, NULL, MS_BIND, NULL },
	{ "/lib", "/new" LIB_DIR, NULL, MS_BIND, NULL },
	{ "/dev", "/new/dev", NULL, MS_MOVE, NULL },
	{ "devpts", "/new/dev/pts", "devpts", MS_NOSUID | MS_NOEXEC, "gid=5,mode=620" },
	{ "shm", "/new/dev/shm", "tmpfs", MS_NOSUID | MS_NODEV, NULL },
	{ "proc", "/new/proc", "proc", INERT, NULL },
	{ "sysfs", "/new/sys", "sysfs", INERT, NULL },
	{ "cgroup2", "/new/sys/fs/cgroup", "cgroup2", INERT, NULL },
	{ "run", "/new/run", "tmpfs", MS_NOSUID | MS_NODEV, "mode=755" },
	{ "tmp", "/new/tmp", "tmpfs", MS_NOSUID | MS_NODEV, NULL },
	{ 0 },
};

static int load_module(const char *path, struct err *e)
{
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);

	return fd < 0 || syscall(SYS_finit_module, fd, "", 0) ? err_sys(e, "load %s", path) : 0;
}

static int attach_image(struct err *e)
{
	auto_fd image = open(ROOT_IMAGE, O_RDONLY | O_CLOEXEC);
	auto_fd loop = open("/dev/loop0", O_RDONLY | O_CLOEXEC);

	return ioctl(loop, LOOP_SET_FD, image) ? err_sys(e, "attach " ROOT_IMAGE) : 0;
}

int root_enter(struct err *e)
{
	path_remove_tree(AT_FDCWD, "kernel", e); /* microcode, which the kernel has taken already */
	mkdir("/dev", 0755);
	if (mount("dev", "/dev", "devtmpfs", MS_NOSUID, NULL))
		return err_sys(e, "mount /dev");
	if (load_module("/loop.ko", e) || load_module("/squashfs.ko", e) || attach_image(e))
		return -1;
	for (const struct mount_point *m = mounts; m->source; m++) {
		mkdir(m->target, 0755);
		if (mount(m->source, m->target, m->type, m->flags, m->options))
			return err_sys(e, "mount %s", m->target);
	}
	if (chdir("/new") || mount(".", "/", NULL, MS_MOVE, NULL) || chroot(".") || chdir("/"))
		return err_sys(e, "change the root");
	if (mkdir(RUN_DIR, 0755) || mkdir(INIT_DIR, 0700) || symlink("/proc/self/fd", "/dev/fd"))
		return err_sys(e, "populate /run and /dev");
	return 0;
}
