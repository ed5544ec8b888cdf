/* Membership: reading it, changing it one server at a time, handing over the office. */
#include "cluster/engine_parts.h"

#include <errno.h>

#define SUSPECT_MS 20                                 /* until the first voter tries an election when the leader's link ended */
#define TURN_MS    100                                /* until the next one does: time for an election, so that they do not split the votes */
#define SHORT_TERM_MS 10000
#define CALM_MS       30000                           /* without a new term: one step of the backoff is taken back */
#define BACKOFF_MAX   3

size_t engine_members(struct engine *g, struct arena *a, struct engine_member **v)
{
	const struct raft_configuration *conf = &g->raft.configuration;

	*v = arena_new_n(a, struct engine_member, conf->n);
	for (unsigned i = 0; i < conf->n; i++) {
		struct engine_member *m = &(*v)[i];
		raft_index match = 0;

		m->server = (struct engine_server){ .id = conf->servers[i].id, .address = arena_str(a, str_of(conf->servers[i].address)),
			.voter = conf->servers[i].role == RAFT_VOTER };
		if (m->server.id == g->cfg.id)
			match = logfile_synced(g->log);
		else if (engine_is_leader(g))
			raft_match_index(&g->raft, m->server.id, &match);
		m->match = match;
	}
	return conf->n;
}

static int begin_term(struct engine *g, struct err *e)
{
	uint64_t index;

	return engine_submit(g, STR_NONE, &index, e); /* a barrier */
}

int engine_begin_term(struct engine *g, struct err *e)
{
	if (!engine_ready(g) || g->raft.configuration.n < 2 || engine_term_at(g, g->commit) == engine_term(g))
		return 0;
	if (engine_reserve(g, 8, e))
		return e->code == ENOSPC ? 0 : -1;    /* a full disk: reads and writes will say so */
	return begin_term(g, e) ? -1 : engine_sync(g, e);
}

int engine_change(struct engine *g, const struct engine_server *v, size_t n, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct str conf;
	uint64_t index;

	if (!engine_ready(g))
		return err_set(e, EAGAIN, "this node does not lead, or has not applied all of its log: another change of the members may be in it");
	if (logfile_term_of(g->log, g->commit) != engine_term(g))
		return begin_term(g, e) ? -1 : err_set(e, EAGAIN, "the first entry of this term is not committed yet");
	if (engine_conf_encode(v, n, &a, &conf, e) || engine_reserve(g, conf.n, e))
		return -1;
	return engine_append(g, RAFT_CHANGE, conf, &index, e);
}

/* How many voters come before us, without `lost`. */
static unsigned turn(const struct engine *g, uint64_t lost)
{
	const struct raft_configuration *conf = &g->raft.configuration;
	unsigned n = 0;

	for (unsigned i = 0; i < conf->n; i++)
		n += conf->servers[i].role == RAFT_VOTER && conf->servers[i].id != lost && conf->servers[i].id < g->cfg.id;
	return n;
}

/* Short terms mean that leaders are slow rather than dead, and elections add to their load. Each adds the configured timeout once more. All
 * nodes see the same terms, so they agree without a message. The term that a process starts in has no known length. */
static void back_off(struct engine *g)
{
	unsigned base = g->raft.election_timeout / (1 + g->backoff.steps);

	if (engine_term(g) != g->backoff.term && engine_leader(g)) {
		g->backoff.steps += g->backoff.term_ms && g->now - g->backoff.term_ms < SHORT_TERM_MS && g->backoff.steps < BACKOFF_MAX;
		g->backoff.term_ms = g->backoff.term ? g->now : 0;
		g->backoff.term = engine_term(g);
		g->backoff.changed_ms = g->now;
	} else if (g->backoff.steps && g->now - g->backoff.changed_ms >= CALM_MS) {
		g->backoff.steps--;
		g->backoff.changed_ms = g->now;
	}
	g->raft.election_timeout = base * (1 + g->backoff.steps);
}

/* The same turns when it is only silent: the first tries when everybody has missed it for the shortest time that counts, by any of their clocks. The
 * engine itself waits for a random time up to twice as long, so that nobody tries at the same time; once is enough for that. */
void engine_take_turn(struct engine *g)
{
	uint64_t leader = g->raft.state == RAFT_FOLLOWER ? g->raft.follower_state.current_leader.id : 0;

	back_off(g);
	if (leader && !engine_takes_part(g, g->cfg.id)) /* it is fed at longer intervals, and elects nobody */
		g->raft.follower_state.randomized_election_timeout = 3 * g->raft.election_timeout;
	else if (leader)
		g->raft.follower_state.randomized_election_timeout = g->raft.election_timeout + TURN_MS * (1 + turn(g, leader));
}

void engine_lost(struct engine *g, uint64_t server)
{
	int64_t now = engine_now(g), left = SUSPECT_MS + TURN_MS * (int64_t)turn(g, server);
	int64_t timeout = (int64_t)g->raft.follower_state.randomized_election_timeout;

	if (g->raft.state != RAFT_FOLLOWER || !server || g->raft.follower_state.current_leader.id != server ||
	    (int64_t)raft_timeout(&g->raft) <= now + left || now < timeout)
		return;
	raft_free(g->raft.follower_state.current_leader.address);
	g->raft.follower_state.current_leader.address = NULL;
	g->raft.follower_state.current_leader.id = 0;
	g->raft.election_timer_start = (raft_time)(now - timeout + left);
}

void engine_heard_leader(struct engine *g)
{
	if (g->raft.state == RAFT_FOLLOWER && engine_leader(g))
		g->raft.election_timer_start = (raft_time)engine_now(g);
}

int engine_transfer(struct engine *g, uint64_t to, struct err *e)
{
	struct raft_event ev = { .type = RAFT_TRANSFER, .transfer.server_id = to };
	struct raft_update u = { 0 };
	int rv;

	ev.time = (raft_time)engine_now(g);
	rv = raft_step(&g->raft, &ev, &u);
	if (rv)
		return err_set(e, EAGAIN, "the office cannot be handed over: %s", g->raft.errmsg[0] ? g->raft.errmsg : raft_strerror(rv));
	return engine_settle(g, engine_handle(g, &u, e), e);
}
