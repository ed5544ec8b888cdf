#include "codec/disk_image.h"

#include <errno.h>

/* Offsets in the header, from qemu's docs/interop/qcow2. */
enum { VERSION = 4, BACKING_OFFSET = 8, SIZE = 24, CRYPT_METHOD = 32, INCOMPATIBLE = 72 };
enum { DIRTY = 1, DATA_FILE = 4, COMPRESSION_TYPE = 8, EXTENDED_L2 = 16 };

static bool is_qcow2(struct str head)
{
	return str_starts(head, STR("QFI\xfb"));
}

static uint64_t big_endian(struct str head, size_t offset, size_t bytes)
{
	uint64_t value = 0;

	while (bytes--)
		value = value << 8 | (uint8_t)head.p[offset++];
	return value;
}

bool disk_image_detect(struct str head)
{
	return head.n >= DISK_IMAGE_HEAD && (is_qcow2(head) || big_endian(head, 510, 2) == 0x55aa);
}

static const char *qcow2_problem(struct str head)
{
	uint64_t version = big_endian(head, VERSION, 4);
	uint64_t features = version == 3 ? big_endian(head, INCOMPATIBLE, 8) : 0;

	if (version != 2 && version != 3)
		return "has an unknown qcow version";
	if (big_endian(head, BACKING_OFFSET, 8))
		return "has a backing file";
	if (features & DATA_FILE)
		return "has an external data file";
	if (big_endian(head, CRYPT_METHOD, 4))
		return "is encrypted";
	if (features & ~(uint64_t)(DIRTY | COMPRESSION_TYPE | EXTENDED_L2) ||
	    big_endian(head, SIZE, 8) > INT64_MAX)
		return "is corrupt or has unknown features";
	return NULL;
}

int disk_image_check(struct str head, int64_t file_size, struct disk_image *out, struct err *e)
{
	const char *problem = NULL;

	*out = (struct disk_image){ "raw", file_size };
	if (!disk_image_detect(head)) {
		problem = "is neither qcow2 nor a raw disk with a partition table";
	} else if (is_qcow2(head)) {
		problem = qcow2_problem(head);
		*out = (struct disk_image){ "qcow2", (int64_t)big_endian(head, SIZE, 8) };
	}
	if (!problem)
		return 0;
	return err_set(e, EINVAL,
	               "the disk image %s; make a plain one with `qemu-img convert -O qcow2`",
	               problem);
}
