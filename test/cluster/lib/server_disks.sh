# shellcheck shell=bash
# Disks for the servers of servers.sh. Each is a loop device on a file of the test, and a server has
# nodes for no other devices. Scripts stand in for udev, and for quotas if this kernel's XFS has none.
# shellcheck disable=SC2016

DISKS=$C/disks
DISK=/dev/disk/by-id/data # the same name on each server

disks_destroy() {
	local file
	for file in "$DISKS"/*; do losetup -n -O NAME -j "$file" | xargs -r losetup -d; done
	rm -rf "$DISKS"
}

disk_world_create() { # SERVER...
	command -v mkfs.xfs >/dev/null || skip "no mkfs.xfs; run packaging/deps"
	losetup -f >/dev/null || skip "no loop devices"
	grep -qw xfs /proc/filesystems || modprobe -q xfs || skip "this kernel has no XFS"
	world_create
	mkdir "$DISKS"
	trap 'world_destroy; disks_destroy' EXIT
	disk_servers_create "$@"
}

disk_servers_create() { # I...
	local i bin
	for i; do
		bin=$C/server$i/upper/usr/bin
		mkdir -p "$bin"
		touch "$C/server$i/no-data-mount"
		cp "$SERVER_TREE/usr/bin/mount" "$bin/mount.real"
		install /dev/stdin "$bin/mount" <<-'END'
			#!/bin/bash
			echo "$*" >>/run/mounts
			[ ! -e /etc/mount-fails ] || exec mount.real "$@" -o no-such-option
			[ -e /proc/fs/xfs/xqm ] || set -- "${@/prjquota,/}"
			[[ $* = *,loop* ]] || exec mount.real "$@"
			mknod /dev/loop-control c 10 237
			for n in {0..63}; do mknod /dev/loop$n b 7 $n; done
			mount.real "$@"
			status=$?
			find /dev -name 'loop*' ! -path "$(findmnt -no SOURCE /var/lib/triton)" -delete
			exit $status
		END
		install /dev/stdin "$bin/udevadm" <<-'END'
			#!/bin/bash
			ln -s "$(realpath "${!#}")" "/dev/disk/by-uuid/$(blkid -p -o value -s UUID "${!#}")"
		END
	done
	servers_create "$@"
}

# This machine's program, with its own loader and libraries. While /etc/mkfs-hangs exists, it does not end.
xfsprogs_install() { # I
	local program root
	program=$(command -v mkfs.xfs) root=/proc/$(server_pid "$1")/root
	ldd "$program" | grep -o '/[^ ]*' | xargs install -D -t "$root/opt/xfs" "$program"
	install /dev/stdin "$root/usr/sbin/mkfs.xfs" <<-'END'
		#!/bin/sh
		/opt/xfs/ld-linux* --library-path /opt/xfs /opt/xfs/mkfs.xfs "$@" || exit
		[ ! -e /etc/mkfs-hangs ] || { rm /etc/mkfs-hangs && sleep 600; }
	END
}

disk_create() { truncate -s "${2:-3G}" "$DISKS/$1" && losetup --find --show "$DISKS/$1"; } # NAME [SIZE]

# The server has just these devices, also after a reboot. The first is $DISK.
disks_attach() { # I [DEVICE...]
	local dev places=("$C/server$1/dev") device uuid
	server_is_off "$1" || places+=("/proc/$(server_pid "$1")/root/dev")
	for dev in "${places[@]}"; do
		mkdir -p "$dev"/disk/by-{id,uuid}
		rm -f "$dev"/loop* "$dev"/disk/*/*
		[ $# = 1 ] || ln -s "$2" "$dev${DISK#/dev}"
		for device in "${@:2}"; do
			cp -a "$device" "$dev"
			uuid=$(blkid -p -o value -s UUID "$device") || :
			[ -z "$uuid" ] || ln -s "$device" "$dev/disk/by-uuid/$uuid"
		done
	done
}
