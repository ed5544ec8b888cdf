#include "node/network/door.h"

#include "base/agreed_time.h"
#include "base/clock.h"
#include "base/fd.h"
#include "base/log.h"
#include "base/map_values.h"
#include "codec/crypto/privkey.h"
#include "codec/rec.h"
#include "door/listen.h"
#include "node/container/life.h"
#include "node/network/door_inquiry.h"
#include "node/network/door_plan.h"
#include "node/network/remotes.h"
#include "node/report.h"
#include "os/net/netns.h"
#include "overlay/door_source.h"
#include "store/door/door_source.h"
#include "store/view_records.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <sys/param.h>

#define CONNECT_MS    20
#define REACH_MS      100
#define RETRY_MS      1000
#define ORDER_LOOK_MS 600000 /* the wall clock may be set meanwhile */
#define ANSWER_MS     10000  /* then a door that owes an answer is a problem */
#define OPENING_MS    10000  /* then a new door opens, even if more is to come */
#define LINKS_MAX     4      /* more than one only during an update */

struct door_link {
	struct node_role *n;
	char container[65];      /* empty: unused */
	struct loop_watch watch; /* fd -1: not connected */
	int64_t pause_ms, connect_ms;
	bool seen;     /* its container still runs */
	bool floating; /* it listens on its own address */
	bool greeted;
	bool waiting;    /* for the answer to a plan */
	bool stale;      /* the routes have changed since its last plan */
	bool leaves_out; /* its last plan left out routes for good */
	bool has_nodes;  /* it has `self.nodes` */
	int64_t greeted_ms;
	int64_t next_plan_ms; /* when the rest of its routes is due; 0: nothing is left */
	int64_t owed_ms;      /* since when it owes a greeting or an answer; 0: it does not */
	char problem[DOOR_ERROR_MAX]; /* with its last plan */
	bool serving, ordering, inquires;
	bool stopping;      /* it finishes its requests, and follows no more plans */
	signal_fn *deliver; /* set while its stop signal waits for the ports to close */
	bool measures;
	struct delivery delivery;
	struct map draining;
	struct map open; /* HOST/PATH of an active route -> its open requests, plus one */
};

static struct {
	struct door_link links[LINKS_MAX];
	size_t count;
	int listeners[DOOR_LISTENERS];
	bool listening, complained, news;
	struct loop_timer closing;

	int64_t noted_ms; /* when the plans' problem was last reported */

	bool on_managers;
	struct ip floating;
	struct door_routes routes;
	struct arena arena; /* of `nodes` */
	struct pairs nodes; /* as in a plan */
	struct ip source;   /* of the door's connections, as this node sees them */

	bool claiming;
	int64_t claim_ms;  /* not before */
	char claimed[254]; /* the name that this node asks for, or may order */
	struct inquiry_round round, self_checks;
} self;

/* The link in use after `k`, or with NULL the first. */
static struct door_link *link_next(struct door_link *k)
{
	for (k = k ? k + 1 : self.links; k < self.links + LINKS_MAX; k++)
		if (k->container[0])
			return k;
	return NULL;
}

static void reported(void *ctx, const struct err *e, struct str payload)
{
	(void)ctx;
	(void)payload;
	if (e)
		log_failed("a report of the door was not recorded", e);
}

static void report(struct node_role *n, const struct door_report *r)
{
	node_command(n, STR(OPERATOR_ACCOUNT), CMD_DOOR_REPORT, door_report_fields, r, reported,
	             NULL);
}

static void answers_report(struct node_role *n, const struct door_reports *all)
{
	for (size_t i = 0; i < MIN(all->n, DOOR_NAMES_MAX); i++)
		report(n, &all->v[i]);
}

/* --- links to the doors of this node --- */

static void link_close(struct door_link *k)
{
	if (k->watch.fd >= 0)
		loop_remove(&k->n->loop, &k->watch);
	fd_close(&k->watch.fd);
	delivery_release(&k->delivery);
	map_release(&k->draining);
	map_release(&k->open);
	self.news = true;
	k->greeted = k->waiting = k->serving = k->ordering = k->has_nodes = false;
	k->stale = true;
	k->owed_ms = k->owed_ms ?: clock_mono_ms();
}

static void greeting_take(struct door_link *k, const struct door_state *state)
{
	k->greeted = true;
	k->greeted_ms = clock_mono_ms();
	k->owed_ms = 0;
	k->delivery.takes_changes = state->takes_changes;
	for (size_t i = 0; i < MIN(state->hosts.n, DOOR_NAMES_MAX); i++)
		delivery_doubt(&k->delivery, state->hosts.v[i]);
}

static void answer_take(struct door_link *k, const struct door_state *state)
{
	k->waiting = false;
	k->owed_ms = 0;
	delivery_confirm(&k->delivery);
	for (size_t i = 0; i < state->homeless.n; i++) {
		struct str host = state->homeless.v[i];

		if (!map_get(&k->delivery.hosts, host))
			continue;
		delivery_doubt(&k->delivery, host);
		k->next_plan_ms = k->next_plan_ms ?: clock_mono_ms() + RETRY_MS;
		snprintf(k->problem, sizeof k->problem,
		         "its door has no room for %.*s, since it takes %d routes; remove some",
		         STR_ARG(str_head(host, 100)), DOOR_NAMES_MAX);
	}
	if (!state->homeless.n && !k->leaves_out)
		k->problem[0] = 0;
}

static void state_take(struct door_link *k, struct ipc_msg *m, const struct door_state *state)
{
	uint64_t open;

	if (!k->greeted && !self.listening && m->nfds == DOOR_LISTENERS &&
	    door_listen_resume(m->fds)) {
		for (size_t i = 0; i < DOOR_LISTENERS; i++)
			self.listeners[i] = ipc_msg_take(m, i);
		self.listening = true;
	}
	if (!k->greeted)
		greeting_take(k, state);
	if (state->planned)
		answer_take(k, state);
	k->serving = state->serving;
	k->ordering = state->ordering;
	k->inquires = state->inquires;
	map_release(&k->draining);
	for (size_t i = 0; i < state->draining.n; i++)
		map_put(&k->draining, state->draining.v[i], k);
	k->measures = state->measures;
	self.news |= k->open.n || state->open.n;
	map_release(&k->open);
	for (size_t i = 0; i < state->open.n; i++)
		if (str_to_u64(state->open.v[i].val, &open))
			map_count_set(&k->open, state->open.v[i].key, MIN(open, INT32_MAX) + 1);
	for (size_t i = 0; i < MIN(state->reports.n, DOOR_NAMES_MAX); i++)
		report(k->n, &state->reports.v[i]);
	answers_report(k->n, &state->answers);
}

static void link_readable(struct loop_watch *w, uint32_t events)
{
	struct door_link *k = (struct door_link *)((char *)w - offsetof(struct door_link, watch));
	struct door_state state = { 0 };
	auto_arena a = ARENA_INIT;
	struct ipc_msg m = { 0 };
	struct err e;

	(void)events;
	if (ipc_recv(w->fd, &a, &m, 0, &e) == 1 &&
	    rec_decode(&a, m.body, door_state_fields, &state, &e) == 0)
		state_take(k, &m, &state);
	else
		link_close(k);
	ipc_msg_close(&m);
	scan_within(k->n, 0);
}

static int agent_connect(struct local *l, const char *name, int type)
{
	auto_fd netns = life_netns(l, NULL);
	auto_fd fd = -1;

	if (netns >= 0)
		fd = netns_socket(netns, AF_UNIX, type | SOCK_NONBLOCK, 0, NULL);
	return fd < 0 || door_socket_connect(fd, name) ? -1 : fd_take(&fd);
}

static void link_connect(struct door_link *k, struct local *l)
{
	int64_t now = clock_mono_ms();
	struct err e;

	if (now >= k->connect_ms) {
		k->pause_ms = MIN(k->pause_ms + CONNECT_MS, RETRY_MS);
		k->connect_ms = now + k->pause_ms;
		k->watch.fd = agent_connect(l, DOOR_SOCKET, SOCK_SEQPACKET);
	}
	if (k->watch.fd >= 0 && loop_add(&k->n->loop, &k->watch, EPOLLIN, &e) == 0)
		return;
	fd_close(&k->watch.fd);
	scan_within(k->n, k->connect_ms - now);
}

static struct door_link *link_of(struct local *l)
{
	struct door_link *unused = NULL;

	for (struct door_link *k = self.links; k < self.links + LINKS_MAX; k++) {
		if (str_is(l->id, k->container))
			return k;
		unused = k->container[0] ? unused : k;
	}
	if (!unused)
		return NULL;
	*unused = (struct door_link){ .n = l->n,
		                      .watch = { -1, link_readable, false },
		                      .stale = true,
		                      .owed_ms = clock_mono_ms(),
		                      .floating = l->rec.own.ip.n != 0 };
	memcpy(unused->container, l->id.p, MIN(l->id.n, sizeof unused->container - 1));
	self.count++;
	return unused;
}

static bool is_door(const struct local *l)
{
	return l->phase == RUNNING && container_is_door(&l->rec) && container_gateway(&l->rec);
}

/* --- closing the node's ports --- */

static bool any_door_stays(void)
{
	for (struct door_link *k = link_next(NULL); k; k = link_next(k))
		if (!k->stopping && !k->floating)
			return true;
	return false;
}

bool door_has_node_ports(void)
{
	return self.listening;
}

static void listeners_close(void)
{
	for (size_t i = 0; self.listening && i < DOOR_LISTENERS; i++)
		fd_close(&self.listeners[i]);
	self.listening = false;
}

static void handshakes_over(struct loop_timer *timer)
{
	if (self.listening && any_door_stays()) {
		door_listen_resume(self.listeners);
	} else if (self.listening && !door_listen_shut(self.listeners)) {
		loop_after(&link_next(NULL)->n->loop, timer, DOOR_HANDSHAKE_MS);
		return;
	} else {
		listeners_close();
	}
	for (struct door_link *k = link_next(NULL); k; k = link_next(k)) {
		struct local *l = map_get(&k->n->locals, str_of(k->container));

		if (k->deliver && l && l->phase == RUNNING && l->stop_sent)
			k->deliver(l, l->stop_signal);
		k->deliver = NULL;
	}
}

bool door_defers_stop(struct local *l, signal_fn *deliver)
{
	struct door_link *k = is_door(l) ? link_of(l) : NULL;

	if (!k)
		return false;
	k->stopping = true;
	if (k->floating || any_door_stays())
		return false;
	if (self.listening)
		door_listen_pause(self.listeners);
	k->deliver = deliver;
	self.closing.fire = handshakes_over;
	loop_after(&l->n->loop, &self.closing, DOOR_HANDSHAKE_MS);
	return true;
}

/* --- the way to the backends --- */

/* Returns the address that the doors connect from; family 0 if there is none. */
static struct ip links_follow(struct node_role *n)
{
	struct ip source = { 0 };
	struct local *l;

	for (size_t at = 0; (l = map_next_value(&n->locals, &at));) {
		struct door_link *k = is_door(l) ? link_of(l) : NULL;

		if (!k)
			continue;
		k->seen = true;
		k->stopping = l->stop_sent;
		if (k->watch.fd < 0)
			link_connect(k, l);
		if (!ip_parse(l->rec.own.ip, &source))
			source = overlay_uplink_address(n->overlay,
			                                container_gateway(&l->rec)->network_id);
	}
	for (struct door_link *k = link_next(NULL); k; k = link_next(k)) {
		if (!k->seen) {
			link_close(k);
			k->container[0] = 0;
			self.count--;
		}
		k->seen = false;
	}
	if (!self.count)
		listeners_close();
	return source;
}

static bool is_reached(void *ctx, struct view_txn *t, const struct door_backend *b)
{
	struct endpoint_settings on = { .network_id = b->network, .ip = b->ip };
	struct container c = { .id = b->container, .account = b->account, .endpoints = { &on, 1 } };
	struct node_role *n = ctx;

	if (net_reach(n, t, &c, &(struct err){ 0 }) > 0)
		return true;
	scan_within(n, REACH_MS);
	return false;
}

/* Returns whether they have changed. */
static bool nodes_refresh(struct view_txn *t)
{
	struct arena a = ARENA_INIT;
	struct pairs nodes = door_node_addresses(t, &a);
	bool changed = !pairs_eq(&nodes, &self.nodes);

	arena_release(&self.arena);
	self.arena = a;
	self.nodes = nodes;
	return changed;
}

static void routes_refresh(struct node_role *n, struct view_txn *t)
{
	struct routes_reader reader = { n->id, is_reached, n };
	auto_arena a = ARENA_INIT;
	struct routes_news news;
	bool other_nodes;
	struct err e;

	if (door_routes_follow(&self.routes, t, &a, &reader, &news, &e))
		log_failed("the door's routes cannot be read", &e);
	other_nodes = news.common && nodes_refresh(t);
	self.complained &= !news.common; /* `door enable` clears the complaint */
	n->ports_dirty |= news.ports;
	for (struct door_link *k = link_next(NULL); k; k = link_next(k)) {
		k->stale |= news.common || news.accounts.n;
		k->has_nodes &= !other_nodes;
		for (size_t i = 0; i < news.accounts.n; i++)
			delivery_unsettle(&k->delivery, news.accounts.v[i]);
	}
}

void door_event(const struct event *ev)
{
	if (str_is(ev->type, "node"))
		door_routes_doubt_all(&self.routes);
	if (str_is(ev->type, "secret"))
		door_routes_doubt(&self.routes, ev->account);
}

void door_events_missed(void)
{
	door_routes_doubt_all(&self.routes);
}

bool door_floating_address(struct view_txn *t, struct ip *out)
{
	auto_arena a = ARENA_INIT;
	struct door door;

	*out = (struct ip){ 0 };
	return door_read(t, &a, &door, NULL) == 0 && door.enabled && ip_parse(door.address, out);
}

/* The firewall knows the doors' addresses, and the doors know the nodes'. */
static void addresses_follow(struct node_role *n, struct view_txn *t)
{
	bool on_managers = door_is_on_managers(t);
	struct ip floating;

	door_floating_address(t, &floating);
	n->nodes_dirty |= on_managers != self.on_managers || !ip_eq(floating, self.floating);
	self.on_managers = on_managers;
	self.floating = floating;
	/* On a node that is alone, nothing clears nodes_dirty. */
	if (n->nodes_dirty && !n->alone)
		door_routes_doubt_all(&self.routes);
}

/* Why this node's doors do not get all changes; empty if they do. */
static struct str plans_problem(struct node_role *n)
{
	struct str problem = STR("");

	for (struct door_link *k = link_next(NULL); k; k = link_next(k)) {
		int64_t left_ms = k->owed_ms + ANSWER_MS - clock_mono_ms();

		if (k->stopping)
			continue;
		if (k->owed_ms && left_ms <= 0)
			return STR("its door does not answer, so no change of a route reaches it; "
			           "replace it with `docker service update --force " DOOR_NAME "`");
		if (k->owed_ms)
			scan_within(n, left_ms);
		if (k->greeted && !k->delivery.takes_changes &&
		    door_routes_need_new_door(&self.routes))
			problem = STR(
				"its door is too old for wildcards, timeouts, HTTPS to containers "
				"and trusted proxies; update the door's image");
		if (k->problem[0])
			problem = str_of(k->problem);
	}
	return problem;
}

/* The note is compared with the state's, which `triton door enable` clears and a restart keeps. */
static void problem_note(struct node_role *n, struct view_txn *t)
{
	struct str problem = plans_problem(n), stored = STR_NONE;
	int64_t wait_ms = self.noted_ms + RETRY_MS - clock_mono_ms();
	auto_arena a = ARENA_INIT;

	view_get_raw(t, &a, door_plan_problem_key(&a, n->id), &stored, NULL);
	if (str_eq(problem, stored))
		return;
	scan_within(n, wait_ms > 0 ? wait_ms : RETRY_MS);
	if (wait_ms > 0)
		return;
	self.noted_ms = clock_mono_ms();
	report(n, &(struct door_report){ .subject = ABOUT_PLAN, .error = problem });
}

static void source_follow(struct node_role *n, struct view_txn *t)
{
	struct err e;

	if (overlay_door_source_set(n->overlay, door_source_is_private(t), &e)) {
		log_failed("the setting door-source is not applied", &e);
		scan_within(n, RETRY_MS);
	}
}

void door_prepare(struct node_role *n, struct view_txn *t)
{
	struct ip source;

	if (!view_get_number(t, STR(KEY_DOOR_CHANGED)) || !n->overlay)
		return;
	addresses_follow(n, t);
	source_follow(n, t);
	source = links_follow(n);
	problem_note(n, t);
	n->ports_dirty |= !ip_eq(source, self.source);
	self.source = source;
	if (source.family)
		routes_refresh(n, t);
	else
		door_routes_release(&self.routes);
}

size_t door_ports(struct arena *a, const struct overlay_port **out)
{
	struct door_ports all = door_routes_ports(&self.routes, a, self.source);

	*out = all.v;
	return all.n;
}

/* --- plans and orders --- */

/* A door that ran before this process did may still return the sockets. */
static bool listeners_ready(struct node_role *n)
{
	struct err e = { 0 };

	for (struct door_link *k = link_next(NULL); k; k = link_next(k))
		if (!self.listening && !k->greeted)
			return false;
	if (self.listening)
		return true;
	self.listening = door_listen(self.listeners, &e) == 0;
	if (self.listening || !self.complained)
		report(n, &(struct door_report){ .subject = ABOUT_NODE, .error = str_of(e.msg) });
	self.complained = !self.listening;
	if (!self.listening)
		scan_within(n, RETRY_MS);
	return self.listening;
}

static void left_out_note(struct door_link *k, struct str account)
{
	k->leaves_out = account.n != 0;
	if (k->leaves_out)
		snprintf(k->problem, sizeof k->problem,
		         "the routes of account %.*s are too large for its door, which does not "
		         "serve "
		         "them all; %s",
		         STR_ARG(account),
		         k->delivery.takes_changes ? "remove some of them"
		                                   : "update the door's image");
}

/* `plan` is empty, but for an inquiry or a self-check. */
static void plan_send(struct door_link *k, struct view_txn *t, bool with_order,
                      struct door_plan plan)
{
	struct ipc_msg m = { .kind = IPC_EVENT, .nfds = k->floating ? 0 : DOOR_LISTENERS };
	struct buf body = BUF_INIT(SIZE_MAX);
	int64_t now = clock_mono_ms();
	struct delivery_outcome outcome;
	auto_arena a = ARENA_INIT;
	struct err e;

	if (k->delivery.takes_changes && !k->has_nodes)
		plan.nodes = self.nodes;
	outcome = door_plan_make(k->n, t, &a, &self.routes, &k->delivery, &plan);
	if (with_order &&
	    door_plan_order(k->n, t, &a, &self.routes.common.door, str_of(self.claimed), &plan, &e))
		log_failed("no certificate can be ordered", &e);
	left_out_note(k, outcome.left_out);
	k->stale = false;
	k->waiting = k->has_nodes = true;
	k->owed_ms = now;
	k->next_plan_ms = plan.partial ? now : 0;
	/* An account that keeps changing its secrets must not keep a new door shut. */
	plan.partial &= now < k->greeted_ms + OPENING_MS;
	/* Growing would leave copies of keys behind. */
	buf_reserve(&body,
	            outcome.bytes + (with_order || plan.inquiry.name.n ? PLAN_ORDER_BYTES : 1024));
	rec_encode(&body, door_plan_fields, &plan);
	m.body = buf_as_str(&body);
	memcpy(m.fds, self.listeners, sizeof self.listeners);
	if (ipc_send(k->watch.fd, &m, 0, &e)) {
		log_failed("the door did not get its routes", &e);
		snprintf(k->problem, sizeof k->problem, "its door did not get its routes: %.190s",
		         e.msg);
		link_close(k);
	}
	scan_within(k->n, k->waiting ? ANSWER_MS : RETRY_MS);
	door_plan_wipe(&plan);
	buf_wipe(&body);
}

static void claim_answered(void *ctx, const struct err *e, struct str payload)
{
	self.claiming = false;
	if (e || !payload.n) {
		self.claimed[0] = 0;
		self.claim_ms = clock_mono_ms() + RETRY_MS;
	}
	scan_within(ctx, 0);
}

/* Every node with an idle door asks for the order that is due, and the leader gives it to one. */
static void claim(struct node_role *n)
{
	const struct next_order *next = &self.routes.next;
	int64_t wait_ms =
		MAX((next->due_ns - agreed_now_ns()) / 1000000, self.claim_ms - clock_mono_ms());

	if (self.claimed[0] || next->due_ns == INT64_MAX || !self.routes.common.door.enabled)
		return;
	if (wait_ms > 0) {
		scan_within(n, MIN(wait_ms, ORDER_LOOK_MS));
		return;
	}
	self.claiming = true;
	memcpy(self.claimed, next->order.name.p, next->order.name.n);
	self.claimed[next->order.name.n] = 0;
	node_command(n, STR(OPERATOR_ACCOUNT), CMD_DOOR_ORDER, door_order_fields, &next->order,
	             claim_answered, n);
}

/* Orders come before self-checks, and those before inquiries. */
static void idle_use(struct door_link *k, struct view_txn *t)
{
	int64_t now = clock_mono_ms();
	struct door_plan plan = { 0 };

	claim(k->n);
	if (self.claimed[0] || !k->inquires)
		return;
	if (self_check_next(&self.self_checks, &self.routes, now, &plan.self_check) ||
	    inquiry_next(&self.round, &self.routes, now, &plan.inquiry)) {
		plan_send(k, t, false, plan);
		return;
	}
	scan_within(k->n, self.round.due_ms - now);
	if (self.self_checks.due_ms > now)
		scan_within(k->n, self.self_checks.due_ms - now);
}

void door_sync(struct node_role *n)
{
	auto_view t = { 0 };

	if (!self.source.family || n->ports_dirty || view_begin(n->view, &t, NULL))
		return;
	for (struct door_link *k = link_next(NULL); k; k = link_next(k)) {
		bool idle = k->serving && !k->ordering,
		     order = idle && self.claimed[0] && !self.claiming;

		if (!k->greeted || k->waiting || k->stopping ||
		    (!k->floating && !listeners_ready(n)))
			continue;
		if (k->next_plan_ms > clock_mono_ms())
			scan_within(n, k->next_plan_ms - clock_mono_ms());
		if (k->stale || order || (k->next_plan_ms && k->next_plan_ms <= clock_mono_ms()))
			plan_send(k, &t, order, (struct door_plan){ 0 });
		else if (idle)
			idle_use(k, &t);
		if (order)
			self.claimed[0] = 0;
	}
}

static bool is_in_use(const struct door_backend *b)
{
	auto_arena a = ARENA_INIT;

	for (struct door_link *k = link_next(NULL); k; k = link_next(k))
		if (!k->greeted || k->stopping ||
		    (k->serving && k->stale && !delivery_is_settled(&k->delivery, b->account)) ||
		    map_count(&k->delivery.behind, b->account) ||
		    map_get(&k->draining, arena_printf(&a, "%d", (int)b->door_port)))
			return true;
	return false;
}

bool door_leads_to(struct view_txn *t, struct str container)
{
	auto_records all = { 0 };
	auto_arena a = ARENA_INIT;
	struct door_backend b;

	if (!self.count || !container.n)
		return false;
	all = view_records(t, door_backend_key(&a, container, STR_NONE), door_backend_fields, NULL);
	while (RECORDS_NEXT(&all, &b))
		if (is_in_use(&b))
			return true;
	return false;
}

bool door_has_news(void)
{
	bool news = self.news;

	self.news = false;
	return news;
}

/* An agent that cannot measure could not wake a service either, so it keeps them all awake. */
static void open_requests_add(struct arena *a, const struct route *r, struct map *sums)
{
	struct str route = arena_printf(a, "%.*s%.*s", STR_ARG(r->name), STR_ARG(r->options.path));
	struct str service = str_drop(key_make(a, "", r->account, r->scaled), 1);

	for (struct door_link *k = link_next(NULL); k; k = link_next(k)) {
		size_t open = k->measures ? map_count(&k->open, route) : k->greeted;

		if (open)
			map_count_set(sums, service, MAX(map_count(sums, service), 1) + open - 1);
	}
}

struct map door_open_requests(struct arena *a)
{
	const struct account_routes *of;
	struct map sums = { 0 };

	for (size_t at = 0; (of = map_next_value(&self.routes.accounts, &at));)
		for (size_t i = 0; i < of->routes.n; i++)
			if (of->routes.v[i].scaled.n)
				open_requests_add(a, &of->routes.v[i], &sums);
	return sums;
}

int op_door_log(struct ipc_req *r, void *in, struct err *e)
{
	struct str call = rec_encode_arena(r->arena, door_log_call_fields, in);
	struct node_role *n = r->ctx;
	auto_fd fd = -1;

	for (struct door_link *k = link_next(NULL); k && fd < 0; k = link_next(k)) {
		struct local *l = map_get(&n->locals, str_of(k->container));

		if (l && k->serving)
			fd = agent_connect(l, DOOR_LOG_SOCKET, SOCK_STREAM);
	}
	if (fd < 0 || send(fd, call.p, call.n, MSG_NOSIGNAL) < 0)
		return err_set(e, ENOENT, "no door here has a log");
	return ipc_reply(r, NULL, NULL, &fd, 1);
}
