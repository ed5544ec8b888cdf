/* What `triton backup --data` and `triton restore --data` call. */
#ifndef ADMIN_BACKUP_DATA_H
#define ADMIN_BACKUP_DATA_H

#include "http/server.h"

endpoint_fn admin_backup_status, admin_backup_step, admin_backup_blob_get, admin_backup_blob_put;

/* PUT blocks while containers check the destination. If that fails, the former schedule stays. */
int admin_backup_schedule(struct req *r, struct err *e);

#endif
