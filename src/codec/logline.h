/* A bunyan JSON line of the log as a line for people. Pure. */
#ifndef CODEC_LOGLINE_H
#define CODEC_LOGLINE_H

#include "base/buf.h"

#define LOGLINE_MAX_BYTES (64 << 10)

/* Appends it with a newline. Anything that is not such a line is appended unchanged. */
void logline_format(struct str line, struct buf *out);

/* Appends it unchanged, after its level as a syslog priority such as "<4>" (sd-daemon(3)). */
void logline_prioritize(struct str line, struct buf *out);

#endif
