#include "runtime/guest.h"

#include "guest/guest.h"
#include "os/path.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#define SYSTEMD_HALT 37 /* SIGRTMIN+3 of glibc */

static const unsigned char guest_program[] = {
#embed "triton-init"
};

static void add_mount(struct arena *a, struct runtime_spec *s, struct runtime_mount m)
{
	struct runtime_mount *v = arena_new_n(a, struct runtime_mount, s->mounts.n + 1);

	v[0] = m; /* below a volume on the same path */
	for (size_t i = 0; i < s->mounts.n; i++)
		v[i + 1] = s->mounts.v[i];
	s->mounts = (struct runtime_mounts){ v, s->mounts.n + 1 };
}

static void add_tmpfs(struct arena *a, struct runtime_spec *s, const char *path, mode_t mode)
{
	const struct runtime_mount m = {
		.kind = MOUNT_TMPFS,
		.target = str_of(path),
		.options = STR("exec"),
		.tmpfs_mode = mode,
		.tmpfs_size = s->memory / 2,
	};

	add_mount(a, s, m);
}

struct runtime_mount guest_metadata_mount(void)
{
	return (struct runtime_mount){
		.kind = MOUNT_SOCKET,
		.source = STR("metadata"),
		.target = STR(GUEST_SOCKET),
	};
}

void guest_spec(struct arena *a, struct runtime_spec *s)
{
	s->is_system = true;
	s->user = s->cwd = STR_NONE;
	s->args = (struct strs){ 0 };
	strs_add(a, &s->args, STR(GUEST_PROGRAM));
	strs_add(a, &s->env, STR("container=triton"));
	strs_add(a, &s->env, arena_printf(a, "container_uuid=%.*s", STR_ARG(str_head(s->id, 32))));
	add_tmpfs(a, s, "/run", 0755);
	add_tmpfs(a, s, "/run/lock", 01777);
	add_tmpfs(a, s, "/tmp", 01777);
	add_mount(a, s, guest_metadata_mount());
}

int guest_install(struct err *e)
{
	struct str program = str_make((const char *)guest_program, sizeof guest_program);
	auto_fd fd = open(GUEST_PROGRAM, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0555);

	if (fd < 0 || fd_write_all(fd, program.p, program.n) || chmod(GUEST_PRIVATE, 0700))
		return err_sys(e, "install " GUEST_PROGRAM);
	return 0;
}

int guest_stop_signal(pid_t init)
{
	char link[32], path[256] = "";
	struct str name;

	snprintf(link, sizeof link, "/proc/%d/exe", init);
	if (readlink(link, path, sizeof path - 1) < 0)
		return SIGPWR;
	name = str_of(strrchr(path, '/')); /* " (deleted)" follows after an upgrade inside */
	if (str_starts(name, STR("/systemd")))
		return SYSTEMD_HALT;
	return str_starts(name, STR("/busybox")) ? SIGUSR2 : SIGPWR;
}

bool guest_is_identity(struct str path)
{
	static const char *const globs[] = {
		"etc/ssh/ssh_host_*",      "etc/dropbear/*_host_key*",  "etc/machine-id",
		"var/lib/dbus/machine-id", "root/.ssh/authorized_keys",
	};

	for (size_t i = 0; i < sizeof globs / sizeof *globs; i++)
		if (str_glob(str_of(globs[i]), path))
			return true;
	return false;
}
