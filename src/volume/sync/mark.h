/* The extended attribute that tells what a sync made from what containers made. That of a file has
 * the size and time that the sync left, so a later write shows. A link cannot have one; its
 * directory does. */
#ifndef VOLUME_SYNC_MARK_H
#define VOLUME_SYNC_MARK_H

#include "volume/sync/protocol.h"

bool sync_is_marked(int fd);

/* Marks a directory, or a file that is about to be written. */
int sync_mark(int fd, struct err *e);
/* Marks a file as it is now. */
int sync_mark_complete(int fd, struct str digest, struct err *e);

/* Sets entry->writer and entry->digest for the regular file `name`. */
void sync_mark_read(struct arena *a, int dir, const char *name, struct sync_message *entry);

#endif
