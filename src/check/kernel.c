/* What a container's start needs of the kernel. */
#include "check/check.h"

#include "model/network/encryption.h"
#include "os/cgroup/cgroup.h"
#include "os/fd.h"
#include "os/seccomp_notify.h"
#include "overlay/rules.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <sys/timex.h>
#include <sys/utsname.h>

#define NEWER_KERNEL \
	"install Linux 6.1 or newer; on Ubuntu 22.04: apt-get install linux-generic-hwe-22.04"

static int try_namespaces(int unused, struct err *e)
{
	(void)unused;
	if (unshare(CLONE_NEWUSER))
		return err_sys(e, "make a user namespace");
	if (unshare(CLONE_NEWPID | CLONE_NEWUTS | CLONE_NEWCGROUP))
		return err_sys(e, "make PID, UTS and cgroup namespaces");
	return 0;
}

/* EBUSY: an outer runtime has the one listener that a task can have, and containers do without. */
static int try_seccomp(int unused, struct err *e)
{
	(void)unused;
	return seccomp_listen(NULL, e) < 0 && e->code != EBUSY ? -1 : 0;
}

void check_kernel(struct checker *c)
{
	struct utsname u;
	struct err e;

	uname(&u);
	if (check_in_child(try_seccomp, 0, &e))
		check_add(c, "kernel", CHECK_FAILURE, NEWER_KERNEL,
		          "Linux %s rejects the seccomp listener of containers (%s)", u.release,
		          e.msg);
	else if (check_in_child(try_namespaces, 0, &e))
		check_add(c, "kernel", CHECK_FAILURE,
		          e.code == ENOSPC ? "sysctl -w user.max_user_namespaces=65536"
		                           : "run triton on the machine itself, not in a container",
		          "cannot %s", e.msg);
	else
		check_add(c, "kernel", CHECK_PASSED, NULL,
		          "Linux %s has user namespaces and seccomp listeners", u.release);
}

void check_cgroups(struct checker *c)
{
	struct cgroups g;
	char instance[32];
	struct err e;

	snprintf(instance, sizeof instance, "check.%d", (int)getpid());
	if (cgroups_open(&g, instance, &e)) {
		check_add(c, "cgroups", CHECK_FAILURE,
		          "mount /sys/fs/cgroup read-write, and boot with cgroup_enable=memory",
		          "%s", e.msg);
		return;
	}
	check_add(c, "cgroups", CHECK_PASSED, NULL, "version %d, with the memory controller",
	          g.version);
	cgroups_remove(&g, &e);
	cgroups_close(&g);
}

static int try_network(int vxlan, struct err *e)
{
	struct rules_node node = { .table = "triton", .uplinks = "tr*", .family = NFT_IPV4 };
	auto_netlink nl = NETLINK_INIT;
	auto_nft nft = NFT_INIT;

	if (unshare(CLONE_NEWNET))
		return err_sys(e, "make a network namespace");
	if (netlink_open(&nl, -1, e) || nft_open(&nft, -1, e))
		return -1;
	link_add_bridge(&nl, "br0", 0, NULL);
	link_add_veth(&nl, &(struct veth){ .name = "v0", .peer_name = "v1", .peer_netns = -1 });
	if (vxlan)
		link_add_vxlan(&nl,
		               &(struct vxlan){
				       .name = "vx0", .vni = 1, .port = VXLAN_PORT, .netns = -1 });
	if (netlink_commit(&nl, e))
		return -1;
	cidr_parse(STR(OVERLAY_UPLINKS), &node.pool);
	rules_node(&nft, &node);
	rules_network_bridge(&nft, &(struct overlay_network){ .gateway.family = 4 }, false);
	return nft_commit(&nft, e);
}

void check_network(struct checker *c, bool vxlan)
{
	struct err e;

	if (check_in_child(try_network, vxlan, &e))
		check_add(c, "network", CHECK_FAILURE,
		          "modprobe -a bridge veth vxlan nf_tables nft_chain_nat nft_fib_ipv4; "
		          "if the kernel was upgraded, reboot",
		          "%s", e.msg);
	else
		check_add(c, "network", CHECK_PASSED, NULL, "bridge, veth, %snftables and NAT work",
		          vxlan ? "VXLAN, " : "");
}

void check_clock(struct checker *c)
{
	struct timex t = { 0 };

	if (adjtimex(&t) < 0 || t.status & STA_UNSYNC)
		check_add(c, "clock", CHECK_WARNING, "timedatectl set-ntp true",
		          "the clock is not synchronized; nodes must agree within %d s",
		          CLOCK_APART_S);
	else
		check_add(c, "clock", CHECK_PASSED, NULL, "synchronized");
}

void check_fuse(struct checker *c)
{
	auto_fd fuse = open("/dev/fuse", O_RDWR | O_CLOEXEC);

	if (fuse < 0)
		check_add(c, "fuse", CHECK_WARNING, "modprobe fuse",
		          "/dev/fuse: %s; containers will see the machine's memory and CPUs in "
		          "/proc, and cannot mount volumes of other nodes",
		          strerror(errno));
	else
		check_add(c, "fuse", CHECK_PASSED, NULL, "/dev/fuse opens");
}
