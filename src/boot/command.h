/* Running the programs of the system image. */
#ifndef BOOT_COMMAND_H
#define BOOT_COMMAND_H

#include "base/arena.h"
#include "base/err.h"

#include <sys/types.h>

enum { UID_DHCP = 63990, UID_NTP, UID_DOWNLOAD }; /* below those of serve's roles */

struct command {
	const char *const *argv;
	int in, out, errors; /* 0: /dev/null */
	uid_t uid;
	uint64_t caps; /* that a user other than root keeps */
};

#define ARGV(...)      ((const char *const[]){ __VA_ARGS__, NULL })
#define RUN(a, e, ...) command_capture(a, ARGV(__VA_ARGS__), "", NULL, e)

const char *const *command_argv(struct arena *a, struct strs words);
pid_t command_start(const struct command *c, struct err *e);
int command_wait(pid_t pid); /* the exit status */

/* Runs it as root and returns its exit status, or -1. Unless that is 0, `e` has its last words.
 * `output` (may be NULL) gets stdout and stderr. */
int command_capture(struct arena *a, const char *const *argv, const char *input,
                    const char **output, struct err *e);

#endif
