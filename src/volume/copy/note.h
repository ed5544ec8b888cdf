/* The note beside a receiver's trees, which names the archive that they hold (copy.h).
 *
 * The name is followed by a checksum of every inode's name, number, size and ctime. So the note is
 * void once anything has changed the trees, and to see that takes no reading of their files. */
#ifndef VOLUME_COPY_NOTE_H
#define VOLUME_COPY_NOTE_H

#include "volume/copy/copy.h"

#define NOTE_MAX 64

/* Returns the length of the name, or 0 if the note is missing or void. */
size_t copy_note_read(struct copy *c, char name[NOTE_MAX]);
/* An empty name erases the note. The trees must be on disk before it gets another. */
int copy_note_write(struct copy *c, struct str name, struct err *e);

#endif
