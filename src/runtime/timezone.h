/* /etc/localtime and /etc/timezone for containers that may not mount the node's files. */
#ifndef RUNTIME_TIMEZONE_H
#define RUNTIME_TIMEZONE_H

#include "base/arena.h"

/* The contents of one of these two paths for the node's time zone, or for UTC if it has none. */
struct str timezone_file(struct arena *a, struct str path);

#endif
