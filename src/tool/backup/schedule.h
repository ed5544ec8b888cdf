/* The two ends of the data center's own backups (model/backup_schedule.h). */
#ifndef TOOL_BACKUP_SCHEDULE_H
#define TOOL_BACKUP_SCHEDULE_H

#include "tool/backup/backup.h"

/* `triton backup schedule`; `word` begins after that. Returns the exit status. */
int backup_schedule_command(struct backup_command *c, int words, char **word);

/* `triton backup-agent find|create|save DEST KEEP`, the command of the job's container. */
int backup_agent_main(int argc, char **argv);

#endif
