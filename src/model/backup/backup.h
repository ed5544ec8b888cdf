/* What the data center knows of backups with data (docs/failures/backup.md). A client does the
 * work; the state keeps deleted objects readable for it, and remembers the outcome. Plain data. */
#ifndef MODEL_BACKUP_H
#define MODEL_BACKUP_H

#include "codec/field.h"

#define KEY_BACKUP "backup/status" /* struct backup_status */

#define BACKUP_LEASE_S  600
#define BACKUP_RUNS_MAX 16

struct backup_run {
	struct str name;
	struct field_time started, expires;
	bool by_job;
	struct field_time stored; /* each volume is of some instant since `started`; 0: unknown */
};

DEFINE_LIST(backup_runs, struct backup_run);

/* The volumes of a project, or another volume or a disk, that a partial backup could not read whole
 * (model/backup/backup_gaps.h). */
struct backup_gap {
	struct str account;
	struct str group;        /* empty: all of that account's */
	struct backup_run whole; /* the last backup that could; zeroed if there is none */
	struct backup_run clean; /* likewise the last in which that account had no gap at all */
};

DEFINE_LIST(backup_gaps, struct backup_gap);
extern const struct field backup_gap_fields[];

/* What a complete backup lacks, because its last copy went with a removed node. */
struct backup_losses {
	int64_t images, objects;
};

/* How a node refuses such an image, after MSG_NO_SUCH_IMAGE. */
#define BACKUP_IMAGE_LOST "its last copy went with a removed node"

/* A repository is read back in so many parts (model/backup/backup_rotation.h). */
#define BACKUP_PARTS 28
#define BACKUP_WHOLE ((INT64_C(1) << BACKUP_PARTS) - 1) /* a set of parts has a bit for each */

struct backup_part {
	struct field_time read;
};

struct backup_place {
	struct str repository;  /* restic's id of it */
	struct str endpoint;    /* of a bucket */
	struct str credentials; /* a hash of the AWS_ variables and the CA */
	bool versioned;         /* as in struct bucket */
};

/* Where the schedule wrote before, until its new destination has a backup that counts. */
struct former_backups {
	struct str dest, endpoint;
	struct str secret; /* the id of the one that opens it; empty: only an operator can */
	struct backup_run good;
};

/* The repository of the schedule. The data center can open no other, but for its former one. */
struct scheduled_backups {
	bool recorded; /* releases up to 0.6.0 have kept only `last_good` */
	struct backup_place place;
	struct backup_run good;    /* the last complete one that counts */
	struct backup_run partial; /* a later one, which counts for all but the `gaps` */
	struct backup_gaps gaps;
	struct backup_run pending; /* it is stored, and is being read back */
	struct backup_losses pending_lost;
	struct backup_gaps pending_gaps;
	LIST_OF(struct backup_part) parts; /* none until all has been read once */
	struct field_time checked;         /* the last reading, whatever it found */
	struct field_time verified;        /* every part has been read since then */
	struct str damage;
	struct former_backups former;
};

struct backup_status {
	struct field_time last_good; /* when the last complete one began, wherever it is */
	struct str error;            /* of the last one */
	struct backup_runs runs;
	bool unfinished;      /* one has begun since the last good one */
	struct str restoring; /* the backup whose state is restored, but not yet all its data */
	bool inherited;       /* a schedule is that of the data center which the state came from */
	struct backup_losses lost; /* of the last good one */
	struct scheduled_backups scheduled;
	struct str unknown;
};
extern const struct field backup_status_fields[];

/* The last good backup in the schedule's destination. Its name may be unknown. */
struct backup_run backup_scheduled_good(const struct backup_status *s);
/* The one that the data center would restore that group from; zeroed if there is none. */
struct backup_run backup_restorable(const struct backup_status *s, struct str account,
                                    struct str group);
/* The name of the one for images and objects, even if it is damaged: they are checked as they load.
 */
struct str backup_last_scheduled(const struct backup_status *s);
/* "s3://BUCKET at ENDPOINT", or a directory. Empty if there is no former destination. */
struct str backup_former_place(struct arena *a, const struct backup_status *s);

/* Blobs that were deleted from this time on must keep their files. INT64_MAX: none. */
int64_t backup_hold_ns(const struct backup_status *s, int64_t now_ns);

struct backup_step {
	struct str action; /* begin, renew, end, read, restored, scheduled */
	struct str name, error;
	struct backup_losses lost;    /* with `end` */
	struct backup_gaps gaps;      /* with `end`: the backup counts despite its `error` */
	struct backup_place place;    /* other actions than `scheduled` have only the repository */
	bool by_job;                  /* with `begin` */
	int64_t parts;                /* with `read`, whose `error` is the damage */
	struct former_backups former; /* with `scheduled`: the job's `dest` and `secret` so far */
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
