/* Kernel documentation: admin-guide/md, and ABI/testing/sysfs-fs-ext4. */
#include "os/disk_health.h"

#include "base/fd.h"
#include "os/path.h"
#include "os/tunable.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <sys/statfs.h>
#include <sys/sysmacros.h>

#define DEPTH_MAX 8 /* of stacked devices */

static int open_below(struct arena *a, int dir, const char *parent, struct str name)
{
	return openat(dir, arena_printf(a, "%s/%.*s", parent, STR_ARG(name)).p,
	              O_PATH | O_DIRECTORY | O_CLOEXEC);
}

static int whole_disk(int device)
{
	return openat(device, faccessat(device, "partition", F_OK, 0) ? "." : "..",
	              O_PATH | O_DIRECTORY | O_CLOEXEC);
}

static struct str device_name(struct arena *a, int device)
{
	return tunable_line(a, device, "uevent", STR("DEVNAME="));
}

static int64_t number(struct arena *a, int dir, const char *path)
{
	int64_t n;

	return str_to_i64(tunable_read(a, dir, path), &n) ? n : 0;
}

static struct raid_member read_member(struct arena *a, int dir)
{
	auto_fd device = open_below(a, dir, ".", STR("block")), disk = whole_disk(device);
	struct str flags = tunable_read(a, dir, "state");
	struct raid_member m = { device_name(a, disk), STR("rebuilding") };

	if (!m.disk.n || str_contains(flags, "faulty"))
		m.state = STR("failed");
	else if (str_contains(flags, "in_sync"))
		m.state = STR("active");
	else if (str_is(tunable_read(a, dir, "slot"), "none"))
		m.state = STR("spare");
	return m;
}

static int64_t percent_done(struct arena *a, int md)
{
	struct str done, all; /* "1024 / 4096", or a word */
	int64_t x, y;

	str_cut(tunable_read(a, md, "sync_completed"), '/', &done, &all);
	return str_to_i64(str_trim(done), &x) && str_to_i64(str_trim(all), &y) && y > 0
	               ? x * 100 / y
	               : 0;
}

static struct disk_health read_array(struct arena *a, int md)
{
	struct disk_health h = { .raid = STR("ok"), .wanted = number(a, md, "raid_disks") };
	struct strs names = { 0 };
	bool rebuilding = false;

	path_list(a, md, ".", &names, NULL);
	h.members.v = arena_new_n(a, struct raid_member, names.n);
	for (size_t i = 0; i < names.n; i++) {
		if (!str_starts(names.v[i], STR("dev-")))
			continue;

		auto_fd dir = open_below(a, md, ".", names.v[i]);
		struct raid_member m = read_member(a, dir);

		h.members.v[h.members.n++] = m;
		h.active += str_is(m.state, "active");
		rebuilding |= str_is(m.state, "rebuilding");
	}
	if (h.active < h.wanted)
		h.raid = rebuilding ? STR("rebuilding") : STR("degraded");
	if (rebuilding)
		h.percent = percent_done(a, md);
	return h;
}

static int badness(const struct disk_health *h)
{
	return !h->raid.n ? 0 : str_is(h->raid, "ok") ? 1 : str_is(h->raid, "rebuilding") ? 2 : 3;
}

static void find_worst(struct arena *a, int device, int depth, struct disk_health *worst)
{
	auto_fd disk = whole_disk(device), md = open_below(a, disk, ".", STR("md"));
	struct strs slaves = { 0 };

	if (faccessat(md, "degraded", F_OK, 0) == 0) { /* RAID 0 has no such file */
		struct disk_health h = read_array(a, md);

		if (badness(&h) > badness(worst))
			*worst = h;
	}
	if (depth < DEPTH_MAX)
		path_list(a, disk, "slaves", &slaves, NULL);
	for (size_t i = 0; i < slaves.n; i++) {
		auto_fd slave = open_below(a, disk, "slaves", slaves.v[i]);

		find_worst(a, slave, depth + 1, worst);
	}
}

struct disk_health disk_health_read(struct arena *a, int root, dev_t dev)
{
	auto_fd device = open_below(a, root, "sys/dev/block",
	                            arena_printf(a, "%u:%u", major(dev), minor(dev)));
	struct disk_health h = { .raid = STR("") };

	if (device < 0)
		return h;
	find_worst(a, device, 0, &h);
	h.errors =
		number(a, root,
	               arena_printf(a, "sys/fs/ext4/%s/errors_count", device_name(a, device).p).p);
	return h;
}

/* XFS counts no errors. After one that it cannot go on with it shuts down, and stat(2) fails. The
 * id of the file system then still names its device. */
struct disk_health disk_health_of(struct arena *a, int dir)
{
	auto_fd root = open("/", O_PATH | O_CLOEXEC);
	struct stat st = { 0 };
	struct statfs fs;
	bool shut_down = fstat(dir, &st) && errno == EIO && fstatfs(dir, &fs) == 0 &&
	                 fs.f_type == XFS_SUPER_MAGIC;
	struct disk_health h =
		disk_health_read(a, root, shut_down ? (unsigned)fs.f_fsid.__val[0] : st.st_dev);

	h.errors += shut_down;
	return h;
}

/* cryptsetup also makes devices that only verify, such as CRYPT-VERITY and CRYPT-INTEGRITY. */
static bool is_encrypted(struct arena *a, int device, int depth)
{
	auto_fd disk = whole_disk(device);
	struct str uuid = tunable_read(a, disk, "dm/uuid");
	struct strs slaves = { 0 };

	if (str_starts(uuid, STR("CRYPT-LUKS")) || str_starts(uuid, STR("CRYPT-PLAIN")))
		return true;
	if (depth < DEPTH_MAX)
		path_list(a, disk, "slaves", &slaves, NULL);
	for (size_t i = 0; i < slaves.n; i++) {
		auto_fd slave = open_below(a, disk, "slaves", slaves.v[i]);

		if (!is_encrypted(a, slave, depth + 1))
			return false;
	}
	return slaves.n > 0;
}

bool disk_is_encrypted(struct arena *a, int root, dev_t dev)
{
	auto_fd device = open_below(a, root, "sys/dev/block",
	                            arena_printf(a, "%u:%u", major(dev), minor(dev)));

	return device >= 0 && is_encrypted(a, device, 0);
}
