/* The node role's side of the watchdog (role/watchdog.h): keeps its list current and the process
 * running. A data center of one node needs neither. */
#include "node/watchdog.h"

#include "base/log.h"
#include "base/map_values.h"
#include "codec/rec.h"
#include "ipc/spawn.h"
#include "model/node/failover.h"
#include "node/network/sync.h"
#include "os/path.h"
#include "runtime/watchlist.h"
#include "store/view_records.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

static struct watched watched_of(const struct local *l)
{
	struct str name = l->rec.config.stop_signal;
	int stop_signal = name.n ? signal_parse(name, NULL) : SIGTERM;
	bool may_fail_over = !l->n->sole_voter;
	bool fenced = may_fail_over && container_is_fenced(&l->rec, &l->n->policy);

	return (struct watched){
		.id = l->id,
		.pid = l->phase == RUNNING && !l->unheard ? l->pid : 0,
		.stop_signal = stop_signal > 0 ? stop_signal : SIGTERM,
		.fenced = fenced,
		.leased = may_fail_over && !fenced && container_needs_lease(&l->rec, &l->n->policy),
		.ip = l->rec.own.ip,
		.ip6 = l->rec.own.ip6,
		/* The record of a stale instance has the epoch of its replacement. */
		.epoch = str_eq(l->rec.node, l->n->id) ? l->rec.own.epoch : 0,
	};
}

struct peer_address {
	struct str id, address;
};

static const struct field peer_address_fields[] = {
	FIELD(1, peer_address, id, "id", 0), /* of node_fields */
	FIELD(3, peer_address, address, "address", 0),
	FIELD_END,
};

static int list_peers(struct node_role *n, struct view_txn *t, struct arena *a, struct strs *out,
                      struct err *e)
{
	auto_records all = view_records(t, STR(KEY_NODE "/"), peer_address_fields, e);
	struct peer_address peer;

	while (RECORDS_NEXT(&all, &peer))
		if (!str_eq(peer.id, n->id))
			strs_add(a, out, arena_str(a, peer.address));
	return all.failed ? -1 : 0;
}

static int ensure_process(struct node_role *n, struct arena *a, struct err *e)
{
	const char *pid = arena_printf(a, "%d", (int)getpid()).p;
	const char *uid = arena_printf(a, "%u", n->sender_uid).p;
	const char *args[] = { n->run_path, n->rt.cgroups.instance, pid, uid, NULL };
	struct spawned child;

	if (n->watchdog.pidfd >= 0 && !fd_readable(n->watchdog.pidfd, 0))
		return 0;
	if (spawn(&(struct spawn){ .role = "watchdog", .args = args, .log_fd = -1 }, &child, e))
		return -1;
	fd_close(&n->watchdog.pidfd);
	n->watchdog.pidfd = child.pidfd;
	return 0;
}

static int watchdog_update(struct node_role *n, struct view_txn *t, struct err *e)
{
	auto_arena a = ARENA_INIT;
	struct watchlist list = { .node = n->id };
	const struct floating *floating = NULL;
	size_t floats = n->alone || n->stopping ? 0 : addresses_floating(&floating);
	struct str bytes, old;
	const struct local *l;

	/* Until this node has registered, its view may lack containers that the old list has. */
	if (!n->settled && faccessat(n->rt.run, WATCHLIST_FILE, F_OK, 0) == 0)
		return ensure_process(n, &a, e);
	for (const struct floating *f = floating; f < floating + floats; f++)
		if (!f->moved_ms)
			ARENA_APPEND(&a, &list.containers,
			             (struct watched){ .ip = f->own.ip, .epoch = f->own.epoch });
	for (size_t at = 0; !n->alone && (l = map_next_value(&n->locals, &at));)
		if ((l->phase == STARTING || l->phase == RUNNING) &&
		    (container_is_replaceable(&l->rec) || l->rec.own.ip.n))
			ARENA_APPEND(&a, &list.containers, watched_of(l));
	if (!list.containers.n) {
		unlinkat(n->rt.run, WATCHLIST_FILE, 0);
		return 0;
	}
	if (list_peers(n, t, &a, &list.peers, e))
		return -1;
	bytes = rec_encode_arena(&a, watchlist_fields, &list);
	if ((path_read(&a, n->rt.run, WATCHLIST_FILE, bytes.n, &old, NULL) ||
	     !str_eq(old, bytes)) &&
	    path_write(n->rt.run, WATCHLIST_FILE, bytes, 0600, false, e))
		return -1;
	return ensure_process(n, &a, e);
}

/* An address must be in the list with its latest epoch only. */
static bool append(const struct local *l)
{
	return !l->n->watchdog.dirty && l->n->settled && !l->rec.own.ip.n &&
	       watchlist_append(l->n->rt.run, watched_of(l));
}

bool watchdog_take_fenced(const struct local *l)
{
	auto_arena a = ARENA_INIT;
	struct str mark = arena_printf(&a, FENCED_PREFIX "%.*s", STR_ARG(l->id));

	return unlinkat(l->n->rt.run, mark.p, 0) == 0;
}

int watchdog_starting(struct local *l, struct view_txn *t, struct err *e)
{
	auto_arena a = ARENA_INIT;

	watchdog_take_fenced(l); /* of an instance that was replaced */
	return append(l) ? ensure_process(l->n, &a, e) : watchdog_update(l->n, t, e);
}

void watchdog_started(struct local *l)
{
	if (container_is_replaceable(&l->rec) && !append(l))
		l->n->watchdog.dirty = true;
}

void watchdog_sync(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct cluster dc = { 0 };
	struct err e;

	if (view_cluster(t, &a, &dc, &e) == 1) {
		dc = (struct cluster){ .on_partition = on_partition_default(&dc) };
		if (!str_eq(dc.on_partition, n->policy.on_partition))
			n->watchdog.dirty = true;
		n->policy = dc;
	}
	if (n->watchdog.dirty && watchdog_update(n, t, &e))
		log_failed("the watchdog cannot be updated", &e);
	n->watchdog.dirty = false;
}
