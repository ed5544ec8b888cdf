/* What the tc programs of this folder share: the layout of a frame, and code that checks and
 * rewrites one. Private to them. */
#ifndef OS_NET_TC_FRAME_H
#define OS_NET_TC_FRAME_H

#include "os/bpf.h"

/* Offsets in a frame with an IPv4 header without options. */
enum {
	AT_MACS = 0,
	AT_SOURCE_MAC = 6,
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
enum { IPV4_NO_OPTIONS = 0x45, FRAGMENT_BITS = 0x3fff };

#define AT(type, member) ((int)offsetof(struct type, member))

/* The registers that keep their meaning across calls. ENTRY points to the value of a map. */
#define SKB   R6
#define FRAME R7
#define ENTRY R8

/* Labels that every program ends with, and the first one that is free for its own use. */
enum { PASS = 1, DROP, SEGMENTS, SIZED, FIRST_LABEL };

/* These overwrite R0. */
void frame_copy(struct bpf_program *p, int size, enum bpf_reg to, int to_offset, enum bpf_reg from,
                int from_offset);
void frame_copy_words(struct bpf_program *p, size_t bytes, enum bpf_reg to, int to_offset,
                      enum bpf_reg from, int from_offset);
void frame_store_word(struct bpf_program *p, enum bpf_reg to, int offset, uint32_t value);

/* Sets FRAME, which is void after a helper that changes the packet. */
void frame_need_bytes(struct bpf_program *p, int bytes, int or_else);
void frame_need_field(struct bpf_program *p, int size, int offset, int mask, int value,
                      int or_else);
/* Unicast IPv4 without options, fragments or a VLAN tag. The frame has AT_END bytes. */
void frame_need_plain(struct bpf_program *p, int or_else);
/* R0 becomes the length of a TCP frame, or of each of its segments. */
void frame_segment_size(struct bpf_program *p);

void frame_map_call(struct bpf_program *p, enum bpf_func_id helper, int map, enum bpf_reg base,
                    int key);

/* `change`: the offset in ENTRY of the one's complement difference between the new and the old
 * bytes. `flags` are those of bpf_l4_csum_replace(). */
void frame_fix_ip_checksum(struct bpf_program *p, int at, int change);
void frame_fix_l4_checksum(struct bpf_program *p, int at, int change, int flags);

/* Ends the program. `link`: the offset of the link's index in ENTRY. */
void frame_redirect(struct bpf_program *p, enum bpf_func_id helper, int link);
/* The same into the other end of a veth, past its queue. */
void frame_redirect_peer(struct bpf_program *p, int link);

#endif
