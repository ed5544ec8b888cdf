#include "tool/install/install.h"
#include "tool/install/release.h"
#include "unit/test.h"

TEST(versions_compare_by_their_numbers)
{
	CHECK_INT(release_compare(STR("triton 0.10.0"), STR("triton 0.9.9 (ffff)")), 1);
	CHECK_INT(release_compare(STR("triton 0.5.0 (9)"), STR("triton 0.5.0 (1)")), 0);
	CHECK_INT(release_compare(STR("triton 0.5"), STR("triton 0.5.1")), -1);
	CHECK_INT(release_compare(STR(""), STR("triton 0.1.0")), -1);
	CHECK_INT(release_compare(STR("triton 99999999999999999999999"), STR("triton 1")), 1);
}

TEST(facts_keep_their_values_whole)
{
	auto_arena a = ARENA_INIT;
	struct pairs facts = facts_parse(&a, STR("a=1\nnoise\nca=x=y|z\nempty=\n"));

	CHECK_INT(facts.n, 3);
	CHECK_STR(pairs_value(&facts, "ca"), "x=y|z");
	CHECK_STR(pairs_value(&facts, "empty"), "");
}

TEST(the_addresses_of_a_vpn_count_as_private)
{
	CHECK(address_is_private(STR("100.101.102.103")));
	CHECK(address_is_private(STR("172.31.0.1")));
	CHECK(!address_is_private(STR("172.32.0.1")));
	CHECK(!address_is_private(STR("10.example.com")));
}

TEST(a_shell_gets_any_word_as_it_is)
{
	static const char alphabet[] = "'\"\\$`;&|*~! \n\t(){}<>#-a";

	for (int round = 0; round < 30; round++) {
		auto_arena a = ARENA_INIT;
		char word[24] = "";
		struct str script, got;
		struct err e;

		for (size_t n = test_rand() % sizeof word; n--;)
			word[n] = alphabet[test_rand() % (sizeof alphabet - 1)];
		script = arena_printf(&a, "printf %%s %s", shell_quote(&a, str_of(word)).p);
		CHECK_INT(subprocess_capture(&a, (struct subprocess){ .argv = ARGV("sh", "-s") },
		                             script.p, &got, &e),
		          0);
		CHECK_STR(got, word);
	}
}
