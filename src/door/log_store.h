/* The lines of the access log, kept by account. When they take too much, the account that has most
 * loses its oldest, so no account erases the lines of a quieter one. No I/O. */
#ifndef DOOR_LOG_STORE_H
#define DOOR_LOG_STORE_H

#include "base/map.h"
#include "model/door/door.h"

#define LOG_STORE_MAX (8 << 20) /* bytes of lines */

struct log_store {
	struct map accounts; /* login -> its lines */
	size_t bytes;
};

void log_store_release(struct log_store *s);

/* `line` has no line break. One that is not of a request is dropped. */
void log_store_add(struct log_store *s, struct str line);

/* The newest DOOR_LOG_MAX bytes of the lines that match, oldest first. */
struct str log_store_find(const struct log_store *s, struct arena *a,
                          const struct door_log_call *want);

#endif
