/* Finding out what disks a machine has and what is on them. */
#include "boot/storage.h"

#include "base/clock.h"
#include "base/fd.h"
#include "boot/command.h"
#include "boot/files.h"

#include <ctype.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <strings.h>

#define MIB           (1 << 20)
#define BLKID_NOTHING 2      /* exit status */
#define SETTLE_MAX_MS 180000 /* a device may come and go for ever */

const char *disk_path(struct arena *a, const char *disk)
{
	return arena_printf(a, "/dev/%s", disk).p;
}

const char *partition_path(struct arena *a, const char *disk, enum partition number)
{
	return arena_printf(a, "/dev/%s%s%d", disk, isdigit(disk[strlen(disk) - 1]) ? "p" : "",
	                    number)
	        .p;
}

const char *slot_path(struct arena *a, const char *disk, const char *slot)
{
	return partition_path(a, disk, *slot == 'b' ? PART_B : PART_A);
}

static bool has_partition(struct arena *a, const char *disk, enum partition number,
                          const char *name)
{
	const char *device = strrchr(partition_path(a, disk, number), '/');

	return !strcmp(property(a, file_value(a, "/sys/class/block%s/uevent", device), "PARTNAME"),
	               name);
}

const char *device_probe(struct arena *a, const char *device)
{
	const char *found;

	command_capture(a, ARGV("blkid", "-p", "-o", "export", device), "", &found, NULL);
	return found;
}

const char *esp_uuid(struct arena *a, const char *disk)
{
	return property(a, device_probe(a, partition_path(a, disk, PART_ESP)), "PART_ENTRY_UUID");
}

static enum disk_content content_of(const struct disk *d)
{
	auto_arena a = ARENA_INIT;

	if (has_partition(&a, d->name, PART_DATA, NAME_DATA))
		return DISK_DATA;
	if (has_partition(&a, d->name, PART_DATA, NAME_UNFINISHED))
		return DISK_UNFINISHED;
	if (has_partition(&a, d->name, PART_CONF, "triton-conf"))
		return DISK_STICK;

	const char *path = disk_path(&a, d->name);
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);
	char *ends = arena_alloc(&a, 2 * MIB);

	if (pread(fd, ends, MIB, 0) != MIB || pread(fd, ends + MIB, MIB, d->bytes - MIB) != MIB)
		return DISK_UNREADABLE;
	if (ends[0] || memcmp(ends, ends + 1, 2 * MIB - 1) ||
	    command_capture(&a, ARGV("blkid", "-p", path), "", NULL, NULL) != BLKID_NOTHING)
		return DISK_FOREIGN;
	return DISK_BLANK;
}

static const char *one_word(struct arena *a, const char *text)
{
	struct strs words = conf_split(a, text, " \t,;");

	return arena_cstr(a, strs_join(a, &words, '_'));
}

/* Drivers differ in where they put it. */
static const char *attribute(struct arena *a, const char *disk, const char *name)
{
	const char *value = file_value(a, "/sys/block/%s/%s", disk, name);

	return one_word(a, *value ? value : file_value(a, "/sys/block/%s/device/%s", disk, name));
}

static const char *serial_of(struct arena *a, const char *disk)
{
	struct str page; /* SCSI's unit serial number, after a header of 4 bytes */

	if (file_load(a, arena_printf(a, "/sys/block/%s/device/vpd_pg80", disk).p, &page, NULL))
		return attribute(a, disk, "serial");
	return one_word(a, str_drop(page, 4).p);
}

static bool inspect(struct arena *a, const char *name, struct disk *d)
{
	const char *boot = kernel_option(a, "triton.boot");
	char device[PATH_MAX];

	if (!strncmp(name, "sr", 2) ||
	    !realpath(arena_printf(a, "/sys/block/%s/device", name).p, device) ||
	    !file_exists(disk_path(a, name)))
		return false;
	*d = (struct disk){
		.name = name,
		.serial = serial_of(a, name),
		.wwn = attribute(a, name, "wwid"),
		.model = attribute(a, name, "model"),
		.array = "",
		.bytes = 512 * strtoll(attribute(a, name, "size"), NULL, 10),
		.sector = strtoll(attribute(a, name, "queue/logical_block_size"), NULL, 10),
		.removable = *attribute(a, name, "removable") == '1' || strstr(device, "/usb"),
	};
	d->content = content_of(d);
	if (*boot && (d->content == DISK_DATA || d->content == DISK_STICK))
		d->booted = !strcasecmp(esp_uuid(a, name), boot);
	if (d->content == DISK_DATA || d->content == DISK_UNFINISHED) {
		const char *found = device_probe(a, partition_path(a, name, PART_DATA));

		if (!strcmp(property(a, found, "TYPE"), "linux_raid_member"))
			d->array = property(a, found, "UUID");
	}
	return d->bytes > 0;
}

struct disks disks_scan(struct arena *a)
{
	struct strs names = file_names(a, "/sys/block");
	struct disks all = { arena_new_n(a, struct disk, names.n), 0 };

	for (size_t i = 0; i < names.n; i++)
		all.n += inspect(a, names.v[i].p, &all.v[all.n]);
	return all;
}

void disks_settle(int quiet_ms)
{
	int64_t began = clock_mono_ms(), changed = began;

	for (size_t known = 0;
	     clock_mono_ms() - changed < quiet_ms && changed - began < SETTLE_MAX_MS;) {
		auto_arena a = ARENA_INIT;

		clock_sleep_ms(100);

		size_t n = file_names(&a, "/sys/class/block").n;

		if (n != known || file_exists(LOADING_FILE))
			changed = clock_mono_ms();
		known = n;
	}
}

const char *disks_describe(struct arena *a, struct disks all)
{
	static const char *const contents[] = {
		[DISK_UNREADABLE] = "unreadable", [DISK_FOREIGN] = "HOLDS DATA",
		[DISK_BLANK] = "blank",           [DISK_UNFINISHED] = "blank",
		[DISK_DATA] = "triton's data",    [DISK_STICK] = "triton's stick",
	};
	const char *text = "";

	for (const struct disk *d = all.v; d < all.v + all.n; d++)
		text = arena_printf(a, "%s  %-22s %6lld GiB  %-14s %s %s\n", text, disk_id(d),
		                    (long long)(d->bytes >> 30), contents[d->content], d->model,
		                    d->wwn)
		               .p;
	return text;
}
