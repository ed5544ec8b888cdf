/* What the data center knows of backups with data (docs/backup.md). A client does the work; the
 * state keeps deleted objects readable for it, and remembers the outcome. Plain data. */
#ifndef MODEL_BACKUP_H
#define MODEL_BACKUP_H

#include "codec/field.h"

#define KEY_BACKUP "backup/status" /* struct backup_status */

#define BACKUP_LEASE_S  600
#define BACKUP_RUNS_MAX 16

struct backup_run {
	struct str name;
	struct field_time started, expires;
};

DEFINE_LIST(backup_runs, struct backup_run);

/* What a complete backup lacks, because its last copy went with a removed node. */
struct backup_losses {
	int64_t images, objects;
};

/* How a node refuses such an image, after MSG_NO_SUCH_IMAGE. */
#define BACKUP_IMAGE_LOST "its last copy went with a removed node"

struct backup_status {
	struct field_time last_good; /* when the last complete one began */
	struct str error;            /* of the last one */
	struct backup_runs runs;
	bool unfinished;      /* one has begun since the last good one */
	struct str restoring; /* the backup whose state is restored, but not yet all its data */
	bool inherited;       /* a schedule is that of the data center which the state came from */
	struct backup_losses lost; /* of the last good one */
	struct str unknown;
};
extern const struct field backup_status_fields[];

/* Blobs that were deleted from this time on must keep their files. INT64_MAX: none. */
int64_t backup_hold_ns(const struct backup_status *s, int64_t now_ns);

struct backup_step {
	struct str action; /* begin, renew, end, restored, scheduled */
	struct str name, error;
	struct backup_losses lost; /* with `end` */
};
extern const struct field backup_step_fields[];

#define BACKUP_DESCRIPTION_MAX (64 << 10) /* of an object that is restored */

/* The last line of the answer to a request that restores something. */
struct load_answer {
	struct str error;
	bool kept; /* it was there already */
};
extern const struct field load_answer_fields[];

#endif
