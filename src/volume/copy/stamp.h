/* When a file need not be read again. Moves, imports, snapshots and backups all decide that here.
 *
 * A stamp is taken before the file is read. It vouches for what is read only if every earlier write
 * has ended by then, and if every later one must alter the ctime. */
#ifndef VOLUME_COPY_STAMP_H
#define VOLUME_COPY_STAMP_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>

struct copy;

/* Manifests store it. Those of release 0.4.0 have stamps without the device, which were taken
 * without regard to unfinished writes. They are shorter, so they match no file. */
struct copy_stamp {
	int64_t device, inode; /* Btrfs numbers the inodes of each subvolume anew */
	int64_t ctime_s, ctime_ns;
};

struct copy_stamp copy_stamp_of(const struct stat *st);
bool copy_stamp_matches(const struct copy_stamp *stamp, const struct stat *st);

/* Timestamps are coarse: a change soon after the last one may leave the ctime as it is. This is all
 * that the stamp of a directory or a special file needs. */
bool copy_ctime_has_passed(const struct stat *st);
bool copy_is_at_rest(const struct stat *st); /* it has not changed for a second */
/* A store into a shared mapping alters the ctime only if the page is clean. */
bool copy_write_back(int fd);

/* Whether the stamp of `st` will vouch for what is read from the regular file `fd` from now on. It
 * may wait for the disk. In any doubt it is false, and the next pass reads the file again. */
bool copy_settle(struct copy *c, int fd, const struct stat *st);

#endif
