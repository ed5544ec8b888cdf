/* Agrees on the time of base/agreed_time.h. The leader polls the wall clocks of the log's members,
 * and moves the time only as far as a majority of the answers demands. Its polls and the feed carry
 * the result to all nodes. A leader that has only its own clock believes a step once it has lasted.
 *
 * All values here are times of this machine's boot, which stay the same while a clock runs evenly.
 */
#include "replica/parts.h"

#include "base/agreed_time.h"
#include "store/event.h"

#include <stdlib.h>
#include <sys/param.h>

#define POLL_MS       1000
#define POLL_DOUBT_MS 100 /* while the leader's own clock disagrees */
#define READING_MS    3000
#define FIRST_WAIT_MS 1000 /* of a leader that has just started, for a second opinion */
#define STEP_LASTS_MS (15 * 60 * 1000)
#define TIME_MAX      (INT64_MAX / 4 * 3)

static int64_t own_reading(void)
{
	return clock_wall_ns() - clock_boot_ms() * NS_PER_MS;
}

static bool is_near(int64_t a, int64_t b)
{
	return llabs(a - b) <= AGREED_TOLERANCE_NS;
}

static bool is_time(int64_t ns)
{
	return ns > 0 && ns < TIME_MAX;
}

int64_t time_agreed(const struct replica *r)
{
	return r->time.booted ? r->time.booted + clock_boot_ms() * NS_PER_MS : 0;
}

void time_adopt(struct replica *r, int64_t agreed_ns)
{
	if (is_time(agreed_ns))
		r->time.booted = agreed_ns - clock_boot_ms() * NS_PER_MS;
}

/* The member read its clock at some moment between the poll and now. */
static void reading_add(struct replica *r, uint64_t from, const struct message *m)
{
	struct clock_reading *all = r->time.readings, *slot = all;
	int64_t now_ms = clock_boot_ms();

	if (!is_time(m->wall_ns) || m->offset > now_ms || !engine_takes_part(r->engine, from))
		return;
	for (size_t i = 0; i < MEMBERS_MAX && slot->server != from; i++)
		if (all[i].server == from || all[i].at_ms < slot->at_ms)
			slot = &all[i];
	*slot = (struct clock_reading){
		.server = from,
		.at_ms = now_ms,
		.earliest = m->wall_ns - now_ms * NS_PER_MS,
		.latest = m->wall_ns - m->offset * NS_PER_MS,
	};
	if (!r->time.booted)
		time_adopt(r, m->agreed_ns);
}

void time_message(struct replica *r, uint64_t from, const struct message *m)
{
	struct message answer = { .type = MSG_CLOCK_ANSWER,
		                  .epoch = m->epoch,
		                  .offset = m->offset };

	if (m->type == MSG_CLOCK_ANSWER) {
		if (m->epoch == r->net.epoch)
			reading_add(r, from, m);
		return;
	}
	if (from == engine_leader(r->engine))
		time_adopt(r, m->agreed_ns);
	answer.wall_ns = clock_wall_ns();
	answer.agreed_ns = time_agreed(r);
	net_send(r, from, &answer);
}

static void members_poll(struct replica *r)
{
	const struct message m = {
		.type = MSG_CLOCK,
		.epoch = r->net.epoch,
		.offset = clock_boot_ms(),
		.agreed_ns = time_agreed(r),
	};
	auto_arena a = ARENA_INIT;
	struct engine_member *members;
	size_t n = engine_members(r->engine, &a, &members);

	r->time.polled_ms = m.offset;
	r->time.told = r->time.booted;
	r->time.has_peers = n > 1;
	for (size_t i = 0; i < n; i++)
		if (members[i].server.id != logfile_server(r->log))
			net_send(r, members[i].server.id, &m);
}

/* After a start of all nodes, the newest event decides between two clocks that differ. */
static int64_t last_known(struct replica *r)
{
	struct txn t = { 0 };
	struct err ignored;
	int64_t ns = txn_begin(&t, &r->db, &ignored) ? 0 : event_newest_time(&t);

	txn_abort(&t);
	return ns ? ns - clock_boot_ms() * NS_PER_MS : own_reading();
}

bool time_is_awaited(struct replica *r)
{
	return r->time.has_peers && !r->time.booted && net_now(r) < r->office_ms + FIRST_WAIT_MS;
}

static void decide(struct replica *r)
{
	struct replica_time *t = &r->time;
	int64_t own = own_reading(), held = t->booted ?: last_known(r), now_ms = clock_boot_ms();
	int64_t values[MEMBERS_MAX + 1] = { own };
	size_t n = 1;

	for (const struct clock_reading *c = t->readings; c < t->readings + MEMBERS_MAX; c++)
		if (c->server && now_ms - c->at_ms < READING_MS)
			values[n++] = MIN(MAX(held, c->earliest), c->latest);
	if (n > 1 || !is_near(own, t->own)) {
		t->own = own;
		t->own_since_ms = now_ms;
	}
	if (n > 1)
		t->booted = agreed_median(held, values, n);
	else if (engine_votes_alone(r->engine) &&
	         (t->booted ? now_ms - t->own_since_ms >= STEP_LASTS_MS : !time_is_awaited(r)))
		t->booted = own;
}

static void lead(struct replica *r)
{
	struct replica_time *t = &r->time;
	int64_t pause_ms = is_near(own_reading(), t->booted) ? POLL_MS : POLL_DOUBT_MS;

	if (clock_boot_ms() >= t->polled_ms + pause_ms)
		members_poll(r);
	decide(r);
	if (!is_near(t->told, t->booted))
		members_poll(r);
}

void time_run(struct replica *r)
{
	bool txn_is_open = r->batch_index || r->merged_bytes;

	if (!r->cfg.agrees_on_time || txn_is_open || !engine_current(r->engine))
		return;
	if (engine_ready(r->engine))
		lead(r);
}
