/* A removed volume is a set of files that a node keeps after their volume has ceased to use them:
 * it was removed or restored, has moved, or has failed over. The command that does this writes the
 * record. The node then sets the files aside (node/volume/removed.h) and reports their size. It
 * deletes them when the record is gone. An undelete is a restore in place that takes these files
 * instead of a snapshot (model/volume/volume_restore.h). Plain data. */
#ifndef MODEL_REMOVED_VOLUME_H
#define MODEL_REMOVED_VOLUME_H

#include "model/image/image.h"
#include "model/volume/volume_restore.h"

#define KEY_REMOVED      "removed"        /* /<account>/<node>/<id>: struct removed_volume */
#define KEY_KEEP_REMOVED "m/keep-removed" /* the setting, as it was typed */

#define KEEP_REMOVED_DEFAULT "24h"
#define REMOVED_ID_SHOWN     12 /* digits */
#define REMOVED_ID_MIN       6  /* that name one */

/* Of one account. Its records are deleted in one transaction, and every node holds them. */
#define REMOVED_MAX       4096
#define REMOVED_BYTES_MAX (16 << 20)

/* Values of removed_volume.reason. */
#define REASON_REMOVED  "removed"
#define REASON_REPLACED "replaced" /* by a restore or an undelete */
#define REASON_MOVED    "moved"
#define REASON_LOST     "node lost" /* the volume went on without this node */

struct removed_volume {
	struct str node, id, reason;
	struct volume volume; /* as it was */
	struct volume whole;  /* of a node volume: the one with scope=node that it belonged to */
	struct strs roles;    /* the role tags of `whole` if there is one, or else of `volume` */
	struct str successor; /* the node on which the volume went on */
	struct str move;      /* the id of the migration that left it behind */
	struct str copy;      /* with two copies: the id of the DRBD volume whose image it is */
	struct str container; /* the id of the rescheduled one whose writable layer it is. Then
	                         `volume` only gives it a name */
	bool found;           /* an earlier release or a recovery had set it aside elsewhere */
	bool unsaved;         /* its node was lost without warning, so no snapshot may be as new */
	bool unchecked;       /* of a move whose check has not yet found the new copy right */
	struct str label; /* that it shares with the others of its project's failover, or empty */
	struct str undeleted_as;     /* the volume whose restore was the last to ask for it */
	struct field_time installed; /* since when the volume had these files; 0: unknown */
	struct files_origin origin;
	struct field_time removed;
	struct field_time set_aside; /* when the node reported it; 0: not yet */
	int64_t bytes;               /* on the node's disk, from that report */
	struct str unknown;
};
extern const struct field removed_volume_fields[];

DEFINE_LIST(removed_volumes, struct removed_volume);

struct str removed_volume_key(struct arena *a, const struct removed_volume *it);
bool removed_key_is_of_node(struct str key, struct str node);

/* Parses the setting. "off" is 0, and an empty text is the default. EINVAL. */
int keep_removed_parse(struct str text, int64_t *ns, struct err *e);

/* What was found among the orphans was promised to stay until somebody deletes it. So does
 * the old copy of a move that is unchecked. */
bool removed_volume_is_pinned(const struct removed_volume *it);
/* When its time is over, given the setting. 0: never, or that is not known yet. */
int64_t removed_volume_expiry(const struct removed_volume *it, int64_t keep_ns);

void removed_volumes_sort_newest(struct removed_volumes *all);
/* Sorts them into the order in which they are given up for room. */
void removed_volumes_sort_expendable(struct removed_volumes *all);

/* Those that `ref` names, newest first: by their name, by that of their volume with scope=node, or
 * else by the beginning of an id. ENOENT; EINVAL if the id is ambiguous. */
int removed_volumes_named(struct arena *a, const struct removed_volumes *all, struct str ref,
                          struct removed_volumes *out, struct err *e);

/* Narrows the result of that to what an undelete of `ref` brings back. */
void removed_volumes_choose(struct removed_volumes *named, struct str ref);

/* The name of the volume that an undelete of `ref` makes of it, with `to` as the new name. */
struct str removed_volume_new_name(struct arena *a, const struct removed_volume *it, struct str ref,
                                   struct str to);

/* CMD_VOLUME_UNDELETE and CMD_VOLUME_PURGE. */
struct removed_request {
	struct strs ids;
	struct str ref; /* what the user has typed */
	struct str to;
	bool replace;
};
extern const struct field removed_request_fields[];

/* CMD_REMOVED_REPORT. */
struct removed_report {
	struct str id;
	int64_t bytes;
	bool missing; /* the node has no such files */
	/* With a name, it asks for a record of files that it has found. */
	struct str name, reason, move;
	struct field_time created, removed; /* of their volume */
};
extern const struct field removed_report_fields[];

#define REMOVED_AT_RISK "at risk" /* a state: its node is short of room, so it has no expiry */

/* As the API shows one. */
struct removed_listing {
	struct str id, account, name, node, reason;
	struct str state; /* kept, pending, at risk, unreachable, undeleting */
	bool node_closed; /* it is drained or shutting down, so no volume can move there */
	struct field_time removed, expires;
	int64_t size; /* -1: not known yet */
};
extern const struct field removed_listing_fields[];

DEFINE_LIST(removed_listings, struct removed_listing);

#endif
