#include "os/block_device.h"

#include "base/arena.h"
#include "base/fd.h"
#include "os/path.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sysmacros.h>

/* Documentation/ABI/stable/sysfs-block */
enum { STAT_WRITTEN = 6, INFLIGHT_WRITES = 1 };

static const char *attribute(struct arena *a, int dir, const char *name)
{
	struct str text;

	if (path_read(a, dir, name, 4096, &text, NULL))
		return "";
	text.n -= str_ends(text, STR("\n"));
	return arena_cstr(a, text);
}

static struct str kind_of(struct arena *a, int disk)
{
	const char *name = strstr(attribute(a, disk, "uevent"), "DEVNAME=");
	struct str letters;

	name = name ? name + strlen("DEVNAME=") : "";
	letters = str_make(name, strspn(name, "abcdefghijklmnopqrstuvwxyz"));
	if (str_is(letters, "md"))
		return str_of(attribute(a, disk, "md/level"));
	if (str_starts(str_of(attribute(a, disk, "dm/uuid")), STR("LVM-")))
		return STR("lvm");
	if (str_starts(letters, STR("sd")) || str_starts(letters, STR("vd")))
		letters.n = 2;
	return letters;
}

int block_device_open(struct block_device *d, dev_t device, struct err *e)
{
	auto_arena a = ARENA_INIT;
	const char *path = arena_printf(&a, "/sys/dev/block/%u:%u", major(device), minor(device)).p;
	auto_fd dir = open(path, O_PATH | O_DIRECTORY | O_CLOEXEC), disk = -1;
	unsigned long high, low;
	struct str kind;
	char *rest;

	if (dir < 0)
		return err_sys(e, "open %s", path);
	disk = openat(dir, *attribute(&a, dir, "partition") ? ".." : ".", O_PATH | O_CLOEXEC);
	high = strtoul(attribute(&a, disk, "dev"), &rest, 10);
	low = *rest ? strtoul(rest + 1, NULL, 10) : 0;
	kind = kind_of(&a, disk);
	snprintf(d->kind, sizeof d->kind, "%.*s", STR_ARG(kind));
	d->disk = makedev(high, low);
	d->first = strtoll(attribute(&a, dir, "start"), NULL, 10);
	d->sectors = strtoll(attribute(&a, dir, "size"), NULL, 10);
	d->setting = *attribute(&a, disk, "queue/iostats");
	/* Such a disk has no request queues. They belong to its paths. */
	d->multipath = str_is(kind, "nvme") && faccessat(disk, "mq", F_OK, 0) != 0;
	d->stat = openat(d->multipath ? disk : dir, "stat", O_RDONLY | O_CLOEXEC);
	d->inflight = openat(d->multipath ? disk : dir, "inflight", O_RDONLY | O_CLOEXEC);
	d->iostats = openat(disk, "queue/iostats", O_RDONLY | O_CLOEXEC);
	if (d->stat < 0 || d->inflight < 0 || d->iostats < 0)
		return err_sys(e, "open the statistics of %s", path);
	return 0;
}

static bool field_read(int fd, int index, int64_t *out)
{
	char text[512] = "", *at = text;

	if (pread(fd, text, sizeof text - 1, 0) <= 0)
		return false;
	for (int i = 0; i <= index; i++)
		*out = strtoll(at, &at, 10);
	return true;
}

/* In this order, a write that ends meanwhile is not missing from both. */
bool block_device_count(const struct block_device *d, struct block_count *out)
{
	char on;

	return field_read(d->inflight, INFLIGHT_WRITES, &out->in_flight) &&
	       field_read(d->stat, STAT_WRITTEN, &out->written) &&
	       pread(d->iostats, &on, 1, 0) == 1 && on == d->setting;
}
