#include "runtime/watchlist.h"

#include "base/clock.h"
#include "codec/rec.h"
#include "os/path.h"
#include "sched/watch.h"

#include <fcntl.h>
#include <stdlib.h>

#define ATOMIC_BYTES 4096 /* neither SIGKILL nor a full disk cuts a write within one page short */

static const struct field watched_fields[] = {
	FIELD(1, watched, id, "id", 0),
	FIELD(2, watched, pid, "pid", 0),
	FIELD(3, watched, stop_signal, "stop_signal", 0),
	FIELD(4, watched, fenced, "fenced", 0),
	FIELD(5, watched, ip, "ip", 0),
	FIELD(6, watched, ip6, "ip6", 0),
	FIELD(7, watched, epoch, "epoch", 0),
	FIELD(8, watched, leased, "leased", 0),
	FIELD_END,
};

const struct field watchlist_fields[] = {
	FIELD(1, watchlist, node, "node", 0),
	FIELD(2, watchlist, peers, "peers", 0),
	FIELD_LIST(3, watchlist, containers, "containers", 0, watched_fields, struct watched),
	FIELD_END,
};

/* The containers are the last field, and a list repeats its tag. */
bool watchlist_append(int run_dir, struct watched c)
{
	auto_arena a = ARENA_INIT;
	auto_fd fd = path_open(run_dir, WATCHLIST_FILE, O_WRONLY | O_APPEND, 0, NULL);
	struct watchlist one = { .containers = { &c, 1 } };
	struct str field = str_drop(rec_encode_arena(&a, watchlist_fields, &one), 1);
	off_t end = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);

	return end > 0 && (size_t)end % ATOMIC_BYTES + field.n <= ATOMIC_BYTES &&
	       write(fd, field.p, field.n) == (ssize_t)field.n;
}

int64_t lease_file_read(int run_dir, const char *name)
{
	auto_arena a = ARENA_INIT;
	struct str text;
	int64_t until;

	if (path_read(&a, run_dir, name, 32, &text, NULL))
		return 0;
	until = strtoll(text.p, NULL, 10);
	return until <= clock_boot_ms() + LEASE_MS ? until : 0;
}
