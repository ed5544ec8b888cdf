/* Whether a copy of a volume could read only the pages that were written (volume/track). */
#ifndef MODEL_WRITE_TRACKING_H
#define MODEL_WRITE_TRACKING_H

#include <stdint.h>

#define KEY_TRACK_WRITES "m/track-writes" /* "off"; otherwise it is on */

/* In a node's data directory, after a failed audit. The node tracks nothing while it is there. */
#define TRACKING_DISTRUST_FILE "tracking-failed"

/* Stored, so the numbers are permanent. */
enum tracking {
	TRACKING_UNUSED = 0, /* the volume is small, or no large file had changed */
	TRACKING_WORKS = 1,
	/* It has read whole files once, and tracked them from then on. */
	TRACKING_BEGUN = 2,
	TRACKING_AUDITED = 3,
	TRACKING_LOST = 4,
	/* It has read whole files in each pass. */
	TRACKING_OFF = 5,
	TRACKING_UPGRADING = 6,
	TRACKING_NO_FILE_SYSTEM = 7,
	TRACKING_NO_DEVICE = 8,
	TRACKING_NO_KERNEL = 9,
	TRACKING_NO_PROBE = 10,
	TRACKING_NO_TRACKER = 11,
	TRACKING_ODD_FILE = 12,
	TRACKING_TOO_LARGE = 13,
	TRACKING_DISTRUSTED = 14,
	TRACKING_UNCONFIRMED = 15,
	TRACKING_NO_BARRIER = 16,
	TRACKING_NO_MULTIPATH = 17,
};

/* Why whole files were read, to follow "because". NULL if there is nothing to say. */
const char *tracking_reason(uint32_t tracking);

#endif
