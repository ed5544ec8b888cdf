/* The MD5 of an object that S3 joined from parts. It takes a read of the whole object, which the
 * completion does not wait for. All calls are thread safe. */
#ifndef API_OBJECT_LATE_MD5_H
#define API_OBJECT_LATE_MD5_H

#include "api/object/objects.h"

bool late_md5_is_due(const struct object *obj);
/* Has it computed in the background. The queue is bounded and dies with the process, so whoever
 * finds the MD5 missing asks again. */
void late_md5_request(struct api *api, struct str path);
/* Computes and stores it, or waits for the thread that does. Updates `obj`, which is the entry at
 * `path`. A failure leaves the MD5 empty. */
void late_md5_await(struct objects o, struct str path, struct object *obj);

/* Between these, no other thread reads that object or upload for its MD5. The first one blocks. */
void md5_read_begin(struct str path);
void md5_read_end(struct str path);

#endif
