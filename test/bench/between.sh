# shellcheck shell=bash
# The part `between` of test/bench/nodes: requests from a container on node 2 to one on node 1,
# beside VXLAN built by hand. `container` is in a network without a service, which needs no
# conntrack. `task` and `service` are a task's own address and its service's. As in network.sh,
# client and server are the machine's own programs, so only the path differs. BETWEEN_KINDS picks
# some of lasting, short and stream.
# shellcheck disable=SC1091
. test/bench/rounds.sh

declare -A between_from=() between_to=() between_server=()

between_netns() { docker_at 1 inspect -f '/proc/{{.State.Pid}}/ns/net' "$1"; }
between_address() {
	docker_at 1 inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$1"
}
between_task() { docker_at 1 ps -q --filter name=between.1 | grep .; }

# Each case has a server of its own, whose CPU time is the case's.
between_case() { # CASE CLIENT'S-NETNS SERVER'S-NETNS ADDRESS
	local port=$((7000 + ${#between_server[@]}))
	cat >"$C/between/$1.conf" <<-END
		daemon off; master_process off; pid $C/between/pid; events {}
		http {
			$(printf "%s_temp_path $C/between; " client_body proxy fastcgi uwsgi scgi)
			access_log off; keepalive_requests 1000000;
			server {
				listen $port; root $C/between;
				location /stream { sendfile on; }
				location /short { keepalive_timeout 0; alias $C/between/lasting; }
			}
		}
	END
	setpriv --pdeathsig KILL nsenter --net="$3" taskset -c "$SERVER_CPU" \
		nginx -e /dev/null -c "$C/between/$1.conf" &
	between_server[$1]=$! between_from[$1]=$2 between_to[$1]=$4:$port
	until_ok 20 within "$2" curl -sfI -m 2 "http://$4:$port/short"
}

between_start() {
	local network task client vip
	mkdir "$C/between"
	head -c 4096 /dev/urandom >"$C/between/lasting"
	head -c 16M /dev/zero >"$C/between/stream"
	by_hand 1 2 && by_hand 2 1
	for network in plain balanced; do
		docker_at 1 network create $network
		docker_at 1 run -d --name "from-$network" --network $network -e constraint:node==n2 \
			bb:1 sleep 4000
	done
	docker_at 1 run -d --name to-plain --network plain -e constraint:node==n1 bb:1 sleep 4000
	docker_at 1 service create -d --no-resolve-image --name between --network balanced \
		--constraint node.hostname==n1 --stop-signal KILL bb:1 sleep 4000
	until_ok 20 between_task
	task=$(between_task) client=$(between_netns from-balanced)
	vip=$(docker_at 1 service inspect -f '{{(index .Endpoint.VirtualIPs 0).Addr}}' between)
	between_case hand "/run/netns/$NS-end-2" "/run/netns/$NS-end-1" 192.168.99.1
	between_case container "$(between_netns from-plain)" "$(between_netns to-plain)" \
		"$(between_address to-plain)"
	between_case task "$client" "$(between_netns "$task")" "$(between_address "$task")"
	between_case service "$client" "$(between_netns "$task")" "${vip%/*}"
}

between_stop() {
	kill "${between_server[@]}"
	docker_at 1 service rm between
	docker_at 1 rm -f from-plain from-balanced to-plain
	by_hand_remove 1 2
	rm -r "$C/between"
}

between_server_ns() { cut -d' ' -f1 "/proc/${between_server[$1]}/schedstat"; } # CASE

between_wrk() { # CASE
	on_client_cpu nsenter --net="${between_from[$1]}" wrk -t 1 -c "$connections" \
		-d "${NETWORK_SECONDS:-2}" "http://${between_to[$1]}/$kind" |
		awk '/requests in/ { count = $1 } /^Requests.sec/ { print $2, count }'
}

# Adds the CPU time of client and server. A veth's packets are processed on their sender's time.
between_round() { # CASE; asks for $kind on $connections
	local TIMEFORMAT='%3U %3S' before result
	before=$(between_server_ns "$1")
	result=$({ time between_wrk "$1"; } 2>&1 | xargs)
	awk -v server=$(($(between_server_ns "$1") - before)) \
		'NF == 4 { printf "%s %s %.0f\n", $1, $2, ($3 + $4) * 1e6 + server / 1000 }' <<<"$result"
}

part_between() {
	local kind connections cases=(hand container task service)
	between_start >/dev/null
	for kind in ${BETWEEN_KINDS:-lasting short stream}; do
		connections=16
		[ $kind != stream ] || connections=1
		rounds_compare "$kind (goal 0.9)" between_round "${cases[@]}"
		rounds_compare_at_once "$kind, all at once" between_round "${cases[@]}"
	done
	between_stop >/dev/null
}
