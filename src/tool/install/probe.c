#include "tool/install/probe.h"

#include "base/ip.h"
#include "model/network/encryption.h"
#include "os/fd.h"
#include "os/proc.h"
#include "overlay/docker_engine.h"
#include "overlay/tunnel.h"

#include <errno.h>
#include <grp.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#define NOBODY     65534
#define CONNECT_MS 4000
#define UDP_MS     400
#define UDP_TRIES  5
#define UDP_PORTS  3
#define QUESTION   "triton install-probe" /* longer than the answer, which is an IPv4 address */

/* The headers that have these also have a struct ip of their own. */
enum { ICMP_FILTER = 1, ICMP_ECHOREPLY = 0, ICMP_ECHO = 8, ICMP_MINLEN = 8 };

static struct sockaddr_in socket_address(struct ip ip, uint16_t port)
{
	return (struct sockaddr_in){ .sin_family = AF_INET,
		                     .sin_port = htons(port),
		                     .sin_addr.s_addr = htonl(ip_v4(ip)) };
}

static struct ip ip_of(const struct sockaddr_in *at)
{
	return ip_of_v4(ntohl(at->sin_addr.s_addr));
}

static uint16_t udp_port(uint16_t peer_port, int which)
{
	return (uint16_t[UDP_PORTS]){ peer_port, tunnel_port(peer_port), VXLAN_PORT }[which];
}

static int bound_socket(int type, struct ip ip, uint16_t port, struct err *e)
{
	auto_fd s = socket(AF_INET, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct sockaddr_in at = socket_address(ip, port);

	if (type == SOCK_STREAM)
		setsockopt(s, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
	if (s < 0 || bind(s, (struct sockaddr *)&at, sizeof at))
		return err_sys(e, "`ss -tulpn` shows who has %s port %u",
		               type == SOCK_STREAM ? "TCP" : "UDP", port);
	return fd_take(&s);
}

static int addresses(struct err *e)
{
	struct ifaddrs *all;
	char text[IP_TEXT_MAX];

	if (getifaddrs(&all))
		return err_sys(e, "list the addresses");
	for (const struct ifaddrs *one = all; one; one = one->ifa_next)
		if (one->ifa_addr && one->ifa_addr->sa_family == AF_INET &&
		    (one->ifa_flags & IFF_RUNNING) && !(one->ifa_flags & IFF_LOOPBACK) &&
		    !docker_engine_is_bridge(one->ifa_name))
			puts(ip_format(ip_of((struct sockaddr_in *)one->ifa_addr), text).p);
	freeifaddrs(all);
	return 0;
}

/* --- listening: each answer is the address that the question came from --- */

static void answer_connection(int listener)
{
	struct sockaddr_in from;
	auto_fd s = accept(listener, (struct sockaddr *)&from, &(socklen_t){ sizeof from });
	char text[IP_TEXT_MAX];

	if (s >= 0)
		send(s, text, ip_format(ip_of(&from), text).n, MSG_NOSIGNAL | MSG_DONTWAIT);
}

static void answer_datagram(int s)
{
	char text[IP_TEXT_MAX];
	struct sockaddr_in from;
	ssize_t n = recvfrom(s, text, sizeof text, 0, (struct sockaddr *)&from,
	                     &(socklen_t){ sizeof from });

	if (n > 0 && str_is(str_make(text, (size_t)n), QUESTION))
		sendto(s, text, ip_format(ip_of(&from), text).n, 0, (struct sockaddr *)&from,
		       sizeof from);
}

/* Returns in the child, which lets go of the SSH session. */
static int detach(struct err *e)
{
	pid_t pid = fork();

	if (pid < 0)
		return err_sys(e, "fork");
	if (pid > 0)
		_exit(dprintf(STDOUT_FILENO, "%d\n", pid) < 0);
	setsid();
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		close(fd);
	return 0;
}

static int serve(uint16_t port, pid_t login, struct err *e)
{
	enum { LOGIN, TCP, UDP, COUNT = UDP + UDP_PORTS };
	struct pollfd watch[COUNT] = { [LOGIN] = { .fd = proc_pidfd(login, e), .events = POLLIN } };

	if (watch[LOGIN].fd < 0)
		return -1;
	for (int i = TCP; i < COUNT; i++) {
		watch[i].events = POLLIN;
		watch[i].fd = i == TCP ? bound_socket(SOCK_STREAM, ip_of_v4(0), port, e)
		                       : bound_socket(SOCK_DGRAM, ip_of_v4(0),
		                                      udp_port(port, i - UDP), e);
		if (watch[i].fd < 0)
			return -1;
	}
	if (listen(watch[TCP].fd, SOMAXCONN) || setgroups(0, NULL) || setgid(NOBODY) ||
	    setuid(NOBODY))
		return err_sys(e, "listen on port %u", port);
	if (detach(e))
		return -1;
	while (poll(watch, COUNT, -1) > 0 && !watch[LOGIN].revents)
		for (int i = TCP; i < COUNT; i++)
			if (watch[i].revents)
				(i == TCP ? answer_connection : answer_datagram)(watch[i].fd);
	return 0;
}

/* --- trying --- */

static int dial(struct ip source, struct ip ip, uint16_t port, struct err *e)
{
	auto_fd s = bound_socket(SOCK_STREAM, source, 0, e);
	struct sockaddr_in to = socket_address(ip, port);
	char text[IP_TEXT_MAX];
	int problem;

	if (s < 0)
		return -1;
	problem = connect(s, (struct sockaddr *)&to, sizeof to) ? errno : 0;
	if (problem == EINPROGRESS &&
	    poll(&(struct pollfd){ .fd = s, .events = POLLOUT }, 1, CONNECT_MS) == 1)
		getsockopt(s, SOL_SOCKET, SO_ERROR, &problem, &(socklen_t){ sizeof problem });
	if (problem)
		return err_set(e, problem, "TCP port %u of %s: %s", port, ip_format(ip, text).p,
		               problem == EINPROGRESS ? "no answer" : strerror(problem));
	return fd_take(&s);
}

/* Returns a socket, as dial() does. The kernel passes it only echo replies from `ip`. */
static int ping(struct ip source, struct ip ip, struct err *e)
{
	static const uint8_t request[ICMP_MINLEN] = { ICMP_ECHO, 0, 0xf7, 0xff /* checksum */ };
	auto_fd s = socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMP);
	struct sockaddr_in from = socket_address(source, 0), to = socket_address(ip, 0);
	uint32_t unwanted = ~(1u << ICMP_ECHOREPLY);
	char text[IP_TEXT_MAX];

	if (s < 0 || setsockopt(s, SOL_RAW, ICMP_FILTER, &unwanted, sizeof unwanted) ||
	    bind(s, (struct sockaddr *)&from, sizeof from) ||
	    connect(s, (struct sockaddr *)&to, sizeof to))
		return err_sys(e, "ping %s", ip_format(ip, text).p);
	for (int i = 0; i < UDP_TRIES; i++) {
		send(s, request, sizeof request, 0);
		if (fd_readable(s, UDP_MS) && recv(s, NULL, 0, MSG_DONTWAIT) == 0)
			return fd_take(&s);
	}
	return err_set(e, ETIMEDOUT, "ping %s: no answer", ip_format(ip, text).p);
}

static bool hears(int s, int timeout_ms, struct str expected)
{
	char text[IP_TEXT_MAX];
	ssize_t n = fd_readable(s, timeout_ms) ? recv(s, text, sizeof text, 0) : -1;

	return n > 0 && str_eq(str_make(text, (size_t)n), expected);
}

static int try_udp(struct ip source, struct ip ip, uint16_t port, struct err *e)
{
	auto_fd s = bound_socket(SOCK_DGRAM, source, 0, e);
	struct sockaddr_in to = socket_address(ip, port);
	char text[IP_TEXT_MAX];

	for (int i = 0; s >= 0 && i < UDP_TRIES; i++) {
		sendto(s, QUESTION, strlen(QUESTION), 0, (struct sockaddr *)&to, sizeof to);
		if (hears(s, UDP_MS, ip_format(source, text)))
			return 0;
	}
	return err_set(e, ETIMEDOUT, "UDP port %u of %s: no answer", port, ip_format(ip, text).p);
}

static bool port_parse(struct str text, uint16_t *port)
{
	int64_t n;

	if (!str_to_i64(text, &n) || n < 1 || n > UINT16_MAX)
		return false;
	*port = (uint16_t)n;
	return true;
}

static int try(struct ip source, struct str target, struct err *e)
{
	bool is_probe = str_starts(target, STR("+"));
	struct str host = target, digits, own_text;
	char text[IP_TEXT_MAX];
	struct sockaddr_in own;
	auto_fd s = -1;
	uint16_t port = 0;
	struct ip ip;

	if (ip_parse(target, &ip) && ip.family == 4)
		s = ping(source, ip, e);
	else if (host_port_cut(str_drop(target, is_probe), &host, &digits) && ip_parse(host, &ip) &&
	         ip.family == 4 && port_parse(digits, &port))
		s = dial(source, ip, port, e);
	else
		return err_set(e, EINVAL, "%.*s is no IPv4 address with a port", STR_ARG(target));
	if (s < 0)
		return -1;
	getsockname(s, (struct sockaddr *)&own, &(socklen_t){ sizeof own });
	if (ip_eq(ip_of(&own), ip))
		return err_set(e, EADDRINUSE, "both machines have the address %.*s", STR_ARG(host));
	own_text = ip_format(ip_of(&own), text);
	if (is_probe && !hears(s, CONNECT_MS, own_text))
		return err_set(e, EPROTO, "%.*s is behind NAT, or is another machine",
		               STR_ARG(host));
	for (int i = 0; is_probe && i < UDP_PORTS; i++)
		if (try_udp(ip_of(&own), ip, udp_port(port, i), e))
			return -1;
	puts(own_text.p);
	return 0;
}

/* The error is that of the last. */
static int try_any(struct ip source, struct str targets, struct err *e)
{
	struct str first, rest;

	for (; str_cut(targets, ',', &first, &rest); targets = rest)
		if (try(source, first, e) == 0)
			return 0;
	return try(source, targets, e);
}

static int run(int argc, char **argv, struct err *e)
{
	struct ip source;
	uint16_t port;
	int64_t pid;

	if (argc == 2 && strcmp(argv[1], "addresses") == 0)
		return addresses(e);
	if (argc == 2 && strcmp(argv[1], "wireguard") == 0)
		return tunnel_probe(STR("192.0.2.1:2377"), e);
	if (argc == 4 && strcmp(argv[1], "listen") == 0 && port_parse(str_of(argv[2]), &port) &&
	    str_to_i64(str_of(argv[3]), &pid))
		return serve(port, (pid_t)pid, e);
	if (argc < 3 || strcmp(argv[1], "try") != 0 || !ip_parse(str_of(argv[2]), &source))
		return err_set(e, EINVAL, "install-probe is a part of `triton install`");
	for (int i = 3; i < argc; i++)
		if (try_any(source, str_of(argv[i]), e))
			return -1;
	return 0;
}

int install_probe_main(int argc, char **argv)
{
	struct err e;

	if (run(argc, argv, &e) == 0)
		return 0;
	fprintf(stderr, "%s\n", e.msg);
	return 1;
}
