/* A process that waits for the answer to a FUSE request survives SIGKILL. If it also holds the
 * server's end of the connection, it does so until the connection is aborted. */
#ifndef OS_FUSE_ABORT_H
#define OS_FUSE_ABORT_H

#include "base/err.h"

#include <sys/types.h>

/* Raises the read-ahead of a mount that the node makes for a container, before anybody serves it.
 * That makes it faster, and also tells it from the container's own mounts: those can have any owner
 * and name, but a FUSE server can only lower the default of 128 KiB. */
void fuse_mark_as_nodes(int mount);

/* Aborts the connections that were mounted in or below the user namespace of `init`, whose private
 * ids are `count` from `first`. The node's own are spared, since they may have pages to write back.
 * It may read the mounts of all processes, so call it in a child. */
int fuse_abort(pid_t init, uid_t first, uid_t count, struct err *e);

#endif
