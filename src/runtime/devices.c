/* The device nodes of one container, which only the machine's root can make: its /dev, and what --device names, directories expanded.
 * Binding the machine's nodes would not do: they belong to ids that a user namespace does not have, and locks and watches on a
 * node are shared by all who have it. The host paths are an operator's, or /dev/net/tun; no path in the container is used here. */
#include "runtime/parts.h"
#include "os/fd.h"
#include "os/mount.h"
#include "os/path.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#define DEVICES_MAX 1024
#define DEPTH_MAX   8

static bool is_device(mode_t mode)
{
	return S_ISCHR(mode) || S_ISBLK(mode);
}

struct walk {
	struct arena *a;
	struct runtime_devices *out;
};

/* What Docker leaves out of a directory: other file systems that hang in /dev. */
static bool left_out(const char *name)
{
	static const char *const names[] = { "pts", "shm", "fd", "mqueue", "console", NULL };

	for (size_t i = 0; names[i]; i++)
		if (strcmp(name, names[i]) == 0)
			return true;
	return name[0] == '.';
}

static int add(struct walk *w, struct runtime_device d, struct err *e)
{
	if (w->out->n == DEVICES_MAX)
		return err_set(e, E2BIG, "more than %d devices", DEVICES_MAX);
	w->out->v[w->out->n++] = d;
	return 0;
}

static int walk(struct walk *w, const struct runtime_device *d, int depth, struct err *e)
{
	DIR *dir = opendir(arena_cstr(w->a, d->host_path));
	int rc = 0;

	if (!dir)
		return err_sys(e, "open %.*s", STR_ARG(d->host_path));
	for (struct dirent *ent; rc == 0 && (ent = readdir(dir));) {
		struct runtime_device one = { arena_printf(w->a, "%.*s/%s", STR_ARG(d->host_path), ent->d_name),
			arena_printf(w->a, "%.*s/%s", STR_ARG(d->container_path), ent->d_name), d->permissions };
		struct stat st;

		if (left_out(ent->d_name) || fstatat(dirfd(dir), ent->d_name, &st, AT_SYMLINK_NOFOLLOW))
			continue;
		if (is_device(st.st_mode))
			rc = add(w, one, e);
		else if (S_ISDIR(st.st_mode) && depth > 0)
			rc = walk(w, &one, depth - 1, e);
	}
	closedir(dir);
	return rc;
}

int devices_expand(struct arena *a, const struct runtime_devices *in, struct runtime_devices *out, struct err *e)
{
	struct walk w = { a, out };

	*out = (struct runtime_devices){ 0 };
	if (in->n == 0)
		return 0;
	out->v = arena_new_n(a, struct runtime_device, DEVICES_MAX);
	for (size_t i = 0; i < in->n; i++) {
		const struct runtime_device *d = &in->v[i];
		size_t before = out->n;
		struct stat st;

		if (stat(arena_cstr(a, d->host_path), &st)) {
			err_sys(e, "error gathering device information while adding custom device \"%.*s\"", STR_ARG(str_head(d->host_path, 100)));
			return -1;
		}
		if (is_device(st.st_mode) ? add(&w, *d, e) : S_ISDIR(st.st_mode) ? walk(&w, d, DEPTH_MAX, e) : 0)
			return -1;
		if (out->n == before)
			return err_set(e, EINVAL, "error gathering device information while adding custom device \"%.*s\": not a device node",
				       STR_ARG(str_head(d->host_path, 100)));
	}
	return 0;
}

/* `st`: mode, numbers, and owner and group as they are to be seen inside. -1 with errno. */
static int node_make(int dir, const char *name, const struct stat *st, uint32_t uid_first)
{
	mode_t old = umask(0);
	int rc = mknodat(dir, name, st->st_mode, st->st_rdev);

	umask(old);
	return rc ? -1 : fchownat(dir, name, uid_first + st->st_uid, uid_first + st->st_gid, AT_SYMLINK_NOFOLLOW);
}

static const struct { const char *name; unsigned major, minor; } standard[] = {
	{ "null", 1, 3 }, { "zero", 1, 5 }, { "full", 1, 7 }, { "random", 1, 8 }, { "urandom", 1, 9 }, { "tty", 5, 0 },
};

const char *device_standard_name(dev_t device)
{
	for (size_t i = 0; i < sizeof standard / sizeof *standard; i++)
		if (device == makedev(standard[i].major, standard[i].minor))
			return standard[i].name;
	return NULL;
}

static int standard_make(int dir, uint32_t uid_first, struct err *e)
{
	for (size_t i = 0; i < sizeof standard / sizeof *standard; i++)
		if (node_make(dir, standard[i].name, &(struct stat){ .st_mode = S_IFCHR | 0666, .st_rdev = makedev(standard[i].major, standard[i].minor) }, uid_first))
			return err_sys(e, "make /dev/%s", standard[i].name);
	return fchownat(dir, "", uid_first, uid_first, AT_EMPTY_PATH) ? err_sys(e, "make /dev") : 0;
}

int devices_standard(uint32_t uid_first, struct err *e)
{
	auto_fd m = mount_new("tmpfs", (struct mount_option[]){ { "mode", "755" }, { "size", "65536k" } }, 2, MOUNT_NOSUID, e), spare = -1;

	if (m < 0 || standard_make(m, uid_first, e))
		return -1;
	if (uid_first && ((spare = path_mkdirs(m, DEVICES_SPARE, 0755, e)) < 0 || standard_make(spare, uid_first, e)))
		return -1;
	return fd_take(&m);
}

int devices_mount(const struct runtime_devices *devices, uint32_t uid_first, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd m = mount_new("tmpfs", (struct mount_option[]){ { "mode", "755" }, { "size", "1m" } }, 2, MOUNT_NOSUID | MOUNT_NOEXEC, e);

	if (m < 0)
		return -1;
	for (size_t i = 0; i < devices->n; i++) {
		char name[24];
		struct stat st;

		snprintf(name, sizeof name, "%zu", i);
		if (stat(arena_cstr(&a, devices->v[i].host_path), &st) || !is_device(st.st_mode) || node_make(m, name, &st, uid_first))
			return err_sys(e, "device %.*s", STR_ARG(str_head(devices->v[i].host_path, 100)));
	}
	return fd_take(&m);
}
