/* Finding out what disks a machine has and what is on them. Only reads. */
#ifndef BOOT_DISKS_H
#define BOOT_DISKS_H

#include "boot/disk_rule.h"

enum partition { PART_CONF = 1, PART_BIOS, PART_ESP, PART_A, PART_B, PART_DATA };

#define NAME_UNFINISHED "triton-new" /* GPT names of the data partition */
#define NAME_DATA       "triton-data"

struct disks disks_scan(struct arena *a);

/* Returns when no driver was loaded and no disk has appeared for so long. */
void disks_settle(int quiet_ms);

const char *disks_describe(struct arena *a, struct disks all);
const char *device_probe(struct arena *a, const char *device); /* blkid's, for property() */
const char *esp_uuid(struct arena *a, const char *disk);       /* "" if it has none */
const char *disk_path(struct arena *a, const char *disk);
const char *partition_path(struct arena *a, const char *disk, enum partition number);
const char *slot_path(struct arena *a, const char *disk, const char *slot);

#endif
