#include "role/peer/peer.h"

#include "unit/test.h"

#include <errno.h>

TEST(a_third_receiver_of_one_image_is_put_off)
{
	struct err e;

	for (int i = 0; i < 2; i++)
		REQUIRE_OK(peer_seeding_begin(STR("large"), &e), e);
	REQUIRE_OK(peer_seeding_begin(STR("other"), &e), e);
	CHECK(peer_seeding_begin(STR("large"), &e) == -1 && e.code == EBUSY);
	peer_seeding_end(STR("large"));
	REQUIRE_OK(peer_seeding_begin(STR("large"), &e), e);
}
