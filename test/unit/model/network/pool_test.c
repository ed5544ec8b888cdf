#include "model/network/pool.h"

#include "unit/test.h"

TEST(pool_errors_name_the_flag_and_the_cause)
{
	static const char *const cases[][4] = {
		{ "", "", "10.0.0.5", "--subnet needs a prefix" },
		{ "10.0.0.7/24", "", "10.0.0.5", "use 10.0.0.0/24" },
		{ "198.18.0.0/15", "", "198.18.0.5", "reserved" },
		{ "10.0.0.0/24", "10.0.1.1", "10.0.0.5", "--gateway 10.0.1.1" },
		{ "10.0.0.0/24", "", "", "is missing" },
		{ "10.0.0.0/24", "", "10.0.0.5-9", "two whole addresses" },
		{ "10.0.0.0/24", "", "10.0.0.5-fd00::1", "not inside" },
		{ "10.0.0.0/24", "", "10.0.0.5-10.0.0.4", "is empty" },
		{ "10.0.0.0/24", "", "10.0.0.0-10.0.0.4", "subnet's own" },
		{ "10.0.0.0/24", "", "10.0.0.5-10.0.0.255", "broadcast" },
		{ "10.0.0.0/24", "10.0.0.9", "10.0.0.5 - 10.0.0.9", "includes the gateway" },
		{ "10.0.0.0/8", "", "10.0.0.1-10.1.0.1", "more than 65536" },
	};
	struct pool_range r[2];
	struct err e;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct pool p = {
			.name = STR("lan"),
			.subnet = str_of(cases[i][0]),
			.gateway = str_of(cases[i][1]),
			.range = str_of(cases[i][2]),
		};

		CHECK_ERR(pool_parse(&p, r, &e), e, cases[i][3]);
	}
}

TEST(pool_blocks_cover_exactly_the_range)
{
	uint64_t seed = 1;

	for (int i = 0; i < 2000; i++) {
		seed = seed * 6364136223846793005U + 1442695040888963407U;
		struct pool_range r = {
			.first = ip_of_v4(0x0a000001 + (uint32_t)(seed >> 44)),
			.size = 1 + ((uint32_t)(seed >> 20) % POOL_SIZE_MAX >> i % 16),
		};
		struct cidr blocks[POOL_BLOCKS_MAX];
		size_t n = pool_range_blocks(&r, blocks);
		uint32_t covered = 0;

		for (size_t k = 0; k < n; k++) {
			CHECK(pool_range_index(&r, cidr_network(blocks[k]).ip) == covered);
			covered += 1U << (32 - blocks[k].bits);
		}
		CHECK(covered == r.size);
		CHECK(pool_range_index(&r, ip_plus(r.first, r.size)) == -1);
		CHECK(pool_range_index(&r, ip_of_v4(ip_v4(r.first) - 1)) == -1);
	}
}

TEST(pool_default_prefers_reserved_then_marked_then_oldest)
{
	struct str ann = STR("ann");
	struct pool v[] = {
		{ .created.ns = 3, .accounts = { &ann, 1 } },
		{ .created.ns = 2 },
		{ .created.ns = 1 },
		{ .created.ns = 4, .is_default = true },
	};

	CHECK(pool_default(&(struct pools){ v, 1 }, STR("bob")) == NULL);
	CHECK(pool_default(&(struct pools){ v, 3 }, STR("bob")) == &v[2]);
	CHECK(pool_default(&(struct pools){ v, 4 }, STR("bob")) == &v[3]);
	CHECK(pool_default(&(struct pools){ v, 4 }, ann) == &v[0]);
}
