/* A node's disks, as status and `triton node disk` show them. */
#ifndef MODEL_DISKS_H
#define MODEL_DISKS_H

#include "codec/field.h"
#include "os/disk_health.h"

extern const struct field disk_health_fields[];

struct machine_disk {
	struct str id; /* serial number, else WWN, else name */
	struct str name, model;
	int64_t bytes;
	struct str use; /* the state of a mirror's member, or what is on it (docs/setup/boot.md) */
};
DEFINE_LIST(machine_disks, struct machine_disk);
extern const struct field machine_disk_fields[];

#endif
