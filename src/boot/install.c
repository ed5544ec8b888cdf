#include "boot/install.h"

#include "base/fd.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/slot.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>

#define MIB                (1 << 20)
#define MIRROR             "/dev/md0"
#define LOADER_DIR         "/usr/share/triton"
#define GRUBENV            "/triton.env"
#define E2FSCK_UNCORRECTED 4 /* exit status */

/* The core of GRUB starts where it does on the stick: the boot sector has that place in it. */
static const char layout[] =
	"label: gpt\n"
	"start=1MiB, size=4MiB, name=triton-reserved, type=linux\n"
	"start=5MiB, size=1MiB, name=triton-bios, type=21686148-6449-6E6F-744E-656564454649\n"
	"start=6MiB, size=10MiB, name=triton-esp, type=uefi\n"
	"start=16MiB, size=256MiB, name=triton-a, type=linux\n"
	"start=272MiB, size=256MiB, name=triton-b, type=linux\n"
	"start=528MiB, name=" NAME_UNFINISHED ", type=linux\n";

const char *fat_mount(struct arena *a, const char *device, bool writable, struct err *e)
{
	char *dir = mkdtemp(arena_cstr(a, STR(INIT_DIR "/fat.XXXXXX")));

	if (!dir)
		return err_sys_null(e, "create a mount point");
	if (mount(device, dir, "vfat", MS_NOEXEC | (writable ? 0 : MS_RDONLY), "quiet") == 0)
		return dir;
	err_sys(e, "mount %s", device);
	rmdir(dir);
	return NULL;
}

void fat_unmount(const char **dir)
{
	if (*dir && umount2(*dir, MNT_DETACH) == 0)
		rmdir(*dir);
}

struct strs installed_disks(struct arena *a)
{
	return conf_split(a, file_value(a, DISKS_FILE), " ");
}

/* Up to `bytes` from offset `at` on, to the same offset. */
static int copy(const char *source, const char *device, int64_t at, int64_t bytes, struct err *e)
{
	auto_fd from = open(source, O_RDONLY | O_CLOEXEC), to = open(device, O_WRONLY | O_CLOEXEC);

	if (from < 0 || to < 0 || lseek(from, at, SEEK_SET) < 0 || lseek(to, at, SEEK_SET) < 0)
		return err_sys(e, "copy %s to %s", source, device);
	return slot_copy(from, to, bytes, e) < 0 ? err_wrap(e, "copy %s to %s", source, device) : 0;
}

int install_system(struct arena *a, struct strs disks, const char *slot, int image, struct err *e)
{
	auto_fd previous = -1;

	for (size_t i = 0; i < disks.n; i++) {
		const char *path = slot_path(a, disks.v[i].p, slot);
		auto_fd to = open(path, O_RDWR | O_EXCL | O_CLOEXEC);

		if (to < 0)
			return err_sys(e, "open %s", path);
		if (slot_write(i ? previous : image, to, e))
			return -1;
		lseek(to, 0, SEEK_SET);
		fd_close(&previous);
		previous = fd_take(&to);
	}
	return 0;
}

static int partition(struct arena *a, const struct disk *d, struct err *e)
{
	const char *path = disk_path(a, d->name);

	console_say("Installing on disk %s", disk_id(d));
	if (copy("/dev/zero", path, d->bytes - MIB, MIB, e) ||
	    copy("/dev/zero", path, 0, 16 * MIB, e))
		return -1;
	return command_capture(
		       a, ARGV("sfdisk", "-q", "--wipe=always", "--wipe-partitions=always", path),
		       layout, NULL, e)
	               ? -1
	               : 0;
}

static int commit(struct arena *a, const struct disk *d, struct err *e)
{
	return RUN(a, e, "sfdisk", "-q", "--part-label", disk_path(a, d->name), "6", NAME_DATA) ? -1
	                                                                                        : 0;
}

/* A new mirror needs no first copy: ext4 reads no block that it has not written. */
static int format(struct arena *a, struct strs disks, struct err *e)
{
	const char *first = partition_path(a, disks.v[0].p, PART_DATA);
	bool mirror = disks.n == 2;

	if (mirror &&
	    (RUN(a, e, "modprobe", "raid1") ||
	     RUN(a, e, "mdadm", "--create", MIRROR, "--run", "--level=1", "--raid-devices=2",
	         "--metadata=1.2", "--assume-clean", "--bitmap=internal", "--homehost=any", first,
	         partition_path(a, disks.v[1].p, PART_DATA))))
		return -1;

	int rc = RUN(a, e, "mke2fs", "-qF", "-t", "ext4", "-O", "project,quota", "-E",
	             "quotatype=prjquota", "-m", "0", mirror ? MIRROR : first);

	return (mirror && RUN(a, e, "mdadm", "--stop", MIRROR)) || rc ? -1 : 0;
}

int install_disks(struct arena *a, struct disk_choice disks, int image, struct err *e)
{
	struct strs names = { 0 };

	for (size_t i = 0; i < disks.n; i++) {
		if (partition(a, disks.v[i], e))
			return -1;
		strs_add(a, &names, str_of(disks.v[i]->name));
	}
	if (install_system(a, names, "a", image, e) || format(a, names, e))
		return -1;
	sync();
	return commit(a, disks.v[0], e); /* install_mount() names the other half of a mirror */
}

static int assemble(struct arena *a, struct disk_choice disks, struct err *e)
{
	const char *first = partition_path(a, disks.v[0]->name, PART_DATA);
	const char *second = disks.n == 2 ? partition_path(a, disks.v[1]->name, PART_DATA) : NULL;

	RUN(a, NULL, "mdadm", "--stop", MIRROR); /* of an attempt that failed */
	if ((second && disks.v[1]->content == DISK_UNFINISHED && commit(a, disks.v[1], e)) ||
	    RUN(a, e, "modprobe", "raid1") ||
	    RUN(a, e, "mdadm", "--assemble", "--run", MIRROR, first, second))
		return -1;
	if (*file_value(a, "/sys/block/md0/md/degraded") != '0')
		console_status("mirror", "Warning: the mirror is running on one disk");
	return 0;
}

int install_mount(struct arena *a, struct disk_choice disks, struct err *e)
{
	bool mirror = *disks.v[0]->array;
	const char *device = mirror ? MIRROR : partition_path(a, disks.v[0]->name, PART_DATA);

	if (file_exists(SYSTEM_DIR))
		return 0;
	if (mirror && assemble(a, disks, e))
		return -1;

	int status = RUN(a, e, "e2fsck", "-p", device);

	if (status < 0 || status >= E2FSCK_UNCORRECTED)
		return err_wrap(e, "choose the rescue shell in the boot menu and run e2fsck %s",
		                device);
	if (mount(device, DATA_DIR, "ext4", MS_NOATIME, "prjquota"))
		return err_sys(e, "mount %s", device);
	if (chmod(DATA_DIR, 0711) || (mkdir(SYSTEM_DIR, 0711) && errno != EEXIST))
		return err_sys(e, "create " SYSTEM_DIR);
	return 0;
}

bool install_is_bootable(struct arena *a, const char *disk)
{
	auto_fd fd = open(disk_path(a, disk), O_RDONLY | O_CLOEXEC);
	char code;

	return read(fd, &code, 1) != 1 || code; /* a read error is no reason to write */
}

/* The first sectors of the ESP and of the disk go last: until then firmware passes over both. */
int install_loader(struct arena *a, const char *disk, struct err *e)
{
	const char *esp = partition_path(a, disk, PART_ESP), *image = INIT_DIR "/esp.img";
	const char *make = LIB_DIR "/make-esp", *config = LIB_DIR "/grub.cfg",
		   *env = INIT_DIR GRUBENV;
	char block[GRUBENV_BYTES];

	grubenv_format(block, file_value(a, SLOT_FILE), "");

	bool failed = file_store(env, str_make(block, sizeof(block)), e) ||
	              RUN(a, e, make, image, "10240", config, env) ||
	              copy(LOADER_DIR "/core.img", partition_path(a, disk, PART_BIOS), 0, MIB, e) ||
	              copy(image, esp, 512, INT64_MAX, e) || copy(image, esp, 0, 512, e) ||
	              copy(LOADER_DIR "/mbr.img", disk_path(a, disk), 0, 440, e);

	unlink(image);
	return failed ? -1 : 0;
}

int install_select(struct arena *a, struct strs disks, const char *slot, const char *trial,
                   struct err *e)
{
	char block[GRUBENV_BYTES];

	grubenv_format(block, slot, trial);
	for (size_t i = 0; i < disks.n; i++) {
		auto_mount dir = fat_mount(a, partition_path(a, disks.v[i].p, PART_ESP), true, e);

		if (!dir || file_put(arena_printf(a, "%s" GRUBENV, dir).p,
		                     str_make(block, sizeof(block)), e))
			return -1;
	}
	return 0;
}

const char *install_selected(struct arena *a, const char *disk, struct err *e)
{
	if (!install_is_bootable(a, disk))
		return "a";

	auto_mount dir = fat_mount(a, partition_path(a, disk, PART_ESP), false, e);

	if (!dir)
		return NULL;
	return *property(a, file_value(a, "%s" GRUBENV, dir), "slot") == 'b' ? "b" : "a";
}
