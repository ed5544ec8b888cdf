#include "serve/listen.h"

#include "model/node/failover.h"
#include "os/fd.h"
#include "serve/options.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <netdb.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

/* As many as the machine allows (net.core.somaxconn, listen(2)). On a unix socket the docker CLI does not wait for room in the queue: it fails. */
#define BACKLOG INT_MAX

int listen_tcp(const char *flag, const char *text, struct err *e)
{
	struct addrinfo hints = { .ai_flags = AI_PASSIVE | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM }, *found = NULL;
	char host[256], port[8];
	int one = 1, rc;

	if (!*text)
		return -2;
	if (host_port(text, host, port, e))
		return err_wrap(e, "%s", flag);
	rc = getaddrinfo(*host ? host : NULL, port, &hints, &found);
	if (rc)
		return err_set(e, EINVAL, "%s %s: %s", flag, text, gai_strerror(rc));
	auto_fd fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0 && errno == EAFNOSUPPORT && strcmp(host, "::") == 0) { /* the kernel has no IPv6 */
		freeaddrinfo(found);
		snprintf(host, sizeof host, "0.0.0.0:%s", port);
		return listen_tcp(flag, host, e);
	}
	if (found->ai_family == AF_INET6)             /* whatever net.ipv6.bindv6only says */
		setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){ 0 }, sizeof(int));
	if (fd < 0)
		rc = err_sys(e, "socket");
	else if (setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof(one)), bind(fd, found->ai_addr, found->ai_addrlen))
		rc = errno == EADDRNOTAVAIL ? err_sys(e, "%s %s: cannot listen there; choose an address of this machine (behind NAT, its private one)", flag, text)
		                            : err_sys(e, "%s %s: cannot listen there; choose another address", flag, text);
	else if (listen(fd, BACKLOG))
		rc = err_sys(e, "listen on %s", text);
	freeaddrinfo(found);
	return rc ? -1 : fd_take(&fd);
}

int listen_udp(const char *flag, int tcp, const char *text, struct err *e)
{
	struct sockaddr_storage at;
	socklen_t size = sizeof at;
	auto_fd fd = getsockname(tcp, (struct sockaddr *)&at, &size) ? -1 : socket(at.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	/* A role of a serve that was killed just now may still have it. Only root can share it. */
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEPORT, &(int){ 1 }, sizeof(int)) || bind(fd, (struct sockaddr *)&at, size))
		return err_sys(e, "%s %s: cannot listen there for UDP; choose another address", flag, text);
	return fd_take(&fd);
}

int listen_heartbeats(int peer, const char *text, struct err *e)
{
	auto_fd fd = listen_udp("--peer", peer, text, e);

	if (fd < 0)
		return -1;
	setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){ HEARTBEAT_BUFFER }, sizeof(int));
	return fd_take(&fd);
}

int listen_unix(int run, struct err *e)
{
	struct sockaddr_un sa = { .sun_family = AF_UNIX };
	auto_fd fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	mode_t old;
	int rc;

	/* by descriptor, so that a long --run-dir fits into sun_path */
	snprintf(sa.sun_path, sizeof(sa.sun_path), "/proc/self/fd/%d/docker.sock", run);
	unlinkat(run, "docker.sock", 0);
	old = umask(0177);
	rc = fd < 0 || bind(fd, (struct sockaddr *)&sa, sizeof(sa)) || listen(fd, BACKLOG);
	umask(old);
	return rc ? err_sys(e, "listen on docker.sock in the run directory") : fd_take(&fd);
}
