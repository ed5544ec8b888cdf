# shellcheck shell=sh
# The part of host.sh that keeps a node's data on an XFS of its own. SOURCE is a block device, or the
# word "file".
#
# The mount unit is the only record. It is written as a draft before mkfs, and renamed before the
# first mount. So a file system that a draft names has never held data, and may be made again.

MOUNT_HEADER='# The data of this node. Written by triton install --data-disk.'
DROP_IN=/etc/systemd/system/triton.service.d/data-disk.conf

disk_names() {
	POINT=$(realpath -m "$DATA")
	MOUNT=$(systemd-escape --path --suffix=mount "$POINT")
	MOUNT_FILE=/etc/systemd/system/$MOUNT
	DRAFT=$MOUNT_FILE.new
	IMAGE=$POINT.xfs
	NOTICE=$POINT/disk-not-mounted # the mount hides it, and serve refuses to start if it sees it
}

what_of() { grep -qsxF "$MOUNT_HEADER" "$1" && sed -n 's/^What=//p' "$1"; } # UNIT_FILE
column_of() { lsblk --nodeps --noheadings --raw --bytes --output "$1" "$2"; } # COLUMN DEVICE

has_own_mount() {
	[ -e "$MOUNT_FILE" ] || mountpoint -q "$POINT" ||
		[ "$(systemctl show --property LoadState --value "$MOUNT")" != not-found ]
}

# --- looking ---

disk_survey() {
	disk_names
	what=$(what_of "$MOUNT_FILE") || return 0
	echo "data_disk=$(realpath -m "$what")"
	[ ! -f "$what" ] || echo "data_file_bytes=$(stat -c %s "$what")"
	if mountpoint -q "$POINT"; then
		echo data_disk_state=mounted
	elif [ -e "$what" ]; then
		echo data_disk_state=unmounted
	else
		echo data_disk_state=missing
	fi
}

is_unfinished() { # DEVICE_OR_IMAGE
	case $(what_of "$DRAFT") in
	"$1" | "/dev/disk/by-uuid/$(blkid --probe --output value --match-tag UUID "$1" 2>/dev/null)") ;;
	*) return 1 ;;
	esac
}

# Prints why the device cannot be formatted, or nothing. What cannot be read is not empty.
device_obstacle() { # DEVICE
	if [ ! -b "$1" ]; then
		echo "is not a block device"
	elif ! { used=$(column_of MOUNTPOINT "$1") && above=$(lsblk --noheadings --raw --output NAME "$1") &&
		signatures=$(wipefs --no-act --noheadings --output TYPE "$1"); }; then
		echo "cannot be examined"
	elif [ "$used" = '[SWAP]' ]; then
		echo "is in use as swap"
	elif [ "$used" ]; then
		echo "is mounted at $used"
	elif above=$(echo "$above" | sed 1d | xargs) && [ "$above" ]; then
		echo "has partitions or other devices on it ($above)"
	elif [ "$signatures" ] && ! is_unfinished "$1"; then
		echo "is not empty: it has the signature of $(echo "$signatures" | sort -u | xargs)"
	elif [ "$(column_of RO "$1")" != 0 ]; then
		echo "is read-only"
	fi 2>/dev/null
}

# Prints DEVICE=BYTES for the fixed disks that are empty.
disks_unused() {
	disk_names
	lsblk --nodeps --noheadings --raw --bytes --paths --output NAME,TYPE,RM,SIZE |
		while read -r name type removable bytes; do
			case "$name $type $removable" in
			/dev/zram* | /dev/ram*) ;;
			*' disk 0' | *' loop 0') [ "$(device_obstacle "$name")" ] || echo "$name=$bytes" ;;
			esac
		done
}

# A provider may hand a new disk over formatted and mounted. Only a mount of the whole file system
# shows that it has no files.
how_to_free() { # DEVICE
	[ -b "$1" ] && [ "$(lsblk --noheadings "$1" | wc -l)" = 1 ] || return 0
	case $(blkid --probe --output value --match-tag TYPE "$1") in ext4 | xfs) ;; *) return 0 ;; esac
	point=$(column_of MOUNTPOINT "$1")
	if [ -z "$point" ]; then
		echo "; if it is a new disk without files, \`wipefs -a $1\` there erases it"
	elif [ "$(findmnt --noheadings --output FSROOT --source "$1")" = / ] &&
		files=$(find "$point" -mindepth 1 ! -path "$point/lost+found" -print -quit) && [ -z "$files" ]; then
		echo "; it has no files, so you can free it there: delete its line in /etc/fstab," \
			"and run \`umount $1 && wipefs -a $1\`"
	fi
} 2>/dev/null

# Prints the package manager that can bring mkfs.xfs, if that is missing.
xfsprogs_installer() {
	have mkfs.xfs || for installer in apt-get dnf zypper; do
		! have $installer || { echo $installer && return; }
	done
}

# XFS has the file xqm if it is loaded and was built with quotas.
quota_survey() {
	dir=$DATA
	while [ ! -e "$dir" ]; do dir=$(dirname "$dir"); done
	if findmnt --noheadings --output OPTIONS --target "$dir" | grep -qw prjquota; then
		echo quotas=on
	elif grep -qw xfs /proc/filesystems; then
		[ -e /proc/fs/xfs/xqm ] || echo quotas=impossible
	else
		modprobe --dry-run xfs 2>/dev/null || echo quotas=impossible
	fi
}

# Prints a line for each reason against it.
disk_obstacles() { # SOURCE [INSTALLER]
	have mkfs.xfs || [ "${2:-}" ] || echo "--data-disk needs mkfs.xfs; remedy: install the package xfsprogs"
	grep -qw xfs /proc/filesystems || modprobe --dry-run xfs 2>/dev/null ||
		echo "its kernel has no XFS; remedy: install the kernel's modules, or leave out --data-disk"
	if has_own_mount; then
		echo "$POINT has a mount of its own; remedy: take that away, or leave out --data-disk"
	elif [ "$(ls -A "$POINT" 2>/dev/null)" ]; then
		echo "the data disk would hide the files in $POINT; remedy: move them away"
	fi
	if [ "$1" != file ]; then
		device_obstacle "$1" | while read -r why; do
			echo "$1 $why; remedy: name an empty device (see \`lsblk -f\` there), or give --data-disk file$(how_to_free "$1")"
		done
	elif [ -e "$IMAGE" ] && ! is_unfinished "$IMAGE"; then
		echo "$IMAGE exists, and may have the data of a former node; remedy: move it away"
	else
		case $(stat --file-system --format %T "${IMAGE%/*}/") in
		btrfs | zfs) echo "$IMAGE would be copied on write, so its room cannot be reserved; remedy: name a device" ;;
		esac
	fi
}

# Prints the obstacles, or else how many bytes there are to be had.
disk_inspect() { # SOURCE [MAY_INSTALL]
	disk_names
	installer=$([ -z "${2:-}" ] || xfsprogs_installer)
	disk_obstacles "$1" "$installer" | sed 's/^/obstacle=/' | grep . && return
	echo "installer=$installer"
	if [ "$1" = file ]; then
		echo "path=$IMAGE"
		echo "bytes=$(($(free_kib "${IMAGE%/*}/") * 1024 + $(stat -c '%b * %B' "$IMAGE" 2>/dev/null || echo 0)))"
	else
		echo "path=$1"
		echo "bytes=$(column_of SIZE "$1")"
	fi
}

# --- changing ---

xfsprogs_install() {
	export DEBIAN_FRONTEND=noninteractive
	said=$(case $(xfsprogs_installer) in
		(apt-get) apt-get -qq update || :; apt-get -qq -o DPkg::Lock::Timeout=120 install xfsprogs ;;
		(dnf) dnf --quiet --assumeyes install xfsprogs ;;
		(zypper) zypper --quiet --non-interactive install xfsprogs ;;
		esac 2>&1) || fail "the package xfsprogs cannot be installed: $(echo "$said" | tail -n 1)"
}

save() { mkdir -p "${1%/*}" && cat >"$1" && sync "$1" "${1%/*}"; } # FILE <TEXT

# With nofail, the boot does not depend on it.
mount_unit() { # WHAT MORE_OPTIONS
	cat <<-END
		$MOUNT_HEADER
		[Mount]
		What=$1
		Where=$POINT
		Type=xfs
		Options=prjquota,noatime,nofail$2

		[Install]
		WantedBy=local-fs.target
	END
}

# Mount options cannot say this of a loop device: that its blocks are not to be cached twice, and
# that fstrim must not punch holes in its file.
drop_in() {
	printf '[Unit]\nRequiresMountsFor=%s\n' "$POINT"
	[ "$(what_of "$MOUNT_FILE")" != "$IMAGE" ] || cat <<-END

		[Service]
		ExecStartPre=-/bin/sh -c 'losetup --direct-io=on \$\$(findmnt -no SOURCE $POINT)'
		ExecStartPre=-/bin/sh -c 'echo 0 >/sys/dev/block/\$\$(mountpoint -d $POINT)/queue/discard_max_bytes'
	END
}

mount_start() {
	mountpoint -q "$POINT" ||
		echo "The data of this node is on another disk; run \`systemctl start $MOUNT\`." | save "$NOTICE" || return
	drop_in | save $DROP_IN && systemctl enable --quiet "$MOUNT" && systemctl start "$MOUNT" 2>/dev/null
}

mount_failure() {
	journalctl --quiet --output cat --unit "$MOUNT" 2>/dev/null | grep '^mount:' | tail -n 1 | grep . ||
		echo "see \`journalctl -u $MOUNT\` there"
}

disk_mount() {
	disk_names
	mount_start || fail "its data disk cannot be mounted: $(mount_failure)"
}

mount_take_back() {
	systemctl disable --quiet --now "$MOUNT"
	rm -f "$NOTICE" $DROP_IN
	mv "$MOUNT_FILE" "$DRAFT"
	systemctl daemon-reload
	systemctl reset-failed "$MOUNT" 2>/dev/null || :
}

erase_unfinished() { # SOURCE
	! is_unfinished "$IMAGE" || rm -f "$IMAGE"
	[ "$1" = file ] || ! is_unfinished "$1" || wipefs --quiet --all "$1"
	rm -f "$DRAFT"
}

# Without -f, mkfs.xfs also refuses a device that has a signature or is busy. -K keeps it from
# punching holes in the file.
image_format() { # BYTES
	mount_unit "$IMAGE" ,loop | save "$DRAFT" &&
		install -m 600 /dev/null "$IMAGE" && fallocate --length "$1" "$IMAGE" &&
		mkfs.xfs -q -K -s size=4096 -m reflink=1 "$IMAGE" && sync "$IMAGE" "${IMAGE%/*}/"
}

device_format() { # DEVICE
	uuid=$(cat /proc/sys/kernel/random/uuid) &&
		mount_unit "/dev/disk/by-uuid/$uuid" '' | save "$DRAFT" &&
		mkfs.xfs -q -s size=4096 -m "reflink=1,uuid=$uuid" "$1" &&
		{ udevadm trigger --settle "$1" 2>/dev/null || :; }
}

disk_make() { # SOURCE BYTES
	disk_names
	obstacles=$(disk_obstacles "$1")
	[ -z "$obstacles" ] || fail "$obstacles"
	erase_unfinished "$1"
	if ! why=$(if [ "$1" = file ]; then image_format "$2"; else device_format "$1"; fi 2>&1); then
		erase_unfinished "$1"
		fail "its data disk cannot be formatted: $(echo "$why" | head -n 1)"
	fi
	mv "$DRAFT" "$MOUNT_FILE"
	sync "${MOUNT_FILE%/*}"
	mount_start && return
	why=$(mount_failure)
	mount_take_back
	erase_unfinished "$1"
	fail "the new XFS cannot be mounted with quotas, so it is erased again; \`dmesg\` there may say why: $why"
}
