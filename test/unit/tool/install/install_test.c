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

/* --- a removal keeps to its plan --- */

static const struct lost_objects no_objects;

TEST(any_loss_that_was_not_announced_is_named)
{
	auto_arena a = ARENA_INIT;
	struct volume_fate db = { STR("ann"), STR("db"), .copy = STR("snapshot"),
		                  .copy_time = { 9 } };
	struct volume_fate older = { db.account, db.name, .copy = STR("backup"),
		                     .copy_time = { 8 } };
	struct storage_problem photo = { .path = STR("/ann/stor/photo") };
	struct str web = STR("ann/web");
	const struct node_removed restored = { .saved = { &db, 1 } };
	const struct node_removed from_older = { .saved = { &older, 1 } };
	const struct node_removed deleted = { .deleted = { &db, 1 } };
	const struct node_removed without_web = { .deleted_containers = { &web, 1 } };
	const struct lost_objects lost = { .all = { &photo, 1 } };
	const struct removal_losses plan = { &restored, &no_objects };
	const struct {
		struct removal_losses now;
		const char *excess;
	} worse[] = {
		{ { &from_older, &no_objects }, "volume ann/db" },
		{ { &deleted, &no_objects }, "volume ann/db" },
		{ { &without_web, &no_objects }, "container ann/web" },
		{ { &restored, &lost }, "object /ann/stor/photo" },
	};

	for (size_t i = 0; i < sizeof worse / sizeof *worse; i++) {
		CHECK_STR(losses_excess(&a, plan, worse[i].now), worse[i].excess);
		CHECK_INT(losses_excess(&a, worse[i].now, worse[i].now).n, 0);
	}
	CHECK_INT(losses_excess(&a, worse[0].now, plan).n, 0);
	CHECK_INT(losses_excess(&a, worse[1].now, plan).n, 0);
}

static const char *override_of(struct node_removed was, struct node_removed is, bool expendable,
                               bool may_force)
{
	struct storage_problem log = { .path = STR("/ann/reports/logs/web/1") };
	const struct lost_objects lost = { { &log, 1 }, expendable };

	return losses_override((struct removal_losses){ &was, &lost },
	                       (struct removal_losses){ &is, &lost }, may_force)
	               ?: "";
}

TEST(a_removal_overrides_only_the_refusal_that_was_announced)
{
	const struct node_removed passes = { 0 };
	const struct node_removed objects = { .refusal = STR("no"), .only_for_objects = true };
	const struct node_removed other = { .refusal = STR("it has the only copy of 3 objects") };

	CHECK_STR(override_of(objects, objects, true, false), "--give-up-objects");
	CHECK_STR(override_of(objects, objects, false, false), "");
	CHECK_STR(override_of(objects, objects, false, true), "--give-up-objects");
	CHECK_STR(override_of(other, other, true, false), "");
	CHECK_STR(override_of(other, other, true, true), "--force");
	CHECK_STR(override_of(other, passes, true, true), "");
	CHECK_STR(override_of(passes, other, true, true), "");
	CHECK_STR(override_of(objects, other, true, true), "");
}

TEST(the_plan_says_what_another_kind_of_cpu_will_not_run)
{
	auto_arena a = ARENA_INIT;
	struct host hosts[] = { { .name = "arm", .facts = facts_parse(&a, STR("arch=aarch64")) },
		                { .name = "intel", .facts = facts_parse(&a, STR("arch=x86_64")) } };
	struct node former = { .name = STR("n1"), .arch = STR("x86_64") };
	struct install i = { .a = &a,
		             .hosts = { hosts, 1 },
		             .backup.nodes = { &former, 1 },
		             .dc.door = { .enabled = true, .image.architecture = STR("amd64") } };

	checks_cpus(&i);
	REQUIRE(i.warnings.n == 1);
	CHECK(str_contains(i.warnings.v[0], "the CPU of node n1, x86_64"));
	CHECK(door_loses_its_cpu(&i) && door_runs_on(&i, &hosts[0]));

	i.hosts.n = 2;
	i.warnings.n = 0;
	checks_cpus(&i);
	REQUIRE(i.warnings.n == 1);
	CHECK(str_starts(i.warnings.v[0], STR("arm: the door's image is not for its CPU")));
	CHECK(!door_loses_its_cpu(&i) && door_runs_on(&i, &hosts[1]));
}

TEST(a_node_behind_nat_leaves_with_its_public_address)
{
	struct pair label = { STR(LABEL_PUBLIC_IP), STR("198.51.100.1") };
	struct node n = { .address = STR("10.0.0.1:2377"), .labels = { &label, 1 } };
	struct install i = { 0 };

	CHECK_STR(leaver_make(&i, &n).address, "198.51.100.1");
	label.val = STR("no address");
	CHECK_STR(leaver_make(&i, &n).address, "10.0.0.1");
}
