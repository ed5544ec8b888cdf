# shellcheck shell=bash
# nodes 0
# The fast paths beside the kernel's own way, under drawn faults (lib/fast-paths.py). Nodes 1 and 2
# have them, and nodes 3 and 4 have no BPF. The clients are behind the LAN's router, place 9.
# shellcheck disable=SC1091
. test/cluster/lib/door.sh

# In place of lib.sh's: a node caches nothing on a TAP device, so a veth pair leads to the wire.
place_create() { # I
	local wire=wire$1
	ip netns add "$NS-$1" && ip netns add "$NS-$wire" && link add "$1" "/run/netns/$NS-$wire" || return 1
	on "$wire" ip -batch - <<-END
		link add br0 up type bridge
		link add node up master br0 type veth peer name e0 netns $NS-$1
		link set e0 up master br0
	END
	on "$1" ip -batch - <<-END
		link set lo up
		link set e0 up address 02:00:0a:4d:00:0$1
		addr add 10.77.0.$1/24 dev e0
		route add default via 10.77.0.254
	END
}

clients_create() {
	place_create 9
	on 9 ip addr add 10.77.0.254/24 dev e0
	on 9 sysctl -qw net.ipv4.ip_forward=1
	ip netns add "$NS-clients"
	on 9 ip link add clients up type veth peer name e0 netns "$NS-clients"
	on 9 ip addr add 10.78.0.1/16 dev clients
	on clients ip link set e0 up
	on clients ip link set lo up
	printf 'addr add %s/16 dev e0\n' 10.78.0.{2..254} 10.78.1.{1,2} | on clients ip -batch -
	on clients ip route add default via 10.78.0.1
}

# Each side's first node is a manager, which has a door.
nodes_join() {
	local i without_bpf=$C/without-bpf join=(--join 10.77.0.1:2377 --token)
	printf '#!/bin/sh\nexec python3 %q %q "$@"\n' "$ROOT/test/cluster/lib/without-bpf.py" "$TRITON" >"$without_bpf"
	chmod +x "$without_bpf"
	for i in 2 3 4; do place_create $i; done
	serve_start 2 "${join[@]}" "$(token 1 --worker)"
	TRITON=$without_bpf serve_start 3 "${join[@]}" "$(token 1)"
	TRITON=$without_bpf serve_start 4 "${join[@]}" "$(token 1 --worker)"
}

test_clients_and_servers_notice_nothing() {
	local rounds=2 # a replacement comes third, and can take a minute
	[ ! "${TEST_LONG:-}" ] || rounds=24
	NODES=1 cluster_create
	clients_create
	nodes_join
	operator network add lan --subnet 10.77.0.0/24 --gateway 10.77.0.254 --range 10.77.0.100-10.77.0.109
	operator system add "$(door_image)"
	operator account domain add operator example.test
	operator door enable --acme none --trusted-proxy 10.78.0.0/16
	python3 test/cluster/lib/fast-paths.py "$RUN" "$NS" "${SEED:-1}" "${FAST_ROUNDS:-$rounds}" "$TRITON" \
		"$ROOT/build/harness/link" "$C/link.sock"
}
