/* The extended attribute that tells what a sync made from what containers made. That of a file has
 * the size and time that the sync left, so a later write shows. A link cannot have one, so its
 * mark is the fraction of a second in its time. */
#ifndef VOLUME_SYNC_MARK_H
#define VOLUME_SYNC_MARK_H

#include "volume/sync/protocol.h"

#include <sys/stat.h>
#include <time.h>

#define SYNC_MARK "user.triton.synced"

/* The value for a complete file. */
static inline struct str sync_mark_text(struct arena *a, int64_t size, struct timespec mtime,
                                        struct str digest)
{
	return arena_printf(a, "%llx %llx.%lx %.*s", (long long)size, (long long)mtime.tv_sec,
	                    mtime.tv_nsec, STR_ARG(digest));
}

bool sync_is_marked(int fd);

/* Marks a directory, or a file that is about to be written. */
int sync_mark(int fd, struct err *e);
/* Marks a file as it is now. */
int sync_mark_complete(int fd, struct str digest, struct err *e);

int sync_mark_link(int dir, const char *name, struct err *e);
enum sync_writer sync_link_writer(int64_t mtime_ns);

/* Sets entry->writer and entry->digest for the regular file `name`. It makes `dir` the working
 * directory, which is cheaper than opening the file. */
void sync_mark_read(struct arena *a, int dir, const char *name, const struct stat *st,
                    struct sync_message *entry);

#endif
