/* How soon the leader tells each member what.
 *
 * The library sends each entry to every member, and the commit index only with the next entry or
 * heartbeat. Clients wait for that index, so it is sent at once.
 *
 * Each such message costs its receiver a sync or a transaction, and wakes all its roles. So when
 * pacing is on and entries keep coming, a member that nobody has hurried learns of commits once a
 * beat. Entries then go at once only to as many voters as a majority needs, and to the others with
 * the beat, or if the majority is late. To Raft, all of this is only a delay of messages. */
#include "cluster/engine_parts.h"

#include <sys/param.h>

#ifndef PACE_BURST    /* the simulation has few */
#define PACE_BURST 16 /* commits that need not wait for a beat; each beat's time earns one */
#endif
#define BEAT_MS  100
#define LATE_MS  10 /* until an entry without a majority goes to all voters */
#define HELD_MAX (INFLIGHT_MAX / 2)

/* That of the server, or else the oldest one, cleared. */
static struct pace *pace_of(struct engine *g, uint64_t id)
{
	struct pace *oldest = g->paces;

	for (struct pace *p = g->paces; p < g->paces + TOLD_MAX; p++) {
		if (p->id == id)
			return p;
		if (!p->id || (oldest->id && p->released < oldest->released))
			oldest = p;
	}
	*oldest = (struct pace){ .id = id };
	return oldest;
}

static uint64_t match_of(struct engine *g, uint64_t id)
{
	raft_index match = 0;

	raft_match_index(&g->raft, id, &match);
	return match;
}

void engine_pace(struct engine *g, bool on)
{
	g->paced = on;
}

void engine_hurry(struct engine *g, uint64_t server, uint64_t index, int64_t until_ms)
{
	const struct raft_configuration *conf = &g->raft.configuration;

	for (const struct raft_server *s = conf->servers; s < conf->servers + conf->n; s++) {
		struct pace *p;

		if (server && s->id != server)
			continue;
		p = pace_of(g, s->id);
		p->wanted = MAX(p->wanted, index);
		p->eager_ms = MAX(p->eager_ms, until_ms);
	}
}

/* --- who can wait --- */

static bool has_credit(const struct engine *g, const struct pace *p)
{
	return p->spent_ms <= g->now + (PACE_BURST - 1) * BEAT_MS;
}

static bool is_due(const struct engine *g, const struct pace *p)
{
	return !g->paced || g->raft.leader_state.transferee || p->released < p->wanted ||
	       g->now < p->eager_ms || has_credit(g, p);
}

/* Is there a majority without it? The voters that have most come first, so one that is down soon
 * drops out. Among equals the lower id does, as it also has the first turn in an election. */
static bool is_spare(struct engine *g, uint64_t id)
{
	const struct raft_configuration *conf = &g->raft.configuration;
	uint64_t own = match_of(g, id);
	unsigned voters = 0, ahead = 0;

	for (const struct raft_server *s = conf->servers; s < conf->servers + conf->n; s++) {
		uint64_t match = match_of(g, s->id);

		if (s->role != RAFT_VOTER && s->id == id)
			return true;
		if (s->role != RAFT_VOTER)
			continue;
		voters++;
		ahead += s->id == g->cfg.id || match > own || (match == own && s->id < id);
	}
	return ahead > voters / 2;
}

/* --- the library's messages --- */

/* Lets the message begin with the entries that were held back. If it cannot, they count as lost. */
static void prepend_held(struct engine *g, struct pace *p, struct raft_append_entries *m)
{
	uint64_t last = m->prev_log_index + m->n_entries;
	bool fits = p->held.term == m->term && p->held.after < m->prev_log_index &&
	            last - p->held.after <= INFLIGHT_MAX && engine_term_at(g, p->held.after);

	p->held.term = 0;
	if (!fits)
		return;
	m->prev_log_index = p->held.after;
	m->prev_log_term = engine_term_at(g, p->held.after);
	m->n_entries = (unsigned)(last - p->held.after);
}

bool engine_pace_append(struct engine *g, uint64_t id, struct raft_append_entries *m)
{
	struct pace *p = pace_of(g, id);
	bool is_new = m->n_entries > 0;

	prepend_held(g, p, m);
	if (is_due(g, p)) {
		if (p->released < m->leader_commit && has_credit(g, p))
			p->spent_ms = MAX(p->spent_ms, g->now) + BEAT_MS;
		p->released = m->leader_commit;
		return true;
	}
	m->leader_commit = MIN(m->leader_commit, p->released);
	if (!is_new || m->n_entries >= HELD_MAX || !is_spare(g, id))
		return true;
	p->held.term = m->term;
	p->held.after = m->prev_log_index;
	g->late_ms = g->now + LATE_MS;
	return false;
}

/* --- our own --- */

/* With whatever was held back. */
static void send_heartbeat(struct engine *g, uint64_t id)
{
	struct raft_message m = { .type = RAFT_APPEND_ENTRIES, .server_id = id };

	m.append_entries = (struct raft_append_entries){
		.term = engine_term(g),
		.prev_log_index = engine_last(g),
		.prev_log_term = logfile_term_of(g->log, engine_last(g)),
		.leader_commit = g->commit,
	};
	if (m.append_entries.prev_log_term)
		engine_message(g, &m);
}

static void tell_commit(struct engine *g, struct pace *p)
{
	bool will_have_all = p->held.term == engine_term(g) || match_of(g, p->id) >= g->commit;

	if (p->told >= g->commit || !will_have_all || !is_due(g, p))
		return;
	p->told = g->commit;
	send_heartbeat(g, p->id);
}

void engine_tell_commit(struct engine *g)
{
	const struct raft_configuration *conf = &g->raft.configuration;
	bool is_open = engine_last(g) != g->commit;
	bool is_late = engine_now(g) >= g->late_ms && g->late_ms;

	if (is_late || !is_open)
		g->late_ms = 0;
	if (!engine_is_leader(g) || !g->hooks->send)
		return;
	for (const struct raft_server *s = conf->servers; s < conf->servers + conf->n; s++) {
		struct pace *p = pace_of(g, s->id);

		if (s->id == g->cfg.id)
			continue;
		if (!is_open)
			tell_commit(g, p);
		else if (is_late && s->role == RAFT_VOTER && p->held.term == engine_term(g))
			send_heartbeat(g, s->id);
	}
}
