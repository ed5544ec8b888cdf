#include "os/net/flow_cache.h"

#include "base/clock.h"
#include "base/fd.h"
#include "os/net/static_nat.h"
#include "os/net/tc_frame.h"

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <string.h>
#include <unistd.h>

#define FLOWS_NAME  "triton_flows_1" /* the number is that of the layout below */
#define FLOWS       65536            /* a connection takes two in each namespace */
#define WARM_UP     64               /* packets; conntrack sees all of a short connection */
#define SLOT_BITS   14
#define BUSY        32 /* packets that a slot counts before its connections cost anything */
#define LIFETIME_NS NS_PER_SECOND
#define PAUSE_NS    100000 /* after which a link's queue has passed a packet on */
#define SENDERS     65003  /* a prime */

enum { FIN = 0x01, SYN = 0x02, RST = 0x04, ACK = 0x10 };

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

/* The stack, and a register that keeps its meaning across calls. */
enum {
	KEY = -(int)sizeof(struct flow_key),
	INDEX = KEY - 4,
	GENERATION = INDEX - 8,
	FLOW = GENERATION - (int)sizeof(struct flow)
};
_Static_assert(FLOW % 8 == 0, "expires_ns is aligned");
#define PENDING R9

/* Labels. */
enum { MISS = FIRST_LABEL, FORGET, TRANSLATE, REWRITTEN, DIRECT, PAUSED, QUEUE };
enum { WARM = QUEUE + 1, STORE, TAUGHT, IN_ZONE, COUNTED, LOWERED };

static const struct {
	int size, in_frame, in_pending;
} identity[] = {
	{ BPF_W, AT_SEQUENCE, AT(pending, sequence) },
	{ BPF_W, AT_ACKNOWLEDGED, AT(pending, acknowledged) },
	{ BPF_H, AT_ID, AT(pending, id) },
};

static void finish(struct bpf_program *p, int label, int action)
{
	bpf_label(p, label);
	bpf_op(p, BPF_MOV, R0, action);
	bpf_exit(p);
}

/* Puts the headers of a plain unicast TCP packet on the stack. All others pass. */
static void read_headers(struct bpf_program *p, int to)
{
	frame_need_bytes(p, AT_END, PASS);
	frame_need_field(p, BPF_B, AT_PROTOCOL, 0xff, IPPROTO_TCP, PASS);
	frame_need_plain(p, PASS);
	frame_copy_words(p, 2 * ETH_ALEN, FP, to + AT(headers, macs), FRAME, AT_MACS);
	frame_store_word(p, FP, to + AT(headers, ttl_and_protocol), 0);
	frame_copy(p, BPF_H, FP, to + AT(headers, ttl_and_protocol), FRAME, AT_TTL);
	frame_copy_words(p, AT_SEQUENCE - AT_ADDRESSES, FP, to + AT(headers, addresses), FRAME,
	                 AT_ADDRESSES);
}

static void need_established(struct bpf_program *p, int or_else)
{
	frame_need_field(p, BPF_B, AT_FLAGS, FIN | SYN | RST | ACK, ACK, or_else);
}

static void find_pending(struct bpf_program *p, const struct flow_cache *c)
{
	frame_store_word(p, FP, INDEX, 0);
	frame_map_call(p, BPF_FUNC_map_lookup_elem, c->pending, FP, INDEX);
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
	frame_need_bytes(p, ETH_HLEN, PASS);
	bpf_load(p, BPF_W, R0, FRAME, AT_SENDER);
	bpf_op32(p, BPF_ADD, R0, network);
	bpf_op32(p, BPF_MOD, R0, SENDERS);
	bpf_op32(p, BPF_ADD, R0, FLOW_SENDER_FIRST);
	bpf_store(p, BPF_W, SKB, AT(__sk_buff, tc_index), R0);
}

/* R0 points to the counter that the connection shares with few others, and R1 is its value. */
static void find_slot(struct bpf_program *p, const struct flow_cache *c)
{
	frame_store_word(p, FP, INDEX, 0);
	frame_map_call(p, BPF_FUNC_map_lookup_elem, c->slots, FP, INDEX);
	bpf_jump(p, BPF_JEQ, R0, 0, PASS);
	bpf_load(p, BPF_W, R1, FP, KEY + AT(flow_key, zone));
	for (int at = AT_ADDRESSES; at < AT_SEQUENCE; at += 4) {
		bpf_load(p, BPF_W, R2, FRAME, at);
		bpf_op_reg(p, BPF_XOR, R1, R2);
		bpf_op32(p, BPF_MUL, R1, 0x9e3779b1); /* Fibonacci hashing */
	}
	bpf_op32(p, BPF_RSH, R1, 32 - SLOT_BITS);
	bpf_op_reg(p, BPF_ADD, R0, R1);
	bpf_load(p, BPF_B, R1, R0, 0);
}

/* A slot counts packets up, and SYN and FIN count it down. So short connections leave it idle and
 * cost no lookup, while long ones fill it, however slow they are. A full slot is only read. */
static void need_busy(struct bpf_program *p, const struct flow_cache *c)
{
	find_slot(p, c);
	bpf_jump(p, BPF_JEQ, R1, UINT8_MAX, COUNTED);
	bpf_op(p, BPF_ADD, R1, 1);
	bpf_store(p, BPF_B, R0, 0, R1);
	bpf_jump(p, BPF_JLE, R1, BUSY, PASS);
	bpf_label(p, COUNTED);
}

static void count_down(struct bpf_program *p, const struct flow_cache *c)
{
	find_slot(p, c);
	bpf_op(p, BPF_SUB, R1, BUSY);
	bpf_jump(p, BPF_JSGE, R1, 0, LOWERED);
	bpf_op(p, BPF_MOV, R1, 0);
	bpf_label(p, LOWERED);
	bpf_store(p, BPF_B, R0, 0, R1);
}

static void read_generation(struct bpf_program *p, const struct flow_cache *c)
{
	frame_store_word(p, FP, INDEX, 0);
	frame_map_call(p, BPF_FUNC_map_lookup_elem, c->generation, FP, INDEX);
	bpf_jump(p, BPF_JEQ, R0, 0, PASS);
	frame_copy(p, BPF_H, FP, GENERATION, R0, 0);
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

static void rewrite(struct bpf_program *p)
{
	const int translated = AT_SEQUENCE - AT_ADDRESSES;

	frame_copy_words(p, 2 * ETH_ALEN, FRAME, AT_MACS, ENTRY, AT(flow, out.macs));
	frame_copy(p, BPF_H, FRAME, AT_TTL, ENTRY, AT(flow, out.ttl_and_protocol));
	frame_fix_ip_checksum(p, AT_IP_CHECKSUM, AT(flow, ip_change));
	for (int i = 0; i < translated; i += 4) {
		bpf_load(p, BPF_W, R0, FRAME, AT_ADDRESSES + i);
		bpf_load(p, BPF_W, R1, ENTRY, AT(flow, out.addresses) + i);
		bpf_jump_reg(p, BPF_JNE, R0, R1, TRANSLATE);
	}
	bpf_jump(p, BPF_JA, R0, 0, REWRITTEN);
	bpf_label(p, TRANSLATE);
	frame_copy_words(p, (size_t)translated, FRAME, AT_ADDRESSES, ENTRY,
	                 AT(flow, out.addresses));
	frame_fix_l4_checksum(p, AT_TCP_CHECKSUM, AT(flow, address_change), BPF_F_PSEUDO_HDR);
	frame_fix_l4_checksum(p, AT_TCP_CHECKSUM, AT(flow, port_change), 0);
	bpf_label(p, REWRITTEN);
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
	frame_redirect(p, BPF_FUNC_redirect, AT(flow, link));

	bpf_label(p, PAUSED);
	bpf_op(p, BPF_MOV, R0, SKIP_QUEUE);
	bpf_store(p, BPF_DW, ENTRY, AT(flow, queued_ns), R0);
	bpf_label(p, DIRECT);
	frame_redirect_peer(p, AT(flow, link));
}

/* No driver expects a packet, or a segment of one, above its MTU. */
static void need_size(struct bpf_program *p, int mtu)
{
	frame_segment_size(p);
	bpf_jump(p, BPF_JGT, R0, ETH_HLEN + mtu, PASS);
}

static void note_pending(struct bpf_program *p, const struct flow_cache *c, bool decoy)
{
	find_pending(p, c);
	frame_copy_words(p, sizeof(struct flow_key), PENDING, AT(pending, key), FP, KEY);
	for (size_t i = 0; i < sizeof identity / sizeof *identity; i++)
		frame_copy(p, identity[i].size, PENDING, identity[i].in_pending, FRAME,
		           identity[i].in_frame);
	bpf_op(p, BPF_MOV, R0, decoy);
	bpf_store(p, BPF_H, PENDING, AT(pending, decoy), R0);
}

/* Two bytes of the TCP header become (bytes & keep) ^ flip. */
static void change_tcp(struct bpf_program *p, int offset, uint16_t keep, uint16_t flip)
{
	frame_need_bytes(p, AT_END, PASS);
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
	frame_need_bytes(p, AT_END, PASS);
	note_pending(p, c, true);
}

/* The next connection with these ports may go elsewhere. */
static void forget(struct bpf_program *p, const struct flow_cache *c)
{
	frame_map_call(p, BPF_FUNC_map_lookup_elem, c->flows, FP, KEY); /* deleting takes a lock */
	bpf_jump(p, BPF_JEQ, R0, 0, PASS);
	frame_map_call(p, BPF_FUNC_map_delete_elem, c->flows, FP, KEY);
	bpf_jump(p, BPF_JNE, R0, 0, PASS);
	frame_need_field(p, BPF_B, AT_FLAGS, RST, RST, PASS);
	precede_with_fin(p, c);
}

int flow_cache_ingress(const struct flow_cache *c, struct flow_ingress in, struct err *e)
{
	struct bpf_program program = { 0 }, *p = &program;

	bpf_op_reg(p, BPF_MOV, SKB, R1);
	if (in.label)
		label_sender(p, in.zone);
	if (in.nat)
		static_nat_emit(p, in.nat);
	read_headers(p, KEY + AT(flow_key, in));
	frame_store_word(p, FP, KEY + AT(flow_key, zone), in.zone);
	frame_copy(p, BPF_W, FP, KEY + AT(flow_key, link), SKB, AT(__sk_buff, ifindex));
	need_established(p, FORGET);
	need_busy(p, c);
	if (in.mtu)
		need_size(p, in.mtu);
	read_generation(p, c);
	frame_map_call(p, BPF_FUNC_map_lookup_elem, c->flows, FP, KEY);
	bpf_jump(p, BPF_JEQ, R0, 0, MISS);
	bpf_op_reg(p, BPF_MOV, ENTRY, R0);
	need_fresh(p);
	rewrite(p);
	send_on(p);

	bpf_label(p, MISS);
	note_pending(p, c, false);
	frame_copy(p, BPF_H, PENDING, AT(pending, generation), FP, GENERATION);
	bpf_jump(p, BPF_JA, R0, 0, PASS);

	bpf_label(p, FORGET);
	count_down(p, c);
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
	frame_map_call(p, BPF_FUNC_map_lookup_elem, c->flows, PENDING, AT(pending, key));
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
	frame_need_bytes(p, AT_END, PASS);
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
	frame_copy(p, BPF_H, FP, FLOW + AT(flow, generation), PENDING, AT(pending, generation));
	bpf_address(p, R3, FP, FLOW);
	bpf_op(p, BPF_MOV, R4, BPF_ANY);
	frame_map_call(p, BPF_FUNC_map_update_elem, c->flows, PENDING, AT(pending, key));

	bpf_label(p, TAUGHT);
	frame_store_word(p, PENDING, AT(pending, key.zone), ~out.zone); /* matches no more */
	finish(p, PASS, TC_ACT_UNSPEC);
	finish(p, DROP, TC_ACT_SHOT);
	return bpf_classifier_load(p, "triton_egress", e);
}

/* --- the maps --- */

int flow_cache_open(struct flow_cache *c, struct err *e)
{
	auto_fd flows = -1, pending = -1, generation = -1, slots = -1;

	if (c->open)
		return 0;
	flows = bpf_map_open(&c->ids.flows, BPF_MAP_TYPE_LRU_HASH, FLOWS_NAME,
	                     sizeof(struct flow_key), sizeof(struct flow), FLOWS, e);
	if (flows < 0)
		return -1;
	pending = bpf_map_new(BPF_MAP_TYPE_PERCPU_ARRAY, "triton_pending", sizeof(uint32_t),
	                      sizeof(struct pending), 1, e);
	if (pending < 0)
		return -1;
	generation = bpf_map_open(&c->ids.generation, BPF_MAP_TYPE_ARRAY, "triton_flushes",
	                          sizeof(uint32_t), sizeof c->flushes, 1, e);
	if (generation < 0 || bpf_map_get(generation, &(uint32_t){ 0 }, &c->flushes, e))
		return -1;
	slots = bpf_map_new(BPF_MAP_TYPE_ARRAY, "triton_slots", sizeof(uint32_t), 1 << SLOT_BITS, 1,
	                    e);
	if (slots < 0)
		return -1;
	*c = (struct flow_cache){ .open = true,
		                  .flows = fd_take(&flows),
		                  .pending = fd_take(&pending),
		                  .generation = fd_take(&generation),
		                  .slots = fd_take(&slots),
		                  .flushes = c->flushes,
		                  .ids = c->ids };
	return flow_cache_flush(c, e);
}

void flow_cache_close(struct flow_cache *c)
{
	if (!c->open)
		return;
	close(c->flows);
	close(c->pending);
	close(c->generation);
	close(c->slots);
	c->open = false;
}

int flow_cache_flush(struct flow_cache *c, struct err *e)
{
	if (!c->open)
		return 0;
	c->flushes++;
	return bpf_map_set(c->generation, &(uint32_t){ 0 }, &c->flushes, e);
}
