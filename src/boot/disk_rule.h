/* Which disks a node uses, and which it may overwrite. Pure. */
#ifndef BOOT_DISK_RULE_H
#define BOOT_DISK_RULE_H

#include "boot/conf.h"

#define DISK_MIN_BYTES (INT64_C(16) << 30)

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

struct disks {
	struct disk *v;
	size_t n;
};

struct disk_choice {
	const struct disk *v[2];
	size_t n;
};

/* The disks with this node's data; none on a new machine. Error: those of several nodes. */
int disks_with_data(struct disks all, struct disk_choice *out, struct err *e);

/* The disks to install on, given the settings `disk` and `erase`. */
int disks_to_install(struct arena *a, struct disks all, const struct conf *c,
                     struct disk_choice *out, struct err *e);

const char *disk_id(const struct disk *d); /* what a user calls it */

#endif
