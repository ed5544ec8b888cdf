/* `triton install --data-disk`: a new node's data on an XFS of its own, with quotas and clones.
 * What happens on the host is in data_disk.sh. */
#ifndef TOOL_INSTALL_DATA_DISK_H
#define TOOL_INSTALL_DATA_DISK_H

#include "base/err.h"
#include "base/str.h"

#define DATA_DISK_MIN (INT64_C(2) << 30)

struct data_disk_wish {
	const char *device; /* NULL: a file */
	int64_t file_bytes; /* 0: not stated */
};

/* Parses "/dev/NAME", "file" or "file:SIZE". The result borrows from the text. Pure. */
int data_disk_parse(const char *text, struct data_disk_wish *out, struct err *e);
/* The size of the file on a disk with so many free bytes; 0 if it does not fit. Pure. */
int64_t data_file_size(int64_t stated_bytes, int64_t free_bytes);

/* The one that a host is to get. */
struct new_disk {
	bool wanted;
	bool needs_tools; /* it lacks xfsprogs, which a step installs */
	struct str path;
	int64_t room, bytes; /* that there are to be had; that it takes */
};

struct unused_disk {
	struct str host, device;
	int64_t bytes;
};
DEFINE_LIST(unused_disks, struct unused_disk);

struct install;
struct host;

/* Such a host looks empty although it may be a node, so nothing else about it can be trusted. */
bool data_disks_are_unmounted(const struct install *i);
void plan_mounts(struct install *i);

/* Sets each host's `new_disk`. What it finds goes to `failures` and `warnings`. */
void checks_data_disks(struct install *i);
void plan_data_disk(struct install *i, struct host *h); /* if it is to get one */

#endif
