#include "api/problem/list.h"
#include "model/volume/binds.h"
#include "unit/test.h"

TEST(one_account_leaves_room_for_the_problems_of_others)
{
	auto_arena a = ARENA_INIT;
	struct problem_search all = { .a = &a, .lasting = &a };
	struct problem_search own = { .a = &a, .lasting = &a, .account = STR("noisy") };

	for (int i = 0; i < 2 * PROBLEMS_MAX; i++) {
		problem_report(&all,
		               (struct problem){ .account = STR("noisy"), .text = STR("down") });
		problem_report(&own,
		               (struct problem){ .account = STR("noisy"), .text = STR("down") });
	}
	problem_report(&all, (struct problem){ .account = STR("quiet"), .text = STR("down") });
	CHECK(all.found.n == PROBLEMS_SHARE + 1);
	CHECK(str_is(all.found.v[all.found.n - 1].account, "quiet"));
	CHECK(own.found.n == PROBLEMS_MAX && own.left_out == PROBLEMS_MAX);
}

TEST(an_operators_remedy_for_a_volume_names_its_account)
{
	auto_arena a = ARENA_INIT;
	struct problem_search all = { .a = &a, .lasting = &a }, own = all;
	struct problem p = { .account = STR("ann"), .text = STR("run `triton volume undelete 1`") };

	own.account = p.account;
	problem_report(&all, p);
	problem_report(&own, p);
	CHECK_STR(all.found.v[0].text, "run `triton volume undelete 1 --account ann`");
	CHECK_STR(own.found.v[0].text, "run `triton volume undelete 1`");
}

TEST(an_operator_is_told_to_sync_a_missing_bind_as_its_account)
{
	auto_arena a = ARENA_INIT;
	struct problem_search s = { .a = &a, .lasting = &a };

	problem_report(&s, (struct problem){ .account = STR("alice"), .text = STR(BIND_REMEDY) });
	REQUIRE(s.found.n == 1);
	CHECK(str_ends(s.found.v->text, STR("`triton sync PATH --as alice`")));
}

TEST(an_operator_acts_as_the_account_of_a_project)
{
	auto_arena a = ARENA_INIT;
	struct problem_search s = { .a = &a, .lasting = &a };
	struct str text = STR("`triton project wait shop`, `triton deploy --rollback -p shop`");

	problem_report(&s, (struct problem){ .account = STR("ann"), .text = text });
	REQUIRE(s.found.n == 1);
	CHECK_STR(s.found.v->text, "`triton project wait shop --act-as ann`, "
	                           "`triton deploy --rollback -p shop --act-as ann`");
}
