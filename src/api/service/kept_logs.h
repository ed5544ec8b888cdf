/* Keeping the logs of services (log_collect.c) and reading them (log_read.c). The records are in
 * model/kept_log.h. Nothing here authorizes. */
#ifndef API_SERVICE_KEPT_LOGS_H
#define API_SERVICE_KEPT_LOGS_H

#include "api/background.h"
#include "api/object/objects.h"
#include "base/map.h"
#include "model/kept_log.h"

background_scan_fn kept_logs_scan;

/* Finds the first segment that ends after `offset`, or with `down` the last that starts before it.
 * Returns 1, 0 or -1. */
int log_segment_find(struct objects o, struct str login, int64_t offset, bool down,
                     struct log_segment *out, struct err *e);
/* `from` and `to` are offsets in the stream. */
struct object_reader *log_segment_open(struct objects o, struct str owner,
                                       const struct log_segment *s, int64_t from, int64_t to,
                                       struct err *e);

/* The lines to read of one task. A search uses it up: afterwards `from` is `to`, and `tail` -1. */
struct log_want {
	int64_t from, to;
	int64_t tail;         /* only the last so many; -1: all */
	int64_t found, begin; /* the search's own */
};

struct log_search {
	struct str account, service;
	struct str only;  /* a task's id, or empty */
	int64_t since_ns; /* parts that are older are left out, but not single lines */
	struct map tasks; /* by id; each value begins with a struct log_want */
	struct log_want others;
	/* It gets each line, and NULL after each part of any service. */
	int (*emit)(struct log_search *s, const struct log_part *part, const struct logs_line *line,
	            struct err *e);
	struct err unreadable; /* why a segment was left out */
};

/* Emits the lines in the order in which they were kept, in constant memory. Blocks. */
int log_search_run(struct api *api, struct log_search *s, struct err *e);

#endif
