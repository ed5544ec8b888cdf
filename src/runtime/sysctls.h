/* A container's --sysctl, written from inside its namespaces. */
#ifndef RUNTIME_SYSCTLS_H
#define RUNTIME_SYSCTLS_H

#include "base/arena.h"
#include "base/err.h"

/* Writes them below proc/sys of `root`. One that the kernel hides from user namespaces keeps its
 * default, and a line on the descriptor `log` says so. */
int sysctls_apply(int root, const struct pairs *sysctls, int log, struct err *e);

#endif
