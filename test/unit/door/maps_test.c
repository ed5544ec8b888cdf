#include "door/maps.h"

#include "codec/hex.h"
#include "unit/test.h"

static struct str map_of(struct arena *a, struct mapped_site *v, size_t n, int which)
{
	struct buf maps[DOOR_MAPS] = { BUF_INIT(1 << 20), BUF_INIT(1 << 20), BUF_INIT(1 << 20) };
	struct str text;

	for (size_t i = 0; i < n; i++)
		v[i].lines = maps;
	door_maps_write(v, n);
	text = arena_str(a, buf_as_str(&maps[which]));
	for (int i = 0; i < DOOR_MAPS; i++)
		buf_release(&maps[i]);
	return text;
}

TEST(a_name_with_paths_has_a_root_and_a_held_site_no_backend)
{
	const struct door_site api = { .host = STR("a.test"),
		                       .account = STR("ann"),
		                       .options = { STR("/api"), .strip = true },
		                       .holds = true };
	const struct door_site plain = { .host = STR("b.test"), .account = STR("bob") };
	struct mapped_site all[] = { { &api, 3, .hold = ip_of_v4(0x7f010001) },
		                     { &plain, 4, .hold = ip_of_v4(0x7f010002) } };
	auto_arena a = ARENA_INIT;

	CHECK_STR(map_of(&a, all, 2, MAP_ROUTES),
	          "a.test/api/ b3|ann|a.test/api|+paths+strip|/api||0|0\n"
	          "a.test/ none|ann|a.test|+paths\n"
	          "b.test/ b4|bob|b.test||/||0|0\n");
	CHECK_STR(map_of(&a, all, 2, MAP_HELD), "127.1.0.1 ann|\n127.1.0.2 bob|b4\n");
}

TEST(the_timeout_of_a_held_route_covers_the_wait_and_the_answer)
{
	struct door_site site = { .host = STR("*.a.test"), .options.timeout_s = 60 };
	struct mapped_site one = { &site, 3, .hold = ip_of_v4(0x7f010001) };
	auto_arena a = ARENA_INIT;

	CHECK_STR(map_of(&a, &one, 1, MAP_ROUTES),
	          "*.a.test/ b3||*.a.test|+timeout|/||0|0|60000\n");
	site.holds = true;
	CHECK(str_ends(map_of(&a, &one, 1, MAP_ROUTES), STR("|125000\n")));
	CHECK_STR(map_of(&a, &one, 1, MAP_HELD), "127.1.0.1 ||60000\n");
}

static bool admits(struct arena *a, struct str map, struct ip client)
{
	struct str hex = hex_encode(a, str_make(client.b, client.family == 4 ? 4 : 16));
	struct str key = arena_printf(a, "7/%zu/%s", hex.n, hex.p), line;

	while (str_cut(map, '\n', &line, &map))
		if (str_starts(key, str_head(line, line.n - 2)))
			return true;
	return false;
}

TEST(prefixes_admit_exactly_the_addresses_of_a_subnet)
{
	for (int run = 0; run < 3000; run++) {
		int bits = run % 2 ? 32 : 128, flip = (int)(test_rand() % (unsigned)bits);
		struct cidr subnet = { { .family = run % 2 ? 4 : 6 },
			               (uint8_t)(test_rand() % (unsigned)(bits + 1)) };
		char text[IP_TEXT_MAX + 4];
		struct door_site site = { .host = STR("a.test") };
		auto_arena a = ARENA_INIT;
		struct ip client;
		struct str map;

		for (int i = 0; i < bits / 8; i++)
			subnet.ip.b[i] = (uint8_t)test_rand();
		site.options.allow = cidr_format(subnet, text);
		map = map_of(&a, &(struct mapped_site){ .site = &site, .allow = 7 }, 1, MAP_ALLOW);
		client = subnet.ip;
		client.b[flip / 8] ^= (uint8_t)(0x80 >> flip % 8);
		REQUIRE(admits(&a, map, subnet.ip));
		REQUIRE(admits(&a, map, client) == (flip >= subnet.bits));
		client.family = run % 2 ? 6 : 4;
		REQUIRE(!admits(&a, map, client));
	}
}
