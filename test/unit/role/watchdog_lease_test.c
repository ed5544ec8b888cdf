#include "role/watchdog_lease.h"

#include "base/clock.h"
#include "os/fd.h"
#include "runtime/watchlist.h"
#include "sched/watch.h"
#include "unit/test.h"

#include <endian.h>
#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

static void answer(struct heartbeat_lease *l, int run_dir, int64_t nonce, size_t bytes)
{
	uint64_t datagram[2] = { htobe64((uint64_t)nonce) };
	int fds[2];

	REQUIRE(socketpair(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0, fds) == 0);
	CHECK_INT(send(fds[0], datagram, bytes, 0), bytes);
	heartbeat_lease_receive(l, fds[1], run_dir);
	close(fds[0]);
	close(fds[1]);
}

TEST(only_the_open_nonce_renews_the_lease_and_from_when_it_was_first_sent)
{
	auto_fd dir = open(test_dir(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int64_t sent = clock_boot_ms(), expired, nonce;
	struct heartbeat_lease l = { 0 };

	answer(&l, dir, 0, 8);
	expired = heartbeat_lease_nonce(&l, sent - LEASE_ASK_MS);
	nonce = heartbeat_lease_nonce(&l, sent);
	CHECK_INT(heartbeat_lease_nonce(&l, sent + LEASE_ASK_MS - 1), nonce);
	answer(&l, dir, expired, 8);
	answer(&l, dir, nonce, 0);
	answer(&l, dir, nonce, 7);
	answer(&l, dir, nonce, 9);
	CHECK_INT(l.until_ms, 0);

	answer(&l, dir, nonce, 8);
	CHECK_INT(l.until_ms, sent + HEARTBEAT_LEASE_MS);
	CHECK_INT(lease_file_read(dir, HEARTBEAT_LEASE_FILE), l.until_ms);
	CHECK(heartbeat_lease_nonce(&l, sent + 1) != nonce);
	answer(&l, dir, nonce, 8);
	CHECK_INT(l.until_ms, sent + HEARTBEAT_LEASE_MS);
}
