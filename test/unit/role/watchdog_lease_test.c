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

static void answer(struct heartbeat_leases *l, int run_dir, int64_t nonce, size_t bytes)
{
	uint64_t datagram[2] = { htobe64((uint64_t)nonce) };
	int fds[2];

	REQUIRE(socketpair(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0, fds) == 0);
	CHECK_INT(send(fds[0], datagram, bytes, 0), bytes);
	heartbeat_leases_receive(l, fds[1], run_dir);
	close(fds[0]);
	close(fds[1]);
}

TEST(only_the_open_nonce_renews_the_lease_and_from_when_it_was_first_sent)
{
	auto_fd dir = open(test_dir(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	int64_t sent = clock_boot_ms(), expired, nonce;
	struct heartbeat_leases l = { 0 };

	answer(&l, dir, 0, 8);
	expired = heartbeat_lease_nonce(&l, STR("db"), sent - LEASE_ASK_MS);
	nonce = heartbeat_lease_nonce(&l, STR("db"), sent);
	CHECK_INT(heartbeat_lease_nonce(&l, STR("db"), sent + LEASE_ASK_MS - 1), nonce);
	answer(&l, dir, expired, 8);
	answer(&l, dir, nonce, 0);
	answer(&l, dir, nonce, 7);
	answer(&l, dir, nonce, 9);
	CHECK_INT(heartbeat_lease_until_ms(&l, STR("db")), 0);

	answer(&l, dir, nonce, 8);
	CHECK_INT(heartbeat_lease_until_ms(&l, STR("db")), sent + HEARTBEAT_LEASE_MS);
	CHECK_INT(lease_file_read(dir, HEARTBEAT_LEASE_FILE),
	          heartbeat_lease_until_ms(&l, STR("db")));
	CHECK(heartbeat_lease_nonce(&l, STR("db"), sent + 1) != nonce);
	answer(&l, dir, nonce, 8);
	CHECK_INT(heartbeat_lease_until_ms(&l, STR("db")), sent + HEARTBEAT_LEASE_MS);
	heartbeat_leases_release(&l);
}

TEST(an_answer_renews_the_lease_of_one_container)
{
	auto_fd dir = open(test_dir(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct heartbeat_leases l = { .inherited_ms = 7 };

	heartbeat_lease_nonce(&l, STR("db"), 1000);
	answer(&l, dir, heartbeat_lease_nonce(&l, STR("web"), 1000), 8);
	CHECK_INT(heartbeat_lease_until_ms(&l, STR("web")), 1000 + HEARTBEAT_LEASE_MS);
	CHECK_INT(heartbeat_lease_until_ms(&l, STR("db")), 7);
	heartbeat_leases_release(&l);
}
