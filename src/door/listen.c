#include "door/listen.h"

#include "base/fd.h"

#include <linux/filter.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/un.h>

static int listen_on(uint16_t port, struct err *e)
{
	const struct sockaddr_in6 any6 = { .sin6_family = AF_INET6, .sin6_port = htons(port) };
	const struct sockaddr_in any = { .sin_family = AF_INET, .sin_port = htons(port) };
	const int on = 1, off = 0, type = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC;
	auto_fd fd = socket(AF_INET6, type, 0);
	bool v6 = fd >= 0;

	if (!v6)
		fd = socket(AF_INET, type, 0);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) ||
	    (v6 && setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off)) ||
	    (v6 ? bind(fd, (const struct sockaddr *)&any6, sizeof any6)
	        : bind(fd, (const struct sockaddr *)&any, sizeof any)) ||
	    listen(fd, SOMAXCONN * 32))
		return err_sys(e, "listen on port %d", port);
	return fd_take(&fd);
}

int door_listen(int listeners[DOOR_LISTENERS], struct err *e)
{
	auto_fd http = listen_on(80, e);
	int https = http < 0 ? -1 : listen_on(443, e);

	if (https < 0)
		return -1;
	listeners[0] = fd_take(&http);
	listeners[1] = https;
	return 0;
}

void door_listen_pause(const int listeners[DOOR_LISTENERS])
{
	struct sock_filter drop_syn[] = {
		BPF_STMT(BPF_LD | BPF_B | BPF_ABS, offsetof(struct tcphdr, th_flags)),
		BPF_JUMP(BPF_JMP | BPF_JSET | BPF_K, TH_SYN, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, 0),
		BPF_STMT(BPF_RET | BPF_K, UINT32_MAX),
	};
	const struct sock_fprog filter = { sizeof drop_syn / sizeof *drop_syn, drop_syn };

	for (size_t i = 0; i < DOOR_LISTENERS; i++)
		setsockopt(listeners[i], SOL_SOCKET, SO_ATTACH_FILTER, &filter, sizeof filter);
}

bool door_listen_resume(const int listeners[DOOR_LISTENERS])
{
	int listens = 0;

	for (size_t i = 0; i < DOOR_LISTENERS; i++)
		setsockopt(listeners[i], SOL_SOCKET, SO_DETACH_FILTER, &(int){ 0 }, sizeof(int));
	getsockopt(listeners[0], SOL_SOCKET, SO_ACCEPTCONN, &listens,
	           &(socklen_t){ sizeof listens });
	return listens;
}

bool door_listen_shut(const int listeners[DOOR_LISTENERS])
{
	for (size_t i = 0; i < DOOR_LISTENERS; i++) {
		struct pollfd queue = { .fd = listeners[i], .events = POLLIN };

		if (poll(&queue, 1, 0) == 1 && queue.revents == POLLIN)
			return false;
	}
	for (size_t i = 0; i < DOOR_LISTENERS; i++)
		shutdown(listeners[i], SHUT_RD);
	return true;
}

static struct sockaddr_un address_of(const char *name)
{
	struct sockaddr_un address = { .sun_family = AF_UNIX };

	memcpy(address.sun_path + 1, name, strlen(name));
	return address;
}

int door_socket_listen(const char *name, int type, struct err *e)
{
	const struct sockaddr_un address = address_of(name);
	auto_fd fd = socket(AF_UNIX, type | SOCK_CLOEXEC, 0);

	if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof address) ||
	    listen(fd, SOMAXCONN))
		return err_sys(e, "listen on %s", name);
	return fd_take(&fd);
}

int door_socket_connect(int fd, const char *name)
{
	const struct sockaddr_un address = address_of(name);

	return connect(fd, (const struct sockaddr *)&address, sizeof address);
}

/* Only a process outside this container has no pid here. */
int door_socket_accept(int listener, bool from_node)
{
	static const struct timeval patience = { .tv_sec = 2 };
	auto_fd fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	struct ucred peer;

	if (fd < 0 || getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){ sizeof peer }) ||
	    (from_node && peer.pid))
		return -1;
	setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
	setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
	return fd_take(&fd);
}
