/* What the tc programs of flow_cache.c and short_way_program.c are made of. Private to src/os/net.
 *
 * A function whose name begins with need_ falls through if its condition holds, and else jumps. */
#ifndef OS_NET_FLOW_PROGRAM_H
#define OS_NET_FLOW_PROGRAM_H

#include "os/bpf.h"

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>

/* Offsets in a frame with an IPv4 header without options. */
enum {
	AT_MACS = 0,
	AT_SENDER = 8, /* the last four bytes of the source MAC */
	AT_TYPE = 12,
	AT_VERSION = 14,
	AT_LENGTH = 16,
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

/* The last packet that missed on this CPU, and what recognizes it after any translation. */
struct pending {
	struct flow_key key;
	uint32_t sequence, acknowledged, id;
	uint16_t generation;
	uint16_t decoy; /* see precede_with_fin() */
};

#define AT(type, member) ((int)offsetof(struct type, member))

/* The top of the stack, and the registers that keep their meaning across calls. */
enum { KEY = -(int)sizeof(struct flow_key), INDEX = KEY - 4, GENERATION = INDEX - 8 };
#define SKB     R6
#define FRAME   R7
#define PENDING R9

/* The labels that end a program. Each file numbers its own from one of the others. */
enum { PASS = 1, DROP, FLOW_CACHE_LABELS = 100, SHORT_WAY_LABELS = 200 };

static inline void copy(struct bpf_program *p, int size, enum bpf_reg to, int to_offset,
                        enum bpf_reg from, int from_offset)
{
	bpf_load(p, size, R0, from, from_offset);
	bpf_store(p, size, to, to_offset, R0);
}

static inline void copy_words(struct bpf_program *p, size_t bytes, enum bpf_reg to, int to_offset,
                              enum bpf_reg from, int from_offset)
{
	for (int i = 0; i < (int)bytes; i += 4)
		copy(p, BPF_W, to, to_offset + i, from, from_offset + i);
}

static inline void store_word(struct bpf_program *p, enum bpf_reg to, int offset, uint32_t value)
{
	bpf_op32(p, BPF_MOV, R0, value);
	bpf_store(p, BPF_W, to, offset, R0);
}

static inline void need_bytes(struct bpf_program *p, int bytes)
{
	bpf_load(p, BPF_W, FRAME, SKB, AT(__sk_buff, data));
	bpf_load(p, BPF_W, R1, SKB, AT(__sk_buff, data_end));
	bpf_address(p, R0, FRAME, bytes);
	bpf_jump_reg(p, BPF_JGT, R0, R1, PASS);
}

static inline void need_field(struct bpf_program *p, int size, int offset, int mask, int value,
                              int or_else)
{
	bpf_load(p, size, R0, FRAME, offset);
	bpf_op(p, BPF_AND, R0, mask);
	bpf_jump(p, BPF_JNE, R0, value, or_else);
}

static inline void map_call(struct bpf_program *p, enum bpf_func_id helper, int map,
                            enum bpf_reg base, int key)
{
	bpf_map_address(p, R1, map);
	bpf_address(p, R2, base, key);
	bpf_call(p, helper);
}

/* An IPv4 packet of this protocol, to one receiver, without options, tag or fragments. */
static inline void need_plain(struct bpf_program *p, int protocol)
{
	need_field(p, BPF_B, AT_PROTOCOL, 0xff, protocol, PASS);
	need_field(p, BPF_H, AT_TYPE, 0xffff, htons(ETH_P_IP), PASS);
	need_field(p, BPF_B, AT_VERSION, 0xff, IPV4_NO_OPTIONS, PASS);
	need_field(p, BPF_H, AT_FRAGMENT, htons(FRAGMENT_BITS), 0, PASS);
	need_field(p, BPF_B, AT_MACS, GROUP_BIT, 0, PASS);
	bpf_load(p, BPF_W, R0, SKB, AT(__sk_buff, vlan_present));
	bpf_jump(p, BPF_JNE, R0, 0, PASS);
}

static inline void need_flags(struct bpf_program *p, int flags, int or_else)
{
	need_field(p, BPF_B, AT_FLAGS, FIN | SYN | RST | ACK, flags, or_else);
}

static inline void read_generation(struct bpf_program *p, int map)
{
	store_word(p, FP, INDEX, 0);
	map_call(p, BPF_FUNC_map_lookup_elem, map, FP, INDEX);
	bpf_jump(p, BPF_JEQ, R0, 0, PASS);
	copy(p, BPF_H, FP, GENERATION, R0, 0);
}

/* Adds R1 to the sum that a checksum in the frame stands for (RFC 1624, equation 3). */
static inline void add_to_checksum(struct bpf_program *p, int offset)
{
	bpf_load(p, BPF_H, R0, FRAME, offset);
	bpf_op(p, BPF_XOR, R0, 0xffff);
	bpf_op_reg(p, BPF_ADD, R0, R1);
	for (int folds = 0; folds < 3; folds++) {
		bpf_op_reg(p, BPF_MOV, R1, R0);
		bpf_op(p, BPF_RSH, R1, 16);
		bpf_op(p, BPF_AND, R0, 0xffff);
		bpf_op_reg(p, BPF_ADD, R0, R1);
	}
	bpf_op(p, BPF_XOR, R0, 0xffff);
	bpf_store(p, BPF_H, FRAME, offset, R0);
}

/* Ends the program. The index of the link is at `base` + `link`. */
static inline void redirect(struct bpf_program *p, enum bpf_func_id helper, enum bpf_reg base,
                            int link)
{
	if (helper == BPF_FUNC_redirect_peer) { /* it was judged by the MAC of the first link */
		bpf_op_reg(p, BPF_MOV, R1, SKB);
		bpf_op(p, BPF_MOV, R2, PACKET_HOST);
		bpf_call(p, BPF_FUNC_skb_change_type);
	}
	bpf_load(p, BPF_W, R1, base, link);
	bpf_op(p, BPF_MOV, R2, 0);
	bpf_call(p, helper);
	bpf_exit(p);
}

/* The parts of the short way. All but the first and the last need a plain TCP packet in FRAME. Each
 * ends the program or falls through with SKB, FRAME and the top of the stack as they were. */
struct short_way_zone;
void short_way_errors(struct bpf_program *p, const struct short_way_zone *z);
void short_way_forward(struct bpf_program *p, const struct short_way_zone *z, int generation);
void short_way_learn(struct bpf_program *p, const struct short_way_zone *z); /* a SYN, in PENDING */
void short_way_confirm(struct bpf_program *p, const struct short_way_zone *z);

#endif
