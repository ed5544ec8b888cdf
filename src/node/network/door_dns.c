#include "node/network/door_dns.h"

#include "base/clock.h"
#include "base/fd.h"
#include "base/log.h"
#include "model/door/door_dns.h"
#include "node/network/connectivity.h"
#include "store/service/routes.h"

#include <netinet/in.h>
#include <sys/socket.h>

#define AGAIN_MS 1000

static struct {
	struct ip at;     /* where this node answers; none: it does not */
	bool dns_knows;   /* the dns role has no sockets but those for `at` */
	int64_t retry_ms; /* not 0 after a failure */
} self;

static struct sockaddr_in port_of(struct ip ip)
{
	return (struct sockaddr_in){ .sin_family = AF_INET,
		                     .sin_port = htons(DOOR_DNS_PORT),
		                     .sin_addr.s_addr = htonl(ip_v4(ip)) };
}

/* The address of this machine at which packets for its public one arrive: that itself, or behind
 * NAT the source of the route to it. Connecting a UDP socket sends nothing. The wildcard would
 * collide with a local resolver, such as systemd-resolved on 127.0.0.53. */
static struct ip local_address(struct ip public)
{
	auto_fd fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	struct sockaddr_in at = port_of(public);

	if (connect(fd, (struct sockaddr *)&at, sizeof at) ||
	    getsockname(fd, (struct sockaddr *)&at, &(socklen_t){ sizeof at }))
		return public;
	return ip_of_v4(ntohl(at.sin_addr.s_addr));
}

/* With SO_REUSEADDR, a UDP socket would share the port with another server. */
static int port_open(struct ip ip, int type, struct err *e)
{
	auto_fd fd = socket(AF_INET, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct sockaddr_in at = port_of(ip);
	int tcp = type == SOCK_STREAM;
	char text[IP_TEXT_MAX];

	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &tcp, sizeof tcp) ||
	    bind(fd, (struct sockaddr *)&at, sizeof at) || (tcp && listen(fd, SOMAXCONN)))
		return err_sys(e, "listen on %s:%d", ip_format(ip, text).p, DOOR_DNS_PORT);
	return fd_take(&fd);
}

/* The listener of `triton serve --dns` answers for the door's name too. */
static int answer_at(struct node_role *n, struct ip ip, struct err *e)
{
	struct bound given = listeners_find(&n->listeners, "dns");
	auto_fd udp = -1;
	auto_fd tcp = -1;

	if (given.port == DOOR_DNS_PORT && bound_covers(given, ip))
		return 0;
	if ((udp = port_open(ip, SOCK_DGRAM, e)) < 0 || (tcp = port_open(ip, SOCK_STREAM, e)) < 0)
		return -1;
	ipc_chan_event(n->dns, OP_DNS_DOOR, NULL, NULL, (int[]){ udp, tcp }, 2);
	return 0;
}

static void follow(struct node_role *n, struct ip wanted)
{
	struct err e;

	if (self.dns_knows && ip_eq(wanted, self.at))
		return;
	if (!self.dns_knows || self.at.family)
		ipc_chan_event(n->dns, OP_DNS_DOOR, NULL, NULL, NULL, 0);
	self.dns_knows = true;
	self.at = (struct ip){ 0 };
	if (wanted.family && clock_mono_ms() < self.retry_ms) {
		scan_within(n, self.retry_ms - clock_mono_ms());
	} else if (wanted.family && answer_at(n, wanted, &e)) {
		if (!self.retry_ms)
			log_failed("this node does not answer for the door's name", &e);
		self.retry_ms = clock_mono_ms() + AGAIN_MS;
		scan_within(n, AGAIN_MS);
	} else {
		self.at = wanted;
		self.retry_ms = 0;
	}
}

void door_dns_sync(struct node_role *n, struct view_txn *t)
{
	auto_arena a = ARENA_INIT;
	struct node own = { 0 };
	struct ip wanted = { 0 };
	struct door door;

	if (!n->dns || n->worker || door_read(t, &a, &door, NULL))
		return;
	if (door_dns_name(&door).n &&
	    view_get(t, &a, key_make(&a, KEY_NODE, n->id), node_fields, &own, NULL) == 1 &&
	    ip_parse(door_dns_address(&own), &wanted))
		wanted = local_address(wanted);
	follow(n, wanted);
	if (own.id.n && !door_dns_is_registered(&own))
		node_record_refresh(n, t);
}

void door_dns_role_started(struct node_role *n)
{
	self.dns_knows = false;
	scan_within(n, 0);
}

bool door_dns_answers(void)
{
	return self.at.family;
}

static struct str listener_text(struct arena *a)
{
	char text[IP_TEXT_MAX];

	return self.at.family ? arena_printf(a, "%s:%d", ip_format(self.at, text).p, DOOR_DNS_PORT)
	                      : STR_NONE;
}

void door_dns_describe(struct arena *a, struct node *own)
{
	struct pairs all = { 0 };

	if (!door_dns_answers())
		return;
	for (size_t i = 0; i < own->listeners.n; i++)
		pairs_add(a, &all, own->listeners.v[i].key, own->listeners.v[i].val);
	pairs_add(a, &all, STR(DOOR_DNS_LISTENER), listener_text(a));
	own->listeners = all;
}

bool door_dns_is_registered(const struct node *own)
{
	auto_arena a = ARENA_INIT;

	return str_eq(pairs_value(&own->listeners, DOOR_DNS_LISTENER), listener_text(&a));
}
