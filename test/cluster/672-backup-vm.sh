# shellcheck shell=bash
# nodes 0
# A VM in a backup with data.
. test/cluster/lib/vms.sh

test_a_vm_boots_from_its_restored_disk() {
	local pid dest=(--data "$C/dest" --key "$C/key" --run-dir "$RUN/1")
	[ "${TEST_LONG:-}" ] || skip "only with TEST_LONG"
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	NODES=1 cluster_create
	NODES=1 vms_begin
	as ann run -d --name vm --runtime=vm -m 256m guest
	vm_await vm "guest: ready, marked ''"
	vm_type vm 'echo saved | dd of=/dev/vda1 conv=fsync'
	echo secret >"$C/key"
	"$TRITON" backup "${dest[@]}"
	pid=$(serve_pid 1)
	kill -USR1 "$pid"
	until_ok 120 test ! -e "/proc/$pid"
	node_forget 1

	mkdir -p "$C/1"
	"$TRITON" restore "$C/dest" --key "$C/key" --data-dir "$C/1/data"
	serve_start 1
	"$TRITON" node label n1 triton.vm=emulated --run-dir "$RUN/1"
	"$TRITON" restore "${dest[@]}"
	vm_await vm "marked 'saved'"
	as ann rm -f vm
}
