/* A restore replaces the files of an existing volume with those of a snapshot. The api role of the
 * target drives it (api/volume/restore_driver.c):
 *
 *   begin    chooses the target: the volume's home, unless that is lost; then its standby
 *            the snapshot is unpacked and verified beside the volume; nothing else changes
 *   switch   holds the volume and its containers, and takes them from lost nodes
 *            the containers stop, and the new files take the place of the old
 *   release  ends the hold
 *   end      the containers have started, or it has failed
 *
 * An undelete takes the same steps with the files of a removed volume, which need no unpacking.
 *
 * After the switch there is no way back: the hold stays until some restore has put files in place.
 * The record of a volume's last restore lasts as long as the volume. Plain data. */
#ifndef MODEL_VOLUME_RESTORE_H
#define MODEL_VOLUME_RESTORE_H

#include "codec/field.h"

#define KEY_RESTORE  "restore" /* /<account>/<volume>: struct volume_restore */
#define HOLD_REPLACE "replace" /* a value of volume.hold */

/* The snapshot from which a set of files was restored. It stays with them through an undelete. */
struct files_origin {
	struct str snapshot; /* VOLUME@NAME, or empty */
	struct field_time installed;
};

struct volume_restore {
	struct str id, account, volume;
	struct str source, target; /* node ids; no source if the volume was never used */
	struct str source_name, target_name;
	struct str snapshot; /* VOLUME@NAME. A failover has none until its driver has chosen */
	struct field_time taken;
	bool failover;     /* begun by the scheduler */
	bool from_backup;  /* its driver first fetches the snapshot from the scheduled backup */
	struct str backup; /* its name, unless a release up to 0.6.0 took it */
	bool from_tree; /* its source is a project's files in the tree (store/project/bound_data.c)
	                 */
	struct str folder; /* of the volume's project (store/project/tree_paths.h) */
	/* In the restore of a project, it is `staged` and then waits for that to switch it, for as
	 * long as `holder` has the project's lock. */
	struct str project, holder;
	struct str set;   /* the same for all that leave a lost node together */
	struct strs with; /* only in a request for that: all of them, each from its newest copy */
	bool staged;
	bool untouched;   /* the one before had switched to `origin`, and got no further */
	struct str actor; /* the operator who has begun it for the account, if any */
	bool source_lost, switched, installed;
	struct field_time switch_time;
	bool interrupted; /* it has failed through no fault of its copy */
	struct str state; /* running, successful, failed */
	struct str error;
	struct pairs containers; /* those that it holds: id -> node */
	int64_t restarted;
	struct strs notes;
	struct str removed; /* of an undelete: the id of the removed volume; it has no snapshot */
	bool recorded;      /* the old files became a removed volume, unless that is switched off */
	struct str unkept;  /* why they are not kept after all; only in answers of the API */
	struct str kept;    /* otherwise their staging directory, if source is target */
	struct str staging; /* that of the volume's standby, if that is the target */
	struct str origin; /* the snapshot that was last put in place, by this restore or another */
	struct field_time origin_installed;
	int64_t first_order; /* see restore_first_order() */
	struct field_time had_from,
		had_until; /* of undeleted files: when the volume had them before */
	struct files_origin had_origin;
	int64_t disk; /* for a volume that has no quota yet */
	int64_t bytes_total, bytes_done;
	struct field_time created, finished;
	struct str unknown;
};
extern const struct field volume_restore_fields[];

DEFINE_LIST(volume_restores, struct volume_restore);

struct undeleted {
	struct volume_restores restores;
};
extern const struct field undeleted_fields[];

/* VOLUME@NAME, or what else it takes the files from. */
struct str restore_source_text(const struct volume_restore *r);
bool restore_is_running(const struct volume_restore *r);
/* Makes its snapshot the origin if it has switched but not installed, as when its node was lost in
 * between. A failover then takes that snapshot. A single volume that was leaving a lost node is
 * left alone. */
void restore_settle_origin(struct volume_restore *r);
bool restore_switch_settles(const struct volume_restore *r); /* whether that applies to it */

/* Snapshots with a lower order are of files that a restore has discarded. Once the time has been
 * set back, orders are ahead of it. */
int64_t restore_first_order(const struct volume_restore *last);
/* Whether it is an undelete of this removed volume, and may still need its files. */
bool restore_claims(const struct volume_restore *r, struct str removed);
/* Whether the files that the volume had at the record `before` are discarded at the record `now`.
 * A volume without a restore has a zeroed one. */
bool restore_has_discarded(const struct volume_restore *before, const struct volume_restore *now);

struct restore_step {
	struct str volume, id;
	struct str action; /* progress, stage, switch, release, end */
	struct str error, snapshot;
	struct field_time taken;
	int64_t bytes_total, bytes_done;
};
extern const struct field restore_step_fields[];

#endif
