# shellcheck shell=bash disable=SC2016
# The write barrier of copies (src/os/writers.c) relies on how ext4 defragments, which differs from
# one kernel to the next. So the tier vm runs this too.

test_it_waits_for_a_direct_write_and_changes_nothing_on_ext4() {
	local program=$ROOT/build/harness/barrier disk
	[ -x "$program" ] || fail "there is no $program; run make harness"
	group=/sys/fs/cgroup/blkio/barrier-$$
	[ -d "${group%/*}" ] || group=/sys/fs/cgroup/barrier-$$
	[ -e /dev/loop-control ] || modprobe loop || skip "this kernel has no loop devices"
	truncate -s 256M "$TMP/disk"
	mkfs.ext4 -q -b 4096 "$TMP/disk"
	mkdir "$TMP/mounted" "$group"
	trap 'umount -l "$TMP/mounted"; for _ in $(seq 100); do rmdir "$group" 2>/dev/null && break; sleep 0.1; done' EXIT
	mount -o loop "$TMP/disk" "$TMP/mounted"
	mkdir "$TMP/mounted/tree"
	disk=$(mountpoint -d "$TMP/mounted")
	if [ -e "$group/blkio.throttle.write_bps_device" ]; then
		echo "$disk 1000000" >"$group/blkio.throttle.write_bps_device"
	else
		echo +io >/sys/fs/cgroup/cgroup.subtree_control
		echo "$disk wbps=1000000" >"$group/io.max"
	fi
	sh -c 'echo $$ >"$1/cgroup.procs" && exec "$2" "$3"' - "$group" "$program" "$TMP/mounted"
}
