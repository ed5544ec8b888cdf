#include "runtime/shim/mknod.h"

#include "os/caps.h"
#include "os/mount.h"
#include "os/path.h"
#include "runtime/parts.h"

#include <errno.h>
#include <fcntl.h>

/* Nothing can be made there, so a write to a device of an earlier start fails. */
#define PLACEHOLDER "/proc/device/of/an/earlier/start"

enum { ARG_DEVICE, ARG_MODE, ARG_CAPS };

/* --- the shim --- */

void mknod_forward(int proc, int listener, const struct seccomp_call *c, int64_t uid_first,
                   unsigned *made, int relay)
{
	struct socketcall call = { .subcall = SUBCALL_MKNOD, .args[ARG_DEVICE] = c->device };
	struct caller caller = caller_of(proc, c->tid);
	auto_fd dir = -1;
	int error;

	if (!device_standard_name(c->device) || caller.fsuid != uid_first ||
	    !(caller.caps & CAP_BIT(MKNOD))) {
		seccomp_call_continue(listener, c);
		return;
	}
	call.args[ARG_MODE] = c->mode & ~caller.umask;
	call.args[ARG_CAPS] =
		(uint32_t)(caller.caps & (CAP_BIT(DAC_OVERRIDE) | CAP_BIT(DAC_READ_SEARCH)));
	dir = seccomp_call_path(proc, listener, c, call.value, sizeof call.value);
	if (dir < 0)
		error = errno;
	else
		error = *made < MKNOD_MAX ? socketcall_ask(relay, &call, dir) : ENOSPC;
	*made += !error;
	seccomp_call_answer(proc, listener, c, NULL, 0, -error);
}

/* --- the agent --- */

static bool is_placeholder(int dir, const char *name)
{
	char target[sizeof PLACEHOLDER];
	ssize_t n = readlinkat(dir, name, target, sizeof target);

	return n > 0 && str_is(str_make(target, (size_t)n), PLACEHOLDER);
}

/* Returns an O_PATH descriptor of the link, or -errno. */
static int placeholder_make(int dir, const char *path)
{
	auto_arena a = ARENA_INIT;
	const char *slash = strrchr(path, '/'), *name = slash ? slash + 1 : path;
	const char *above = arena_printf(&a, "%.*s.", (int)(name - path), path).p;
	struct err e;
	auto_fd parent = *path == '/' ? path_root_open(dir, above, O_PATH, 0, &e)
	                              : openat(dir, above, O_PATH | O_CLOEXEC);
	int link;

	if (parent < 0)
		return *path == '/' ? -e.code : -errno;
	if (!is_placeholder(parent, name) && symlinkat(PLACEHOLDER, parent, name))
		return -errno;
	link = openat(parent, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
	return link < 0 ? -errno : link;
}

/* The container's root may have put something else in its place. */
static int spare_clone(const char *path, uint32_t device)
{
	auto_fd clone = mount_clone(AT_FDCWD, path, false, NULL);
	struct stat st;

	if (clone < 0 || fstat(clone, &st) || !S_ISCHR(st.st_mode) || st.st_rdev != device)
		return -1;
	return fd_take(&clone);
}

int mknod_serve(const struct socketcall *call, int dir)
{
	auto_arena a = ARENA_INIT;
	uint32_t device = call->args[ARG_DEVICE];
	const char *path =
		arena_printf(&a, "/dev/" DEVICES_SPARE "/%s", device_standard_name(device)).p;
	auto_fd spare = spare_clone(path, device), link = -1;
	struct caps own, lowered;
	struct err e;

	if (spare < 0 || caps_get(&own, NULL))
		return EPERM;
	lowered = own;
	lowered.effective &= call->args[ARG_CAPS];
	link = caps_set(&lowered, NULL) ? -EPERM : placeholder_make(dir, call->value);
	if (caps_set(&own, NULL))
		_exit(1); /* it could start no exec; the node replaces it */
	if (link < 0)
		return -link;
	if (chmod(path, call->args[ARG_MODE]))
		return errno;
	return mount_attach(spare, link, "", &e) ? e.code : 0;
}
