/* Messages to other servers. To one that is late with its response, the library sends the same
 * entries again with each heartbeat, which would only make it later. */
#include "cluster/engine_parts.h"
#include "cluster/wire.h"

#include <sys/param.h>

#ifndef REPEAT_BYTES_PER_MS /* the simulation's entries are small */
#define REPEAT_BYTES_PER_MS 1000
#endif
#define REPEAT_MAX_MS 3000

/* The record of that server, or else the oldest. */
static struct sent_entries *sent_to(struct engine *g, uint64_t id)
{
	struct sent_entries *oldest = g->sent;

	for (struct sent_entries *s = g->sent; s < g->sent + TOLD_MAX; s++) {
		if (s->id == id)
			return s;
		if (s->repeat_ms < oldest->repeat_ms)
			oldest = s;
	}
	return oldest;
}

/* Returns its size. Entries are copied now: the log may be shortened before the socket is ready
 * (point 11 of the checklist in docs/internals/state.md). */
static int64_t transmit(struct engine *g, const struct raft_message *m)
{
	auto_buf b = BUF_INIT(WIRE_MAX);

	if (wire_encode(&b, m, g->log, &(struct err){ 0 }))
		return 0;
	g->hooks->send(g->hooks->ctx, m->server_id, buf_as_str(&b));
	return (int64_t)b.n;
}

static void send_entries(struct engine *g, struct raft_message m)
{
	struct sent_entries *last = sent_to(g, m.server_id);
	struct raft_append_entries *append = &m.append_entries;
	int64_t hold_ms;

	if (!engine_pace_append(g, m.server_id, append))
		return;
	if (last->id == m.server_id && last->term == append->term &&
	    last->after == append->prev_log_index && g->now < last->repeat_ms)
		append->n_entries = 0;
	hold_ms = transmit(g, &m) / REPEAT_BYTES_PER_MS;
	if (append->n_entries)
		*last = (struct sent_entries){ m.server_id, append->term, append->prev_log_index,
			                       g->now + MIN(hold_ms, REPEAT_MAX_MS) };
}

void engine_message(struct engine *g, const struct raft_message *m)
{
	if (m->type == RAFT_APPEND_ENTRIES)
		send_entries(g, *m);
	else if (m->type != RAFT_INSTALL_SNAPSHOT)
		transmit(g, m);
	else if (g->hooks->send_snapshot)
		g->hooks->send_snapshot(g->hooks->ctx, m->server_id, m->install_snapshot.term,
		                        m->install_snapshot.last_index);
}
