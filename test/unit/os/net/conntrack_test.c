#include "os/net/conntrack.h"

#include "base/fd.h"
#include "os/net/conntrack_add.h"
#include "os/net/netns.h"
#include "unit/test.h"

#define FLOWS 3000

static struct err e;

struct sweep {
	int netns, seen;
};

static bool any(void *ctx, const struct conntrack_flow *f)
{
	(void)ctx, (void)f;
	return true;
}

static bool end_all_at_the_last(void *ctx, const struct conntrack_flow *f)
{
	struct sweep *s = ctx;

	(void)f;
	if (++s->seen == FLOWS)
		CHECK_OK(conntrack_forget(s->netns, any, NULL, &e), e);
	return true;
}

TEST(many_flows_may_end_between_being_listed_and_being_deleted)
{
	struct conntrack_tcp flow = { .client = { ip_of_v4(0xc0000201), 0 },
		                      .entrance = { ip_of_v4(0xc0000202), 80 },
		                      .server = { ip_of_v4(0x0a000002), 80 },
		                      .state = TCP_CONNTRACK_ESTABLISHED,
		                      .timeout_s = 600 };
	struct conntrack_batch batch;
	auto_fd netns = -1;

	SKIP_UNLESS_ROOT();
	REQUIRE_OK(netns = netns_new(&e), e);
	REQUIRE_OK(conntrack_batch_begin(&batch, netns, &e), e);
	for (flow.client.port = 1; flow.client.port <= FLOWS; flow.client.port++)
		REQUIRE_OK(conntrack_batch_add(&batch, &flow, &e), e);
	REQUIRE_OK(conntrack_batch_end(&batch, &e), e);
	CHECK_OK(conntrack_forget(netns, end_all_at_the_last, &(struct sweep){ netns, 0 }, &e), e);
	CHECK_INT(conntrack_forget(netns, any, NULL, &e), 0);
}
