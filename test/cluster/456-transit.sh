# shellcheck shell=bash
# nodes 0
# Ports that cross their network without state, through the life of a container and an upgrade.
# test/unit/overlay/transit_test.c has the guarantees of that path. The client is at place 6.

operator() { "$TRITON" "$@" --run-dir "$RUN/1"; }
echoed() { on 6 timeout 2 bash -c "exec 3<>/dev/tcp/${1/://}; echo $2 >&3; head -n 1 <&3"; } # ADDRESS:PORT WORD

echo_server() { # NAME ADDRESS:PORT; on a network of its own
	docker_at 1 network create "$1"
	docker_at 1 run -d --name "$1" --network "$1" --stop-timeout 0 -p "$2:80" bb:1 busybox nc -ll -p 80 -e busybox cat
}

# Opens a connection that stays until the test ends. said() sends a word there and back.
declare -A to_server from_server
hold() { # ADDRESS:PORT
	local to from
	until_is 20 ready echoed "$1" ready
	rm -f to from && mkfifo to from
	on 6 timeout 200 busybox nc "${1%:*}" "${1#*:}" <to >from &
	exec {to}>to {from}<from
	to_server[$1]=$to from_server[$1]=$from
	is "$(said "$1" open)" open
}
said() { # ADDRESS:PORT WORD
	local answer
	echo "$2" >&"${to_server[$1]}" && read -rt 20 answer <&"${from_server[$1]}" && echo "$answer"
}

is_untracked() { # NAME ADDRESS:PORT: a new connection leaves no trace in its network's conntrack
	local netns port
	netns=$RUN/1/netns/$(docker_at 1 network inspect -f '{{.Id}}' "$1")
	port=$(on 6 python3 -c 'import socket, sys
with socket.create_connection(sys.argv[1].split(":"), 20) as s:
    s.send(b"x\n")
    assert s.recv(2) == b"x\n"
    print(s.getsockname()[1])' "$2") || fail "$2 does not answer"
	nsenter --net="$netns" grep -q " sport=$port " /proc/net/nf_conntrack && echo no || echo yes
}

test_open_connections_outlive_an_upgrade_a_restart_and_guarding() {
	local -A at=([port]=10.77.0.1:8080 [pool]=10.77.0.100:80)
	local released name netns
	released=$("$ROOT/test/compat/build-release" 8c67e3e) || skip "it needs the git history"
	cp "$released/triton" "$TRITON-released"
	NODES=1 TRITON=$TRITON-released cluster_create
	place_create 6
	cd "$C" || return
	operator network add lan --subnet 10.77.0.0/24 --range 10.77.0.100-10.77.0.103
	for name in port pool; do
		echo_server $name "${at[$name]}"
		hold "${at[$name]}"
	done

	node_stop 1
	serve_start 1
	for name in port pool; do
		is "$(said "${at[$name]}" upgraded) $(is_untracked $name "${at[$name]}")" "upgraded yes"
		docker_at 1 restart $name
		hold "${at[$name]}"
		is "$(is_untracked $name "${at[$name]}")" yes "$name after its restart"
	done
	is "$(on 1 ip rule show priority 7400)" '' "routing rules of a pool without a gateway"

	node_stop 1
	serve_start 1
	operator fwrule add 'FROM ip 10.77.0.6 TO all vms BLOCK tcp PORT 80 PRIORITY 1'
	operator fwrule add 'FROM all vms TO any BLOCK tcp PORT all'
	for name in port pool; do
		is "$(said "${at[$name]}" again) $(is_untracked $name "${at[$name]}")" "again yes"
		operator fwrule guard $name
		until_ok 20 eval "! echoed ${at[$name]} blocked"
		is "$(said "${at[$name]}" guarded)" guarded
	done

	echo_server moved 10.77.0.1:8081
	until_is 20 before echoed 10.77.0.1:8081 before
	docker_at 1 network disconnect moved moved
	docker_at 1 network connect moved moved
	until_is 10 after echoed 10.77.0.1:8081 after

	# Compose keeps a container's address. Its old link outlives it for as long as this descriptor.
	place_create 2
	join 2
	docker_at 1 network create --subnet 172.30.0.0/24 kept
	for name in n1 n2 n1; do
		docker_at 1 rm -f kept
		docker_at 1 run -d --name kept --network kept --ip 172.30.0.50 -p 8082:80 -e constraint:node==$name \
			-l triton.network.public=none bb:1 busybox nc -ll -p 80 -e busybox cat
		exec {netns}<"/proc/$(docker_at 1 inspect -f '{{.State.Pid}}' kept)/ns/net"
		until_is 20 $name echoed 10.77.0.1:8082 $name
		until_is 20 $name echoed 10.77.0.2:8082 $name
	done
	exec {netns}<&-
}
