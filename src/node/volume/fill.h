/* Fills a new file system with a tenant's files. Copy processes do the work, so that nothing reads
 * those files as root. */
#ifndef NODE_VOLUME_FILL_H
#define NODE_VOLUME_FILL_H

#include "volume/copy/worker.h"

/* Copies the directory `from` to the root of the detached mount `fs`, and closes that. `who` has
 * the processes' identity, and `who->dir` is what the paths are relative to. Only they see `fs`, on
 * the directory `at`. Blocks until it is on disk and unmounted; for a process with one thread. */
int fill_file_system(const struct copy_worker *who, const char *from, int *fs, const char *at,
                     struct err *e);

#endif
