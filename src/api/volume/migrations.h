/* Operations on the caller's migrations (model/volume/migration.h). */
#ifndef API_MIGRATIONS_H
#define API_MIGRATIONS_H

#include "api/api.h"
#include "model/volume/migration.h"

int api_migrations(struct req *r, struct migrations *out, struct err *e);
/* By its id, a volume's name or a container's id. ENOENT. */
int api_migration_find(struct req *r, struct str ref, struct migration *out, struct err *e);
/* These return when the request is recorded; the source does the work. */
int api_migration_begin(struct req *r, const struct migration_begin *q, struct migration *out,
                        struct err *e);
int api_migration_act(struct req *r, struct migration *m, struct str action, struct err *e);
/* Waits up to a second for a running one to change, and reads it into `a`. EAGAIN: its source is
 * lost. */
int api_migration_wait(struct req *r, struct arena *a, struct migration *m, struct err *e);

/* After writing to a container's files on `node`: EBUSY if a migration may have missed that. */
int migration_check_write(struct req *r, struct str id, struct str node, struct err *e);

void migrations_scan(struct api *api, struct view_txn *t); /* starts this node's drivers */

#endif
