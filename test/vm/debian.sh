# shellcheck shell=bash
# A guest of test/vm/debian-image, with a copy of this tree in /work and no network. The caller sets
# $RELEASE, a directory $VM and a file $CONSOLE.

# Some nested hosts offer a /dev/kvm without VT-x or AMD-V, on which Debian's kernels hang.
has_kvm() {
	[ -w /dev/kvm ] && grep -qwE 'vmx|svm' /proc/cpuinfo && echo quit |
		qemu-system-x86_64 -accel kvm -cpu host -nodefaults -display none -S -monitor stdio &>/dev/null
}

machine_disk() { # with project quotas, and room for what packages promise
	local work=$VM/work path tool
	mkdir -p "$work/build"
	for path in Makefile README.md triton.c docs packaging src test vendor build/e2e/rsa-* \
		build/{triton,triton-clock,triton-records-14,next/triton,client/triton-linux,harness} \
		build/{unit,apitable,uapi,notices.txt} build/cache/{debian-rootfs.tar,ci.tar,usb-*/base} \
		build/cache/*/.installed; do
		[ ! -e "$path" ] || cp -al --parents "${path%/.installed}" "$work" ||
			cp -an --parents "${path%/.installed}" "$work" || return
	done
	for tool in probe frames take fault calls32; do
		musl-gcc -static -O1 -idirafter build/uapi -o "$work/build/$tool" test/e2e/lib/$tool.c || return
	done
	mke2fs -q -t ext4 -i 65536 -O quota,project,^metadata_csum -E quotatype=prjquota -d "$work" \
		"$VM/work.ext4" 128G >/dev/null && rm -rf "$work"
}

# An emulated guest's clock counts its instructions (-icount). To the roles' timers and the tests'
# limits it is then a machine of 1 GHz, however slow or busy the host is. The other options for
# emulation are explained in test/vm/run.
machine_start() {
	local image=build/cache/vm/debian accel=(-accel kvm -cpu host) flags='' memory disk drives=()
	local cpus=${VM_CPUS:-2}
	if ! has_kvm; then
		accel=(-accel 'tcg,thread=single' -icount shift=0
			-cpu 'max,la57=off,erms=off,fsrm=off,smap=off,smep=off,umip=off,pku=off')
		flags='mitigations=off tsc=reliable init_on_alloc=0 norandmaps rcupdate.rcu_expedited=1'
		flags+=' nowatchdog cryptomgr.notests transparent_hugepage=never'
		[ "$RELEASE" = 12 ] || flags+=' clearcpuid=cx16' # see docs/machines/cloudapi.md
		[ "$RELEASE" != 12 ] || cpus=1 # with -icount, Linux 6.1 does not get a second one started
	fi
	memory=$(awk '/^MemTotal:/ { half = int($2 / 2048); print (half > 6144 ? 6144 : half) }' /proc/meminfo)
	for disk in $image/{root,"$RELEASE"/modules} "$VM/work"; do
		drives+=(-drive "file=$disk.ext4,format=raw,if=virtio,snapshot=on")
	done
	echo "--- boot" >>"$CONSOLE"
	rm -f "$VM"/shell.{in,out}
	mkfifo "$VM"/shell.{in,out}
	exec 7<>"$VM/shell.in" 8<>"$VM/shell.out"
	TMPDIR=$VM qemu-system-x86_64 "${accel[@]}" -smp $cpus -m "$memory" -nodefaults -display none \
		-kernel "$image/$RELEASE/vmlinuz" -initrd "$image/$RELEASE/initrd" "${drives[@]}" \
		-append "console=ttyS0 loglevel=5 systemd.show_status=error systemd.unit=tests.service $flags" \
		-chardev "file,id=console,path=$CONSOLE,append=on" -serial chardev:console \
		-serial "pipe:$VM/shell" >>"$CONSOLE" 2>&1 </dev/null &
	QEMU=$!
	# Programs from conda-forge know the path that they were installed at.
	VM_SECONDS=900 machine_output &&
		machine_run "[ -e '$PWD/build' ] || mount --mkdir --bind --make-private /work/build '$PWD/build'"
}

machine_output() { # of a command, and its status; 255 if the guest ends or is silent for too long
	local line='' part since=$SECONDS
	while kill -0 "$QEMU" 2>/dev/null && ((SECONDS - since < ${VM_SECONDS:-14400})); do
		if ! IFS= read -r -t 5 -u 8 part; then
			! tail -n 1 "$CONSOLE" | grep -q "end Kernel panic" || break
			line+=$part
			continue
		fi
		line+=$part
		[[ ! $line =~ vm:\ done\ ([0-9]+)$ ]] || return "${BASH_REMATCH[1]}"
		echo "$line"
		line='' since=$SECONDS
	done
	return 255
}

machine_run() { # COMMAND
	printf '(%s) </dev/null; echo "vm: done $?"\n' "$1" >&7
	machine_output
}

machine_stop() {
	[ ! "${QEMU:-}" ] || { kill "$QEMU" && wait "$QEMU"; } 2>/dev/null
	QEMU=
}
