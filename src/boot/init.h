/* Process 1 of a machine that boots triton's own system image (docs/setup/boot.md), and the
 * services that it runs. */
#ifndef BOOT_INIT_H
#define BOOT_INIT_H

#include "base/arena.h"
#include "base/err.h"

#include <signal.h>

#define ROOT_IMAGE "/root.sqfs" /* in the initrd */

int boot_init(int argc, char **argv);

/* The forced SSH command for the keys of triton.conf. */
int boot_login(int argc, char **argv);

/* Leaves the initrd, where pivot_root(2) and so containers cannot work, for the read-only image in
 * it, and mounts the kernel's file systems. */
int root_enter(struct err *e);

/* What process 1 runs, each in a process of its own (init.c). A service that fails is shown on the
 * console and started again; one that returns 0 is done. */

#define SIGNAL_REBOOT   SIGTERM /* to process 1; the same as busybox's reboot and poweroff send */
#define SIGNAL_POWEROFF SIGUSR2

typedef int service_fn(struct arena *a, struct err *e);

service_fn drivers_service, kernel_service, button_service, setup_service, network_service,
	time_service, serve_service, ready_service, control_service, ssh_service, console_service,
	disks_service, routine_service, crash_service;

int rescue_shell(struct arena *a, struct err *e);

/* Sends serve a signal and waits up to two minutes for its end. */
void serve_end(int sig, void (*each_second)(void));

/* Stops serve and keeps it stopped while the returned descriptor is open. Containers run on. */
int serve_pause(struct err *e);

#endif
