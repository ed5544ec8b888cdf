/* What sysfs says of the disk or partition below a file system. Sectors have 512 bytes. */
#ifndef OS_BLOCK_DEVICE_H
#define OS_BLOCK_DEVICE_H

#include "base/err.h"

#include <stdint.h>
#include <sys/types.h>

struct block_device {
	dev_t disk;             /* the whole one */
	int64_t first, sectors; /* on that */
	/* The letters that begin the disk's name, without those that number it: "sd", "nvme". Or
	 * "lvm", or the level of an md array: "raid1". */
	char kind[16];
	/* An NVMe disk with multipath, which even a local one may have. Linux counts only for the
	 * whole of it, and before 6.2 not at all (drivers/nvme/host/multipath.c). */
	bool multipath;
	int stat, inflight, iostats; /* they last as long as the process */
	char setting; /* of iostats, at first. In Linux 6.1, LVM counts although it is off */
};

/* Of the whole disk if it has multipath. */
struct block_count {
	int64_t written;   /* sectors, without discards */
	int64_t in_flight; /* requests other than reads */
};

int block_device_open(struct block_device *d, dev_t device, struct err *e);
/* Needs no privileges. False: the device may have stopped counting. */
bool block_device_count(const struct block_device *d, struct block_count *out);

#endif
