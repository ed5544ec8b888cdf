/* See drbd_volume.h. */
#include "sim/drbd_volume.h"

#include "sched/drbd_volume.h"

#include <stdio.h>
#include <stdlib.h>

#define HOSTS        3
#define WRITES_MAX   4096
#define MAIL_MAX     64
#define FAULTY_STEPS 30000
#define CALM_STEPS   30000

struct writes {
	uint64_t bits[WRITES_MAX / 64];
};

struct host {
	struct writes disk;    /* with its cache */
	struct writes durable; /* these two survive a crash */
	bool consistent;
	bool down, cut;
	bool crashed, outdated; /* since its last resync */
	/* the kernel, and the run directory */
	struct drbd_status device;
	bool attached, mounted;
	bool user_lives;
	int peer, session; /* a session ends at each side by itself */
	int pending;       /* a write that waits for the peer; 0: none */
	bool in_flight;    /* the local disk has not completed that write */
	enum drbd_volume_action device_job, fs_job;
	int job_peer;
	/* the node role */
	int life;
	bool settled, saying, claiming, made, flushed;
	struct drbd_volume view;
	int64_t seen, claimed;
};

struct letter {
	struct drbd_volume_step step;
	int from, life;
	bool answered;
	int64_t generation; /* of the answer; 0: refused */
};

static const struct str names[HOSTS] = { { "a", 1 }, { "b", 1 }, { "c", 1 } };

static struct {
	uint64_t seed, random;
	bool trace, failed, removed;
	struct drbd_volume record;
	struct host hosts[HOSTS];
	struct letter mail[MAIL_MAX];
	size_t letters;
	struct writes acknowledged;
	int written, sessions;
} w;

static int roll(int n)
{
	w.random = w.random * 6364136223846793005u + 1442695040888963407u;
	return (int)((w.random >> 33) % (uint64_t)n);
}

static int index_of(struct str name)
{
	return name.p[0] - 'a';
}

static void trace(const struct host *h, const char *what, int detail)
{
	if (w.trace)
		printf("%s %s %d; home %s, standby %s, generation %lld, in_sync %d\n",
		       names[h - w.hosts].p, what, detail, w.record.home.p, w.record.standby.p,
		       (long long)w.record.generation, w.record.in_sync);
}

static void require(bool holds, const char *otherwise)
{
	if (!holds && !w.failed)
		printf("# seed %llu: %s\n", (unsigned long long)w.seed, otherwise);
	w.failed |= !holds;
}

static void add(struct writes *to, int n)
{
	to->bits[n / 64] |= UINT64_C(1) << n % 64;
}

static bool has_all(const struct writes *disk)
{
	for (int i = 0; i <= w.written / 64; i++)
		if (w.acknowledged.bits[i] & ~disk->bits[i])
			return false;
	return true;
}

/* --- DRBD --- */

static bool is_linked(const struct host *h)
{
	const struct host *p = &w.hosts[h->peer];

	return h->device.link >= DRBD_RESYNC && p->device.link >= DRBD_RESYNC &&
	       p->session == h->session && !h->cut && !p->cut;
}

/* A sync flushes the local disk only. The peer flushes when it likes. */
static void complete(struct host *h)
{
	if (h->pending && h->user_lives) {
		h->durable = h->disk;
		add(&w.acknowledged, h->pending);
		trace(h, "acknowledges", h->pending);
	}
	h->pending = 0;
}

static void replicate(struct host *h)
{
	struct host *p = &w.hosts[h->peer];

	if (h->device.link < DRBD_RESYNC) {
		complete(h);
	} else if (is_linked(h)) {
		if (p->device.disk == DRBD_DISKLESS)
			h->device.peer_disk = DRBD_DISKLESS;
		else if (h->pending)
			add(&p->disk, h->pending);
		complete(h);
	}
}

static void write_one(struct host *h)
{
	if (!h->mounted || !h->device.primary || h->device.frozen || !h->device.disk)
		return;
	if (!h->pending && h->user_lives && w.written + 1 < WRITES_MAX) {
		h->pending = ++w.written;
		h->in_flight = !roll(2);
		add(&h->disk, h->pending);
	}
	if (!h->in_flight)
		replicate(h);
}

/* A peer that is known to be inconsistent is no cause to freeze. */
static void lose_link(struct host *h, enum drbd_link now)
{
	h->device.frozen |= h->device.primary && h->device.link == DRBD_CONNECTED;
	h->device.link = now;
	h->device.peer_disk = DRBD_STALE;
	trace(h, "loses its link, frozen", h->device.frozen);
}

/* A crash may come before the mark on the secondary's disk is durable. */
static void part(struct host *h)
{
	struct host *p = &w.hosts[h->peer], *secondary = h->device.primary ? p : h;

	if (is_linked(h) && h->device.link == DRBD_CONNECTED &&
	    h->device.primary != p->device.primary && secondary->device.disk) {
		secondary->device.disk = DRBD_STALE;
		secondary->consistent &= roll(2);
		secondary->outdated = true;
		h->device.link = p->device.link = DRBD_CONNECTING;
		p->device.peer_disk = DRBD_STALE;
	}
	lose_link(h, DRBD_STANDALONE);
}

static void handshake(struct host *h, struct host *p)
{
	struct writes resent = p->disk;

	if (h->device.primary == p->device.primary || !h->device.disk || !p->device.disk) {
		h->device.link = p->device.link = DRBD_STANDALONE;
		return;
	}
	if (!h->device.primary)
		return;
	if (h->pending)
		add(&resent, h->pending);
	h->session = p->session = ++w.sessions;
	h->device.frozen = false;
	h->device.link = p->device.link = DRBD_RESYNC;
	if (!p->consistent || memcmp(&resent, &h->disk, sizeof resent)) {
		p->durable = p->disk = (struct writes){ 0 };
		p->consistent = false;
		p->device.disk = DRBD_STALE;
	} else {
		h->device.link = p->device.link = DRBD_CONNECTED;
		h->device.peer_disk = p->device.disk = DRBD_UP_TO_DATE;
	}
	trace(h, "connects, link", (int)h->device.link);
}

static void run_kernel(struct host *h)
{
	struct host *p = &w.hosts[h->peer];

	h->in_flight = false;
	if (!roll(20))
		h->durable = h->disk;
	if (h->device.link >= DRBD_RESYNC && !is_linked(h)) {
		lose_link(h, DRBD_CONNECTING);
	} else if (h->device.link == DRBD_RESYNC && h->device.primary && p->device.disk &&
	           !roll(4)) {
		p->durable = p->disk = h->disk;
		p->consistent = true;
		h->crashed = p->crashed = h->outdated = p->outdated = false;
		h->device.link = p->device.link = DRBD_CONNECTED;
		h->device.peer_disk = p->device.disk = DRBD_UP_TO_DATE;
	} else if (h->device.link == DRBD_CONNECTING && p->device.link == DRBD_CONNECTING &&
	           &w.hosts[p->peer] == h && !h->cut && !p->cut) {
		handshake(h, p);
	}
}

/* --- jobs --- */

static void run_device_job(struct host *h)
{
	struct drbd_status *d = &h->device;

	switch (h->device_job) {
	case DO_ATTACH:
		*d = (struct drbd_status){ .exists = true,
			                   .disk = h->consistent ? DRBD_CONSISTENT : DRBD_STALE };
		h->attached = true;
		break;
	case DO_CONNECT:
		h->peer = h->job_peer;
		d->link = DRBD_CONNECTING;
		break;
	case DO_DISCONNECT:
		lose_link(h, DRBD_STANDALONE);
		break;
	case DO_PART:
		part(h);
		break;
	case DO_FLUSH:
		h->durable = h->disk;
		break;
	case DO_PRIMARY:
		d->primary = h->consistent = true;
		d->disk = DRBD_UP_TO_DATE;
		break;
	case DO_ABORT:
		require(!w.removed, "the I/O of a removed volume is aborted");
		h->user_lives = h->attached = false;
		/* fall through */
	case DO_RESUME:
		if (d->frozen)
			complete(h);
		d->frozen = false;
		break;
	case DO_DOWN:
		if (d->frozen || h->in_flight)
			return;
		*d = (struct drbd_status){ 0 };
		h->mounted = false;
		h->pending = 0;
		break;
	default:
		require(!h->device_job, "an action that nothing asked for");
	}
	if (h->device_job)
		h->flushed = h->device_job == DO_FLUSH;
	h->device_job = DO_NOTHING;
}

static void run_fs_job(struct host *h)
{
	bool works = h->device.primary && h->device.disk;

	if (h->device.frozen)
		return;
	if (h->fs_job == DO_FORMAT && works) {
		require(!w.written, "a volume with data is formatted");
		h->made = h->settled;
	}
	if (h->fs_job == DO_MOUNT && works) {
		h->mounted = true;
		h->user_lives = h->attached; /* no container starts after an abort */
	}
	h->fs_job = DO_NOTHING;
}

/* --- the node role --- */

static void say(struct host *h, enum drbd_volume_verb verb)
{
	if (w.letters == MAIL_MAX)
		return;
	w.mail[w.letters++] = (struct letter){ .step = drbd_volume_step_of(&h->view, verb),
		                               .from = (int)(h - w.hosts),
		                               .life = h->life };
	h->saying = true;
	h->claimed = 0;
}

static void look(struct host *h)
{
	struct str self = names[h - w.hosts];
	bool home = str_eq(h->view.home, self);
	int other = index_of(home ? h->view.standby : h->view.home);
	struct drbd_volume_facts f = {
		.record = !w.removed && (home || str_eq(h->view.standby, self)) ? &h->view : NULL,
		.removed = w.removed,
		.flushed = h->flushed,
		.is_home = home,
		.device = h->device,
		.attached = h->attached,
		.right_peer = h->peer == other,
		.claimed = h->claimed == h->view.generation,
		.mounted = h->mounted,
		.made = h->made,
		.fs_busy = h->fs_job != DO_NOTHING,
	};
	enum drbd_volume_action action;

	if (h->saying || h->device_job || h->view.generation < h->seen)
		return;
	action = drbd_volume_plan(&f);
	if (action)
		trace(h, "plans", (int)action);
	h->job_peer = other;
	h->claiming = action == DO_SAY_ALONE && drbd_volume_may_claim(&f);
	if (action == DO_ATTACH)
		h->claimed = 0;
	if (action >= DO_FORMAT)
		h->fs_job = action;
	else if (action >= DO_ATTACH)
		h->device_job = action;
	else if (action)
		say(h, drbd_volume_verb_of(action));
	else if (!f.record && !h->device.exists)
		h->consistent = false; /* its copy is deleted */
}

/* A command is done first and answered later. Now and then it arrives again after that. */
static void deliver(struct letter *l)
{
	struct host *h = &w.hosts[l->from];

	if (!l->answered) {
		if (drbd_volume_decide(&w.record, names[l->from], &l->step, NULL) == 0)
			l->generation = w.record.generation;
		trace(h, l->generation ? "has said" : "is refused", (int)l->step.verb);
		l->answered = true;
		return;
	}
	if (l->life == h->life) {
		h->saying = false;
		h->seen = l->generation ?: h->seen;
		h->claimed = h->claiming ? l->generation : 0;
	}
	*l = roll(8) ? w.mail[--w.letters]
	             : (struct letter){ .step = l->step, .from = l->from, .life = -1 };
}

static void work(void)
{
	struct host *h = &w.hosts[roll(HOSTS)];
	int what = roll(7);

	if (what == 0 && w.letters && !roll(2))
		deliver(&w.mail[roll((int)w.letters)]);
	if (h->down)
		return;
	if (what == 1 && (!roll(3) || !h->settled)) {
		h->view = w.record;
		h->settled = true;
	}
	if (what == 2 && h->settled)
		look(h);
	if (what == 3)
		run_device_job(h);
	if (what == 4)
		run_fs_job(h);
	if (what == 5)
		run_kernel(h);
	if (what == 6)
		write_one(h);
}

/* --- faults --- */

static bool disk_failed(const struct host *h)
{
	return h->device.exists && h->attached && h->device.disk == DRBD_DISKLESS;
}

static void restart_role(struct host *h)
{
	h->life++;
	h->settled = h->saying = h->made = h->flushed = false;
	h->seen = h->claimed = 0;
}

/* Not with a failed disk that nobody has reported: docs/data/shared-volumes.md names that gap. */
static void crash(struct host *h)
{
	if (!disk_failed(h))
		*h = (struct host){ .disk = h->durable,
			            .durable = h->durable,
			            .consistent = h->consistent,
			            .down = true,
			            .crashed = true,
			            .life = h->life + 1 };
}

static void replace_standby(void)
{
	int next = HOSTS - index_of(w.record.home) - index_of(w.record.standby);

	if (w.record.in_sync || w.hosts[next].device.exists || w.hosts[next].device_job)
		return;
	w.record.standby = names[next];
	w.record.generation++;
}

/* As when encryption is switched, or a standby shuts down: the volume may be in sync. */
static void change_address(struct host *h)
{
	if (!h->device_job && h->device.link == DRBD_CONNECTED && h->device.disk)
		h->device_job = DO_PART;
}

static void cut_power(void)
{
	for (int i = 0; i < HOSTS; i++)
		crash(&w.hosts[i]);
}

/* Nobody can tell whether an outdated disk lacks a write, so it never serves. */
static bool is_trusted(const struct host *h)
{
	return h->consistent && !(h->device.exists && h->device.disk == DRBD_STALE);
}

/* The standby's, unless it is the only one that could serve with all durable writes. */
static void fail_disk(struct host *h)
{
	const struct host *home = &w.hosts[index_of(w.record.home)];

	if (!str_eq(w.record.standby, names[h - w.hosts]) || disk_failed(home) || !is_trusted(home))
		return;
	if (h->attached && !h->device.primary && !h->device_job && has_all(&home->durable))
		h->device.disk = DRBD_DISKLESS;
}

static void fault(void)
{
	struct host *h = &w.hosts[roll(HOSTS)];
	struct drbd_volume_step promote = drbd_volume_step_of(&w.record, DRBD_VOLUME_PROMOTE);
	int what = roll(17);

	trace(h, "fault", what);
	if (what < 4)
		drbd_volume_decide(&w.record, STR("leader"), &promote, NULL);
	else if (what < 7)
		h->cut = true;
	else if (what < 11)
		h->cut = h->down = false, w.hosts[roll(HOSTS)].cut = false;
	else if (what == 11 && !roll(4))
		cut_power();
	else if (what == 11)
		crash(h);
	else if (what == 12)
		restart_role(h);
	else if (what == 13)
		replace_standby();
	else if (what == 14)
		change_address(h);
	else
		fail_disk(h);
}

/* --- a run --- */

static void check(void)
{
	const struct host *home = &w.hosts[index_of(w.record.home)];
	const struct host *standby = &w.hosts[index_of(w.record.standby)];
	bool can_give_back = w.record.in_sync && !home->device.primary;

	require(has_all(&home->durable) || (can_give_back && has_all(&standby->durable)),
	        "the home lacks an acknowledged write");
	require(!w.record.in_sync || standby->crashed || standby->outdated ||
	                disk_failed(standby) || has_all(&standby->disk),
	        "a standby that is in sync lacks an acknowledged write");
}

static bool is_whole(void)
{
	const struct host *home = &w.hosts[index_of(w.record.home)];

	return w.record.in_sync && home->mounted && home->user_lives && home->device.primary &&
	       is_linked(home) && has_all(&w.hosts[index_of(w.record.standby)].disk);
}

static bool is_gone(void)
{
	for (int i = 0; i < HOSTS; i++)
		if (w.hosts[i].device.exists)
			return false;
	return true;
}

static void remove_while_busy(void)
{
	struct host *home = &w.hosts[index_of(w.record.home)];

	home->in_flight = w.removed = true;
	home->user_lives = false;
	for (int i = 0; i < CALM_STEPS && !is_gone(); i++)
		work();
	require(is_gone(), "a removed volume keeps a device");
}

bool drbd_volume_run_seed(uint64_t seed)
{
	int calm;

	w.seed = w.random = seed;
	w.trace = getenv("TRACE") != NULL;
	w.record = (struct drbd_volume){ .home = names[0], .standby = names[1], .generation = 1 };
	calm = 20 << roll(5);
	for (int i = 0; i < FAULTY_STEPS && !w.failed; i++) {
		if (roll(calm))
			work();
		else
			fault();
		check();
	}
	for (int i = 0; i < HOSTS; i++)
		w.hosts[i].cut = w.hosts[i].down = false;
	for (int i = 0; i < CALM_STEPS && !w.failed && (i < CALM_STEPS / 10 || !is_whole()); i++) {
		work();
		check();
	}
	require(is_whole(), "the copies do not come together");
	remove_while_busy();
	return !w.failed;
}
