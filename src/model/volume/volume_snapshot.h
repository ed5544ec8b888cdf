/* A snapshot of a volume, VOLUME@NAME, is nothing but an archive (volume/copy/copy.h) in the object
 * store: /LOGIN/stor/volume-snapshots/VOLUME/NAME. The state only says which are yet to be taken.
 */
#ifndef MODEL_VOLUME_SNAPSHOT_H
#define MODEL_VOLUME_SNAPSHOT_H

#include "base/arena.h"
#include "codec/field.h"

#define SNAPSHOT_SPACE_NOTE "Space that no other snapshot needs is usually free after 11 minutes."

#define KEY_SNAPSHOT_PLAN "snapplan" /* /<account>/<volume>: struct snapshot_plan */

#define SNAPSHOT_KEEP_DEFAULT 24
#define SNAPSHOT_KEEP_MAX     1000

/* The failover switch of its project is on (store/project/failover.h). Only that sets this option.
 */
#define OPTION_PROJECT_FAILOVER  "project-failover"
#define PROJECT_FAILOVER_SECONDS 10 /* between the snapshots of such a volume */

struct snapshot_schedule {
	int64_t interval_ns, keep; /* 0: none */
	int64_t period_ns; /* unless 0, `keep` counts the first snapshots of periods of this length
	                    */
	int64_t hourly, daily; /* how many hours and days it reaches back; 0: not said */
	bool failover;
	bool off; /* it has opted out of the default snapshots too */
};

/* Of a volume's options: snapshot=INTERVAL, keep=N, keep-hourly=N, keep-daily=N and
 * failover=snapshot. The three keeps may also follow the interval, after commas. All but keep may
 * be "off". EINVAL. */
int snapshot_schedule_parse(const struct pairs *options, struct snapshot_schedule *out,
                            struct err *e);

/* The schedule that is carried out. Under its project's switch, a volume fails over and has
 * frequent snapshots, of which it keeps those that its own schedule or the default one would have
 * taken. */
int snapshot_schedule_effective(const struct pairs *options, struct snapshot_schedule *out,
                                struct err *e);
bool volume_follows_project(const struct pairs *options);

bool snapshot_schedule_eq(const struct snapshot_schedule *a, const struct snapshot_schedule *b);
bool snapshot_schedule_keeps_eq(const struct snapshot_schedule *a,
                                const struct snapshot_schedule *b);
bool snapshot_is_option(struct str key); /* one of those */

/* `options` with the parts of the schedule that `changes` names, and without what is off. Only
 * snapshot=off stays, until snapshot=default or a schedule replaces it. */
struct pairs snapshot_options_edit(struct arena *a, const struct pairs *options,
                                   const struct pairs *changes);
/* `options` with the whole schedule of `other`, which may have none. */
struct pairs snapshot_options_replace(struct arena *a, const struct pairs *options,
                                      const struct pairs *other);
/* "snapshot=1h keep=24 failover=off", "snapshot=off" or "snapshot=default", of valid options. */
struct str snapshot_schedule_text(struct arena *a, const struct pairs *options);

/* What a volume with failover=snapshot may lose, as a sentence. */
struct str snapshot_failover_risk(struct arena *a, const struct pairs *options);

/* The last turn of the default schedule (model/volume/volume_default.h). */
struct default_turn {
	struct field_time ended;
	int64_t rest_ns; /* the next turn waits so long, if that is longer than the interval */
	struct str error;
	/* From the last turn that succeeded: the volume was equal to this snapshot at that time. */
	struct str snapshot;
	struct field_time current;
	bool retry; /* the cause of `error` may have passed, so the next turn comes soon */
	struct field_time outdated; /* a migration ended then, so a turn is due at once */
};

struct snapshot_plan {
	struct str account, volume;
	/* The latest that the owner asked for. */
	struct str name, error;
	bool pending;
	struct strs with; /* the volumes that were asked for at once, if there are several */
	struct str taker; /* the node that takes all those, wherever they are; or empty */
	/* The next scheduled one (0: none), and why the last failed. */
	struct field_time due;
	struct str schedule_error;
	/* Progress. */
	bool storing;
	int64_t bytes_total, bytes_done, frozen_ms;
	struct default_turn turn;
	/* Of the last two snapshots of any kind that got as far as their pause. */
	int64_t last_pause_ms, former_pause_ms;
	uint32_t tracking; /* of the last snapshot (model/volume/write_tracking.h) */
	struct str unknown;
};
extern const struct field snapshot_plan_fields[];

struct volume_snapshot {
	struct str volume, name, path;
	struct field_time created;
	int64_t size, added;     /* of the archive; what it did not share when it was taken */
	struct str schedule;     /* the id of the volume whose schedule took it */
	int64_t order;           /* `created`, or later if the time had been set back */
	struct field_time began; /* it may lack the writes since then, as storing it takes time */
	bool by_default, scheduled, draft;
	struct str blob;
	struct str content; /* the same for snapshots between which nothing has changed */
	struct str tracker; /* these four: see their headers in object/reserved.h */
	struct str with;
	bool audited, suspect;
	bool foreign; /* an upload that is not the account's own, and so no copy of the volume */
};
extern const struct field volume_snapshot_fields[];

DEFINE_LIST(volume_snapshots, struct volume_snapshot);

/* Of a schedule's snapshots, oldest first, returns those that it does not keep. It keeps the
 * latest, and the first of the newest hour or day and of so many before. Only hours and days that
 * have a snapshot count, so a long outage costs none. */
struct volume_snapshots snapshots_expired(struct arena *a, const struct snapshot_schedule *s,
                                          const struct volume_snapshots *all);

/* Of a volume's snapshots, oldest first, returns those that a failed audit on `node` puts in doubt
 * and that do not say so yet: all that it has tracked, from the last audit that passed on. */
struct volume_snapshots snapshots_in_doubt(struct arena *a, const struct volume_snapshots *all,
                                           struct str node);
int snapshot_check_trusted(const struct volume_snapshot *s, struct err *e); /* EINVAL */

#endif
