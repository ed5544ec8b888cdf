# shellcheck shell=bash
# nodes 0
# `triton install --data-disk`, and `--tenants`, which needs it.
# shellcheck disable=SC1091,SC2016,SC2154
. test/cluster/lib/install.sh
. test/cluster/lib/server_disks.sh
. test/cluster/lib/machine.sh

data_source() { server "$1" findmnt -no SOURCE,FSTYPE /var/lib/triton | xargs; } # I
signatures() { wipefs --no-act --noheadings --output TYPE "$1" | xargs; }        # DEVICE
steps() { triton_install --json "$@" | jq -c .done; }
server_start() { server_boot "$1" && server_await "$1"; } # I
booted() { server "$1" systemctl is-system-running --wait >/dev/null || :; } # I

data_write() {
	deploy volume create kept
	deploy run --rm -v kept:/v busybox sh -c 'echo kept >/v/file && sync'
}
data_read() { deploy run --rm -v kept:/v busybox cat /v/file; }

test_only_an_empty_device_is_formatted() {
	local disk RELEASE
	disk_world_create 1
	RELEASE=$(release_bare) disk=$(disk_create one)
	servers_create 2 # it can be a node without a data disk
	disks_attach 1 "$disk" && disks_attach 2 "$disk"
	refused "takes a device such as" triton_install --data-disk sdb $N1
	refused "needs --yes" triton_install $N2
	has "$out" "its disk $disk (3.0G) is unused; with --data-disk $disk"

	server 1 sh -c 'mkdir /var/lib/triton && touch /var/lib/triton/mine'
	refused "/dev/none is not a block device" triton_install --yes --data-disk /dev/none $N1
	has "$out" "install the package xfsprogs" "would hide the files in /var/lib/triton" "Nothing was changed."
	server 1 rm -r /var/lib/triton
	xfsprogs_install 1

	printf '\x55\xaa' | dd of="$disk" bs=1 seek=510 conv=fsync status=none
	refused "$DISK is not empty: it has the signature of dos" triton_install --yes --data-disk $DISK $N1
	wipefs -q --all "$disk"
	mkfs.ext4 -q "$disk"
	server 1 mount "$disk" /mnt
	refused "$DISK is mounted at /mnt" triton_install --yes --data-disk $DISK $N1
	has "$out" "it has no files" /etc/fstab "umount $DISK && wipefs -a $DISK"
	server 1 touch /mnt/lost+found/precious
	refused "$DISK is mounted at /mnt" triton_install --yes --data-disk $DISK $N1
	[[ $out != *wipefs* ]] || fail "$out"
	server 1 umount /mnt
	refused "needs --yes" triton_install $N2
	[[ $out != *unused* ]] || fail "$out"
	wipefs -q --all "$disk"

	# It is taken while the user reads the plan.
	refused "it has the signature of swap" laptop python3 -c 'import os, pty, subprocess, sys
def show(fd):
    text = os.read(fd, 4096)
    if text.endswith(b"] "):
        subprocess.run(["mkswap", sys.argv[1]], check=True)
        os.write(fd, b"y\n")
    return text
sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[2:], show)))' "$disk" "$RELEASE/triton" install --data-disk $DISK $N1
	has "$out" "[1/"
	is "$(signatures "$disk")$(traces 1)" swap
}

test_the_node_starts_only_on_its_disk_whatever_that_is_called() {
	local disk renamed RELEASE
	disk_world_create 1
	RELEASE=$(release_bare) disk=$(disk_create one)
	disks_attach 1 "$disk"
	xfsprogs_install 1
	has "$(triton_install --yes --data-disk $DISK $N1)" "format the empty device $DISK (3.0G) with XFS"
	is "$(data_source 1)" "$disk xfs"
	has "$(server 1 cat /run/mounts)" prjquota
	is "$(server 1 triton check --json | jq -r '.checks[] | select(.name == "clones").result')" ok
	is "$(triton_install --json --data-disk $DISK $N1 | jq -c '.done + .warnings')" '[]'
	data_write

	disks_attach 1
	server_reboot 1
	booted 1
	is "$(server 1 systemctl is-active triton multi-user.target | xargs)" "inactive active"
	refused "dependency" server 1 systemctl start triton
	refused "the data disk is not mounted at /var/lib/triton" server 1 timeout 60 triton serve
	refused "is missing; attach it" triton_install --yes --data-disk file $N1
	is "$(server 1 ls -A /var/lib/triton)" disk-not-mounted

	# It returns under another name, and an empty disk has the old one.
	renamed=$(losetup --find --show "$DISKS/one")
	disks_attach 1 "$(disk_create two)" "$renamed"
	has "$(triton_install --yes --data-disk $DISK $N1)" "mount its data disk" \
		"its data stays on $renamed, so --data-disk $DISK is not used there"
	is "$(signatures "$DISKS/two")" ''
	is "$(data_read)" kept
}

# The first attempt cannot mount, and the second loses power just after mkfs.
install_with_mishaps() { # I SOURCE HOST...
	xfsprogs_install "$1"
	server "$1" touch /etc/mount-fails
	refused "so it is erased again" triton_install --yes --data-disk "${@:2}"
	is "$(server "$1" find /etc/systemd /var/lib -path '*triton*' -type f)" ''

	server "$1" mv /etc/mount-fails /etc/mkfs-hangs
	triton_install --yes --data-disk "${@:2}" &
	until_ok 60 server "$1" test ! -e /etc/mkfs-hangs
	server_off "$1"
	! wait $! || fail "it was not interrupted"
	server_start "$1"
	triton_install --yes --data-disk "${@:2}"
}

test_it_goes_on_after_a_failed_mount_or_a_power_cut() {
	local disk RELEASE
	disk_world_create 1 2
	RELEASE=$(release_bare) disk=$(disk_create one)
	disks_attach 1 "$disk"
	install_with_mishaps 1 $DISK $N1
	install_with_mishaps 2 file:2g $N1 $N2
	is "$(nodes)" "n1 10.77.0.1:2377, n2 10.77.0.2:2377"
	is "$(data_source 1)" "$disk xfs"
	has "$(data_source 2)" /dev/loop xfs
}

test_a_file_replaces_a_server_and_a_device_takes_a_restore() {
	local disk
	disk_world_create 2 3
	servers_create 1
	xfsprogs_install 2 && xfsprogs_install 3
	refused "/var/lib/triton has a mount of its own" triton_install --yes --data-disk file $N1
	disk=$(disk_create spare)
	disks_attach 1 "$disk"
	is "$(triton_install --yes --json $N1 | jq -c .unused_disks)" \
		"[{\"host\":\"$N1\",\"device\":\"$disk\",\"bytes\":$((3 << 30))}]"
	data_write
	refused "name a new one too, and give --remove n1" triton_install --yes --data-disk file $N1
	refused "leaves too little for the system" triton_install --yes --data-disk file:900t $N1 $N2
	refused "needs --yes" triton_install --data-disk file $N1 $N2
	has "$out" "G to the file /var/lib/triton.xfs" "warning: $N1: it is a node already"

	has "$(triton_install --yes --data-disk file:2g --remove n1 $N1 $N2)" "give 2.0G of the free"
	is "$(steps --data-disk file:2g --remove n1 $N1 $N2)" '[]'
	has "$(triton_install --data-disk file:3g $N2)" "its data stays on /var/lib/triton.xfs of 2.0G"
	server_reboot 2
	until_is 60 kept data_read
	has "$(data_source 2)" /dev/loop xfs
	is "$(server 2 sh -c 'losetup -n -O DIO $(findmnt -no SOURCE /var/lib/triton)' | xargs)" 1
	is "$(server 2 stat -c '%s %a' /var/lib/triton.xfs)" "$((2 << 30)) 600"
	(($(server 2 stat -c '%b * %B' /var/lib/triton.xfs) >= 2 << 30))

	triton_install --yes --backup /srv/backup $N2
	server 2 tar -cC /srv backup | server 3 tar -xC /srv
	server_off 2
	disk=$(disk_create one)
	disks_attach 3 "$disk"
	set -- --data-disk $DISK --restore /srv/backup --backup-key "$LAPTOP/.triton/backup.key" $N3
	triton_install --yes "$@"
	is "$(data_source 3) $(data_read)" "$disk xfs kept"
	is "$(steps "$@")" '[]'
}

# --- for tenants; 108-host-others.sh has real quotas ---

bad_tenant_flags_are_refused() {
	local flags text
	while IFS='|' read -r flags text; do
		# shellcheck disable=SC2086
		refused "$text" triton_install --yes --tenants --data-disk $DISK $flags $N1 </dev/null
	done <<-'END'
		--pool 198.51.100.32/28|is a part of its LAN 198.51.100.0/24
		--pool 192.0.2.9/29|--pool takes the first and the last
		--pool 192.0.2.8/29@nosuch|write --pool 192.0.2.8/29@SERVER
		--pool 198.51.100.20-198.51.100.10|--pool takes the first and the last
		--pool 192.0.2.10-192.0.2.20|is in none of its subnets
		--pool 198.51.100.200-198.51.101.9|does not fit its LAN 198.51.100.0/24
		--pool 198.51.100.1-198.51.100.5|includes its address 198.51.100.1
		--pool 198.51.100.250-198.51.100.254|gateway
		--price 0.02|--price and --currency go together
		--price 0,02 --currency EUR|--price:
		--price 0.02 --currency euro|--currency:
	END
	refused "goes with --tenants" triton_install --yes --dedicated-managers $N1
	refused "name a worker" triton_install --yes --tenants --dedicated-managers --data-disk $DISK $N1
	refused "go with --tenants" triton_install --yes --pool 198.51.100.10-198.51.100.20 $N1
}

# Server 2 can be a node without a data disk. Its XFS seems to lack quotas, and then to have them.
quotas_are_asked_for() {
	servers_create 2
	server 2 mount -t tmpfs none /proc/fs/xfs
	refused "needs --yes" triton_install --tenants $N2
	has "$out" "its kernel has no XFS with quotas"
	server 2 touch /proc/fs/xfs/xqm
	refused "tenants need disk quotas; remedy: give --data-disk" triton_install --yes --tenants $N2
}

test_tenants_get_a_pool_a_price_and_a_domain_or_nothing_changes() {
	local RELEASE
	disk_world_create 1
	RELEASE=$(release_bare)
	cp "$C"/release/triton-door-* "$RELEASE"
	disks_attach 1 "$(disk_create one)"
	xfsprogs_install 1
	server 1 mv /usr/sbin/mkfs.xfs /opt
	server 1 install /dev/stdin /usr/bin/apt-get <<-'END'
		#!/bin/sh
		case $* in *'install xfsprogs') mv /opt/mkfs.xfs /usr/sbin ;; esac
	END
	bad_tenant_flags_are_refused
	quotas_are_asked_for
	is "$(traces 1)$(traces 2)$(signatures "$DISKS/one")$(server 1 find /usr/sbin -name mkfs.xfs)" ''

	set -- --tenants --data-disk $DISK --price 0.020 --currency eur --domain example.test $N1
	has "$(triton_install --yes --pool 198.51.100.10-198.51.100.19 "$@")" "install the package xfsprogs" \
		"of 198.51.100.0/24 with the gateway 198.51.100.254" "triton account add LOGIN --key KEY.pub --as admin"
	is "$(steps --pool 198.51.100.10-198.51.100.19 "$@") $(steps $N1)" '[] []'
	is "$(server 1 triton account list --json | jq -r '.[].login' | xargs)" "admin operator"
	has "$(server 1 triton account add ann)" "Its sites may use ann.example.test"

	refused "overlaps the pool lan" triton_install --yes --pool 198.51.100.10-198.51.100.29 "$@"
	has "$(triton_install --yes --pool '198.51.100.20 - 198.51.100.29' "$@")" "as the pool lan2"
	has "$(triton_install --yes --pool 192.0.2.8/29 "$@")" "192.0.2.9-192.0.2.14 of 192.0.2.8/29, as the pool lan3"
	is "$(server 1 triton network show lan3 --json | jq -c '[.free, (.pool.nodes | length), .links[0].problem]')" '[6,1,""]'
	is "$(steps --pool 192.0.2.8/29 "$@")" '[]'
}

# The servers seem to have no XFS with quotas, so they need no data disk.
test_dedicated_managers_leave_tenants_to_the_workers() {
	local RELEASE i
	world_create 1 2 3 4
	RELEASE=$(release_bare)
	for i in 1 2 3 4; do server $i sh -c '[ ! -d /proc/fs/xfs ] || mount -t tmpfs none /proc/fs/xfs'; done
	set -- --tenants --dedicated-managers $N1 $N2 $N3 "root@${N4#*@}"
	has "$(triton_install --yes "$@")" "into the group managers"
	is "$(steps "$@")" '[]'
	server 1 triton account add ann
	is "$(server 1 triton node list --json | jq -r '[.[] | "\(.role):\(.node.group // "default")"] | sort | join(" ")')" \
		"manager:managers manager:managers manager:managers worker:default"
	is "$(server 1 triton account list --json | jq -r '.[] | "\(.login):\(.group // "default")"' | xargs)" \
		"admin:managers ann:default operator:managers"
}

# --- Debian's kernel and udev, under qemu: quotas, and disks that change places ---

# The machine is server 1 to the laptop. Its ports are forwarded, and it can reach nothing.
machine_boot() { # DISK...: their order decides their names
	local disk port drives=() network=user,restrict=on,model=virtio
	for disk; do drives+=(-drive "file=$DISKS/$disk,format=raw,if=virtio,cache=unsafe"); done
	for port in 22 2376 8443; do network+=,hostfwd=tcp:198.51.100.1:$port-:$port; done
	nsenter --net="/run/netns/$NS-1" timeout 1800 qemu-system-x86_64 -accel tcg,thread=single -m 1536 \
		-cpu max,la57=off,erms=off,fsrm=off,smap=off,smep=off,umip=off,pku=off -nodefaults -no-reboot \
		-display none -serial "file:$C/console" -nic "$network" "${drives[@]}" \
		-kernel "$SERVER_TREE"/boot/vmlinuz-* -initrd "$SERVER_TREE"/boot/initrd.img-* \
		-append "root=LABEL=root rw console=ttyS0 quiet mitigations=off norandmaps cryptomgr.notests" </dev/null &
	machine_pid=$!
	until_ok 150 machine true || fail "$(tail "$C/console")"
}

machine_off() {
	machine systemctl poweroff || :
	wait "$machine_pid"
	machine_pid=''
}

machine_create() {
	local root=$C/server1/upper
	server_prepare 1
	rm "$root"/etc/systemd/system/systemd-*.service
	mkdir -p "$root"/etc/systemd/{network,system/multi-user.target.wants}
	printf '[Match]\nType=ether\n[Network]\nAddress=10.0.2.15/24\nGateway=10.0.2.2\n' >"$root/etc/systemd/network/all.network"
	ln -s /lib/systemd/system/systemd-networkd.service "$root/etc/systemd/system/multi-user.target.wants"
	machine_disk_make "$root" "$DISKS/root"
	rm -rf "$C/server1"
	public_place_create 1
}

machine_world_create() {
	machine_needs_qemu
	servers_want_a_kernel
	world_create
	mkdir "$DISKS"
	trap '[ -z "${machine_pid:-}" ] || kill $machine_pid; place_remove 1; world_destroy; rm -rf "$DISKS"' EXIT
	RELEASE=$(release_bare)
	machine_create
}

has_quotas() { is "$(machine triton status --json | jq '.nodes[0].quotas')" true; }

test_under_qemu_a_device_has_quotas_and_may_move_or_be_missing() {
	machine_world_create
	truncate -s 3G "$DISKS"/{data,other}
	machine_boot root data other
	machine 'mkswap /dev/vdc && swapon /dev/vdc'
	refused "/dev/vdc is in use as swap" triton_install --yes --data-disk /dev/vdc $N1
	triton_install --yes --data-disk /dev/vdb $N1
	has_quotas
	machine_off

	machine_boot other root data
	until_ok 100 machine triton status
	is "$(machine findmnt -no SOURCE /var/lib/triton)" /dev/vdc
	machine_off

	machine_boot other root
	machine systemctl is-system-running --wait || :
	is "$(machine systemctl is-active triton multi-user.target | xargs)" "inactive active"
	machine "$(sed -n '/^systemctl disable --now triton var/,/daemon-reload/p' "$ROOT/docs/setup/install.md")"
	rm -r "$LAPTOP/.triton"
	refused "needs --yes" triton_install --data-disk file:2g $N1
}

test_under_qemu_a_file_has_quotas_and_stays_whole() {
	machine_world_create
	machine_boot root
	triton_install --yes --data-disk file:2g $N1
	machine_off
	machine_boot root
	until_ok 100 machine triton status
	has_quotas
	refused "not supported" machine fstrim /var/lib/triton
	is "$(machine losetup -n -O DIO | xargs)" 1
	(($(machine "stat -c '%b * %B' /var/lib/triton.xfs") >= 2 << 30))
	machine "$(sed -n '/^fallocate/,/^xfs_growfs/ { s/200G/3G/; p }' "$ROOT/docs/setup/install.md")"
	(($(machine "stat -f -c '%b * %S' /var/lib/triton") > 2 << 30))
}
