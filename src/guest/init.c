/* Process 1 of a system container. It prepares the boot and executes the image's init. Where the
 * image has none that can run, it stays as a minimal one. */
#include "guest/guest.h"

#include <err.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/reboot.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#define SHUTDOWN_S 30 /* between SIGTERM and SIGKILL */

enum init_kind { INIT_OURS, INIT_SYSTEMD, INIT_OTHER };

/* Alpine's Docker image has the inittab of an OpenRC that is not installed. */
static bool has_usable_inittab(void)
{
	struct guest_text table = guest_read_file("/etc/inittab");
	bool usable =
		table.p && (!strstr(table.p, "/sbin/openrc") || guest_has_program("/sbin/openrc"));

	free(table.p);
	return usable;
}

static enum init_kind choose_init(void)
{
	char path[PATH_MAX];
	const char *name;

	if (!realpath("/sbin/init", path))
		return INIT_OURS;
	name = strrchr(path, '/') + 1;
	if (strcmp(name, "busybox") == 0)
		return has_usable_inittab() ? INIT_OTHER : INIT_OURS;
	if (strcmp(name, "systemd") != 0)
		return INIT_OTHER;
	if (access("/sys/fs/cgroup/cgroup.subtree_control", W_OK) == 0)
		return INIT_SYSTEMD;
	warnx("systemd is not started: it needs a node with cgroup v2");
	return INIT_OURS;
}

static void prepare_ssh(void)
{
	if (guest_has_program(GUEST_DROPBEAR))
		mkdir("/etc/dropbear", 0700); /* it makes its host keys at the first login */
	if (guest_has_program(GUEST_SSHD)) {
		mkdir("/run/sshd", 0755);
		guest_run((char *[]){ "ssh-keygen", "-A", NULL });
	}
}

static void start_ssh(void)
{
	if (guest_has_program(GUEST_SSHD))
		guest_spawn((char *[]){ GUEST_SSHD, "-D", "-e", NULL });
	else if (guest_has_program(GUEST_DROPBEAR))
		guest_spawn((char *[]){ GUEST_DROPBEAR, "-F", "-E", "-R", NULL });
}

/* False when no child is left. */
static bool reap(void)
{
	pid_t pid;

	while ((pid = waitpid(-1, NULL, WNOHANG)) > 0)
		;
	return pid == 0;
}

/* In a PID namespace, reboot(2) ends process 1 as if by SIGHUP (restart) or SIGINT. */
static int shut_down(int how, const sigset_t *all)
{
	kill(-1, SIGTERM);
	kill(-1, SIGCONT);
	alarm(SHUTDOWN_S);
	while (reap() && sigwaitinfo(all, NULL) != SIGALRM)
		;
	return reboot(how);
}

/* The signals from inside are those of busybox's reboot, halt and poweroff. A sender outside has
 * pid 0, and uses whatever stop signal the image names. */
static int supervise(const sigset_t *all)
{
	for (;;) {
		siginfo_t info;
		int sig = sigwaitinfo(all, &info);

		reap();
		if (sig < 0 || info.si_code != SI_USER)
			continue;
		if (info.si_pid == 0 || sig == SIGUSR1 || sig == SIGUSR2)
			return shut_down(RB_POWER_OFF, all);
		if (sig == SIGTERM)
			return shut_down(RB_AUTOBOOT, all);
	}
}

int guest_init(void)
{
	sigset_t all, pending;
	enum init_kind kind;

	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, NULL);
	kind = choose_init();
	mdata_install();
	prepare_ssh();
	if (guest_fork() == 0) {
		guest_provision(kind == INIT_SYSTEMD);
		return 0;
	}
	if (sigpending(&pending) == 0 && sigismember(&pending, SIGPWR))
		return shut_down(RB_POWER_OFF, &all);
	if (kind == INIT_OURS) {
		start_ssh();
		return supervise(&all);
	}
	sigprocmask(SIG_UNBLOCK, &all, NULL);
	execl("/sbin/init", "/sbin/init", NULL);
	err(127, "/sbin/init");
}
