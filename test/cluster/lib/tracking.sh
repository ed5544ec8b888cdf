# shellcheck shell=bash
# Nodes on whose disks writes are tracked. The machine's own disk may not permit that.

needs_tracepoints() { # FILE_SYSTEM
	[ -e /dev/loop-control ] && command -v "mkfs.$1" >/dev/null || skip "needs loop devices and mkfs.$1"
	unshare -m sh -c 'mount -t tracefs none /mnt && test -d /mnt/events/block' || skip "needs the kernel's tracepoints"
}

# The disk lies on a second loop device, $BELOW, where a test can hold up writes that are in flight.
tracked_disk() { # NODE
	local loop
	needs_tracepoints ext4
	mkdir -p "$C/$1/data"
	truncate -s 64G "$C/disk"
	mkfs.ext4 -q -J size=16 "$C/disk"
	BELOW=$(losetup --find --show "$C/disk")
	loop=$(losetup --find --show --direct-io=on "$BELOW")
	mount -o noinit_itable "$loop" "$C/$1/data"
	losetup -d "$loop" "$BELOW" # when it is unmounted
	rm "$C/disk"
}

nodes_remove() { # it also unmounts their disks
	cluster_destroy
	rm -rf "$C"/[12] "$RUN"/[12]
}

operator() { timeout 300 "$TRITON" "$@" --run-dir "$RUN/1"; }
files() { echo "$C/$1/data/fs/volumes/operator/$2/_data"; } # NODE VOLUME
