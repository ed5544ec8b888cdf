#include "os/net/wireguard.h"

#include "base/rand.h"
#include "os/net/nlmsg.h"

#include <errno.h>
#include <linux/genetlink.h>
#include <linux/wireguard.h>
#include <netinet/in.h>
#include <sys/socket.h>

#define ANSWER_MAX  (32 << 10) /* the most that the kernel puts into a datagram of a dump */
#define KEEPALIVE_S 25         /* keeps sessions ready, and stateful firewalls open */

static void family_one(void *ctx, struct nlmsghdr *h)
{
	struct nlattr *id = nlmsg_find_attr(h, GENL_HDRLEN, CTRL_ATTR_FAMILY_ID);

	if (id)
		*(int *)ctx = nla_get_u16(id);
}

int wireguard_open(struct wireguard *w, struct err *e)
{
	struct genlmsghdr h = { .cmd = CTRL_CMD_GETFAMILY, .version = 1 };
	struct err why = { .code = ENOENT };

	w->family = 0;
	if (netlink_open_protocol(&w->nl, -1, NETLINK_GENERIC, e))
		return -1;
	nla_put_string(netlink_request(&w->nl, GENL_ID_CTRL, 0, &h, sizeof h, "find WireGuard"),
	               CTRL_ATTR_FAMILY_NAME, WG_GENL_NAME);
	if (netlink_ask(&w->nl, family_one, &w->family, &why) == 0 && w->family)
		return 0;
	if (why.code != ENOENT)
		return err_set(e, why.code, "%s", why.msg);
	return err_set(e, ENOTSUP,
	               "its kernel has no module wireguard; install it and restart triton there");
}

void wireguard_close(struct wireguard *w)
{
	netlink_close(&w->nl);
}

/* --- messages with the private key, which bypass libnl: it would leave copies on the heap --- */

struct secret_request {
	struct nlmsghdr h;
	struct genlmsghdr genl;
	struct nlattr index_attr;
	uint32_t index;
	struct nlattr key_attr;
	uint8_t key[WIREGUARD_KEY_BYTES];
};

static struct secret_request secret_request(const struct wireguard *w, uint8_t cmd, int index)
{
	bool set = cmd == WG_CMD_SET_DEVICE;

	return (struct secret_request){
		.h = { .nlmsg_len = set ? sizeof(struct secret_request)
		                        : offsetof(struct secret_request, key_attr),
		       .nlmsg_type = (uint16_t)w->family,
		       .nlmsg_flags = NLM_F_REQUEST | (set ? NLM_F_ACK : NLM_F_DUMP) },
		.genl = { .cmd = cmd, .version = WG_GENL_VERSION },
		.index_attr = { sizeof(struct nlattr) + sizeof(uint32_t), WGDEVICE_A_IFINDEX },
		.index = (uint32_t)index,
		.key_attr = { sizeof(struct nlattr) + WIREGUARD_KEY_BYTES, WGDEVICE_A_PRIVATE_KEY },
	};
}

/* Returns 0 or an errno. The kernel has each answer ready when it is asked for. */
static int receive(int fd, struct nlmsghdr *room, netlink_fn *fn, void *ctx)
{
	for (;;) {
		int left = (int)recv(fd, room, ANSWER_MAX, 0);

		if (left < 0)
			return errno;
		for (struct nlmsghdr *h = room; nlmsg_ok(h, left); h = nlmsg_next(h, &left)) {
			if (h->nlmsg_type == NLMSG_ERROR || h->nlmsg_type == NLMSG_DONE)
				return -*(const int *)nlmsg_data(h);
			if (fn)
				fn(ctx, h);
		}
	}
}

static int exchange(struct wireguard *w, struct secret_request *q, netlink_fn *fn, void *ctx)
{
	struct nlmsghdr room[ANSWER_MAX / sizeof(struct nlmsghdr)];
	int fd = netlink_fd(&w->nl);
	int code = send(fd, q, q->h.nlmsg_len, 0) < 0 ? errno : receive(fd, room, fn, ctx);

	explicit_bzero(q, sizeof *q);
	explicit_bzero(room, sizeof room);
	return code;
}

int wireguard_new_key(struct wireguard *w, int index, struct err *e)
{
	struct secret_request q = secret_request(w, WG_CMD_SET_DEVICE, index);
	int code;

	rand_bytes(q.key, sizeof q.key); /* the kernel clamps it */
	code = exchange(w, &q, NULL, NULL);
	return code ? err_set(e, code, "set the WireGuard key: %s", strerror(code)) : 0;
}

struct reading {
	struct arena *a;
	struct wireguard_link *link;
};

static bool get_bytes(const struct nlattr *a, void *to, size_t n)
{
	if (!a || (size_t)nla_len(a) != n)
		return false;
	memcpy(to, nla_data(a), n);
	return true;
}

/* A peer that does not fit into one message goes on in the next, under the same key. */
static struct wireguard_peer *peer_with(struct reading *r, const uint8_t *key)
{
	struct wireguard_peers *all = &r->link->peers;
	struct wireguard_peer fresh = { 0 };

	memcpy(fresh.key, key, WIREGUARD_KEY_BYTES);
	if (!all->n || memcmp(all->v[all->n - 1].key, key, WIREGUARD_KEY_BYTES) != 0)
		ARENA_APPEND(r->a, all, fresh);
	return &all->v[all->n - 1];
}

static void read_peer(struct reading *r, struct nlattr *nest)
{
	struct nlattr *tb[WGPEER_A_MAX + 1], *allowed;
	uint8_t key[WIREGUARD_KEY_BYTES];
	struct wireguard_peer *p;
	int64_t when[2];
	int left;

	if (nla_parse_nested(tb, WGPEER_A_MAX, nest, NULL) ||
	    !get_bytes(tb[WGPEER_A_PUBLIC_KEY], key, sizeof key))
		return;
	p = peer_with(r, key);
	if (get_bytes(tb[WGPEER_A_LAST_HANDSHAKE_TIME], when, sizeof when))
		p->handshake = when[0];
	if (!tb[WGPEER_A_ALLOWEDIPS])
		return;
	nla_for_each_nested(allowed, tb[WGPEER_A_ALLOWEDIPS],
	                    left) if (get_bytes(nla_find(nla_data(allowed), nla_len(allowed),
	                                                 WGALLOWEDIP_A_IPADDR),
	                                        p->ip.b, 4)) p->ip.family = 4;
}

static void read_link(void *ctx, struct nlmsghdr *h)
{
	struct nlattr *tb[WGDEVICE_A_MAX + 1], *peer;
	struct reading *r = ctx;
	int left;

	if (nlmsg_parse(h, GENL_HDRLEN, tb, WGDEVICE_A_MAX, NULL))
		return;
	r->link->has_key |= get_bytes(tb[WGDEVICE_A_PUBLIC_KEY], r->link->key, sizeof r->link->key);
	get_bytes(tb[WGDEVICE_A_LISTEN_PORT], &r->link->port, sizeof r->link->port);
	if (!tb[WGDEVICE_A_PEERS])
		return;
	nla_for_each_nested(peer, tb[WGDEVICE_A_PEERS], left) read_peer(r, peer);
}

int wireguard_read(struct wireguard *w, struct arena *a, int index, struct wireguard_link *out,
                   struct err *e)
{
	struct secret_request q = secret_request(w, WG_CMD_GET_DEVICE, index);
	int code;

	*out = (struct wireguard_link){ 0 };
	code = exchange(w, &q, read_link, &(struct reading){ a, out });
	return code ? err_set(e, code, "read the WireGuard link: %s", strerror(code)) : 0;
}

/* --- queued --- */

static struct nl_msg *set_device(struct wireguard *w, int index, const char *what)
{
	struct genlmsghdr h = { .cmd = WG_CMD_SET_DEVICE, .version = WG_GENL_VERSION };
	struct nl_msg *m = netlink_request(&w->nl, w->family, 0, &h, sizeof h, "%s", what);

	nla_put_u32(m, WGDEVICE_A_IFINDEX, (uint32_t)index);
	return m;
}

void wireguard_set_port(struct wireguard *w, int index, uint16_t port)
{
	nla_put_u16(set_device(w, index, "set the WireGuard port"), WGDEVICE_A_LISTEN_PORT, port);
}

static void put_addresses(struct nl_msg *m, const struct wireguard_peer *p)
{
	struct sockaddr_in endpoint = { .sin_family = AF_INET, .sin_port = htons(p->port) };
	struct nlattr *list, *one;

	memcpy(&endpoint.sin_addr, p->ip.b, 4);
	nla_put(m, WGPEER_A_ENDPOINT, sizeof endpoint, &endpoint);
	nla_put_u16(m, WGPEER_A_PERSISTENT_KEEPALIVE_INTERVAL, KEEPALIVE_S);
	list = nla_nest_start(m, NLA_F_NESTED | WGPEER_A_ALLOWEDIPS);
	one = nla_nest_start(m, NLA_F_NESTED);
	nla_put_u16(m, WGALLOWEDIP_A_FAMILY, AF_INET);
	nla_put(m, WGALLOWEDIP_A_IPADDR, 4, p->ip.b);
	nla_put_u8(m, WGALLOWEDIP_A_CIDR_MASK, 32);
	nla_nest_end(m, one);
	nla_nest_end(m, list);
}

static void change_peer(struct wireguard *w, int index, const struct wireguard_peer *p, bool set)
{
	struct nl_msg *m =
		set_device(w, index, set ? "set a WireGuard peer" : "remove a WireGuard peer");
	struct nlattr *list = nla_nest_start(m, NLA_F_NESTED | WGDEVICE_A_PEERS);
	struct nlattr *one = nla_nest_start(m, NLA_F_NESTED);

	nla_put(m, WGPEER_A_PUBLIC_KEY, sizeof p->key, p->key);
	nla_put_u32(m, WGPEER_A_FLAGS, set ? WGPEER_F_REPLACE_ALLOWEDIPS : WGPEER_F_REMOVE_ME);
	if (set)
		put_addresses(m, p);
	nla_nest_end(m, one);
	nla_nest_end(m, list);
}

void wireguard_peer_set(struct wireguard *w, int index, const struct wireguard_peer *p)
{
	change_peer(w, index, p, true);
}

void wireguard_peer_remove(struct wireguard *w, int index, const struct wireguard_peer *p)
{
	change_peer(w, index, p, false);
}
