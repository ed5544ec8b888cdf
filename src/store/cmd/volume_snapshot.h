/* Which snapshots of volumes are due (model/volume_snapshot.h), and the end of a restore. */
#ifndef STORE_CMD_VOLUME_SNAPSHOT_H
#define STORE_CMD_VOLUME_SNAPSHOT_H

#include "model/volume_snapshot.h"
#include "store/cmd.h"

/* For a new volume: acts on its options about snapshots. */
int snapshot_plan_create(struct command_env *c, const struct volume *v, struct err *e);
/* Docker ignores the options for a volume that exists. With these, that would cost data: EEXIST. */
int snapshot_plan_check_existing(const struct volume *old, const struct volume *wanted,
                                 struct err *e);
/* `options` differ from the volume's only in the schedule. 1: that has changed, and `v` is saved.
 */
int snapshot_schedule_set(struct command_env *c, struct volume *v, struct pairs options,
                          struct err *e);
/* Fails the snapshot that the owner is waiting for, if any. */
int snapshot_plan_cancel(struct command_env *c, const struct volume *v, struct err *e);
int snapshot_plan_drop(struct command_env *c, const struct volume *v, struct err *e);

#endif
