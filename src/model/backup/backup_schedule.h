/* The data center's own backups. They are a job of the account `operator`, with a schedule
 * (admin/backup/backup_schedule.c), whose container runs `triton backup-agent`. There is no record
 * of their own: the job has the settings, and a secret the key. Plain data. */
#ifndef MODEL_BACKUP_SCHEDULE_H
#define MODEL_BACKUP_SCHEDULE_H

#include "model/service/service_progress.h"

#define BACKUP_JOB   "triton-backup" /* also the start of its secrets' names */
#define BACKUP_IMAGE "triton-backup:latest"

/* A label of the job: the names of the nodes that have its directory, with commas. */
#define LABEL_BACKUP_NODES "com.triton.backup.nodes"

/* Paths in the container. */
#define BACKUP_AGENT_ACCESS "/access"
#define BACKUP_AGENT_API    "/api"

/* What the agent prints when it checks a destination; anything else is an error message. The first
 * is followed by a struct backup_finding, as JSON. */
#define BACKUP_CHECK_FOUND  "found "
#define BACKUP_CHECK_ABSENT "absent"

struct backup_finding {
	struct str repository;
	struct strs
		clusters; /* the ids of the data centers that have backups there; the latest few */
	bool versioned;
};
extern const struct field backup_finding_fields[];

/* Given ACCOUNT/VOLUME/ID/SNAPSHOT[/BACKUP], the agent stores that volume of that backup, or of the
 * latest, as that snapshot. It then prints BACKUP_CHECK_FOUND and the backup's time in ns. */
#define BACKUP_AGENT_FETCH "fetch"
/* Given ACCOUNT/ID,... it loads those images, and prints BACKUP_CHECK_FOUND and their number. */
#define BACKUP_AGENT_IMAGES "images"
/* Given a backup's name, it restores the lost blobs from it, and prints the same. */
#define BACKUP_AGENT_BLOBS "blobs"

/* The answer to GET /triton/v1/backup/blobs?after=ID: the next few that have no copy. */
struct lost_blobs {
	struct strs ids;
};
extern const struct field lost_blobs_fields[];

/* The answer to POST /triton/v1/backup/schedule/images. */
struct images_restored {
	int64_t lost, restored;
};
extern const struct field images_restored_fields[];

/* The content of the secret, as JSON. */
struct backup_access {
	struct str key;   /* in hex */
	struct str ca;    /* PEM, of a private S3 server */
	struct pairs env; /* the AWS_ variables */
};
extern const struct field backup_access_fields[];

#define BACKUP_AMAZON "s3.amazonaws.com"
/* The server of s3://BUCKET/PREFIX, given the AWS_ variables. Empty for other destinations. */
struct str backup_endpoint(struct str dest, const struct pairs *env);

#define BACKUP_DAMAGE_REMEDY                                                                  \
	"start over in another destination with `triton install --backup DEST USER@HOST` or " \
	"`triton backup schedule DEST --key FILE`. If you have put the files right, run "     \
	"`triton backup schedule --now`"

/* The body of PUT /triton/v1/backup/schedule, and the answer to GET. */
#define BACKUP_PAUSED                                                                           \
	"the schedule is paused since this data center was restored; if the original is gone, " \
	"repeat `triton backup schedule DEST`, or else add --off"

struct backup_schedule {
	bool enabled;
	bool paused; /* since a restore; `error` then says BACKUP_PAUSED */
	struct str dest, every;
	int64_t keep;                /* 0: all */
	struct backup_access access; /* never in an answer */
	struct str nodes;            /* those that have the directory, with commas */
	struct service_progress job;
	struct field_time last_good;
	struct str error;    /* of the last backup */
	struct str endpoint; /* these three are those of struct scheduled_backups */
	struct field_time verified;
	bool versioned;
	struct str former; /* the place of the last good one, while `dest` has none */
	struct field_time former_good;
	bool exclusive; /* of a request: it refuses the repository of another data center */
	bool matches;   /* of POST .../check: the schedule has this repository and these credentials
	                 */
};
extern const struct field backup_schedule_fields[];

#endif
