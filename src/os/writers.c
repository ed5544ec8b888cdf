/* Linux has no call that only waits for direct I/O. But a file system must wait for it before it
 * gives a file's blocks to another file, so the barrier asks for that, in a way that has no effect
 * on the file. */
#include "os/writers.h"

#include "base/rand.h"
#include "os/fd.h"
#include "os/mount.h"
#include "os/path.h"
#include "os/quota.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <signal.h>
#include <sys/fanotify.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/statvfs.h>
#include <unistd.h>

#define STATVFS_NOSYMFOLLOW 0x2000 /* ST_NOSYMFOLLOW, which musl lacks */

/* From fs/ext4/ext4.h, which is not among the kernel's exported headers. In blocks. */
struct move_extent {
	uint32_t reserved, donor_fd;
	uint64_t start, donor_start, length, moved;
};
#define EXT4_IOC_MOVE_EXT _IOWR('f', 15, struct move_extent)

/* An opener that meets the lease sends its holder a signal. SIGURG is ignored by default. */
bool writers_none(int fd)
{
	return fcntl(fd, F_SETSIG, SIGURG) == 0 && fcntl(fd, F_SETLEASE, F_RDLCK) == 0 &&
	       fcntl(fd, F_SETLEASE, F_UNLCK) == 0;
}

/* Beside the tree if it can, where no container watches, and outside its quota. */
static int scratch_dir_open(int tree, dev_t device)
{
	auto_fd dir = openat(tree, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct stat st, parent;

	while (fstat(dir, &st) == 0 && fstatat(dir, "..", &parent, 0) == 0 &&
	       parent.st_dev == device && parent.st_ino != st.st_ino) {
		int above = openat(dir, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

		close(dir);
		dir = above;
		if (!quota_holds(dir))
			break;
	}
	return fd_take(&dir);
}

int write_barrier_init(struct write_barrier *b, int tree, struct err *e)
{
	const unsigned flags = MOUNT_NODEV | MOUNT_NOSUID | MOUNT_NOEXEC | MOUNT_NOSYMFOLLOW;
	int mount = mount_clone(tree, "", false, e);
	struct stat root;

	if (mount < 0 || mount_set(mount, flags, false, -1, e))
		return -1;
	if (fstat(tree, &root))
		return err_sys(e, "stat");
	*b = (struct write_barrier){ .device = root.st_dev, .events = -1, .unequal = -1 };
	b->scratch_dir = scratch_dir_open(tree, root.st_dev);
	if (b->scratch_dir < 0)
		return err_sys(e, "open a directory for temporary files");
	b->mount = path_open(mount, ".", O_RDONLY | O_DIRECTORY, 0, e);
	return b->mount < 0 ? -1 : 0;
}

bool write_barrier_has_opened(int fd)
{
	const unsigned long all = ST_NODEV | ST_NOSUID | ST_NOEXEC | STATVFS_NOSYMFOLLOW;
	struct statvfs st;

	return fstatvfs(fd, &st) == 0 && (st.f_flag & all) == all;
}

/* Closing an ordinary descriptor would tell those who watch the file that it has been written
 * (IN_CLOSE_WRITE), and they might take a stalled upload for complete. The descriptor in an event
 * of fanotify(7) tells nobody. So this opens the file for reading, and takes that event. */
static int reopen_for_writing(struct write_barrier *b, int fd)
{
	union {
		struct file_handle head;
		char room[sizeof(struct file_handle) + MAX_HANDLE_SZ];
	} handle = { .head.handle_bytes = MAX_HANDLE_SZ };
	struct fanotify_event_metadata event;
	auto_fd reader = -1;
	int mount_id;

	if (b->events < 0)
		b->events = fanotify_init(FAN_CLASS_NOTIF | FAN_CLOEXEC | FAN_NONBLOCK,
		                          O_WRONLY | O_LARGEFILE | O_NONBLOCK | O_CLOEXEC);
	if (fanotify_mark(b->events, FAN_MARK_ADD | FAN_MARK_MOUNT, FAN_OPEN, b->mount, NULL) ||
	    name_to_handle_at(fd, "", &handle.head, &mount_id, AT_EMPTY_PATH))
		return -1;
	reader = open_by_handle_at(b->mount, &handle.head, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (reader < 0 || read(b->events, &event, sizeof event) != sizeof event)
		return -1;
	return event.fd;
}

/* Asks ext4 to defragment `scratch` with blocks of the file. As `scratch` is one hole, there is
 * nothing to exchange. The kernel finds that out after it has waited, and older ones then say
 * ENODATA (fs/ext4/move_extent.c). */
static bool exchange(int donor, int scratch)
{
	struct move_extent request = { .donor_fd = (uint32_t)donor, .length = 1 };

	return ftruncate(scratch, 1) == 0 &&
	       (ioctl(scratch, (int)EXT4_IOC_MOVE_EXT, &request) == 0 || errno == ENODATA);
}

static bool wait_by_exchange(struct write_barrier *b, int fd, int scratch)
{
	auto_fd donor = reopen_for_writing(b, fd);

	return donor >= 0 && exchange(donor, scratch);
}

bool write_barrier_is_refused(int dir)
{
	auto_fd donor = openat(dir, ".", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	auto_fd scratch = openat(dir, ".", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
	struct statfs fs;

	return scratch >= 0 && fstatfs(dir, &fs) == 0 && fs.f_type == EXT4_SUPER_MAGIC &&
	       ftruncate(donor, 1) == 0 && !exchange(donor, scratch) &&
	       (errno == EPERM || errno == EACCES);
}

/* See generic_remap_file_range_prep() in fs/remap_range.c. */
static bool wait_by_clone(int fd, const struct stat *st, int scratch)
{
	struct file_clone_range first_block = {
		.src_fd = fd, .src_length = (uint64_t)MIN(st->st_size, st->st_blksize)
	};

	return ioctl(scratch, (int)FICLONERANGE, &first_block) == 0;
}

static int scratch_open(const struct write_barrier *b)
{
	return openat(b->scratch_dir, ".", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
}

static int unequal_open(struct write_barrier *b, off_t size)
{
	const uint64_t noise[] = { rand_u64(), rand_u64() };
	auto_fd fd = scratch_open(b);

	if (fd < 0 || pwrite(fd, noise, sizeof noise, 0) != sizeof noise || ftruncate(fd, size))
		return -1;
	return fd_take(&fd);
}

/* The same function waits, and then finds that there is nothing to share. A clone of one block
 * would fail a write to it in a full quota (os/quota.h). */
static bool wait_by_comparison(struct write_barrier *b, int fd, const struct stat *st)
{
	union {
		struct file_dedupe_range range;
		char room[sizeof(struct file_dedupe_range) + sizeof(struct file_dedupe_range_info)];
	} q = { 0 };

	if (b->unequal < 0)
		b->unequal = unequal_open(b, st->st_blksize);
	q.range.src_length = (uint64_t)MIN(st->st_size, st->st_blksize);
	q.range.dest_count = 1;
	q.range.info->dest_fd = b->unequal;
	return b->unequal >= 0 && ioctl(fd, (int)FIDEDUPERANGE, &q) == 0 &&
	       q.range.info->status == FILE_DEDUPE_RANGE_DIFFERS;
}

bool write_barrier_wait(struct write_barrier *b, int fd)
{
	auto_fd scratch = -1;
	struct statfs fs;
	struct stat st;

	if (fstat(fd, &st) || fstatfs(fd, &fs) || !S_ISREG(st.st_mode) || !st.st_size)
		return false;
	if (fs.f_type == XFS_SUPER_MAGIC)
		return wait_by_comparison(b, fd, &st);
	if ((scratch = scratch_open(b)) < 0)
		return false;
	if (fs.f_type == EXT4_SUPER_MAGIC)
		return st.st_dev == b->device && wait_by_exchange(b, fd, scratch);
	return fs.f_type == BTRFS_SUPER_MAGIC && wait_by_clone(fd, &st, scratch);
}
