#include "os/net/static_nat.h"

#include "os/net/tc_frame.h"

#include <arpa/inet.h>
#include <linux/icmp.h>
#include <linux/if_ether.h>
#include <string.h>

#define MAP_NAME "triton_nat_1" /* the number is that of the layout below */
#define ENTRIES  32768          /* a mapping takes two */

/* Addresses and ports are in network byte order. An exempt peer has only a zone and an address. */
struct nat_key {
	uint32_t zone, link, address;
	uint16_t port;
	struct mac sender; /* zeros on the uplink */
};

struct nat_entry {
	uint32_t link;
	struct mac destination, source;
	uint32_t address;
	uint16_t port;
	uint16_t first_peer_port;
	uint32_t frame_max;
	uint32_t header_change, address_change, port_change; /* of checksums */
};
_Static_assert(sizeof(struct nat_key) == 20 && sizeof(struct nat_entry) == 40, "no gaps");

/* --- the program --- */

enum { KEY = -(int)sizeof(struct nat_key) };
enum { ORDINARY = FIRST_LABEL, INBOUND, NOT_TCP, IS_ERROR, SEND };

/* An ICMP error quotes the IP header and the ports of a packet that went the other way. */
enum { AT_ICMP_TYPE = AT_PORTS, AT_ICMP_CHECKSUM = AT_PORTS + 2, QUOTED = 28 };
enum { AT_QUOTE_END = QUOTED + AT_SEQUENCE };
enum { SOURCE, DESTINATION };

static int address_at(int header, int end)
{
	return header + AT_ADDRESSES + 4 * end;
}

static int port_at(int header, int end)
{
	return header + AT_PORTS + 2 * end;
}

static uint32_t word_of(struct ip ip)
{
	return htonl(ip_v4(ip));
}

static void need_outside(struct bpf_program *p, int at, struct cidr c)
{
	bpf_load(p, BPF_W, R0, FRAME, at);
	bpf_op32(p, BPF_XOR, R0, word_of(c.ip));
	bpf_op32(p, BPF_AND, R0, htonl(c.bits ? UINT32_MAX << (32 - c.bits) : 0));
	bpf_jump(p, BPF_JEQ, R0, 0, ORDINARY);
}

/* The namespace would not route the reserved addresses, but the uplink's other end might. */
static void need_foreign_peer(struct bpf_program *p, const struct static_nat_zone *z, int at)
{
	static const struct cidr reserved[] = {
		{ { 4, { 0 } }, 8 },
		{ { 4, { 127 } }, 8 },
		{ { 4, { 169, 254 } }, 16 },
		{ { 4, { 224 } }, 4 },
	};

	need_outside(p, at, z->subnet);
	for (size_t i = 0; i < sizeof reserved / sizeof *reserved; i++)
		need_outside(p, at, reserved[i]);
}

static void look_up(struct bpf_program *p, const struct static_nat_zone *z)
{
	frame_map_call(p, BPF_FUNC_map_lookup_elem, z->map, FP, KEY);
}

static void begin_key(struct bpf_program *p, const struct static_nat_zone *z, int address)
{
	frame_store_word(p, FP, KEY + AT(nat_key, zone), z->id);
	frame_store_word(p, FP, KEY + AT(nat_key, link), 0);
	bpf_store(p, BPF_W, FP, KEY + AT(nat_key, port), R0);
	bpf_store(p, BPF_W, FP, KEY + AT(nat_key, port) + 4, R0);
	frame_copy(p, BPF_W, FP, KEY + AT(nat_key, address), FRAME, address);
}

/* Sets ENTRY. `own`: the end of the header at `header` that has the mapping's address. */
static void need_mapping(struct bpf_program *p, const struct static_nat_zone *z, bool inbound,
                         int header, int own)
{
	need_foreign_peer(p, z, address_at(header, !own));
	begin_key(p, z, address_at(header, own));
	frame_copy(p, BPF_W, FP, KEY + AT(nat_key, link), SKB, AT(__sk_buff, ifindex));
	frame_copy(p, BPF_H, FP, KEY + AT(nat_key, port), FRAME, port_at(header, own));
	for (int i = 0; !inbound && i < ETH_ALEN; i += 2)
		frame_copy(p, BPF_H, FP, KEY + AT(nat_key, sender) + i, FRAME, AT_SOURCE_MAC + i);
	look_up(p, z);
	bpf_jump(p, BPF_JEQ, R0, 0, ORDINARY);
	bpf_op_reg(p, BPF_MOV, ENTRY, R0);

	bpf_load(p, BPF_H, R0, FRAME, port_at(header, !own));
	bpf_op32(p, BPF_END | BPF_TO_BE, R0, 16);
	bpf_load(p, BPF_H, R1, ENTRY, AT(nat_entry, first_peer_port));
	bpf_jump_reg(p, BPF_JLT, R0, R1, ORDINARY);

	begin_key(p, z, address_at(header, !own));
	look_up(p, z);
	bpf_jump(p, BPF_JNE, R0, 0, ORDINARY);
}

static void rewrite_header(struct bpf_program *p, int own)
{
	frame_copy_words(p, 2 * ETH_ALEN, FRAME, AT_MACS, ENTRY, AT(nat_entry, destination));
	bpf_load(p, BPF_B, R0, FRAME, AT_TTL);
	bpf_op(p, BPF_SUB, R0, 1);
	bpf_store(p, BPF_B, FRAME, AT_TTL, R0);
	frame_copy(p, BPF_W, FRAME, address_at(0, own), ENTRY, AT(nat_entry, address));
	frame_fix_ip_checksum(p, AT_IP_CHECKSUM, AT(nat_entry, header_change));
}

static void translate_tcp(struct bpf_program *p, const struct static_nat_zone *z, bool inbound)
{
	const int own = inbound ? DESTINATION : SOURCE;

	need_mapping(p, z, inbound, 0, own);
	frame_segment_size(p);
	bpf_load(p, BPF_W, R1, ENTRY, AT(nat_entry, frame_max));
	bpf_jump_reg(p, BPF_JGT, R0, R1, ORDINARY);
	rewrite_header(p, own);
	frame_copy(p, BPF_H, FRAME, port_at(0, own), ENTRY, AT(nat_entry, port));
	frame_fix_l4_checksum(p, AT_TCP_CHECKSUM, AT(nat_entry, address_change), BPF_F_PSEUDO_HDR);
	frame_fix_l4_checksum(p, AT_TCP_CHECKSUM, AT(nat_entry, port_change), 0);
}

static void need_same_address(struct bpf_program *p, int at, int other)
{
	bpf_load(p, BPF_W, R0, FRAME, at);
	bpf_load(p, BPF_W, R1, FRAME, other);
	bpf_jump_reg(p, BPF_JNE, R0, R1, ORDINARY);
}

/* A driver may have left the quote outside the linear part of the buffer. */
static void need_error_about_tcp(struct bpf_program *p)
{
	frame_need_field(p, BPF_B, AT_PROTOCOL, 0xff, IPPROTO_ICMP, ORDINARY);
	bpf_load(p, BPF_B, R0, FRAME, AT_ICMP_TYPE);
	bpf_jump(p, BPF_JEQ, R0, ICMP_DEST_UNREACH, IS_ERROR);
	bpf_jump(p, BPF_JNE, R0, ICMP_TIME_EXCEEDED, ORDINARY);
	bpf_label(p, IS_ERROR);
	bpf_op_reg(p, BPF_MOV, R1, SKB);
	bpf_op(p, BPF_MOV, R2, AT_QUOTE_END);
	bpf_call(p, BPF_FUNC_skb_pull_data);
	frame_need_bytes(p, AT_QUOTE_END, ORDINARY);
	frame_need_field(p, BPF_B, QUOTED + AT_VERSION, 0xff, IPV4_NO_OPTIONS, ORDINARY);
	frame_need_field(p, BPF_B, QUOTED + AT_PROTOCOL, 0xff, IPPROTO_TCP, ORDINARY);
}

/* The quoted header's checksum makes up for its address in ICMP's. Nobody checks the quoted TCP
 * checksum. */
static void translate_error(struct bpf_program *p, const struct static_nat_zone *z, bool inbound)
{
	const int own = inbound ? DESTINATION : SOURCE, quoted_own = !own;

	need_error_about_tcp(p);
	need_same_address(p, address_at(0, DESTINATION), address_at(QUOTED, SOURCE));
	if (!inbound)
		need_same_address(p, address_at(0, SOURCE), address_at(QUOTED, DESTINATION));
	need_mapping(p, z, inbound, QUOTED, quoted_own);
	rewrite_header(p, own);
	frame_copy(p, BPF_W, FRAME, address_at(QUOTED, quoted_own), ENTRY, AT(nat_entry, address));
	frame_fix_ip_checksum(p, QUOTED + AT_IP_CHECKSUM, AT(nat_entry, address_change));
	frame_copy(p, BPF_H, FRAME, port_at(QUOTED, quoted_own), ENTRY, AT(nat_entry, port));
	frame_fix_l4_checksum(p, AT_ICMP_CHECKSUM, AT(nat_entry, port_change), 0);
}

static void translate(struct bpf_program *p, const struct static_nat_zone *z, bool inbound)
{
	frame_need_field(p, BPF_B, AT_PROTOCOL, 0xff, IPPROTO_TCP, NOT_TCP);
	translate_tcp(p, z, inbound);
	bpf_jump(p, BPF_JA, R0, 0, SEND);
	bpf_label(p, NOT_TCP);
	translate_error(p, z, inbound);
	bpf_label(p, SEND);
	if (inbound && z->inner_queue)
		frame_redirect(p, BPF_FUNC_redirect, AT(nat_entry, link));
	else
		frame_redirect_peer(p, AT(nat_entry, link));
}

void static_nat_emit(struct bpf_program *p, const struct static_nat_zone *z)
{
	frame_need_bytes(p, AT_END, ORDINARY);
	frame_need_plain(p, ORDINARY);
	bpf_load(p, BPF_B, R0, FRAME, AT_TTL);
	bpf_jump(p, BPF_JLE, R0, 1, ORDINARY);
	bpf_load(p, BPF_W, R0, SKB, AT(__sk_buff, ifindex));
	bpf_jump(p, BPF_JEQ, R0, z->uplink, INBOUND);
	translate(p, z, false);
	bpf_label(p, INBOUND);
	translate(p, z, true);
	bpf_label(p, ORDINARY);
}

/* --- the map --- */

int static_nat_open(uint32_t *id, struct err *e)
{
	return bpf_map_open(id, BPF_MAP_TYPE_HASH, MAP_NAME, sizeof(struct nat_key),
	                    sizeof(struct nat_entry), ENTRIES, e);
}

static struct nat_key key_of(const struct static_nat_zone *z, const struct static_nat *m,
                             bool inbound)
{
	if (inbound)
		return (struct nat_key){ .zone = z->id,
			                 .link = (uint32_t)z->uplink,
			                 .address = word_of(m->outer),
			                 .port = htons(m->outer_port) };
	return (struct nat_key){ z->id, (uint32_t)m->link, word_of(m->inner), htons(m->inner_port),
		                 m->mac };
}

/* RFC 1624: what to add to a one's complement sum in which `from` becomes `to`. */
static uint32_t change_of(uint32_t from, uint32_t to)
{
	return (~from & 0xffff) + (~from >> 16) + (to & 0xffff) + (to >> 16);
}

static int entry_set(const struct static_nat_zone *z, const struct static_nat *m, bool inbound,
                     struct err *e)
{
	const struct nat_key from = key_of(z, m, inbound), to = key_of(z, m, !inbound);
	const uint32_t address_change = change_of(from.address, to.address);
	const struct nat_entry entry = {
		.link = to.link,
		.destination = inbound ? m->mac : m->router,
		.source = inbound ? m->gateway : m->uplink,
		.address = to.address,
		.port = to.port,
		.first_peer_port = m->first_peer_port,
		.frame_max = ETH_HLEN + (uint32_t)(inbound ? m->inner_mtu : m->outer_mtu),
		.header_change = address_change + change_of(htons(1 << 8), 0), /* the TTL */
		.address_change = address_change,
		.port_change = change_of(from.port, to.port),
	};

	return bpf_map_set(z->map, &from, &entry, e);
}

/* static_nat_each() goes by the inbound entry, so that one comes first and goes last. */
int static_nat_add(const struct static_nat_zone *z, const struct static_nat *m, struct err *e)
{
	if (entry_set(z, m, true, e) == 0 && entry_set(z, m, false, e) == 0)
		return 0;
	static_nat_remove(z, m);
	return -1;
}

void static_nat_remove(const struct static_nat_zone *z, const struct static_nat *m)
{
	for (int inbound = 0; inbound < 2; inbound++) {
		const struct nat_key key = key_of(z, m, inbound);

		bpf_map_delete(z->map, &key, NULL);
	}
}

int static_nat_exempt(const struct static_nat_zone *z, struct ip peer, bool on, struct err *e)
{
	const struct nat_key key = { .zone = z->id, .address = word_of(peer) };

	return on ? bpf_map_set(z->map, &key, &(struct nat_entry){ 0 }, e)
	          : bpf_map_delete(z->map, &key, e);
}

/* False: a mapping that is half there, because its process has died in between. */
static bool mapping_read(const struct static_nat_zone *z, const struct nat_key *key,
                         struct static_nat *out)
{
	struct nat_entry entry = { 0 };
	struct nat_key back;

	bpf_map_get(z->map, key, &entry, NULL);
	*out = (struct static_nat){ .outer = ip_of_v4(ntohl(key->address)),
		                    .inner = ip_of_v4(ntohl(entry.address)),
		                    .outer_port = ntohs(key->port),
		                    .inner_port = ntohs(entry.port),
		                    .link = (int)entry.link,
		                    .mac = entry.destination };
	back = key_of(z, out, false);
	return bpf_map_get(z->map, &back, &entry, NULL) == 0;
}

void static_nat_each(int map, int uplink, static_nat_fn *keeps, void *ctx)
{
	struct nat_key key, next;
	bool more = bpf_map_next(map, NULL, &next);

	/* If a removal takes `next` with it, the kernel begins anew and `keeps` sees some twice. */
	while (more) {
		const struct static_nat_zone z = { .map = map, .id = next.zone, .uplink = uplink };
		struct static_nat m = { .inner = ip_of_v4(ntohl(next.address)) };

		key = next;
		more = bpf_map_next(map, &key, &next);
		if (!key.link && !keeps(ctx, z.id, &m))
			static_nat_exempt(&z, m.inner, false, NULL);
		else if (key.link == (uint32_t)uplink &&
		         !(mapping_read(&z, &key, &m) && keeps(ctx, z.id, &m)))
			static_nat_remove(&z, &m);
	}
}
