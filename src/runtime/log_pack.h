/* Reading a container's log files from a position on, for the logs that are kept of services. */
#ifndef RUNTIME_LOG_PACK_H
#define RUNTIME_LOG_PACK_H

#include "model/kept_log.h"

#define LOG_GAP \
	"triton: lines are missing here, because the log was rotated before they were read\n"

bool log_file_has(int fd, struct log_position at);

/* Returns 1 if something follows `at` in the files of `dir`, 0 if nothing does, or -1 if none of
 * them has that position. It decodes nothing, so the node role may call it. */
int log_locate(int dir, struct log_position at);

/* Writes what the files hold now to `out` as parts. They are ordered newest first, and each stands
 * where to begin. With `gap`, LOG_GAP comes first. Blocks. */
int log_pack(const int *fds, size_t n, bool gap, int out, struct err *e);

#endif
