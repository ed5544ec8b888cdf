#include "role/scheduler/scheduler.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/log.h"
#include "codec/rec.h"
#include "ipc/op.h"
#include "ipc/spawn.h"
#include "model/barrier.h"
#include "model/node/failover.h"
#include "model/keys.h"
#include "model/op.h"
#include "model/node/shutdown.h"
#include "role/confine.h"
#include "role/scheduler/decisions.h"
#include "sched/liveness.h"
#include "sched/drbd_volume.h"
#include "sched/moves.h"
#include "sched/watch.h"
#include "store/view.h"

#include <endian.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define VIEW_TIMEOUT_MS 30000
#define LOOK_MS         1000
#define ASK_TIMEOUT_MS  5000
#define PASS_MS         5000                          /* between looks at all volumes */
#define HEARTBEATS_MAX  4096                          /* read in one go */

struct scheduler {
	struct loop       loop;
	struct view      *view;
	struct ipc_chan  *serve, *state, *node;
	struct loop_watch signals, heartbeats;
	struct liveness   liveness;
	struct loop_timer look;
	int64_t           next_pass, next_volume_pass, next_mirror_pass, next_standby_pass; /* mono_ms */
	size_t            leaving;                    /* verdicts `leave` and `replace` at the last look */
	size_t            lost;                       /* the same, of lost nodes with or without containers */
	struct moves      moves;
	struct service_driver services;
	int64_t           asked_ms, led_ms;           /* when it last asked who leads; the same, if this node did */
	int64_t           judged_ms;                  /* when the last look began that it took to its end as the leader */
	struct map        orders;                     /* account -> how many of its commands are not answered yet */
	bool              asking;
	bool              follows;                    /* another node led at the last look: the next asks only who leads */
};

#define SCHED_OF(p, member) ((struct scheduler *)((char *)(p) - offsetof(struct scheduler, member)))

/* --- commands ------------------------------------------------------------------------------------------- */

struct order { struct scheduler *s; struct arena a; struct str what, account; int cmd; };

static void ordered(void *ctx, struct arena *a, struct ipc_msg *m, const struct err *e)
{
	struct order *o = ctx;

	(void)a;
	map_count_set(&o->s->orders, o->account, map_count(&o->s->orders, o->account) - 1);
	if (o->cmd == CMD_CONTAINER_MOVE && moves_answered(&o->s->moves, o->account)) {
		o->s->next_pass = 0;
		loop_after(&o->s->loop, &o->s->look, 0);
	}
	/* EALREADY: another way led there first. EPERM: its owner has changed what can move. */
	if (!m && e->code == ENOSPC)
		log_warn("a container cannot leave its node", L("id", o->what), L("why", (const char *)e->msg));
	else if (!m && e->code != EALREADY && e->code != EPERM && e->code != ENOENT && e->code != EAGAIN)
		log_failed("a command of the scheduler was refused", e, L("id", o->what));
	arena_release(&o->a);
	free(o);
}

/* silent_ms: it holds only as long as this node has led, and heard nothing of n, for so long; 0: whatever happens meanwhile.
 * `account`: whose share of the leader's time it takes. */
static void order(struct scheduler *s, const struct node *n, int64_t silent_ms, struct str account, int cmd, struct str what, const struct field *f, const void *in)
{
	struct order *o = calloc(1, sizeof(*o));
	struct command_call call = { .cmd = (uint32_t)cmd, .account = account, .operator_ = true, .silent = n->server, .silent_ms = silent_ms };

	if (!o)
		abort();
	o->s = s;
	o->cmd = cmd;
	o->what = arena_str(&o->a, what);
	o->account = arena_str(&o->a, account);
	map_count_set(&s->orders, account, map_count(&s->orders, account) + 1);
	call.payload = rec_encode_arena(&o->a, f, in);
	ipc_chan_request(s->state, OP_COMMAND, command_call_fields, &call, NULL, 0, -1, ordered, o);
}

/* --- heartbeats of containers (role/watchdog.h) ---------------------------------------------------------- */

/* Anybody can send one. Only containers that the state has on that node are remembered. Returns the nonce to send back, or 0. */
static int64_t heartbeat_take(struct scheduler *s, struct view_txn *t, struct str datagram)
{
	auto_arena a = ARENA_INIT;
	struct heartbeat beat = { 0 };
	int64_t now = clock_mono_ms();
	bool granted = false;
	struct err e;

	if (rec_decode(&a, datagram, heartbeat_fields, &beat, &e) || beat.ids.n > HEARTBEAT_IDS)
		return 0;
	for (size_t i = 0; i < beat.ids.n; i++) {
		struct str id = beat.ids.v[i], account;
		struct container c = { 0 };

		if (id.n == 64 && view_get_raw(t, &a, key_make(&a, "C", id, STR_NONE, STR_NONE), &account, &e) == 1 &&
		    view_get(t, &a, key_make(&a, "c", account, id, STR_NONE), container_place_fields, &c, &e) == 1 && str_eq(c.node, beat.node)) {
			liveness_heard(&s->liveness, id, now);
			granted |= beat.nonce && !container_awaits_restore(t, account, id);
		}
	}
	if (!granted || now - s->led_ms > HEARTBEAT_STALE_MS)
		return 0;
	liveness_answered(&s->liveness, beat.node, now);
	return beat.nonce;
}

static void heartbeats_read(struct loop_watch *w, uint32_t events)
{
	struct scheduler *s = SCHED_OF(w, heartbeats);
	char datagram[HEARTBEAT_BYTES];

	(void)events;
	for (int i = 0; i < HEARTBEATS_MAX; i++) {
		struct sockaddr_storage from;
		socklen_t size = sizeof from;
		ssize_t n = recvfrom(w->fd, datagram, sizeof datagram, 0, (struct sockaddr *)&from, &size);
		auto_view t = { 0 };
		uint64_t answer = 0;
		struct err e;

		if (n < 0)
			return;
		if (view_begin(s->view, &t, &e) == 0)
			answer = htobe64((uint64_t)heartbeat_take(s, &t, str_make(datagram, (size_t)n)));
		if (answer)
			sendto(w->fd, &answer, sizeof answer, 0, (struct sockaddr *)&from, size);
	}
}

/* All nodes get them, and most when all are overloaded. A new leader replaces nothing before it could have heard them all. */
static void heartbeats_listen(struct scheduler *s, bool leads)
{
	_Static_assert(LOOK_MS + HEARTBEAT_TIMEOUT_MS <= WATCH_REPLACE_MS, "failover would wait for this");
	struct err e;

	if (s->heartbeats.fd < 0)
		return;
	if (!leads) {
		loop_remove(&s->loop, &s->heartbeats);
		return;
	}
	if (!s->heartbeats.added) {
		s->liveness.since_ms = clock_mono_ms();
		if (loop_add(&s->loop, &s->heartbeats, EPOLLIN, &e))
			log_failed("heartbeats cannot be received", &e);
	}
	heartbeats_read(&s->heartbeats, 0);           /* this process may have stood still */
}

/* --- moving --------------------------------------------------------------------------------------------- */

static void move_all(struct scheduler *s, struct view_txn *t, struct arena *a, const struct departures *nodes)
{
	struct move_list all = containers_to_move(t, a, nodes, &s->liveness, clock_mono_ms());
	size_t count = moves_choose(&s->moves, all.v, all.n);

	for (const struct move *m = all.v; m < all.v + count; m++) {
		struct container_move q = move_command(m);

		order(s, m->from, m->silent_ms, m->account, CMD_CONTAINER_MOVE, m->id, container_move_fields, &q);
	}
}

/* Not from a drained node: that one is down by plan. */
static void fail_over_volumes(struct scheduler *s, struct view_txn *t, struct arena *a, const struct node *n)
{
	struct volume_restores all = { 0 };

	if (liveness_holds_lease(&s->liveness, n->id, clock_mono_ms()))
		return;
	if (!str_is(n->availability, "drain"))
		all = volumes_to_fail_over(t, a, n->id, &s->liveness);
	for (const struct volume_restore *r = all.v; r < all.v + all.n; r++)
		order(s, n, WATCH_MOVE_MS, r->account, CMD_RESTORE_BEGIN, r->volume, volume_restore_fields, r);
	s->next_volume_pass = clock_mono_ms() + PASS_MS;
}

static void fail_over_mirrors(struct scheduler *s, struct view_txn *t, struct arena *a, const struct departure *d)
{
	struct drbd_volumes all = drbd_volumes_to_promote(t, a, d->node->id, &s->liveness);

	for (const struct drbd_volume *m = all.v; m < all.v + all.n; m++) {
		struct drbd_volume_step q = drbd_volume_step_of(m, DRBD_VOLUME_PROMOTE);

		q.lease_over = d->verdict.leave;
		order(s, d->node, q.lease_over ? WATCH_MOVE_MS : WATCH_REPLACE_MS, m->account, CMD_DRBD_VOLUME_PROMOTE, m->volume, drbd_volume_step_fields, &q);
	}
}

static void tend_mirrors(struct scheduler *s, struct view_txn *t, struct arena *a, const struct nodes *nodes, const struct departures *lost)
{
	struct drbd_volumes all = { 0 };

	s->next_mirror_pass = clock_mono_ms() + PASS_MS;
	for (size_t i = 0; i < lost->n; i++)
		fail_over_mirrors(s, t, a, &lost->v[i]);
	view_list(t, a, STR(KEY_DRBD_VOLUME "/"), drbd_volume_public_fields, sizeof *all.v, &all, NULL);
	for (const struct drbd_volume *m = all.v; m < all.v + all.n; m++)
		for (const struct node *n = nodes->v; n < nodes->v + nodes->n; n++)
			if (str_eq(n->id, m->home) && drbd_volume_chore(m, n, agreed_now_ns())) {
				struct drbd_volume_step q = drbd_volume_step_of(m, DRBD_VOLUME_REPORT);

				order(s, n, 0, m->account, CMD_DRBD_VOLUME_TEND, m->volume, drbd_volume_step_fields, &q);
			}
}

static void review_standbys(struct scheduler *s, struct view_txn *t, struct arena *a)
{
	struct volume_standbys all = standbys_to_review(t, a);

	s->next_standby_pass = clock_mono_ms() + PASS_MS;
	for (const struct volume_standby *it = all.v; it < all.v + all.n; it++)
		order(s, &(struct node){ 0 }, 0, it->account, CMD_STANDBY_REVIEW, it->volume, by_name_fields, &(struct by_name){ it->volume });
}

/* The books of a node do not count its dormant tasks. */
static bool has_containers(struct view_txn *t, struct arena *a, struct str node)
{
	return view_count(t, key_prefix(a, KEY_UID_RANGE, node)) > 0;
}

/* One that has just joined and said nothing yet has not been silent for longer than it is a node. But only a word brings a lost one back. */
static int64_t silent_for(const struct node *n, int64_t silent_ms)
{
	int64_t member_ms = (agreed_now_ns() - n->joined.ns) / 1000000;

	return silent_ms == INT64_MAX && member_ms >= 0 && !str_is(n->state, "lost") ? member_ms : silent_ms;
}

static bool is_heard(const struct peers *p, const struct node *n, int64_t within_ms)
{
	for (size_t i = 0; i < p->peers.n; i++)
		if (p->peers.v[i].server == n->server)
			return p->peers.v[i].silent_ms < within_ms;
	return false;
}

/* Once the quorum has proved to work without the nodes that shut down, the others can speak for themselves again. */
static void end_absences(struct scheduler *s, struct view_txn *t, struct arena *a, const struct nodes *all, const struct peers *p)
{
	struct str value;

	if (p->leading_ms < LEASE_ASK_MS)
		return;
	for (const struct node *n = all->v; n < all->v + all->n; n++)
		if (n->shutdown && is_heard(p, n, WATCH_LOST_MS))
			return;
	for (const struct node *n = all->v; n < all->v + all->n; n++)
		if (view_get_raw(t, a, key_make(a, KEY_ABSENCE, n->id, STR_NONE, STR_NONE), &value, NULL) == 1 && is_heard(p, n, LOOK_MS))
			order(s, n, 0, STR(OPERATOR_ACCOUNT), CMD_NODE_PRESENT, n->id, by_id_fields, &(struct by_id){ n->id });
}

static void judge(struct scheduler *s, struct arena *a, const struct peers *p)
{
	int64_t now = clock_mono_ms();
	struct nodes all = { 0 };
	struct departures leaving = { 0 }, lost = { 0 };
	size_t verdicts = 0, lost_verdicts = 0;
	bool volumes_due = now >= s->next_volume_pass;
	auto_view t = { 0 };
	struct err e;

	if (view_begin(s->view, &t, &e) || view_list(&t, a, STR("d/"), node_fields, sizeof(*all.v), &all, &e)) {
		log_failed("the state cannot be read", &e);
		return;
	}
	leaving.v = arena_new_n(a, struct departure, all.n);
	lost.v = arena_new_n(a, struct departure, all.n);
	for (size_t i = 0; i < all.n; i++) {
		const struct node *n = &all.v[i];
		struct watch_verdict v;
		size_t k = 0;

		while (k < p->peers.n && p->peers.v[k].server != n->server)
			k++;
		if (k == p->peers.n)
			continue;                     /* it came after we asked */
		v = watch_node(n, silent_for(n, p->peers.v[k].silent_ms), p->leading_ms);
		if (v.state) {
			log_info("a node's state changes", L("node", n->name), L("id", n->id), L("state", v.state), L("silent_ms", p->peers.v[k].silent_ms));
			order(s, n, strcmp(v.state, "lost") == 0 ? WATCH_LOST_MS : 0, STR(OPERATOR_ACCOUNT), CMD_NODE_STATE, n->id, node_update_fields,
			      &(struct node_update){ .id = n->id, .state = str_of(v.state), .unheard = p->peers.v[k].silent_ms == INT64_MAX });
		}
		if (v.leave && v.replace && volumes_due)
			fail_over_volumes(s, &t, a, n);
		if (v.replace) {
			lost.v[lost.n++] = (struct departure){ n, v };
			lost_verdicts += 1 + v.leave;
		}
		if ((v.leave || v.replace) && has_containers(&t, a, n->id)) {
			leaving.v[leaving.n++] = (struct departure){ n, v };
			verdicts += v.leave + v.replace;
		}
	}
	if (leaving.n && (verdicts > s->leaving || now >= s->next_pass)) {
		move_all(s, &t, a, &leaving);
		s->next_pass = clock_mono_ms() + MOVES_PASS_MS;
	}
	s->leaving = verdicts;
	if (lost_verdicts > s->lost || now >= s->next_mirror_pass)
		tend_mirrors(s, &t, a, &all, &lost);
	s->lost = lost_verdicts;
	if (now >= s->next_standby_pass)
		review_standbys(s, &t, a);
	end_absences(s, &t, a, &all, p);
}

/* --- asking --------------------------------------------------------------------------------------------- */

static void answered(void *ctx, struct arena *a, struct ipc_msg *m, const struct err *e)
{
	struct scheduler *s = ctx;
	struct peers p = { 0 };
	struct err bad;

	(void)e;
	s->asking = false;
	if (!m || rec_decode(a, m->body, peers_fields, &p, &bad))
		p.leader = false;
	if (p.leader)
		s->led_ms = s->asked_ms;
	heartbeats_listen(s, p.leader);
	if (liveness_expire(&s->liveness, clock_mono_ms()))
		s->next_pass = s->next_mirror_pass = 0;
	if (service_driver_lead(&s->services, p.leader))
		s->next_pass = 0;
	s->judged_ms = 0;
	if (p.leader && s->state && s->follows) {
		loop_after(&s->loop, &s->look, 0);
	} else if (p.leader && s->state) {
		judge(s, a, &p);
		s->judged_ms = s->asked_ms;
	}
	s->follows = !p.leader;
}

/* A node alone that is what it should be needs nobody to look after it. */
static bool nothing_to_do(const struct nodes *all)
{
	return all->n == 0 || (all->n == 1 && !str_is(all->v[0].state, "lost"));
}

static void look(struct loop_timer *timer)
{
	struct scheduler *s = SCHED_OF(timer, look);
	auto_arena a = ARENA_INIT;
	auto_view t = { 0 };
	struct nodes all = { 0 };
	struct peers q = { 0 };
	struct err e;

	loop_after(&s->loop, &s->look, LOOK_MS);
	if (!s->state || s->asking)
		return;
	if (!s->follows && (view_begin(s->view, &t, &e) || view_list(&t, &a, STR("d/"), node_fields, sizeof(*all.v), &all, &e))) {
		log_failed("the state cannot be read", &e);
		return;
	}
	view_end(&t);
	if (!s->follows && nothing_to_do(&all)) {
		service_driver_lead(&s->services, true);
		s->judged_ms = clock_mono_ms();
		return;
	}
	q.peers.v = arena_new_n(&a, struct peer_heard, all.n);
	for (; q.peers.n < all.n; q.peers.n++)
		q.peers.v[q.peers.n].server = all.v[q.peers.n].server;
	s->asking = true;
	s->asked_ms = clock_mono_ms();
	ipc_chan_request(s->state, OP_PEERS, peers_fields, &q, NULL, 0, ASK_TIMEOUT_MS, answered, s);
}

/* --- channels ------------------------------------------------------------------------------------------- */

static int on_revision(struct ipc_req *r, void *in, struct err *e)
{
	(void)e;
	agreed_time_set(((struct revision *)in)->booted_ns, ((struct revision *)in)->alone);
	view_notify(((struct scheduler *)r->ctx)->view, ((struct revision *)in)->n);
	service_driver_wake(&((struct scheduler *)r->ctx)->services);
	return 0;
}

/* An operator's barrier also gets a look of its own, which finds a lost node that has returned. An account's must not cause one. */
static int on_busy(struct ipc_req *r, void *in, struct err *e)
{
	const struct busy_call *call = in;
	struct scheduler *s = r->ctx;
	bool all = !call->account.n;
	bool is_stale = !s->judged_ms || !service_driver_knows_nodes(&s->services) || (all && s->judged_ms < clock_mono_ms() - call->waited_ms);
	bool has_orders = all ? s->orders.n > 0 : map_count(&s->orders, call->account) > 0;

	(void)e;
	if (is_stale && all)
		loop_after(&s->loop, &s->look, 0);
	return ipc_reply(r, node_busy_fields,
			 &(struct node_busy){ .scheduling = is_stale || has_orders || service_driver_is_busy(&s->services, call->account) }, NULL, 0);
}

static void closed(struct ipc_chan *c, void *ctx, const struct err *why)
{
	struct scheduler *s = ctx;

	(void)why;
	if (c == s->serve) {
		s->serve = NULL;
		loop_stop(&s->loop);                  /* nobody is left to serve for */
	}
	if (c == s->state)
		s->state = NULL;
	if (c == s->node)
		s->node = NULL;
}

static const struct ipc_chan_fns fns = { closed, ipc_log_refused };
static const struct ipc_op ops[] = {
	{ OP_REVISION, ROLE_STATE, revision_fields, sizeof(struct revision), on_revision },
	{ OP_BUSY,     ROLE_NODE,  busy_call_fields, sizeof(struct busy_call), on_busy },
	{ 0 }
};

static int on_channel(struct ipc_req *r, void *in, struct err *e)
{
	unsigned role = ((struct channel *)in)->role;
	int fd = ipc_msg_take(r->msg, 0);
	struct scheduler *s = r->ctx;
	struct ipc_chan **place = role == ROLE_STATE ? &s->state : role == ROLE_NODE ? &s->node : NULL;

	if (fd < 0 || !place) {
		if (fd >= 0)
			close(fd);
		return err_set(e, EBADMSG, "a channel to role %u", role);
	}
	ipc_chan_free(*place);
	*place = ipc_chan_new(&s->loop, fd, role, ops, &fns, s, e);
	return *place ? 0 : -1;
}

static const struct ipc_op serve_ops[] = {
	{ OP_CHANNEL, ROLE_SERVE, channel_fields, sizeof(struct channel), on_channel },
	{ 0 }
};

/* --- starting ------------------------------------------------------------------------------------------- */

static void on_signal(struct loop_watch *w, uint32_t events)
{
	(void)events;
	loop_stop(&SCHED_OF(w, signals)->loop);
}

static int start(struct scheduler *s, char **argv, struct err *e)
{
	static const int signals[] = { SIGTERM, SIGINT, 0 };
	unsigned uid = (unsigned)strtoul(argv[2], NULL, 10);
	int serve = spawn_fd("serve", 0);

	signal(SIGPIPE, SIG_IGN);
	arena_keep_blocks(true);
	s->look.fire = look;
	if (serve < 0)
		return err_set(e, EINVAL, "the scheduler role is started by serve");
	s->view = view_open(argv[1], VIEW_TIMEOUT_MS, e);
	if (!s->view || loop_init(&s->loop, e))
		return -1;
	s->signals = (struct loop_watch){ .fd = loop_signals(signals, e), .ready = on_signal };
	if (s->signals.fd < 0 || loop_add(&s->loop, &s->signals, EPOLLIN, e) || (uid && confine(&confine_scheduler, uid, "", e)))
		return -1;
	service_driver_init(&s->services, &s->loop, s->view, &s->state);
	s->liveness.since_ms = clock_mono_ms();
	s->heartbeats = (struct loop_watch){ .fd = spawn_fd("heartbeats", 0), .ready = heartbeats_read };
	s->serve = ipc_chan_new(&s->loop, serve, ROLE_SERVE, serve_ops, &fns, s, e);
	if (!s->serve)
		return -1;
	ipc_chan_event(s->serve, OP_READY, NULL, NULL, NULL, 0);
	look(&s->look);
	return 0;
}

int role_scheduler(int argc, char **argv)
{
	static struct scheduler s;
	struct err e = { 0 };
	bool failed;

	log_open("scheduler", 2, LOG_INFO);
	if (argc < 3) {
		err_set(&e, EINVAL, "the scheduler role needs a directory and a user id");
		log_failed("scheduler role cannot start", &e);
		return 2;
	}
	if (start(&s, argv, &e)) {
		log_failed("scheduler role cannot start", &e);
		return 1;
	}
	failed = loop_run(&s.loop, &e) != 0;
	if (failed)
		log_failed("scheduler role failed", &e);
	ipc_chan_free(s.serve);
	ipc_chan_free(s.state);
	ipc_chan_free(s.node);
	map_release(&s.orders);
	service_driver_release(&s.services);
	moves_release(&s.moves);
	liveness_release(&s.liveness);
	view_close(s.view);
	loop_release(&s.loop);
	return failed;
}
