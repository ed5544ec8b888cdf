#include "node/volume/drbd_volumes.h"

#include "base/backoff.h"
#include "base/clock.h"
#include "base/find.h"
#include "base/log.h"
#include "base/map_values.h"
#include "codec/rec.h"
#include "node/network/remotes.h"
#include "node/report.h"
#include "node/volume/removed.h"
#include "node/volume/shares.h"
#include "node/volume/transfer.h"
#include "os/path.h"
#include "os/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/sysmacros.h>

#define LOOK_MS      500
#define SOON_MS      20
#define RETRY_MS     1000 /* doubles while an action keeps failing */
#define RETRY_MAX_MS 32000
#define REPORT_MS    2000
#define CLOSE_MS     15000
#define FROZEN_MS    10000 /* that a shutdown waits for the quorum to thaw a device */

/* One child at a time. It inherits a lock, which also keeps the next node role waiting for it. */
struct lane {
	struct loop_watch child; /* fd -1: none */
	struct slot *slot;
	const char *lock;
	enum drbd_volume_action action, failed;
	int failures;
	int64_t retry_ms; /* before that, `failed` is not repeated */
	struct err error;
};

struct slot {
	int number, run;
	char id[33]; /* of the DRBD volume that has the device, or is to get it */
	struct arena arena;
	struct str account, volume; /* as last known */
	struct lane device, fs;
	bool saying, reporting; /* a command is on its way */
	bool claiming;
	/* generations: the newest in an answer; that of our DRBD_VOLUME_ALONE */
	int64_t seen, claimed;
	int64_t say_ms, report_ms;
	int64_t give_up_ms; /* frozen during a shutdown: from then on it is taken down */
	bool looked_at, release, released, made, flushed, ready;
};

/* A slot's part of one look at the state and the kernel. */
struct sight {
	const struct drbd_volume *wanted; /* by the state, in this slot */
	struct volume volume;
	struct account owner;
	struct drbd_peers peers;
	struct drbd_status device;
	struct drbd_volume_facts facts;
};

static struct {
	struct node_role *n;
	struct loop_timer timer;
	struct slot *slots[DRBD_VOLUME_SLOTS];
	size_t count;
	struct drbd_peers guarded[DRBD_VOLUME_SLOTS];
	int64_t close_by_ms;
} mirrors;

struct str drbd_volumes_capability(void)
{
	static struct err lack;
	static int probed;

	if (!probed)
		probed = drbd_probe(DRBD_PORT_FIRST, DRBD_PORT_LAST, &lack) ?: 1;
	return probed > 0 ? STR(DRBD_READY) : str_of(lack.msg);
}

static int minor_of(const struct slot *s)
{
	return DRBD_PORT_FIRST + s->number;
}

static void look_within(int64_t ms)
{
	if (!mirrors.timer.slot || clock_mono_ms() + ms < mirrors.timer.at_ms)
		loop_after(&mirrors.n->loop, &mirrors.timer, ms);
}

/* --- slots --- */

static struct slot *slot_open(int number, struct err *e)
{
	auto_arena a = ARENA_INIT;
	int run = path_mkdirs(mirrors.n->rt.run, arena_printf(&a, "mirrors/%d", number).p, 0700, e);
	struct slot *s;
	struct str id;

	if (run < 0)
		return NULL;
	s = or_die(malloc(sizeof *s));
	*s = (struct slot){
		.number = number,
		.run = run,
		.device = { .child.fd = -1, .slot = s, .lock = "device.lock" },
		.fs = { .child.fd = -1, .slot = s, .lock = "fs.lock" },
	};
	if (path_read(&a, run, "id", sizeof s->id - 1, &id, NULL) == 0)
		memcpy(s->id, id.p, id.n);
	mirrors.count++;
	return mirrors.slots[number] = s;
}

static void slot_free(struct slot *s)
{
	auto_arena a = ARENA_INIT;

	path_remove_tree(mirrors.n->rt.run, arena_printf(&a, "mirrors/%d", s->number).p, NULL);
	mirrors.slots[s->number] = NULL;
	mirrors.count--;
	close(s->run);
	arena_release(&s->arena);
	free(s);
}

static struct slot *slot_of(struct str account, struct str volume)
{
	for (int i = 0; mirrors.count && i < DRBD_VOLUME_SLOTS; i++) {
		struct slot *s = mirrors.slots[i];

		if (s && str_eq(s->account, account) && str_eq(s->volume, volume))
			return s;
	}
	return NULL;
}

/* --- actions --- */

static int lane_lock(const struct lane *l)
{
	auto_fd fd = openat(l->slot->run, l->lock, O_RDWR | O_CREAT, 0600);

	return fd < 0 || flock(fd, LOCK_EX | LOCK_NB) ? -1 : fd_take(&fd);
}

static bool lane_is_busy(const struct lane *l)
{
	auto_fd lock = l->child.fd < 0 ? lane_lock(l) : -1;

	return lock < 0;
}

static void lane_failed(struct lane *l, enum drbd_volume_action action, const struct err *e)
{
	if (l->failed != action)
		l->failures = 0;
	l->failed = action;
	l->error = *e;
	if (!l->failures)
		log_failed("a volume with two copies could not be set up", &l->error,
		           L("account", l->slot->account), L("volume", l->slot->volume));
	l->retry_ms = clock_mono_ms() + backoff(RETRY_MS, l->failures++, RETRY_MAX_MS);
}

static void job_ended(struct loop_watch *w, uint32_t events)
{
	struct lane *l = (struct lane *)w;
	struct err e;

	(void)events;
	if (recv(w->fd, &e, sizeof e, 0) != sizeof e)
		err_set(&e, EIO, "a process that sets up the volume was killed");
	loop_remove(&mirrors.n->loop, w);
	fd_close(&w->fd);
	if (e.code == ENOSPC && l->action == DO_ATTACH) /* an image is allocated at once */
		removed_make_room(mirrors.n, 1);
	if (e.code)
		lane_failed(l, l->action, &e);
	else if (l->action == l->failed)
		l->failures = 0;
	l->slot->made |= l->action == DO_FORMAT && !e.code;
	l->slot->flushed = l->action == DO_FLUSH && !e.code;
	look_within(0);
}

static _Noreturn void job_child(const struct drbd_volume_job *j, int lock, int say)
{
	struct runtime *rt = &mirrors.n->rt;
	struct err e = { 0 };

	proc_reset_signals();
	cgroups_close_others(&rt->cgroups, (int[]){ rt->data, j->run, lock, say }, 4);
	if (drbd_volume_job_run(rt, j, &e) == 0)
		e.code = 0;
	close(lock);
	send(say, &e, sizeof e, MSG_NOSIGNAL);
	_exit(0);
}

static void job_start(struct lane *l, const struct drbd_volume_job *j)
{
	auto_fd lock = lane_lock(l), theirs = -1;
	int pair[2];

	if (lock < 0 || socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
		return;
	theirs = pair[1];
	l->action = j->action;
	l->child = (struct loop_watch){ .fd = pair[0], .ready = job_ended };
	if (loop_add(&mirrors.n->loop, &l->child, EPOLLIN, NULL))
		fd_close(&l->child.fd);
	else if (proc_clone(0, -1, NULL, NULL) == 0)
		job_child(j, lock, theirs);
}

/* A process with a pending SIGKILL never learns that its frozen write has succeeded. */
static int kill_users(const struct slot *s, struct err *e)
{
	struct node_role *n = mirrors.n;
	struct pair volume = { s->volume, STR_NONE };
	struct migration m = { .account = s->account, .volumes = { &volume, 1 } };
	auto_arena a = ARENA_INIT;
	const struct local *l;

	writers_kill(&m);
	shares_stop(n, &m);
	for (size_t at = 0; (l = map_next_value(&n->locals, &at));)
		for (size_t i = 0; l->phase != IDLE && i < l->rec.mounts.n; i++)
			if (str_eq(l->account, s->account) &&
			    str_eq(l->rec.mounts.v[i].name, s->volume) &&
			    cgroup_kill(&n->rt.cgroups, arena_cstr(&a, l->id), e))
				return -1;
	return 0;
}

static void said(void *ctx, const struct err *e, struct str payload)
{
	auto_arena a = ARENA_INIT;
	struct drbd_volume m = { 0 };
	struct slot *s = ctx;

	s->saying = false;
	if (!e && rec_decode(&a, payload, drbd_volume_public_fields, &m, NULL) == 0) {
		s->seen = m.generation;
		s->claimed = s->claiming ? m.generation : 0;
		log_info("the copies of a volume have changed", L("account", m.account),
		         L("volume", m.volume), L("in_sync", (int)m.in_sync), L("home", m.home));
	}
	s->say_ms = e ? clock_mono_ms() + LOOK_MS : 0;
	look_within(0);
}

static void say(struct slot *s, const struct drbd_volume_facts *f, enum drbd_volume_verb verb)
{
	const struct drbd_volume *m = f->record;
	struct drbd_volume_step q = drbd_volume_step_of(m, verb);

	if (clock_mono_ms() < s->say_ms)
		return;
	s->saying = true;
	s->claiming = verb == DRBD_VOLUME_ALONE && drbd_volume_may_claim(f);
	s->claimed = 0;
	node_command(mirrors.n, m->account, CMD_DRBD_VOLUME_STEP, drbd_volume_step_fields, &q, said,
	             s);
}

static void act(struct slot *s, const struct sight *v, enum drbd_volume_action action)
{
	struct drbd_volume_job j = { action,
		                     minor_of(s),
		                     s->run,
		                     v->facts.record,
		                     v->volume.created.ns,
		                     v->peers,
		                     mirrors.n->sender_uid,
		                     v->owner.operator_ };
	struct lane *l = action >= DO_FORMAT ? &s->fs : &s->device;
	struct err e;

	if (action == DO_ATTACH)
		s->claimed = 0;
	if (action < DO_ATTACH)
		say(s, &v->facts, drbd_volume_verb_of(action));
	else if (l->failures && l->failed == action && clock_mono_ms() < l->retry_ms)
		return;
	else if (action == DO_ABORT && v->facts.device.frozen && kill_users(s, &e))
		lane_failed(l, action, &e);
	else
		job_start(l, &j);
}

/* --- reports --- */

static struct str trouble_of(const struct slot *s, const struct drbd_volume_facts *f)
{
	if (drbd_volume_disk_failed(f))
		return STR("its disk has failed");
	if (f->is_home && f->device.exists && f->attached && !drbd_volume_disk_is_usable(f))
		return STR("its copy is missing or incomplete; restore a snapshot");
	if (s->fs.failures)
		return str_of(s->fs.error.msg);
	return s->device.failures ? str_of(s->device.error.msg) : STR_NONE;
}

static void reported(void *ctx, const struct err *e, struct str payload)
{
	(void)e;
	(void)payload;
	((struct slot *)ctx)->reporting = false;
}

static void report(struct slot *s, const struct drbd_volume_facts *f)
{
	const struct drbd_volume *m = f->record;
	struct drbd_volume_step q = drbd_volume_step_of(m, DRBD_VOLUME_REPORT);
	bool news;

	q.error = trouble_of(s, f);
	q.apart = f->device.link < DRBD_RESYNC || f->device.peer_disk == DRBD_DISKLESS;
	q.percent = q.apart ? 0 : 100 - f->device.unsynced / (m->size / 100);
	q.restarted = drbd_volume_has_restarted(f);
	news = !str_eq(q.error, f->is_home ? m->home_error : m->standby_error);
	if (f->is_home && !m->in_sync)
		news |= q.apart != !!m->apart.ns || q.percent != m->percent;
	if (!f->is_home && m->in_sync)
		news |= q.restarted != m->standby_restarted;
	if (!news || s->reporting || clock_mono_ms() < s->report_ms)
		return;
	s->reporting = true;
	s->report_ms = clock_mono_ms() + REPORT_MS;
	node_command(mirrors.n, m->account, CMD_DRBD_VOLUME_STEP, drbd_volume_step_fields, &q,
	             reported, s);
}

/* --- looking --- */

/* stat(2) of a mount's root does no I/O. */
static bool is_mounted(const struct slot *s, struct arena *a)
{
	struct str path = key_make(a, "fs/volumes", s->account, s->volume, STR("_data"));
	struct stat st;

	return s->volume.n && fstatat(mirrors.n->rt.data, path.p, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
	       st.st_dev == makedev(DRBD_MAJOR, (unsigned)minor_of(s));
}

static bool peers_eq(const struct drbd_peers *a, const struct drbd_peers *b)
{
	return a->port == b->port && ip_eq(a->self, b->self) && ip_eq(a->other, b->other);
}

static int read_records(struct view_txn *t, struct arena *a, struct sight *v, struct err *e)
{
	const struct drbd_volume *m = v->wanted;
	struct str id = str_eq(m->home, mirrors.n->id) ? m->standby : m->home;
	struct node other = { 0 };

	if (view_get(t, a, key_make(a, KEY_VOLUME, m->account, m->volume), volume_fields,
	             &v->volume, e) < 0 ||
	    view_get(t, a, key_make(a, KEY_ACCOUNT, m->account), account_fields, &v->owner, e) <
	            0 ||
	    view_get(t, a, key_make(a, KEY_NODE, id), node_fields, &other, e) < 0)
		return -1;
	v->peers.port = (uint16_t)(DRBD_PORT_FIRST + m->slot);
	address_ip(mirrors.n->address, &v->peers.self);
	address_ip(other.address, &v->peers.other);
	return 0;
}

static void observe(struct slot *s, struct arena *a, struct sight *v, struct drbd_status device)
{
	const struct drbd_volume *m = v->wanted && str_is(v->wanted->id, s->id) ? v->wanted : NULL;
	struct drbd_peers linked;

	if (m && !s->volume.n) {
		s->account = arena_str(&s->arena, m->account);
		s->volume = arena_str(&s->arena, m->volume);
	}
	s->looked_at = true;
	s->release &= v->volume.hold.n > 0;
	s->made &= m && !m->formatted && !v->volume.hold.n;
	v->facts = (struct drbd_volume_facts){
		.record = m,
		.is_home = m && str_eq(m->home, mirrors.n->id),
		.device = device,
		.attached = faccessat(s->run, "attached", F_OK, 0) == 0,
		.right_peer =
			drbd_volume_peers_read(s->run, &linked) && peers_eq(&linked, &v->peers),
		.claimed = m && m->generation == s->claimed,
		.held = v->volume.hold.n > 0,
		.release = s->release,
		.closing = mirrors.close_by_ms > 0,
		.mounted = is_mounted(s, a),
		.made = s->made,
		.flushed = s->flushed,
		.fs_busy = v->facts.fs_busy,
		.removed = v->facts.removed,
		.resyncs_ahead = v->facts.resyncs_ahead,
	};
}

/* Else neither its containers nor the machine could stop. To the files it is a power cut. */
static bool gives_up(struct slot *s, struct drbd_status device)
{
	if (s->give_up_ms && clock_mono_ms() >= s->give_up_ms)
		return true;
	if (!mirrors.n->stopping || !device.frozen)
		s->give_up_ms = 0;
	else if (!s->give_up_ms)
		s->give_up_ms = clock_mono_ms() + FROZEN_MS;
	return false;
}

static void step(struct slot *s, struct arena *a, struct sight *v, struct drbd_status device)
{
	const struct drbd_volume_facts *f = &v->facts;
	enum drbd_volume_action action;
	bool was_ready = s->ready;

	if (!s->id[0] && !device.exists && v->wanted)
		memcpy(s->id, v->wanted->id.p, str_head(v->wanted->id, sizeof s->id - 1).n);
	if (gives_up(s, device))
		v->wanted = NULL;
	observe(s, a, v, device);
	s->ready = f->is_home && f->record->formatted && f->mounted && f->attached && !s->release;
	s->released = s->release && !device.primary && !f->fs_busy;
	if (s->ready != was_ready)
		scan_within(mirrors.n, 0);
	if (f->record && (s->saying || f->record->generation < s->seen))
		return;
	if (f->record)
		report(s, f);
	/* else the device is somebody else's */
	action = s->id[0] ? drbd_volume_plan(f) : DO_NOTHING;
	if (action)
		act(s, v, action);
	else if ((!f->record || f->closing) && (!device.exists || !s->id[0]) && !f->fs_busy &&
	         !s->reporting && !s->saying)
		slot_free(s);
	else if (!f->fs_busy)
		s->device.failures = s->fs.failures = 0;
}

static int guard_ports(const struct sight *sights, struct err *e)
{
	bool changed = false;
	struct drbd_peers all[DRBD_VOLUME_SLOTS];

	for (int i = 0; i < DRBD_VOLUME_SLOTS; i++) {
		all[i] = mirrors.slots[i] ? sights[i].peers : (struct drbd_peers){ 0 };
		changed |= !peers_eq(&all[i], &mirrors.guarded[i]);
	}
	if (changed && drbd_ports_guard(mirrors.n->rt.cgroups.instance, all, DRBD_VOLUME_SLOTS, e))
		return -1;
	memcpy(mirrors.guarded, all, sizeof all);
	return 0;
}

/* Not a copy that was replaced, or given up with its lost node: that may still have users. */
static bool is_removed(struct view_txn *t, struct arena *a, const struct drbd_volumes *all,
                       struct str id)
{
	struct str key = key_make(a, KEY_DRBD_DISCARD, mirrors.n->id, id);

	if (view_get_raw(t, a, key, &(struct str){ 0 }, NULL) != 1)
		return false;
	return !FIND_BY(all, id, id);
}

static int resyncs_ahead(const struct sight *sights, const struct sight *v)
{
	int count = 0;

	if (!v->wanted || v->device.link != DRBD_RESYNC)
		return 0;
	for (const struct sight *o = sights; o < sights + DRBD_VOLUME_SLOTS; o++)
		count += o->wanted && drbd_volume_resync_is_ahead(o->wanted, &o->device, v->wanted);
	return count;
}

/* The order matters: first the state, then whether a child is at work, then the kernel. */
static int look_at_all(struct view_txn *t, struct arena *a, struct err *e)
{
	struct sight *sights = arena_new_n(a, struct sight, DRBD_VOLUME_SLOTS);
	bool idle[DRBD_VOLUME_SLOTS] = { 0 };
	struct drbd_volumes all = { 0 };
	struct strs in_use = { 0 };
	struct str proc, self = mirrors.n->id;

	if (view_list(t, a, STR(KEY_DRBD_VOLUME "/"), drbd_volume_fields, sizeof *all.v, &all, e))
		return -1;
	for (const struct drbd_volume *m = all.v; m < all.v + all.n; m++) {
		int i = (int)((uint64_t)m->slot % DRBD_VOLUME_SLOTS);

		if (!str_eq(m->home, self) && !str_eq(m->standby, self))
			continue;
		strs_add(a, &in_use, m->id);
		sights[i].wanted = m;
		if (read_records(t, a, &sights[i], e) ||
		    (!mirrors.slots[i] && !mirrors.close_by_ms && !slot_open(i, e)))
			return -1;
	}
	for (int i = 0; i < DRBD_VOLUME_SLOTS; i++) {
		struct slot *s = mirrors.slots[i];

		if (!s)
			continue;
		strs_add(a, &in_use, arena_str(a, str_of(s->id)));
		idle[i] = !lane_is_busy(&s->device);
		sights[i].facts.fs_busy = lane_is_busy(&s->fs);
		sights[i].facts.removed = is_removed(t, a, &all, str_of(s->id));
	}
	if (drbd_proc_read(a, &proc, e) || guard_ports(sights, e))
		return -1;
	for (int i = 0; i < DRBD_VOLUME_SLOTS; i++)
		if (mirrors.slots[i])
			sights[i].device = drbd_status(proc, DRBD_PORT_FIRST + i);
	for (int i = 0; i < DRBD_VOLUME_SLOTS; i++) {
		sights[i].facts.resyncs_ahead = resyncs_ahead(sights, &sights[i]);
		if (idle[i])
			step(mirrors.slots[i], a, &sights[i], sights[i].device);
	}
	drbd_volume_files_sweep(mirrors.n, t, &in_use);
	return 0;
}

static void look(struct loop_timer *timer)
{
	size_t before = mirrors.count;
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct err e;

	(void)timer;
	if (view_begin(mirrors.n->view, &t, &e) || look_at_all(&t, &a, &e))
		log_failed("the volumes with two copies cannot be looked after", &e);
	if (mirrors.count || before)
		look_within(LOOK_MS);
}

static void begin(struct node_role *n)
{
	auto_arena a = ARENA_INIT;
	struct strs names;
	int64_t number;

	mirrors.n = n;
	mirrors.timer.fire = look;
	path_list(&a, n->rt.run, "mirrors", &names, NULL);
	for (size_t i = 0; i < names.n; i++)
		if (str_to_i64(names.v[i], &number) && number >= 0 && number < DRBD_VOLUME_SLOTS)
			slot_open((int)number, NULL);
	look_within(0);
}

void drbd_volumes_sync(struct node_role *n, struct view_txn *t)
{
	if (!n->settled) /* its view may be from before a promotion */
		return;
	if (!mirrors.n)
		begin(n);
	if (mirrors.count || view_count(t, STR(KEY_DRBD_VOLUME "/")) ||
	    view_count(t, STR(KEY_DRBD_DISCARD "/")))
		look_within(SOON_MS);
}

/* --- for the rest of the role --- */

bool drbd_volumes_has(struct view_txn *t, struct str account, struct str volume)
{
	auto_arena a = ARENA_INIT;

	return view_get_raw(t, &a, drbd_volume_key(&a, account, volume), &(struct str){ 0 },
	                    NULL) != 0;
}

int drbd_volumes_check(struct node_role *n, struct view_txn *t, struct str account,
                       struct str volume, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct drbd_volume m = { 0 };
	const struct slot *s;

	if (view_get(t, &a, drbd_volume_key(&a, account, volume), drbd_volume_public_fields, &m,
	             e) < 0)
		return -1;
	s = mirrors.slots[(uint64_t)m.slot % DRBD_VOLUME_SLOTS];
	if (!str_eq(m.home, n->id) || (s && s->ready && str_is(m.id, s->id) && m.formatted &&
	                               !s->release && is_mounted(s, &a)))
		return 0;
	if (m.home_error.n)
		return err_set(e, EIO, "volume %.*s cannot be mounted: %.*s", STR_ARG(volume),
		               STR_ARG(m.home_error));
	return err_set(e, EAGAIN, "volume %.*s is not mounted yet; try again in a moment",
	               STR_ARG(volume));
}

int drbd_volumes_check_container(struct node_role *n, struct view_txn *t, const struct container *c,
                                 struct err *e)
{
	for (const struct mount_point *m = c->mounts.v; m < c->mounts.v + c->mounts.n; m++)
		if (volume_has_two_copies(&m->options) &&
		    drbd_volumes_check(n, t, c->account, m->name, e))
			return -1;
	return 0;
}

bool drbd_volumes_release(const struct migration *m)
{
	bool done = true;

	for (int i = 0; i < DRBD_VOLUME_SLOTS; i++) /* not looked at since this role has started */
		done &= !mirrors.slots[i] || mirrors.slots[i]->looked_at;
	done &= mirrors.n != NULL;
	for (size_t i = 0; i < m->volumes.n; i++) {
		struct slot *s = slot_of(m->account, m->volumes.v[i].key);

		if (s && !s->release) {
			s->release = true;
			s->released = false;
			look_within(0);
		}
		done &= !s || s->released;
	}
	return done;
}

bool drbd_volumes_close(struct node_role *n)
{
	if (!mirrors.count)
		return true;
	if (!mirrors.close_by_ms)
		mirrors.close_by_ms = clock_mono_ms() + CLOSE_MS;
	look_within(SOON_MS);
	scan_within(n, LOOK_MS);
	return clock_mono_ms() >= mirrors.close_by_ms;
}
