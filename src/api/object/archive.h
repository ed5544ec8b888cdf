/* Reads an object that is an archive (volume/copy/copy.h) as frames, whether it is stored as such
 * or in a packed blob. Of a packed one, only the data that is loaded is read. Everything blocks. */
#ifndef API_OBJECT_ARCHIVE_H
#define API_OBJECT_ARCHIVE_H

#include "api/object/objects.h"
#include "volume/copy/stream.h"

struct archive;

bool object_is_packed(struct objects o, const struct object *obj);
struct object_reader *object_open_part(struct objects o, struct str owner,
                                       const struct blob_part *part, struct err *e);

/* `base`: the id of a packed blob, or empty. With one, `obj` must be packed too, and the frames are
 * a patch (volume/copy/expand.h). The blob of a deleted object stays for a while. */
struct archive *archive_open(struct objects o, struct str owner, const struct object *obj,
                             struct str base, struct err *e);
void archive_close(struct archive **a);
#define auto_archive __attribute__((cleanup(archive_close))) struct archive

void archive_check_late(struct archive *a); /* as expander_check_late() */
/* As expander_narrow(), if it is packed. */
void archive_narrow(struct archive *a, struct str path);

/* Up to COPY_END. The bytes of a COPY_DATA are there only after archive_load(). */
int archive_next(struct archive *a, struct copy_frame *f, struct err *e);
int archive_load(struct archive *a, struct copy_frame *f, struct err *e);

/* Of a packed one. After an error it can only be closed. */
int archive_read_pack(struct archive *a, uint64_t pack, int64_t at, void *p, size_t n,
                      struct err *e);

/* Instead of those two: the next bytes, borrowed until the next call. It passes over *skip bytes
 * first, and counts that down. `out` is empty at the end. */
int archive_bytes(struct archive *a, int64_t *skip, struct str *out, struct err *e);

#endif
