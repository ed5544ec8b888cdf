#include "runtime/watchlist.h"

#include "base/clock.h"
#include "os/path.h"
#include "sched/watch.h"

#include <stdlib.h>

static const struct field watched_fields[] = {
	FIELD(1, watched, id, "id", 0),
	FIELD(2, watched, pid, "pid", 0),
	FIELD(3, watched, stop_signal, "stop_signal", 0),
	FIELD(4, watched, fenced, "fenced", 0),
	FIELD(5, watched, ip, "ip", 0),
	FIELD(6, watched, ip6, "ip6", 0),
	FIELD(7, watched, epoch, "epoch", 0),
	FIELD_END,
};

const struct field watchlist_fields[] = {
	FIELD(1, watchlist, node, "node", 0),
	FIELD(2, watchlist, peers, "peers", 0),
	FIELD_LIST(3, watchlist, containers, "containers", 0, watched_fields, struct watched),
	FIELD_END,
};

int64_t lease_file_read(int run_dir)
{
	auto_arena a = ARENA_INIT;
	struct str text;
	struct err ignored;
	int64_t until;

	if (path_read(&a, run_dir, LEASE_FILE, 32, &text, &ignored))
		return 0;
	until = strtoll(text.p, NULL, 10);
	return until <= clock_boot_ms() + LEASE_MS ? until : 0;
}
