#include "role/watchdog_lease.h"

#include "base/map_values.h"
#include "base/rand.h"
#include "os/path.h"
#include "runtime/watchlist.h"
#include "sched/watch.h"

#include <endian.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/param.h>
#include <sys/socket.h>

#define DATAGRAMS_MAX 4096 /* at once: a flood must not hold up the fencing */

struct lease {
	int64_t until_ms;
	int64_t nonce;   /* that is not answered yet, or 0 */
	int64_t sent_ms; /* when it was first sent */
};

/* A nonce is repeated for a while, so that a slow answer counts too. */
int64_t heartbeat_lease_nonce(struct heartbeat_leases *all, struct str id, int64_t now_ms)
{
	struct lease *l = map_get(&all->by_container, id);

	if (!l) {
		l = or_die(calloc(1, sizeof *l));
		map_put(&all->by_container, id, l);
	}
	if (!l->nonce || now_ms - l->sent_ms >= LEASE_ASK_MS) {
		l->nonce = (int64_t)(rand_u64() | 1);
		l->sent_ms = now_ms;
	}
	return l->nonce;
}

int64_t heartbeat_lease_until_ms(const struct heartbeat_leases *all, struct str id)
{
	const struct lease *l = map_get(&all->by_container, id);

	return MAX(all->inherited_ms, l ? l->until_ms : 0);
}

/* Returns the new expiry, or 0 if no lease waits for this answer. */
static int64_t renew(struct heartbeat_leases *all, int64_t nonce)
{
	struct lease *l;

	for (size_t at = 0; nonce && (l = map_next_value(&all->by_container, &at));) {
		if (l->nonce != nonce)
			continue;
		l->nonce = 0;
		l->until_ms = l->sent_ms + HEARTBEAT_LEASE_MS;
		return l->until_ms;
	}
	return 0;
}

static void remember(int run_dir, int64_t until_ms)
{
	struct err ignored;
	char text[24];

	snprintf(text, sizeof text, "%020lld\n", (long long)until_ms);
	path_write(run_dir, HEARTBEAT_LEASE_FILE, str_of(text), 0600, false, &ignored);
}

void heartbeat_leases_receive(struct heartbeat_leases *all, int socket, int run_dir)
{
	int64_t latest_ms = 0;

	for (int i = 0; socket >= 0 && i < DATAGRAMS_MAX; i++) {
		uint64_t answer;
		ssize_t n = recv(socket, &answer, sizeof answer, MSG_DONTWAIT | MSG_TRUNC);
		int64_t until_ms = n == sizeof answer ? renew(all, (int64_t)be64toh(answer)) : 0;

		if (n < 0)
			break;
		latest_ms = MAX(latest_ms, until_ms);
	}
	if (latest_ms)
		remember(run_dir, latest_ms);
}

void heartbeat_leases_release(struct heartbeat_leases *all)
{
	struct lease *l;

	for (size_t at = 0; (l = map_next_value(&all->by_container, &at));)
		free(l);
	map_release(&all->by_container);
}
