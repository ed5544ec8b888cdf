#include "role/watchdog_lease.h"

#include "base/rand.h"
#include "os/path.h"
#include "runtime/watchlist.h"
#include "sched/watch.h"

#include <endian.h>
#include <stdio.h>
#include <sys/socket.h>

#define DATAGRAMS_MAX 4096 /* at once: a flood must not hold up the fencing */

/* A nonce is repeated for a while, so that a slow answer counts too. */
int64_t heartbeat_lease_nonce(struct heartbeat_lease *l, int64_t now_ms)
{
	if (!l->nonce || now_ms - l->sent_ms >= LEASE_ASK_MS) {
		l->nonce = (int64_t)(rand_u64() | 1);
		l->sent_ms = now_ms;
	}
	return l->nonce;
}

static void renew(struct heartbeat_lease *l, int run_dir)
{
	struct err ignored;
	char text[24];

	l->nonce = 0;
	l->until_ms = l->sent_ms + HEARTBEAT_LEASE_MS;
	snprintf(text, sizeof text, "%020lld\n", (long long)l->until_ms);
	path_write(run_dir, HEARTBEAT_LEASE_FILE, str_of(text), 0600, false, &ignored);
}

void heartbeat_lease_receive(struct heartbeat_lease *l, int socket, int run_dir)
{
	for (int i = 0; socket >= 0 && i < DATAGRAMS_MAX; i++) {
		uint64_t answer;
		ssize_t n = recv(socket, &answer, sizeof answer, MSG_DONTWAIT | MSG_TRUNC);

		if (n < 0)
			return;
		if (n == sizeof answer && l->nonce && be64toh(answer) == (uint64_t)l->nonce)
			renew(l, run_dir);
	}
}
