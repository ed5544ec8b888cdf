/* `docker import` of a disk image: it becomes the one file of a containerDisk's layer. */
#ifndef IMAGE_IMPORT_DISK_H
#define IMAGE_IMPORT_DISK_H

#include "image/pull.h"

bool import_is_disk(struct str head); /* also if it is compressed by gzip or zstd */

/* Spools `head` and all of `rest`, since tar wants the size first. Returns an unlinked file,
 * positioned at the archive. */
int import_disk_archive(struct pull *p, struct str head, struct source rest, struct err *e);

#endif
