/* Each round connects to the peer port of a few nodes, in turn, and again to those that have not
 * answered. No bytes are exchanged. */
#include "node/network/connectivity.h"

#include "base/clock.h"
#include "base/fd.h"
#include "base/find.h"
#include "base/list.h"
#include "model/network/encryption.h"
#include "store/view_records.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>

#define PROBES_MAX  NODE_UNREACHABLE_MAX /* of one round */
#define ROUND_MS    10000
#define RETRY_MS    2000  /* the next round, while a node has not answered */
#define PATIENCE_MS 20000 /* longer than the leader takes to give up a node that is down */

struct probe {
	struct loop_watch watch;
	char id[65];
	int64_t began_ms; /* of the first attempt that is still unanswered; 0: this one is free */
};

static struct {
	struct node_role *n;
	struct loop_timer timer;
	struct probe probes[PROBES_MAX];
	size_t next;         /* in the list of nodes */
	bool was_unanswered; /* a probe, in the round before */
} self;

static void probe_close(struct probe *p)
{
	if (!p->watch.added)
		return;
	loop_remove(&self.n->loop, &p->watch);
	fd_close(&p->watch.fd);
}

/* A refusal is an answer too: the machine is reached, and its triton is being restarted. */
static void on_connected(struct loop_watch *w, uint32_t events)
{
	struct probe *p = list_entry(w, struct probe, watch);
	int error = 0;

	(void)events;
	getsockopt(w->fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){ sizeof error });
	if (!error || error == ECONNREFUSED)
		p->began_ms = 0;
	probe_close(p);
}

static void probe_start(struct probe *p, const struct node *peer)
{
	auto_fd s = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	const struct linger reset = { .l_onoff = 1 }; /* leaves nothing in TIME_WAIT */
	struct sockaddr_in to = { .sin_family = AF_INET };
	uint16_t port;
	struct ip ip;

	if (s < 0 || !tunnel_address(peer->address, &ip, &port)) {
		p->began_ms = 0;
		return;
	}
	snprintf(p->id, sizeof p->id, "%.*s", STR_ARG(peer->id));
	if (!p->began_ms)
		p->began_ms = clock_mono_ms();
	to.sin_addr.s_addr = htonl(ip_v4(ip));
	to.sin_port = htons(port);
	setsockopt(s, SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
	if (connect(s, (struct sockaddr *)&to, sizeof to) && errno != EINPROGRESS)
		return;
	p->watch = (struct loop_watch){ .fd = s, .ready = on_connected };
	if (loop_add(&self.n->loop, &p->watch, EPOLLOUT, NULL) == 0)
		fd_take(&s);
	else
		p->began_ms = 0;
}

static bool should_answer(const struct node *peer)
{
	return peer && peer->server && !peer->shutdown && !str_is(peer->state, "lost") &&
	       !str_eq(peer->id, self.n->id);
}

static bool is_probed(const struct node *peer)
{
	for (const struct probe *p = self.probes; p < self.probes + PROBES_MAX; p++)
		if (p->began_ms && str_is(peer->id, p->id))
			return true;
	return false;
}

/* Returns whether there were any. */
static bool retry_unanswered(const struct nodes *all)
{
	bool any = false;

	for (struct probe *p = self.probes; p < self.probes + PROBES_MAX; p++) {
		const struct node *peer = FIND_BY(all, id, str_of(p->id));

		probe_close(p);
		if (p->began_ms && should_answer(peer)) {
			probe_start(p, peer);
			any = true;
		} else {
			p->began_ms = 0;
		}
	}
	return any;
}

static void probe_next_nodes(const struct nodes *all)
{
	struct probe *p = self.probes;

	for (size_t i = 0; i < all->n; i++) {
		const struct node *peer = &all->v[self.next % all->n];

		while (p < self.probes + PROBES_MAX && p->began_ms)
			p++;
		if (p == self.probes + PROBES_MAX)
			return;
		self.next++;
		if (should_answer(peer) && !is_probed(peer))
			probe_start(p, peer);
	}
}

/* A node without a lease is the one that is cut off, and what it knows of the others is old. */
static bool has_contact(const struct node_role *n)
{
	return n->registered && !n->stopping && !n->alone && clock_boot_ms() < n->lease.until_ms;
}

static void run_round(struct loop_timer *timer)
{
	auto_arena a = ARENA_INIT;
	struct nodes all = { 0 };
	auto_view t = { 0 };
	bool unanswered;
	struct err e;

	if (!has_contact(self.n) || view_begin(self.n->view, &t, &e) ||
	    view_nodes(&t, &a, &all, &e))
		all.n = 0;
	unanswered = retry_unanswered(&all);
	if (all.n && (unanswered || self.was_unanswered))
		node_record_refresh(self.n, &t);
	self.was_unanswered = unanswered;
	probe_next_nodes(&all);
	loop_after(&self.n->loop, timer, unanswered ? RETRY_MS : ROUND_MS);
}

void connectivity_open(struct node_role *n)
{
	self.n = n;
	self.timer.fire = run_round;
	loop_after(&n->loop, &self.timer, ROUND_MS);
}

struct strs connectivity_unreachable(struct arena *a)
{
	struct strs ids = { 0 };

	for (const struct probe *p = self.probes; p < self.probes + PROBES_MAX; p++)
		if (p->began_ms && clock_mono_ms() - p->began_ms >= PATIENCE_MS)
			strs_add(a, &ids, arena_str(a, str_of(p->id)));
	return ids;
}
