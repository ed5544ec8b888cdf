#include "model/volume/write_tracking.h"

#include <stddef.h>

static const char no_barrier[] =
	"its node's disk refuses the call EXT4_IOC_MOVE_EXT; an operator can put the data "
	"directory on another file system, ext4 or XFS";
static const char no_multipath[] =
	"its node's NVMe disk has multipath and counts no writes; an operator can install "
	"Linux 6.2 or later, or boot with nvme_core.multipath=N";

const char *tracking_reason(uint32_t tracking)
{
	static const char *const reasons[] = {
		[TRACKING_BEGUN] = "its node had no record of the writes since the snapshot before",
		[TRACKING_AUDITED] = "it was the daily audit",
		[TRACKING_LOST] = "its node lost track of some writes",
		[TRACKING_OFF] = "the setting track-writes is off",
		[TRACKING_UPGRADING] = "not all nodes are upgraded",
		[TRACKING_NO_FILE_SYSTEM] =
			"writes are tracked only on ext4 and XFS with 4 KiB blocks",
		[TRACKING_NO_DEVICE] = "writes are not tracked on this kind of device",
		[TRACKING_NO_KERNEL] = "its node may not use the kernel's tracepoints",
		[TRACKING_NO_PROBE] = "its node's self-test of write tracking failed",
		[TRACKING_NO_TRACKER] = "the process that tracks writes had ended",
		[TRACKING_ODD_FILE] = "a file's attributes or the disk's options rule out tracking",
		[TRACKING_TOO_LARGE] =
			"its files are too many, too large or too fragmented to track",
		[TRACKING_DISTRUSTED] = "an audit found a change that its node had not tracked",
		[TRACKING_UNCONFIRMED] = "its disk was too busy to confirm the tracked writes",
		[TRACKING_NO_BARRIER] = no_barrier,
		[TRACKING_NO_MULTIPATH] = no_multipath,
	};

	return tracking < sizeof reasons / sizeof *reasons ? reasons[tracking] : NULL;
}
