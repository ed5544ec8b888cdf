/* Makes a node's disks bootable, and keeps them so. */
#include "boot/storage.h"

#include "base/fd.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/install.h"
#include "boot/raid.h"
#include "boot/slot.h"

#include <errno.h>
#include <fcntl.h>

#define MIB         (1 << 20)
#define LOADER_DIR  "/usr/share/triton"
#define GRUBENV     "/triton.env"
#define CODE_BYTES  440 /* of the MBR */
#define ACTIVE_FLAG 446 /* its offset, in the protective entry */

bool loader_is_installed(struct arena *a, const char *disk)
{
	auto_fd fd = open(disk_path(a, disk), O_RDONLY | O_CLOEXEC);
	char code;

	return read(fd, &code, 1) != 1 || code; /* a read error is no reason to write */
}

/* Some BIOSes pass over a disk without the flag, and some UEFIs over one with it. */
static int mark_active(struct arena *a, const char *disk, struct err *e)
{
	auto_fd fd = open(disk_path(a, disk), O_RDWR | O_SYNC | O_CLOEXEC);
	uint8_t wanted = efi_present() ? 0 : 0x80, found;

	if (pread(fd, &found, 1, ACTIVE_FLAG) != 1 ||
	    (found != wanted && pwrite(fd, &wanted, 1, ACTIVE_FLAG) != 1))
		return err_sys(e, "mark %s as active", disk);
	return 0;
}

/* The first sectors of the ESP and of the disk go last: until then firmware passes over both. */
int loader_install(struct arena *a, const char *disk, const char *slot, struct err *e)
{
	const char *esp = partition_path(a, disk, PART_ESP), *image = INIT_DIR "/esp.img";
	const char *make = LIB_DIR "/make-esp", *config = LIB_DIR "/grub.cfg",
		   *env = INIT_DIR GRUBENV;
	char block[GRUBENV_BYTES];

	grubenv_format(block, slot, "");

	bool failed = file_store(env, str_make(block, sizeof(block)), e) ||
	              RUN(a, e, make, image, "10240", config, env) ||
	              install_copy(LOADER_DIR "/core.img", partition_path(a, disk, PART_BIOS), 0,
	                           MIB, e) ||
	              install_copy(image, esp, 512, INT64_MAX, e) ||
	              install_copy(image, esp, 0, 512, e) || mark_active(a, disk, e) ||
	              install_copy(LOADER_DIR "/mbr.img", disk_path(a, disk), 0, CODE_BYTES, e);

	unlink(image);
	return failed ? -1 : 0;
}

static int loader_remove(struct arena *a, const char *disk, struct err *e)
{
	return install_copy("/dev/zero", disk_path(a, disk), 0, CODE_BYTES, e)
	               ? -1
	               : install_copy("/dev/zero", partition_path(a, disk, PART_ESP), 0, 512, e);
}

int loader_select(struct arena *a, struct strs disks, const char *slot, const char *trial,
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

const char *loader_selected(struct arena *a, const char *disk, struct err *e)
{
	if (!loader_is_installed(a, disk))
		return "a";

	auto_mount dir = fat_mount(a, partition_path(a, disk, PART_ESP), false, e);

	if (!dir)
		return NULL;
	return *property(a, file_value(a, "%s" GRUBENV, dir), "slot") == 'b' ? "b" : "a";
}

static bool holds(struct arena *a, const char *disk, const char *slot, const char *digest)
{
	auto_fd fd = open(slot_path(a, disk, slot), O_RDONLY | O_CLOEXEC);
	char found[DIGEST_TEXT + 1];

	return slot_verify(fd, found, NULL) == 0 && !strcmp(found, digest);
}

/* The source is verified before anything is overwritten: the other copy may be the good one. */
int loader_follow(struct arena *a, const char *from, const char *to, const char *slot,
                  struct err *e)
{
	auto_fd source = open(slot_path(a, from, slot), O_RDONLY | O_CLOEXEC);
	struct strs disk = conf_split(a, to, " ");
	char digest[DIGEST_TEXT + 1];

	if (slot_digest(source, digest, e))
		return err_wrap(e, "slot %s of %s", slot, from);
	if (!holds(a, to, slot, digest)) {
		if (!holds(a, from, slot, digest))
			return err_set(e, EIO, "slot %s of %s is damaged; upgrade the node", slot,
			               from);
		console_say("Copying the system to %s", to);
		lseek(source, 0, SEEK_SET);
		if (loader_remove(a, to, e) || install_system(a, disk, slot, source, e))
			return -1;
	}
	/* This also clears a failed trial, which GRUB has done on one disk only. */
	if (loader_is_installed(a, to) && loader_select(a, disk, slot, "", NULL) == 0)
		return 0;
	return loader_install(a, to, slot, e);
}

/* The loader of a stick has just passed this machine's Secure Boot, and may have revoked the
 * disk's. */
static int renew(struct arena *a, const char *disk, struct err *e)
{
	auto_mount esp = fat_mount(a, partition_path(a, disk, PART_ESP), true, e);
	auto_mount medium = *kernel_option(a, "triton.medium") ? medium_mount(a, NULL) : NULL;
	const char *script = LIB_DIR "/renew-esp", *said;

	if (!esp || efi_mount(a, e) ||
	    command_capture(a, ARGV(script, esp, medium ?: ""), "", &said, e))
		return -1;
	if (*said)
		console_say("Renewed the boot loader of %s", disk);
	return mark_active(a, disk, e);
}

static void warn(struct arena *a, const char *topic, const char *what, const struct err *why)
{
	console_status(topic, why ? arena_printf(a, "Warning: %s (%s)", what, why->msg).p : "");
}

int loader_maintain(struct arena *a, struct err *e)
{
	struct strs disks = installed_disks(a), bootable = { 0 };
	const char *first = disks.v[0].p, *slot = file_value(a, SLOT_FILE);
	struct err why;

	if (!loader_is_installed(a, first) && loader_install(a, first, slot, e))
		return -1;
	if (disks.n > 1) /* GRUB may have cleared a failed trial on the other disk only */
		loader_select(a, (struct strs){ disks.v, 1 }, slot, "", NULL);
	for (size_t i = 0; i < disks.n; i++) {
		const char *disk = disks.v[i].p, *topic = arena_printf(a, "loader-%zu", i).p;

		if (i && loader_follow(a, first, disk, slot, &why)) {
			warn(a, topic, arena_printf(a, "disk %s is not bootable", disk).p, &why);
			continue;
		}
		strs_add(a, &bootable, disks.v[i]);
		warn(a, topic, "cannot renew the boot loader", renew(a, disk, &why) ? &why : NULL);
	}
	warn(a, "firmware",
	     "cannot write a UEFI boot entry; choose the disk in the firmware's setup",
	     efi_register(a, bootable, &why) ? &why : NULL);
	return 0;
}
