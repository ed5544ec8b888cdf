#include "boot/install.h"

#include "base/fd.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/raid.h"
#include "boot/slot.h"
#include "boot/storage.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/mount.h>
#include <sys/stat.h>

#define MIB (1 << 20)

/* The core of GRUB starts where it does on the stick: the boot sector has that place in it.
 * packaging/usb/image gives the reason for first-lba. */
static const char layout[] =
	"label: gpt\nfirst-lba: 34\n"
	"start=1MiB, size=4MiB, name=triton-reserved, type=linux\n"
	"start=5MiB, size=1MiB, name=triton-bios, type=21686148-6449-6E6F-744E-656564454649\n"
	"start=6MiB, size=10MiB, name=triton-esp, type=uefi\n"
	"start=16MiB, size=256MiB, name=triton-a, type=linux\n"
	"start=272MiB, size=256MiB, name=triton-b, type=linux\n"
	"start=528MiB, name=" NAME_UNFINISHED ", type=linux\n";

static const char *mount_as(struct arena *a, const char *device, const char *type,
                            const char *options, bool writable, struct err *e)
{
	char *dir = mkdtemp(arena_cstr(a, STR(INIT_DIR "/fat.XXXXXX")));

	if (!dir)
		return err_sys_null(e, "create a mount point");
	if (mount(device, dir, type, MS_NOEXEC | (writable ? 0 : MS_RDONLY), options) == 0)
		return dir;
	err_sys(e, "mount %s", device);
	rmdir(dir);
	return NULL;
}

const char *fat_mount(struct arena *a, const char *device, bool writable, struct err *e)
{
	return mount_as(a, device, "vfat", "quiet", writable, e);
}

const char *medium_mount(struct arena *a, struct err *e)
{
	const char *tag = kernel_option(a, "triton.medium"), *found;

	if (command_capture(a, ARGV("blkid", "-c", "/dev/null", "-l", "-o", "device", "-t", tag),
	                    "", &found, NULL) ||
	    !*found)
		return err_set_null(e, ENODEV,
		                    "waiting for the medium that this machine booted from");
	found = conf_split(a, found, "\n").v[0].p;
	return booted_from_iso(a) ? mount_as(a, found, "iso9660", "", false, e)
	                          : fat_mount(a, found, false, e);
}

bool booted_from_iso(struct arena *a)
{
	return !strncmp(kernel_option(a, "triton.medium"), "LABEL=", 6);
}

void fat_unmount(const char **dir)
{
	if (*dir && umount2(*dir, MNT_DETACH) == 0)
		rmdir(*dir);
}

int install_copy(const char *source, const char *device, int64_t at, int64_t bytes, struct err *e)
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

int install_partition(struct arena *a, const struct disk *d, struct err *e)
{
	const char *path = disk_path(a, d->name);

	console_say("Installing on disk %s", disk_id(d));
	if (install_copy("/dev/zero", path, d->bytes - MIB, MIB, e) ||
	    install_copy("/dev/zero", path, 0, 16 * MIB, e))
		return -1;
	return command_check(
		a, ARGV("sfdisk", "-q", "--wipe=always", "--wipe-partitions=always", path), layout,
		e);
}

int install_commit(struct arena *a, const struct disk *d, struct err *e)
{
	return RUN(a, e, "sfdisk", "-q", "--part-label", disk_path(a, d->name), "6", NAME_DATA);
}

/* A new mirror needs no first copy: XFS reads no block that it has not written. */
static int format(struct arena *a, struct strs disks, bool encrypt, struct err *e)
{
	const char *first = partition_path(a, disks.v[0].p, PART_DATA);
	bool mirror = disks.n == 2;

	if (mirror &&
	    (RUN(a, e, "modprobe", "raid1") ||
	     RUN(a, e, "mdadm", "--create", RAID_DEVICE, "--run", "--level=1", "--raid-devices=2",
	         "--metadata=1.2", "--assume-clean", "--bitmap=internal", "--homehost=any", first,
	         partition_path(a, disks.v[1].p, PART_DATA))))
		return -1;

	const char *device = mirror ? RAID_DEVICE : first;
	int rc = (encrypt && crypt_format(a, device, e)) ||
	         data_fs_format(a, encrypt ? CRYPT_DEVICE : device, e);

	return crypt_close(a, e) || (mirror && RUN(a, e, "mdadm", "--stop", RAID_DEVICE)) || rc ? -1
	                                                                                        : 0;
}

int install_disks(struct arena *a, struct disk_choice disks, int image, bool encrypt, struct err *e)
{
	struct strs names = { 0 };

	if (encrypt && crypt_check(a, e))
		return -1;
	for (size_t i = 0; i < disks.n; i++) {
		if (install_partition(a, disks.v[i], e))
			return -1;
		strs_add(a, &names, str_of(disks.v[i]->name));
	}
	if (install_system(a, names, "a", image, e) || format(a, names, encrypt, e))
		return -1;
	sync();
	return install_commit(a, disks.v[0],
	                      e); /* install_mount() names the other half of a mirror */
}

int install_mount(struct arena *a, struct disk_choice disks, struct err *e)
{
	bool mirror = *disks.v[0]->array;
	const char *raw = mirror ? RAID_DEVICE : partition_path(a, disks.v[0]->name, PART_DATA),
		   *device;
	struct strs names = { 0 };

	if (file_exists(SYSTEM_DIR))
		return crypt_add_recovery(a, raw, e);
	if ((mirror && !file_exists(CRYPT_DEVICE) && raid_assemble(a, disks, e)) ||
	    !(device = crypt_open(a, raw, e)))
		return -1;
	for (size_t i = 0; i < disks.n; i++)
		strs_add(a, &names, str_of(disks.v[i]->name));
	if (data_fs_mount(a, device, names, e))
		return -1;
	if (chmod(DATA_DIR, 0711) || (mkdir(SYSTEM_DIR, 0711) && errno != EEXIST))
		return err_sys(e, "create " SYSTEM_DIR);
	return crypt_add_recovery(a, raw, e);
}
