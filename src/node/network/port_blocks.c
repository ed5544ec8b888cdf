#include "node/network/port_blocks.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/map_values.h"
#include "base/version.h"
#include "node/child.h"
#include "node/report.h"
#include "os/fd.h"
#include "os/machine.h"
#include "overlay/port_blocks.h"
#include "store/account/tenancy.h"
#include "store/view_records.h"

#include <errno.h>
#include <stdlib.h>
#include <sys/param.h>

#define LOOK_MS       1000
#define LOOK_SOON_MS  250 /* while connections are being opened */
#define ASK_AGAIN_MS  10000
#define CENSUS_MS     (600 * 1000)       /* at least, while a block may become free */
#define REST_FACTOR   20                 /* times as long as a census has taken */
#define HEADROOM      4                  /* times as many ports as are in use */
#define KEEP_MS       (24 * 3600 * 1000) /* an unused block; this bounds the history */
#define KEEP_SHORT_MS (3600 * 1000)      /* the same while half of all ports are held */
#define LARGEST_FIRST 3                  /* the size of a first block on an empty node */

/* An account. A set of its blocks has a bit for each size. */
struct holder {
	struct port_owner owner;
	struct arena arena;
	struct str login, id;
	int wanted;        /* a size */
	unsigned watched;  /* the blocks that have been out of use since the last census began */
	unsigned returned; /* those that are on their way back, and must not be used again */
	int64_t load;      /* the ports in use towards one server, at most */
	uint64_t opened, opened_at_census;
	int64_t ran_ms, needed_ms; /* when it last had a container here, and need of `wanted` */
	int64_t ask_ms;            /* not before that */
	bool is_asking, is_refused;
};

static struct {
	struct node_role *node;
	struct loop_timer timer;
	bool on;
	struct map holders; /* by the account's id */
	int64_t held_ports;
	int64_t flows; /* in conntrack, when the new connections were last counted */
	bool is_read, is_applied, has_failed;
	bool may_ask, is_asking, has_old_addresses;
	int64_t ask_ms;
	struct arena arena; /* of `owners` */
	struct port_owners owners;

	struct loop_watch child; /* takes the census; fd -1: none */
	struct port_census census;
	bool is_counted, is_due; /* there has been one since the table was made; another is due */
	int64_t began_ms, rest_ms;

	/* The conntrack entries of a network outlast it, and would serve the next one that gets its
	 * uplink. So that waits for a census. These count the networks that have gone. */
	size_t gone, gone_at_census, gone_swept;
	struct map waiting; /* login -> `gone` when its last network was made */
} self = { .child.fd = -1 };

#define EACH_HOLDER(h) for (size_t at_ = 0; ((h) = map_next_value(&self.holders, &at_));)

/* --- what an account needs --- */

static bool is_short(void)
{
	return self.held_ports > PORT_BLOCKS_PORTS / 2;
}

static bool is_long_ago(int64_t ms)
{
	return clock_mono_ms() - ms > (is_short() ? KEEP_SHORT_MS : KEEP_MS);
}

/* What an account gets before it has shown a need: the more accounts, the less. */
static int first_size(void)
{
	size_t n = self.holders.n;

	return n <= 4 ? LARGEST_FIRST : n <= 16 ? 2 : n <= 128 ? 1 : 0;
}

static void need(struct holder *h, int64_t ports)
{
	int size = MAX(port_block_size(HEADROOM * ports), first_size());

	if (size < h->wanted && !is_long_ago(h->needed_ms))
		return;
	if (size != h->wanted) {
		h->ask_ms = 0;
		self.is_applied = false;
	}
	h->wanted = size;
	h->needed_ms = clock_mono_ms();
}

static bool holds(const struct holder *h, int size)
{
	return h->owner.first[size] && !(h->returned >> size & 1);
}

/* The smallest block that is large enough, or else the largest. */
static int size_to_use(const struct holder *h)
{
	int best = -1;

	for (int size = 0; size < PORT_BLOCK_SIZES && best < h->wanted; size++)
		best = holds(h, size) ? size : best;
	return is_long_ago(h->ran_ms) ? -1 : best;
}

static bool is_surplus(const struct holder *h, int size)
{
	return holds(h, size) && size != h->owner.size && (size > h->wanted || h->owner.size < 0);
}

static struct holder *holder_get(struct str login, struct str id)
{
	struct holder *h = map_get(&self.holders, id);

	if (h)
		return h;
	h = or_die(calloc(1, sizeof *h));
	map_put(&self.holders, id, h);
	h->login = arena_str(&h->arena, login);
	h->id = arena_str(&h->arena, id);
	h->owner.size = -1;
	h->wanted = first_size();
	h->ran_ms = h->needed_ms = clock_mono_ms();
	self.is_applied = false;
	return h;
}

/* Empty if there is no such account. */
static struct str account_id(struct view_txn *t, struct arena *a, struct str login)
{
	struct account account = { 0 };

	view_get(t, a, key_make(a, KEY_ACCOUNT, login), account_fields, &account, NULL);
	return account.id;
}

/* Notes that the account has a container here. NULL if the account is gone. */
static struct holder *holder_running(struct view_txn *t, struct str login)
{
	auto_arena a = ARENA_INIT;
	struct str id = account_id(t, &a, login);
	struct holder *h = id.n ? holder_get(login, id) : NULL;

	if (!h)
		return NULL;
	h->ran_ms = clock_mono_ms();
	self.is_applied &= h->owner.size == size_to_use(h);
	return h;
}

static void running_note(struct node_role *n, struct view_txn *t)
{
	auto_map seen = { 0 };
	const struct local *l;

	for (size_t at = 0; (l = map_next_value(&n->locals, &at));)
		if (l->rec.endpoints.n && !map_put(&seen, l->account, n))
			holder_running(t, l->account);
}

/* --- the state and the kernel --- */

static int held_read(struct node_role *n, struct view_txn *t, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct port_uses held = { 0 };
	struct holder *h;

	if (view_list(t, &a, key_prefix(&a, KEY_PORT_BLOCK, n->id), port_use_fields, sizeof *held.v,
	              &held, e))
		return -1;
	self.held_ports = 0;
	EACH_HOLDER(h)
	memset(h->owner.first, 0, sizeof h->owner.first);
	for (const struct port_use *use = held.v; use < held.v + held.n; use++) {
		int size = port_block_size(use->ports);

		h = holder_get(use->account, use->account_id);
		h->owner.first[size] = (uint16_t)use->first;
		if (!self.is_counted) /* an earlier process may have seen the need */
			h->wanted = MAX(size, h->wanted);
		self.held_ports += use->ports;
	}
	self.is_read = true;
	self.is_applied = false;
	return 0;
}

/* Those of an account that has been removed would be of the next one with its login. */
static int networks_read(struct view_txn *t, struct holder *h, struct err *e)
{
	auto_arena a = ARENA_INIT;
	auto_records all = view_keys(t, key_prefix(&a, KEY_NETWORK, h->login), e);
	bool exists = str_eq(account_id(t, &a, h->login), h->id);

	h->owner.networks = (struct strs){ 0 };
	while (exists && view_keys_next(&all))
		strs_add(&self.arena, &h->owner.networks, arena_str(&self.arena, all.name));
	return all.failed ? -1 : 0;
}

static bool holder_is_over(const struct holder *h)
{
	static const uint16_t none[PORT_BLOCK_SIZES];

	return !h->is_asking && (!self.on || is_long_ago(h->ran_ms)) &&
	       memcmp(h->owner.first, none, sizeof none) == 0;
}

/* After `tenants` is turned off, the table stays until the record says that no block is held. */
static int apply(struct node_role *n, struct view_txn *t, struct err *e)
{
	struct holder *h;

	if (!self.is_read && held_read(n, t, e))
		return -1;
	if (self.is_applied)
		return 0;
	arena_release(&self.arena);
	self.owners = (struct port_owners){ 0 };
	EACH_HOLDER(h)
	{
		if (holder_is_over(h)) {
			map_del(&self.holders, h->id);
			arena_release(&h->arena);
			free(h);
			continue;
		}
		h->owner.size = size_to_use(h);
		if (h->owner.size >= 0)
			h->watched &= ~(1u << h->owner.size);
		if (networks_read(t, h, e))
			return -1;
		ARENA_APPEND(&self.arena, &self.owners, &h->owner);
	}
	if (overlay_port_blocks_set(n->overlay, self.on || self.held_ports ? &self.owners : NULL,
	                            e))
		return -1;
	self.is_applied = self.may_ask = true;
	return 0;
}

/* --- the leader --- */

static void answered(void *ctx, const struct err *e, struct str payload)
{
	struct holder *h;

	(void)ctx;
	(void)payload;
	self.is_asking = self.is_read = false;
	self.is_due |= self.census.has_strays;
	self.ask_ms = e ? clock_mono_ms() + LOOK_MS : 0;
	self.has_old_addresses &= e != NULL;
	EACH_HOLDER(h)
	{
		if (!e)
			h->returned = 0;
		if (!e && h->is_asking) {
			h->ask_ms = clock_mono_ms() + ASK_AGAIN_MS;
			h->is_refused = true; /* unless it has a block now */
		}
		h->is_asking = false;
	}
}

static void request_add(struct arena *a, struct port_request *q, struct holder *h)
{
	struct port_use use = { .account = h->login, .account_id = h->id };

	for (int size = 0; size < PORT_BLOCK_SIZES; size++) {
		use.first = h->owner.first[size];
		if (use.first && (h->returned >> size & 1))
			ARENA_APPEND(a, &q->returned, use);
	}
	if (!self.on || holds(h, h->wanted) || is_long_ago(h->ran_ms) ||
	    clock_mono_ms() < h->ask_ms || q->wanted.n == PORT_UNITS)
		return;
	use.ports = PORT_BLOCK_PORTS(h->wanted);
	ARENA_APPEND(a, &q->wanted, use);
	h->is_asking = true;
}

static void ask(struct node_role *n)
{
	struct port_request q = { .busy = str_make(self.census.busy, sizeof self.census.busy) };
	auto_arena a = ARENA_INIT;
	struct holder *h;

	if (!self.may_ask || self.is_asking || (self.on && !self.is_counted) ||
	    clock_mono_ms() < self.ask_ms)
		return;
	self.may_ask = false;
	EACH_HOLDER(h)
	request_add(&a, &q, h);
	self.is_asking = q.wanted.n || q.returned.n || self.has_old_addresses ||
	                 (!self.on && self.held_ports);
	if (self.is_asking)
		node_command(n, STR(OPERATOR_ACCOUNT), CMD_PORT_BLOCKS, port_request_fields, &q,
		             answered, NULL);
}

/* --- the census --- */

static bool churns(const struct holder *h, struct port_load load)
{
	int quarter = h->owner.size < 0 ? 0 : PORT_BLOCK_PORTS(h->owner.size) / HEADROOM;

	return load.all > quarter && load.open < quarter;
}

/* Closed connections count only while there are ports to spare. Otherwise the census ends them. */
static void census_follow(struct holder *h)
{
	struct port_load most = { 0 };

	for (int size = 0; size < PORT_BLOCK_SIZES; size++) {
		struct port_load load = self.census.load[h->owner.first[size] / PORT_UNIT];

		if (!load.all && !self.is_asking && (h->watched >> size & 1) && is_surplus(h, size))
			h->returned |= 1u << size;
		if (size == h->owner.size)
			h->load = MAX(load.open, MIN(load.all, PORT_BLOCK_PORTS(size) / HEADROOM));
		most = (struct port_load){ MAX(most.all, load.all), MAX(most.open, load.open) };
	}
	if (h->opened > h->opened_at_census)
		h->load += (int64_t)(h->opened - h->opened_at_census);
	need(h, is_short() ? most.open : most.all);
	if (h->owner.churns != churns(h, most)) {
		h->owner.churns = !h->owner.churns;
		self.is_applied = false;
	}
}

static void census_done(struct loop_watch *w, uint32_t events)
{
	bool whole = read(w->fd, &self.census, sizeof self.census) == sizeof self.census;
	int64_t now = clock_mono_ms();
	struct holder *h;

	(void)events;
	loop_remove(&self.node->loop, w);
	fd_close(&w->fd);
	self.rest_ms = now + REST_FACTOR * (now - self.began_ms);
	self.is_due |= !whole;
	if (!whole)
		return;
	self.is_counted = self.may_ask = true;
	self.gone_swept = self.gone_at_census;
	if (self.gone_swept == self.gone)
		map_release(&self.waiting);
	EACH_HOLDER(h)
	census_follow(h);
	scan_within(self.node, 0);
}

static _Noreturn void census_take(const struct node_role *n, int out)
{
	struct err e;

	if (overlay_port_blocks_census(n->overlay, &self.owners, &self.census, &e))
		log_failed("the use of source ports cannot be counted", &e);
	else
		fd_write_all(out, &self.census, sizeof self.census);
	_exit(0);
}

static void census_begin(struct node_role *n)
{
	struct node_child child = { "triton-ports", .dies_with_node = true,
		                    .channel = SOCK_SEQPACKET | SOCK_NONBLOCK };
	struct holder *h;
	pid_t pid;

	if (self.child.fd >= 0 || !self.is_applied)
		return;
	pid = node_fork(child, &self.child.fd, NULL);
	if (pid == 0)
		census_take(n, self.child.fd);
	self.child.ready = census_done;
	if (pid < 0 || loop_add(&n->loop, &self.child, EPOLLIN, NULL)) {
		fd_close(&self.child.fd);
		return;
	}
	self.began_ms = clock_mono_ms();
	self.gone_at_census = self.gone;
	self.is_due = false;
	EACH_HOLDER(h)
	{
		h->opened_at_census = h->opened;
		h->watched = h->owner.size < 0 ? ~0u : ~(1u << h->owner.size);
	}
}

/* The kernel counts each account's new connections, so a census is needed only when they could have
 * filled half of a block. Returns whether there are any. */
static bool opened_follow(struct node_role *n)
{
	int64_t flows = machine_node_flows();
	struct holder *h;
	bool any = false;

	if (!self.is_applied || flows == self.flows ||
	    overlay_port_blocks_count(n->overlay, &self.owners, NULL))
		return false;
	self.flows = flows;
	EACH_HOLDER(h)
	{
		uint64_t more = h->owner.opened - (h->owner.opened < h->opened ? 0 : h->opened);

		h->opened = h->owner.opened;
		if (!more || h->owner.size < 0)
			continue;
		any = true;
		h->load += (int64_t)more;
		self.is_due |= h->load >= PORT_BLOCK_PORTS(h->owner.size) / 2;
	}
	return any;
}

/* --- the rounds --- */

static void advance(struct node_role *n, struct view_txn *t)
{
	struct err e;
	bool failed = apply(n, t, &e);

	if (failed && !self.has_failed)
		log_failed("accounts do not have their source ports", &e);
	self.has_failed = failed;
	if (failed)
		return;
	if (self.on && (self.is_due || !self.is_counted) && clock_mono_ms() >= self.rest_ms)
		census_begin(n);
	ask(n);
}

static void look(struct loop_timer *timer)
{
	struct node_role *n = self.node;
	auto_view t = { 0 };

	if (n->stopping || (!self.on && !self.held_ports))
		return;
	loop_after(&n->loop, timer, opened_follow(n) ? LOOK_SOON_MS : LOOK_MS);
	if (view_begin(n->view, &t, NULL) == 0)
		advance(n, &t);
}

/* Before this node has registered, its state may be old, and the kernel's table is right. */
static bool switch_read(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct cluster cluster = { 0 };
	struct tenancy tenancy;
	bool on;

	if (!n->settled || n->stopping || tenancy_read(t, &a, &tenancy, NULL) ||
	    (tenancy.on && view_cluster(t, &a, &cluster, NULL) < 0))
		return false;
	on = tenancy.on && cluster.records >= RECORDS_0_9;
	self.node = n;
	self.timer.fire = look;
	if (on != self.on) {
		self.on = on;
		self.is_read = self.is_counted = false;
		if (on)
			running_note(n, t);
	}
	if (!self.timer.slot && (on || self.held_ports))
		loop_after(&n->loop, &self.timer, LOOK_MS);
	return true;
}

void port_blocks_sync(struct node_role *n, struct view_txn *t)
{
	if (switch_read(n, t))
		advance(n, t);
}

/* All blocks of a node have the same addresses. */
static bool addresses_are_old(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	auto_records held =
		view_records(t, key_prefix(&a, KEY_PORT_BLOCK, n->id), port_use_fields, NULL);
	struct node node = { 0 };
	struct strs addresses;
	struct port_use use;

	if (!RECORDS_NEXT(&held, &use) ||
	    view_get(t, &a, key_make(&a, KEY_NODE, n->id), node_fields, &node, NULL) != 1)
		return false;
	addresses = port_use_addresses(&a, &node);
	return !strs_eq(&addresses, &use.addresses);
}

void port_blocks_sweep(struct node_role *n, struct view_txn *t)
{
	bool may_free = self.census.has_strays;
	struct holder *h;

	if (!self.on)
		return;
	running_note(n, t);
	self.may_ask = true;
	self.has_old_addresses = addresses_are_old(n, t);
	EACH_HOLDER(h)
	{
		self.is_applied &= h->owner.size == size_to_use(h) && !holder_is_over(h);
		may_free |= h->wanted > first_size();
		for (int size = 0; size < PORT_BLOCK_SIZES; size++)
			may_free |= is_surplus(h, size);
	}
	self.is_due |= may_free && clock_mono_ms() - self.began_ms > CENSUS_MS;
}

void port_blocks_network_added(struct str account)
{
	self.is_applied &= !self.on;
	if (self.on && self.gone != self.gone_swept)
		map_count_set(&self.waiting, account, self.gone);
}

void port_blocks_network_gone(void)
{
	if (!self.on)
		return;
	self.gone++;
	self.is_due = true;
	self.is_applied = false;
}

bool port_blocks_later(struct node_role *n, struct view_txn *t, const struct container *c)
{
	bool waits_for_census = map_count(&self.waiting, c->account) > self.gone_swept;
	struct holder *h;

	if (!self.on || !c->id.n || !c->endpoints.n || !(h = holder_running(t, c->account)))
		return false;
	if (clock_mono_ms() >= h->ask_ms)
		h->is_refused = false;
	self.may_ask |= h->owner.size < 0;
	advance(n, t);
	if (waits_for_census)
		census_begin(n);
	if (self.has_failed || (!waits_for_census && (h->owner.size >= 0 || h->is_refused)))
		return false;
	scan_within(n, LOOK_MS);
	return true;
}

int port_blocks_prepare(struct node_role *n, struct view_txn *t, const struct container *c,
                        struct err *e)
{
	const struct holder *h;

	if (!self.on || !c->endpoints.n || !(h = holder_running(t, c->account)))
		return 0;
	if (apply(n, t, e))
		return -1;
	if (h->owner.size < 0 && h->is_refused)
		return err_set(
			e, ENOSPC,
			"this node has no source ports left for account %.*s, since too many "
			"accounts have containers on it; use another node",
			STR_ARG(c->account));
	return 0;
}
