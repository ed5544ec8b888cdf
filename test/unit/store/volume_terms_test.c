#include "base/version.h"
#include "unit/store/fixture.h"

TEST(older_nodes_get_no_volume_with_networks_or_affinities)
{
	struct str network = STR("n");
	struct fixture f;

	fixture_open(&f);
	f.operator_ = f.from_node = true;
	REQUIRE_OK(RUN(&f, CMD_NODE_REGISTER, node,
	               { .id = STR("node1"), .records = RECORDS_VOLUME_TERMS - 1 }),
	           f.e);
	f.operator_ = f.from_node = false;
	CHECK_ERR(RUN(&f, CMD_VOLUME_CREATE, volume, { .networks = { &network, 1 } }), f.e,
	          "finish the upgrade");
	CHECK_ERR(RUN(&f, CMD_VOLUME_CREATE, volume, { .affinities = STR("[\"a==b\"]") }), f.e,
	          "finish the upgrade");
	CHECK_OK(RUN(&f, CMD_VOLUME_CREATE, volume, { .name = STR("plain") }), f.e);
	fixture_close(&f);
}
