/* What the short way (short_way.h) does in the kernel. */
#include "os/net/flow_program.h"
#include "os/net/short_way.h"
#include "os/net/short_way_maps.h"

#include <string.h>

#define TICK_SHIFT 20 /* from nanoseconds */
enum {
	SECOND = 954,
	WAY_TICKS = SECOND / 10,
	TRANSIENT_TICKS = SECOND,
	SHARED_TICKS = 600 * SECOND,
	PATIENCE_TICKS = SECOND / 2, /* a server delays an acknowledgement by 0.2 s at most */
	GRACE_TICKS = 30,            /* far longer than a program runs */
	LINGER_TICKS = 10 * SECOND,
	/* As in conntrack. */
	OPENING_TICKS = 10 * SECOND,
	CLOSING_TICKS = 120 * SECOND,
	IDLE_TICKS = 5 * 24 * 3600 * SECOND,
};

#define CLAIMED    (-1)       /* in place of a slot's expiry */
#define GOLDEN     0x9e3779b1 /* Fibonacci hashing */
#define RST_WINDOW 0xffff

enum { SYN_SENT, ANSWERED, ESTABLISHED }; /* connection.state */
enum { FIN_SENT = 1, FIN_ACKED = 3 };     /* connection.closing */

enum { AT_SOURCE = AT_ADDRESSES, AT_DESTINATION = AT_SOURCE + 4, AT_SOURCE_MAC = ETH_ALEN };
enum { AT_SOURCE_PORT = AT_PORTS, AT_DESTINATION_PORT = AT_PORTS + 2 };

/* An ICMP error, and how much further on the packet is that it quotes. */
enum { AT_ICMP_TYPE = AT_PORTS, AT_ICMP_CHECKSUM = AT_PORTS + 2, QUOTED = 28 };
enum { UNREACHABLE = 3, TIME_EXCEEDED = 11 };

/* Where a frame names the two ends. */
struct ends {
	int client, client_port, server, server_port;
};
static const struct ends sent_by[] = {
	[CLIENT] = { AT_SOURCE, AT_SOURCE_PORT, AT_DESTINATION, AT_DESTINATION_PORT },
	[SERVER] = { AT_DESTINATION, AT_DESTINATION_PORT, AT_SOURCE, AT_SOURCE_PORT },
};
static const struct ends quoted = { QUOTED + AT_DESTINATION, QUOTED + AT_DESTINATION_PORT,
	                            QUOTED + AT_SOURCE, QUOTED + AT_SOURCE_PORT };

/* The stack, below the flow cache's part, and the registers. */
enum {
	EXPIRES = -136, /* of the slot, when it was found */
	RULE = EXPIRES - (int)sizeof(struct rule),
	WAY = RULE - (int)sizeof(struct way),
	WAY_KEY = WAY - (int)sizeof(struct way_key),
};
#define NOW  R8
#define SLOT R9

#define SIDE(type, which, member) \
	(AT(type, sides) + (which) * (int)sizeof(struct side) + AT(side, member))
#define CAME(member) (AT(pending, key.in) + AT(headers, member)) /* in PENDING */

enum {
	ORDINARY = SHORT_WAY_LABELS,
	FROM_CLIENT,
	FROM_SERVER,
	OPEN,
	FREE,
	CLASH,
	RELEASE,
	TO_SERVER,
	LASTING,
	LEARNED,
	STORE_WAY,
	OTHER,
	NEXT, /* the end of a few instructions, with no other label between */
	DONE, /* the end of one function */
};

/* --- small steps --- */

static void go_to(struct bpf_program *p, int label)
{
	bpf_jump(p, BPF_JA, R0, 0, label);
}

static void store(struct bpf_program *p, int size, enum bpf_reg base, int offset, int value)
{
	bpf_op(p, BPF_MOV, R0, value);
	bpf_store(p, size, base, offset, R0);
}

static void jump_if(struct bpf_program *p, int size, enum bpf_reg base, int offset, int test,
                    int value, int label)
{
	bpf_load(p, size, R0, base, offset);
	bpf_jump(p, test, R0, value, label);
}

static void jump_if_link(struct bpf_program *p, int test, int link, int label)
{
	jump_if(p, BPF_W, SKB, AT(__sk_buff, ifindex), test, link, label);
}

static void jump_if_flag(struct bpf_program *p, int flags, int label)
{
	jump_if(p, BPF_B, FRAME, AT_FLAGS, BPF_JSET, flags, label);
}

/* By the frame's source address. `test` is BPF_JEQ for inside, and BPF_JNE for outside. */
static void jump_if_from(struct bpf_program *p, int test, struct cidr net, int label)
{
	bpf_load(p, BPF_W, R0, FRAME, AT_SOURCE);
	bpf_op32(p, BPF_AND, R0, htonl((uint32_t)(UINT64_MAX << (32 - net.bits))));
	bpf_op32(p, BPF_MOV, R1, htonl(ip_v4(cidr_network(net).ip)));
	bpf_jump_reg(p, test, R0, R1, label);
}

/* These two keep R2 to R5. */
static void need_equal(struct bpf_program *p, int size, enum bpf_reg a, int a_offset,
                       enum bpf_reg b, int b_offset, int or_else)
{
	bpf_load(p, size, R0, a, a_offset);
	bpf_load(p, size, R1, b, b_offset);
	bpf_jump_reg(p, BPF_JNE, R0, R1, or_else);
}

static void need_mac(struct bpf_program *p, int in_frame, enum bpf_reg base, int offset,
                     int or_else)
{
	for (int i = 0; i < ETH_ALEN; i += 2)
		need_equal(p, BPF_H, FRAME, in_frame + i, base, offset + i, or_else);
}

static void load_number(struct bpf_program *p, enum bpf_reg to, int size, int offset)
{
	bpf_load(p, size, to, FRAME, offset);
	bpf_op32(p, BPF_END | BPF_TO_BE, to, size == BPF_W ? 32 : 16);
}

static void read_clock(struct bpf_program *p)
{
	bpf_call(p, BPF_FUNC_ktime_get_coarse_ns);
	bpf_op(p, BPF_RSH, R0, TICK_SHIFT);
	bpf_op_reg(p, BPF_MOV, NOW, R0);
}

static void store_time(struct bpf_program *p, enum bpf_reg base, int offset, int from_now)
{
	bpf_address(p, R0, NOW, from_now);
	bpf_store(p, BPF_DW, base, offset, R0);
}

static void need_open_for_client(struct bpf_program *p, const struct short_way_zone *z, int or_else)
{
	store_word(p, FP, RULE + AT(rule, zone), z->zone);
	store_word(p, FP, RULE + AT(rule, client), 0);
	map_call(p, BPF_FUNC_map_lookup_elem, z->maps->rules, FP, RULE);
	bpf_jump(p, BPF_JEQ, R0, 0, or_else);
	copy(p, BPF_W, FP, RULE + AT(rule, client), FRAME, AT_SOURCE);
	map_call(p, BPF_FUNC_map_lookup_elem, z->maps->rules, FP, RULE);
	bpf_jump(p, BPF_JNE, R0, 0, or_else);
}

/* The key of the way by this link, from this client to this server. */
static void make_way_key(struct bpf_program *p, const struct short_way_zone *z, struct ends at)
{
	store_word(p, FP, WAY_KEY + AT(way_key, zone), z->zone);
	copy(p, BPF_W, FP, WAY_KEY + AT(way_key, link), SKB, AT(__sk_buff, ifindex));
	copy(p, BPF_W, FP, WAY_KEY + AT(way_key, client), FRAME, at.client);
	copy(p, BPF_W, FP, WAY_KEY + AT(way_key, address), FRAME, at.server);
	store_word(p, FP, WAY_KEY + AT(way_key, port), 0);
	copy(p, BPF_H, FP, WAY_KEY + AT(way_key, port), FRAME, at.server_port);
}

static void find_way(struct bpf_program *p, const struct short_way_zone *z, enum bpf_reg to,
                     int or_else)
{
	map_call(p, BPF_FUNC_map_lookup_elem, z->maps->ways, FP, WAY_KEY);
	bpf_jump(p, BPF_JEQ, R0, 0, or_else);
	bpf_op_reg(p, BPF_MOV, to, R0);
}

/* --- slots --- */

static void find_slot(struct bpf_program *p, const struct short_way_zone *z, struct ends at)
{
	bpf_load(p, BPF_W, R0, FRAME, at.client);
	bpf_op32(p, BPF_XOR, R0, z->zone);
	bpf_op32(p, BPF_MUL, R0, GOLDEN);
	load_number(p, R1, BPF_H, at.client_port);
	bpf_op_reg(p, BPF_ADD, R0, R1);
	bpf_op32(p, BPF_MUL, R0, GOLDEN);
	bpf_op32(p, BPF_RSH, R0, 32 - SLOT_BITS);
	bpf_store(p, BPF_W, FP, INDEX, R0);
	map_call(p, BPF_FUNC_map_lookup_elem, z->maps->connections, FP, INDEX);
	bpf_jump(p, BPF_JEQ, R0, 0, PASS);
	bpf_op_reg(p, BPF_MOV, SLOT, R0);
	copy(p, BPF_DW, FP, EXPIRES, SLOT, AT(connection, expires));
}

/* Replaces the expiry by R1, unless another CPU has changed it since find_slot().
 *
 * A packet uses a slot only before its expiry, and a SYN takes it only GRACE_TICKS after, so the
 * two never meet. Who wants an expired slot, to take it or to revive it, must win here. */
static void claim(struct bpf_program *p, int or_else)
{
	bpf_load(p, BPF_DW, R0, FP, EXPIRES);
	bpf_atomic(p, BPF_CMPXCHG, SLOT, AT(connection, expires), R1);
	bpf_load(p, BPF_DW, R1, FP, EXPIRES);
	bpf_jump_reg(p, BPF_JNE, R0, R1, or_else);
}

static void need_client(struct bpf_program *p, const struct short_way_zone *z, struct ends at,
                        int or_else)
{
	need_equal(p, BPF_H, FRAME, at.client_port, SLOT, AT(connection, client_port), or_else);
	need_equal(p, BPF_W, FRAME, at.client, SLOT, AT(connection, client), or_else);
	bpf_load(p, BPF_W, R0, SLOT, AT(connection, zone));
	bpf_op32(p, BPF_MOV, R1, z->zone);
	bpf_jump_reg(p, BPF_JNE, R0, R1, or_else);
}

/* For a container's frames, this is the check of their sender. */
static void need_side(struct bpf_program *p, int from, struct ends at, int or_else)
{
	need_equal(p, BPF_W, SKB, AT(__sk_buff, ifindex), SLOT, SIDE(connection, from, link),
	           or_else);
	need_mac(p, AT_SOURCE_MAC, SLOT, SIDE(connection, from, macs), or_else);
	need_equal(p, BPF_W, FRAME, at.server, SLOT, SIDE(connection, from, address), or_else);
	need_equal(p, BPF_H, FRAME, at.server_port, SLOT, SIDE(connection, from, port), or_else);
}

/* An expired slot that nobody has taken still serves for a while, as for a repeated FIN. */
static void need_unexpired(struct bpf_program *p, int or_else)
{
	bpf_load(p, BPF_DW, R1, FP, EXPIRES);
	bpf_jump(p, BPF_JEQ, R1, CLAIMED, or_else);
	bpf_jump_reg(p, BPF_JGE, R1, NOW, NEXT);
	bpf_op(p, BPF_ADD, R1, LINGER_TICKS);
	bpf_jump_reg(p, BPF_JLT, R1, NOW, or_else);
	bpf_op_reg(p, BPF_MOV, R1, NOW);
	claim(p, or_else);
	bpf_label(p, NEXT);
}

static void need_within_limit(struct bpf_program *p, int generation)
{
	jump_if(p, BPF_DW, SLOT, AT(connection, limit), BPF_JEQ, 0, NEXT);
	bpf_jump_reg(p, BPF_JGT, NOW, R0, ORDINARY);
	read_generation(p, generation);
	need_equal(p, BPF_H, FP, GENERATION, SLOT, AT(connection, generation), ORDINARY);
	bpf_label(p, NEXT);
}

/* --- following a connection --- */

static void load_payload_bytes(struct bpf_program *p, enum bpf_reg to)
{
	load_number(p, to, BPF_H, AT_LENGTH);
	bpf_load(p, BPF_B, R0, FRAME, AT_DATA_OFFSET);
	bpf_op(p, BPF_RSH, R0, 4);
	bpf_op(p, BPF_MUL, R0, 4);
	bpf_op(p, BPF_ADD, R0, AT_PORTS - ETH_HLEN);
	bpf_op_reg(p, BPF_SUB, to, R0);
}

static void follow_fins(struct bpf_program *p, int from)
{
	const int closing = AT(connection, closing), fin_end = AT(connection, fin_end), to = !from;

	need_field(p, BPF_B, AT_FLAGS, FIN, FIN, NEXT);
	load_payload_bytes(p, R2);
	load_number(p, R1, BPF_W, AT_SEQUENCE);
	bpf_op_reg(p, BPF_ADD, R1, R2);
	bpf_op(p, BPF_ADD, R1, 1);
	bpf_store(p, BPF_W, SLOT, fin_end + 4 * from, R1);
	store(p, BPF_B, SLOT, closing + from, FIN_SENT);
	bpf_label(p, NEXT);

	jump_if(p, BPF_B, SLOT, closing + to, BPF_JNE, FIN_SENT, NEXT);
	load_number(p, R1, BPF_W, AT_ACKNOWLEDGED);
	bpf_load(p, BPF_W, R0, SLOT, fin_end + 4 * to);
	bpf_jump_reg(p, BPF_JNE, R0, R1, NEXT);
	store(p, BPF_B, SLOT, closing + to, FIN_ACKED);
	bpf_label(p, NEXT);
}

/* Leaves in R2 for how long the slot is needed after this packet. Anybody can send an RST in a
 * client's name, so it counts only near the sequence number that the server expects. */
static void choose_lifetime(struct bpf_program *p, int from)
{
	bpf_op(p, BPF_MOV, R2, 0);
	if (from == SERVER) {
		jump_if_flag(p, RST, DONE);
	} else {
		need_field(p, BPF_B, AT_FLAGS, RST, RST, NEXT);
		load_number(p, R1, BPF_W, AT_SEQUENCE);
		bpf_load(p, BPF_W, R0, SLOT, AT(connection, acknowledged));
		bpf_op_reg(p, BPF_SUB, R1, R0);
		bpf_op32(p, BPF_AND, R1, ~(uint32_t)RST_WINDOW);
		bpf_jump(p, BPF_JEQ, R1, 0, DONE);
		bpf_label(p, NEXT);
	}
	jump_if(p, BPF_H, SLOT, AT(connection, closing), BPF_JEQ, FIN_ACKED << 8 | FIN_ACKED, DONE);
	bpf_op(p, BPF_MOV, R2, CLOSING_TICKS);
	bpf_jump(p, BPF_JNE, R0, 0, DONE);
	bpf_op(p, BPF_MOV, R2, IDLE_TICKS);
	jump_if(p, BPF_B, SLOT, AT(connection, state), BPF_JEQ, ESTABLISHED, DONE);
	bpf_op(p, BPF_MOV, R2, OPENING_TICKS);
	bpf_label(p, DONE);
}

static void renew(struct bpf_program *p, int from)
{
	follow_fins(p, from);
	choose_lifetime(p, from);
	bpf_op_reg(p, BPF_ADD, R2, NOW);
	jump_if(p, BPF_DW, SLOT, AT(connection, limit), BPF_JEQ, 0, NEXT);
	bpf_jump_reg(p, BPF_JLE, R2, R0, NEXT);
	bpf_op_reg(p, BPF_MOV, R2, R0);
	bpf_label(p, NEXT);
	bpf_store(p, BPF_DW, SLOT, AT(connection, expires), R2);
}

/* --- sending --- */

/* Writes a member of the slot into the frame, and leaves in R1 what that adds to a checksum. */
static void replace(struct bpf_program *p, int size, int in_frame, int in_slot)
{
	bpf_load(p, size, R1, FRAME, in_frame);
	bpf_op32(p, BPF_XOR, R1, size == BPF_W ? UINT32_MAX : UINT16_MAX);
	copy(p, size, FRAME, in_frame, SLOT, in_slot);
	bpf_op_reg(p, BPF_ADD, R1, R0);
}

static void rewrite_ip(struct bpf_program *p, int to)
{
	copy_words(p, 2 * ETH_ALEN, FRAME, AT_MACS, SLOT, SIDE(connection, to, macs));
	replace(p, BPF_W, sent_by[!to].server, SIDE(connection, to, address));
	jump_if(p, BPF_B, SLOT, SIDE(connection, to, routed), BPF_JEQ, 0, NEXT);
	bpf_load(p, BPF_B, R0, FRAME, AT_TTL);
	bpf_op(p, BPF_SUB, R0, 1);
	bpf_store(p, BPF_B, FRAME, AT_TTL, R0);
	bpf_op(p, BPF_ADD, R1, htons((uint16_t)~0x0100));
	bpf_label(p, NEXT);
	add_to_checksum(p, AT_IP_CHECKSUM);
}

/* Only the kernel knows whether this checksum is offloaded. */
static void fix_tcp_checksum(struct bpf_program *p, int size, int old, int new, int flags)
{
	bpf_load(p, size, R3, SLOT, old);
	bpf_load(p, size, R4, SLOT, new);
	bpf_jump_reg(p, BPF_JEQ, R3, R4, NEXT);
	bpf_op_reg(p, BPF_MOV, R1, SKB);
	bpf_op(p, BPF_MOV, R2, AT_TCP_CHECKSUM);
	bpf_op(p, BPF_MOV, R5, flags | (size == BPF_W ? 4 : 2));
	bpf_call(p, BPF_FUNC_l4_csum_replace);
	bpf_jump(p, BPF_JNE, R0, 0, DROP);
	bpf_label(p, NEXT);
}

static void send_to(struct bpf_program *p, int to)
{
	jump_if(p, BPF_B, SLOT, SIDE(connection, to, direct), BPF_JEQ, 0, NEXT);
	redirect(p, BPF_FUNC_redirect_peer, SLOT, SIDE(connection, to, link));
	bpf_label(p, NEXT);
	redirect(p, BPF_FUNC_redirect, SLOT, SIDE(connection, to, link));
}

static void rewrite_and_send(struct bpf_program *p, int to)
{
	rewrite_ip(p, to);
	copy(p, BPF_H, FRAME, sent_by[!to].server_port, SLOT, SIDE(connection, to, port));
	fix_tcp_checksum(p, BPF_W, SIDE(connection, !to, address), SIDE(connection, to, address),
	                 BPF_F_PSEUDO_HDR);
	fix_tcp_checksum(p, BPF_H, SIDE(connection, !to, port), SIDE(connection, to, port), 0);
	send_to(p, to);
}

/* --- a client's SYN --- */

/* A SYN never uses a slot that it has not taken, so that the rules judge every new connection. If
 * it has the old one's addresses and ports, the slot waits for its server to speak. */
static void meet_taken_slot(struct bpf_program *p, const struct short_way_zone *z)
{
	need_client(p, z, sent_by[CLIENT], ORDINARY);
	need_side(p, CLIENT, sent_by[CLIENT], CLASH);
	store_time(p, SLOT, AT(connection, asked), -PATIENCE_TICKS - 1);
	go_to(p, ORDINARY);
	bpf_label(p, CLASH);
	jump_if(p, BPF_DW, SLOT, AT(connection, limit), BPF_JNE, 0, ORDINARY);
	store_word(p, SKB, AT(__sk_buff, priority), SHORT_WAY_CLASH);
	go_to(p, ORDINARY);
}

static void fill_from_way(struct bpf_program *p, const struct short_way_zone *z)
{
	make_way_key(p, z, sent_by[CLIENT]);
	store_time(p, SLOT, AT(connection, limit), TRANSIENT_TICKS);
	if (z->uplink) {
		jump_if_link(p, BPF_JNE, z->uplink, NEXT);
		jump_if_from(p, BPF_JEQ, z->subnet, RELEASE); /* as the reverse path filter would */
		store_word(p, FP, WAY_KEY + AT(way_key, client), 0);
		store(p, BPF_DW, SLOT, AT(connection, limit), 0);
		bpf_label(p, NEXT);
	}
	find_way(p, z, R2, RELEASE);
	bpf_load(p, BPF_DW, R0, R2, AT(way, expires));
	bpf_jump_reg(p, BPF_JGT, NOW, R0, RELEASE);
	jump_if(p, BPF_H, R2, AT(way, confirmed), BPF_JEQ, 0, RELEASE);
	need_equal(p, BPF_H, FP, GENERATION, R2, AT(way, generation), RELEASE);
	copy_words(p, 2 * sizeof(struct side), SLOT, AT(connection, sides), R2, AT(way, sides));

	/* If another CPU has reused the way's memory meanwhile, its key has changed. */
	find_way(p, z, R3, RELEASE);
	for (int i = 0; i < 2 * (int)sizeof(struct side); i += 8)
		need_equal(p, BPF_DW, SLOT, AT(connection, sides) + i, R3, AT(way, sides) + i,
		           RELEASE);
}

/* Falls through with a new connection in SLOT. */
static void open_connection(struct bpf_program *p, const struct short_way_zone *z, int generation)
{
	read_generation(p, generation);
	read_clock(p);
	bpf_address(p, R0, NOW, -GRACE_TICKS);
	bpf_load(p, BPF_DW, R1, FP, EXPIRES);
	bpf_jump_reg(p, BPF_JGT, R0, R1, FREE);
	meet_taken_slot(p, z);

	bpf_label(p, FREE); /* even if there is no way: the slot's past must not match this SYN's
	                       future */
	bpf_op(p, BPF_MOV, R1, CLAIMED);
	claim(p, ORDINARY);
	fill_from_way(p, z);
	need_open_for_client(p, z, RELEASE);
	need_side(p, CLIENT, sent_by[CLIENT], RELEASE);
	need_mac(p, AT_MACS, SLOT, SIDE(connection, CLIENT, macs) + ETH_ALEN, RELEASE);
	store_word(p, SLOT, AT(connection, zone), z->zone);
	copy(p, BPF_W, SLOT, AT(connection, client), FRAME, AT_SOURCE);
	copy(p, BPF_H, SLOT, AT(connection, client_port), FRAME, AT_SOURCE_PORT);
	copy(p, BPF_H, SLOT, AT(connection, generation), FP, GENERATION);
	store(p, BPF_B, SLOT, AT(connection, state), SYN_SENT);
	bpf_address(p, R1, NOW, OPENING_TICKS);
	bpf_atomic(p, BPF_XCHG, SLOT, AT(connection, expires), R1);
	go_to(p, TO_SERVER);

	bpf_label(p, RELEASE);
	bpf_op(p, BPF_MOV, R1, 0);
	bpf_atomic(p, BPF_XCHG, SLOT, AT(connection, expires), R1);
	go_to(p, ORDINARY);
}

/* --- all other packets --- */

/* The server's link may be gone. Then the ordinary way knows who has its address now. */
static void need_responsive_server(struct bpf_program *p)
{
	jump_if(p, BPF_DW, SLOT, AT(connection, asked), BPF_JEQ, 0, NEXT);
	bpf_op(p, BPF_ADD, R0, PATIENCE_TICKS);
	bpf_jump_reg(p, BPF_JGT, NOW, R0, ORDINARY);
	bpf_label(p, NEXT);
}

static void note_question(struct bpf_program *p)
{
	jump_if(p, BPF_DW, SLOT, AT(connection, asked), BPF_JNE, 0, DONE);
	jump_if_flag(p, FIN, NEXT);
	load_payload_bytes(p, R1);
	bpf_jump(p, BPF_JEQ, R1, 0, DONE);
	bpf_label(p, NEXT);
	store_time(p, SLOT, AT(connection, asked), 0);
	bpf_label(p, DONE);
}

static void from_client(struct bpf_program *p, const struct short_way_zone *z, int generation)
{
	jump_if(p, BPF_B, FRAME, AT_TTL, BPF_JLE, 1, ORDINARY);
	find_slot(p, z, sent_by[CLIENT]);
	jump_if_flag(p, SYN, OPEN);
	need_client(p, z, sent_by[CLIENT], ORDINARY);
	need_side(p, CLIENT, sent_by[CLIENT], ORDINARY);
	jump_if(p, BPF_B, SLOT, AT(connection, state), BPF_JEQ, SYN_SENT, ORDINARY);
	read_clock(p);
	need_within_limit(p, generation);
	need_responsive_server(p);
	need_unexpired(p, ORDINARY);
	store(p, BPF_B, SLOT, AT(connection, state), ESTABLISHED);
	note_question(p);
	renew(p, CLIENT);
	go_to(p, TO_SERVER);

	bpf_label(p, OPEN);
	need_flags(p, SYN, ORDINARY);
	open_connection(p, z, generation);
	bpf_label(p, TO_SERVER);
	rewrite_and_send(p, SERVER);
}

/* A server cannot open a connection here. Until it has accepted or refused the SYN, its other
 * packets belong to an older connection with these ports, which conntrack knows. */
static void need_answer(struct bpf_program *p)
{
	need_field(p, BPF_B, AT_FLAGS, SYN, SYN, NEXT);
	need_flags(p, SYN | ACK, ORDINARY);
	go_to(p, DONE);
	bpf_label(p, NEXT);
	jump_if_flag(p, RST, DONE);
	jump_if(p, BPF_B, SLOT, AT(connection, state), BPF_JEQ, SYN_SENT, ORDINARY);
	bpf_label(p, DONE);
}

static void from_server(struct bpf_program *p, const struct short_way_zone *z, int generation)
{
	find_slot(p, z, sent_by[SERVER]);
	need_client(p, z, sent_by[SERVER], ORDINARY);
	need_side(p, SERVER, sent_by[SERVER], ORDINARY);
	jump_if(p, BPF_B, FRAME, AT_TTL, BPF_JLE, 1, ORDINARY);
	need_answer(p);
	read_clock(p);
	need_within_limit(p, generation);
	need_unexpired(p, ORDINARY);
	need_field(p, BPF_B, AT_FLAGS, SYN, SYN, NEXT);
	store(p, BPF_B, SLOT, AT(connection, state), ANSWERED);
	store(p, BPF_H, SLOT, AT(connection, closing), 0);
	bpf_label(p, NEXT);
	store(p, BPF_DW, SLOT, AT(connection, asked), 0);
	load_number(p, R0, BPF_W, AT_ACKNOWLEDGED);
	bpf_store(p, BPF_W, SLOT, AT(connection, acknowledged), R0);
	renew(p, SERVER);
	rewrite_and_send(p, CLIENT);
}

void short_way_forward(struct bpf_program *p, const struct short_way_zone *z, int generation)
{
	if (z->links == SHORT_WAY_BOTH) {
		jump_if_link(p, BPF_JEQ, z->uplink, FROM_CLIENT);
		jump_if_link(p, BPF_JEQ, z->tunnel, FROM_CLIENT);
	}
	if (z->links != SHORT_WAY_CLIENTS)
		from_server(p, z, generation);
	bpf_label(p, FROM_CLIENT);
	if (z->links != SHORT_WAY_SERVERS)
		from_client(p, z, generation);
	bpf_label(p, ORDINARY);
}

/* An error about a server's packet, such as one that reports the path's MTU. The quoted IP header
 * keeps its sum, so only the port changes the checksum of ICMP. */
void short_way_errors(struct bpf_program *p, const struct short_way_zone *z)
{
	if (z->links != SHORT_WAY_BOTH)
		return;
	jump_if_link(p, BPF_JNE, z->uplink, OTHER);
	need_bytes(p, AT_END);
	need_field(p, BPF_B, AT_PROTOCOL, 0xff, IPPROTO_ICMP, OTHER);
	bpf_op_reg(p, BPF_MOV, R1, SKB);
	bpf_op(p, BPF_MOV, R2, QUOTED + AT_SEQUENCE);
	bpf_call(p, BPF_FUNC_skb_pull_data);
	need_bytes(p, QUOTED + AT_SEQUENCE);
	need_plain(p, IPPROTO_ICMP);
	jump_if(p, BPF_B, FRAME, AT_ICMP_TYPE, BPF_JEQ, TIME_EXCEEDED, NEXT);
	bpf_jump(p, BPF_JNE, R0, UNREACHABLE, PASS);
	bpf_label(p, NEXT);
	need_field(p, BPF_B, QUOTED + AT_VERSION, 0xff, IPV4_NO_OPTIONS, PASS);
	need_field(p, BPF_B, QUOTED + AT_PROTOCOL, 0xff, IPPROTO_TCP, PASS);
	need_equal(p, BPF_W, FRAME, AT_DESTINATION, FRAME, quoted.server, PASS);
	jump_if(p, BPF_B, FRAME, AT_TTL, BPF_JLE, 1, PASS);
	jump_if_from(p, BPF_JEQ, z->subnet, PASS);
	find_slot(p, z, quoted);
	need_client(p, z, quoted, PASS);
	need_side(p, CLIENT, quoted, PASS);
	jump_if(p, BPF_B, SLOT, AT(connection, state), BPF_JEQ, SYN_SENT, PASS);
	read_clock(p);
	need_unexpired(p, PASS);
	replace(p, BPF_W, quoted.server, SIDE(connection, SERVER, address));
	add_to_checksum(p, QUOTED + AT_IP_CHECKSUM);
	replace(p, BPF_H, quoted.server_port, SIDE(connection, SERVER, port));
	add_to_checksum(p, AT_ICMP_CHECKSUM);
	rewrite_ip(p, SERVER);
	send_to(p, SERVER);
	bpf_label(p, OTHER);
}

/* --- learning --- */

static void describe_way(struct bpf_program *p, const struct short_way_zone *z)
{
	const int client = WAY + SIDE(way, CLIENT, link), server = WAY + SIDE(way, SERVER, link);

	for (int i = 0; i < (int)sizeof(struct way); i += 8)
		store(p, BPF_DW, FP, WAY + i, 0);
	copy(p, BPF_H, FP, WAY + AT(way, generation), PENDING, AT(pending, generation));

	copy(p, BPF_W, FP, client + AT(side, link), PENDING, AT(pending, key.link));
	for (int i = 0; i < 2 * ETH_ALEN; i += 2)
		copy(p, BPF_H, FP, client + AT(side, macs) + i, PENDING,
		     CAME(macs) + (i + ETH_ALEN) % (2 * ETH_ALEN));
	copy(p, BPF_W, FP, client + AT(side, address), PENDING, CAME(addresses[1]));
	copy(p, BPF_H, FP, client + AT(side, port), PENDING, CAME(ports) + 2);

	copy(p, BPF_W, FP, server + AT(side, link), SKB, AT(__sk_buff, ifindex));
	copy_words(p, 2 * ETH_ALEN, FP, server + AT(side, macs), FRAME, AT_MACS);
	copy(p, BPF_W, FP, server + AT(side, address), FRAME, AT_DESTINATION);
	copy(p, BPF_H, FP, server + AT(side, port), FRAME, AT_DESTINATION_PORT);
	store(p, BPF_B, FP, server + AT(side, direct), z->direct);

	bpf_load(p, BPF_B, R1, PENDING, CAME(ttl_and_protocol));
	bpf_load(p, BPF_B, R0, FRAME, AT_TTL);
	bpf_op_reg(p, BPF_SUB, R1, R0);
	bpf_store(p, BPF_B, FP, client + AT(side, routed), R1);
	bpf_store(p, BPF_B, FP, server + AT(side, routed), R1);
}

static void store_way(struct bpf_program *p, const struct short_way_zone *z)
{
	bpf_address(p, R3, FP, WAY);
	bpf_op(p, BPF_MOV, R4, BPF_ANY);
	map_call(p, BPF_FUNC_map_update_elem, z->maps->ways, FP, WAY_KEY);
}

/* A client that reaches one server by two entrances, such as two nodes, may use one port for both.
 * Conntrack resolves that if it knows both connections, so such a server gets no lasting way. Under
 * link 0, the map of ways has each server's last entrance, and until when it counts as shared. */
static void need_one_entrance(struct bpf_program *p, const struct short_way_zone *z)
{
	const int link = SIDE(way, CLIENT, link), address = SIDE(way, CLIENT, address);
	const int port = SIDE(way, CLIENT, port);

	make_way_key(p, z, sent_by[CLIENT]);
	store_word(p, FP, WAY_KEY + AT(way_key, link), 0);
	store_word(p, FP, WAY_KEY + AT(way_key, client), 0);
	find_way(p, z, R2, NEXT);
	need_equal(p, BPF_W, R2, link, FP, WAY + link, OTHER);
	need_equal(p, BPF_W, R2, address, FP, WAY + address, OTHER);
	need_equal(p, BPF_H, R2, port, FP, WAY + port, OTHER);
	bpf_load(p, BPF_DW, R0, R2, AT(way, expires));
	bpf_jump_reg(p, BPF_JGT, R0, NOW, LEARNED);
	go_to(p, DONE);

	bpf_label(p, OTHER);
	store_time(p, FP, WAY + AT(way, expires), SHARED_TICKS);
	store_way(p, z);
	go_to(p, LEARNED);

	bpf_label(p, NEXT);
	store_way(p, z);
	bpf_label(p, DONE);
}

static void need_untranslated(struct bpf_program *p)
{
	for (int i = 0; i < AT_SEQUENCE - AT_ADDRESSES; i += 4)
		need_equal(p, BPF_W, FRAME, AT_ADDRESSES + i, PENDING, CAME(addresses) + i,
		           LEARNED);
}

static void learn_in_network(struct bpf_program *p, const struct short_way_zone *z)
{
	const int came_by = AT(pending, key.link);

	jump_if_from(p, BPF_JNE, z->subnet, LASTING);
	jump_if(p, BPF_W, PENDING, came_by, BPF_JNE, z->tunnel, LEARNED);
	need_untranslated(p);
	make_way_key(p, z, sent_by[CLIENT]);
	go_to(p, STORE_WAY);

	bpf_label(p, LASTING);
	need_one_entrance(p, z);
	jump_if(p, BPF_W, PENDING, came_by, BPF_JNE, z->uplink, LEARNED);
	jump_if(p, BPF_W, SKB, AT(__sk_buff, priority), BPF_JNE, SHORT_WAY_FIXED, LEARNED);
	need_equal(p, BPF_W, FRAME, AT_SOURCE, PENDING, CAME(addresses), LEARNED);
	store(p, BPF_H, FP, WAY + AT(way, confirmed), true);
	store(p, BPF_B, FP, WAY + SIDE(way, CLIENT, direct), true);
	copy(p, BPF_W, FP, WAY_KEY + AT(way_key, address), PENDING, CAME(addresses[1]));
	copy(p, BPF_H, FP, WAY_KEY + AT(way_key, port), PENDING, CAME(ports) + 2);
}

static void learn_in_node(struct bpf_program *p, const struct short_way_zone *z)
{
	for (const struct cidr *net = z->barred; net < z->barred + z->nbarred; net++)
		if (net->ip.family == 4)
			jump_if_from(p, BPF_JEQ, *net, LEARNED);
	need_untranslated(p);
	make_way_key(p, z, sent_by[CLIENT]);
}

void short_way_learn(struct bpf_program *p, const struct short_way_zone *z)
{
	if (z->links == SHORT_WAY_CLIENTS)
		return;
	if (z->uplink) {
		jump_if_link(p, BPF_JEQ, z->uplink, LEARNED);
	} else {
		jump_if(p, BPF_W, PENDING, AT(pending, key.zone), BPF_JNE, (int)z->zone, LEARNED);
	}
	read_clock(p);
	describe_way(p, z);
	(z->uplink ? learn_in_network : learn_in_node)(p, z);

	bpf_label(p,
	          STORE_WAY); /* only the kernel sets this index, so no container can pose as it */
	need_equal(p, BPF_W, SKB, AT(__sk_buff, ingress_ifindex), PENDING, AT(pending, key.link),
	           LEARNED);
	need_open_for_client(p, z, LEARNED);
	copy(p, BPF_W, FP, WAY_KEY + AT(way_key, link), PENDING, AT(pending, key.link));
	store_time(p, FP, WAY + AT(way, expires), WAY_TICKS);
	store_way(p, z);
	bpf_label(p, LEARNED);
}

/* An answer that has taken the ordinary way to this link, with these MACs, has passed the filters,
 * the check of its sender and routing. */
void short_way_confirm(struct bpf_program *p, const struct short_way_zone *z)
{
	if (z->links != SHORT_WAY_CLIENTS)
		return;
	need_flags(p, SYN | ACK, DONE);
	need_plain(p, IPPROTO_TCP);
	make_way_key(p, z, sent_by[SERVER]);
	find_way(p, z, R2, PASS);
	need_mac(p, AT_MACS, R2, SIDE(way, CLIENT, macs), PASS);
	need_mac(p, AT_SOURCE_MAC, R2, SIDE(way, CLIENT, macs) + ETH_ALEN, PASS);
	store(p, BPF_H, R2, AT(way, confirmed), true);
	bpf_label(p, DONE);
}
