#include "runtime/nesting.h"

#include "model/account/grant.h"
#include "os/fd.h"
#include "os/mount.h"
#include "os/path.h"

#include <fcntl.h>
#include <unistd.h>

void nesting_spec(struct arena *a, struct runtime_spec *s)
{
	const struct str wanted[] = { STR(FUSE_DEVICE), STR(TUN_DEVICE) };
	struct runtime_devices all = { 0 };

	for (size_t i = 0; i < sizeof wanted / sizeof *wanted; i++) {
		struct runtime_device device = { wanted[i], wanted[i], STR("rwm") };

		if (access(wanted[i].p, F_OK) == 0)
			ARENA_APPEND(a, &all, device);
	}
	for (size_t i = 0; i < s->devices.n; i++)
		ARENA_APPEND(a, &all, s->devices.v[i]);
	s->devices = all;
	s->nesting = true;
}

/* A further user namespace may mount proc or sysfs only if one is mounted with nothing over its
 * files, and procview.h covers some. Runtimes that list /dev know to skip the directory .lxc. */
static int mount_uncovered(int root, const char *type, const char *path, struct err *e)
{
	auto_fd target = path_root_mkdirs(root, path, 0755, e);
	auto_fd fs =
		target < 0 ? -1
			   : mount_new(type, NULL, 0, MOUNT_NOSUID | MOUNT_NODEV | MOUNT_NOEXEC, e);

	return fs < 0 || mount_attach(fs, target, "", e) ? err_wrap(e, "mount /%s", path) : 0;
}

int nesting_enter(struct err *e)
{
	auto_fd root = open("/", O_PATH | O_DIRECTORY | O_CLOEXEC);

	if (mount_uncovered(root, "proc", "dev/.lxc/proc", e) ||
	    mount_uncovered(root, "sysfs", "dev/.lxc/sys", e))
		return -1;
	return mount_lock_all(e);
}
