/* A migration moves volumes and containers, with their files, to another node. The api role of the
 * source drives it (api/volume/migration_driver.c), and each step is a command. The source's
 * files are the valid ones until the one command that sets `switched`, the target's from then on.
 * Plain data. */
#ifndef MODEL_MIGRATION_H
#define MODEL_MIGRATION_H

#include "codec/field.h"

#define KEY_MIGRATION "move" /* move/<account>/<id>: struct migration */
#define KEY_ORPHAN                                                                               \
	"orphan" /* orphan/<node>/<account>/<name>: a volume that was removed while its node was \
	            lost */

#define MIGRATION_MEMBERS_MAX 256  /* containers, and as many volumes */
#define MIGRATIONS_MAX        1024 /* records of an account */

/* Values of volume.hold. */
#define HOLD_MOVE    "move"
#define HOLD_RESTORE "restore"

/* Values of migration.waiting. */
#define WAITING_REPLACEMENT "the node's tasks to be replaced"
#define WAITING_REQUESTS    "tasks to finish their requests"

struct migration_phase {
	struct str phase, state;
	struct field_time started, finished;
};

struct migration {
	struct str source, target; /* node ids */
	struct str id, account;
	struct str volume, container;              /* what was asked for: a name or an id */
	struct str name, source_name, target_name; /* for people */
	struct pairs volumes;                      /* all that move: name -> creation time in ns */
	struct pairs containers; /* all that are tied: id -> node. Those on the source move */
	struct strs bystanders;  /* the other users of its volumes; not stored */
	struct pairs restarts;   /* those of them that cannot pause: id -> node */
	int64_t paused_users;    /* the rest that run */
	bool handover;           /* it may have bystanders, and their sessions move along */
	struct str waiting;      /* for what, before the containers stop */
	struct strs affinities;  /* further rules for choosing the target */
	bool fixed_target, automatic;
	bool if_idle;           /* placement asked: it gives way to whatever runs or is about to */
	bool vacates;           /* the leader has begun it for a node that is leaving
	                           (store/container/vacate.h) */
	bool leaves_volumes;    /* its container can reach them from the target */
	bool with_project;      /* it takes along what else its projects have on the source */
	struct strs companions; /* those volumes, as far as they can move */
	struct str phase;       /* begin, sync, switch, abort */
	struct str state;       /* running, paused, successful, failed, aborted */
	struct str error;
	int64_t attempt; /* fences the steps of earlier attempts */
	bool held;       /* its containers must not run */
	bool switched;
	int64_t bytes_total, bytes_done, bytes_sent;
	int64_t bytes_sent_stopped, downtime_ms;
	struct field_time created, stopped, finished;
	LIST_OF(struct migration_phase) history;
	struct str unknown;
};
extern const struct field migration_fields[];

DEFINE_LIST(migrations, struct migration);

/* It has neither switched nor been given up. */
bool migration_is_pending(const struct migration *m);
/* It is too early to repeat it. One that has restarted its containers is repeated seldom, unless
 * that is urgent. */
bool migration_has_just_failed(const struct migration *m, bool is_urgent, int64_t now_ns);
int64_t migration_percent(const struct migration *m);                     /* of the current pass */
struct pairs migration_stops(struct arena *a, const struct migration *m); /* id -> node */

struct served_mounts { /* of a migration's volumes, by served_mount_name() */
	struct strs pausable, older;
};
extern const struct field served_mounts_fields[];
struct str served_mount_name(struct arena *a, struct str container, struct str volume);

struct migration_begin {
	struct str volume, container;
	struct str node; /* empty: any other */
	struct strs affinities;
	/* if_idle with a container: it is about to start, and the target needs room for that */
	bool automatic, if_idle, vacates, leaves_volumes;
	bool alone; /* the other volumes of its project stay */
};
extern const struct field migration_begin_fields[];

/* CMD_MIGRATION_ACTION, from the user: sync, switch, pause, abort, finalize.
 * CMD_MIGRATION_STEP, from the driver: attempt, progress, next, hold, commit, check, fail. */
struct migration_step {
	struct str id, action, error;
	int64_t attempt;
	int64_t bytes_total, bytes_done, bytes_sent; /* sent: since the last step */
	struct served_mounts
		served;   /* with hold, which is repeated for as long as `waiting` is set */
	bool needs_check; /* with commit: files were patched */
	bool checked;     /* with the last step: all of those are right */
};
extern const struct field migration_step_fields[];

struct evacuation { /* what draining a node with its data has begun */
	struct migrations moves;
	struct strs refused;
	struct strs kept; /* "ACCOUNT/VOLUME": these stay for a global service */
};
extern const struct field evacuation_fields[];

struct volume_home {
	struct str name, node, state;
	struct field_time next_snapshot;
	struct str snapshot_error, account;
	struct str last_restore; /* for people */
	/* With copies=2 or failover=snapshot: a node's name, and the state of its copy. */
	struct str standby, copies, copies_error;
	struct str standby_snapshot;
	struct str problem; /* while its home is down: cause and remedy */
	bool no_content;    /* since the data center was restored */
	bool stays;         /* it is a global service's own on that node, and no drain moves it */
	/* What the loss of its node would cost, for people; and the copy that would be left. */
	struct str at_risk, newest_copy;
	struct field_time newest_copy_time;
	struct str whole_files; /* why its last snapshot has read more than the changes */
};
extern const struct field volume_home_fields[];

DEFINE_LIST(volume_homes, struct volume_home);

enum transfer_kind {
	TRANSFER_MIGRATION = 0,
	TRANSFER_RESTORE = 3, /* a snapshot's stream into a new volume */
	TRANSFER_REPLACE =
		4,         /* or in the place of a volume's files (model/volume/volume_restore.h) */
	TRANSFER_PACK = 5, /* a volume into a manifest and packs (api/volume/packing.h) */
	TRANSFER_PACK_CONTAINER = 6, /* likewise a container's files; `volume` is its id */
	TRANSFER_STANDBY = 7,        /* a snapshot into the directory of a standby
	                            (model/volume/volume_standby.h) */
	TRANSFER_DISK = 8,           /* an archive into the instance whose id is `volume` */
};

struct transfer_call {
	uint32_t kind;
	struct str account;
	struct str id;   /* of the migration, or random: names the staging directory */
	int64_t version; /* the migration's attempt, or when the volume or its restore was created
	                  */
	struct str volume;
	bool reuse; /* the staging directory may hold an earlier snapshot, which is then patched */
};
extern const struct field transfer_call_fields[];

/* On the socket of OP_VOLUME_FREEZE. FREEZE_READY asks whether no start is under way. */
enum { FREEZE_READY = 'r', FREEZE_APPLY = 'a', FREEZE_CHECK = 'c' };
#define FREEZE_MAX_MS 30000
/* As FREEZE_READY, and the node thaws them FREEZE_BRIEF_MS after the first FREEZE_APPLY. */
enum { FREEZE_READY_BRIEF = 'b' };
#define FREEZE_BRIEF_MS 4800

#endif
