/* Closes a server's streams, and leaves its other requests alone. A stream is a WebSocket, or a
 * response that has begun and whose type need not end; haproxy.cfg marks both.
 *
 * HAProxy names a session by its address in memory, which another request gets when it has ended.
 * So each is looked at right before it is closed, and one that has just begun is left for later. */
#include "door/sites_private.h"

#include "base/map_values.h"

#include <sys/param.h>

#define AGAIN_MIN_MS      250
#define SESSIONS_PER_CALL 256 /* plans wait meanwhile */

void site_streams_ends_take(struct site *site, const struct door_site *want, int64_t now_ms)
{
	for (size_t i = 0; i < want->streams_ends.n; i++)
		for (struct server_slot *it = site->servers; it < site->servers + site->count;
		     it++) {
			const struct door_streams_end *end = &want->streams_ends.v[i];

			if (it->port != end->port || it->streams_end == end->serial)
				continue;
			it->streams_end = end->serial;
			it->sweeps = true;
			it->sweep_ms = now_ms;
		}
}

/* Fills `due` with the names of servers. A request of a disabled one may yet turn into a stream, so
 * that is swept again, ever more rarely. One in rotation keeps the streams that come later. */
static void servers_take_due(struct sites *s, struct arena *a, int64_t now_ms, struct map *due)
{
	for (struct site *site = s->slots; site < s->slots + DOOR_NAMES_MAX; site++)
		for (size_t i = 0; i < site->count; i++) {
			struct server_slot *it = &site->servers[i];

			it->sweeps &= it->enabled || it->busy;
			if (!it->sweeps || now_ms < it->sweep_ms)
				continue;
			map_put(due,
			        arena_printf(a, "be=b%d srv=s%d", SLOT(s, site), (int)it->port),
			        it);
			it->sweeps = !it->enabled;
			it->sweep_ms = now_ms + MAX(AGAIN_MIN_MS, (now_ms - it->disabled_ms) / 2);
		}
}

/* A line is "0x55d0c8e4a000: proto=tcpv4 src=... fe=door be=b0 srv=s2000 ts=00 ... age=12s ...". */
static void session_consider(struct sites *s, struct str line, const struct map *due)
{
	ptrdiff_t at = str_find_str(line, STR(" be="));
	struct str id, rest, backend, server;
	int64_t slot, port;

	if (at < 0 || !str_cut(line, ':', &id, &rest) || str_contains(rest, " age=0s "))
		return;
	str_cut(str_drop(line, (size_t)at + 1), ' ', &backend, &rest);
	str_cut(rest, ' ', &server, &rest);
	if (server.n && map_get(due, str_make(backend.p, backend.n + 1 + server.n)) &&
	    str_to_i64(str_drop(backend, sizeof "be=b" - 1), &slot) &&
	    str_to_i64(str_drop(server, sizeof "srv=s" - 1), &port))
		ARENA_APPEND(&s->sweep_arena, &s->sweep,
		             (struct swept_session){ arena_str(&s->sweep_arena, id), (int)slot,
		                                     (int)port });
}

static void sweep_begin(struct sites *s, int64_t now_ms)
{
	auto_arena a = ARENA_INIT;
	auto_map due = { 0 };
	struct str all, line;

	servers_take_due(s, &a, now_ms, &due);
	if (!due.n || s->run(&a, STR("show sess"), &all, &(struct err){ 0 }))
		return;
	while (str_next(&all, '\n', &line))
		session_consider(s, line, &due);
}

static void session_close_if_stream(struct sites *s, const struct swept_session *it)
{
	auto_arena a = ARENA_INIT;
	struct str dump;

	if (s->run(&a, arena_printf(&a, "show sess %.*s", STR_ARG(it->id)), &dump,
	           &(struct err){ 0 }) == 0 &&
	    str_contains(dump, " nice=1 ") &&
	    str_contains(dump, arena_printf(&a, " backend=b%d ", it->slot).p) &&
	    str_contains(dump, arena_printf(&a, " server=s%d ", it->port).p))
		sites_command(s, "", NULL, "shutdown session %.*s", STR_ARG(it->id));
}

/* After an error a stream stays open, and its task's grace period ends the wait. */
bool sites_streams_close(struct sites *s, int64_t now_ms)
{
	size_t count;

	if (!s->run)
		return false;
	if (!s->sweep.n)
		sweep_begin(s, now_ms);
	count = MIN(s->sweep.n, SESSIONS_PER_CALL);
	if (!count)
		return false;
	for (size_t i = 0; i < count; i++)
		session_close_if_stream(s, &s->sweep.v[i]);
	s->sweep.v += count;
	s->sweep.n -= count;
	if (!s->sweep.n) {
		s->sweep.v = NULL;
		arena_release(&s->sweep_arena);
	}
	return true;
}
