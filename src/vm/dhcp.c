#include "vm/dhcp.h"

#include "base/ip.h"

#define COOKIE        "\x63\x82\x53\x63"
#define RESOLVERS_MAX 3
#define BOOTP_MIN     300

enum { XID = 4, FLAGS = 10, CIADDR = 12, YIADDR = 16, CHADDR = 28, MAGIC = 236, OPTIONS = 240 };
enum { DISCOVER = 1, OFFER = 2, REQUEST = 3, ACK = 5, NAK = 6 };
enum {
	OPT_PAD = 0,
	OPT_NETMASK = 1,
	OPT_ROUTER = 3,
	OPT_RESOLVERS = 6,
	OPT_HOSTNAME = 12,
	OPT_MTU = 26,
	OPT_REQUESTED = 50,
	OPT_LEASE = 51,
	OPT_TYPE = 53,
	OPT_SERVER = 54,
	OPT_END = 255,
};

static struct str option_find(struct str message, uint8_t code)
{
	struct str rest = str_drop(message, OPTIONS);

	while (rest.n >= 2 && (uint8_t)rest.p[0] != OPT_END) {
		size_t length = (uint8_t)rest.p[1];

		if ((uint8_t)rest.p[0] == code)
			return str_head(str_drop(rest, 2), length);
		rest = str_drop(rest, rest.p[0] == OPT_PAD ? 1 : 2 + length);
	}
	return STR_NONE;
}

static void option_add(struct buf *out, uint8_t code, const void *value, size_t length)
{
	if (!length)
		return;
	buf_add(out, (uint8_t[]){ code, (uint8_t)length }, 2);
	buf_add(out, value, length);
}

/* 0: no reply. */
static uint8_t reply_type(struct str message, struct ip address)
{
	struct str type = option_find(message, OPT_TYPE);
	struct str wanted = option_find(message, OPT_REQUESTED);

	if (message.n < OPTIONS || message.n > DHCP_MESSAGE_MAX || message.p[0] != 1 ||
	    memcmp(message.p + MAGIC, COOKIE, 4) || type.n != 1)
		return 0;
	if (type.p[0] != REQUEST)
		return type.p[0] == DISCOVER ? OFFER : 0;
	if (!wanted.n)
		wanted = str_make(message.p + CIADDR, 4);
	return str_eq(wanted, str_make(address.b, 4)) ? ACK : NAK;
}

static void lease_add(const struct vm_config *vm, const struct vm_nic *nic, uint8_t bits,
                      struct buf *out)
{
	struct ip ip = ip_of_v4(bits ? UINT32_MAX << (32 - bits) : 0);
	uint8_t resolvers[RESOLVERS_MAX][4];
	size_t count = 0;

	option_add(out, OPT_LEASE, "\xff\xff\xff\xff", 4);
	option_add(out, OPT_NETMASK, ip.b, 4);
	if (ip_parse(nic->gateway, &ip))
		option_add(out, OPT_ROUTER, ip.b, 4);
	for (size_t i = 0; i < vm->resolvers.n && count < RESOLVERS_MAX; i++)
		if (ip_parse(vm->resolvers.v[i], &ip) && ip.family == 4)
			memcpy(resolvers[count++], ip.b, 4);
	option_add(out, OPT_RESOLVERS, resolvers, 4 * count);
	option_add(out, OPT_HOSTNAME, vm->hostname.p, str_head(vm->hostname, 64).n);
	option_add(out, OPT_MTU, (uint8_t[]){ (uint8_t)(nic->mtu >> 8), (uint8_t)nic->mtu }, 2);
}

bool dhcp_reply(const struct vm_config *vm, const struct vm_nic *nic, struct str message,
                struct buf *out)
{
	uint8_t head[MAGIC] = { 2, 1, 6 }; /* BOOTREPLY, Ethernet, its address length */
	struct cidr address;
	struct ip server;
	uint8_t type = cidr_parse(nic->address, &address) ? reply_type(message, address.ip) : 0;

	if (!type)
		return false;
	memcpy(head + XID, message.p + XID, 4);
	memcpy(head + FLAGS, message.p + FLAGS, 2);
	memcpy(head + CHADDR, message.p + CHADDR, 16);
	if (type != NAK)
		memcpy(head + YIADDR, address.ip.b, 4);
	buf_add(out, head, sizeof head);
	buf_puts(out, COOKIE);
	server = ip_plus(cidr_network(address).ip, 1);
	option_add(out, OPT_TYPE, &type, 1);
	option_add(out, OPT_SERVER, server.b, 4);
	if (type != NAK)
		lease_add(vm, nic, address.bits, out);
	buf_char(out, (char)OPT_END);
	while (buf_ok(out) && out->n < BOOTP_MIN)
		buf_char(out, OPT_PAD);
	return true;
}
