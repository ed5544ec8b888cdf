#include "os/apparmor.h"

#include "os/fd.h"
#include "os/subprocess.h"
#include "os/tunable.h"

#include <errno.h>
#include <fcntl.h>

#define PROFILE "triton-container"

/* A bare `file` grants execution with inheritance. */
#define RULES                                                                 \
	"profile " PROFILE " flags=(attach_disconnected,mediate_deleted) {\n" \
	"  file, capability, network, unix, dbus, signal, ptrace,\n"          \
	"  mount, umount, pivot_root, change_profile,\n"                      \
	"}\n"

/* Without it, a parser denies whatever has got a rule since, such as user namespaces. AppArmor 2
 * has neither the file nor such rules. */
#define ABI "abi/3.0"

static bool loaded;

static const char *find_parser(void)
{
	static const char *const paths[] = { "/usr/sbin/apparmor_parser", "/sbin/apparmor_parser" };
	auto_arena a = ARENA_INIT;

	if (!str_is(tunable_read(&a, AT_FDCWD, "/sys/module/apparmor/parameters/enabled"), "Y"))
		return NULL;
	for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
		if (access(paths[i], X_OK) == 0)
			return paths[i];
	return NULL;
}

int apparmor_load(struct err *e)
{
	const char *parser = find_parser();
	const char *profile =
		access("/etc/apparmor.d/" ABI, R_OK) ? RULES : "abi <" ABI ">,\n" RULES;
	struct subprocess p = { .argv = ARGV(parser, "--replace", "--skip-cache", "--quiet") };
	auto_arena a = ARENA_INIT;
	struct str said;
	int status;

	if (!parser)
		return 0;
	status = subprocess_capture(&a, p, profile, &said, e);
	loaded = status == 0;
	return status <= 0 ? status : err_set(e, EIO, "%s ended with status %d", parser, status);
}

void apparmor_enter_on_exec(void)
{
	static const char request[] = "exec " PROFILE;
	auto_fd fd = loaded ? open("/proc/thread-self/attr/apparmor/exec",
	                           O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC)
	                    : -1;

	if (fd >= 0 && write(fd, request, sizeof request - 1) < 0)
		loaded = false;
}
