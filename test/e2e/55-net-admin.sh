# shellcheck shell=bash
# The grant net-admin, and the other keys that compose files of VPNs and name servers have.

account() { "$TRITON" account "$@" --run-dir "$RUN"; }
VPN=(--cap-add NET_ADMIN --device /dev/net/tun)

test_a_grant_opens_the_own_network_until_it_is_denied() {
	local remedy="triton account allow me net-admin"
	[ -c /dev/net/tun ] || skip "there is no /dev/net/tun"
	refused "NET_ADMIN*$remedy" docker create --cap-add net_admin busybox
	refused "/dev/net/tun*$remedy" docker create --device /dev/net/tun busybox
	has "$(docker create -v /dev/net/tun:/dev/net/tun busybox 2>&1)" "$remedy"
	refused "use net-admin, nesting, overcommit or unfiltered" account allow me everything
	refused "no account nobody" account allow nobody net-admin
	account allow me net-admin
	has "$(account show me)" "Grants*net-admin"
	refused "operator accounts" docker create "${VPN[@]}" --device /dev/null busybox
	refused "operator accounts" docker create "${VPN[@]}" --network host busybox
	refused "allow other net-admin" as other docker create "${VPN[@]}" busybox

	docker run -d --name vpn --restart always "${VPN[@]}" --cap-add SYS_MODULE \
		--sysctl net.ipv4.conf.all.src_valid_mark=1 --sysctl net.ipv4.fwmark_reflect=1 \
		busybox sleep 300 2>"$TMP/said"
	has "$(cat "$TMP/said")" "SYS_MODULE has no effect"
	docker exec vpn sh -ec 'ip addr add 192.0.2.7/32 dev lo; tunctl -t tap0; ip link set tap0 up'
	is "$(docker run --rm --network container:vpn --sysctl net.ipv4.ip_forward=1 \
		-v /dev/net/tun:/dev/net/tun busybox \
		sh -ec 'test -c /dev/net/tun; : <>/dev/net/tun; cat /proc/sys/net/ipv4/ip_forward')" 1

	has "$(account deny me net-admin)" "keep it until they stop*: vpn"
	refused "$remedy" docker restart -t 0 vpn
	docker exec vpn ip addr add 192.0.2.8/32 dev lo
	kill -KILL "$(inspect vpn '{{.State.Pid}}')" # the restart policy does not bring it back
	wait_for 20 eval 'inspect vpn {{.State.Error}} | grep -q "$remedy"'
	account allow me net-admin
	docker restart -t 0 vpn
	docker exec vpn ip addr add 192.0.2.9/32 dev lo
	is "$(account deny me net-admin --json | jq -c '[.allowed, .running]')" '[false,["vpn"]]'
}

test_a_container_without_its_address_joins_and_leaves_networks() {
	account allow me net-admin
	docker network create second
	docker run -d --name bare --cap-add NET_ADMIN busybox sleep 300
	docker exec bare ip addr flush dev eth0
	timeout 20 docker network connect --gw-priority -1 second bare
	has "$(docker exec bare ip -o -4 addr)" eth1
	timeout 20 docker network disconnect second bare
	docker rm -f bare
	docker network rm second
}

test_net_admin_passes_no_filter() {
	local forged
	account allow me net-admin
	docker network create --subnet 10.61.0.0/24 n
	docker run -d --name open --network n --ip 10.61.0.2 busybox httpd -f -p 80
	docker run -d --name db --network n --ip 10.61.0.3 -l com.triton.firewall=on \
		--cap-add NET_ADMIN busybox httpd -f -p 80
	docker run -d --name admin --network n --cap-add NET_ADMIN busybox sleep 300
	as other docker network create --subnet 10.62.0.0/24 theirs
	as other docker run -d --name theirs --network theirs --ip 10.62.0.2 busybox sleep 300
	wait_for 10 docker exec admin nc -w 1 10.61.0.2 80 -e true
	forged=$(docker exec admin sh -ec '
		reaches() { ping -c 1 -W 1 "$@" >/dev/null && echo yes || echo no; }
		ip addr add 10.61.0.77/24 dev eth0
		nc -w 1 10.61.0.3 80 -e true 2>/dev/null && echo yes || echo no
		reaches 10.61.0.2
		ip route add 10.62.0.2 dev eth0
		reaches 10.62.0.2
		reaches -I 10.61.0.77 10.61.0.2
		ip link set eth0 address 02:00:00:00:00:77
		reaches 10.61.0.2')
	is "${forged//$'\n'/ }" "no yes no no no" "guarded port, neighbour, other account, forged address and MAC"
	as other docker rm -f theirs
	as other docker network rm theirs
	docker rm -f open db admin
	docker network rm n
	account deny me net-admin
}

test_interfaces_get_the_names_that_were_asked_for() {
	local name=com.docker.network.endpoint.ifname n
	named() { docker exec box ip -o -4 addr | awk '$2 != "lo" { print $2, substr($4, 1, 5) }' | sort | xargs; }
	for n in 1 2 3 4; do docker network create --subnet "10.7$n.0.0/24" "n$n"; done
	docker create --name box --network n1 busybox sleep 300
	docker network connect --driver-opt $name=eth0 n2 box
	docker start box
	refused "eth1 is taken by network n1" docker network connect --driver-opt $name=eth1 n3 box
	refused "invalid interface name" docker network connect --driver-opt $name=a/b n3 box
	docker network connect --driver-opt $name=wan n3 box
	docker network connect n4 box
	is "$(named)" "eth0 10.72 eth1 10.71 eth4 10.74 wan 10.73"
	docker network disconnect n3 box
	docker restart -t 0 box
	is "$(named)" "eth0 10.72 eth1 10.71 eth2 10.74"
	docker rm -f box
	docker network rm n1 n2 n3 n4
}

test_what_docker_on_linux_ignores() {
	local own
	busybox_tar | docker import -c 'VOLUME ["/sys/fs/cgroup", "/sys/kernel", "/dev/shm"]' - systemd
	own=$(run ls /sys/fs/cgroup)
	is "$(docker run --rm systemd /bin/ls /sys/fs/cgroup)" "$own"
	is "$(docker run --rm -v /sys/fs/cgroup:/sys/fs/cgroup:ro busybox ls /sys/fs/cgroup)" "$own"
	has "$(api POST /containers/create -d '{"Image":"busybox","HostConfig":{"CpuCount":2,"CpuPercent":50}}')" \
		"Id*no effect on Linux"
	docker rmi systemd
}
