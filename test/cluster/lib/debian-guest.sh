# shellcheck shell=bash
# A real guest, for test/long/debian-guest.
# nodes 1
. test/cluster/900-vms.sh

guest_ssh() {
	vm_cloud ssh box -i "$A/ann/key.pem" -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null \
		-o BatchMode=yes -o LogLevel=error "$@"
}

test_debian_takes_its_keys_grows_its_disk_and_runs_docker() {
	[ -d build/cache/cloudapi/node_modules ] || skip "npm's triton is missing; run packaging/deps"
	vms_begin
	"$TRITON" package add guest 1100m --disk 8g --cpus 1 --run-dir "$RUN/1"
	"$TRITON" network add lan --subnet 10.77.0.0/24 --gateway 10.77.0.254 \
		--range 10.77.0.100-10.77.0.109 --run-dir "$RUN/1"
	as ann import "$DEBIAN_GUEST" debian
	vm_cloud instance create -w -n box -m $'user-script=#!/bin/sh\r\necho script ran >/dev/console\r\n' \
		-m $'cloud-init:user-data=#cloud-config\nbootcmd: ["echo mine >/mine"]' debian guest
	VM_SECONDS=1800 vm_await box "script ran"
	is "$(guest_ssh cat /mine)" mine
	is "$(guest_ssh hostname)" box
	[ "$(guest_ssh df -m --output=size / | tail -1)" -gt 7000 ]
	guest_ssh docker import - bb <"$C/busybox.tar"
	is "$(guest_ssh docker run --rm bb echo nested)" nested
	as ann stop -t 300 box
	is "$(as ann wait box)" 0

	as ann network connect net box
	vm_cloud instance metadata set box 'user-script=(ip addr; echo ran again) >/dev/console'
	as ann start box
	VM_SECONDS=1800 vm_await box "ran again"
	has "$(as ann logs box)" \
		"inet $(as ann inspect -f '{{.NetworkSettings.Networks.net.IPAddress}}' box)/"
	as ann rm -f box
}
