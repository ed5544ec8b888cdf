#include "os/net/flow_cache.h"

#include "base/clock.h"
#include "base/fd.h"
#include "os/bpf.h"

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>
#include <linux/pkt_cls.h>
#include <string.h>
#include <unistd.h>

#define FLOWS       65536 /* a connection takes two in each namespace */
#define WARM_UP     64    /* packets; conntrack sees all of a short connection */
#define COUNT_ODDS  8     /* one in so many packets starts that count; a power of two */
#define LIFETIME_NS NS_PER_SECOND
#define PAUSE_NS    100000 /* after which a link's queue has passed a packet on */
#define SENDERS     65003  /* a prime */

/* Offsets in a frame with an IPv4 header without options. */
enum {
	AT_MACS = 0,
	AT_SENDER = 8, /* the last four bytes of the source MAC */
	AT_TYPE = 12,
	AT_VERSION = 14,
	AT_ID = 18,
	AT_FRAGMENT = 20,
	AT_TTL = 22,
	AT_PROTOCOL = 23,
	AT_IP_CHECKSUM = 24,
	AT_ADDRESSES = 26,
	AT_PORTS = 34,
	AT_SEQUENCE = 38,
	AT_ACKNOWLEDGED = 42,
	AT_DATA_OFFSET = 46,
	AT_FLAGS = 47,
	AT_TCP_CHECKSUM = 50,
	AT_END = 54,
};
enum { FIN = 0x01, SYN = 0x02, RST = 0x04, ACK = 0x10 };
enum { IPV4_NO_OPTIONS = 0x45, FRAGMENT_BITS = 0x3fff, GROUP_BIT = 1 };

/* What the ordinary way may change. Members that share a checksum are adjacent. */
struct headers {
	uint32_t macs[3];
	uint16_t ttl_and_protocol, zero;
	uint32_t addresses[2], ports;
};

struct flow_key {
	uint32_t zone, link;
	struct headers in;
};

enum { SKIP_QUEUE = 0, ALWAYS_QUEUE = -1 };

struct flow {
	uint64_t expires_ns;
	uint64_t queued_ns; /* when the last packet went to the link's queue, or one of the above */
	uint32_t link;
	uint32_t ip_change, address_change, port_change; /* of checksums */
	struct headers out;
	uint16_t packets;    /* that took the ordinary way, up to WARM_UP */
	uint16_t generation; /* flow_cache.flushes when it was learned */
};

/* The last packet that missed on this CPU, and what recognizes it after any translation. */
struct pending {
	struct flow_key key;
	uint32_t sequence, acknowledged, id;
	uint16_t generation;
	uint16_t decoy; /* see precede_with_fin() */
};

#define AT(type, member) ((int)offsetof(struct type, member))

/* The stack, and the registers that keep their meaning across calls. */
enum {
	KEY = -(int)sizeof(struct flow_key),
	INDEX = KEY - 4,
	GENERATION = INDEX - 8,
	FLOW = GENERATION - (int)sizeof(struct flow)
};
_Static_assert(FLOW % 8 == 0, "expires_ns is aligned");
#define SKB     R6
#define FRAME   R7
#define ENTRY   R8
#define PENDING R9

/* Labels. */
enum { PASS = 1, MISS, FORGET, DROP, SEGMENTS, SIZED, TRANSLATE, REWRITTEN, DIRECT, PAUSED, QUEUE };
enum { WARM = QUEUE + 1, STORE, TAUGHT, UNKNOWN, IN_ZONE };

static const struct {
	int size, in_frame, in_pending;
} identity[] = {
	{ BPF_W, AT_SEQUENCE, AT(pending, sequence) },
	{ BPF_W, AT_ACKNOWLEDGED, AT(pending, acknowledged) },
	{ BPF_H, AT_ID, AT(pending, id) },
};

static void copy(struct bpf_program *p, int size, enum bpf_reg to, int to_offset, enum bpf_reg from,
                 int from_offset)
{
	bpf_load(p, size, R0, from, from_offset);
	bpf_store(p, size, to, to_offset, R0);
}

static void copy_words(struct bpf_program *p, size_t bytes, enum bpf_reg to, int to_offset,
                       enum bpf_reg from, int from_offset)
{
	for (int i = 0; i < (int)bytes; i += 4)
		copy(p, BPF_W, to, to_offset + i, from, from_offset + i);
}

static void store_word(struct bpf_program *p, enum bpf_reg to, int offset, uint32_t value)
{
	bpf_op32(p, BPF_MOV, R0, value);
	bpf_store(p, BPF_W, to, offset, R0);
}

static void finish(struct bpf_program *p, int label, int action)
{
	bpf_label(p, label);
	bpf_op(p, BPF_MOV, R0, action);
	bpf_exit(p);
}

static void need_bytes(struct bpf_program *p, int bytes)
{
	bpf_load(p, BPF_W, FRAME, SKB, AT(__sk_buff, data));
	bpf_load(p, BPF_W, R1, SKB, AT(__sk_buff, data_end));
	bpf_address(p, R0, FRAME, bytes);
	bpf_jump_reg(p, BPF_JGT, R0, R1, PASS);
}

static void need_field(struct bpf_program *p, int size, int offset, int mask, int value,
                       int or_else)
{
	bpf_load(p, size, R0, FRAME, offset);
	bpf_op(p, BPF_AND, R0, mask);
	bpf_jump(p, BPF_JNE, R0, value, or_else);
}

/* Puts the headers of a plain unicast TCP packet on the stack. All others pass. */
static void read_headers(struct bpf_program *p, int to)
{
	need_bytes(p, AT_END);
	need_field(p, BPF_B, AT_PROTOCOL, 0xff, IPPROTO_TCP, PASS);
	need_field(p, BPF_H, AT_TYPE, 0xffff, htons(ETH_P_IP), PASS);
	need_field(p, BPF_B, AT_VERSION, 0xff, IPV4_NO_OPTIONS, PASS);
	need_field(p, BPF_H, AT_FRAGMENT, htons(FRAGMENT_BITS), 0, PASS);
	need_field(p, BPF_B, AT_MACS, GROUP_BIT, 0, PASS);
	bpf_load(p, BPF_W, R0, SKB, AT(__sk_buff, vlan_present));
	bpf_jump(p, BPF_JNE, R0, 0, PASS);
	copy_words(p, 2 * ETH_ALEN, FP, to + AT(headers, macs), FRAME, AT_MACS);
	store_word(p, FP, to + AT(headers, ttl_and_protocol), 0);
	copy(p, BPF_H, FP, to + AT(headers, ttl_and_protocol), FRAME, AT_TTL);
	copy_words(p, AT_SEQUENCE - AT_ADDRESSES, FP, to + AT(headers, addresses), FRAME,
	           AT_ADDRESSES);
}

static void need_established(struct bpf_program *p, int or_else)
{
	need_field(p, BPF_B, AT_FLAGS, FIN | SYN | RST | ACK, ACK, or_else);
}

static void map_call(struct bpf_program *p, enum bpf_func_id helper, int map, enum bpf_reg base,
                     int key)
{
	bpf_map_address(p, R1, map);
	bpf_address(p, R2, base, key);
	bpf_call(p, helper);
}

static void find_pending(struct bpf_program *p, const struct flow_cache *c)
{
	store_word(p, FP, INDEX, 0);
	map_call(p, BPF_FUNC_map_lookup_elem, c->pending, FP, INDEX);
	bpf_jump(p, BPF_JEQ, R0, 0, PASS);
	bpf_op_reg(p, BPF_MOV, PENDING, R0);
}

/* --- ingress --- */

uint16_t flow_sender(uint32_t network, struct mac source)
{
	uint32_t tail;

	memcpy(&tail, source.b + 2, sizeof tail);
	return (uint16_t)((tail + network) % SENDERS + FLOW_SENDER_FIRST);
}

static void label_sender(struct bpf_program *p, uint32_t network)
{
	need_bytes(p, ETH_HLEN);
	bpf_load(p, BPF_W, R0, FRAME, AT_SENDER);
	bpf_op32(p, BPF_ADD, R0, network);
	bpf_op32(p, BPF_MOD, R0, SENDERS);
	bpf_op32(p, BPF_ADD, R0, FLOW_SENDER_FIRST);
	bpf_store(p, BPF_W, SKB, AT(__sk_buff, tc_index), R0);
}

static void read_generation(struct bpf_program *p, const struct flow_cache *c)
{
	store_word(p, FP, INDEX, 0);
	map_call(p, BPF_FUNC_map_lookup_elem, c->generation, FP, INDEX);
	bpf_jump(p, BPF_JEQ, R0, 0, PASS);
	copy(p, BPF_H, FP, GENERATION, R0, 0);
}

static void need_fresh(struct bpf_program *p)
{
	bpf_load(p, BPF_H, R0, FP, GENERATION);
	bpf_load(p, BPF_H, R1, ENTRY, AT(flow, generation));
	bpf_jump_reg(p, BPF_JNE, R0, R1, MISS);
	bpf_call(p, BPF_FUNC_ktime_get_coarse_ns);
	bpf_load(p, BPF_DW, R1, ENTRY, AT(flow, expires_ns));
	bpf_jump_reg(p, BPF_JGT, R0, R1, MISS);
}

/* RFC 1624, equation 3. */
static void fix_ip_checksum(struct bpf_program *p)
{
	bpf_load(p, BPF_H, R0, FRAME, AT_IP_CHECKSUM);
	bpf_op(p, BPF_XOR, R0, 0xffff);
	bpf_load(p, BPF_W, R1, ENTRY, AT(flow, ip_change));
	bpf_op_reg(p, BPF_ADD, R0, R1);
	for (int folds = 0; folds < 3; folds++) {
		bpf_op_reg(p, BPF_MOV, R1, R0);
		bpf_op(p, BPF_RSH, R1, 16);
		bpf_op(p, BPF_AND, R0, 0xffff);
		bpf_op_reg(p, BPF_ADD, R0, R1);
	}
	bpf_op(p, BPF_XOR, R0, 0xffff);
	bpf_store(p, BPF_H, FRAME, AT_IP_CHECKSUM, R0);
}

/* Only the kernel knows whether this checksum is offloaded. It fails only without memory, and a
 * packet that is half rewritten must not go on. */
static void fix_tcp_checksum(struct bpf_program *p, int change, int flags)
{
	bpf_op_reg(p, BPF_MOV, R1, SKB);
	bpf_op(p, BPF_MOV, R2, AT_TCP_CHECKSUM);
	bpf_op(p, BPF_MOV, R3, 0);
	bpf_load(p, BPF_W, R4, ENTRY, change);
	bpf_op(p, BPF_MOV, R5, flags);
	bpf_call(p, BPF_FUNC_l4_csum_replace);
	bpf_jump(p, BPF_JNE, R0, 0, DROP);
}

static void rewrite(struct bpf_program *p)
{
	const int translated = AT_SEQUENCE - AT_ADDRESSES;

	copy_words(p, 2 * ETH_ALEN, FRAME, AT_MACS, ENTRY, AT(flow, out.macs));
	copy(p, BPF_H, FRAME, AT_TTL, ENTRY, AT(flow, out.ttl_and_protocol));
	fix_ip_checksum(p);
	for (int i = 0; i < translated; i += 4) {
		bpf_load(p, BPF_W, R0, FRAME, AT_ADDRESSES + i);
		bpf_load(p, BPF_W, R1, ENTRY, AT(flow, out.addresses) + i);
		bpf_jump_reg(p, BPF_JNE, R0, R1, TRANSLATE);
	}
	bpf_jump(p, BPF_JA, R0, 0, REWRITTEN);
	bpf_label(p, TRANSLATE);
	copy_words(p, (size_t)translated, FRAME, AT_ADDRESSES, ENTRY, AT(flow, out.addresses));
	fix_tcp_checksum(p, AT(flow, address_change), BPF_F_PSEUDO_HDR);
	fix_tcp_checksum(p, AT(flow, port_change), 0);
	bpf_label(p, REWRITTEN);
}

static void redirect(struct bpf_program *p, enum bpf_func_id helper)
{
	bpf_load(p, BPF_W, R1, ENTRY, AT(flow, link));
	bpf_op(p, BPF_MOV, R2, 0);
	bpf_call(p, helper);
	bpf_exit(p);
}

/* bpf_redirect_peer skips a veth's queue, and would overtake a sampled packet that waits there. So
 * a connection changes to it only after a pause (flowlet switching). */
static void send_on(struct bpf_program *p)
{
	bpf_load(p, BPF_DW, R9, ENTRY, AT(flow, queued_ns));
	bpf_jump(p, BPF_JEQ, R9, SKIP_QUEUE, DIRECT);
	bpf_jump(p, BPF_JEQ, R9, ALWAYS_QUEUE, QUEUE);
	bpf_call(p, BPF_FUNC_ktime_get_ns);
	bpf_op(p, BPF_ADD, R9, PAUSE_NS);
	bpf_jump_reg(p, BPF_JGT, R0, R9, PAUSED);
	bpf_store(p, BPF_DW, ENTRY, AT(flow, queued_ns), R0);
	bpf_label(p, QUEUE);
	redirect(p, BPF_FUNC_redirect);

	bpf_label(p, PAUSED);
	bpf_op(p, BPF_MOV, R0, SKIP_QUEUE);
	bpf_store(p, BPF_DW, ENTRY, AT(flow, queued_ns), R0);
	bpf_label(p, DIRECT);
	bpf_op_reg(p, BPF_MOV, R1, SKB);
	bpf_op(p, BPF_MOV, R2, PACKET_HOST); /* it was judged by the MAC of the link it came from */
	bpf_call(p, BPF_FUNC_skb_change_type);
	redirect(p, BPF_FUNC_redirect_peer);
}

/* No driver expects a packet, or a segment of one, above its MTU. */
static void need_size(struct bpf_program *p, int mtu)
{
	bpf_load(p, BPF_W, R0, SKB, AT(__sk_buff, gso_size));
	bpf_jump(p, BPF_JNE, R0, 0, SEGMENTS);
	bpf_load(p, BPF_W, R0, SKB, AT(__sk_buff, len));
	bpf_jump(p, BPF_JA, R0, 0, SIZED);
	bpf_label(p, SEGMENTS);
	bpf_load(p, BPF_B, R1, FRAME, AT_DATA_OFFSET);
	bpf_op(p, BPF_RSH, R1, 4);
	bpf_op(p, BPF_MUL, R1, 4);
	bpf_op_reg(p, BPF_ADD, R0, R1);
	bpf_op(p, BPF_ADD, R0, AT_PORTS);
	bpf_label(p, SIZED);
	bpf_jump(p, BPF_JGT, R0, ETH_HLEN + mtu, PASS);
}

static void note_pending(struct bpf_program *p, const struct flow_cache *c, bool decoy)
{
	find_pending(p, c);
	copy_words(p, sizeof(struct flow_key), PENDING, AT(pending, key), FP, KEY);
	for (size_t i = 0; i < sizeof identity / sizeof *identity; i++)
		copy(p, identity[i].size, PENDING, identity[i].in_pending, FRAME,
		     identity[i].in_frame);
	bpf_op(p, BPF_MOV, R0, decoy);
	bpf_store(p, BPF_H, PENDING, AT(pending, decoy), R0);
}

/* Two bytes of the TCP header become (bytes & keep) ^ flip. */
static void change_tcp(struct bpf_program *p, int offset, uint16_t keep, uint16_t flip)
{
	need_bytes(p, AT_END);
	bpf_load(p, BPF_H, R3, FRAME, offset);
	bpf_op_reg(p, BPF_MOV, R4, R3);
	bpf_op(p, BPF_AND, R4, htons(keep));
	bpf_op(p, BPF_XOR, R4, htons(flip));
	bpf_store(p, BPF_H, FRAME, offset, R4);
	bpf_op_reg(p, BPF_MOV, R1, SKB);
	bpf_op(p, BPF_MOV, R2, AT_TCP_CHECKSUM);
	bpf_op(p, BPF_MOV, R5, sizeof flip);
	bpf_call(p, BPF_FUNC_l4_csum_replace);
	bpf_jump(p, BPF_JNE, R0, 0, DROP);
}

/* Conntrack believes an RST only at the sequence number that it expects, which it does not know
 * from a sample. It would keep the connection for hours, and send the next one with these ports to
 * the same container. After a FIN it believes any RST. So a copy of the RST queues up again, and
 * this packet goes ahead as a FIN. The egress program drops that decoy, and a receiver would too,
 * for it is far outside the window. */
static void precede_with_fin(struct bpf_program *p, const struct flow_cache *c)
{
	bpf_op_reg(p, BPF_MOV, R1, SKB);
	bpf_load(p, BPF_W, R2, SKB, AT(__sk_buff, ifindex));
	bpf_op(p, BPF_MOV, R3, BPF_F_INGRESS);
	bpf_call(p, BPF_FUNC_clone_redirect);
	bpf_jump(p, BPF_JNE, R0, 0, PASS);
	change_tcp(p, AT_SEQUENCE, 0xffff, 0x8000);
	change_tcp(p, AT_DATA_OFFSET, 0xff00, FIN | ACK);
	need_bytes(p, AT_END);
	note_pending(p, c, true);
}

/* The next connection with these ports may go elsewhere. */
static void forget(struct bpf_program *p, const struct flow_cache *c)
{
	map_call(p, BPF_FUNC_map_lookup_elem, c->flows, FP, KEY); /* deleting takes a lock */
	bpf_jump(p, BPF_JEQ, R0, 0, PASS);
	map_call(p, BPF_FUNC_map_delete_elem, c->flows, FP, KEY);
	bpf_jump(p, BPF_JNE, R0, 0, PASS);
	need_field(p, BPF_B, AT_FLAGS, RST, RST, PASS);
	precede_with_fin(p, c);
}

int flow_cache_ingress(const struct flow_cache *c, struct flow_ingress in, struct err *e)
{
	struct bpf_program program = { 0 }, *p = &program;

	bpf_op_reg(p, BPF_MOV, SKB, R1);
	if (in.label)
		label_sender(p, in.zone);
	read_headers(p, KEY + AT(flow_key, in));
	store_word(p, FP, KEY + AT(flow_key, zone), in.zone);
	copy(p, BPF_W, FP, KEY + AT(flow_key, link), SKB, AT(__sk_buff, ifindex));
	need_established(p, FORGET);
	if (in.mtu)
		need_size(p, in.mtu);
	read_generation(p, c);
	map_call(p, BPF_FUNC_map_lookup_elem, c->flows, FP, KEY);
	bpf_jump(p, BPF_JEQ, R0, 0, UNKNOWN);
	bpf_op_reg(p, BPF_MOV, ENTRY, R0);
	need_fresh(p);
	rewrite(p);
	send_on(p);

	bpf_label(p, UNKNOWN); /* most short connections end before they cost an entry */
	bpf_call(p, BPF_FUNC_get_prandom_u32);
	bpf_jump(p, BPF_JSET, R0, COUNT_ODDS - 1, PASS);
	bpf_label(p, MISS);
	note_pending(p, c, false);
	copy(p, BPF_H, PENDING, AT(pending, generation), FP, GENERATION);
	bpf_jump(p, BPF_JA, R0, 0, PASS);

	bpf_label(p, FORGET);
	forget(p, c);
	finish(p, PASS, TC_ACT_UNSPEC); /* TC_ACT_OK would clear tc_index */
	finish(p, DROP, TC_ACT_SHOT);
	return bpf_classifier_load(p, "triton_ingress", e);
}

/* --- egress --- */

static void need_pending(struct bpf_program *p, struct flow_egress out)
{
	for (size_t i = 0; i < sizeof identity / sizeof *identity; i++) {
		bpf_load(p, identity[i].size, R0, FRAME, identity[i].in_frame);
		bpf_load(p, identity[i].size, R1, PENDING, identity[i].in_pending);
		bpf_jump_reg(p, BPF_JNE, R0, R1, PASS);
	}
	bpf_load(p, BPF_W, R0, PENDING, AT(pending, key.zone));
	if (out.other_zone) {
		bpf_op32(p, BPF_MOV, R1, out.other_zone);
		bpf_jump_reg(p, BPF_JEQ, R0, R1, IN_ZONE);
	}
	bpf_op32(p, BPF_MOV, R1, out.zone);
	bpf_jump_reg(p, BPF_JNE, R0, R1, PASS);
	bpf_label(p, IN_ZONE);
	if (out.bridged) /* a bridge puts itself in place of the port */
		return;
	bpf_load(p, BPF_W, R0, PENDING, AT(pending, key.link));
	bpf_load(p, BPF_W, R1, SKB, AT(__sk_buff, ingress_ifindex));
	bpf_jump_reg(p, BPF_JNE, R0, R1, PASS);
}

static void note_change(struct bpf_program *p, int change, int first, int end)
{
	bpf_address(p, R1, PENDING, AT(pending, key.in) + first);
	bpf_op(p, BPF_MOV, R2, end - first);
	bpf_address(p, R3, FP, FLOW + AT(flow, out) + first);
	bpf_op(p, BPF_MOV, R4, end - first);
	bpf_op(p, BPF_MOV, R5, 0);
	bpf_call(p, BPF_FUNC_csum_diff);
	bpf_store(p, BPF_W, FP, FLOW + change, R0);
}

static void note_packets(struct bpf_program *p, int count)
{
	bpf_op(p, BPF_MOV, R0, count);
	bpf_store(p, BPF_H, FP, FLOW + AT(flow, packets), R0);
}

/* A connection's entry has expired when it is made, and the next packets only count. */
static void warm_up(struct bpf_program *p, const struct flow_cache *c)
{
	note_packets(p, 1);
	bpf_op(p, BPF_MOV, R0, 0);
	bpf_store(p, BPF_DW, FP, FLOW + AT(flow, expires_ns), R0);
	map_call(p, BPF_FUNC_map_lookup_elem, c->flows, PENDING, AT(pending, key));
	bpf_jump(p, BPF_JEQ, R0, 0, STORE);
	bpf_load(p, BPF_H, R1, R0, AT(flow, packets));
	bpf_jump(p, BPF_JGE, R1, WARM_UP, WARM);
	bpf_op(p, BPF_ADD, R1, 1);
	bpf_store(p, BPF_H, R0, AT(flow, packets), R1);
	bpf_jump(p, BPF_JA, R0, 0, TAUGHT);

	bpf_label(p, WARM);
	note_packets(p, WARM_UP);
	bpf_call(p, BPF_FUNC_ktime_get_coarse_ns);
	bpf_op(p, BPF_ADD, R0, LIFETIME_NS);
	bpf_store(p, BPF_DW, FP, FLOW + AT(flow, expires_ns), R0);
	bpf_label(p, STORE);
}

static void note_link(struct bpf_program *p, int direct)
{
	bpf_call(p, BPF_FUNC_ktime_get_ns);
	bpf_load(p, BPF_W, R1, SKB, AT(__sk_buff, ifindex));
	if (direct != FLOW_ALL_LINKS) {
		bpf_jump(p, BPF_JEQ, R1, direct, DIRECT);
		bpf_op(p, BPF_MOV, R0, ALWAYS_QUEUE);
		bpf_label(p, DIRECT);
	}
	bpf_store(p, BPF_DW, FP, FLOW + AT(flow, queued_ns), R0);
	bpf_store(p, BPF_W, FP, FLOW + AT(flow, link), R1);
}

int flow_cache_egress(const struct flow_cache *c, struct flow_egress out, struct err *e)
{
	struct bpf_program program = { 0 }, *p = &program;

	bpf_op_reg(p, BPF_MOV, SKB, R1);
	need_bytes(p, AT_END);
	find_pending(p, c);
	need_pending(p, out);
	bpf_load(p, BPF_H, R0, PENDING, AT(pending, decoy));
	bpf_jump(p, BPF_JNE, R0, 0, DROP);
	read_headers(p, FLOW + AT(flow, out));
	need_established(p, PASS);
	warm_up(p, c);
	note_change(p, AT(flow, ip_change), AT(headers, ttl_and_protocol), AT(headers, ports));
	note_change(p, AT(flow, address_change), AT(headers, addresses), AT(headers, ports));
	note_change(p, AT(flow, port_change), AT(headers, ports), sizeof(struct headers));
	note_link(p, out.direct);
	copy(p, BPF_H, FP, FLOW + AT(flow, generation), PENDING, AT(pending, generation));
	bpf_address(p, R3, FP, FLOW);
	bpf_op(p, BPF_MOV, R4, BPF_ANY);
	map_call(p, BPF_FUNC_map_update_elem, c->flows, PENDING, AT(pending, key));

	bpf_label(p, TAUGHT);
	store_word(p, PENDING, AT(pending, key.zone), ~out.zone); /* matches no more */
	finish(p, PASS, TC_ACT_UNSPEC);
	finish(p, DROP, TC_ACT_SHOT);
	return bpf_classifier_load(p, "triton_egress", e);
}

/* --- the maps --- */

int flow_cache_open(struct flow_cache *c, struct err *e)
{
	auto_fd flows = -1, pending = -1, generation = -1;

	if (c->open)
		return 0;
	flows = bpf_map_new(BPF_MAP_TYPE_LRU_HASH, "triton_flows", sizeof(struct flow_key),
	                    sizeof(struct flow), FLOWS, e);
	if (flows < 0)
		return -1;
	pending = bpf_map_new(BPF_MAP_TYPE_PERCPU_ARRAY, "triton_pending", sizeof(uint32_t),
	                      sizeof(struct pending), 1, e);
	if (pending < 0)
		return -1;
	generation = bpf_map_new(BPF_MAP_TYPE_ARRAY, "triton_flushes", sizeof(uint32_t),
	                         sizeof c->flushes, 1, e);
	if (generation < 0)
		return -1;
	*c = (struct flow_cache){ .open = true,
		                  .flows = fd_take(&flows),
		                  .pending = fd_take(&pending),
		                  .generation = fd_take(&generation) };
	return 0;
}

void flow_cache_close(struct flow_cache *c)
{
	if (!c->open)
		return;
	close(c->flows);
	close(c->pending);
	close(c->generation);
	c->open = false;
}

int flow_cache_flush(struct flow_cache *c, struct err *e)
{
	if (!c->open)
		return 0;
	c->flushes++;
	return bpf_map_set(c->generation, &(uint32_t){ 0 }, &c->flushes, e);
}
