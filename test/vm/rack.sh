# shellcheck shell=bash
# Three guests of test/vm/image on a bridge, for what needs a kernel on each node. Guest I is
# 10.77.0.I and runs `triton serve` as node nI. The caller has a network namespace of its own and a
# directory $C, and has sourced test/cluster/lib/lib.sh.
#
# A guest's disk outlives it, its page cache does not: guest_kill is a power cut. What is in
# $C/overlay is unpacked over a guest's root at each boot.

guest() { # I COMMAND: runs it there, with its output and status
	local out
	out=$(printf '(%s) </dev/null 2>&1; echo "status $?"; exit\n' "$2" |
		timeout 300 busybox nc -w 5 "10.77.0.$1" 23) || return
	printf %s "${out%status *}"
	[ "${out##*status }" = 0 ]
}

rack_create() {
	local i
	ip link set lo up
	ip link add rack up type bridge
	ip address add 10.77.0.254/24 dev rack
	mkdir -p "$C/work/test/vm" "$C/overlay/usr/local/bin"
	install /dev/stdin "$C/work/test/vm/boot" <<-'END'
		#!/bin/bash
		export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin HOME=/root LANG=C
		mount -t proc proc /proc
		mount -t sysfs sys /sys
		mount -t devtmpfs dev /dev
		mkdir -p /dev/pts /dev/shm
		mount -t devpts devpts /dev/pts
		mount -t cgroup2 cgroup2 /sys/fs/cgroup
		mount -t tmpfs tmpfs /run
		tar -xf /dev/vdc -C / --keep-directory-symlink --no-overwrite-dir
		modprobe -a virtio_net overlay veth bridge vxlan nf_tables fuse
		hostname "n$node"
		ip link set lo up
		ip link set eth0 up
		ip address add "10.77.0.$node/24" dev eth0
		ip route add default via 10.77.0.254
		cat >/usr/local/bin/serve <<EOF
		#!/bin/sh
		setsid triton serve --data-dir /work/data --peer 10.77.0.$node:2377 --name n$node "\$@" \
			>/dev/console 2>&1 </dev/null &
		EOF
		chmod +x /usr/local/bin/serve
		[ ! -e /work/data/node ] || serve
		busybox nc -ll -p 23 -e /bin/sh &
		while :; do wait; done
	END
	for i in 1 2 3; do
		ip tuntap add "tap$i" mode tap
		ip link set "tap$i" master rack up
		[ -e "$C/$i.ext4" ] ||
			mke2fs -q -t ext4 -O quota,project -E quotatype=prjquota -d "$C/work" "$C/$i.ext4" 16G >/dev/null
	done
	cp "$BINARY" "$C/overlay/usr/local/bin/triton"
	tar -cf "$C/overlay.tar" -C "$C/overlay" usr
}

guest_start() { # I. The options are explained in test/vm/run
	qemu-system-x86_64 -accel tcg -smp 1 -m 1536 -nodefaults -no-reboot -display none \
		-cpu max,la57=off,erms=off,fsrm=off,smap=off,smep=off,umip=off,pku=off \
		-kernel build/cache/vm/vmlinuz -initrd build/cache/vm/initrd \
		-append "console=ttyS0 quiet panic=-1 mitigations=off transparent_hugepage=never tsc=reliable \
			random.trust_cpu=on init_on_alloc=0 norandmaps rcupdate.rcu_expedited=1 audit=0 nowatchdog node=$1" \
		-chardev "file,id=console,path=$C/$1.console,append=on" -serial chardev:console \
		-monitor "tcp:127.0.0.1:440$1,server=on,wait=off" \
		-drive file=build/cache/vm/root.ext4,format=raw,if=virtio,snapshot=on \
		-drive "file=$C/$1.ext4,format=raw,if=virtio,cache=unsafe" \
		-drive "file=$C/overlay.tar,format=raw,if=virtio,readonly=on" \
		-netdev "tap,id=wire,ifname=tap$1,script=no,downscript=no" \
		-device "virtio-net-pci,netdev=wire,romfile=,mac=02:00:0a:4d:00:0$1" >>"$C/$1.qemu" 2>&1 </dev/null &
	echo $! >"$C/$1.pid"
	disown
}

guest_kill() { # I
	local pid
	pid=$(cat "$C/$1.pid" 2>/dev/null) || return 0
	rm "$C/$1.pid"
	kill -KILL "$pid"
	while alive "$pid"; do sleep 0.02; done
}

guest_throttle() { # I BYTES: that its data disk writes in a second; 0: any number
	echo "block_set_io_throttle virtio1 0 0 $2 0 0 0" | timeout 20 busybox nc 127.0.0.1 "440$1" >/dev/null
}

wire_cut() { # I J: nothing passes between the two. J may be *
	nft -f - <<-END
		table bridge wire {
			chain forward {
				type filter hook forward priority 0
				iifname "tap$1" oifname "tap$2" ${3:-} drop
				iifname "tap$2" oifname "tap$1" ${3:-} drop
			}
		}
	END
}
wire_mend() { nft flush ruleset; }
