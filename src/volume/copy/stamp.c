#include "volume/copy/stamp.h"

#include "base/clock.h"
#include "os/writers.h"
#include "volume/copy/copy.h"

#include <fcntl.h>
#include <linux/magic.h>
#include <sys/statfs.h>

#define ZFS_MAGIC      0x2fc12fc1
#define BCACHEFS_MAGIC 0xca451a4e

struct copy_stamp copy_stamp_of(const struct stat *st)
{
	return (struct copy_stamp){ (int64_t)st->st_dev, (int64_t)st->st_ino, st->st_ctim.tv_sec,
		                    st->st_ctim.tv_nsec };
}

bool copy_stamp_matches(const struct copy_stamp *stamp, const struct stat *st)
{
	const struct copy_stamp now = copy_stamp_of(st);

	return memcmp(stamp, &now, sizeof now) == 0;
}

/* Some file systems keep whole seconds only. */
static bool ctime_is_older(const struct stat *st, double seconds)
{
	double age_s =
		(double)(clock_wall_ns() - st->st_ctim.tv_nsec) / 1e9 - (double)st->st_ctim.tv_sec;

	return age_s > seconds + (st->st_ctim.tv_nsec ? 0 : 2);
}

bool copy_ctime_has_passed(const struct stat *st)
{
	return ctime_is_older(st, 0.05);
}

bool copy_is_at_rest(const struct stat *st)
{
	return ctime_is_older(st, 1);
}

bool copy_write_back(int fd)
{
	const unsigned all =
		SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;

	return sync_file_range(fd, 0, 0, all) == 0;
}

/* Not so on others: the pages of a tmpfs never become clean, a lease on an overlay misses the
 * mappings of the file below it, and FUSE and network file systems have writers elsewhere. */
static bool shows_all_writes(int fd)
{
	static const unsigned long local[] = { EXT4_SUPER_MAGIC, XFS_SUPER_MAGIC, BTRFS_SUPER_MAGIC,
		                               F2FS_SUPER_MAGIC, ZFS_MAGIC,       BCACHEFS_MAGIC };
	struct statfs fs;

	if (fstatfs(fd, &fs))
		return false;
	for (size_t i = 0; i < sizeof local / sizeof *local; i++)
		if (fs.f_type == local[i])
			return true;
	return false;
}

/* Any write to an empty file changes its size, which is compared too. The barrier does not wait for
 * a page fault that has set the ctime and not yet dirtied its page, so that gets a second. */
static bool writes_have_ended(struct copy *c, int fd, const struct stat *st)
{
	return !st->st_size || writers_none(fd) ||
	       (c->await_writes && copy_is_at_rest(st) && c->await_writes(c, fd));
}

bool copy_settle(struct copy *c, int fd, const struct stat *st)
{
	return copy_ctime_has_passed(st) && shows_all_writes(fd) && writes_have_ended(c, fd, st) &&
	       copy_write_back(fd);
}
