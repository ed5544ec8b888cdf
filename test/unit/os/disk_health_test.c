/* On a directory that plays /sys. */
#include "os/disk_health.h"

#include "os/path.h"
#include "unit/test.h"

#include <fcntl.h>
#include <sys/sysmacros.h>

#define FORMAT(...) arena_printf(&a, __VA_ARGS__).p

static struct arena a;
static struct err e;
static int root;

static void put(const char *dir, const char *name, const char *text)
{
	auto_fd fd = path_mkdirs(root, dir, 0755, &e);

	REQUIRE_OK(path_write(fd, name, str_of(FORMAT("%s\n", text)), 0644, false, &e), e);
}

static void link_to(const char *dir, const char *name, const char *device)
{
	auto_fd fd = path_mkdirs(root, dir, 0755, &e);

	REQUIRE(symlinkat(FORMAT("%s/%s", test_dir(), device), fd, name) == 0);
}

static void member(const char *disk, const char *state, const char *slot)
{
	put(FORMAT("md0/md/dev-%s6", disk), "state", state);
	put(FORMAT("md0/md/dev-%s6", disk), "slot", slot);
}

static struct str health(void)
{
	struct disk_health h = disk_health_read(&a, root, makedev(253, 0));
	struct str text = arena_printf(&a, "%s %d/%d %d%% %d", h.raid.p, (int)h.active,
	                               (int)h.wanted, (int)h.percent, (int)h.errors);

	for (size_t i = 0; i < h.members.n; i++)
		text = arena_printf(&a, "%s %s:%s", text.p, h.members.v[i].disk.p,
		                    h.members.v[i].state.p);
	return text;
}

TEST(a_mirror_below_the_device_mapper_is_followed_through_a_failure)
{
	root = open(test_dir(), O_PATH);
	CHECK_STR(health(), " 0/0 0% 0");
	link_to("sys/dev/block", "253:0", "dm-0");
	put("dm-0", "uevent", "MAJOR=253\nDEVNAME=dm-0");
	link_to("dm-0/slaves", "md0", "md0");
	put("md0/md", "raid_disks", "2");
	for (const char *const *d = (const char *const[]){ "sda", "sdb", NULL }; *d; d++) {
		put(*d, "uevent", FORMAT("DEVNAME=%s\nDEVTYPE=disk", *d));
		put(FORMAT("%s/6", *d), "partition", "6");
		link_to(FORMAT("md0/md/dev-%s6", *d), "block", FORMAT("%s/6", *d));
		member(*d, "in_sync", "0");
	}
	CHECK_STR(health(), " 0/0 0% 0"); /* RAID 0 */
	put("md0/md", "degraded", "0");
	CHECK_STR(health(), "ok 2/2 0% 0 sda:active sdb:active");
	member("sdb", "faulty,write_error", "none");
	CHECK_STR(health(), "degraded 1/2 0% 0 sda:active sdb:failed");
	member("sdb", "spare", "none");
	CHECK_STR(health(), "degraded 1/2 0% 0 sda:active sdb:spare");
	member("sdb", "spare", "1");
	put("md0/md", "sync_completed", "1024 / 4096");
	CHECK_STR(health(), "rebuilding 1/2 25% 0 sda:active sdb:rebuilding");
	member("sdb", "in_sync", "1");
	REQUIRE_OK(path_remove_tree(root, "sdb", &e), e);
	put("sys/fs/ext4/dm-0", "errors_count", "3");
	CHECK_STR(health(), "degraded 1/2 0% 3 sda:active :failed");
}

TEST(a_volume_is_encrypted_if_all_devices_below_it_are)
{
	root = open(test_dir(), O_PATH);
	CHECK(!disk_is_encrypted(&a, root, makedev(253, 0)));
	link_to("sys/dev/block", "253:0", "dm-0");
	put("dm-0/dm", "uuid", "LVM-abc");
	CHECK(!disk_is_encrypted(&a, root, makedev(253, 0)));
	link_to("dm-0/slaves", "dm-1", "dm-1");
	put("dm-1/dm", "uuid", "CRYPT-LUKS2-0123-data");
	CHECK(disk_is_encrypted(&a, root, makedev(253, 0)));
	link_to("dm-0/slaves", "dm-2", "dm-2");
	put("dm-2/dm", "uuid", "CRYPT-INTEGRITY-0123-more");
	CHECK(!disk_is_encrypted(&a, root, makedev(253, 0)));
}
