# shellcheck shell=bash
# A service's address on three nodes, seen from a container and from a laptop on the LAN (place 6).

ann() { as ann "$@"; }
operator() { "$TRITON" "$@" --run-dir "$RUN/1"; }
client() { python3 "$ROOT/test/cluster/lib/service-client.py" "$@"; }
netns_of() { ann inspect -f '/proc/{{.State.Pid}}/ns/net' "$@"; }
vip_of() { ann service inspect -f '{{(index .Endpoint.VirtualIPs 0).Addr}}' "$1" | cut -d/ -f1; }
tasks_of() { ann ps -q --filter "label=com.docker.swarm.service.name=$1"; }
nodes_of() { ann ps --filter "label=com.docker.swarm.service.name=$1" --format '{{.Label "com.triton.node"}}' | sort -u | xargs; }
answering() { for i in 1 2 3; do ! on $i ip neigh show proxy | grep -qw "$1" || echo $i; done | xargs; }

# Its listener closes at the signal.
# shellcheck disable=SC2016
SITE='mkdir /tmp/cgi-bin; cd /tmp; hostname >index.html
	printf "#!/bin/sh\necho; echo \$(hostname) \$REMOTE_ADDR\n" >cgi-bin/who; busybox chmod +x cgi-bin/who
	trap "kill \$!; exit" TERM; httpd -f & wait'
site() { ann service create -q --no-resolve-image --update-monitor 10ms --name "$@" bb:1 sh -c "$SITE" >/dev/null; }

# How many tasks 40 requests reach, and the client's addresses that they see.
survey() { # NETNS ADDRESS
	nsenter --net="$1" curl -sf -m 3 --fail-early "http://$2/cgi-bin/who?[1-40]" | sed 's/::ffff://; s/[][]//g' >"$C/who"
	echo "$(cut -d' ' -f1 "$C/who" | sort -u | wc -l) $(cut -d' ' -f2 "$C/who" | sort -u | xargs)"
}

has_seen() { [ "$(grep -c '^page' "$C/load.$1")" -ge "$2" ]; } # CLIENT PAGES

addresses_begin() {
	LAPTOP=/run/netns/$NS-6
	[ -e "$A/ann" ] || { accounts_begin && account ann && place_create 6; }
	trap 'touch "$C/stop"; for id in $(ann service ls -q); do ann service rm "$id"; done' EXIT
	rm -f "$C/stop" "$C"/load.*
}

test_no_connection_fails_during_an_update_and_a_drain() {
	local inside vip me i loads=()
	addresses_begin
	site web --network net --replicas 3 -p 8080:80 -p 5353:53/udp -p mode=host,published=8081,target=80
	ann run -d --name client --network net -e constraint:node==n1 --init bb:1 sleep 1000
	inside=$(netns_of client) vip=$(vip_of web)
	me=$(ann inspect -f '{{.NetworkSettings.Networks.net.IPAddress}}' client)
	is "$(ann exec client nslookup -type=a web. | sed -n 's/^Address: //p')" "$vip"
	until_is 10 "3 $me" survey "$inside" "$vip"
	for i in 1 2 3; do
		until_is 10 "3 10.77.0.6" survey "$LAPTOP" "10.77.0.$i:8080"
	done
	is "$(survey "$LAPTOP" 10.77.0.2:8081)" "1 10.77.0.6" "mode=host"
	# shellcheck disable=SC2046
	set -- $(netns_of $(tasks_of web))
	is "$(client udp "$inside" "$vip:53" "$@")" "3 $me"
	is "$(client udp "$LAPTOP" 10.77.0.3:5353 "$@")" "3 10.77.0.6"
	has "$(survey "$1" "$vip")" "3 " # also itself

	client load "$inside" "$C/stop" "$vip:80" >"$C/load.in" &
	loads+=($!)
	client load "$LAPTOP" "$C/stop" 10.77.0.{1,2,3}:8080 >"$C/load.out" &
	loads+=($!)
	for i in in out; do until_ok 10 has_seen $i 3; done
	ann service update -q --no-resolve-image --force web
	for i in in out; do until_ok 10 has_seen $i 6; done
	operator node drain n2
	until_is 30 "n1 n3" nodes_of web
	node_stop 3
	serve_start 3
	until_is 10 "3 10.77.0.6" survey "$LAPTOP" 10.77.0.3:8080
	for i in in out; do until_ok 10 has_seen $i 7; done
	touch "$C/stop"
	wait "${loads[@]}"
	operator node activate n2
	for i in in out; do is "$(tail -1 "$C/load.$i")" "failed=[] pages=7"; done
	until_ok 5 eval '! on 6 curl -s -m 3 10.77.0.2:8081' # it has no task

	ann rm -f client
	ann service rm web
	is "$(operator state dump --json | grep -E '"key":"(E|P)/|service:ann')" ""
}

# The site ends at the signal, and would cut off a request that has reached it.
test_the_stop_signal_waits_for_an_open_request() {
	local began
	addresses_begin
	site slow --network net -p 8082:80
	until_is 10 "1 10.77.0.6" survey "$LAPTOP" 10.77.0.1:8082
	# shellcheck disable=SC2016
	on 6 bash -c 'exec 3<>/dev/tcp/10.77.0.1/8082; : >"$1"; read -r -t 60 <&3 || :' - "$C/load.open" &
	until_ok 10 test -e "$C/load.open"
	began=$(date +%s%3N)
	ann service scale -d slow=0
	wait $!
	[ $(($(date +%s%3N) - began)) -ge 2000 ] || fail "the task was stopped at once"
	until_is 30 "" tasks_of slow
}

gateways_of() { nsenter --net="$1" ip neigh | awk '$1 == "10.96.0.1" || $1 == "fd96::1" { print $1, $5 }' | sort; } # NETNS
gateways_ask() { # NETNS
	nsenter --net="$1" sh -c 'ip neigh flush all; busybox ping -c1 -W1 10.96.0.1 & busybox ping -c1 -W1 fd96::1; wait'
}

# Sockets with unsent data keep a dead container's namespace and link for minutes. If it asks for
# its gateway, the answer goes to its MAC, which by then is on another node.
test_a_moved_container_keeps_the_gateway_of_its_new_node() {
	local old new before
	addresses_begin
	ann network create --ipv6 --subnet 10.96.0.0/24 --subnet fd96::/64 moves
	ann run -d --name mover --network moves -p 8083:80 --restart always -e 'constraint:node==~n2' --init bb:1 sleep 1000
	exec {old}<"$(netns_of mover)"
	operator node drain n2
	until_ok 30 eval '[[ $(ann ps -f name=^mover -f status=running --format "{{.Label \"com.triton.node\"}}") == n[13] ]]'
	operator node activate n2
	new=$(netns_of mover)
	until_ok 10 eval 'gateways_ask "$new"; [ "$(gateways_of "$new" | wc -w)" = 4 ]'
	before=$(gateways_of "$new")
	sleep 1.1 # the kernel keeps a younger entry anyway
	gateways_ask "/proc/self/fd/$old" || :
	is "$(gateways_of "$new")" "$before"
	ann rm -f mover
}

test_a_source_port_that_led_to_a_lost_task_works_again() {
	local from_one_port=(on 6 curl -sSf -m 4 --local-port 20000 10.77.0.1:8080)
	addresses_begin
	site web --network net -p 8080:80 --constraint 'node.hostname==~n3'
	until_ok 10 on 6 curl -sf -m 1 10.77.0.1:8080
	link_down 3
	! "${from_one_port[@]}" || fail "a task that is cut off has answered"
	until_ok 30 on 6 curl -sf -m 1 10.77.0.1:8080
	until_ok 5 "${from_one_port[@]}" || "${from_one_port[@]}"
}

# This comes last, because its pool stays and takes all published ports.
test_the_pool_address_outlives_its_node() {
	local address=10.77.0.150 first next load
	addresses_begin
	operator network add lan --subnet 10.77.0.0/24 --range 10.77.0.150-10.77.0.151 --nodes n2,n3
	site web --replicas 3 -p 80:80
	is "$(vip_of web)" $address
	until_is 10 "3 10.77.0.6" survey "$LAPTOP" $address
	on 6 busybox ping -c 1 -W 3 $address
	first=$(answering $address) next=$((5 - first))

	client load "$LAPTOP" "$C/stop" $address:80 >"$C/load.out" &
	load=$!
	until_ok 10 has_seen out 3
	operator node drain "n$first"
	until_is 10 $next answering $address
	until_is 10 "3 10.77.0.6" survey "$LAPTOP" $address
	touch "$C/stop"
	wait $load
	has "$(cat "$C/load.out")" "failed=[] "

	# A client that missed the announcement. The former node must not pass it on to the new one.
	on "$first" ip neigh replace $address lladdr 02:00:00:00:00:01 dev e0
	on 6 ip neigh replace $address lladdr "02:00:0a:4d:00:0$first" dev e0
	until_is 5 "3 10.77.0.6" survey "$LAPTOP" $address
	on 6 ip neigh del $address dev e0
	on "$first" ip neigh del $address dev e0
	operator node activate "n$first"
	is "$(answering $address)" $next
	[ "${TEST_LONG:-}" ] || return 0

	node_stop $next # its kernel still answers, until the watchdog hears the successor
	link set $next 1 cut=1 && link set 1 $next cut=1
	until_is 40 "$first" answering $address
	until_is 30 "3 10.77.0.6" survey "$LAPTOP" $address
}
