#include "check/host_firewall.h"

#include "os/fd.h"
#include "os/net/netns.h"
#include "os/net/nft.h"
#include "overlay/docker_engine.h"
#include "overlay/plan.h"

#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <sys/file.h>

#define NAME       "host-firewall"
#define INSTANCE   "(check)" /* no node's own rules match its uplink */
#define TABLE      HOST_FIREWALL_OWN ".check"
#define PEER_INDEX 2
#define PORT       9 /* discard */
#define WAIT_MS    100
#define TRIES      12 /* longer than ARP takes to ask again */

/* Only TCP can be tried. */
#define NODES_NEED_MORE                                                                       \
	". Other nodes also need UDP 2377, 2378 and 4789, and TCP 7800 to 7999; a repeat of " \
	"`triton install` opens ufw and firewalld to them alone"

/* A namespace that is linked to the host. The host has `host`, the namespace the next address. */
struct end {
	char link[16];
	struct ip host;
	int netns;
};

struct rig {
	struct netlink nl;
	struct nft nft;
	struct end container, world;
	int lock;
	bool beside_docker;
};

static struct sockaddr_in socket_address(struct ip ip, uint16_t port)
{
	return (struct sockaddr_in){ .sin_family = AF_INET,
		                     .sin_port = htons(port),
		                     .sin_addr.s_addr = htonl(ip_v4(ip)) };
}

static void end_remove(struct netlink *nl, const struct end *end)
{
	int index = link_index(nl, end->link);

	if (index)
		link_delete(nl, index);
	netlink_commit(nl, &(struct err){ 0 });
}

static int end_add(struct netlink *nl, struct end *end, struct err *e)
{
	auto_netlink inside = NETLINK_INIT;
	char forwarding[64];
	int index;

	end_remove(nl, end); /* of a check that was killed */
	end->netns = netns_new(e);
	if (end->netns < 0 || netlink_open(&inside, end->netns, e))
		return -1;
	link_add_veth(nl, &(struct veth){ .name = end->link,
	                                  .peer_name = "eth0",
	                                  .peer_netns = end->netns,
	                                  .peer_index = PEER_INDEX });
	if (netlink_commit(nl, e))
		return -1;
	index = link_index(nl, end->link);
	link_no_ipv6(nl, index);
	addr_add(nl, index, (struct cidr){ end->host, 31 });
	link_set_up(nl, index);
	addr_add(&inside, PEER_INDEX, (struct cidr){ ip_plus(end->host, 1), 31 });
	link_set_up(&inside, PEER_INDEX);
	route_add_default(&inside, PEER_INDEX, end->host);
	snprintf(forwarding, sizeof forwarding, "ipv4/conf/%s/forwarding", end->link);
	if (netlink_commit(nl, e) || netlink_commit(&inside, e) ||
	    link_wait(nl, index, 1000, e) < 0 || link_wait(&inside, PEER_INDEX, 1000, e) < 0)
		return -1;
	return netns_sysctl(forwarding, "1", false, e);
}

/* The container's end has the last addresses of the uplinks' pool, and one published port. */
static int rig_open(struct rig *r, const struct host_filters *f, struct err *e)
{
	*r = (struct rig){ .container.netns = -1,
		           .world = { .link = HOST_FIREWALL_LINK, .netns = -1 },
		           .lock = netns_self(e) };
	plan_uplink_name(INSTANCE, 0, r->container.link);
	ip_parse(STR("198.19.255.254"), &r->container.host);
	ip_parse(STR("198.18.255.254"), &r->world.host);
	if (r->lock < 0 || flock(r->lock, LOCK_EX))
		return err_sys(e, "lock the network namespace");
	r->beside_docker = docker_engine_may_filter(f);
	if (r->beside_docker)
		docker_engine_admit(INSTANCE); /* as a node does for its own uplinks */
	if (netlink_open(&r->nl, -1, e) || end_add(&r->nl, &r->container, e) ||
	    end_add(&r->nl, &r->world, e) || nft_open(&r->nft, -1, e))
		return -1;
	nft_table_replace(&r->nft, NFT_IPV4, TABLE);
	nft_chain(&r->nft, "prerouting", NFT_NAT, NFT_PREROUTING, -101, NFT_ACCEPT);
	nft_rule(&r->nft, "prerouting");
	nft_iif(&r->nft, NFT_IS, r->world.link);
	nft_l4proto(&r->nft, IPPROTO_UDP);
	nft_dnat(&r->nft, ip_plus(r->container.host, 1));
	return nft_commit(&r->nft, e);
}

static void rig_close(struct rig *r)
{
	if (r->beside_docker)
		docker_engine_withdraw(INSTANCE);
	if (r->nft.nl.sock) {
		nft_table_delete(&r->nft, NFT_IPV4, TABLE);
		nft_commit(&r->nft, &(struct err){ 0 });
	}
	if (r->nl.sock) {
		end_remove(&r->nl, &r->container);
		end_remove(&r->nl, &r->world);
	}
	nft_close(&r->nft);
	netlink_close(&r->nl);
	fd_close(&r->container.netns);
	fd_close(&r->world.netns);
	fd_close(&r->lock);
}

static bool is_ready(int fd, short events, int timeout_ms)
{
	return poll(&(struct pollfd){ .fd = fd, .events = events }, 1, timeout_ms) == 1;
}

/* 1 if a datagram from `client` to `address` reaches `server` and is answered, 0 if not, or -1. */
static int round_trip(const struct end *client, struct ip address, const struct end *server,
                      struct err *e)
{
	struct sockaddr_in to = socket_address(address, PORT), from;
	struct sockaddr_in any = socket_address(ip_of_v4(0), PORT);
	auto_fd asks = netns_socket(client->netns, AF_INET, SOCK_DGRAM, 0, e);
	auto_fd answers = netns_socket(server->netns, AF_INET, SOCK_DGRAM, 0, e);

	if (asks < 0 || answers < 0)
		return -1;
	if (bind(answers, (struct sockaddr *)&any, sizeof any))
		return err_sys(e, "bind a socket");
	for (int i = 0; i < TRIES; i++) {
		socklen_t size = sizeof from;

		sendto(asks, "", 1, 0, (struct sockaddr *)&to, sizeof to);
		if (!is_ready(answers, POLLIN, WAIT_MS) ||
		    recvfrom(answers, NULL, 0, MSG_DONTWAIT, (struct sockaddr *)&from, &size) < 0)
			continue;
		sendto(answers, "", 1, 0, (struct sockaddr *)&from, size);
		if (is_ready(asks, POLLIN, WAIT_MS))
			return 1;
	}
	return 0;
}

static bool has_chain(const struct host_filters *f, const char *pattern)
{
	for (size_t i = 0; i < f->n; i++)
		if (str_glob(str_of(pattern), str_of(f->v[i].name)))
			return true;
	return false;
}

static bool is_iptables(const struct host_chain *c)
{
	return strcmp(c->table, "filter") == 0 &&
	       (!strcmp(c->name, "FORWARD") || !strcmp(c->name, "INPUT"));
}

static bool is_firewalld(const struct host_chain *c)
{
	return strcmp(c->table, "firewalld") == 0;
}

/* Those of that hook that are likely to drop, or else all of it. firewalld ends with a reject. */
static struct host_filters suspects(struct arena *a, const struct host_filters *f, unsigned hook)
{
	struct host_filters out = { .v = arena_new_n(a, struct host_chain, f->n) };

	for (int all = 0; all < 2 && !out.n; all++)
		for (const struct host_chain *c = f->v; c < f->v + f->n; c++)
			if (c->hook == hook && (all || c->drops || is_firewalld(c)))
				out.v[out.n++] = *c;
	return out;
}

static struct str allow_forward(struct arena *a, const struct host_filters *f,
                                const struct host_chain *c)
{
	const char *iptables = c->family ? "iptables" : "iptables-legacy";
	const char *chain = has_chain(f, "DOCKER-USER") && c->family ? "DOCKER-USER" : "FORWARD";

	if (is_firewalld(c))
		return STR("firewall-cmd --permanent --zone=trusted --add-interface=tr+; "
		           "firewall-cmd --reload");
	if (is_iptables(c) && has_chain(f, "ufw-*"))
		return STR("ufw route allow in on tr+; ufw route allow out on tr+");
	if (is_iptables(c))
		return arena_printf(a, "%s -I %s -i tr+ -j ACCEPT; %s -I %s -o tr+ -j ACCEPT",
		                    iptables, chain, iptables, chain);
	return arena_printf(a,
	                    "nft 'insert rule %s %s %s iifname \"tr*\" accept'; "
	                    "nft 'insert rule %s %s %s oifname \"tr*\" accept'",
	                    c->family, c->table, c->name, c->family, c->table, c->name);
}

static struct str allow_port(struct arena *a, const struct host_filters *f,
                             const struct host_chain *c, int port)
{
	if (is_firewalld(c))
		return arena_printf(a,
		                    "firewall-cmd --add-port=%d/tcp; firewall-cmd --permanent "
		                    "--add-port=%d/tcp",
		                    port, port);
	if (is_iptables(c) && has_chain(f, "ufw-*"))
		return arena_printf(a, "ufw allow %d/tcp", port);
	if (is_iptables(c))
		return arena_printf(a, "iptables%s -I INPUT -p tcp --dport %d -j ACCEPT",
		                    c->family ? "" : "-legacy", port);
	return arena_printf(a, "nft insert rule %s %s %s tcp dport %d accept", c->family, c->table,
	                    c->name, port);
}

static struct str append(struct arena *a, struct str list, const char *between, struct str more)
{
	if (!list.n || str_ends(list, more))
		return list.n ? list : more;
	return arena_printf(a, "%.*s%s%.*s", STR_ARG(list), between, STR_ARG(more));
}

struct str host_firewall_remedy(struct arena *a, const struct host_filters *f)
{
	struct host_filters chains = suspects(a, f, HOST_FORWARD);
	struct str all = STR("");

	for (size_t i = 0; i < chains.n; i++)
		all = append(a, all, "; ", allow_forward(a, f, &chains.v[i]));
	return all;
}

static int check_forward(struct checker *c, const struct rig *r, const struct host_filters *f,
                         struct err *e)
{
	int out = round_trip(&r->container, ip_plus(r->world.host, 1), &r->world, e);
	int in = out < 0 ? -1 : round_trip(&r->world, r->world.host, &r->container, e);

	if (in < 0)
		return -1;
	if (!out || !in)
		check_add(c, NAME, CHECK_WARNING, host_firewall_remedy(c->a, f).p,
		          "the host's firewall drops forwarded packets: containers have %s",
		          in    ? "no egress"
		          : out ? "no published ports"
		                : "no egress and no published ports");
	return 0;
}

static bool connects(const struct end *from, struct ip ip, uint16_t port)
{
	auto_fd s = netns_socket(from->netns, AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0, NULL);
	struct sockaddr_in to = socket_address(ip, port);

	if (connect(s, (struct sockaddr *)&to, sizeof to) && errno == EINPROGRESS)
		is_ready(s, POLLOUT, 2 * WAIT_MS);
	return getpeername(s, (struct sockaddr *)&to, &(socklen_t){ sizeof to }) == 0;
}

/* TCP repeats a lost SYN only after a second, so each attempt is a new connection. */
static bool is_open(const struct end *from, struct ip ip, uint16_t port)
{
	auto_fd stand_in = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct sockaddr_in at = socket_address(ip, port);

	if (bind(stand_in, (struct sockaddr *)&at, sizeof at) == 0) /* nothing listens there yet */
		listen(stand_in, 1);
	for (int attempt = 0; attempt < 2; attempt++)
		if (connects(from, ip, port))
			return true;
	return false;
}

static void check_input(struct checker *c, const struct rig *r, const struct host_filters *f,
                        const struct pairs *listeners)
{
	struct host_filters chains = suspects(c->a, f, HOST_INPUT);
	struct str closed = STR(""), remedy = STR("");

	for (size_t i = 0; chains.n && i < listeners->n; i++) {
		struct bound b = listeners_find(listeners, arena_cstr(c->a, listeners->v[i].key));
		struct ip ip = bound_is_wildcard(b) ? r->world.host : b.ip;

		if (ip.family != 4 || ip.b[0] == 127 || is_open(&r->world, ip, b.port))
			continue;
		closed = append(
			c->a, closed, ", ",
			arena_printf(c->a, "%d (%.*s)", b.port, STR_ARG(listeners->v[i].key)));
		for (size_t k = 0; k < chains.n; k++)
			remedy = append(c->a, remedy, "; ",
			                allow_port(c->a, f, &chains.v[k], b.port));
	}
	if (closed.n)
		check_add(c, NAME, CHECK_WARNING, remedy.p,
		          "the host's firewall closes TCP %s to unknown machines, which is fine if "
		          "it admits yours by their addresses%s",
		          closed.p, str_contains(closed, "(peer)") ? NODES_NEED_MORE : "");
}

void check_host_firewall(struct checker *c, const struct pairs *listeners)
{
	size_t before = c->found.n;
	struct host_filters f;
	struct err e;
	struct rig r;
	int rc = host_filters_read(c->a, HOST_FIREWALL_OWN, &f, &e);
	bool tried = rc == 0 && (suspects(c->a, &f, HOST_FORWARD).n ||
	                         (listeners->n && suspects(c->a, &f, HOST_INPUT).n));

	if (tried) {
		rc = rig_open(&r, &f, &e) || check_forward(c, &r, &f, &e);
		if (rc == 0)
			check_input(c, &r, &f, listeners);
		rig_close(&r);
	}
	if (rc)
		check_add(c, NAME, CHECK_WARNING, NULL, "the host's firewall cannot be tested: %s",
		          e.msg);
	else if (c->found.n == before)
		check_add(c, NAME, CHECK_PASSED, NULL,
		          tried ? "it lets triton's packets through" : "there is none");
}
