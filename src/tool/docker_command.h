/* Running the docker command for the account that a command of ours works with. */
#ifndef TOOL_DOCKER_COMMAND_H
#define TOOL_DOCKER_COMMAND_H

#include "os/subprocess.h"
#include "tool/admin.h"

/* Sets this process's environment, so that docker asks the node that has answered `c`. */
int docker_command_aim(struct admin *c, struct err *e);

/* Runs it with `input`, and returns its exit status or -1. `output` gets its standard output, of up
 * to 16 MiB. */
int docker_command_read(struct arena *a, struct subprocess p, struct str input, struct str *output,
                        struct err *e);

/* Returns a file without a name that has `bytes`, positioned at its start, or -1. */
int unnamed_file(struct str bytes, struct err *e);
/* Reads up to the end. EFBIG beyond `max`. A NUL follows. */
int read_to_end(struct arena *a, int fd, size_t max, struct str *out, struct err *e);

#endif
