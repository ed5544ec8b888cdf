#include "cluster/lineage.h"

#include "os/path.h"
#include "unit/test.h"

#include <fcntl.h>

static struct str child_of(struct arena *a, struct str parent, unsigned id)
{
	return arena_printf(a, "%.*s%08x", STR_ARG(parent), id);
}

TEST(only_a_descendant_is_newer)
{
	enum { N = 100 };
	auto_arena a = ARENA_INIT;
	struct str all[N] = { STR("") };
	bool descends[N][N] = { 0 };

	for (unsigned i = 1; i < N; i++) {
		size_t parent = test_rand() % i;

		all[i] = child_of(&a, all[parent], i);
		memcpy(descends[i], descends[parent], sizeof descends[i]);
		descends[i][parent] = true;
	}
	for (size_t i = 0; i < N; i++)
		for (size_t k = 0; k < N; k++)
			CHECK_INT(lineage_compare(all[i], all[k]), i == k           ? LINEAGE_SAME
			                                           : descends[k][i] ? LINEAGE_NEWER
			                                           : descends[i][k]
			                                                   ? LINEAGE_OLDER
			                                                   : LINEAGE_DIVERGED);
}

TEST(a_malformed_lineage_replaces_nothing)
{
	char digits[LINEAGE_MAX + LINEAGE_ID];

	memset(digits, 'a', sizeof digits);
	CHECK_INT(lineage_compare(STR(""), str_make(digits, LINEAGE_MAX)), LINEAGE_NEWER);
	CHECK_INT(lineage_compare(STR(""), str_make(digits, sizeof digits)), LINEAGE_INVALID);
	CHECK_INT(lineage_compare(STR(""), STR("abc")), LINEAGE_INVALID);
	CHECK_INT(lineage_compare(STR(""), STR("../../ab")), LINEAGE_INVALID);
}

TEST(the_log_changes_at_the_commit_and_the_old_one_is_kept)
{
	const struct str old = STR("11111111"), new = STR("1111111122222222");
	auto_fd state = open(test_dir(), O_RDONLY | O_DIRECTORY);
	auto_arena a = ARENA_INIT;
	struct str got;
	struct err e;

	REQUIRE_OK(lineage_read(&a, state, &got, &e), e);
	CHECK_STR(got, "");
	REQUIRE_OK(lineage_write(state, old, &e), e);
	CHECK_INT(mkdirat(state, "db", 0700), 0);
	for (int attempt = 0; attempt < 2; attempt++) { /* the first was interrupted */
		auto_fd staged = lineage_stage(state, new, &e);

		REQUIRE_OK(staged, e);
		REQUIRE_OK(lineage_read(&a, state, &got, &e), e);
		CHECK_STR(got, old);
	}
	REQUIRE_OK(lineage_commit(state, new, &e), e);
	REQUIRE_OK(lineage_read(&a, state, &got, &e), e);
	CHECK_STR(got, new);
	REQUIRE_OK(path_read(&a, state, "log-before-22222222/lineage", 64, &got, &e), e);
	CHECK_STR(got, old);
	CHECK_INT(faccessat(state, "db", F_OK, 0), -1);
	REQUIRE_OK(path_put(state, "log/lineage", "x", &e), e);
	CHECK_ERR(lineage_read(&a, state, &got, &e), e, "damaged");
}
