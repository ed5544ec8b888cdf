/* Running the programs of the system image. */
#ifndef BOOT_COMMAND_H
#define BOOT_COMMAND_H

#include "os/subprocess.h"

enum { UID_DHCP = 63990, UID_NTP, UID_DOWNLOAD }; /* below those of serve's roles */

#define RUN(a, e, ...) command_check(a, ARGV(__VA_ARGS__), "", e)

/* Makes this process that user, with capabilities that survive an exec. */
int command_become(uid_t uid, uint64_t caps, struct err *e);

/* Runs it as root and returns its exit status, or -1. Unless that is 0, `e` has its last words.
 * `output` (may be NULL) gets stdout and stderr. */
int command_capture(struct arena *a, const char *const *argv, const char *input,
                    const char **output, struct err *e);
/* The same, but any status other than 0 is -1. */
int command_check(struct arena *a, const char *const *argv, const char *input, struct err *e);

#endif
