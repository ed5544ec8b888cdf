#include "os/net/too_big.h"

#include "base/fd.h"
#include "os/net/tc.h"
#include "os/net/tc_frame.h"

#include <arpa/inet.h>
#include <linux/icmp.h>
#include <linux/icmpv6.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>

#define CLEARED 1 /* a tc_index that is no sender's (os/net/flow_cache.h) */

enum { AT_ICMP = AT_PORTS, AT_NEXT_HEADER = ETH_HLEN + 6, AT_ICMP6 = ETH_HLEN + 40 };
enum { NOT_IPV4 = FIRST_LABEL, TOO_BIG, AGAIN };

/* The kernel builds these errors without IP options or extension headers. */
static void need_too_big(struct bpf_program *p)
{
	frame_need_bytes(p, AT_ICMP6 + 1, PASS);
	frame_need_field(p, BPF_H, AT_TYPE, 0xffff, htons(ETH_P_IP), NOT_IPV4);
	frame_need_field(p, BPF_B, AT_PROTOCOL, 0xff, IPPROTO_ICMP, PASS);
	frame_need_field(p, BPF_H, AT_ICMP, 0xffff,
	                 htons(ICMP_DEST_UNREACH << 8 | ICMP_FRAG_NEEDED), PASS);
	bpf_jump(p, BPF_JA, R0, 0, TOO_BIG);
	bpf_label(p, NOT_IPV4);
	frame_need_field(p, BPF_H, AT_TYPE, 0xffff, htons(ETH_P_IPV6), PASS);
	frame_need_field(p, BPF_B, AT_NEXT_HEADER, 0xff, IPPROTO_ICMPV6, PASS);
	frame_need_field(p, BPF_B, AT_ICMP6, 0xff, ICMPV6_PKT_TOOBIG, PASS);
	bpf_label(p, TOO_BIG);
}

static int load(struct err *e)
{
	struct bpf_program program = { 0 }, *p = &program;

	bpf_op_reg(p, BPF_MOV, SKB, R1);
	need_too_big(p);
	bpf_load(p, BPF_W, R0, SKB, AT(__sk_buff, tc_index));
	bpf_jump(p, BPF_JEQ, R0, CLEARED, AGAIN);
	frame_store_word(p, SKB, AT(__sk_buff, tc_index), CLEARED);
	bpf_load(p, BPF_W, R1, SKB, AT(__sk_buff, ifindex));
	bpf_op(p, BPF_MOV, R2, BPF_F_INGRESS);
	bpf_call(p, BPF_FUNC_redirect);
	bpf_exit(p);

	bpf_label(p, AGAIN);
	frame_store_word(p, SKB, AT(__sk_buff, tc_index), 0);
	bpf_label(p, PASS);
	bpf_op(p, BPF_MOV, R0, TC_ACT_UNSPEC);
	bpf_exit(p);
	return bpf_classifier_load(p, "triton_too_big", e);
}

int too_big_attach(struct netlink *nl, int index, struct err *e)
{
	auto_fd program = load(e);

	return program < 0 ? -1 : tc_first_ingress_set(nl, index, program, e);
}
