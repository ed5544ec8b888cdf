/* The life of containers on this node: what the records want is compared with what runs, and one step at a time is done
 * about it. Nothing is remembered that could not be found again. */
#include "node/volume/drbd_volumes.h"
#include "node/container/life.h"
#include "node/container/linger.h"
#include "node/network/sync.h"
#include "node/network/transit.h"
#include "node/network/door.h"
#include "node/network/door_dns.h"

#include "base/clock.h"
#include "base/log.h"
#include "codec/rec.h"
#include "ipc/msg.h"
#include "model/node/failover.h"
#include "node/container/cpusets.h"
#include "node/network/connect.h"
#include "node/image/copies.h"
#include "node/container/eviction.h"
#include "node/container/guest_sockets.h"
#include "node/image/fetch.h"
#include "node/image/parts.h"
#include "node/container/interrupted.h"
#include "node/lease.h"
#include "node/network/net.h"
#include "node/network/outgoing.h"
#include "node/network/port_blocks.h"
#include "node/container/pool.h"
#include "node/recover.h"
#include "node/network/remotes.h"
#include "node/network/deferred_netns.h"
#include "node/report.h"
#include "node/service/services.h"
#include "node/telemetry/meter.h"
#include "node/volume/orphans.h"
#include "node/volume/disk_holders.h"
#include "node/volume/removed.h"
#include "node/container/spec.h"
#include "node/container/start.h"
#include "node/container/stop.h"
#include "node/service/stop_order.h"
#include "node/volume/transfer.h"
#include "node/telemetry/usage.h"
#include "node/container/thaw.h"
#include "node/container/turns.h"
#include "node/watchdog.h"
#include "os/fd.h"
#include "os/ns.h"
#include "os/proc.h"
#include "store/view_records.h"

#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define WIPE_AGAIN_MS 5000

#define LOCAL_OF(p, member) ((struct local *)((char *)(p) - offsetof(struct local, member)))

static void start_now(struct loop_timer *t);
static void shim_event(struct loop_watch *w, uint32_t events);

struct local *local_get(struct node_role *n, struct str id, struct str account)
{
	struct local *l = map_get(&n->locals, id);

	if (l)
		return l;
	l = calloc(1, sizeof(*l));
	if (!l)
		abort();
	l->n = n;
	l->id = arena_str(&l->arena, id);
	l->account = arena_str(&l->arena, account);
	l->watch_fd = l->netns = -1;
	l->stop_timer.fire = stop_over;
	l->start_timer.fire = start_now;
	l->pause_timer.fire = pause_again;
	l->connect_timer.fire = connect_again;
	list_init(&l->attaches);
	list_init(&l->syncs);
	list_init(&l->asks);
	list_add_tail(&n->not_running, &l->not_running);
	map_put(&n->locals, l->id, l);
	return l;
}

void life_exec_recorded(struct local *l)
{
	struct list *pos, *tmp;

	l->execs_in_flight--;
	list_each(pos, tmp, &l->syncs) {
		struct sync_wait *w = list_entry(pos, struct sync_wait, link);

		if (--w->ahead > 0)
			continue;
		list_remove(&w->link);
		ipc_token_reply(w->token, NULL, NULL, NULL, 0);
		free(w);
	}
}

static void unwatch(struct local *l)
{
	if (l->watch_fd < 0)
		return;
	loop_remove(&l->n->loop, &l->watch);
	close(l->watch_fd);
	l->watch_fd = -1;
	l->unheard = false;
}

static void count_as_member(struct local *l, int by)
{
	for (size_t i = 0; i < l->rec.endpoints.n; i++) {
		struct str network = l->rec.endpoints.v[i].network_id;

		map_count_set(&l->n->members, network, map_count(&l->n->members, network) + (size_t)by);
		overlay_network_touch(l->n->overlay, network);
	}
}

static void local_free(struct local *l)
{
	unwatch(l);
	thaw_forget(l);
	turn_leave(l);
	loop_cancel(&l->n->loop, &l->stop_timer);
	loop_cancel(&l->n->loop, &l->start_timer);
	loop_cancel(&l->n->loop, &l->pause_timer);
	loop_cancel(&l->n->loop, &l->connect_timer);
	start_attaches_close(l);
	count_as_member(l, -1);
	list_remove(&l->not_running);
	map_del(&l->n->locals, l->id);
	arena_release(&l->rec_arena);
	arena_release(&l->arena);
	free(l);
}

int record_read(struct local *l, struct view_txn *t)
{
	struct container c = { 0 };
	auto_arena a = ARENA_INIT;
	struct err e;
	int found = view_get(t, &a, key_make(&a, "c", l->account, l->id, STR_NONE), container_fields, &c, &e);

	l->rec_revision = 0;
	if (found < 0)
		log_failed("a container's record cannot be read", &e, L("id", l->id));
	if (found == 1) {
		l->n->watchdog.dirty |= l->phase != IDLE && container_is_replaceable(&l->rec) != container_is_replaceable(&c);
		l->n->may_probe |= c.task.probe_port != 0;
		count_as_member(l, -1);
		arena_release(&l->rec_arena);
		rec_copy(&l->rec_arena, container_fields, &l->rec, &c);
		count_as_member(l, 1);
	}
	return found;
}

void life_watch(struct local *l, int fd)
{
	struct err e;

	l->watch_fd = fd;
	fd_nonblock(fd, true);
	l->watch = (struct loop_watch){ .fd = fd, .ready = shim_event };
	if (loop_add(&l->n->loop, &l->watch, EPOLLIN, &e))
		log_failed("a shim cannot be watched", &e, L("id", l->id));
}

static void start_now(struct loop_timer *t)
{
	scan_within(LOCAL_OF(t, start_timer)->n, 0);
}

/* --- the end ------------------------------------------------------------------------------------------ */

static void shim_done(struct local *l, void *ctx, const struct shim_reply *r, const struct err *e)
{
	(void)ctx;
	(void)r;
	(void)e;                                      /* it had gone before; or it does not listen and is left to itself */
	l->shim = SHIM_GONE;
	unwatch(l);
}

/* The shim may go, its container has ended. True once it has: nothing of it is in the way of what comes next. */
static bool shim_finished(struct local *l)
{
	if (l->shim == SHIM_HERE) {
		l->shim = SHIM_LEAVING;
		shim_ask(l, &(struct shim_call){ .op = SHIM_ACK }, -1, shim_done, NULL);
	}
	return l->shim == SHIM_GONE;
}

static int wipe(struct local *l)
{
	struct err e;

	if (runtime_remove(&l->n->rt, l->account, l->id, &e) == 0)
		return 0;
	log_failed("a container's files could not be removed", &e, L("id", l->id));
	return -1;
}

/* The exit, and with --rm the removal in the same report: one change of the state instead of two. The files go when that is recorded:
 * until then they are all that knows the exit code. */
static void ended(struct local *l, const struct runtime_event *ev, bool seen)
{
	auto_arena a = ARENA_INIT;
	struct node_report r = { .id = l->id, .account = l->account, .exited = true, .gen = ev->gen, .exit_code = ev->exit_code,
		.oom_killed = ev->oom_killed || l->evicted.limit || l->took_bpf_room, .error = eviction_exit_reason(&a, l, ev), .overdue = l->overdue, .unseen = !seen, .finished = ev->time };

	l->phase = ENDING;
	list_remove(&l->not_running);
	list_add_tail(&l->n->not_running, &l->not_running);
	loop_cancel(&l->n->loop, &l->stop_timer);
	deferred_netns_add(l);
	l->n->ports_dirty = l->n->ports_dirty || l->rec.ports.n;
	log_debug("container ended", L("id", l->id), L("exit_code", ev->exit_code));
	if (!l->forwarded)                            /* the sender has gone with the node role before this one */
		logs_forward(l);
	l->forwarded = false;
	/* It ended before this node role heard a word of it. If the one before had not told its start, this tells both: else it would be run again. */
	if (l->unheard && ev->used.started.ns) {
		r.running = true;
		r.pid = ev->pid;
		r.started = ev->used.started;
		r.net_gen = l->rec.net_gen;
	}
	/* A reboot inside ends init by SIGHUP. Without a shim, it may have been stopped for the node's shutdown. */
	r.halted = l->rec.is_system && l->watch_fd >= 0 && !l->n->stopping && ev->exit_code != 128 + SIGHUP && ev->exit_code != 128 + SIGKILL;
	if (container_follows_failover(&l->rec) && watchdog_take_fenced(l)) {
		interrupted_add(l->id);
		interrupted_save(l->n);
	}
	r.interrupted = interrupted_has(l->id);
	r.removed = l->leaving = (l->rec.host.auto_remove && l->rec.start_gen == ev->gen) || l->rec.want == WANT_REMOVED;
	usage_ended(l, ev, r.removed);
	r.last_seen.ns = seen ? 0 : meter_last_seen(l->n->usage.dir, l->id);
	if (r.removed)
		shim_finished(l);                     /* it goes while the report is on its way */
	report_send(l->n, l, &r);
}

static void exec_ended(struct local *l, const struct runtime_event *ev)
{
	struct exec x = { .id = ev->exec, .account = l->account, .container = l->id, .started = true, .exited = true, .pid = ev->pid,
		.exit_code = ev->exit_code };

	report_exec(l->n, l, &x);
}

pid_t life_init(struct local *l)
{
	return l->phase == RUNNING && runtime_has(&l->n->rt, l->id, (pid_t)l->pid) ? (pid_t)l->pid : 0;
}

int life_netns(struct local *l, struct err *e)
{
	auto_fd netns = ns_open((pid_t)l->pid, "net", e);

	if (netns < 0)
		return -1;
	if (!life_init(l)) /* after the open: the pid may have been reused */
		return err_set(e, EBUSY, "container %.*s is not running", STR_ARG(l->id));
	return fd_take(&netns);
}

int life_help(struct local *l, ask_done_fn *done, void *ctx, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_fd sock = -1;
	struct runtime_spec s;

	spec_make(&a, &l->rec, &s);
	sock = agent_stand_in(&l->n->rt, &s, e);
	if (sock < 0)
		return -1;
	shim_ask(l, &(struct shim_call){ .op = SHIM_STAND_IN }, sock, done, ctx);
	return 0;
}

static void helped(struct local *l, void *ctx, const struct shim_reply *r, const struct err *e)
{
	(void)ctx;
	(void)r;
	if (e && l->phase == RUNNING)
		log_failed("a container's helper could not be replaced", e, L("id", l->id));
}

/* Somebody killed the process that makes execs and probes, and a probe is due. */
static void help(struct local *l)
{
	struct err e;

	if (life_help(l, helped, NULL, &e))
		helped(l, NULL, NULL, &e);
}

static void take_event(struct local *l, const struct runtime_event *ev)
{
	struct node_report r = { .id = l->id, .account = l->account, .gen = ev->gen, .pid = ev->pid, .started = ev->used.started };

	l->unheard = l->unheard && ev->kind != EVENT_STARTED;
	switch (ev->kind) {
	case EVENT_STARTED:
		if (l->phase == STARTING)
			transit_started(l);
		l->phase = RUNNING;
		l->gen = ev->gen;
		l->pid = ev->pid;
		l->started_ns = ev->used.started.ns;
		watchdog_started(l);
		r.running = true;
		r.net_gen = l->net_gen;
		logs_forward(l);
		start_attaches_late(l);
		guest_sockets_link(l);
		report_send(l->n, l, &r);
		pool_started(l->n);
		if (l->n->stopping)                   /* it was on its way when all were stopped */
			stop_begin(l, stop_all_grace(l));
		break;
	case EVENT_FAILED:
		unwatch(l);
		l->gen = ev->gen;
		start_failed(l, (int)ev->error_code, (int)ev->exit_code, ev->error);
		break;
	case EVENT_EXIT:
		if (l->phase != ENDING)
			ended(l, ev, true);
		l->unheard = false;
		break;
	case EVENT_EXEC_EXIT:
		exec_ended(l, ev);
		break;
	case EVENT_HELPER_GONE:
		help(l);
		break;
	case EVENT_PROBE:
		if (l->phase == RUNNING)
			report_probe(l->n, l, ev->exit_code);
		break;
	case EVENT_DETACH:
		report_detach(l->n, l, ev->exec);
		break;
	case EVENT_HEALTH:
		r.health = ev->health;
		if (l->phase == RUNNING && (ev->news || !str_eq(l->rec.health, ev->health.status)))
			report_send(l->n, l, &r);
		break;
	}
}

/* The exit of a container that has no shim any more: recorded by it, or not known and then `exit_code`; `seen`: it ended
 * just now. Without a shim nobody has the workload's output, its exit code, or what it reads of /proc: it must not go on. */
static void exit_without_shim(struct local *l, int exit_code, bool seen)
{
	auto_arena a = ARENA_INIT;
	struct runtime_event ev = { 0 };
	struct err e;

	if (runtime_exit_read(&a, &l->n->rt, l->id, &ev, &e) || ev.gen != l->gen) {
		ev = (struct runtime_event){ .kind = EVENT_EXIT, .gen = l->gen, .exit_code = exit_code, .time = { clock_wall_ns() } };
		if (seen && runtime_figures(&a, &l->n->rt, l->id, 0, &ev.used, &e) == 0)
			ev.used.ended = ev.time;
		if (cgroup_kill(&l->n->rt.cgroups, arena_cstr(&a, l->id), &e))
			log_failed("processes are left", &e, L("id", l->id));
	} else {
		seen = true;
	}
	log_warn("a container ended without its shim telling", L("id", l->id), L("exit_code", ev.exit_code));
	ended(l, &ev, seen);
}

/* The shim is gone without a word: killed by somebody. */
static void shim_lost(struct local *l)
{
	auto_arena a = ARENA_INIT;
	struct err e;

	unwatch(l);
	if (l->phase == ENDING || l->phase == IDLE)
		return;
	if (l->phase == STARTING) {
		if (cgroup_kill(&l->n->rt.cgroups, arena_cstr(&a, l->id), &e)) /* the workload may have begun */
			log_failed("processes are left", &e, L("id", l->id));
		start_failed(l, EIO, 128, STR("the starting process ended without a word; triton's log may tell more"));
		return;
	}
	exit_without_shim(l, 137, true);
}

static void shim_event(struct loop_watch *w, uint32_t events)
{
	struct local *l = LOCAL_OF(w, watch);
	auto_arena a = ARENA_INIT;
	struct runtime_event ev;
	struct err e;
	int got;

	(void)events;
	while (l->watch_fd >= 0 && (got = runtime_event_recv(&a, l->watch_fd, &ev, &e)) == 1) {
		shim_asks_take(l);                         /* an exec's start was told before its end */
		take_event(l, &ev);
	}
	if (l->watch_fd >= 0 && (got == 0 || e.code != EAGAIN))
		shim_lost(l);
	turns_watch(l->n);
	if (l->n->stopping)                           /* it may have been the last, and no leader there to answer a report */
		scan_within(l->n, 0);
}

/* --- one step ----------------------------------------------------------------------------------------- */

static void removal(struct local *l)
{
	struct node_report r = { .id = l->id, .account = l->account, .removed = true };

	if (l->phase == RUNNING) {
		if (!l->stop_sent || l->stop_grace_s)  /* a stop may have given it more time */
			stop_kill(l);
		l->stop_sent = true;
		l->stop_grace_s = 0;
		return;
	}
	if (l->phase == STARTING || !shim_finished(l))
		return;
	if (wipe(l)) {
		scan_within(l->n, WIPE_AGAIN_MS);
		return;
	}
	usage_removed(l);
	report_send(l->n, l, &r);
}

/* A container whose exit is recorded is idle as soon as its shim has gone, and who was at its links. False: not yet. */
static bool at_rest(struct local *l)
{
	if (l->phase == ENDING && !l->connecting && shim_finished(l))
		l->phase = IDLE;
	return l->phase != ENDING;
}

/* Nothing of it may be here any more: its record speaks of another node, or is gone. */
static void left_behind(struct local *l, struct view_txn *t)
{
	struct err e;

	if (!at_rest(l))
		return;
	if (staging_retain(l->n, t, TREE_CONTAINER, l->account, l->id, &e) < 0 || staging_retain(l->n, t, TREE_LOG, l->account, l->id, &e) < 0)
		log_failed("the old copy of a container that has moved cannot be kept", &e, L("id", l->id));
	if (l->phase == IDLE && removed_set_aside_container(l->n, t, l->account, l->id, &e)) {
		log_failed("the files of a rescheduled container cannot be set aside", &e, L("id", l->id));
		scan_within(l->n, WIPE_AGAIN_MS);
		return;
	}
	removal(l);
}

/* Milliseconds until its automatic start. The wall clock, which the record speaks of, may be set back meanwhile: it is asked once. */
static int64_t restart_wait(struct local *l, const struct container *c)
{
	int64_t left;

	if (c->status != STATUS_RESTARTING || c->gen != c->start_gen)
		return 0;
	if (l->again_ns != c->next_start.ns) {
		left = (c->next_start.ns - clock_wall_ns()) / 1000000;
		l->again_ns = c->next_start.ns;
		l->again_ms = clock_mono_ms() + (left < c->backoff_ms ? left : c->backoff_ms);
	}
	return l->again_ms - clock_mono_ms();
}

static void step(struct local *l, struct view_txn *t)
{
	const struct container *c = &l->rec;
	int64_t wait;

	if (!at_rest(l))
		return;
	if (c->want == WANT_REMOVED) {
		if (l->phase != STARTING && ((l->phase == RUNNING && l->kill_sent) || turn_take(l)))
			removal(l);
		return;
	}
	if (l->phase == STARTING)
		return;
	if (l->phase == RUNNING) {
		bool stops = c->want == WANT_STOPPED || c->move || (c->want == WANT_RUNNING && l->gen < c->start_gen && !l->unheard);

		if (stops && !stop_order_defers(l, t) && !linger_defers_stop(l) && (l->stop_sent || c->move || l->n->stopping || turn_take(l)))
			stop_begin(l, l->n->stopping ? stop_all_grace(l) : c->stop_timeout_s); /* everything else goes on meanwhile */
		if (stops)
			linger_report(l);
		if (c->status == STATUS_PAUSED && !c->want_paused)
			pause_wanted(l);                    /* first: its shim may be waiting for something that is frozen */
		if (c->net_gen > c->net_done && container_is_running(c))
			connect_wanted(l, t);
		if (c->kill_gen > c->kill_done)
			kill_wanted(l);
		else if (c->status != STATUS_PAUSED && c->want_paused)
			pause_wanted(l);
		return;
	}
	if (c->want != WANT_RUNNING || l->n->stopping || (lease_over(l->n) && container_needs_lease(c, &l->n->policy)))
		return;
	if (c->held || c->task.held || freeze_covers(l))
		return;
	wait = restart_wait(l, c);
	if (wait > 0)
		loop_after(&l->n->loop, &l->start_timer, wait);
	else if (c->gen < c->start_gen || c->status == STATUS_RESTARTING)
		start_begin(l, t);
}

static _Noreturn void limits_child(struct node_role *n, const struct container *c, const struct runtime_spec *s, int say)
{
	struct err e = { 0 };

	proc_reset_signals();
	cgroups_close_others(&n->rt.cgroups, &say, 1); /* clients' streams must not wait for it */
	if (cpusets_update(n, c, &e) == 0 && runtime_update(&n->rt, s, &e) == 0)
		e.code = 0;                           /* something may have gone at the second try */
	else if (!e.code)
		e.code = EIO;
	send(say, &e, sizeof(e), MSG_NOSIGNAL);
	_exit(0);
}

int life_limits(struct node_role *n, struct view_txn *t, struct str id, struct err *e)
{
	struct local *l = map_get(&n->locals, id);
	auto_arena a = ARENA_INIT;
	struct runtime_spec s = { .id = id };
	int pair[2];
	pid_t pid;

	cpusets_cancel();
	if (!l || l->phase != RUNNING)
		return -1;                            /* its next start takes what the record says */
	if (record_read(l, t) != 1)
		return err_set(e, EIO, "its record cannot be read");
	spec_limits(&a, &l->rec, &s);
	if (runtime_disk_grow(&n->rt, id, s.disk, e)) /* a smaller one comes with its next start: it may be in use, and no write would succeed */
		return -1;
	s.disk_room = disk_holder_room(t, l->account);
	runtime_container_confine(&n->rt, &s);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair))
		return err_sys(e, "socketpair");
	pid = proc_clone(0, -1, NULL, e);
	if (pid == 0)
		limits_child(n, &l->rec, &s, pair[1]);
	close(pair[1]);
	if (pid < 0)
		fd_close(&pair[0]);
	return pair[0];
}

/* Some changes to a running container bring no pending work: its restart policy, and the error that it was given while this node was lost. */
static void refresh(struct local *l, struct view_txn *t)
{
	if (l && l->phase == RUNNING && record_read(l, t) == 1 && l->rec.error.n && container_is_running(&l->rec) && !l->unheard)
		report_send(l->n, l, &(struct node_report){ .id = l->id, .account = l->account, .running = true, .gen = l->gen, .pid = l->pid,
			.started.ns = l->started_ns, .net_gen = l->net_gen });
}

static void refresh_all(struct node_role *n, struct view_txn *t)
{
	struct str id;
	void *each;

	for (size_t at = 0; !n->alone && map_next(&n->locals, &at, &id, &each);)
		refresh(each, t);
}

/* Volumes that were deleted: their files go before anything can be made under the same name again. */
void life_events(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct err e;
	int64_t now = view_revision(t);

	if (!n->settled || now <= n->seen)
		return;
	auto_records s = view_keys_from(t, STR("e/"), arena_printf(&a, "e/%020lld/", (long long)n->seen + 1), &e);

	if (s.failed)
		return;
	if (!view_has_events_since(t, n->seen)) {     /* what they told of networks that are gone, the next sweep finds */
		n->remotes_dirty = n->images_dirty = n->volumes_dirty = true;
		door_events_missed();
		volumes_sweep(n, t);
		firewall_sweep(n, t);
		refresh_all(n, t);
	}
	while (view_keys_next(&s)) {
		struct event ev = { 0 };

		if (rec_decode(&a, s.val, event_fields, &ev, &e))
			continue;
		if (str_is(ev.type, "volume") && str_is(ev.action, "destroy") &&
		    (orphans_keep_volume(n, t, ev.account, ev.id, &e) || staging_retain(n, t, TREE_VOLUME, ev.account, ev.id, &e) < 0 ||
		     runtime_volume_remove(&n->rt, ev.account, ev.id, &e))) {
			log_failed("a volume's files could not be removed", &e, L("volume", ev.id));
			n->volumes_dirty = true;
		}
		if (str_is(ev.type, "volume") && !str_is(ev.action, "mount") && !str_is(ev.action, "unmount"))
			removed_look_soon(n);
		if (str_is(ev.action, "destroy") || str_is(ev.action, "purge") || str_is(ev.action, "die") || str_is(ev.action, "update"))
			disk_holder_changed(ev.account, str_is(ev.type, "volume") && str_is(ev.action, "update"));
		firewall_event(t, &ev);
		net_event(n, &ev);
		door_event(&ev);
		fetch_event(n, &ev);
		if (str_is(ev.type, "image") && (str_is(ev.action, "delete") || str_is(ev.action, "untag")))
			n->images_dirty = true;
		if (str_is(ev.type, "image") || str_is(ev.type, "node"))
			copies_soon(n);
		if (str_is(ev.type, "node") && str_is(ev.action, "remove") && !n->worker)
			repull_start(n);
		if (str_is(ev.type, "container") && str_is(ev.action, "update")) {
			refresh(map_get(&n->locals, ev.id), t);
			n->watchdog.dirty = true;     /* its list may have an earlier run, with the old policy */
		}
		if (str_is(ev.type, "node") && str_is(ev.action, "up") && str_eq(ev.id, n->id))
			refresh_all(n, t);
	}
	n->seen = now;
}

/* Each change anywhere asks for all that wait for an automatic start, are being started or are to end. They may be thousands, and of
 * megabytes each: theirs is read only when it has changed. */
static void look_at(struct node_role *n, struct view_txn *t, struct str id, struct str work)
{
	struct str account, changed;
	int64_t revision = 0;
	struct local *l;
	int found;

	if (!str_cut(work, '/', &account, &changed) || !str_to_i64(changed, &revision))
		account = work;
	l = local_get(n, id, account);
	if (l->in_flight)                             /* the record does not know yet what we know */
		return;
	found = revision && revision == l->rec_revision ? 1 : record_read(l, t);
	l->rec_revision = found == 1 ? revision : 0;
	if (found == 1 && str_eq(l->rec.node, n->id))
		step(l, t);
	else if (found >= 0)                          /* it was moved, or removed while this node was lost */
		left_behind(l, t);
}

/* Of one that has no key w/: the node that its record names; "" when it has none. Here, when that cannot be read. */
static struct str node_of(struct arena *a, const struct local *l, struct view_txn *t)
{
	struct container c = { 0 };

	return view_get(t, a, key_make(a, "c", l->account, l->id, STR_NONE), container_place_fields, &c, NULL) < 0 ? l->n->id : c.node;
}

void life_scan(struct node_role *n)
{
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct err e;
	struct pairs work = { 0 };                    /* container, and what its key says */
	struct list *pos, *tmp;

	if (!n->registered || view_begin(n->view, &t, &e))
		return;
	life_events(n, &t);
	if (!encryption_sync(n, &t))
		return;
	firewall_sync(n, &t);
	outgoing_sync(n, &t);
	port_blocks_sync(n, &t);
	watchdog_sync(n, &t);
	cloudapi_port_sync(n, &t);
	door_dns_sync(n, &t);
	drbd_volumes_sync(n, &t);
	auto_records s = view_keys(&t, key_prefix(&a, "w", n->id, STR_NONE), &e);

	if (s.failed)
		return;
	while (view_keys_next(&s))
		pairs_add(&a, &work, arena_str(&a, str_drop(s.key, s.key.n - 64)), arena_str(&a, s.val));
	view_records_end(&s);
	turns_deal();
	for (size_t i = 0; i < work.n; i++)
		look_at(n, &t, work.v[i].key, work.v[i].val);
	turns_watch(n);
	balance_sync(n, &t);
	door_prepare(n, &t);
	net_remotes(n, &t);
	/* Containers at rest, and those whose exit is recorded and needs nothing more. */
	list_each(pos, tmp, &n->not_running) {
		struct local *l = LOCAL_OF(pos, not_running);

		if (l->phase == RUNNING)
			list_remove(pos);
		if (l->phase == RUNNING || l->in_flight || l->unpack.busy || l->turn.state == TURN_AWAITED || !at_rest(l))
			continue;
		if ((l->unpack.done || l->unpack.failure.code) && str_eq(node_of(&a, l, &t), n->id))
			continue;                     /* its start has yet to learn how far its files are */
		if (l->phase == IDLE && !list_empty(&l->attaches) && !str_eq(node_of(&a, l, &t), n->id))
			start_attaches_close(l);      /* it starts no more, not here */
		if (l->phase == IDLE && l->leaving && !node_of(&a, l, &t).n)
			wipe(l);                      /* or else the sweep */
		if (l->phase == IDLE && list_empty(&l->attaches) && list_empty(&l->syncs) && list_empty(&l->asks) && !l->execs_in_flight && !l->start_timer.slot)
			local_free(l);
	}
	int64_t revision = view_revision(&t);

	view_end(&t);
	life_ports(n);
	door_sync(n);
	services_sync(n, revision);
	n->scanned = revision;
}

/* --- after a restart of this role, or of the machine ----------------------------------------------------- */

void life_resume(struct node_role *n, struct view_txn *t, struct str id, struct str account, int conn)
{
	struct local *l = local_get(n, id, account);

	if (record_read(l, t) != 1) {
		close(conn);
		return;
	}
	l->phase = RUNNING;
	l->gen = l->rec.gen;
	l->pid = l->rec.pid;
	l->unheard = true;
	if (!l->rec.want_paused || l->rec.commit_pause) /* the role before may have begun a pause that nobody wants any more */
		runtime_pause(&n->rt, id, false, NULL);
	life_watch(l, conn);
}

void life_ended_unseen(struct node_role *n, struct view_txn *t, const struct container *c)
{
	struct local *l = map_get(&n->locals, c->id);

	if (l && (l->watch_fd >= 0 || (l->phase == ENDING && l->gen == c->gen))) /* its shim lives, or its end is on the way to the state */
		return;
	l = local_get(n, c->id, c->account);
	if (record_read(l, t) != 1)
		return;
	l->gen = c->gen;
	l->phase = RUNNING;
	exit_without_shim(l, 255, false);
}

void life_ended_untold(struct node_role *n, struct view_txn *t, const struct container *c)
{
	struct local *l = map_get(&n->locals, c->id);
	auto_arena a = ARENA_INIT;
	struct runtime_event ev;
	struct err e;

	if (c->want != WANT_RUNNING || (l && l->watch_fd >= 0) || runtime_exit_read(&a, &n->rt, c->id, &ev, &e) || ev.gen != c->start_gen ||
	    !ev.used.started.ns || ev.used.started.ns == c->started.ns)
		return;
	l = local_get(n, c->id, c->account);
	if (record_read(l, t) != 1)
		return;
	l->unheard = true;
	ended(l, &ev, true);
	l->unheard = false;
}

void life_shims_end(struct node_role *n)
{
	size_t at = 0;
	struct str key;
	void *val;

	while (map_next(&n->locals, &at, &key, &val))
		if (((struct local *)val)->phase == ENDING)
			shim_finished(val);
}
