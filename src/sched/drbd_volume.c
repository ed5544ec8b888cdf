#include "sched/drbd_volume.h"

#include <errno.h>

/* --- the arbiter --- */

static bool is_allowed(const struct drbd_volume *m, struct str node, enum drbd_volume_verb verb)
{
	bool from_home = str_eq(node, m->home);

	switch (verb) {
	case DRBD_VOLUME_ALONE:
		return from_home || str_eq(node, m->standby);
	case DRBD_VOLUME_IN_SYNC:
		return from_home && m->standby.n && m->formatted;
	case DRBD_VOLUME_FORMATTED:
		return from_home;
	case DRBD_VOLUME_YIELD:
		return from_home && m->in_sync;
	case DRBD_VOLUME_PROMOTE:
		return m->in_sync;
	case DRBD_VOLUME_DECLINE:
		return from_home && drbd_volume_is_offered(m);
	default:
		return false;
	}
}

int drbd_volume_decide(struct drbd_volume *m, struct str node, const struct drbd_volume_step *q,
                       struct err *e)
{
	bool hands_over = q->verb == DRBD_VOLUME_PROMOTE || q->verb == DRBD_VOLUME_DECLINE;
	bool offers = hands_over && !drbd_volume_is_offered(m);
	struct str home = m->home;

	if (q->generation != m->generation || !is_allowed(m, node, q->verb))
		return err_set(e, ESTALE, "the copies of volume %.*s have changed meanwhile",
		               STR_ARG(m->volume));
	m->generation++;
	m->formatted |= q->verb == DRBD_VOLUME_FORMATTED;
	m->in_sync = q->verb == DRBD_VOLUME_IN_SYNC || hands_over;
	m->promoted = offers ? m->generation : 0;
	m->standby_restarted = false;
	if (hands_over || q->verb == DRBD_VOLUME_YIELD) {
		m->home = m->standby;
		m->standby = home;
	}
	return 0;
}

enum drbd_volume_chore drbd_volume_chore(const struct drbd_volume *m, const struct node *home,
                                         int64_t now_ns)
{
	if (str_is(home->state, "lost") || now_ns < m->tried.ns + DRBD_VOLUME_RETRY_NS)
		return CHORE_NONE;
	if (m->in_sync)
		return node_is_leaving(home) ? CHORE_LEAVE : CHORE_NONE;
	if (m->home_error.n) /* the standby's old copy may be all that is left */
		return CHORE_NONE;
	return !m->standby.n || (m->apart.ns && now_ns >= m->apart.ns + DRBD_VOLUME_APART_NS)
	               ? CHORE_NEW_STANDBY
	               : CHORE_NONE;
}

/* --- a node --- */

/* DRBD attaches a disk as consistent, and calls it up to date once it has met its peer. */
bool drbd_volume_has_restarted(const struct drbd_volume_facts *f)
{
	return f->device.disk == DRBD_CONSISTENT;
}

bool drbd_volume_disk_failed(const struct drbd_volume_facts *f)
{
	return f->device.exists && f->attached && f->device.disk == DRBD_DISKLESS;
}

bool drbd_volume_disk_is_usable(const struct drbd_volume_facts *f)
{
	return f->device.disk >= (f->record->formatted ? DRBD_CONSISTENT : DRBD_STALE);
}

bool drbd_volume_may_claim(const struct drbd_volume_facts *f)
{
	return f->is_home || drbd_volume_disk_failed(f);
}

static int64_t left_to_resync(const struct drbd_volume *m)
{
	return m->percent < 0 || m->percent > 100 ? m->size : m->size / 100 * (100 - m->percent);
}

bool drbd_volume_resync_is_ahead(const struct drbd_volume *other,
                                 const struct drbd_status *its_device, const struct drbd_volume *m)
{
	int64_t theirs = left_to_resync(other), ours = left_to_resync(m);

	if (its_device->link != DRBD_RESYNC || its_device->paused_by_peer)
		return false;
	return theirs != ours ? theirs < ours : str_cmp(other->id, m->id) < 0;
}

static enum drbd_volume_action pace_resync(const struct drbd_volume_facts *f)
{
	bool waits = f->device.link == DRBD_RESYNC && f->resyncs_ahead >= DRBD_VOLUME_RESYNCS_MAX;

	if (f->device.link < DRBD_RESYNC || waits == f->device.paused)
		return DO_NOTHING;
	return waits ? DO_PAUSE_SYNC : DO_RESUME_SYNC;
}

static enum drbd_volume_action part(const struct drbd_status *d)
{
	return d->link == DRBD_CONNECTED && d->disk == DRBD_UP_TO_DATE ? DO_PART : DO_DISCONNECT;
}

/* The link goes first, so that the device cannot freeze while it is unmounted. */
static enum drbd_volume_action take_down(const struct drbd_volume_facts *f)
{
	const struct drbd_status *d = &f->device;
	enum drbd_volume_action down = f->fs_busy ? DO_NOTHING : DO_DOWN;

	if (!d->exists)
		return DO_NOTHING;
	if (d->link != DRBD_STANDALONE)
		return d->primary || f->removed ? DO_DISCONNECT : part(d);
	if (f->removed)
		return d->frozen ? DO_RESUME : down;
	if (d->primary && (d->frozen || (f->attached && d->disk != DRBD_DISKLESS)))
		return DO_ABORT;
	return down;
}

static enum drbd_volume_action keep_linked(const struct drbd_volume_facts *f)
{
	if (f->device.link == DRBD_STANDALONE)
		return f->record->standby.n ? DO_CONNECT : DO_NOTHING;
	return f->right_peer ? pace_resync(f) : part(&f->device);
}

/* A failed disk freezes nothing, and may look good when it is attached again. The link goes first:
 * a home that has not heard of the failure could set in_sync again, and then write on. */
static enum drbd_volume_action plan_standby(const struct drbd_volume_facts *f)
{
	if (drbd_volume_disk_failed(f))
		return f->claimed || f->device.link != DRBD_STANDALONE ? take_down(f)
		                                                       : DO_SAY_ALONE;
	if (f->device.primary || f->closing)
		return take_down(f);
	if (f->record->in_sync && f->device.disk < DRBD_CONSISTENT)
		return DO_SAY_ALONE;
	return keep_linked(f);
}

static enum drbd_volume_action plan_files(const struct drbd_volume_facts *f)
{
	if (f->fs_busy)
		return DO_NOTHING;
	if (f->release || f->closing)
		return f->mounted ? DO_UNMOUNT : DO_SECONDARY;
	if (f->held)
		return DO_NOTHING;
	if (f->record->formatted)
		return f->mounted ? DO_NOTHING : DO_MOUNT;
	if (f->mounted)
		return DO_UNMOUNT;
	return f->made ? DO_SAY_FORMATTED : f->claimed ? DO_FORMAT : DO_SAY_ALONE;
}

static enum drbd_volume_action plan_primary(const struct drbd_volume_facts *f)
{
	const struct drbd_status *d = &f->device;
	bool synced = d->link == DRBD_CONNECTED && d->peer_disk == DRBD_UP_TO_DATE && f->right_peer;

	if (d->frozen)
		return f->claimed ? DO_RESUME : DO_SAY_ALONE;
	if (f->record->in_sync && !synced)
		return DO_SAY_ALONE;
	if (!f->record->in_sync && synced && f->record->formatted)
		return DO_SAY_IN_SYNC;
	return plan_files(f) ?: keep_linked(f);
}

/* Disconnecting first freezes a former home that still runs. Only a primary connects again, so it
 * is never the home's writes that DRBD drops. */
static enum drbd_volume_action plan_home(const struct drbd_volume_facts *f)
{
	if (!drbd_volume_disk_is_usable(f))
		return f->record->in_sync ? DO_SAY_YIELD : DO_NOTHING;
	if (f->device.primary)
		return plan_primary(f);
	if (f->closing)
		return take_down(f);
	if (f->held)
		return DO_NOTHING;
	if (drbd_volume_is_offered(f->record) && drbd_volume_has_restarted(f))
		return DO_SAY_DECLINE;
	if (f->device.link != DRBD_STANDALONE)
		return DO_DISCONNECT;
	if (!f->flushed)
		return DO_FLUSH;
	return f->claimed ? DO_PRIMARY : DO_SAY_ALONE;
}

enum drbd_volume_verb drbd_volume_verb_of(enum drbd_volume_action say)
{
	static const enum drbd_volume_verb verbs[DO_ATTACH] = {
		[DO_SAY_ALONE] = DRBD_VOLUME_ALONE,         [DO_SAY_IN_SYNC] = DRBD_VOLUME_IN_SYNC,
		[DO_SAY_FORMATTED] = DRBD_VOLUME_FORMATTED, [DO_SAY_YIELD] = DRBD_VOLUME_YIELD,
		[DO_SAY_DECLINE] = DRBD_VOLUME_DECLINE,
	};

	return verbs[say];
}

enum drbd_volume_action drbd_volume_plan(const struct drbd_volume_facts *f)
{
	if (!f->record || (f->device.exists && !f->attached))
		return take_down(f);
	if (!f->device.exists)
		return f->closing ? DO_NOTHING : DO_ATTACH;
	return f->is_home ? plan_home(f) : plan_standby(f);
}
