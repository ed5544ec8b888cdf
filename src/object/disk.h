/* A holder that keeps blobs in a directory: XX/ID for each, and tmp/ for those being written. It
 * knows nothing of the state. */
#ifndef OBJECT_DISK_H
#define OBJECT_DISK_H

#include "base/err.h"

#define BLOB_DIRECTORY "objects" /* in the data directory */
#define BLOB_DISK_FULL "its disk is too full"

/* Removes the unfinished files of an earlier process. */
int blob_disk_prepare(int dir, struct err *e);

/* Serves a session (object/frame.h) until it ends. Any number may run at once. */
void blob_disk_serve(int dir, int socket);

#endif
