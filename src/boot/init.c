/* Process 1 only supervises, feeds the watchdog and shuts down. All that can block or fail is a
 * service. */
#include "boot/init.h"

#include "base/clock.h"
#include "base/version.h"
#include "boot/console.h"
#include "boot/files.h"
#include "os/proc.h"

#include <fcntl.h>
#include <linux/watchdog.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/reboot.h>
#include <sys/resource.h>
#include <unistd.h>

#define RESTART_MS 3000
#define TRIAL_MS   600000
#define WATCHDOG_S 240 /* longer than the last sync takes */

static struct service {
	const char *name;
	service_fn *run;
	const char *needs[4]; /* files that other services write, up to a NULL */
	pid_t pid;
	int64_t not_before_ms;
} services[] = {
	{ .name = "drivers", drivers_service },
	{ .name = "kernel", kernel_service },
	{ .name = "button", button_service },
	{ .name = "setup", setup_service },
	{ .name = "network", network_service, { CONF_FILE } },
	{ .name = "time", time_service, { LEASE_FILE } },
	{ .name = "serve", serve_service, { DISKS_FILE, CLOCK_FILE, MODULES_FILE } },
	{ .name = "ready", ready_service, { URL_FILE } },
	{ .name = "control", control_service, { DISKS_FILE } },
	{ .name = "ssh", ssh_service, { DISKS_FILE } },
	{ .name = "console", console_service, { DISKS_FILE } },
	{ .name = "disks", disks_service, { DISKS_FILE } },
	{ .name = "routine", routine_service, { READY_FILE } },
	{ .name = "crash", crash_service, { URL_FILE } },
	{ 0 },
};

static int watchdog = -1;

static _Noreturn void run_service(const struct service *s)
{
	struct arena a = ARENA_INIT;
	struct err e = { 0 };

	close(watchdog);
	setpgid(0, 0);
	proc_reset_signals();
	signal(SIGPIPE, SIG_IGN);
	proc_set_name(arena_printf(&a, "init-%s", s->name).p);

	int rc = s->run(&a, &e);

	console_status(s->name, rc ? arena_printf(&a, "Error (%s): %s", s->name, e.msg).p : "");
	_exit(rc != 0);
}

static void start_services(void)
{
	for (struct service *s = services; s->name; s++) {
		bool due = s->pid <= 0 && clock_mono_ms() >= s->not_before_ms;

		for (int i = 0; due && s->needs[i]; i++)
			due = file_exists(s->needs[i]);
		if (due && (s->pid = fork()) == 0)
			run_service(s);
	}
}

/* False when no child is left. */
static bool reap(void)
{
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		for (struct service *s = services; s->name; s++) {
			if (s->pid != pid)
				continue;
			kill(-pid, SIGTERM);
			s->pid = 0;
			s->not_before_ms = status ? clock_mono_ms() + RESTART_MS : INT64_MAX;
		}
	}
	return pid == 0;
}

static void feed_watchdog(void)
{
	if (watchdog < 0 && (watchdog = open("/dev/watchdog", O_WRONLY | O_CLOEXEC)) >= 0)
		ioctl(watchdog, (int)WDIOC_SETTIMEOUT, &(int){ WATCHDOG_S });
	(void)!write(watchdog, "", 1);
}

static void end_all(int sig)
{
	kill(-1, sig);
	for (int i = 0; i < 100 && reap(); i++)
		clock_sleep_ms(50);
}

static void shut_down(bool off)
{
	console_say("Stopping the containers");
	serve_end(SIGUSR1, feed_watchdog);
	feed_watchdog();
	end_all(SIGTERM);
	end_all(SIGKILL);
	sync();
	mount(NULL, DATA_DIR, NULL, MS_REMOUNT | MS_RDONLY, NULL);
	umount2(DATA_DIR, MNT_DETACH);
	console_say(off ? "Powering off" : "Rebooting");
	clock_sleep_ms(200); /* for the serial port */
	reboot(off ? RB_POWER_OFF : RB_AUTOBOOT);
}

/* Returns the signal that asks for the end. SIGINT is Ctrl-Alt-Del. */
static int supervise(void)
{
	sigset_t signals;

	sigemptyset(&signals);
	sigaddset(&signals, SIGCHLD);
	sigaddset(&signals, SIGINT);
	sigaddset(&signals, SIGNAL_REBOOT);
	sigaddset(&signals, SIGNAL_POWEROFF);
	sigprocmask(SIG_BLOCK, &signals, NULL);
	reboot(RB_DISABLE_CAD);
	while (clock_mono_ms() < TRIAL_MS || !file_exists(TRIAL_FILE)) {
		const struct timespec booting = { 0, 50000000 }, running = { 2, 0 };

		reap();
		start_services();
		feed_watchdog();

		int sig =
			sigtimedwait(&signals, NULL, file_exists(READY_FILE) ? &running : &booting);

		if (sig > 0 && sig != SIGCHLD)
			return sig;
	}
	console_say("The new system did not become ready in time; returning to the previous one");
	return SIGNAL_REBOOT;
}

static int prepare(struct err *e)
{
	auto_arena a = ARENA_INIT;

	if (root_enter(e) || file_store(LOADING_FILE, STR(""), e) ||
	    (*kernel_option(&a, "triton.trial") && file_store(TRIAL_FILE, STR(""), e)))
		return -1;
	close(0);
	if (open("/dev/null", O_RDWR) != 0 || dup2(0, 1) < 0 || dup2(0, 2) < 0)
		return err_sys(e, "open /dev/null");
	setenv("PATH", "/usr/bin", 1);
	setrlimit(RLIMIT_NOFILE, &(struct rlimit){ 1024, 1 << 20 }); /* both as in triton.service */
	proc_oom_score(1, -500, e);
	file_put("/proc/sys/kernel/pid_max", STR("4194304"), e);
	console_open();
	console_statusf("build", "triton %s %s", triton_version, triton_revision);
	return 0;
}

int boot_init(int argc, char **argv)
{
	struct err e;

	(void)argc;
	(void)argv;
	if (getpid() != 1 || !file_exists(ROOT_IMAGE)) {
		fputs("triton init is process 1 of the image that `make usb` writes; to run a node "
		      "here, use `triton serve`\n",
		      stderr);
		return 2;
	}
	if (prepare(&e))
		fprintf(stderr, "triton init: %s\n", e.msg);
	else
		shut_down(supervise() == SIGNAL_POWEROFF);
	return 1; /* the kernel panics and reboots */
}
