#include "boot/raid.h"

#include "base/fd.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/install.h"
#include "boot/storage.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#define MD_DIR "/sys/block/md0/md"
/* Boot partitions, the GPT, and md's header at its largest. */
#define OVERHEAD_BYTES (INT64_C(790) << 20)

static const char *half_of(struct arena *a, const struct disk *d)
{
	return partition_path(a, d->name, PART_DATA);
}

/* mdadm takes the halves that are current, and leaves the others alone. */
int raid_assemble(struct arena *a, struct disk_choice disks, struct err *e)
{
	struct strs words = conf_split(a, "mdadm --assemble --run " RAID_DEVICE, " ");

	RUN(a, NULL, "mdadm", "--stop", RAID_DEVICE); /* of an attempt that failed */
	for (size_t i = 0; i < disks.n; i++) {
		if (disks.v[i]->content == DISK_UNFINISHED && install_commit(a, disks.v[i], e))
			return -1;
		strs_add(a, &words, str_of(half_of(a, disks.v[i])));
	}
	return RUN(a, e, "modprobe", "raid1") ?: command_check(a, subprocess_argv(a, words), "", e);
}

bool raid_ran_alone(struct arena *a, const struct disk *d)
{
	const char *examined;

	command_capture(a, ARGV("mdadm", "--examine", half_of(a, d)), "", &examined, NULL);
	return half_ran_alone(examined);
}

struct disk_health data_health(struct arena *a)
{
	auto_fd data = open(DATA_DIR, O_PATH | O_CLOEXEC);

	return disk_health_of(a, data);
}

struct strs installed_disks(struct arena *a)
{
	struct raid_members members = data_health(a).members;
	struct str first = str_of(file_value(a, DISKS_FILE));
	struct strs disks = { 0 };

	for (int leading = 1; leading >= 0; leading--)
		for (const struct raid_member *m = members.v; m < members.v + members.n; m++)
			if (!str_is(m->state, "failed") && str_eq(m->disk, first) == leading)
				strs_add(a, &disks, m->disk);
	if (!disks.n)
		strs_add(a, &disks, first);
	return disks;
}

struct str disk_attachment(struct arena *a, const char *disk)
{
	return arena_printf(a, "%s#%s", disk, file_value(a, "/sys/block/%s/diskseq", disk));
}

static const struct disk *named(struct disks all, struct str name)
{
	for (size_t i = 0; i < all.n; i++)
		if (str_is(name, all.v[i].name))
			return &all.v[i];
	return NULL;
}

static bool is_half(const struct disk *d, const struct disk *survivor)
{
	return survivor && *d->array && !strcmp(d->array, survivor->array);
}

/* With the write-intent bitmap, --re-add copies only what has changed. */
static int take_back(struct arena *a, const struct disk *d, const struct disk *survivor,
                     struct err *e)
{
	RUN(a, NULL, "mdadm", RAID_DEVICE, "--remove", "failed");
	if (loader_follow(a, survivor->name, d->name, file_value(a, SLOT_FILE), e) ||
	    (RUN(a, NULL, "mdadm", RAID_DEVICE, "--re-add", half_of(a, d)) &&
	     RUN(a, e, "mdadm", RAID_DEVICE, "--add", half_of(a, d))))
		return err_wrap(e, "take disk %s back into the mirror", disk_id(d));
	console_say("Disk %s is back in the mirror", disk_id(d));
	return loader_maintain(a, e);
}

int raid_rejoin(struct arena *a, struct strs *tried, struct err *e)
{
	struct strs members = installed_disks(a);
	struct disks all = disks_scan(a);
	const struct disk *survivor = named(all, members.v[0]);

	for (const struct disk *d = all.v; members.n == 1 && d < all.v + all.n; d++) {
		if (d == survivor || !is_half(d, survivor) ||
		    strs_has(tried, disk_attachment(a, d->name)))
			continue;
		strs_add(a, tried, disk_attachment(a, d->name));
		if (!raid_ran_alone(a, d))
			return take_back(a, d, survivor, e);
		console_say(
			"Warning: disk %s was in use without the mirror's other half, and may have "
			"data that this one lacks. It is left as it is.",
			disk_id(d));
	}
	return 0;
}

/* Its data partition gets its name once it belongs to the array, or it would pass for that of
 * another node. */
static int build_half(struct arena *a, const struct disk *d, const struct disk *survivor,
                      struct err *e)
{
	RUN(a, NULL, "mdadm", RAID_DEVICE, "--remove", "failed");
	if (install_partition(a, d, e) ||
	    loader_follow(a, survivor->name, d->name, file_value(a, SLOT_FILE), e) ||
	    RUN(a, e, "mdadm", RAID_DEVICE, "--add", half_of(a, d)))
		return -1;
	return install_commit(a, d, e) ?: loader_maintain(a, e);
}

int raid_replace(struct arena *a, const char *id, bool erase, struct err *e)
{
	struct strs members = installed_disks(a);

	if (!data_health(a).raid.n)
		return err_set(e, ENOTSUP,
		               "it has one disk and no mirror; drain it and install it again");
	if (members.n > 1)
		return err_set(e, EBUSY,
		               "its mirror has both halves; first pull the disk that is to go");

	struct disks all = disks_scan(a);
	const struct disk *survivor = named(all, members.v[0]), *d;
	int64_t data_bytes = 1024 * strtoll(file_value(a, MD_DIR "/component_size"), NULL, 10);

	if (!survivor || !*survivor->array)
		return err_set(e, EIO, "the mirror's remaining disk cannot be read");
	d = disk_to_mirror(all, survivor, data_bytes + OVERHEAD_BYTES, id, erase, e);
	return d ? build_half(a, d, survivor, e) : -1;
}

static struct str use_of(struct arena *a, const struct disk *d, const struct disk *survivor,
                         struct raid_members members)
{
	static const char *const contents[] = {
		[DISK_UNREADABLE] = "unreadable",
		[DISK_FOREIGN] = "other data",
		[DISK_BLANK] = "blank",
		[DISK_UNFINISHED] = "blank",
		[DISK_DATA] = "another node's data",
		[DISK_STICK] = "stick",
	};

	for (const struct raid_member *m = members.v; m < members.v + members.n; m++)
		if (str_is(m->disk, d->name))
			return m->state;
	if (d == survivor)
		return STR("active");
	if (is_half(d, survivor))
		return raid_ran_alone(a, d) ? STR("diverged") : STR("outdated");
	return str_of(contents[d->content]);
}

struct machine_disks machine_disks(struct arena *a)
{
	struct disks all = disks_scan(a);
	const struct disk *survivor = named(all, installed_disks(a).v[0]);
	struct raid_members members = data_health(a).members;
	struct machine_disks out = { arena_new_n(a, struct machine_disk, all.n), 0 };

	for (const struct disk *d = all.v; d < all.v + all.n; d++)
		out.v[out.n++] = (struct machine_disk){ str_of(disk_id(d)), str_of(d->name),
			                                str_of(d->model), d->bytes,
			                                use_of(a, d, survivor, members) };
	return out;
}
