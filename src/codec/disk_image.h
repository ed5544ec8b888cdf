/* The first sector of a disk image, qcow2 or raw. Only qemu reads the rest. */
#ifndef CODEC_DISK_IMAGE_H
#define CODEC_DISK_IMAGE_H

#include "base/err.h"
#include "base/str.h"

#define DISK_IMAGE_HEAD 512 /* bytes */

struct disk_image {
	const char *format; /* "qcow2" or "raw" */
	int64_t size;       /* bytes that the guest sees */
};

bool disk_image_detect(struct str head); /* qcow2's magic, or a boot signature */

/* EINVAL for anything else, and for an image that is encrypted or refers to another file. */
int disk_image_check(struct str head, int64_t file_size, struct disk_image *out, struct err *e);

#endif
