/* Prepares the kernel for a node while drivers and disks are still coming up. */
#include "boot/command.h"
#include "boot/files.h"
#include "boot/init.h"

#include <stdlib.h>
#include <sys/resource.h>
#include <sys/sysinfo.h>

#define RESERVE_FILE  "/proc/sys/vm/min_free_kbytes"
#define RESERVE_SHARE 128

/* For the sake of huge pages the kernel keeps up to 5 % of a small machine's memory free. The limit
 * is still above what it reserves without them, and changes nothing on a large machine. */
static int limit_reserve(struct arena *a, struct err *e)
{
	struct sysinfo memory;

	if (sysinfo(&memory))
		return err_sys(e, "read the size of the memory");

	unsigned long limit_kib = memory.totalram / 1024 * memory.mem_unit / RESERVE_SHARE;

	if (strtoul(file_value(a, RESERVE_FILE), NULL, 10) <= limit_kib)
		return 0;
	return file_put(RESERVE_FILE, arena_printf(a, "%lu", limit_kib), e);
}

/* On demand, each of these costs one or two runs of modprobe, and nf_tables then starts its
 * transaction again. One that is missing here is still loaded that way. */
static void preload_modules(struct arena *a)
{
	if (!*kernel_option(a, "triton.slot"))
		RUN(a, NULL, "modprobe", "-qa", "vfat", "nls_cp437", "nls_ascii");
	RUN(a, NULL, "modprobe", "-qa", "xfs", "ext4", "quota_v2", "nft_chain_nat", "nft_fib_ipv4",
	    "nft_nat", "nft_masq", "nft_ct", "nft_limit", "nft_reject_ipv4",
	    "nf_conntrack_netlink");
}

/* Nothing loads these on demand, and a node looks for their device files when it starts. The
 * processor's modules include KVM. */
static void load_devices(struct arena *a)
{
	RUN(a, NULL, "modprobe", "-qab", "fuse", "tun",
	    file_value(a, "/sys/devices/system/cpu/modalias"));
}

/* Disks and DHCP go first: waiting for them leaves time for this. */
int kernel_service(struct arena *a, struct err *e)
{
	int rc = limit_reserve(a, e);

	setpriority(PRIO_PROCESS, 0, 19);
	preload_modules(a);
	load_devices(a);
	return file_store(MODULES_FILE, STR(""), e) ? -1 : rc;
}
