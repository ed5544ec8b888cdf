/* Any order of what containers and the machine's resolvers do to a name server. A step is a letter, a length and so many bytes; afterwards no
 * descriptor and no memory is left. All sockets are pairs within this process. */
#include "fuzz/parts/fuzz.h"

#include "dns/resolver.h"

#include <netinet/in.h>
#include <sys/socket.h>

#pragma clang diagnostic ignored "-Wunused-parameter"

enum { UDP, LISTENER, CLIENT, UPSTREAM, ENDS = UPSTREAM + 4 };

static int ends[ENDS];                                /* ours */
static unsigned asked;
static int64_t now_ms;

static int pair(int type, int *ours)
{
	int fds[2];

	HOLDS(!socketpair(AF_UNIX, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds), "socketpair: %m");
	fd_close(ours);
	*ours = fds[0];
	return fds[1];
}

int __wrap_socket(int family, int type, int protocol)
{
	return pair(type, &ends[UPSTREAM + asked++ % 4]);
}

int __wrap_connect(int fd, const struct sockaddr *to, socklen_t n)
{
	return 0;
}

int __wrap_accept4(int fd, struct sockaddr *from, socklen_t *n, int flags)
{
	return recv(fd, &(char){ 0 }, 1, 0) < 0 ? -1 : pair(SOCK_STREAM, &ends[CLIENT]);
}

ssize_t __wrap_recvfrom(int fd, void *p, size_t n, int flags, struct sockaddr_in *from, socklen_t *from_n)
{
	*from = (struct sockaddr_in){ 0 };
	return recv(fd, p, n, flags);
}

uint64_t __wrap_rand_u64(void)
{
	return 1;
}

int64_t __wrap_clock_mono_ms(void)
{
	return now_ms;
}

static enum resolver_answer lookup(void *ctx, struct arena *a, struct str network, struct str account, struct ip asker, const struct dns_query *q,
                                   struct dns_records *out)
{
	out->nips = q->id >> 4;
	out->ips = arena_new_n(a, struct ip, out->nips);
	for (size_t i = 0; i < out->nips; i++)
		out->ips[i].family = 4;
	return q->id % 4;
}

static void step(struct resolver *r, char what, struct str bytes)
{
	const struct ip upstreams[] = { { .family = 4 }, { .family = 6 }, { .family = 4 } };
	ptrdiff_t to = str_find(STR("ulc0123"), what);
	struct err e;

	if (to >= 0)
		send(ends[to], bytes.p, bytes.n, MSG_NOSIGNAL);
	else if (what == 'x')
		fd_close(&ends[bytes.n % ENDS]);
	else if (what == 't')
		now_ms += 2000 * (int64_t)bytes.n;
	else if (what == 'r')
		resolver_upstreams(r, upstreams, bytes.n);
	else if (what == 'n')
		MUST(resolver_add(r, STR("net"), STR("alice"), pair(SOCK_DGRAM, &ends[UDP]), pair(SOCK_DGRAM, &ends[LISTENER]), &e), e);
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	struct str rest = str_head(str_make(p, n), 4096);
	int were_open = open_fds();
	struct resolver *r;
	struct loop loop;
	struct err e;

	memset(ends, -1, sizeof ends);
	asked = 0;
	MUST(loop_init(&loop, &e), e);
	r = resolver_new(&(struct resolver_config){ .loop = &loop, .zone = STR("dc1.local"), .lookup = lookup });
	for (; rest.n >= 2; rest = str_drop(rest, 2 + (uint8_t)rest.p[1])) {
		step(r, rest.p[0] & 127, str_head(str_drop(rest, 2), (uint8_t)rest.p[1]));
		if (!(rest.p[0] & 128))               /* else the next one happens at the same time */
			MUST(loop_step(&loop, 0, &e), e);
	}
	resolver_free(r);
	HOLDS(!loop.ntimers, "a timer is left");
	loop_release(&loop);
	for (int i = 0; i < ENDS; i++)
		fd_close(&ends[i]);
	HOLDS(open_fds() == were_open, "a descriptor is left open");
	return 0;
}
