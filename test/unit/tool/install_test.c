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

TEST(a_data_disk_is_a_device_or_a_file_with_or_without_a_size)
{
	struct data_disk_wish w;
	struct err e;

	CHECK(!data_disk_parse("/dev/disk/by-path/pci-0:1", &w, &e) && w.device && !w.file_bytes);
	CHECK(!data_disk_parse("file", &w, &e) && !w.device && !w.file_bytes);
	CHECK(!data_disk_parse("file:2.5g", &w, &e) && !w.device);
	CHECK_INT(w.file_bytes, INT64_C(5) << 29);
	for (const char *const *bad = ARGV("", "sdb", "/srv/file", "files", "file:", "file:0",
	                                   "file:100", "file:-3g", "file:big", ":3g");
	     *bad; bad++)
		CHECK(data_disk_parse(*bad, &w, &e) && strstr(e.msg, "--data-disk"));
}

TEST(a_data_file_leaves_room_for_the_system)
{
	const int64_t gib = INT64_C(1) << 30;

	CHECK_INT(data_file_size(0, 100 * gib), 80 * gib);
	CHECK_INT(data_file_size(0, 18 * gib + 1), 13 * gib);
	CHECK_INT(data_file_size(0, 7 * gib - 1), 0);
	CHECK_INT(data_file_size(6 * gib, 7 * gib), 6 * gib);
	for (int round = 0; round < 1000; round++) {
		int64_t free = (int64_t)(test_rand() % 50000) << 20;
		int64_t stated =
			round % 2 ? DATA_DISK_MIN + ((int64_t)(test_rand() % 50000) << 20) : 0;
		int64_t size = data_file_size(stated, free);

		CHECK(!size || (size >= DATA_DISK_MIN && free - size >= gib));
		CHECK(!size || !stated || size == stated);
	}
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
