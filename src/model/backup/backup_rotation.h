/* Which parts of the schedule's repository are read back after a backup. restic assigns each file
 * to one of BACKUP_PARTS parts by its name. Pure. */
#ifndef MODEL_BACKUP_ROTATION_H
#define MODEL_BACKUP_ROTATION_H

#include "base/clock.h"
#include "model/backup/backup.h"

#define BACKUP_ROTATION_NS (30 * NS_PER_DAY) /* no part stays unread for longer */

/* All of a repository that is new or damaged. Otherwise one for each day since the last was read,
 * and those that cannot wait for the next backup, which comes after `every_ns`. */
int64_t backup_parts_due(const struct scheduled_backups *s, int64_t now_ns, int64_t every_ns);

/* Notes that those parts were intact. */
void backup_parts_note(struct arena *a, struct scheduled_backups *s, int64_t parts, int64_t now_ns);

#endif
