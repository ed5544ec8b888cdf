/* Who may write to a volume with two copies. Pure; test/sim/drbd_volume.c runs it against a model
 * of DRBD.
 *
 * DRBD freezes a primary that loses its peer. So a write is acknowledged in one of two ways:
 *  - both disks have it, or
 *  - the home has committed DRBD_VOLUME_ALONE, which clears in_sync, and then resumed the device.
 * DRBD_VOLUME_PROMOTE needs in_sync. The log orders the two, so exactly one of them succeeds, and
 * neither a clock nor a running triton is needed for that.
 *
 * A promotion leaves in_sync set: the old home has every write until the new one commits
 * DRBD_VOLUME_ALONE, which it must before it becomes primary. Until then it can give the volume
 * back.
 *
 * A flush that is in flight when DRBD 8.4 freezes is never completed. When a peer falls silent, the
 * writers have long been waiting for it, but not when it hangs up. So two healthy copies part by
 * agreement: DRBD marks the secondary's disk as outdated, and the primary writes on. A node that is
 * promoted with such a disk gives the volume back.
 *
 * A sync need not wait for the standby's flush, so a power cut may take acknowledged writes from
 * the standby. A promoted node therefore flushes before it takes over, and gives the volume back if
 * it has restarted since it last saw the old home. */
#ifndef SCHED_DRBD_VOLUME_H
#define SCHED_DRBD_VOLUME_H

#include "model/volume/drbd_volume.h"
#include "os/drbd.h"

/* at a time on a node, whose volumes and Raft log share a disk */
#define DRBD_VOLUME_RESYNCS_MAX 2

/* The arbiter: applies a step that `node` has sent. ESTALE: the record has changed since, or does
 * not allow it. */
int drbd_volume_decide(struct drbd_volume *m, struct str node, const struct drbd_volume_step *q,
                       struct err *e);

enum drbd_volume_chore { CHORE_NONE, CHORE_LEAVE, CHORE_NEW_STANDBY };
/* What the leader has to do for a DRBD volume whose home is not lost: leave a drained node, or
 * replace a standby that is gone or has not connected for DRBD_VOLUME_APART_NS. */
enum drbd_volume_chore drbd_volume_chore(const struct drbd_volume *m, const struct node *home,
                                         int64_t now_ns);

/* What a node knows. It must read the record before it looks at the device. */
struct drbd_volume_facts {
	const struct drbd_volume *record; /* NULL: none names this node */
	bool removed;                     /* the volume was removed, so it has no users */
	bool is_home;
	struct drbd_status device;
	bool attached; /* since the device exists, and not aborted: without a disk, that has failed
	                */
	bool right_peer;   /* the link, if any, is with the record's other node */
	bool claimed;      /* the record is as this process's DRBD_VOLUME_ALONE left it; see
	                      drbd_volume_may_claim() */
	bool held;         /* a move or restore holds the volume */
	bool release;      /* and its users have stopped */
	bool closing;      /* the node is shutting down */
	bool flushed;      /* the last action on the device was DO_FLUSH */
	int resyncs_ahead; /* on this node; see drbd_volume_resync_is_ahead() */
	bool mounted;
	bool made;    /* DO_FORMAT has succeeded */
	bool fs_busy; /* one of the last three actions is under way. It blocks while the device is
	                 frozen */
};

enum drbd_volume_action {
	DO_NOTHING,
	DO_SAY_ALONE,
	DO_SAY_IN_SYNC,
	DO_SAY_FORMATTED,
	DO_SAY_YIELD,
	DO_SAY_DECLINE,
	DO_ATTACH,
	DO_CONNECT,
	DO_DISCONNECT,
	DO_PART, /* disconnect by agreement */
	DO_PAUSE_SYNC,
	DO_RESUME_SYNC,
	DO_FLUSH,
	DO_PRIMARY,
	DO_SECONDARY,
	DO_RESUME,
	DO_ABORT, /* kill the volume's users, then fail its I/O */
	DO_DOWN,
	DO_FORMAT,
	DO_MOUNT,
	DO_UNMOUNT,
};

/* The next action. Ask again when it has ended, or at once if it sets fs_busy. */
enum drbd_volume_action drbd_volume_plan(const struct drbd_volume_facts *f);
enum drbd_volume_verb drbd_volume_verb_of(enum drbd_volume_action say);

/* Whether the resync of `other`, if it has one, goes before that of `m`. The shortest goes first.
 * The order comes from the records, so that no two nodes wait for each other. */
bool drbd_volume_resync_is_ahead(const struct drbd_volume *other,
                                 const struct drbd_status *its_device, const struct drbd_volume *m);

/* Whether a DRBD_VOLUME_ALONE that is sent now sets `claimed`. Any other step, and DO_ATTACH, clear
 * it.
 */
bool drbd_volume_may_claim(const struct drbd_volume_facts *f);

bool drbd_volume_has_restarted(const struct drbd_volume_facts *f); /* since it last saw its peer */
bool drbd_volume_disk_failed(const struct drbd_volume_facts *f);
bool drbd_volume_disk_is_usable(const struct drbd_volume_facts *f); /* by a home */

#endif
