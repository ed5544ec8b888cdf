/* --init: puts docker-init (reaper_main.c) in front of the container's command.
 *
 * The container may look into its process 1, write to /proc/1/fd/1 and trace it. So that process
 * has the command's own rights, and runs a fresh program with nothing of the node in its memory. */
#ifndef RUNTIME_REAPER_H
#define RUNTIME_REAPER_H

#include "base/err.h"

struct reaper {
	int mount;   /* a detached file system that holds the program */
	int gate[2]; /* a pipe that closes when the program runs */
};

/* Needs CAP_SYS_ADMIN. The descriptors stay open until the caller executes or exits. */
int reaper_prepare(struct reaper *r, struct err *e);

/* Forks. The parent becomes docker-init and returns only on failure; then the child returns 0. */
int reaper_fork(struct reaper *r, char **env, struct err *e);

#endif
