#include "unit/test.h"

#include "volume/track/tracker.h"

#include <sys/param.h>

TEST(a_ring_holds_a_burst_however_many_processors_there_are)
{
	for (size_t processors = 1; processors <= 1024; processors++) {
		const size_t bytes = block_trace_ring_bytes(TRACKER_RING_BYTES, processors);

		CHECK(powerof2(bytes) && bytes >= 512 << 10);
		CHECK(bytes == 512 << 10 || bytes * processors <= TRACKER_RING_BYTES);
	}
	CHECK(block_trace_ring_bytes(TRACKER_RING_BYTES, 2) == TRACKER_RING_BYTES / 2);
}
