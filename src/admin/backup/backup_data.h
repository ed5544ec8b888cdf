/* What `triton backup --data` and `triton restore --data` call. */
#ifndef ADMIN_BACKUP_DATA_H
#define ADMIN_BACKUP_DATA_H

#include "codec/source.h"
#include "http/server.h"

endpoint_fn admin_backup_status, admin_backup_step, admin_backup_blob_get, admin_backup_blob_put;
endpoint_fn admin_backup_blobs_lost;

/* PUT blocks while containers check the destination. If that fails, the former schedule stays. */
int admin_backup_schedule(struct req *r, struct err *e);

/* These allow for a client that pauses. */
struct source backup_request_body(struct req *r);
int backup_reply_write(void *r, const void *p, size_t n, struct err *e);

/* The body is a count (8 bytes), so many struct pack, and the previous manifest, if there is one
 * (api/volume/packing.h). The answer is a tar file: new packs by their ids in decimal, and last
 * `manifest` or `error`. Empty files between them keep the connection alive. Only with
 * patches=1 may the manifest have patches, which allow a short pause.
 *
 * With snapshot_after=NS, the manifest may also use the packs of the volume's newest snapshot that
 * backups have, and it builds on that snapshot if its `order` is greater. The answer then begins
 * with snapshot/ORDER, a struct blob as a record, whose parts are those packs.
 *
 * With volumes=A,B in place of volume=A, those are read as of one instant, and snapshot_after has
 * a value for each. The body then has each one's count, packs and size of its manifest (8 bytes),
 * and then the manifests. In the answer, tree/INDEX says to which the next files belong. */
endpoint_fn admin_backup_tree_read;
#define BACKUP_SET_MAX 256 /* such volumes; each has a process on its node */

/* The body is a length (4 bytes, big-endian), a struct object_change as a record, and the content.
 * With ?staged=1 it is a snapshot that a restore is about to use, and no limit applies. */
endpoint_fn admin_backup_object_put;
endpoint_fn admin_backup_volume_create; /* an empty one, for any account */
/* Gives an instance the disk in the object ?from, if it waits for one
 * (model/backup/disk_restore.h). The node trusts the layout of that directory, so no tenant may be
 * able to write the object. */
endpoint_fn admin_backup_disk_put;

#endif
