#include "os/net/tc_frame.h"

#include <arpa/inet.h>
#include <linux/if_ether.h>
#include <linux/if_packet.h>

#define GROUP_BIT 1

void frame_copy(struct bpf_program *p, int size, enum bpf_reg to, int to_offset, enum bpf_reg from,
                int from_offset)
{
	bpf_load(p, size, R0, from, from_offset);
	bpf_store(p, size, to, to_offset, R0);
}

void frame_copy_words(struct bpf_program *p, size_t bytes, enum bpf_reg to, int to_offset,
                      enum bpf_reg from, int from_offset)
{
	for (int i = 0; i < (int)bytes; i += 4)
		frame_copy(p, BPF_W, to, to_offset + i, from, from_offset + i);
}

void frame_store_word(struct bpf_program *p, enum bpf_reg to, int offset, uint32_t value)
{
	bpf_op32(p, BPF_MOV, R0, value);
	bpf_store(p, BPF_W, to, offset, R0);
}

void frame_need_bytes(struct bpf_program *p, int bytes, int or_else)
{
	bpf_load(p, BPF_W, FRAME, SKB, AT(__sk_buff, data));
	bpf_load(p, BPF_W, R1, SKB, AT(__sk_buff, data_end));
	bpf_address(p, R0, FRAME, bytes);
	bpf_jump_reg(p, BPF_JGT, R0, R1, or_else);
}

void frame_need_field(struct bpf_program *p, int size, int offset, int mask, int value, int or_else)
{
	bpf_load(p, size, R0, FRAME, offset);
	bpf_op(p, BPF_AND, R0, mask);
	bpf_jump(p, BPF_JNE, R0, value, or_else);
}

void frame_need_plain(struct bpf_program *p, int or_else)
{
	frame_need_field(p, BPF_H, AT_TYPE, 0xffff, htons(ETH_P_IP), or_else);
	frame_need_field(p, BPF_B, AT_VERSION, 0xff, IPV4_NO_OPTIONS, or_else);
	frame_need_field(p, BPF_H, AT_FRAGMENT, htons(FRAGMENT_BITS), 0, or_else);
	frame_need_field(p, BPF_B, AT_MACS, GROUP_BIT, 0, or_else);
	bpf_load(p, BPF_W, R0, SKB, AT(__sk_buff, vlan_present));
	bpf_jump(p, BPF_JNE, R0, 0, or_else);
}

void frame_segment_size(struct bpf_program *p)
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
}

void frame_map_call(struct bpf_program *p, enum bpf_func_id helper, int map, enum bpf_reg base,
                    int key)
{
	bpf_map_address(p, R1, map);
	bpf_address(p, R2, base, key);
	bpf_call(p, helper);
}

/* RFC 1624, equation 3. */
void frame_fix_ip_checksum(struct bpf_program *p, int at, int change)
{
	bpf_load(p, BPF_H, R0, FRAME, at);
	bpf_op(p, BPF_XOR, R0, 0xffff);
	bpf_load(p, BPF_W, R1, ENTRY, change);
	bpf_op_reg(p, BPF_ADD, R0, R1);
	for (int folds = 0; folds < 3; folds++) {
		bpf_op_reg(p, BPF_MOV, R1, R0);
		bpf_op(p, BPF_RSH, R1, 16);
		bpf_op(p, BPF_AND, R0, 0xffff);
		bpf_op_reg(p, BPF_ADD, R0, R1);
	}
	bpf_op(p, BPF_XOR, R0, 0xffff);
	bpf_store(p, BPF_H, FRAME, at, R0);
}

/* Only the kernel knows whether this checksum is offloaded. It fails only without memory, and a
 * packet that is half rewritten must not go on. */
void frame_fix_l4_checksum(struct bpf_program *p, int at, int change, int flags)
{
	bpf_op_reg(p, BPF_MOV, R1, SKB);
	bpf_op(p, BPF_MOV, R2, at);
	bpf_op(p, BPF_MOV, R3, 0);
	bpf_load(p, BPF_W, R4, ENTRY, change);
	bpf_op(p, BPF_MOV, R5, flags);
	bpf_call(p, BPF_FUNC_l4_csum_replace);
	bpf_jump(p, BPF_JNE, R0, 0, DROP);
}

void frame_redirect(struct bpf_program *p, enum bpf_func_id helper, int link)
{
	bpf_load(p, BPF_W, R1, ENTRY, link);
	bpf_op(p, BPF_MOV, R2, 0);
	bpf_call(p, helper);
	bpf_exit(p);
}

void frame_redirect_peer(struct bpf_program *p, int link)
{
	bpf_op_reg(p, BPF_MOV, R1, SKB);
	bpf_op(p, BPF_MOV, R2, PACKET_HOST); /* it was judged by the MAC of the link it came from */
	bpf_call(p, BPF_FUNC_skb_change_type);
	frame_redirect(p, BPF_FUNC_redirect_peer, link);
}
