/* Keeps the clock right by SNTP. A child without privileges talks to the network. */
#include "base/clock.h"
#include "base/rand.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/services.h"
#include "boot/sntp.h"
#include "ipc/sandbox.h"
#include "os/fd.h"

#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/timex.h>
#include <time.h>

#define DEFAULT_SERVERS "0.pool.ntp.org 1.pool.ntp.org"
#define SECOND_NS       1000000000
#define ANSWER_MS       2000
#define ROUND_S         9
#define RETRY_MS        64000
#define INTERVAL_MS     1024000

static bool query(const char *server, int64_t *offset_ns)
{
	struct addrinfo hints = { .ai_family = AF_INET, .ai_socktype = SOCK_DGRAM }, *found;
	auto_fd fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	uint64_t nonce = rand_u64();
	uint8_t packet[SNTP_BYTES];

	if (getaddrinfo(server, "123", &hints, &found))
		return false;

	int rc = connect(fd, found->ai_addr, found->ai_addrlen);
	int64_t sent_ns = clock_wall_ns();

	freeaddrinfo(found);
	sntp_request(packet, nonce);
	return rc == 0 && send(fd, packet, SNTP_BYTES, 0) == SNTP_BYTES &&
	       poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, ANSWER_MS) == 1 &&
	       recv(fd, packet, SNTP_BYTES, 0) == SNTP_BYTES &&
	       sntp_offset(str_make(packet, SNTP_BYTES), nonce, sent_ns, clock_wall_ns(),
	                   offset_ns);
}

static _Noreturn void query_all(struct strs servers, int result)
{
	int64_t offset_ns;
	struct err e;

	alarm(ROUND_S);
	fd_close_others(&result, 1);
	if (sandbox_enter(&(struct sandbox){ .uid = UID_NTP, .gid = UID_NTP }, &e))
		_exit(1);
	for (size_t i = 0; i < servers.n; i++)
		if (query(servers.v[i].p, &offset_ns))
			_exit(fd_write_all(result, &offset_ns, sizeof(offset_ns)));
	_exit(1);
}

static bool measure(struct arena *a, int64_t *offset_ns)
{
	struct lease l = lease_load(a);
	int fds[2];

	if ((!*l.ntp && !*l.dns) || pipe2(fds, O_CLOEXEC))
		return false;

	auto_fd result = fds[0];
	pid_t pid = fork();

	if (pid == 0)
		query_all(conf_split(a, *l.ntp ? l.ntp : DEFAULT_SERVERS, " "), fds[1]);
	close(fds[1]);
	return command_wait(pid) == 0 &&
	       read(result, offset_ns, sizeof(*offset_ns)) == sizeof(*offset_ns);
}

/* The kernel slews by 0.05 %, which leases tolerate; they do not see a step of the wall clock. */
static int correct(int64_t offset_ns, struct err *e)
{
	struct timex slew = { .modes = ADJ_OFFSET_SINGLESHOT, .offset = offset_ns / 1000 };
	struct timex synchronized = { .modes = ADJ_STATUS |
		                               ADJ_MAXERROR }; /* the kernel sets the RTC */
	int64_t now = clock_wall_ns() + offset_ns;

	if (llabs(offset_ns) > SECOND_NS) {
		if (clock_settime(CLOCK_REALTIME,
		                  &(struct timespec){ now / SECOND_NS, now % SECOND_NS }))
			return err_sys(e, "set the clock");
		console_say("Moved the clock by %lld s", (long long)(offset_ns / SECOND_NS));
		slew.offset = 0;
	}
	return adjtimex(&slew) < 0 || adjtimex(&synchronized) < 0 ? err_sys(e, "adjust the clock")
	                                                          : 0;
}

int time_service(struct arena *a, struct err *e)
{
	for (int64_t offset_ns;; arena_release(a)) {
		bool answered = measure(a, &offset_ns);
		int rc = answered ? correct(offset_ns, e) : 0;

		if (file_store(CLOCK_FILE, STR(""), e) || rc)
			return -1;
		console_status(
			"time",
			answered ? "" : "Warning: no time server answers; set ntp in triton.conf");
		clock_sleep_ms(answered ? INTERVAL_MS : RETRY_MS);
	}
}
