/* Runs a container in the foreground, as `docker start --attach` does. */
#ifndef TOOL_ATTACH_H
#define TOOL_ATTACH_H

#include "tool/admin.h"

/* Starts a container that is removed when it exits, and returns its exit status, or -1. Blocks.
 * SIGINT, SIGTERM and SIGHUP stop the container. */
int attach_run(struct admin *c, struct str id, bool interactive, bool tty, struct err *e);

#endif
