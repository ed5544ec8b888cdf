/* Reading the object of a snapshot into a volume (volume_restore.c). */
#ifndef API_VOLUME_ARCHIVE_H
#define API_VOLUME_ARCHIVE_H

#include "api/object/objects.h"
#include "api/volume/transfer.h"

int64_t volume_archive_quota(const struct object *archive);
/* Into a staging directory of `node`, which lasts until `t` is closed. Returns when verified.
 * With t->call.reuse, a directory that holds another snapshot gets only the differences. */
int volume_archive_unpack(struct transfer *t, struct str node, const struct object *archive,
                          struct err *e);

#endif
