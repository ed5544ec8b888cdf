#include "runtime/sockets.h"
#include "os/path.h"

#include <errno.h>
#include <limits.h>
#include <linux/if_packet.h>
#include <linux/netlink.h>
#include <stdlib.h>
#include <sys/socket.h>

#define TEXT_MAX (32 << 10)

static int64_t larger(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

/* --- granting --- */

static int64_t most_of(const struct sockets *k, bool packet)
{
	return k->queue + (packet ? 2 * SOCKETS_RING : 0);
}

/* Other families have limits of their own or none, and each is a module that a stranger would have loaded. With NETLINK_USERSOCK each
 * thread that waits to send holds a message. They are refused as by a kernel that has none. */
static int refusal(const struct seccomp_call *c)
{
	if (c->family == AF_NETLINK)
		return c->protocol == NETLINK_USERSOCK ? EPROTONOSUPPORT : 0;
	return c->family == AF_INET || c->family == AF_INET6 || c->family == AF_PACKET ? 0 : EAFNOSUPPORT;
}

int sockets_grant(struct sockets *k, const struct seccomp_call *c)
{
	bool packet = c->family == AF_PACKET || c->type == SOCK_PACKET;

	if (refusal(c))
		return refusal(c);
	for (size_t i = 0; i < k->ngrants; i++)
		if (k->grants[i].tid == c->tid)       /* it is back from that call */
			k->grants[i] = k->grants[--k->ngrants];
	if (!k->limit || k->ngrants == SOCKETS_GRANTS || k->held + most_of(k, packet) > k->limit)
		return ENOBUFS;
	k->grants[k->ngrants++] = (struct socket_grant){ c->tid, packet };
	k->held += most_of(k, packet);
	k->others += !packet && c->family != AF_NETLINK;
	return 0;
}

/* --- counting --- */

/* Word number `index` of a line. */
static bool number_at(struct str line, int index, int64_t *out)
{
	struct str word;

	while (str_next(&line, ' ', &word))
		if (word.n && index-- == 0)
			return str_to_i64(word, out) && *out >= 0 && *out <= INT_MAX;
	return false;
}

static bool all_sockets(struct str sockstat, int64_t *out) /* "sockets: used 12" */
{
	struct str line;

	return str_next(&sockstat, '\n', &line) && number_at(line, 2, out);
}

/* Lines "NAME size sockets ...". Those of protocols that are not named here count as unlisted. */
bool socket_census_parse(struct str sockstat, struct str protocols, struct socket_census *out)
{
	static const char *const listed[] = { "NETLINK ", "PACKET ", "TCP ", "TCPv6 ", "UDP ", "UDPv6 ", "UNIX ", "UNIX-STREAM " };
	int64_t n[sizeof listed / sizeof *listed] = { -1 }, all;
	struct str line;

	if (!all_sockets(sockstat, &all))
		return false;
	while (str_next(&protocols, '\n', &line))
		for (size_t i = 0; i < sizeof listed / sizeof *listed; i++)
			if (str_starts(line, str_of(listed[i])) && !number_at(line, 2, &n[i]))
				return false;
	for (size_t i = 0; i < sizeof listed / sizeof *listed; i++)
		all -= n[i];
	*out = (struct socket_census){ .netlink = n[0], .packet = n[1], .unlisted = larger(all, 0) };
	return n[0] >= 0;
}

static int thread_read(struct arena *a, int proc, pid_t tid, const char *name, struct str *out, struct err *e)
{
	return path_read(a, proc, arena_printf(a, "%d/%s", (int)tid, name).p, TEXT_MAX, out, e);
}

/* The sum is read before and after the lists: sockets that come or go in between must not hide others. */
static bool census_take(int proc, pid_t tid, struct socket_census *out)
{
	auto_arena a = ARENA_INIT;
	struct str before, lists, after;
	struct socket_census first;

	if (thread_read(&a, proc, tid, "net/sockstat", &before, NULL) || thread_read(&a, proc, tid, "net/protocols", &lists, NULL) ||
	    thread_read(&a, proc, tid, "net/sockstat", &after, NULL) ||
	    !socket_census_parse(before, lists, &first) || !socket_census_parse(after, lists, out))
		return false;
	out->unlisted = larger(out->unlisted, first.unlisted);
	return true;
}

/* A container that is out of CPU time can have all its threads granted a socket before the first is made. The grant woke the thread,
 * and socket(2) does not sleep interruptibly: one that does so now, or is gone, is through. */
static bool is_through(int proc, pid_t tid)
{
	auto_arena a = ARENA_INIT;
	struct str stat;
	struct err e;

	if (thread_read(&a, proc, tid, "stat", &stat, &e))
		return e.code == ENOENT || e.code == ESRCH;
	stat = str_drop(stat, (size_t)(str_rfind(stat, ')') + 2)); /* "pid (name) S ..." */
	return stat.n && stat.p[0] != 'R' && stat.p[0] != 'D';
}

/* What net.core.rmem_max and wmem_max come to; a network namespace need not show them. A netlink socket gets back what it sends. */
static int64_t queue_most(void)
{
	static const int options[] = { SO_RCVBUF, SO_SNDBUF };
	int pair[2], usual = 0, most = 0;
	socklen_t size = sizeof(int);
	int64_t queue = 0;

	if (socketpair(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0, pair))
		return 0;
	for (int i = 0; i < 2; i++) {
		getsockopt(pair[0], SOL_SOCKET, options[i], &usual, &size);
		setsockopt(pair[0], SOL_SOCKET, options[i], &(int){ INT_MAX }, size);
		getsockopt(pair[0], SOL_SOCKET, options[i], &most, &size);
		queue = larger(queue, larger(usual, most));
	}
	close(pair[0]);
	close(pair[1]);
	return queue;
}

int sockets_count(struct sockets *k, int proc, pid_t tid, int64_t memory)
{
	int files = 3 + (int)k->ngrants;
	int64_t queue = queue_most();
	struct socket_census now;

	if (!k->grants)                               /* most containers never come here */
		k->grants = calloc(SOCKETS_GRANTS, sizeof *k->grants);
	for (size_t i = k->ngrants; i-- > 0;)         /* first: what these have made is in the census */
		if (is_through(proc, k->grants[i].tid))
			k->grants[i] = k->grants[--k->ngrants];
	if (!k->grants || !queue || !census_take(proc, tid, &now))
		return files;
	k->queue = queue;
	k->limit = larger(memory, (SOCKETS_LEAST - 1) * queue + most_of(k, true));
	if (k->others > now.unlisted + (int64_t)k->ngrants)
		k->others = now.unlisted + (int64_t)k->ngrants;
	k->held = (now.netlink + (k->others < now.unlisted ? k->others : now.unlisted)) * queue + now.packet * most_of(k, true);
	for (size_t i = 0; i < k->ngrants; i++)
		k->held += most_of(k, k->grants[i].packet);
	return files;
}

/* --- rings (packet(7)) --- */

int sockets_ring(int proc, int listener, const struct seccomp_call *c)
{
	struct tpacket_req3 ring = { 0 };             /* older versions have its first members */
	size_t size = c->room < sizeof ring ? c->room : sizeof ring;
	auto_fd sock = seccomp_call_fd(proc, listener, c);
	uint64_t block = 1;

	if (sock < 0)
		return EBADF;
	if (!seccomp_call_read(proc, listener, c, &ring, size))
		return EFAULT;
	while (block < ring.tp_block_size)            /* as the kernel allocates them */
		block *= 2;
	if (block * ring.tp_block_nr > SOCKETS_RING)
		return ENOMEM;
	return setsockopt(sock, SOL_PACKET, c->option, &ring, (socklen_t)size) ? errno : 0;
}
