/* The tracker is the process that remembers which pages of a node's disk were written, from one
 * copy to the next. It sees no file and no data. Its clients are the helpers of copy processes
 * (volume/track/changes.h), which it trusts and never waits for.
 *
 * A mark is a moment. The tracker knows all writes since each of its marks, and in any doubt it
 * forgets the mark. Taking the writes does not use them up, so a failed copy has nothing to undo.
 */
#ifndef VOLUME_TRACK_TRACKER_H
#define VOLUME_TRACK_TRACKER_H

#include "model/volume/write_tracking.h"
#include "os/block_trace.h"

#define TRACKER_RING_BYTES (4 << 20) /* about 50,000 requests, and 6,000 or more a processor */

enum tracker_op {
	/* Puts the client at a mark that was kept for its owner. The answer has that one's file. */
	TRACKER_RESUME = 1,
	/* Puts the client at a new mark. The answer has a file with the page_set since its last. */
	TRACKER_TAKE,
	/* Keeps the client's mark, and the file that comes with the request. */
	TRACKER_KEEP,
	TRACKER_DISTRUST, /* it has missed a write; it tells its parent, and ends */
};

struct tracker_request {
	uint64_t op, mark;
};

struct tracker_answer {
	uint32_t status; /* enum tracking: TRACKING_LOST if the mark was forgotten */
	uint32_t proven; /* as BLOCKS_PROVEN */
	uint64_t mark, device;
	int64_t pages; /* that it watches: the device may have grown since */
};

struct tracker_config {
	int parent; /* SOCK_SEQPACKET. A byte from the tracker is a TRACKER_DISTRUST */
	int dir;    /* on the file system; it is closed after the self-test */
	uid_t uid;
	size_t ring_bytes;
};

/* In a child of its own, as root. Returns when the parent hangs up, or nobody needs it. If it
 * cannot track, it tells each client why. */
void tracker_run(struct tracker_config config);

/* For the parent: gives it a client's SOCK_SEQPACKET. `owner` stands for the client's files. */
int tracker_introduce(int tracker, int client, uint64_t owner, struct err *e);

/* probe.c: whether a buffered, a mapped and a direct write to a file in `dir` are all reported.
 * ENODATA: they are, but the device does not count them. */
int tracker_probe(struct block_trace *trace, const struct block_device *device, int dir,
                  struct err *e);

#endif
