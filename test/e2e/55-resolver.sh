# shellcheck shell=bash
# Names and addresses that Docker promises inside a container: 127.0.0.11, --dns, host-gateway.

idle() { docker run -d --name "$@" busybox sleep 1000 >/dev/null; } # NAME FLAG...
address() { inspect "$1" "{{.NetworkSettings.Networks.$2.IPAddress}}"; } # CONTAINER NETWORK
netns_of() { echo "/proc/$(inspect "$1" '{{.State.Pid}}')/ns/net"; }

lookup() { # CONTAINER NAME [udp|tcp]: at 127.0.0.11
	nsenter --net="$(netns_of "$1")" python3 test/cluster/lib/ask-dns.py 127.0.0.11 "$2" \
		"${3:-udp}" A | cut -d' ' -f2
}

name_server() { # NETNS ADDRESS: until the test ends
	nsenter --net="$1" python3 test/e2e/lib/name-server.py "$2" >"$TMP/server" &
	server=$!
	trap 'kill "$server"; rm -rf "$TMP"' EXIT
	wait_for 20 grep -q ready "$TMP/server"
}

test_127_0_0_11_follows_the_networks_of_a_container() {
	docker network create first >/dev/null
	docker network create --internal second >/dev/null
	idle MixedCase --network first --network second
	idle asker
	docker network connect first asker
	is "$(lookup asker MixedCase)" "$(address MixedCase first)"
	docker network disconnect bridge asker
	is "$(lookup asker mixedcase tcp)" "$(address MixedCase first)"
	docker network connect second asker
	docker network disconnect first asker
	is "$(lookup asker mixedcase)" "$(address MixedCase second)"
	docker rm -f asker MixedCase >/dev/null
	docker network rm first second >/dev/null
}

test_other_names_go_to_the_dns_option() {
	local own
	docker network create --internal lan >/dev/null
	idle server --network lan --dns 127.0.0.1
	name_server "$(netns_of server)" 0.0.0.0
	set -- --network lan --dns 127.0.0.11 --dns 127.0.0.99 --dns "$(address server lan)"
	idle asker "$@"
	own=$(address asker lan)
	has "$(docker exec asker ping -c 1 server)" "($(address server lan))"
	is "$(lookup asker www.example.test)" "$own"
	is "$(lookup asker intranet tcp)" "$own"
	is "$(lookup server asker)" "$own" "beside a server on port 53"
	is "$(lookup server www.example.test)" 127.0.0.1
	has "$(docker run --rm "$@" busybox nslookup -type=a at-once.test.)" "Name:?at-once.test"
	docker rm -f asker server >/dev/null
	docker network rm lan >/dev/null
}

test_the_dns_option_reaches_no_service_of_the_node() {
	docker network create lan >/dev/null
	name_server "/run/netns/$NS" 0.0.0.0
	is "$(python3 test/cluster/lib/ask-dns.py 192.0.2.1 a.test udp A)" "60 192.0.2.1"
	refused SERVFAIL docker run --rm --network lan --dns 127.0.0.1 --dns 192.0.2.1 busybox \
		nslookup -type=a a.test.
	docker network rm lan >/dev/null
}

test_host_gateway_has_published_ports_and_refuses_the_rest() {
	fetch() { # NETWORK PORT
		docker run --rm --network "$1" --add-host host.docker.internal:host-gateway \
			busybox wget -qO- "http://host.docker.internal:$2/hostname"
	}
	docker network create --ipv6 --subnet fd00:71::/64 lan >/dev/null
	docker network create --internal closed >/dev/null
	docker run -d --name web -h web --network lan -p 18171:80 -p 127.0.0.1:18172:80 busybox \
		httpd -f -h /etc >/dev/null
	wait_for 20 curl -sf http://127.0.0.1:18172/hostname
	is "$(fetch bridge 18171) $(fetch lan 18171)" "web web"
	is "$(docker exec web wget -qO- 'http://[fd00:71::1]:18171/hostname')" web
	refused "Connection refused" fetch lan 18172
	refused "Connection refused" fetch closed 18171
	docker rm -f web >/dev/null
	docker network rm lan closed >/dev/null
}

# limit test_names_resolve_while_serve_restarts 90
test_names_resolve_while_serve_restarts() {
	local signal old netns own log
	docker network create steady >/dev/null
	idle db --network steady
	name_server "$(netns_of db)" 0.0.0.0
	docker run -d --name asks --network steady --dns "$(address db steady)" busybox sh -c \
		'while :; do nslookup -type=a -retry=1 -timeout=20 db. >/dev/null && echo found || echo lost; usleep 20000; done >/tmp/log' >/dev/null
	netns=$(netns_of asks) own=$(address asks steady)
	log=${netns%/ns/net}/root/tmp/log
	has_lines() { [ "$(wc -l <"$log")" -ge "$1" ]; }
	goes_on() { wait_for 20 has_lines $(($(wc -l <"$log") + 5)); }
	wait_for 20 test -s "$log"
	for signal in TERM KILL; do
		old=$(role_pid dns)
		serve_stop $signal
		goes_on
		[ $signal = KILL ] || is "$(nsenter --net="$netns" python3 test/cluster/lib/ask-dns.py \
			127.0.0.11 www.example.test udp A)" "60 $own" "by its --dns server"
		serve_start
		wait_for 20 not_alive "$old"
		goes_on
	done
	is "$(sort -u "$log")" found
	docker rm -f db asks >/dev/null
	docker network rm steady >/dev/null
}

# Its program runs before the start is committed, and on a slow disk long before.
test_a_container_resolves_its_own_names_from_the_start() {
	local tracer out name
	need_strace
	docker network create --subnet 10.6.0.0/24 early >/dev/null
	docker create --name never --network early busybox true >/dev/null
	docker create --name first --network early --ip 10.6.0.9 --network-alias nick busybox sh -c '
		for name in first first.early nick $HOSTNAME never; do nslookup -type=a $name.; done
		nslookup 10.6.0.9; true' >/dev/null
	strace -f -o /dev/null -e trace=fdatasync -e inject=fdatasync:delay_enter=500ms \
		-p "$(role_pid state)" 2>"$TMP/strace" &
	tracer=$!
	until_ok 10 grep -q attached "$TMP/strace"
	out=$(docker start -a first 2>&1) || true
	kill $tracer
	wait $tracer || true
	for name in first first.early nick "$(inspect first '{{.Config.Hostname}}')"; do
		has "$out" "Name:?$name?Address: 10.6.0.9"
	done
	has "$out" "name = first.early"
	has "$out" "never.: NXDOMAIN"
	docker rm first never >/dev/null
	docker network rm early >/dev/null
}
