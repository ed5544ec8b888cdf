/* Nodes beyond the members of the log: each follows the applied log of one of the members. It asks one (by its own id, so that they are
 * spread), says how far it is, and gets what the leader would have sent: entries that are committed, in the leader's name, or a snapshot.
 * So its engine is a follower like any other, knows the leader, and asks it for changes and reads. When its source is silent it asks
 * the next. One that knows nobody yet is greeted by the leader; so is one that was taken out of the log's members while it was away, which
 * its own log does not say.
 *
 * Each message costs its receiver a sync and wakes all its roles. So when entries keep coming, they go with the next beat, unless
 * one gives that node work or it says that it or a client waits.
 *
 * Once there are groups, a worker gets every entry, but only its own part of the writes (store/node/sight.h). */
#include "replica/parts.h"

#include <errno.h>
#include <stdio.h>
#include <sys/param.h>

#define FOLLOW_MS 1000                                /* a follower says so often that it is there */
#define KEEP_MS   5000                                /* a source remembers it so long */
#define SILENT_MS 1500                                /* then another source is asked */
#define STALL_MS  200                                 /* without progress: entries may be lost */
#define STALL_BYTES_PER_MS 100                        /* a slow receiver has so much longer, up to KEEP_MS */
#define BEAT_MS   500                                 /* a source is never silent longer, while it knows the leader */
#define BURST     16                                  /* messages that need not wait for a beat; each beat's time earns one */
#define AHEAD_MAX 256                                 /* entries on their way */
#ifndef FEED_STEP_BYTES                               /* the simulation has few */
#define FEED_STEP_BYTES (4u << 20)                    /* to all followers; then heartbeats and commands have their turn */
#endif

/* --- the source ---------------------------------------------------------------------------------------- */

static struct follower *follower_of(struct replica *r, uint64_t server)
{
	for (size_t i = 0; i < r->net.nfollowers; i++)
		if (r->net.followers[i].server == server)
			return &r->net.followers[i];
	return !server && r->net.nfollowers < FOLLOWERS_MAX ? &r->net.followers[r->net.nfollowers++] : NULL;
}

bool feed_serves(struct replica *r, uint64_t server)
{
	return server && follower_of(r, server);
}

static bool has_stalled(const struct follower *f, int64_t now)
{
	return now - f->progress_ms >= MIN(STALL_MS + f->unconfirmed / STALL_BYTES_PER_MS, KEEP_MS);
}

static void on_follow(struct replica *r, uint64_t from, const struct message *m)
{
	const struct members_node *n = members_node(r, from);
	struct follower *f = follower_of(r, from);
	struct heard *sender = net_heard(r, from);

	if (sender)
		sender->source = m->again ? (uint64_t)m->server : logfile_server(r->log);
	if (m->again || !n || n->leaving || engine_takes_part(r->engine, from) ||
	    !engine_takes_part(r->engine, logfile_server(r->log)))
		return;
	if (!f && (f = follower_of(r, 0)))
		*f = (struct follower){ .server = from };
	if (!f)
		return;                               /* it will ask another one */
	snprintf(f->node, sizeof f->node, "%.*s", STR_ARG(n->id));
	f->sight = m->sight;
	if (f->have < (uint64_t)m->index)
		f->progress_ms = net_now(r);
	f->have = (uint64_t)m->index;
	/* It asks from time to time from the beginning: something may be lost. To repeat what is only on its way would add to the delay. */
	if ((m->last && has_stalled(f, net_now(r))) || f->sent < f->have)
		f->sent = f->have;
	if (m->revision > 0 && (uint64_t)m->revision > f->wanted)
		f->wanted = (uint64_t)m->revision;
	f->eager = m->eager;
	f->until_ms = net_now(r) + KEEP_MS;
}

void feed_hurry(struct replica *r, struct str node, uint64_t index)
{
	for (struct follower *f = r->net.followers; f < r->net.followers + r->net.nfollowers; f++)
		if (f->server && (!node.n || str_is(node, f->node)) && f->wanted < index)
			f->wanted = index;
}

static bool entries_are_due(struct follower *f, int64_t now)
{
	if (f->sent < f->wanted || f->eager)
		return true;
	if (f->spent_ms > now + (BURST - 1) * BEAT_MS)
		return f->beat_ms <= now;
	f->spent_ms = (f->spent_ms > now ? f->spent_ms : now) + BEAT_MS;
	return true;
}

static bool has_room(struct replica *r, const struct follower *f)
{
	return f->sent < engine_applied(r->engine) && f->sent < f->have + AHEAD_MAX;
}

/* One pass over the followers. Many are equally far, and get the same message. */
struct step {
	struct buf raft, message;                     /* the last one; empty: none */
	uint64_t   after, last;
	size_t     bytes;                             /* sent */
	struct sight sight;                           /* of the follower whose turn it is */
	struct buf   part;                            /* of one entry */
	bool         is_filtered;                     /* the message is for that one alone */
};

static int entry_filter(void *step, struct str *data, struct err *e)
{
	struct step *s = step;

	s->part.n = 0;
	sight_filter(&s->sight, *data, &s->part);
	*data = buf_as_str(&s->part);
	return buf_ok(&s->part) ? 0 : err_set(e, E2BIG, "an entry is too long");
}

static int step_encode(struct replica *r, struct step *s, uint64_t after, bool entries, struct err *e)
{
	if (s->message.n && s->after == after && entries == (s->last > after) && !s->is_filtered && !s->sight.version)
		return 0;
	s->raft.n = s->message.n = 0;
	s->after = after;
	s->is_filtered = s->sight.version;
	if (engine_feed(r->engine, after, entries, s->is_filtered ? &(struct entry_filter){ entry_filter, s } : NULL, &s->raft, &s->last, e))
		return -1;
	message_encode(&s->message, &(struct message){ .type = MSG_FEED, .server = (int64_t)engine_leader(r->engine), .term = (int64_t)engine_term(r->engine),
	               .payload = buf_as_str(&s->raft), .agreed_ns = time_agreed(r) });
	return 0;
}

static bool feed_one(struct replica *r, struct step *s, struct follower *f, bool entries)
{
	struct err why;

	f->beat_ms = net_now(r) + BEAT_MS;
	if (step_encode(r, s, entries ? f->sent : f->have, entries, &why)) {
		if (why.code == ENOENT && s->sight.version && f->have < r->db.applied)
			net_send_excerpt(r, f->server, str_of(f->node));
		else if (why.code == ENOENT && f->have < r->snap_index)
			net_send_snapshot(r, f->server, engine_term(r->engine), r->snap_index);
		return false;
	}
	r->hooks.send(r->hooks.ctx, f->server, buf_as_str(&s->message));
	s->bytes += s->message.n;
	if (f->sent == f->have) {
		f->progress_ms = net_now(r);
		f->unconfirmed = 0;
	}
	f->unconfirmed += (int64_t)s->message.n;
	if (entries)
		f->sent = s->last;
	return true;
}

static void feed_entries(struct replica *r, struct step *s, struct follower *f)
{
	if (f->wanted < engine_applied(r->engine))    /* one that is far behind gets the rest as it makes room */
		f->wanted = engine_applied(r->engine);
	if (s->bytes >= FEED_STEP_BYTES && !r->net.feed_behind) {
		r->net.feed_behind = true;
		r->net.feed_next = (size_t)(f - r->net.followers);
	}
	while (s->bytes < FEED_STEP_BYTES && has_room(r, f) && feed_one(r, s, f, true))
		;
}

/* What other groups do reaches a worker only with its beats. */
static bool has_news(struct replica *r, struct step *s, struct follower *f, int64_t now)
{
	if (!s->sight.version || f->sent < f->wanted || f->beat_ms <= now || f->sent + AHEAD_MAX / 2 < engine_applied(r->engine))
		return true;
	f->looked = MAX(f->looked, f->sent);
	while (f->looked < engine_applied(r->engine)) {
		if (step_encode(r, s, f->looked, true, &(struct err){ 0 }) || s->sight.has_news)
			return true;
		f->looked = s->last;
	}
	return false;
}

/* The entries from before its version were for other accounts, whatever it says that it has. */
static bool has_its_sight(const struct replica *r, const struct follower *f, int64_t version)
{
	return f->sight == version && (f->have >= (uint64_t)version || (uint64_t)version > r->db.applied);
}

static void feed_follower(struct replica *r, struct step *s, struct follower *f, int64_t now)
{
	if (!has_its_sight(r, f, s->sight.version)) {
		if (f->have < r->db.applied)
			net_send_excerpt(r, f->server, str_of(f->node));
	} else if (has_room(r, f) && has_news(r, s, f, now) && entries_are_due(f, now)) {
		feed_entries(r, s, f);
	}
	if (f->beat_ms <= now)
		feed_one(r, s, f, false);
}

static void feed_all(struct replica *r)
{
	struct step s = { .raft = BUF_INIT(80u << 20), .message = BUF_INIT(80u << 20), .part = BUF_INIT(2 * TXN_SET_MAX) };
	size_t first = r->net.feed_next;
	int64_t now = net_now(r);

	r->net.feed_behind = false;
	for (size_t i = 0; i < r->net.nfollowers; i++) {
		struct follower *f = &r->net.followers[(first + i) % r->net.nfollowers];

		if (!f->server)
			continue;
		if (f->until_ms <= now || engine_takes_part(r->engine, f->server)) {
			f->server = 0;
			continue;
		}
		if (!engine_leader(r->engine)) {
			f->beat_ms = now + BEAT_MS;
			continue;
		}
		if (f->beat_ms > now && (!has_room(r, f) || (f->looked == r->db.applied && f->wanted <= f->sent)))
			continue;
		if (sight_open(&s.sight, &r->db, str_of(f->node), &(struct err){ 0 }) == 0)
			feed_follower(r, &s, f, now);
		else
			f->beat_ms = now + BEAT_MS;
		sight_close(&s.sight);
	}
	buf_release(&s.part);
	buf_release(&s.raft);
	buf_release(&s.message);
}

/* --- the follower -------------------------------------------------------------------------------------- */

/* The next one of those that take part, as far as we know: all of them may be gone meanwhile, so the one that greeted us is one more. Our log may
 * still count ourselves. */
static uint64_t choose(struct replica *r)
{
	auto_arena a = ARENA_INIT;
	struct engine_member *m;
	size_t n = engine_members(r->engine, &a, &m), all = n + (r->net.greeter && !engine_takes_part(r->engine, r->net.greeter));
	uint64_t self = logfile_server(r->log);

	for (size_t k = 0; k < all; k++) {
		size_t i = (self + r->net.feed_tries++) % all;
		uint64_t id = i < n ? m[i].server.id : r->net.greeter;

		r->net.provisional = n == 0;
		if (id != self)
			return id;
	}
	return 0;
}

void feed_client_waits(struct replica *r)
{
	r->net.eager_ms = net_now(r) + EAGER_MS;
}

/* The newest entry that a command or a read waits for. */
static int64_t awaited(const struct replica *r)
{
	int64_t index = 0;

	for (const struct pending *p = r->landed.head; p; p = p->next)
		index = p->revision > index && net_is_awaited(&p->call) ? p->revision : index;
	for (const struct fresh_wait *w = r->net.fresh; w; w = w->next)
		index = w->index > index ? w->index : index;
	return index;
}

static void follow(struct replica *r)
{
	uint64_t leader = engine_leader(r->engine);
	int64_t now = net_now(r);
	bool late = r->net.follow_ms <= now;
	struct message m = { .type = MSG_FOLLOW, .index = (int64_t)r->db.applied, .revision = awaited(r), .sight = r->net.sight,
		.last = late && now >= r->net.receiving_ms, .eager = now < r->net.eager_ms };

	/* Whoever joins knows only the leader, which would end up feeding all. */
	if (r->net.provisional && engine_current(r->engine) && !engine_takes_part(r->engine, logfile_server(r->log)))
		r->net.source = 0;
	if (!r->net.source || r->net.silent_ms <= now) {
		r->net.source = choose(r);
		r->net.silent_ms = now + SILENT_MS;
		late = m.last = true;
	}
	if (late)
		r->net.follow_ms = now + FOLLOW_MS;
	if (r->net.source && (late || r->net.followed != r->db.applied || m.revision > r->net.awaited))
		net_send(r, r->net.source, &m);
	r->net.awaited = m.revision;
	r->net.followed = r->db.applied;
	if (late && leader && leader != r->net.source)
		net_send(r, leader, &(struct message){ .type = MSG_FOLLOW, .again = true, .server = (int64_t)r->net.source });
}

/* Never a leader, whoever said so: that was before it was taken in, and a member that has not heard of this yet would feed it in its own name. */
bool feed_outside(struct replica *r)
{
	return r->hooks.send && !engine_is_leader(r->engine) && (r->net.out_ms > net_now(r) || !engine_takes_part(r->engine, logfile_server(r->log)));
}

/* As long as somebody feeds it, and for the time after that in which it is greeted again. */
static void stay_outside(struct replica *r, int64_t silent_ms)
{
	if (r->net.out_ms > net_now(r))
		r->net.out_ms = net_now(r) + silent_ms + KEEP_MS;
}

void feed_heard(struct replica *r, uint64_t from, int64_t silent_ms)
{
	if (!feed_outside(r))
		return;
	stay_outside(r, silent_ms);
	r->net.source = from;
	r->net.silent_ms = net_now(r) + silent_ms;
}

bool feed_receiving(struct replica *r, uint64_t from)
{
	if (from != r->net.source || !feed_outside(r))
		return false;
	stay_outside(r, 0);
	r->net.receiving_ms = net_now(r) + FOLLOW_MS;
	r->net.silent_ms = MAX(r->net.silent_ms, net_now(r) + SILENT_MS);
	return true;
}

static int on_feed(struct replica *r, uint64_t from, const struct message *m, struct err *e)
{
	if (from != r->net.source || m->server <= 0 || !feed_outside(r))
		return 0;
	stay_outside(r, 0);
	r->net.silent_ms = net_now(r) + SILENT_MS;
	time_adopt(r, m->agreed_ns);
	r->net.fed = m->term >= (int64_t)engine_term(r->engine); /* one that voted in a later term must say so, or it is never heard again */
	return engine_receive(r->engine, (uint64_t)m->server, m->payload, e);
}

/* --- both ---------------------------------------------------------------------------------------------- */

/* Leader: whoever has a record, is no member and says nothing does not know whom to ask. */
void feed_greet(struct replica *r)
{
	for (size_t i = 0; i < r->net.nnodes; i++) {
		const struct members_node *n = &r->net.nodes[i];

		if (!n->leaving && !engine_takes_part(r->engine, n->server) && replica_heard(r, n->server) > SILENT_MS)
			net_send(r, n->server, &(struct message){ .type = MSG_HELLO });
	}
}

void feed_correct(struct replica *r, uint64_t from)
{
	const struct members_node *n = engine_ready(r->engine) && !engine_takes_part(r->engine, from) ? members_node(r, from) : NULL;

	if (n && !n->leaving)
		net_send(r, from, &(struct message){ .type = MSG_HELLO });
}

int feed_message(struct replica *r, uint64_t from, const struct message *m, struct err *e)
{
	if (m->type == MSG_FEED)
		return on_feed(r, from, m, e);
	if (m->type == MSG_FOLLOW)
		on_follow(r, from, m);
	if (m->type == MSG_HELLO) {
		r->net.greeter = from;
		r->net.out_ms = net_now(r) + KEEP_MS;
		net_send(r, from, &(struct message){ .type = MSG_FOLLOW, .again = true }); /* it is not lost, even if its source stalls */
	}
	return 0;
}

void feed_run(struct replica *r)
{
	feed_all(r);
	if (feed_outside(r))
		follow(r);
}

int64_t feed_deadline(struct replica *r)
{
	int64_t at = r->net.feed_behind ? net_now(r) + 1 : INT64_MAX;

	for (size_t i = 0; i < r->net.nfollowers; i++)
		if (r->net.followers[i].server && r->net.followers[i].beat_ms < at)
			at = r->net.followers[i].beat_ms;
	if (!feed_outside(r))
		return at;
	at = r->net.follow_ms < at ? r->net.follow_ms : at;
	return r->net.silent_ms < at ? r->net.silent_ms : at;
}
