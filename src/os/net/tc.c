#include "os/net/tc.h"

#include "base/fd.h"
#include "os/bpf.h"
#include "os/net/nlmsg.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/if_ether.h>
#include <linux/pkt_cls.h>
#include <linux/pkt_sched.h>
#include <linux/rtnetlink.h>

#define SHARES     0x74720000u /* the handle of our root qdisc */
#define LINK_CLASS 1           /* the parent of all others */
#define LATE       65396       /* a priority after those that tc(8) chooses */
#define BURST      15625       /* 1 ms, in the scheduler's ticks of 64 ns */

static struct nl_msg *request(struct netlink *nl, int type, int flags, struct tcmsg h,
                              const char *kind)
{
	struct nl_msg *m =
		netlink_request(nl, type, flags, &h, sizeof h, "traffic control %s", kind);

	nla_put_string(m, TCA_KIND, kind);
	return m;
}

static struct tcmsg filter(int index, uint32_t parent, uint32_t priority)
{
	return (struct tcmsg){ .tcm_ifindex = index,
		               .tcm_parent = parent,
		               .tcm_handle = 1,
		               .tcm_info = TC_H_MAKE(priority << 16, htons(ETH_P_ALL)) };
}

static void set_classifier(struct netlink *nl, struct tcmsg h, int program, uint32_t flags)
{
	struct nl_msg *m = request(nl, RTM_NEWTFILTER, NLM_F_CREATE | NLM_F_REPLACE, h, "bpf");
	struct nlattr *options = nla_nest_start(m, TCA_OPTIONS);

	nla_put_u32(m, TCA_BPF_FD, (uint32_t)program);
	nla_put_u32(m, TCA_BPF_FLAGS, flags);
	nla_nest_end(m, options);
}

static struct nl_msg *add_clsact(struct netlink *nl, int index, int flags)
{
	struct tcmsg h = { .tcm_ifindex = index,
		           .tcm_parent = TC_H_CLSACT,
		           .tcm_handle = TC_H_MAJ(TC_H_CLSACT) };

	return request(nl, RTM_NEWQDISC, NLM_F_CREATE | flags, h, "clsact");
}

void tc_hooks_add(struct netlink *nl, int index)
{
	struct nl_msg *m = add_clsact(nl, index, NLM_F_EXCL);

	nla_put_u32(m, TCA_INGRESS_BLOCK, TC_INGRESS);
	nla_put_u32(m, TCA_EGRESS_BLOCK, TC_EGRESS);
	netlink_tolerate(nl, EEXIST);
}

void tc_hook_set(struct netlink *nl, enum tc_hook h, int program)
{
	set_classifier(nl, filter((int)TCM_IFINDEX_MAGIC_BLOCK, h, 1), program,
	               TCA_BPF_FLAG_ACT_DIRECT);
}

static struct tcmsg last_filter(int index, uint32_t direction)
{
	return filter(index, TC_H_MAKE(TC_H_CLSACT, direction), LATE);
}

int tc_programs_set(struct netlink *nl, int index, struct tc_programs p, struct err *e)
{
	add_clsact(nl, index, 0); /* fails on an ingress qdisc, which would take both filters */
	if (netlink_commit(nl, e))
		return -1;
	set_classifier(nl, last_filter(index, TC_H_MIN_INGRESS), p.ingress,
	               TCA_BPF_FLAG_ACT_DIRECT);
	set_classifier(nl, last_filter(index, TC_H_MIN_EGRESS), p.egress, TCA_BPF_FLAG_ACT_DIRECT);
	return netlink_commit(nl, e);
}

int tc_first_ingress_set(struct netlink *nl, int index, int program, struct err *e)
{
	add_clsact(nl, index, 0);
	set_classifier(nl, filter(index, TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_INGRESS), 1), program,
	               TCA_BPF_FLAG_ACT_DIRECT);
	return netlink_commit(nl, e);
}

void tc_programs_delete(struct netlink *nl, int index)
{
	request(nl, RTM_DELTFILTER, 0, last_filter(index, TC_H_MIN_INGRESS), "bpf");
	request(nl, RTM_DELTFILTER, 0, last_filter(index, TC_H_MIN_EGRESS), "bpf");
	netlink_commit(nl, NULL);
}

static struct tc_ratespec rate_of(uint64_t rate)
{
	return (struct tc_ratespec){ .linklayer = TC_LINKLAYER_ETHERNET,
		                     .rate = rate > UINT32_MAX ? UINT32_MAX : (uint32_t)rate };
}

static void set_class(struct netlink *nl, int index, uint32_t parent, const struct tc_class *c)
{
	struct tcmsg h = { .tcm_ifindex = index,
		           .tcm_parent = parent,
		           .tcm_handle = SHARES | c->id };
	struct nl_msg *m = request(nl, RTM_NEWTCLASS, NLM_F_CREATE, h, "htb");
	struct nlattr *options = nla_nest_start(m, TCA_OPTIONS);
	struct tc_htb_opt htb = { .rate = rate_of(c->rate),
		                  .ceil = rate_of(c->ceil),
		                  .buffer = BURST,
		                  .cbuffer = BURST,
		                  .quantum = c->quantum };

	nla_put(m, TCA_HTB_PARMS, sizeof htb, &htb);
	nla_put_u64(m, TCA_HTB_RATE64, c->rate);
	nla_put_u64(m, TCA_HTB_CEIL64, c->ceil);
	nla_nest_end(m, options);
}

/* Within a class, flows take turns where the kernel has fq_codel. */
void tc_class_set(struct netlink *nl, int index, const struct tc_class *c)
{
	struct tcmsg leaf = { .tcm_ifindex = index, .tcm_parent = SHARES | c->id };

	set_class(nl, index, SHARES | LINK_CLASS, c);
	request(nl, RTM_NEWQDISC, NLM_F_CREATE | NLM_F_REPLACE, leaf, "fq_codel");
	netlink_tolerate(nl, ENOENT);
}

void tc_class_delete(struct netlink *nl, int index, uint16_t id)
{
	struct tcmsg h = { .tcm_ifindex = index, .tcm_handle = SHARES | id };

	request(nl, RTM_DELTCLASS, 0, h, "htb");
	netlink_tolerate(nl, ENOENT);
}

/* WireGuard clears all that it knows of a packet but its flow hash. So the class travels in the
 * upper half of that, and the lower half says so. */
#define CARRIES_CLASS 0x7472

int tc_classes_keep(struct netlink *nl, int tunnel, struct err *e)
{
	enum { DONE = 1 };
	struct bpf_program p = { 0 };
	auto_fd program = -1;

	bpf_load(&p, BPF_W, R2, R1, offsetof(struct __sk_buff, tc_index));
	bpf_jump(&p, BPF_JEQ, R2, 0, DONE);
	bpf_op32(&p, BPF_LSH, R2, 16);
	bpf_op32(&p, BPF_OR, R2, CARRIES_CLASS);
	bpf_call(&p, BPF_FUNC_set_hash);
	bpf_label(&p, DONE);
	bpf_op(&p, BPF_MOV, R0, TC_ACT_UNSPEC);
	bpf_exit(&p);
	program = bpf_classifier_load(&p, "triton_tunnel", e);
	if (program < 0)
		return -1;
	add_clsact(nl, tunnel, 0);
	set_classifier(nl, filter(tunnel, TC_H_MAKE(TC_H_CLSACT, TC_H_MIN_EGRESS), 1), program,
	               TCA_BPF_FLAG_ACT_DIRECT);
	return netlink_commit(nl, e);
}

static int load_classifier(struct err *e)
{
	enum { LABELLED = 1 };
	struct bpf_program p = { 0 };

	bpf_load(&p, BPF_W, R0, R1, offsetof(struct __sk_buff, tc_index));
	bpf_jump(&p, BPF_JNE, R0, 0, LABELLED);
	bpf_load(&p, BPF_W, R2, R1, offsetof(struct __sk_buff, hash));
	bpf_op_reg(&p, BPF_MOV, R0, R2);
	bpf_op32(&p, BPF_RSH, R0, 16);
	bpf_op32(&p, BPF_AND, R2, UINT16_MAX);
	bpf_jump(&p, BPF_JEQ, R2, CARRIES_CLASS, LABELLED);
	bpf_op(&p, BPF_MOV, R0, TC_CLASS_UNLABELLED);
	bpf_label(&p, LABELLED);
	bpf_op32(&p, BPF_OR, R0, SHARES);
	bpf_exit(&p);
	return bpf_classifier_load(&p, "triton_class", e);
}

int tc_shares_add(struct netlink *nl, int index, uint64_t rate, struct err *e)
{
	struct tcmsg h = { .tcm_ifindex = index, .tcm_parent = TC_H_ROOT, .tcm_handle = SHARES };
	struct tc_htb_glob htb = { .version = TC_HTB_PROTOVER,
		                   .rate2quantum = 10,
		                   .defcls = TC_CLASS_UNKNOWN };
	auto_fd program = load_classifier(e);
	struct nlattr *options;
	struct nl_msg *m;

	if (program < 0)
		return -1;
	m = request(nl, RTM_NEWQDISC, NLM_F_CREATE | NLM_F_EXCL, h, "htb");
	options = nla_nest_start(m, TCA_OPTIONS);
	nla_put(m, TCA_HTB_INIT, sizeof htb, &htb);
	nla_nest_end(m, options);
	if (netlink_commit(nl, e))
		return -1;
	set_class(nl, index, TC_H_ROOT,
	          &(struct tc_class){ LINK_CLASS, ETH_FRAME_LEN, rate, rate });
	set_classifier(nl, filter(index, SHARES, 1), program, 0);
	return netlink_commit(nl, e);
}

void tc_shares_delete(struct netlink *nl, int index)
{
	struct tcmsg h = { .tcm_ifindex = index, .tcm_parent = TC_H_ROOT, .tcm_handle = SHARES };

	request(nl, RTM_DELQDISC, 0, h, "htb");
	netlink_commit(nl, NULL);
}
