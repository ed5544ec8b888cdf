#include "store/service/route_guard.h"

#include "base/ip.h"
#include "unit/test.h"

static bool admits(struct str list, struct ip client)
{
	struct cidr subnet;
	struct str one;

	if (!list.n)
		return true;
	while (str_next(&list, ',', &one)) {
		CHECK(cidr_or_ip_parse(str_trim(one), &subnet));
		if (cidr_has(subnet, client))
			return true;
	}
	return false;
}

/* Subnets of 10.0.0.0/24, some written with bits of the host part. */
static struct str drawn_list(struct arena *a)
{
	struct strs all = { 0 };

	for (uint64_t n = test_rand() % 5; n; n--)
		strs_add(a, &all,
		         arena_printf(a, " 10.0.0.%d/%d", (int)(test_rand() % 256),
		                      24 + (int)(test_rand() % 9)));
	return strs_join(a, &all, ',');
}

TEST(a_client_must_be_on_every_list)
{
	for (int round = 0; round < 300; round++) {
		auto_arena a = ARENA_INIT;
		struct str lists[] = { drawn_list(&a), drawn_list(&a), drawn_list(&a) };
		struct str all = allow_lists_intersect(
			&a, allow_lists_intersect(&a, lists[0], lists[1]), lists[2]);

		for (uint32_t host = 0; host <= 256; host++) {
			struct ip ip = ip_of_v4(0x0a000000 + host);

			CHECK_INT(admits(all, ip), admits(lists[0], ip) && admits(lists[1], ip) &&
			                                   admits(lists[2], ip));
		}
	}
}

TEST(lists_of_different_families_have_nobody_in_common)
{
	auto_arena a = ARENA_INIT;

	CHECK_STR(allow_lists_intersect(&a, STR("0.0.0.0/0"), STR("2001:db8::/32")), ALLOW_NOBODY);
	CHECK_STR(allow_lists_intersect(&a, STR("::/0"), STR("2001:db8::/32, 10.0.0.1")),
	          "2001:db8::/32");
	CHECK_STR(allow_lists_intersect(&a, STR(ALLOW_NOBODY), STR("0.0.0.0/0")), ALLOW_NOBODY);
}
