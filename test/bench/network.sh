# shellcheck shell=bash
# The part `network` of test/bench/run: what each way from the LAN into a container costs. The
# servers are the machine's own programs, started in each network namespace, so only the path
# differs. `bare` is one veth pair into a namespace without a firewall. The flow cache leaves a
# link with an ingress qdisc alone, so `port-untuned` is a published port as with --no-tuning.

read -ra NETWORK_CASES <<<"${NETWORK_PATHS:-bare own port port-untuned port-uncached dockerd}"
NETWORK_SERVICES=${NETWORK_SERVICES:-nginx redis stream connections neighbour host}
NETWORK_SECONDS=${NETWORK_SECONDS:-2} # of a round; the first packets of a connection are not cached
declare -A NETWORK_AT=([bare]=198.51.100.1 [own]=192.0.2.100 [port]=192.0.2.1
	[port-untuned]=198.18.0.1 [port-uncached]=198.18.0.11 [dockerd]=203.0.113.1
	[host]=192.0.2.12 [host-untuned]=198.18.0.12)
# A network's stateless path serves each published number once.
declare -A NETWORK_PORT=([port-untuned]=7002)
network_port() { echo $((${NETWORK_PORT[$1]:-7000} + ${2:-0})); } # CASE [1: that of Redis]
network_url() { echo "http://${NETWORK_AT[$1]}:$(network_port "$1")/$2"; } # CASE PAGE

network_pid() { "$1" inspect -f '{{.State.Pid}}' "$2"; }    # ours|peer CONTAINER

declare -A network_pids
network_serve() { # NETNS CASE
	local run=(setpriv --pdeathsig KILL nsenter --net="$1" taskset -c "$SERVER_CPU")
	"${run[@]}" nginx -e /dev/null -c "$E2E/nginx.conf" &
	network_servers+=($!)
	"${run[@]}" redis-server --port 7001 --protected-mode no --save '' >/dev/null &
	network_servers+=($!)
	network_pids[$2]=${network_servers[*]: -2}
}

network_container() { # ours|peer NAME ADDRESS FLAG...
	"$1" run -d --name "$2" -p "$3:$(network_port "$2")-$(network_port "$2" 1):7000-7001" \
		"${@:4}" busybox sleep 3000 >/dev/null &&
		network_serve "/proc/$(network_pid "$1" "$2")/ns/net" "$2"
}

network_wire() { # NETNS NAME PREFIX
	local ip=(nsenter --net="$1" ip)
	"${ip[@]}" link add "$2" type veth peer name "$2" netns "$OUT" &&
		{ [ "$2" != untuned ] || nsenter --net="$1" tc qdisc add dev "$2" ingress; } &&
		"${ip[@]}" addr add "$3.1/24" dev "$2" && "${ip[@]}" link set "$2" up &&
		outside ip addr add "$3.2/24" dev "$2" && outside ip link set "$2" up
}

# As on a kernel without BPF. The node restores neither before it restarts.
network_uncache() { # NETWORK
	local enter=(nsenter --net="$RUN/netns/$(ours network inspect -f '{{.Id}}' "$1")") link
	for link in $("${enter[@]}" tc qdisc show | awk '$2 == "clsact" { print $5 }'); do
		"${enter[@]}" tc qdisc del dev "$link" clsact
	done
}

network_configure() {
	cat >"$E2E/nginx.conf" <<-END
		daemon off; master_process off; pid $E2E/nginx.pid; events {}
		http {
			$(printf "%s_temp_path $E2E/pages; " client_body proxy fastcgi uwsgi scgi)
			access_log off; keepalive_requests 1000000;
			server {
				listen 7000; root $E2E/pages;
				location /stream { sendfile on; }
				location /once { keepalive_timeout 0; alias $E2E/pages/page; }
			}
		}
	END
}

network_start() {
	local bare name
	mkdir -p "$E2E/pages" && head -c 4096 /dev/urandom >"$E2E/pages/page" &&
		head -c 16M /dev/zero >"$E2E/pages/stream" && network_configure || return 1
	ours run -d --name bare --network none busybox sleep 3000 >/dev/null &&
		bare=/proc/$(network_pid ours bare)/ns/net && network_wire "$bare" plain 198.51.100 &&
		network_serve "$bare" bare && network_wire "/run/netns/$PEER" dockerd 203.0.113 &&
		network_wire "/run/netns/$NS" untuned 198.18.0 &&
		inside ip addr add 198.18.0.11/24 dev untuned &&
		inside ip addr add 198.18.0.12/24 dev untuned &&
		inside ip addr add 192.0.2.12/24 dev e2e-up &&
		"$TRITON" network add bench --subnet 192.0.2.0/24 --range 192.0.2.100 \
			--run-dir "$RUN" >/dev/null && ours network create uncached >/dev/null &&
		network_container ours own 192.0.2.100 && network_container ours port 192.0.2.1 &&
		network_container ours port-untuned 198.18.0.1 &&
		network_container ours port-uncached 198.18.0.11 --network uncached &&
		network_container peer dockerd 203.0.113.1 &&
		ours run -d --name to-port busybox sleep 3000 >/dev/null &&
		ours run -d --name to-port-uncached --network uncached busybox sleep 3000 >/dev/null &&
		network_uncache uncached && network_serve "/run/netns/$NS" host || return 1
	for name in port port-uncached; do
		NETWORK_AT[to-$name]=$(network_pid ours "to-$name")
		NETWORK_AT[inner-$name]=$(ours inspect "$name" \
			-f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}')
	done
	outside ip link set plain mtu 1450 && outside ip link set dockerd mtu 1450 # as triton's
}

network_stop() {
	kill "${network_servers[@]}"
	wait "${network_servers[@]}"
	ours rm -f bare own port port-untuned port-uncached to-port to-port-uncached
	peer rm -f dockerd
	ours network rm uncached
	"$TRITON" network remove bench --run-dir "$RUN"
	inside ip addr del 192.0.2.12/24 dev e2e-up
	outside ip link del untuned
	outside ip link del dockerd
} &>/dev/null

network_servers_us() { # CASE
	xargs printf '/proc/%s/schedstat\n' <<<"${network_pids[${1/host-*/host}]}" | xargs cat |
		awk '{ ns += $1 } END { printf "%.0f\n", ns / 1000 }'
}

# Adds the CPU time of client and server. A veth's packets are processed on their sender's time.
network_round() { # CASE; runs network_$service
	local TIMEFORMAT='%3U %3S' before result
	before=$(network_servers_us "$1")
	result=$({ time "network_$service" "$1"; } 2>&1 | xargs)
	awk -v servers=$(($(network_servers_us "$1") - before)) \
		'NF == 4 { printf "%s %s %.0f\n", $1, $2, ($3 + $4) * 1e6 + servers }' <<<"$result"
}

network_wrk() { # URL CONNECTIONS COMMAND...
	"${@:3}" taskset -c "$CLIENT_CPU" wrk -t 1 -c "$2" -d "$NETWORK_SECONDS" "$1" |
		awk '/requests in/ { count = $1 } /^Requests.sec/ { print $2, count }'
}

network_nginx() { network_wrk "$(network_url "$1" page)" 16 outside; }
network_host() { network_nginx "$1"; }
network_connections() { network_wrk "$(network_url "$1" once)" 16 outside; }
network_stream() { network_wrk "$(network_url "$1" stream)" 1 outside; }
network_redis() {
	local count=$((20000 * NETWORK_SECONDS))
	outside taskset -c "$CLIENT_CPU" redis-benchmark -h "${NETWORK_AT[$1]}" -p "$(network_port "$1" 1)" \
		-t get -c 16 -n "$count" --csv | awk -F '"' -v n="$count" '$2 == "GET" { print $4, n }'
}
network_neighbour() {
	network_wrk "http://${NETWORK_AT[inner-$1]}:7000/page" 16 nsenter -n -t "${NETWORK_AT[to-$1]}"
}

part_network() {
	local network_servers=() service
	if network_start && until_ok 10 outside redis-cli -h 203.0.113.1 -p 7001 ping; then
		for service in $NETWORK_SERVICES; do
			case $service in
			neighbour) rounds_compare "nginx from a neighbour" network_round port-uncached port ;;
			host) rounds_compare "nginx on the host" network_round host-untuned host ;;
			*)
				rounds_compare "$service, requests/s" network_round "${NETWORK_CASES[@]}"
				rounds_compare_at_once "$service, all at once" network_round "${NETWORK_CASES[@]}" ;;
			esac
		done
	else
		echo "bench: the servers did not start"
	fi
	network_stop
}
