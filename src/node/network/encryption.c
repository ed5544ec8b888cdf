/* The node's part in encryption (model/network/encryption.h): keeps its tunnel at the data center's
 * stage, and reports how far it is. A node without peers needs no tunnel, and makes none. The
 * containers' MTU follows the stage and the other nodes (overlay/mtu.h). */
#include "node/network/sync.h"

#include "base/clock.h"
#include "base/fd.h"
#include "base/find.h"
#include "base/log.h"
#include "base/map_values.h"
#include "codec/hex.h"
#include "model/container/vm.h"
#include "model/network/ifname.h"
#include "node/container/life.h"
#include "node/network/net.h"
#include "node/report.h"
#include "os/ns.h"
#include "overlay/mtu.h"
#include "overlay/tunnel.h"

#include <errno.h>
#include <sys/param.h>

#define REPAIR_MS    5000
#define BUSY_MS      250   /* between looks while something is awaited */
#define RESTART_MS   2500  /* half of the time between WireGuard's tries */
#define HANDSHAKE_MS 12000 /* WireGuard has tried three times by then */

static struct {
	struct node_role *n;
	struct loop_timer timer;
	int64_t stage;     /* of the last look */
	int64_t silent_ms; /* since when a peer is without a handshake; 0: none is */
	bool begun, due, closed, reporting;
	bool restarted; /* the handshakes, since silent_ms */
	bool present;   /* the kernel may have parts of a tunnel */
	bool mtu_stale; /* of running containers */
	struct handshake_ages ages;
	struct err said;
} self;

struct str encryption_capability(const struct node_role *n)
{
	static struct err lack;

	return tunnel_probe(n->address, &lack) ? str_of(lack.msg) : STR(WIREGUARD_READY);
}

static void look_again(struct loop_timer *t)
{
	(void)t;
	self.due = true;
	scan_within(self.n, 0);
}

/* --- the MTU of running containers --- */

static int adjust_container(struct local *l, struct view_txn *t, struct err *e)
{
	pid_t init = life_init(l);
	auto_fd netns = init ? ns_open(init, "net", NULL) : -1;

	for (size_t i = 0; netns >= 0 && i < l->rec.endpoints.n; i++) {
		const struct endpoint_settings *ep = &l->rec.endpoints.v[i];
		bool found, own_address;
		char ifname[16];

		endpoint_ifname(ep, ifname);
		if (net_ensure(l->n, t, l->account, ep->network_id, &found, &own_address, e) ||
		    overlay_mtu_adjust(l->n->overlay, ep->network_id, ifname, netns, e))
			return -1;
	}
	return 0;
}

/* A VM's guest would not follow. Returns whether a child may still attach one with the old MTU. */
static bool adjust_containers(struct node_role *n, struct view_txn *t)
{
	bool unfinished = false;
	struct err e;
	struct local *l;

	for (size_t at = 0; (l = map_next_value(&n->locals, &at));) {
		unfinished |= l->phase == STARTING || l->connecting || l->unheard;
		if (l->phase == RUNNING && !container_is_vm(&l->rec) && adjust_container(l, t, &e))
			log_failed("a container keeps its MTU until it restarts", &e,
			           L("id", l->id));
	}
	return unfinished;
}

static int follow_nodes(struct node_role *n, struct view_txn *t, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct nodes all = { 0 };
	int64_t narrowest = UINT16_MAX;

	if (view_nodes(t, &a, &all, e))
		return -1;
	for (const struct node *it = all.v; it < all.v + all.n; it++)
		if (it->mtu >= plan_mtu(0) && !str_eq(it->id, n->id))
			narrowest = MIN(narrowest, it->mtu);
	if (overlay_mtu_limit(n->overlay, (int)narrowest, self.stage != ENCRYPTION_OFF))
		self.mtu_stale = self.due = true;
	return 0;
}

/* --- reports --- */

static void reported(void *ctx, const struct err *e, struct str payload)
{
	(void)ctx;
	(void)payload;
	self.reporting = false;
	if (e)
		log_failed("the state of this node's tunnel could not be reported", e);
	if (!self.closed)
		loop_after(&self.n->loop, &self.timer, e ? REPAIR_MS : 0);
}

static void report(struct node_role *n, const struct nodes *all, const struct tunnel_report *r)
{
	const struct node *own = FIND_BY(all, id, n->id);

	if (!own || self.reporting ||
	    (own->tunnel.stage == r->stage && str_eq(own->tunnel.key, r->key) &&
	     str_eq(own->tunnel.problem, r->problem)))
		return;
	self.reporting = true;
	node_command(n, STR(OPERATOR_ACCOUNT), CMD_TUNNEL_REPORT, tunnel_report_fields, r, reported,
	             NULL);
}

static void log_once(const struct err *problem)
{
	if (problem->code && strcmp(problem->msg, self.said.msg) != 0)
		log_failed("traffic between nodes cannot be encrypted", problem);
	self.said = *problem;
}

/* --- the tunnel --- */

static const struct tunnel_peer *first_silent(const struct tunnel_plan *p)
{
	for (const struct tunnel_peer *peer = p->peers; peer < p->peers + p->n; peer++)
		if (encryption_waits_for(peer->node) && !peer->wireguard.handshake)
			return peer;
	return NULL;
}

/* Traffic must not move to a tunnel that a firewall blocks, so the first stage counts as reached
 * only after a handshake with each peer. */
static void check_handshakes(const struct tunnel_plan *p, struct tunnel_report *r, struct err *e)
{
	const struct tunnel_peer *silent = first_silent(p);
	int64_t now = clock_mono_ms();

	self.silent_ms = !silent ? 0 : self.silent_ms ?: now;
	if (!silent)
		return;
	if (p->stage == ENCRYPTION_LINKED)
		r->stage = ENCRYPTION_OFF;
	if (now - self.silent_ms < HANDSHAKE_MS)
		loop_after(&self.n->loop, &self.timer, BUSY_MS);
	else if (silent->has_key)
		err_set(e, ETIMEDOUT,
		        "no WireGuard handshake with node %.*s; allow UDP port %u between nodes",
		        STR_ARG(silent->node->name), silent->wireguard.port);
}

/* Two nodes learn each other's keys at the same moment. Handshakes that cross both fail, and the
 * kernel drops a retry within 5 s of its response and sets no new timer. So one side restarts. */
static bool take_restart(void)
{
	bool before = self.restarted;

	self.restarted = self.silent_ms && clock_mono_ms() - self.silent_ms >= RESTART_MS;
	return self.restarted && !before;
}

/* Fills in `r`, but for the problem, which is in `e`. False: clear text is not blocked. */
static bool apply(struct node_role *n, struct arena *a, const struct nodes *all,
                  struct tunnel_report *r, struct err *e)
{
	struct tunnel_plan plan = tunnel_plan(a, self.stage, n->id, n->address, all);
	static const uint8_t no_key[WIREGUARD_KEY_BYTES];
	uint8_t key[WIREGUARD_KEY_BYTES] = { 0 };

	if (self.stage == ENCRYPTION_OFF) {
		self.present = self.present && tunnel_remove(n->overlay, e);
		self.silent_ms = 0;
		handshake_ages_release(&self.ages);
		return true;
	}
	if (!plan.n && !self.present) {
		r->stage = self.stage;
		return true;
	}
	self.present = true;
	if (tunnel_guard(n->overlay, &plan, e))
		return self.stage != ENCRYPTION_ENFORCED;
	plan.restart_handshakes = take_restart();
	if (tunnel_ensure(n->overlay, &plan, &self.ages, key, e) == 0) {
		r->stage = self.stage;
		check_handshakes(&plan, r, e);
	}
	if (memcmp(key, no_key, sizeof key) != 0)
		r->key = hex_encode(a, str_make(key, sizeof key));
	return true;
}

static void set_stage(struct node_role *n, int64_t stage)
{
	if (!self.begun) {
		self.n = n;
		self.timer.fire = look_again;
		self.present = tunnel_exists(n->overlay);
		self.begun = self.due = self.mtu_stale = true;
	}
	if (stage == self.stage)
		return;
	self.stage = stage;
	self.due = true;
}

bool encryption_sync(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct tunnel_report r = { 0 };
	struct cluster dc = { 0 };
	struct nodes all = { 0 };
	struct err e = { 0 };
	bool safe;

	if (self.closed)
		return true;
	if (view_cluster(t, &a, &dc, &e) < 0) {
		scan_within(n, BUSY_MS);
		return false;
	}
	set_stage(n, dc.encryption_stage);
	if ((self.due || n->nodes_dirty) && follow_nodes(n, t, &e)) {
		self.due = true;
		scan_within(n, BUSY_MS);
		return false;
	}
	if (!self.due && !(self.stage && (n->nodes_dirty || n->remotes_dirty) && !n->alone))
		return true;
	safe = view_nodes(t, &a, &all, &e) == 0 && apply(n, &a, &all, &r, &e);
	self.due = !safe;
	self.mtu_stale = self.mtu_stale && (!safe || adjust_containers(n, t));
	if (!self.timer.slot && (self.present || self.mtu_stale || !safe))
		loop_after(&n->loop, &self.timer, REPAIR_MS);
	log_once(&e);
	r.problem = str_of(e.msg);
	report(n, &all, &r);
	return safe;
}

void encryption_close(struct node_role *n)
{
	struct err e;

	self.closed = true;
	if (n->overlay && tunnel_exists(n->overlay) && tunnel_remove(n->overlay, &e))
		log_failed("the tunnel to other nodes could not be removed", &e);
}
