/* Default snapshots: the data center takes them of all lasting data (store/volume/lasting.h) that
 * has no schedule of its own. They are the objects /EXPENDABLE_LOGIN/stor/LOGIN/VOLUME/NAME, which
 * no account owns. They form one chain with the volume's other snapshots (store/cmd/pack.c). This
 * file has their rules. Pure. */
#ifndef MODEL_VOLUME_DEFAULT_H
#define MODEL_VOLUME_DEFAULT_H

#include "base/clock.h"
#include "model/image/image.h"
#include "model/object/object.h"
#include "model/volume/volume_snapshot.h"

/* The setting, as it was typed. A data center that was upgraded has none. */
#define KEY_DEFAULT_SNAPSHOT "m/default-snapshot"

#define DEFAULT_SNAPSHOT_INITIAL "5m"
#define DEFAULT_SNAPSHOT_REMEDY  "`triton datacenter set default-snapshot 5m`"
#define DEFAULT_SNAPSHOT_AGE_NS  (7 * NS_PER_DAY)
#define DEFAULT_SNAPSHOT_LATE_NS (5 * NS_PER_MINUTE) /* after its turn was due */
#define DEFAULT_SNAPSHOT_ROOT    "/" EXPENDABLE_LOGIN "/stor"

/* Marks what an attempt had stored when it gave up for the length of its pause. It is not of
 * one instant, so it is no snapshot, but the next attempt builds on it. */
#define DEFAULT_DRAFT_HEADER "m-draft"

/* An export is the snapshot that `triton volume get VOLUME` sends. It is stored as a draft, so that
 * it is free and hidden, but nothing builds on it, and it goes when it has been sent. */
#define EXPORT_PREFIX "export-"
bool snapshot_path_is_export(struct str path);

/* Parses the setting. "off" is 0. EINVAL. */
int default_snapshot_parse(struct str text, int64_t *interval_ns, struct err *e);

/* It has neither a schedule nor snapshot=off. */
bool volume_follows_default(const struct volume *v);
bool volume_has_opted_out(const struct volume *v);

struct str default_snapshot_path(struct arena *a, struct str account, struct str volume,
                                 struct str name);

/* When the next turn is due. The first waits only for a program to set its files up: 10 s of 5m. */
int64_t default_turn_due(const struct default_turn *last, const struct volume *v,
                         int64_t interval_ns, int64_t now_ns);
/* Turns have failed for an hour, so the next may pause the containers as long as any snapshot. */
bool default_turn_is_overdue(const struct default_turn *last, const struct volume *v,
                             int64_t now_ns);
/* The least rest after a failure, which doubles up to the interval. */
int64_t default_turn_backoff(const struct default_turn *before, int64_t interval_ns);
/* The rest after a turn that took `took_ms`, if snapshots pause the containers for `paused_ms`. It
 * is at most ten minutes, or an hour after a failure. */
int64_t default_turn_rest(int64_t took_ms, int64_t paused_ms, bool failed);

/* The bytes that all of them may take on a single server, given what they take and what is free. */
int64_t default_snapshots_allowance(int64_t used, int64_t free);

/* Of a volume's default snapshots, oldest first, returns those that are not kept. `parts` has the
 * manifest and the packs of each. The newest is always kept. */
struct volume_snapshots default_snapshots_expired(struct arena *a,
                                                  const struct volume_snapshots *all,
                                                  const struct blob_parts *parts, int64_t now_ns);

#endif
