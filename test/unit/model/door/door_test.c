#include "model/door/door.h"
#include "unit/test.h"

TEST(only_reserved_domains_are_examples)
{
	CHECK(door_contact_is_example(STR("ops@example.com")));
	CHECK(door_contact_is_example(STR("ops@example.org")));
	CHECK(!door_contact_is_example(STR("ops@example.community")));
	CHECK(!door_contact_is_example(STR("example.com@firm.net")));
}
