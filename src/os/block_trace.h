/* Which pages of a block device are written, by anybody. No byte on a disk changes without a
 * request, and the tracepoint block:block_bio_queue reports each before it lands.
 *
 * Events can go missing without a word, so the device's own count of written sectors is the
 * witness: it must never be ahead of the events. */
#ifndef OS_BLOCK_TRACE_H
#define OS_BLOCK_TRACE_H

#include "base/page_set.h"
#include "os/block_device.h"

struct block_trace;

/* Needs CAP_SYS_ADMIN; the others need nothing. It lasts as long as the process, and so does what a
 * failure has opened. `bytes` is the room for events, which the processors share. */
struct block_trace *block_trace_open(const struct block_device *d, size_t bytes, struct err *e);
/* What each gets of that: a power of two, and as much with many processors as with eight. */
size_t block_trace_ring_bytes(size_t total, size_t processors);

/* An epoll set, to which the caller may add. An event without data says that it is time to collect.
 */
int block_trace_fd(const struct block_trace *t);

enum block_verdict {
	BLOCKS_DROPPED, /* events found no room */
	BLOCKS_LOST,    /* a write went unreported, perhaps before the last call */
	BLOCKS_PENDING, /* writes are in flight, and could hide a loss of their size for now */
	BLOCKS_PROVEN,
};

/* Adds the pages that were reported since the last call. */
enum block_verdict block_trace_collect(struct block_trace *t, struct page_set *written);

#endif
