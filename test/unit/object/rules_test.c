/* Paths, ranges, frames, placement and charges. */
#include "billing/stored.h"
#include "cluster/crc32c.h"
#include "object/frame.h"
#include "object/path.h"
#include "object/placement.h"
#include "unit/test.h"

#include <errno.h>
#include <unistd.h>

static unsigned seed = 1;

static int below(int n)
{
	return rand_r(&seed) % n;
}

TEST(paths_are_normalized_or_rejected)
{
	auto_arena a = ARENA_INIT;
	struct object_path p;
	struct err e;

	REQUIRE_OK(object_path_parse(&a, STR("//ann/stor//a b/"), &p, &e), e);
	CHECK_STR(p.text, "/ann/stor/a b");
	CHECK_STR(object_path_head(&p, 1), "/ann/stor");
	CHECK_ERR(object_path_parse(&a, STR("/ann/public/../stor"), &p, &e), e, "..");
	CHECK_ERR(object_path_parse(&a, STR("/ann/\xff"), &p, &e), e, "UTF-8");
	CHECK_ERR(object_path_parse(&a, STR("//"), &p, &e), e, "/LOGIN");
	CHECK_OK(object_path_parse(&a, arena_printf(&a, "/ann/%0255d", 0), &p, &e), e);
	CHECK_ERR(object_path_parse(&a, arena_printf(&a, "/ann/%0256d", 0), &p, &e), e, "255");
}

TEST(ranges_of_ten_bytes)
{
	static const struct {
		const char *header;
		int result, offset, length;
	} cases[] = {
		{ "bytes=0-0", 1, 0, 1 },  { "bytes=3-10", 1, 3, 7 },
		{ "bytes=9-", 1, 9, 1 },   { "bytes=-3", 1, 7, 3 },
		{ "bytes=-30", 1, 0, 10 }, { "bytes=10-", -1, 0, 10 },
		{ "bytes=-0", -1, 0, 10 }, { "bytes=5-4", 0, 0, 10 },
		{ "bytes=-", 0, 0, 10 },   { "bytes=1-2,4-5", 0, 0, 10 },
		{ "", 0, 0, 10 },
	};

	for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
		int64_t offset, length;

		CHECK_INT(object_range_parse(str_of(cases[i].header), 10, &offset, &length),
		          cases[i].result);
		CHECK_INT(offset, cases[i].offset);
		CHECK_INT(length, cases[i].length);
	}
}

TEST(a_frame_with_a_flipped_bit_or_in_the_wrong_place_is_rejected)
{
	static struct frame f;
	unsigned char *bytes = (unsigned char *)&f;
	uint32_t here = frame_seed(STR("a"), 1), bytewise = 0;
	char text[77] = "a block";
	struct err e;
	int fds[2];

	REQUIRE(pipe(fds) == 0);
	for (size_t bit = 0; bit < (FRAME_HEAD + sizeof(text)) * 8; bit++) {
		frame_make(&f, FRAME_DATA, str_make(text, sizeof(text)), here);
		bytes[bit / 8] ^= 1 << bit % 8;
		REQUIRE(write(fds[1], bytes, FRAME_HEAD + sizeof(text)) > 0);
		CHECK(frame_read(fds[0], &f, here, sizeof(text), &e) && e.code == EUCLEAN);
	}
	frame_make(&f, FRAME_DATA, str_make(text, sizeof(text)), here);
	for (int i = 0; i < 3; i++)
		REQUIRE_OK(frame_write(fds[1], &f, &e), e);
	CHECK_OK(frame_read(fds[0], &f, here, 0, &e), e);
	CHECK_ERR(frame_read(fds[0], &f, frame_seed(STR("a"), 2), 0, &e), e, "checksum");
	CHECK_ERR(frame_read(fds[0], &f, frame_seed(STR("b"), 1), 0, &e), e, "checksum");
	for (size_t i = 0; i < sizeof(text); i++)
		bytewise = crc32c(bytewise, text + i, 1);
	CHECK_INT(crc32c(0, text, sizeof(text)), bytewise);
}

TEST(copies_go_to_other_racks_and_by_free_space)
{
	struct holder v[] = {
		{ .id = STR("a"), .rack = STR("1"), .up = true },
		{ .id = STR("b"), .rack = STR("1"), .up = true, .free = INT64_C(9) << 40 },
		{ .id = STR("c"), .rack = STR("2"), .up = true, .free = INT64_C(1) << 40 },
		{ .id = STR("d"), .rack = STR("2"), .up = true, .free = INT64_C(3) << 40 },
	};
	struct holders all = { v, 4 };
	struct strs none = { 0 }, have = { &v[0].id, 1 };
	int picked[4] = { 0 };

	CHECK(placement_pick(&all, STR_NONE, &none, &none, STR("a"), 1) == v);
	for (int i = 0; i < 1000; i++)
		picked[placement_pick(&all, STR_NONE, &have, &none, STR("b"), rand_r(&seed)) - v]++;
	CHECK_INT(picked[2] + picked[3], 1000);
	CHECK(picked[2] > 200 && picked[2] < 300);
}

TEST(copies_leave_the_workers_of_other_groups_and_none_is_lost)
{
	static const char *const groups[] = { "", "default",
		                              "anns" }; /* the first is a manager's */

	for (int round = 0; round < 2000; round++) {
		auto_arena a = ARENA_INIT;
		struct holder v[6];
		struct holders all = { v, 1 + below(6) };
		struct blob_copies c = { .wanted = 1 + below(3),
			                 .group = str_of(below(2) ? "anns" : "") };
		struct verdict now;

		for (size_t i = 0; i < all.n; i++) {
			v[i] = (struct holder){ .id = arena_printf(&a, "%zu", i), .up = true };
			v[i].only_for = str_of(groups[i ? below(3) : 0]);
			if (below(2) || (i + 1 == all.n && !c.holders.n))
				strs_add(&a, &c.holders, v[i].id);
		}
		for (int step = 0; (now = placement_judge(&all, &c)).needs_copy || now.surplus.n;
		     step++) {
			struct strs next = { 0 };

			REQUIRE(step < 12);
			for (size_t i = 0; i < c.holders.n; i++)
				if (now.needs_copy || !str_eq(c.holders.v[i], now.surplus))
					strs_add(&a, &next, c.holders.v[i]);
			if (now.needs_copy)
				strs_add(
					&a, &next,
					placement_pick(&all, c.group, &next, &next, STR_NONE, round)
						->id);
			c.holders = next;
			REQUIRE(c.holders.n);
		}
		CHECK(!placement_stray(&all, &c).n);
		CHECK_INT(c.holders.n, placement_possible(&all, c.group, c.wanted));
	}
}

TEST(a_copy_leaves_another_groups_worker_although_its_twin_is_on_a_lost_node)
{
	auto_arena a = ARENA_INIT;
	struct holder v[] = {
		{ .id = STR("lost") },
		{ .id = STR("worker"), .only_for = STR("-"), .up = true, .worker = true },
		{ .id = STR("a"), .up = true },
		{ .id = STR("b"), .up = true },
	};
	struct holders all = { v, 4 };
	struct blob_copies c = { .wanted = 2 };

	strs_add(&a, &c.holders, v[0].id);
	for (size_t i = 1; i < 3; i++) {
		strs_add(&a, &c.holders, v[i].id);
		CHECK(placement_judge(&all, &c).needs_copy);
		CHECK(!placement_judge(&all, &c).surplus.n);
	}
	strs_add(&a, &c.holders, v[3].id);
	CHECK(!placement_judge(&all, &c).needs_copy);
	CHECK_STR(placement_judge(&all, &c).surplus, "worker");
}

TEST(repair_settles_and_never_drops_a_needed_copy)
{
	for (int round = 0; round < 2000; round++) {
		auto_arena a = ARENA_INIT;
		struct holder v[6];
		struct holders all = { v, 1 + below(6) };
		struct blob_copies c = { .wanted = 1 + below(4) };
		int64_t usable = 0, up = 0, active = 0;
		struct verdict now;

		for (size_t i = 0; i < all.n; i++) {
			v[i] = (struct holder){ .id = arena_printf(&a, "%zu", i), .up = below(4) };
			v[i].draining = !below(4);
			v[i].overdue = !v[i].up;
			usable += v[i].up && !v[i].draining;
			up += v[i].up;
			active += !v[i].draining;
			if (below(2))
				strs_add(&a, &c.holders, v[i].id);
		}
		for (int step = 0; (now = placement_judge(&all, &c)).needs_copy || now.surplus.n;
		     step++) {
			struct strs next = { 0 };

			REQUIRE(step < 6 && (!now.surplus.n || now.readable > c.wanted));
			for (size_t i = 0; i < c.holders.n; i++)
				if (!str_eq(c.holders.v[i], now.surplus))
					strs_add(&a, &next, c.holders.v[i]);
			if (now.needs_copy)
				strs_add(&a, &next,
				         placement_pick(&all, STR_NONE, &next, &next, STR_NONE,
				                        round)
				                 ->id);
			c.holders = next;
		}
		CHECK(now.readable >= (usable < c.wanted ? usable : c.wanted));
		if (now.readable && active <= 1 && up > 1 && c.wanted > 1)
			CHECK(now.readable > 1);
	}
}

TEST(charges_do_not_depend_on_how_often_they_are_settled)
{
	for (int round = 0; round < 200; round++) {
		int64_t start = INT64_C(60) * (30000000 + below(1440)), now = start, minutes = 0;
		struct object_usage u = { .bytes = INT64_C(3) << 30, .since_s = start };

		for (int left = 1 + below(20); left--;) {
			struct stored_charges due;

			now += 60 * below(below(2) ? 100 : 9000);
			due = stored_accrue(&u, STR("ann"), now * 1000000000, !left);
			for (size_t i = 0; i < due.n; i++)
				minutes += due.v[i].minutes *
				           (due.v[i].last_day - due.v[i].first_day + 1);
		}
		CHECK_INT(minutes, 3 * (now - start) / 60);
	}
}
