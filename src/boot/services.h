/* What process 1 runs, each in a process of its own (init.c). A service that fails is shown on the
 * console and started again; one that returns 0 is done. */
#ifndef BOOT_SERVICES_H
#define BOOT_SERVICES_H

#include "base/arena.h"
#include "base/err.h"

#include <signal.h>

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
