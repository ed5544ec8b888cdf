#include "vm/vmm.h"

#include "codec/json.h"
#include "unit/test.h"
#include "vm/dhcp.h"

#include <stdlib.h>

TEST(a_disk_image_that_reaches_beyond_itself_is_refused)
{
	static const struct {
		int offset;
		char value;
		const char *error;
	} cases[] = {
		{ 15, 1, "backing file" }, { 79, 4, "data file" }, { 35, 2, "encrypted" },
		{ 7, 1, "version" },       { 24, -1, "corrupt" },  { 0, 'K', "neither" },
	};
	struct disk_image disk;
	struct err e;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		char head[DISK_IMAGE_HEAD] = { 'Q', 'F', 'I', '\xfb', [7] = 3, [28] = 1 };

		REQUIRE_OK(disk_image_check(str_make(head, sizeof head), 9, &disk, &e), e);
		CHECK_INT(disk.size, 1 << 24);
		head[cases[i].offset] = cases[i].value;
		CHECK_ERR(disk_image_check(str_make(head, sizeof head), 9, &disk, &e), e,
		          cases[i].error);
	}
}

TEST(dhcp_acknowledges_only_the_instances_address)
{
	char request[] = { 1, [236] = 0x63, '\x82', 0x53, 0x63, 0, 53, 1, 3, 50, 4, 10, 0, 0, 7 };
	const struct vm_nic nic = { .address = STR("10.0.0.7/24") };
	const struct vm_config vm = { 0 };

	for (size_t n = 0; n <= sizeof request; n++) {
		auto_buf reply = BUF_INIT(DHCP_MESSAGE_MAX);
		int type = dhcp_reply(&vm, &nic, str_make(request, n), &reply) ? reply.p[242] : 0;

		CHECK_INT(type, n < 244 ? 0 : n < sizeof request ? 6 : 5);
	}
}

TEST(the_network_configuration_is_json_for_every_kind_of_link)
{
	auto_arena a = ARENA_INIT;
	struct err e;

	for (int has = 0; has < 8; has++) {
		struct vm_nic nics[2] = { { .mac = STR("m"), .address = STR("10.0.0.2/8") },
			                  { .mac = STR("n") } };
		struct vm_config vm = { .id = STR("1"), .nics = { nics, 2 } };
		struct pairs files;

		nics[0].gateway = str_of(has & 1 ? "10.0.0.1" : "");
		nics[0].gateway6 = str_of(has & 2 ? "fd00::1" : "");
		nics[0].own = str_of(has & 4 ? "192.0.2.9" : "");
		files = vmm_seed(&a, &vm);
		CHECK_OK(json_check(files.v[3].val, &e), e);
		CHECK_INT(str_find_str(files.v[3].val, STR("192.0.2.9/32")) >= 0, has >> 2);
		CHECK_OK(json_check(str_drop(files.v[2].val, strlen("#cloud-config-archive")), &e),
		         e);
		CHECK_INT(str_find_str(files.v[2].val, STR("via 10.0.0.1 src 192.0.2.9")) >= 0,
		          (has & 5) == 5);
	}
}

TEST(a_user_script_from_windows_gives_the_same_seed)
{
	auto_arena a = ARENA_INIT;
	struct str env = STR("user-script=true\n"), plain;
	const struct vm_config vm = { .id = STR("1"), .env = { &env, 1 } };
	struct err e;

	plain = vmm_seed(&a, &vm).v[2].val;
	CHECK_OK(json_check(str_drop(plain, strlen("#cloud-config-archive")), &e), e);
	CHECK(str_find_str(plain, STR("IyEvYmluL3NoCnRydWUK")) >= 0);
	env = STR("user-script=\xef\xbb\xbf#!/bin/sh\r\ntrue\r\n");
	CHECK_STR(vmm_seed(&a, &vm).v[2].val, plain);
}

TEST(qemu_never_falls_back_to_emulation)
{
	struct vmm v = { .config.id = STR("0123456789abcdef0123456789abcdef"),
		         .base.format = "raw" };
	struct strs words;

	v.config.settings =
		(struct vm_settings){ .accelerator = STR("kvm"), .machine = STR("q35") };
	words = vmm_qemu_arguments(&v, 3, 4);
	CHECK(strs_has(&words, STR("kvm")));
	CHECK(str_find_str(strs_join(&v.arena, &words, ' '), STR("tcg")) < 0);
	arena_release(&v.arena);
}

TEST(random_changes_shrink_no_disk_and_share_no_slot)
{
	auto_arena a = ARENA_INIT;
	struct container c = { .start_gen = 1, .resources.disk = INT64_C(1) << 34 };
	int64_t sizes[12] = { 0 };
	unsigned seed = 1;
	struct err e;

	for (int round = 0; round < 2000; round++) {
		int which = rand_r(&seed) % 12, slots = 1;
		struct vm_disk disk = { arena_printf(&a, "%032d", which), 0,
			                rand_r(&seed) % 5 << 20 };
		int64_t root = vm_root_size(&c);

		if (vm_disk_apply(&a, &c, disk, &e))
			continue;
		CHECK(vm_root_size(&c) >= root && (!disk.size || disk.size >= sizes[which]));
		sizes[which] = disk.size;
		for (size_t i = 0; i < c.vm.disks.n; i++)
			slots |= 1 << c.vm.disks.v[i].slot;
		CHECK(slots < 2 << VM_DISKS_MAX);
		CHECK_INT(__builtin_popcount(slots), c.vm.disks.n + 1);
	}
}
