# shellcheck shell=bash
# nodes 0
# Large packets on every path into a container (lib/large-packets.py), where links have unequal MTUs.
# The nodes reach each other through the router, place 9. Their clients, at place 6, are on an
# Ethernet of their own. With WireGuard in the kernel, each check runs with encryption too.
# shellcheck disable=SC1091
. test/cluster/lib/door.sh

IDLE=(--init --network net bb:1 sleep 1d)
PORTS=(-p 8001:80 -p 8001:80/udp)

node_plug() { # I MTU
	ip netns add "$NS-$1"
	on 9 ip -batch - <<-END
		link add to$1 mtu $2 up type veth peer name e0 mtu $2 netns $NS-$1
		address add 10.77.0.254/32 dev to$1
		route add 10.77.0.$1 dev to$1
	END
	on 6 ip link add "to$1" up master lan type veth peer name lan netns "$NS-$1"
	on "$1" ip -batch - <<-END
		link set lo up
		link set e0 up
		link set lan up
		address add 10.77.0.$1 peer 10.77.0.254 dev e0
		route add 10.77.0.0/24 via 10.77.0.254
		address add 192.0.2.$1/24 dev lan
		address add 2001:db8:77::$1/64 dev lan nodad
		route add default via 192.0.2.6
		route add default via 2001:db8:77::6
	END
}

rack_create() { # MTU MTU: of the two nodes' links to the router
	trap 'cluster_destroy; rm -rf "${C:?}"/[12] "${RUN:?}"/[12]' EXIT
	ip netns add "$NS-9"
	ip netns add "$NS-6"
	on 9 sysctl -qw net.ipv4.ip_forward=1
	on 6 ip -batch - <<-END
		link set lo up
		link add lan up type bridge
		address add 192.0.2.6/24 dev lan
		address add 2001:db8:77::6/64 dev lan nodad
	END
	node_plug 1 "$1"
	node_plug 2 "$2"
	NODES=2
	serve_start 1
	join 2
	busybox_image
	operator network add lan --subnet 192.0.2.0/24 --range 192.0.2.100-192.0.2.103
	operator system add "$(door_image)"
	operator account domain add operator example.test
	operator door enable --acme none --trusted-proxy 192.0.2.0/24
	operator fwrule add 'FROM any TO all vms ALLOW tcp PORT 80'
	operator fwrule add 'FROM any TO all vms ALLOW udp PORT 80'
}

run_on() { # I NAME OPTION...
	docker_at 1 run -d --name "$2" -e "constraint:node==n$1" "${@:3}" "${IDLE[@]}"
}

containers_create() { # I J OPTION...: the servers run on node I, a neighbour on node J
	local private=(-l triton.network.public=none)
	docker_at 1 network create --ipv6 "${@:3}" net
	run_on "$1" port "${private[@]}" "${PORTS[@]}" -l triton.http.host=large.example.test -l triton.http.port=80
	run_on "$1" guarded "${private[@]}" "${PORTS[@]//8001/8002}" -l com.triton.firewall=on
	run_on "$1" pool -p 192.0.2.100:80:80 -p 192.0.2.100:80:80/udp
	run_on "$2" neighbour "${private[@]}"
	docker_at 1 service create -d --no-resolve-image --name service --constraint "node.hostname==n$1" \
		"${private[@]}" "${PORTS[@]//8001/8003}" "${IDLE[@]}"
	until_ok 20 netns_of service
}

netns_of() { docker_at 1 inspect -f '/proc/{{.State.Pid}}/ns/net' "$(docker_at 1 ps -q -f "name=^$1")"; }

paths() {
	local client=/run/netns/$NS-6 name i address number=8001 neighbour
	local -A at
	for name in port guarded service pool; do at[$name]=$(netns_of $name); done
	neighbour=$(netns_of neighbour)
	for name in port guarded service; do
		for address in {192.0.2.,2001:db8:77::}{1,2}; do
			echo "$name tcp,udp $client $address $number ${at[$name]}"
		done
		number=$((number + 1))
	done
	for i in 1 2; do echo "door tcp $client 192.0.2.$i 80 ${at[port]}"; done
	echo "pool tcp,udp $client 192.0.2.100 80 ${at[pool]}"
	for name in port guarded; do
		for address in $(docker_at 1 inspect -f \
			'{{with .NetworkSettings.Networks.net}}{{.IPAddress}} {{.GlobalIPv6Address}}{{end}}' $name); do
			echo "neighbour-$name tcp,udp $neighbour $address 80 ${at[$name]}"
		done
	done
	address=$(docker_at 1 service inspect -f '{{(index .Endpoint.VirtualIPs 0).Addr}}' service)
	echo "neighbour-service tcp,udp $neighbour ${address%/*} 80 ${at[service]}"
}

all_paths_carry() {
	local setting settings=off
	[ ! -d /sys/module/wireguard ] || settings='on off'
	paths >"$C/paths"
	for setting in $settings; do
		operator datacenter set encryption "$setting"
		python3 test/cluster/lib/large-packets.py <"$C/paths"
	done
}

test_a_vpn_is_too_narrow_for_the_least_mtu_of_containers() {
	rack_create 1280 1280
	# The client's firewall drops the ICMP errors about TCP.
	on 6 nft 'table ip client { chain input { type filter hook input priority 0
		icmp type destination-unreachable @th,136,8 6 drop; }; }'
	containers_create 1 2
	all_paths_carry
}

test_a_router_between_the_nodes_is_narrower_than_their_links() {
	rack_create 1500 1500
	for i in 1 2; do
		on 9 ip route replace 10.77.0.$i dev to$i mtu lock 1400
		on $i ip route replace 10.77.0.0/24 via 10.77.0.254 mtu 1400 # as they would learn
	done
	containers_create 1 2
	all_paths_carry
}

test_a_network_is_narrower_than_the_nodes() {
	rack_create 1500 1500
	containers_create 1 1 -o com.docker.network.driver.mtu=1300
	all_paths_carry
}

test_the_servers_node_is_narrower() {
	rack_create 1400 1500
	containers_create 1 2
	all_paths_carry
}

test_the_servers_node_is_wider() {
	rack_create 1500 1400
	containers_create 1 2
	all_paths_carry
}
