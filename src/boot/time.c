/* Keeps the clock right by SNTP or, where no time server answers, near that of the data center.
 * A child without privileges talks to the network. */
#include "base/clock.h"
#include "base/ip.h"
#include "base/rand.h"
#include "boot/command.h"
#include "boot/console.h"
#include "boot/files.h"
#include "boot/init.h"
#include "boot/sntp.h"
#include "ipc/sandbox.h"
#include "model/admin.h"
#include "os/fd.h"
#include "tool/request.h"

#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/timex.h>
#include <time.h>

#define DEFAULT_SERVERS "0.pool.ntp.org 1.pool.ntp.org"
#define NODE_ERROR_NS   (2 * NS_PER_SECOND) /* of the measurement, at most */
#define FIRST_ROUNDS    10 /* in which a time server or a leader may still be booting */
#define ANSWER_MS       2000
#define PEER_PORT       2377
#define ROUND_S         9
#define RETRY_MS        64000
#define INTERVAL_MS     1024000

static bool query_ntp(const char *server, int64_t *offset_ns)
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
	       fd_readable(fd, ANSWER_MS) && recv(fd, packet, SNTP_BYTES, 0) == SNTP_BYTES &&
	       sntp_offset(str_make(packet, SNTP_BYTES), nonce, sent_ns, clock_wall_ns(),
	                   offset_ns);
}

/* From the Date of an answer of the peer port, so to within a second. Like SNTP it is not
 * authenticated: with a wrong clock no certificate is valid. */
static bool query_node(const char *peer, int64_t *offset_ns)
{
	struct http_client c = { .tls = true, .trust.insecure = true, .connect_ms = ANSWER_MS };
	struct http_head head = { 0 };
	struct str digits;
	int64_t port = PEER_PORT, date_ns;
	struct err e;

	if (!host_port_cut(str_of(peer), &c.host, &digits) || !str_to_i64(digits, &port))
		c.host = str_of(peer);
	c.port = (int)port;
	if (http_request(&c, "GET", STR("/join"), STR(""), STR_NONE, &head, &e) ||
	    !clock_parse_http_date(http_header(&head, "Date"), &date_ns))
		return false;
	*offset_ns = date_ns + NS_PER_SECOND / 2 - clock_wall_ns();
	return true;
}

typedef bool query_fn(const char *server, int64_t *offset_ns);

static _Noreturn void query_all(query_fn *query, struct strs servers, int result)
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

static bool measure(struct arena *a, query_fn *query, const char *servers, int64_t *offset_ns)
{
	int fds[2];

	if (!*servers || pipe2(fds, O_CLOEXEC))
		return false;

	auto_fd result = fds[0];
	pid_t pid = fork();

	if (pid == 0)
		query_all(query, conf_split(a, servers, " "), fds[1]);
	close(fds[1]);
	return subprocess_wait(pid) == 0 &&
	       read(result, offset_ns, sizeof(*offset_ns)) == sizeof(*offset_ns);
}

/* Its peer address, which may be this node's own; "" if there is no leader. */
static const char *leader_address(struct arena *a)
{
	struct admin c = { .run_dir = RUN_DIR, .old = true };
	struct node_details nodes = { 0 };
	struct status s = { 0 };
	const char *address = "";
	struct err e;

	if (file_exists(URL_FILE) &&
	    !admin_ask(&c, "GET", STR("/triton/v1/status?local=1"), status_fields, &s, &e) &&
	    !admin_do(&c, "GET", STR("/triton/v1/nodes"), &e) && s.quorum)
		admin_decode_list(&c, node_detail_fields, &nodes, &e);
	for (size_t i = 0; i < nodes.n; i++)
		if (nodes.v[i].node.server == s.state.leader_server)
			address = arena_cstr(a, nodes.v[i].node.address);
	admin_finish(&c, "init", 0, &e);
	return address;
}

/* A new machine follows the node that it joins, and a member the leader. Without a leader a member
 * only catches up: the other node may be the one whose battery is empty. */
static bool measure_by_node(struct arena *a, int64_t *offset_ns)
{
	const char *leader = leader_address(a);
	struct conf c;

	if (conf_load(a, CONF_FILE, &c, NULL) ||
	    !measure(a, query_node, *leader ? leader : c.join, offset_ns))
		return false;
	if (llabs(*offset_ns) < NODE_ERROR_NS ||
	    (*offset_ns < 0 && !*leader && file_exists(DATA_DIR "/ca/cert.pem")))
		*offset_ns = 0;
	return true;
}

/* The kernel slews by 0.05 %, which leases tolerate; they do not see a step of the wall clock. */
static int correct(int64_t offset_ns, struct err *e)
{
	struct timex slew = { .modes = ADJ_OFFSET_SINGLESHOT, .offset = offset_ns / 1000 };
	struct timex synchronized = { .modes = ADJ_STATUS |
		                               ADJ_MAXERROR }; /* the kernel sets the RTC */
	int64_t now = clock_wall_ns() + offset_ns;

	if (llabs(offset_ns) > NS_PER_SECOND) {
		if (clock_settime(CLOCK_REALTIME,
		                  &(struct timespec){ now / NS_PER_SECOND, now % NS_PER_SECOND }))
			return err_sys(e, "set the clock");
		console_say("Moved the clock by %lld s", (long long)(offset_ns / NS_PER_SECOND));
		slew.offset = 0;
	}
	return adjtimex(&slew) < 0 || adjtimex(&synchronized) < 0 ? err_sys(e, "adjust the clock")
	                                                          : 0;
}

int time_service(struct arena *a, struct err *e)
{
	for (int64_t offset_ns, rounds = 0;; arena_release(a)) {
		struct lease l = lease_load(a);
		bool by_ntp = measure(a, query_ntp, *l.ntp || !*l.dns ? l.ntp : DEFAULT_SERVERS,
		                      &offset_ns);
		bool answered = by_ntp || measure_by_node(a, &offset_ns);
		int rc = answered ? correct(offset_ns, e) : 0;

		if (file_store(CLOCK_FILE, STR(""), e) || rc)
			return -1;
		console_status("time",
		               by_ntp ? ""
		                      : "Warning: no time server answers, so the clock follows "
		                        "the data center's; set ntp in triton.conf");
		clock_sleep_ms(by_ntp || (answered && ++rounds > FIRST_ROUNDS) ? INTERVAL_MS
		                                                               : RETRY_MS);
	}
}
