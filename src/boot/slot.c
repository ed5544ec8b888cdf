#include "boot/slot.h"

#include "model/node/system.h"
#include "os/fd.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/param.h>

#define SECTOR 512
#define CHUNK  (64 << 10)
#define LABEL  "TRITON-SYS "

enum { FAT_SECTORS_16 = 19, FAT_SECTORS_32 = 32, FAT_LABEL = 43 }; /* offsets in the boot sector */

static int64_t little_endian(const uint8_t *p, int bytes)
{
	int64_t n = 0;

	while (bytes--)
		n = n << 8 | p[bytes];
	return n;
}

/* Reads the boot sector; returns the size of the image without its trailer. */
static int64_t read_head(int fd, uint8_t head[SECTOR], struct err *e)
{
	if (fd_read_full(fd, head, SECTOR) != SECTOR ||
	    memcmp(head + FAT_LABEL, LABEL, strlen(LABEL)))
		return err_set(e, EINVAL,
		               "this is not a system image; use the triton-system.img that `make "
		               "usb` writes");

	int64_t bytes = SECTOR * (little_endian(head + FAT_SECTORS_16, 2)
	                                  ?: little_endian(head + FAT_SECTORS_32, 4));

	if (!bytes || bytes + SYSTEM_TRAILER > SYSTEM_SLOT_BYTES)
		return err_set(e, EINVAL, "the system image does not fit a slot of %d MiB",
		               SYSTEM_SLOT_BYTES >> 20);
	return bytes;
}

static int read_trailer(int fd, int64_t at, char out[DIGEST_TEXT + 1], struct err *e)
{
	out[DIGEST_TEXT] = 0;
	if (pread(fd, out, DIGEST_TEXT, at) != DIGEST_TEXT || !digest_is(str_of(out)))
		return err_set(e, EINVAL, "the system image is damaged: it has no checksum");
	return 0;
}

int slot_digest(int fd, char out[DIGEST_TEXT + 1], struct err *e)
{
	uint8_t head[SECTOR];
	int64_t bytes = read_head(fd, head, e);

	return bytes < 0 ? -1 : read_trailer(fd, bytes, out, e);
}

int64_t slot_copy(int from, int to, int64_t bytes, struct err *e)
{
	char chunk[CHUNK];
	int64_t done = 0;

	for (ssize_t n = 1; n && done < bytes; done += n) {
		n = fd_read_full(from, chunk, (size_t)MIN(bytes - done, CHUNK));
		if (n < 0 || fd_write_all(to, chunk, (size_t)n))
			return err_sys(e, n < 0 ? "read" : "write");
	}
	return fsync(to) ? err_sys(e, "write") : done;
}

static int verify(int fd, int64_t bytes, struct err *e)
{
	char chunk[CHUNK], stated[DIGEST_TEXT + 1], found[DIGEST_TEXT + 1];
	struct sha256 sum;

	posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); /* read the disk, not the cache */
	sha256_init(&sum);
	for (ssize_t at = 0, n; at < bytes; at += n) {
		n = pread(fd, chunk, (size_t)MIN(bytes - at, CHUNK), at);
		if (n <= 0)
			return err_set(e, EIO,
			               "the system image cannot be read back from the disk");
		sha256_add(&sum, chunk, (size_t)n);
	}
	sha256_digest(&sum, found);
	if (read_trailer(fd, bytes, stated, e))
		return -1;
	return strcmp(stated, found)
	               ? err_set(e, EINVAL,
	                         "the system image is damaged: its checksum does not match")
	               : 0;
}

int slot_verify(int fd, char out[DIGEST_TEXT + 1], struct err *e)
{
	uint8_t head[SECTOR];
	int64_t bytes = read_head(fd, head, e);

	return bytes < 0 || verify(fd, bytes, e) ? -1 : read_trailer(fd, bytes, out, e);
}

int slot_write(int from, int to, struct err *e)
{
	uint8_t head[SECTOR];
	int64_t bytes = read_head(from, head, e), rest = bytes - SECTOR + SYSTEM_TRAILER, copied;

	if (bytes < 0)
		return -1;
	if (fd_write_all(to, head, SECTOR))
		return err_sys(e, "write the system image");
	if ((copied = slot_copy(from, to, rest, e)) < 0)
		return err_wrap(e, "copy the system image");
	if (copied < rest)
		return err_set(e, EINVAL, "the system image is cut short by %lld bytes",
		               (long long)(rest - copied));
	return verify(to, bytes, e);
}

void grubenv_format(char out[GRUBENV_BYTES], const char *slot, const char *trial)
{
	int n = snprintf(out, GRUBENV_BYTES, "# GRUB Environment Block\nslot=%.1s\ntry=%.1s\n",
	                 slot, trial);

	memset(out + n, '#', GRUBENV_BYTES - (size_t)n);
}
