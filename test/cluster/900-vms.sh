# shellcheck shell=bash
# Virtual machines, with a small guest. Emulated unless VM_KVM=1.
# nodes 2
. test/portal/lib.sh
. test/cluster/lib/vms.sh

vm_cloud() { # ARGUMENT...: npm's triton
	install -D -m 600 "$A/ann/key.pem" "$C/.ssh/id_ecdsa"
	cp "$A/ann/line" "$C/.ssh/id_ecdsa.pub"
	on 1 env -u SSH_AUTH_SOCK HOME="$C" NODE_NO_WARNINGS=1 NODE_EXTRA_CA_CERTS="$A/ca.pem" \
		NO_PROXY='*' no_proxy='*' SDC_URL=https://10.77.0.1:8443 SDC_ACCOUNT=ann \
		SDC_KEY_ID="$(ssh-keygen -lf "$A/ann/line" | cut -d' ' -f2)" \
		sh -c 'echo $$ >"$0"; exec "$@"' "$C/client.pid" \
		timeout 300 "$ROOT/build/cache/cloudapi/node_modules/.bin/triton" "$@"
}

vm_file() { # PATH; on failure, shows whether the guest or the way to it is at fault
	on 1 curl -sSf -m 60 --noproxy '*' "http://10.77.0.1:8080$1" && return
	{ as ann exec peer ping -c 1 vm; as ann logs -n 15 vm; } >&2
	return 1
}

# Leaves node 2 with no image that has qemu's layer, and waits until it has collected layers.
qemu_remove() {
	local witness
	tar -C test/cluster/lib -c guest-init | docker_at 2 import - witness
	witness=$(docker_at 2 inspect -f '{{index .RootFS.Layers 0}}' witness)
	witness=$C/2/data/fs/layers/${witness#*:}
	[ -d "$witness" ]
	docker_at 2 rmi triton-vmm witness
	until_ok 60 eval 'sweep_now; [ ! -d "$witness" ]'
}

test_unsuitable_options_and_hostile_disks_are_refused() {
	local option
	vms_begin
	for option in --privileged --user=1 --volume=/v --env=A=b --init --health-cmd=true; do
		refused "${option%%=*}" as ann create --runtime=vm "$option" guest
	done
	refused "256 MiB" as ann create --runtime=vm -m 128m guest
	refused "do not fit" as ann create --runtime=vm -l triton.vm.disks=1000g guest
	refused "--runtime=vm" as ann create guest
	refused "exactly one file" as ann run --rm --runtime=vm bb:1

	mkdir -p "$C/hostile/disk"
	qemu-img create -q -f qcow2 -u -b /triton -F raw "$C/hostile/disk/d" 1M
	refused "backing file" as ann import "$C/hostile/disk/d"
	tar -C "$C/hostile" -c disk | as ann import - hostile
	refused "backing file" as ann run --rm --runtime=vm hostile
	qemu-img create -q -f qcow2 "$C/hostile/disk/d" 1T
	gzip -c "$C/hostile/disk/d" | as ann import - hostile
	refused "larger package" as ann run --rm --runtime=vm hostile
}

test_a_guest_boots_serves_moves_and_returns_to_its_snapshot() {
	local pid operation layer
	[ -d build/cache/cloudapi/node_modules ] || skip "npm's triton is missing; run packaging/deps"
	vms_begin
	as ann run -d --name peer --network net bb:1 httpd -f -h /etc
	as ann run -d --name vm --network net --runtime=vm -m 256m -p 8080:80 \
		-e 'constraint:node==~n2' -e cloud-init:user-data=hello -l triton.vm.disks=8m guest
	vm_await vm "guest: ready, marked ''"
	is "$(vm_file /seed/user-data)" hello
	has "$(vm_file /seed/meta-data)" "$(cut -d' ' -f2 "$A/ann/line")"
	vm_type vm 'ip addr >/addr; cat /proc/partitions >/disks; wget -q peer/hosts'
	has "$(vm_file /addr)" "inet $(as ann inspect -f '{{.NetworkSettings.Networks.net.IPAddress}}' vm)/"
	has "$(vm_file /disks)" " 8192 vdb"
	pid=$(pgrep -P "$(as ann inspect -f '{{.State.Pid}}' vm)")
	grep -q '^CapBnd:.0*$' "/proc/$pid/status"
	is "$(grep Cpus_allowed: "/proc/$pid/status")" "$(grep Cpus_allowed: /proc/self/status)"
	for operation in "exec vm true" "top vm" "diff vm" "export vm" "commit vm" "cp vm:/vm -" \
		"create --pid container:vm bb:1 true" "network connect bridge vm"; do
		# shellcheck disable=SC2086
		refused "VM" as ann $operation
	done

	layer=$(docker_at 2 inspect -f '{{index .RootFS.Layers 0}}' triton-vmm)
	qemu_remove
	[ -d "$C/2/data/fs/layers/${layer#*:}" ] || fail "qemu's layer was freed under a running VM"
	"$TRITON" system add "$C/vmm.tar" --run-dir "$RUN/1"

	if has_browser; then
		laptop_create
		laptop "$TRITON" setup -y -a ann -k "$A/ann/key.pem" https://10.77.0.1:8443
		browse console.js
	fi

	vm_cloud instance vnc -p 5900 vm >"$C/vnc" &
	until_ok 30 grep -q Listening "$C/vnc"
	is "$(on 1 timeout 60 bash -c 'head -1 </dev/tcp/127.0.0.1/5900')" "RFB 003.008"
	kill "$(cat "$C/client.pid")"

	vm_type vm 'echo first | dd of=/dev/vda1 conv=fsync'
	vm_cloud instance snapshot create -n one vm
	vm_type vm 'echo later | dd of=/dev/vda1 conv=fsync'
	as ann update -m 512m vm
	refused "only grows" as ann update -m 256m vm
	as ann stop vm
	is "$(as ann wait vm)" 0
	has "$(as ann logs vm)" "guest: power button"

	vm_cloud instance disk add -w vm 16
	vm_cloud instance migration automatic -w vm
	is "$(as ann inspect -f '{{.Node.Name}}' vm)" n1
	vm_cloud instance start -w --snapshot=one vm
	vm_await vm "marked 'first'"
	vm_type vm 'cat /proc/partitions /proc/meminfo >/sizes'
	has "$(vm_file /sizes)" " 16384 vdc"
	is "$(vm_file /sizes | awk '$4 == "vda" { print $3 / 1024 }')" \
		"$(vm_cloud instance disk list -j vm | jq 'select(.boot).size')"
	[ "$(vm_file /sizes | awk '/^MemTotal/ { print $2 }')" -gt 400000 ]
	as ann rm -f vm peer
}

# The guest has no cloud-init, so the test does its part: it installs the keys and runs the boothook.
test_a_guest_follows_the_keys_of_the_account() {
	local name
	vms_begin
	for name in lost later; do ssh-keygen -q -t ed25519 -N '' -C $name -f "$C/$name"; done
	"$TRITON" key add ann "$C/lost.pub" --run-dir "$RUN/1"
	as ann run -d --name vm --network net --runtime=vm -m 256m -p 8080:80 guest
	vm_await vm "guest: ready"
	mkdir "$C/hook"
	vm_file /seed/vendor-data | tail -n +2 | jq -r '.[1].content' >"$C/hook/boot"
	{ vm_file /seed/meta-data | jq -r '."public-keys"[]'; echo "ssh-ed25519 AAAAbyhand me"; } >"$C/hook/keys"
	as ann run -d --name peer --network net -v /hook bb:1 httpd -f -h /hook
	as ann cp "$C/hook/." peer:/hook
	vm_type vm 'mkdir -p /root/.ssh; echo root:x:0:0::/root:/bin/sh >/etc/passwd; wget -q peer/boot peer/keys; mv keys /root/.ssh/authorized_keys; sh boot'
	"$TRITON" key rm ann lost --run-dir "$RUN/1"
	"$TRITON" key add ann "$C/later.pub" --run-dir "$RUN/1"
	until_is 60 "$({ cut -d' ' -f2 "$A/ann/line" "$C/later.pub"; echo AAAAbyhand; } | sort | xargs)" \
		eval 'vm_file /root/.ssh/authorized_keys | grep -o "AAAA[^ ]*" | sort | xargs'
	"$TRITON" key rm ann later --run-dir "$RUN/1"

	if [ -z "${VM_KVM:-}" ]; then
		"$TRITON" datacenter set tenants on --run-dir "$RUN/1"
		refused "emulated-vms on" as ann create --runtime=vm -m 256m guest
		"$TRITON" datacenter set tenants off --run-dir "$RUN/1"
	fi
	as ann rm -fv vm peer
}

test_cloudapi_makes_a_vm_of_a_disk_image() {
	[ -d build/cache/cloudapi/node_modules ] || skip "npm's triton is missing; run packaging/deps"
	vms_begin
	"$TRITON" package add guest 300m --disk 2g --run-dir "$RUN/1"
	as ann import -c 'LABEL triton.vm.firmware=uefi' "$C/guest.raw" uefi
	is "$(vm_cloud instance create -w -j -n cloud -m cloud-init:user-data=hi uefi guest | tail -1 |
		jq -r '"\(.type) \(.brand) \(.state)"')" "virtualmachine kvm running"
	vm_await cloud "$([ "${TEST_LONG:-}" ] && echo "guest: ready" || echo "BdsDxe: starting")"
	as ann rm -f cloud
}
