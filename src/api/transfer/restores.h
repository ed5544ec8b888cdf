/* The caller's restores of volumes in place (model/volume_restore.h). Everything blocks. */
#ifndef API_RESTORES_H
#define API_RESTORES_H

#include "api/api.h"
#include "model/volume_restore.h"
#include "model/volume_snapshot.h"

/* Records the request; the target does the work. `snapshot`: NAME, VOLUME@NAME, or "": the latest.
 */
int api_restore_begin(struct req *r, struct str volume, struct str snapshot,
                      struct volume_restore *out, struct err *e);
/* The volume's last one. ENOENT. */
int api_restore_find(struct req *r, struct str volume, struct volume_restore *out, struct err *e);
/* The newest snapshot of the files that the volume has now: not one of an earlier volume of this
 * name, nor of what a restore has discarded. ENOENT. */
int api_restore_newest(struct req *r, struct str volume, struct volume_snapshot *out,
                       struct err *e);

/* Starts the restores whose target is this node (restore_driver.c). */
void restores_scan(struct api *api, struct view_txn *t);

#endif
