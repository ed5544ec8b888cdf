/* The helper of a copy process that reads trees. It holds their write barriers (os/writers.h), so
 * that the copy process, which parses bytes from outside, cannot change them. It also tells that
 * process what has changed in its files (volume/track/changes.h). */
#ifndef VOLUME_COPY_BARRIER_H
#define VOLUME_COPY_BARRIER_H

#include "base/err.h"
#include "base/str.h"

#include <sys/types.h>

/* Forks it for the trees at `paths` below `dir`, and returns a socket with which it ends. If it
 * cannot set itself up, it ends at once. `tracker` leads to the tracker, or is -1. */
int copy_barrier_start(int dir, struct strs paths, uid_t uid, int tracker, struct err *e);
/* As write_barrier_wait(). */
bool copy_barrier_wait(int helper, int fd);

#endif
