/* System images and the two slots that hold them (docs/setup/boot.md). Works on descriptors of
 * partitions or files. Blocks. */
#ifndef BOOT_SLOT_H
#define BOOT_SLOT_H

#include "codec/crypto/sha256.h"

#define GRUBENV_BYTES 1024

/* Copies one image to the start of `to`, reads it back and checks it against its trailer.
 * EINVAL: not an image (nothing was written), cut short, or damaged. */
int slot_write(int from, int to, struct err *e);

/* The digest in the trailer, unverified. */
int slot_digest(int fd, char out[DIGEST_TEXT + 1], struct err *e);

/* The digest of an image that was read from the disk and matches it. */
int slot_verify(int fd, char out[DIGEST_TEXT + 1], struct err *e);

/* Copies until `bytes` are done or `from` ends. Returns their number. */
int64_t slot_copy(int from, int to, int64_t bytes, struct err *e);

/* GRUB's environment block. `slot` is "a" or "b"; `trial` is the slot to boot once, or "". */
void grubenv_format(char out[GRUBENV_BYTES], const char *slot, const char *trial);

#endif
