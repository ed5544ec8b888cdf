#include "node/container/linger.h"

#include "unit/test.h"

static bool awaited(int64_t received_ms, int64_t sent_ms, int64_t waited_ms)
{
	return linger_is_awaited(&(struct tcp_inbound){ true, sent_ms, received_ms }, waited_ms);
}

TEST(only_a_request_that_was_open_delays_the_signal)
{
	CHECK(linger_is_awaited(&(struct tcp_inbound){ .has_sent = false }, 100));
	CHECK(awaited(900, 60000, 100));    /* not answered yet */
	CHECK(awaited(900, 10, 100));       /* the answer is under way */
	CHECK(!awaited(60001, 60000, 100)); /* kept alive, and idle */
	CHECK(!awaited(5, 10, 100));        /* a later request */
}
