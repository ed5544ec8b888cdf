# shellcheck shell=bash
# For tests with a small guest, which the account ann has as the image `guest`.

vms_begin() {
	[ ! -e "$C/vmm.tar" ] || return 0
	command -v qemu-img >/dev/null && [ "$(uname -m)" = x86_64 ] || skip "needs qemu on x86-64"
	test/cluster/lib/guest-image "$C/guest.raw" || { [ $? = 77 ] && skip "Debian is not available"; }
	accounts_begin
	account ann
	for node in $(seq "$NODES"); do
		[ "${VM_KVM:-}" ] || "$TRITON" node label "n$node" triton.vm=emulated --run-dir "$RUN/1"
	done
	qemu-img convert -f raw -O qcow2 "$C/guest.raw" "$C/guest.qcow2"
	as ann import "$C/guest.qcow2" guest
	refused "triton system add" as ann create --runtime=vm guest
	refused busybox.tar "$TRITON" system add "$C/busybox.tar" --run-dir "$RUN/1"
	packaging/vmm "$TRITON" >"$C/vmm.tar"
	"$TRITON" system add "$C/vmm.tar" --run-dir "$RUN/1"
}

vm_await() { # NAME TEXT: on the console
	local until=$((SECONDS + ${VM_SECONDS:-400}))
	until as ann logs "$1" 2>&1 | grep -aqF -- "$2"; do
		[ $SECONDS -lt $until ] && [ "$(as ann ps -qf "name=^$1")" ] ||
			fail "no \"$2\" in: $(as ann logs -n 30 "$1" 2>&1)"
		sleep 2
	done
}

vm_type() { # NAME COMMAND: on the console, until it has succeeded
	local mark=$RANDOM
	DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH=$A/ann nsenter --net="/run/netns/$NS-1" \
		docker -H tcp://127.0.0.1:2376 attach "$1" >/dev/null <<<"$2 && echo done''-$mark" &
	vm_await "$1" "done-$mark"
	kill -KILL $!
}
