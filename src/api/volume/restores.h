/* The caller's restores of volumes in place (model/volume/volume_restore.h). Everything blocks. */
#ifndef API_RESTORES_H
#define API_RESTORES_H

#include "api/api.h"
#include "model/volume/migration.h"
#include "model/volume/volume_copy.h"
#include "model/volume/volume_restore.h"
#include "model/volume/volume_snapshot.h"
#include "model/volume/volume_standby.h"

/* Records the request; the target does the work. `snapshot`: NAME, VOLUME@NAME, or "": the latest.
 */
int api_restore_begin(struct req *r, struct str volume, struct str snapshot,
                      struct volume_restore *out, struct err *e);
/* The same from a copy that volume_newest_copy() has found. */
int api_restore_copy(struct req *r, const struct volume *v, const struct volume_copy *copy,
                     struct volume_restore *out, struct err *e);
/* The record below `kind`, such as KEY_STANDBY, that goes with the volume. Returns as view_get().
 */
int api_volume_record(struct req *r, const char *kind, struct str volume, const struct field *f,
                      void *out, struct err *e);
/* The volume's last restore. ENOENT. */
int api_restore_find(struct req *r, struct str volume, struct volume_restore *out, struct err *e);
/* The snapshot that a failover takes, as volume_newest_copy() chooses it. ENOENT. */
int api_restore_newest(struct req *r, struct str volume, struct volume_snapshot *out,
                       struct err *e);

/* backup_fetch.c: stores the volume's files from the scheduled backup as the restore's snapshot,
 * and sets `taken` to that backup's time. */
int backup_fetch(struct req *r, struct volume_restore *restore, struct err *e);
/* Loads from there the images that no active node has. */
struct images_restored;
int backup_fetch_images(struct req *r, struct images_restored *out, struct err *e);
/* Gives the lost objects that the schedule's last backup has their content again. */
int backup_fetch_objects(struct req *r, struct err *e);
/* Starts a container of the backup's job, which has a terminal, and returns the line it prints. */
int backup_agent_run(struct req *r, struct container *c, int timeout_s, struct str *said,
                     struct err *e);

/* Starts the restores whose target is this node (restore_driver.c). */
void restores_scan(struct api *api, struct view_txn *t);

/* --- standbys.c, likewise for the copies that this node has as a standby --- */

void standbys_scan(struct api *api, struct view_txn *t);
void standby_update(struct req *r, struct str volume); /* its background_fn */
/* Fills in what `triton volume list` shows of the volume's standby, if it has one. */
int standby_summarize(struct view_txn *t, struct arena *a, struct volume_home *out, struct err *e);

#endif
