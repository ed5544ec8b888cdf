/* The mounts that only a RUN step has: the context, agent sockets, secrets and writable copies. */
#include "runtime/build.h"

#include "base/rand.h"
#include "os/mount.h"
#include "os/path.h"
#include "runtime/parts.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/un.h>

/* --- as root --- */

/* Sockets lie beside the files of the scratch root, where no COPY finds them. */
static int source_directory(struct runtime *rt, const struct runtime_mount *m, struct err *e)
{
	auto_fd files = build_root_open(rt, m->source, e);
	int dir;

	if (files < 0 || m->kind == MOUNT_BUILD_CONTEXT)
		return fd_take(&files);
	dir = openat(files, "..", O_PATH | O_DIRECTORY | O_CLOEXEC);
	return dir < 0 ? err_sys(e, "open the build's directory") : dir;
}

int build_socket_new(struct runtime *rt, struct arena *a, struct runtime_mount *m, struct err *e)
{
	auto_fd dir = source_directory(rt, m, e), fd = -1;
	struct sockaddr_un at = { .sun_family = AF_UNIX };

	if (dir < 0)
		return -1;
	m->subpath = rand_hex(a, 16);
	snprintf(at.sun_path, sizeof(at.sun_path), "/proc/self/fd/%d/%.16s", dir, m->subpath.p);
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0 || bind(fd, (struct sockaddr *)&at, sizeof(at)) || listen(fd, 64) ||
	    chown(at.sun_path, m->uid, m->gid) || chmod(at.sun_path, m->mode & 0777))
		return err_sys(e, "create the socket of an ssh mount");
	return fd_take(&fd);
}

int build_mount_source(struct runtime *rt, struct arena *a, const struct runtime_mount *m,
                       int userns, struct err *e)
{
	const char *path = m->subpath.n ? arena_cstr(a, m->subpath) : ".";
	auto_fd dir = source_directory(rt, m, e);
	auto_fd source = dir < 0 ? -1 : path_root_open(dir, path, O_PATH, 0, e);
	auto_fd fd = source < 0 ? -1 : mount_clone(source, "", false, e);

	if (fd < 0 || mount_set(fd, MOUNT_RO | MOUNT_NODEV, false, userns, e))
		return -1;
	return fd_take(&fd);
}

/* Ids are not mapped, so the step's root reads only what every user of the node may read. */
int build_programs_source(struct arena *a, const struct runtime_mount *m, struct err *e)
{
	auto_fd source = open(arena_cstr(a, m->source), O_PATH | O_CLOEXEC), fd = -1;

	if (source < 0)
		return err_sys(e, "open %.*s", STR_ARG(m->source));
	fd = mount_clone(source, "", false, e);
	if (fd < 0 || mount_set(fd, MOUNT_RO | MOUNT_NODEV | MOUNT_NOSUID, false, -1, e))
		return -1;
	return fd_take(&fd);
}

/* --- in the container's namespaces --- */

int build_secret_mount(const struct runtime_mount *m, struct err *e)
{
	auto_fd fs = mount_new("tmpfs", NULL, 0, MOUNT_NOSUID | MOUNT_NODEV, e), file = -1;

	/* Only an attached mount can be cloned. This one goes with the old root. */
	if (fs < 0 || mount_attach(fs, AT_FDCWD, "/", e))
		return -1;
	file = openat(fs, "secret", O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (file < 0 || fd_write_all(file, m->data.p, m->data.n) || fchown(file, m->uid, m->gid) ||
	    fchmod(file, m->mode))
		return err_sys(e, "write the secret");
	return mount_clone(fs, "secret", false, e);
}

/* The copy lies in the container's directory, so its quota counts it and it goes with it. */
static int cover_with_copy(int mounted, int own, struct err *e)
{
	const struct copy_how how = { .keep_owner = true, .mode = -1 };
	auto_arena a = ARENA_INIT;
	const char *name = arena_cstr(&a, rand_hex(&a, 16));
	auto_fd copy =
		copy_file(mounted, own, name, &how, e) ? -1 : mount_clone(own, name, false, e);

	return copy < 0 ? -1 : mount_attach(copy, mounted, "", e);
}

int build_mount_finish(const struct runtime_mount *m, int root, const char *path, int own,
                       struct err *e)
{
	auto_fd mounted = -1;

	if (!m->discard_writes && !m->set_owner)
		return 0;
	mounted = path_root_open(root, path, O_RDONLY | O_NONBLOCK, 0, e);
	if (mounted < 0)
		return -1;
	if (m->discard_writes)
		return cover_with_copy(mounted, own, e);
	if (fchown(mounted, m->uid, m->gid) || fchmod(mounted, m->mode))
		return err_sys(e, "set the owner of the cache");
	return 0;
}
