/* One account's volume may be unreadable for months, and that must not age the backups of others.
 * So a scheduled backup that lacks only volumes and disks is partial: it counts for the rest, and
 * for each gap it names an older one, which stays as long as it does. Pure. */
#ifndef MODEL_BACKUP_GAPS_H
#define MODEL_BACKUP_GAPS_H

#include "model/backup/backup.h"

#define BACKUP_GAPS_MAX 16 /* of an account; more become one, which bounds what it makes stay */

struct volume;

/* What is restored as of one instant: "project/NAME", "volume/NAME" or "instance/ID". */
struct str backup_group_of_volume(struct arena *a, const struct volume *v);
struct str backup_group_of_project(struct arena *a, struct str project);
struct str backup_group_of_disk(struct arena *a, struct str id);

/* NULL if that group has none. */
const struct backup_gap *backup_gap_of(const struct backup_gaps *all, struct str account,
                                       struct str group);
/* The last backup in the schedule's destination that has all of that group. */
struct backup_run backup_last_whole(const struct backup_status *s, struct str account,
                                    struct str group);
/* For the backup that follows those of `before`. The strings are not copied. */
void backup_gap_add(struct arena *a, struct backup_gaps *all, const struct backup_status *before,
                    struct str account, struct str group);

#endif
