#include "os/net/arp.h"

#include <arpa/inet.h>
#include <netpacket/packet.h>
#include <sys/socket.h>

#define ETHER_ARP  0x0806
#define ETHER_IPV6 0x86dd
#define EPOCH_MARK 0x76 /* then 40 bits; a locally administered address */

enum { REQUEST = 1, REPLY };

struct packet {
	uint8_t format[7], operation;
	struct mac sender_mac;
	uint8_t sender[4];
	struct mac target_mac;
	uint8_t target[4];
};
_Static_assert(sizeof(struct packet) == 28, "RFC 826");

static const struct packet request = { .format = { 0, 1, 8, 0, 6, 4, 0 }, .operation = REQUEST };

int arp_open(struct err *e)
{
	int fd = socket(AF_PACKET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, htons(ETHER_ARP));

	if (fd < 0)
		return err_sys(e, "open a packet socket");
	setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){ 2 << 20 }, sizeof(int));
	setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &(int){ 2 << 20 }, sizeof(int));
	return fd;
}

static void send_to_all(int fd, int link, uint16_t type, const void *p, size_t n)
{
	struct sockaddr_ll to = {
		.sll_family = AF_PACKET,
		.sll_protocol = htons(type),
		.sll_ifindex = link,
		.sll_halen = 6,
		.sll_addr = { 0x33, 0x33, 0, 0, 0, 1 },
	};

	if (type == ETHER_ARP)
		memset(to.sll_addr, 0xff, 6);
	sendto(fd, p, n, 0, (struct sockaddr *)&to, sizeof to);
}

static void send_request(int fd, const struct link_info *link, struct ip sender, struct ip target,
                         int64_t epoch)
{
	struct packet p = request;

	p.sender_mac = link->mac;
	memcpy(p.sender, sender.b, 4);
	memcpy(p.target, target.b, 4);
	p.target_mac.b[0] = epoch ? EPOCH_MARK : 0;
	for (int i = 5; i > 0; i--, epoch >>= 8)
		p.target_mac.b[i] = (uint8_t)epoch;
	send_to_all(fd, link->index, ETHER_ARP, &p, sizeof p);
}

void arp_probe(int fd, const struct link_info *link, struct ip ip, int64_t epoch)
{
	send_request(fd, link, ip_of_v4(0), ip, epoch);
}

/* RFC 4861 section 7.2.6: to ff02::1, with the override flag and the link-layer address. */
static void advertise(int fd, const struct link_info *link, struct ip ip)
{
	struct {
		uint8_t head[8], source[16], destination[16];
		uint8_t type, code, checksum[2], flags[4], target[16], option[2];
		struct mac mac;
	} p = {
		.head = { 0x60, 0, 0, 0, 0, 32, IPPROTO_ICMPV6, 255 },
		.destination = { 0xff, 2, [15] = 1 },
		.type = 136,
		.flags = { 0x20 },
		.option = { 2, 1 },
		.mac = link->mac,
	};
	uint32_t sum = 32 + IPPROTO_ICMPV6; /* the rest of the pseudo-header */
	uint8_t bytes[sizeof p];

	memcpy(p.source, ip.b, 16);
	memcpy(p.target, ip.b, 16);
	memcpy(bytes, &p, sizeof p);
	for (size_t i = sizeof p.head; i < sizeof p; i += 2)
		sum += (uint32_t)bytes[i] << 8 | bytes[i + 1];
	while (sum >> 16)
		sum = (sum & 0xffff) + (sum >> 16);
	p.checksum[0] = (uint8_t)(~sum >> 8);
	p.checksum[1] = (uint8_t)~sum;
	send_to_all(fd, link->index, ETHER_IPV6, &p, sizeof p);
}

void arp_announce(int fd, const struct link_info *link, struct ip ip, int64_t epoch)
{
	if (ip.family == 4)
		send_request(fd, link, ip, ip, epoch);
	else if (ip.family == 6)
		advertise(fd, link, ip);
}

struct arp_event arp_decode(struct str bytes)
{
	struct ip sender = { .family = 4 }, target = { .family = 4 };
	struct arp_event ev = { .kind = ARP_OTHER };
	struct packet p;

	if (bytes.n < sizeof p || memcmp(bytes.p, request.format, sizeof p.format) != 0)
		return ev;
	memcpy(&p, bytes.p, sizeof p);
	memcpy(sender.b, p.sender, 4);
	memcpy(target.b, p.target, 4);
	ev.mac = p.sender_mac;
	if (p.operation == REPLY && (!ip_v4(target) || ip_eq(sender, target))) {
		ev.kind = ARP_TAKEN;
		ev.ip = sender;
	} else if (p.operation == REQUEST && (!ip_v4(sender) || ip_eq(sender, target))) {
		ev.kind = ARP_CLAIM;
		ev.ip = target;
		for (int i = 1; i < 6 && p.target_mac.b[0] == EPOCH_MARK; i++)
			ev.epoch = ev.epoch << 8 | p.target_mac.b[i];
	}
	return ev;
}

bool arp_receive(int fd, struct arp_event *out)
{
	struct sockaddr_ll from = { 0 };
	socklen_t size = sizeof from;
	struct packet p;
	ssize_t got = recvfrom(fd, &p, sizeof p, 0, (struct sockaddr *)&from, &size);

	if (got < 0)
		return false;
	/* PACKET_OTHERHOST includes the frames of other VLANs. */
	*out = arp_decode(str_make(&p, from.sll_pkttype == PACKET_OTHERHOST ? 0 : (size_t)got));
	out->link = from.sll_ifindex;
	return true;
}
