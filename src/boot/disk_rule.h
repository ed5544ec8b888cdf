/* Which disks a node uses, and which it may overwrite. Pure. */
#ifndef BOOT_DISK_RULE_H
#define BOOT_DISK_RULE_H

#include "boot/conf.h"

#define DISK_MIN_BYTES  (INT64_C(16) << 30)
#define DISK_CHOICE_MAX 8 /* a mirror's two halves, and former ones that were left in */

enum disk_content {
	DISK_UNREADABLE,
	DISK_FOREIGN,
	DISK_BLANK,
	DISK_UNFINISHED, /* an installation was interrupted before it held any data */
	DISK_DATA,
	DISK_STICK,
};

struct disk {
	const char *name, *serial, *wwn, *model; /* name: "sda" */
	const char *array; /* UUID of the mirror that its data partition belongs to, or "" */
	int64_t bytes, sector;
	bool removable, booted;
	enum disk_content content;
};

DEFINE_LIST(disks, struct disk);

struct disk_choice {
	const struct disk *v[DISK_CHOICE_MAX];
	size_t n;
};

/* The disks with this node's data; none on a new machine. Error: those of several nodes. */
int disks_with_data(struct disks all, struct disk_choice *out, struct err *e);

/* The disks to install on, given the settings `disk` and `erase`. */
int disks_to_install(struct arena *a, struct disks all, const struct conf *c,
                     struct disk_choice *out, struct err *e);

/* The disk `id` as a new half of the mirror of `survivor`. It must have `min_bytes`, or the size of
 * the survivor. A former half counts as a disk that is not blank. */
const struct disk *disk_to_mirror(struct disks all, const struct disk *survivor, int64_t min_bytes,
                                  const char *id, bool erase, struct err *e);

/* From the output of `mdadm --examine`: whether this half was last in use without the other. If the
 * other has been in use too, each has data that the other lacks. What is unclear counts as alone.
 */
bool half_ran_alone(const char *examined);

const char *disk_id(const struct disk *d); /* what a user calls it */

#endif
