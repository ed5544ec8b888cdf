/* Searching one stream of a log, in which a long line comes in several pieces. Pure. */
#ifndef DOCKER_LOG_SEARCH_H
#define DOCKER_LOG_SEARCH_H

#include "base/buf.h"

#define LOG_SEARCH_TEXT_MAX 256
#define LOG_SEARCH_HELD_MAX                                                   \
	(128 << 10) /* bytes of a line before its match; more may be left out \
	             */

struct log_search {      /* all 0 at first */
	struct buf held; /* the output for this line so far, until it matches */
	size_t last;     /* where the last piece begins in that */
	struct buf text; /* the end of this line so far */
	bool matched;
};

/* The caller has just appended its output for `piece` to `out`, from the offset `from`. This takes
 * it out again while the line does not contain `match`, and puts it all back once it does. */
void log_search_filter(struct log_search *s, struct str match, struct str piece, struct buf *out,
                       size_t from);
void log_search_reset(struct log_search *s); /* also frees it */

#endif
