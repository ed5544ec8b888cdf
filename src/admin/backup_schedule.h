/* /triton/v1/backup/schedule: see model/backup_schedule.h. */
#ifndef ADMIN_BACKUP_SCHEDULE_H
#define ADMIN_BACKUP_SCHEDULE_H

#include "api/api.h"

int admin_backup_schedule_show(struct req *r, struct err *e);
/* Blocks while containers check the destination. If that fails, the former schedule stays. */
int admin_backup_schedule_set(struct req *r, struct err *e);
int admin_backup_schedule_off(struct req *r, struct err *e);

#endif
