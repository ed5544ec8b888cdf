/* Two directories of each account hold what the data center writes for it. Pure.
 *
 *     /LOGIN/stor/volume-snapshots/VOLUME/NAME        model/volume/volume_snapshot.h
 *     /LOGIN/reports/logs/SERVICE.SERVICE_ID/...      api/service/kept_logs.h */
#ifndef OBJECT_RESERVED_H
#define OBJECT_RESERVED_H

#include "object/path.h"

#define SNAPSHOTS_BUCKET "volume-snapshots"

/* Headers of a snapshot. The account can change them, as well as the archive. */
#define SNAPSHOT_QUOTA_HEADER    "m-volume-quota"
#define SNAPSHOT_AFTER_HEADER    "m-volume-after" /* ns: it sorts behind that, whatever its date */
#define SNAPSHOT_BEGAN_HEADER    "m-volume-began" /* ns: it has every write from before */
#define SNAPSHOT_SCHEDULE_HEADER "m-volume-schedule"
#define SNAPSHOT_ADDED_HEADER    "m-volume-added" /* bytes that it did not share when it was taken */
#define SNAPSHOT_CONTENT_HEADER  "m-volume-content" /* the blob of an earlier one that it equals */
#define SNAPSHOT_TAKING_HEADER   "m-volume-taking"  /* only on the upload */
#define SNAPSHOT_ROLES_HEADER    "m-volume-roles"   /* its volume's role tags, or "none" */
#define SNAPSHOT_TRACKER_HEADER  "m-volume-tracker" /* the node whose write tracking it rests on */
#define SNAPSHOT_AUDITED_HEADER  "m-volume-audited" /* it was an audit, which passed */
#define SNAPSHOT_SUSPECT_HEADER  "m-volume-suspect" /* a later audit on that node has failed */
#define SNAPSHOT_WITH_HEADER     "m-volume-with"    /* the volumes that fail over to this instant */
#define SNAPSHOT_FOREIGN_HEADER  "m-volume-foreign" /* a client but the account has uploaded it */

/* Is the path that directory, or below it? If so, `owner` is the name of the volume, or the id of
 * the service; it is empty for the directory itself. */
bool path_is_of_snapshots(const struct object_path *p, struct str *owner);
bool path_is_of_logs(const struct object_path *p, struct str *owner);

/* Is it VOLUME/NAME in the first of them, with names that the snapshot commands accept? */
bool path_names_a_snapshot(const struct object_path *p, struct str *volume);

/* EPERM for the names that schedules give, by which a snapshot would count as one of theirs. */
int snapshot_name_check_free(struct str name, struct err *e);

/* A client other than the account may add only a volume's directory, or a snapshot under a name
 * that the data center does not give: anything else would be in the way of a real one. EPERM. */
int snapshot_check_addition(const struct object_path *p, const struct object_change *change,
                            struct err *e);

/* If a client other than the account writes a snapshot, this drops the headers by which it
 * would count towards `keep`, stay the latest, or pass for an audit or for another snapshot. It
 * marks the snapshot as foreign, so that it is restored only if the account names it. */
void snapshot_headers_confine(struct arena *a, const struct object_path *p,
                              const struct object_change *change, struct pairs *headers);

/* Only the account itself replaces or deletes a snapshot: EPERM if another client is about to do
 * that to `existing`, the entry at the path, which may be NULL. */
int snapshot_check_untouched(const struct object_path *p, const struct object *existing,
                             const struct object_change *change, struct err *e);

#endif
