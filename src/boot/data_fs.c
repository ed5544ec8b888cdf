/* The file system on the data partition. A new one is XFS, which clones files for snapshots.
 * Earlier installations have ext4. */
#include "boot/storage.h"

#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "codec/kmsg.h"
#include "os/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <syslog.h>

#define E2FSCK_UNCORRECTED 4        /* exit status */
#define REPAIR_MARK        "repair" /* at the start of a disk's reserved partition */
#define NO_MARK            "      "
#define RESCUE             "choose the rescue shell in the boot menu and run "

/* With sectors of 4 KiB, a disk that has no smaller ones can later join the mirror. */
int data_fs_format(struct arena *a, const char *device, struct err *e)
{
	return RUN(a, e, "mkfs.xfs", "-qf", "-m", "reflink=1", "-s", "size=4096", device);
}

static bool starts_with(const char *device, struct str text)
{
	auto_fd fd = open(device, O_RDONLY | O_CLOEXEC);
	char head[8];

	return read(fd, head, sizeof head) == sizeof head &&
	       str_starts(str_make(head, sizeof head), text);
}

static void mark(struct arena *a, struct strs disks, const char *text)
{
	for (size_t i = 0; i < disks.n; i++) /* one half of a mirror is enough */
		file_put(partition_path(a, disks.v[i].p, PART_CONF), str_of(text), NULL);
}

void data_fs_request_repair(struct arena *a, struct strs disks)
{
	mark(a, disks, REPAIR_MARK);
}

static int mount_ext4(struct arena *a, const char *device, struct err *e)
{
	int status = command_capture(a, ARGV("e2fsck", "-p", device), "", NULL, e);

	if (status < 0 || status >= E2FSCK_UNCORRECTED)
		return err_wrap(e, RESCUE "e2fsck %s", device);
	if (status && file_store(REPAIRED_FILE, STR(""), e))
		return -1;
	if (mount(device, DATA_DIR, "ext4", MS_NOATIME, "prjquota,errors=remount-ro"))
		return err_sys(e, "mount %s", device);
	return 0;
}

static int mount_xfs(const char *device, struct err *e)
{
	return mount(device, DATA_DIR, "xfs", MS_NOATIME, "prjquota")
	               ? err_sys(e, "mount %s", device)
	               : 0;
}

/* Only a mount replays the log. If that fails, xfs_repair refuses, and a person decides whether to
 * give up the last changes. */
static int repair_xfs(struct arena *a, const char *device, struct strs disks, struct err *e)
{
	console_say("Repairing the file system");
	if (mount_xfs(device, e) == 0 && umount(DATA_DIR))
		return err_sys(e, "unmount %s", device);
	if (RUN(a, e, "xfs_repair", device))
		return err_wrap(e, RESCUE "xfs_repair %s", device);
	mark(a, disks, NO_MARK);
	return file_store(REPAIRED_FILE, STR(""), e);
}

int data_fs_mount(struct arena *a, const char *device, struct strs disks, struct err *e)
{
	bool requested = false;

	if (!starts_with(device, STR("XFSB")))
		return mount_ext4(a, device, e);
	for (size_t i = 0; i < disks.n; i++)
		requested |=
			starts_with(partition_path(a, disks.v[i].p, PART_CONF), STR(REPAIR_MARK));
	if ((requested || mount_xfs(device, e)) &&
	    (repair_xfs(a, device, disks, e) || mount_xfs(device, e)))
		return -1;
	RUN(a, NULL, "xfs_growfs", "-d", DATA_DIR); /* the partition may have been enlarged */
	return 0;
}

/* "XFS (md0): ", with which the kernel begins what it says of the data partition. */
static struct str log_prefix(struct arena *a)
{
	struct stat st = { 0 };
	const char *uevent;

	stat(DATA_DIR, &st);
	uevent = file_value(a, "/sys/dev/block/%u:%u/uevent", major(st.st_dev), minor(st.st_dev));
	return arena_printf(a, "XFS (%s): ", property(a, uevent, "DEVNAME"));
}

bool data_fs_damage_logged(struct arena *a, int kmsg)
{
	char record[KMSG_RECORD_MAX];
	bool found = false;
	struct kmsg m;

	for (ssize_t n; (n = read(kmsg, record, sizeof record)) > 0 || (n < 0 && errno == EPIPE);)
		found |= n > 0 && kmsg_parse(str_make(record, (size_t)n), &m) &&
		         m.priority == LOG_ALERT &&
		         str_ends(m.text, STR("Unmount and run xfs_repair")) &&
		         str_starts(m.text, log_prefix(a));
	return found;
}
