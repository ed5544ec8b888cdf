/* Whether the writes to a file have ended. A write sets the file's ctime when it begins. If it is a
 * direct write, no read, fsync(2) or freeze of the writer waits for it, and a limit or a busy disk
 * can hold it up for any time. So an old ctime does not prove that a read sees the last write.
 *
 * Both ways to tell answer false whenever the kernel gives no proof. */
#ifndef OS_WRITERS_H
#define OS_WRITERS_H

#include "base/err.h"

#include <stdbool.h>
#include <sys/types.h>

/* Whether nobody has the file open for writing, which a mapping or an unfinished asynchronous write
 * also counts as. `fd` is open for reading only. Needs CAP_LEASE, or to own the file.
 *
 * It holds a read lease between two system calls. Whoever opens the file for writing just then
 * waits for the second one, or with O_NONBLOCK gets EWOULDBLOCK. */
bool writers_none(int fd);

/* Waits for the writes to files that stay open, on ext4, Btrfs, and XFS with reflinks. It changes
 * neither their bytes nor their times. It could, so only a process that parses nothing holds one.
 */
struct write_barrier {
	dev_t device;
	int scratch_dir; /* for a temporary file on that file system */
	int mount;       /* a directory on a private, writable mount of the tree */
	int events;      /* a fanotify group, from the first use on ext4 */
	int unequal;     /* a temporary file of random bytes, from the first use on XFS */
};

/* For the files below the directory `tree`. Its descriptors last as long as the process. */
int write_barrier_init(struct write_barrier *b, int tree, struct err *e);
/* Returns true once all writes that had begun have ended; new ones wait meanwhile. Needs
 * CAP_SYS_ADMIN, CAP_DAC_OVERRIDE and CAP_DAC_READ_SEARCH. */
bool write_barrier_wait(struct write_barrier *b, int fd);
/* Whether `dir` is on an ext4 that permits no barrier even for a plain file. */
bool write_barrier_is_refused(int dir);
/* Whether `fd` was opened by a barrier, which does not write. */
bool write_barrier_has_opened(int fd);

#endif
