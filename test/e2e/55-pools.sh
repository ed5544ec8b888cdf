# shellcheck shell=bash
# Address pools on one node. The LAN is 192.0.2.0/24; `outside` is another machine on it.

pool() { "$TRITON" network "$@" --run-dir "$RUN"; }
pools_clear() {
	docker ps -aq | xargs -r docker rm -f >/dev/null
	pool list | awk 'NR > 1 { print $1 }' | while read -r name; do pool remove "$name"; done >/dev/null
	rm -rf "$TMP"
}
lan() { # FIRST LAST FLAG...
	trap pools_clear EXIT
	pool add lan --subnet 192.0.2.0/24 --gateway 192.0.2.2 --range "192.0.2.$1-192.0.2.$2" "${@:3}"
}

# Ports 80 and 81 tell the host name and the client's address.
# shellcheck disable=SC2016
WHO='mkdir -p /tmp/cgi-bin; cd /tmp
	printf "#!/bin/sh\necho; echo \$(hostname) \$REMOTE_ADDR\n" >cgi-bin/who; chmod +x cgi-bin/who
	httpd -p 81; exec httpd -f'
site() { docker run -d -h "$1" --name "$@" busybox sh -c "$WHO" >/dev/null; } # NAME FLAG...
plain() { sed 's/::ffff://; s/[][]//g'; }
who() { outside curl -gsf -m 3 "${@:2}" "http://$1/cgi-bin/who" | plain; } # ADDRESS [CURL FLAG...]
who_from() { docker exec "$1" timeout 10 wget -qO- "http://$2/cgi-bin/who" | plain; }
answers() { wait_for 5 who "$1"; is "$(who "$1")" "$2"; }
no_proxies() { [ -z "$(ip neigh show proxy)" ]; }

test_the_walk_through_of_the_manual() {
	trap pools_clear EXIT
	sed -n '/^```console/,/^```$/{/^```/!p}' docs/networking/addresses.md >"$TMP/session"
	sed -n 's/^\$ //p' "$TMP/session" | sed "s|^sudo triton \(.*\)|$TRITON \1 --run-dir $RUN|" >"$TMP/script"
	is "$(timeout 40 bash -e "$TMP/script")" "$(grep -v '^\$ ' "$TMP/session")"
}

test_the_operator_learns_who_had_an_address() {
	local earlier
	holders() { pool who 192.0.2.50 --json "$@" | jq -r '.[] | "\(.account)/\(.name)"' | xargs; }
	lan 50 50
	as other docker create --name spam -p 25:25 busybox
	earlier=$(date -u +%FT%T.%NZ)
	sleep 1
	as other docker rm spam
	docker service create -d --no-resolve-image --name shop --replicas 0 -p 80:80 busybox
	docker service rm shop
	site web -p 80:80
	has "$(holders)" "me/web me/shop other/spam"
	is "$(holders --at "$earlier"), $(holders --at 2020-01-01)" "other/spam, "
	has "$(pool who 192.0.2.50)" "me*container web*now*me*service shop"
	refused "no account is known to have had 192.0.2.49" pool who 192.0.2.49
	refused "not an IP address" pool who web
	refused "not a time" pool who 192.0.2.50 --at noon
	refused "not an operator" "$TRITON" network who 192.0.2.50 --as me
}

test_a_local_pool_is_closed_to_the_lan() {
	trap pools_clear EXIT
	pool add here --local --subnet 203.0.113.0/24 --range 203.0.113.9
	site web -p 80:80
	is "$(docker exec web timeout 10 wget -qO- 192.0.2.2)" "hello from outside"
	outside ip route add 203.0.113.9 via 192.0.2.1
	exits 28 who 203.0.113.9 -m 0.3
}

test_published_ports_are_on_the_own_address() {
	site old -p 80:80
	refused "already allocated*triton network add" site second -p 80:80
	lan 100 109
	site one -p 80:80
	site two -p 8080:80 -p 127.0.0.1:18081:81
	site none -p 18082:80 -l triton.network.public=none
	docker restart -t 0 old one
	answers 192.0.2.1 "old 192.0.2.2"
	answers 192.0.2.1:18082 "none 192.0.2.2"
	answers 192.0.2.100 "one 192.0.2.2"
	answers 192.0.2.101:8080 "two 192.0.2.2"
	has "$(curl -s 127.0.0.1:18081/cgi-bin/who)" two
	for closed in 100:81 101:80 101:81 101:18081 1:8080; do exits 7 who "192.0.2.$closed"; done
	has "$(docker ps)" "192.0.2.101:8080->80/tcp*192.0.2.100:80->80/tcp"
	is "$(api GET /containers/one/json | jq -r .NetworkSettings.IPAddress)" 192.0.2.100
	has "$(pool show lan)" "8 of 10 free*e2e-up*192.0.2.100*me/one"

	is "$(who_from one 192.0.2.101:8080)" "two 192.0.2.100"
	has "$(who_from old 192.0.2.101:8080)" two
	has "$(who_from one 192.0.2.1)" old
	has "$(as other docker run --rm busybox timeout 10 wget -qO- 192.0.2.100/cgi-bin/who)" one

	outside nft 'add table ip seen; add set ip seen from { type ipv4_addr; flags dynamic; }
		add chain ip seen in { type filter hook input priority 0; }
		add rule ip seen in icmp type echo-request add @from { ip saddr }'
	nsenter -n -t "$(inspect one '{{.State.Pid}}')" busybox sh -c 'ip addr add 192.0.2.101/32 dev eth0 &&
		! busybox ping -c 1 -W 1 -I 192.0.2.101 192.0.2.2 && busybox ping -c 1 192.0.2.2'
	has "$(outside nft list set ip seen from)" "{ 192.0.2.100 }"

	docker network create app
	docker network connect app two
	answers 192.0.2.101:8080 "two 192.0.2.2"
	docker network disconnect app two
	answers 192.0.2.101:8080 "two 192.0.2.2"

	serve_stop
	outside ip neigh flush all
	is "$(who 192.0.2.100)" "one 192.0.2.2"
	serve_start
	is "$(who 192.0.2.101:8080)" "two 192.0.2.2"
	refused "in use by 2 containers" pool remove lan
	docker kill one two
	wait_for 5 no_proxies
	has_not "$(ip route)" 192.0.2.10
}

test_bad_and_exhausted_pools() {
	refused "none of its addresses is free" pool add x --subnet 192.0.2.0/24 --range 192.0.2.2
	lan 110 111
	refused "overlaps pool lan" pool add x --subnet 192.0.2.0/24 --range 192.0.2.50-192.0.2.110
	refused "is empty" pool add x --subnet 192.0.2.0/24 --range 192.0.2.60-192.0.2.50
	refused "an address of node" pool add x --subnet 192.0.2.0/24 --range 192.0.2.1
	refused "no address in*was not added" pool add x --subnet 10.9.0.0/24 --range 10.9.0.5
	is "$(api_status DELETE /triton/v1/networks/lan)" 403
	pool add theirs --subnet 192.0.2.0/24 --range 192.0.2.112 --accounts boss
	refused "no address pool theirs" docker create -p 192.0.2.112:80:80 busybox
	refused "two different ports" docker create -p 80:80 -p 80:81 busybox

	site first -p 192.0.2.111:80:80
	refused "in use by another account" as other docker create -p 192.0.2.111:80:80 busybox
	refused "in use by container first" site next -p 192.0.2.111:80:80
	docker stop -t 0 first
	docker start next
	docker rm first
	answers 192.0.2.111 "next 192.0.2.2"

	"$TRITON" account limit me --addresses 1 --run-dir "$RUN"
	refused "limit of 1 own addresses" docker create -p 80:80 busybox
	"$TRITON" account limit me --addresses none --run-dir "$RUN"
	docker create -l triton.network.public=lan busybox
	refused "lan is exhausted: of 2 addresses" docker create -p 80:80 busybox
}

test_another_machines_address_is_not_taken() {
	outside ip addr add 192.0.2.120/24 dev e2e-up
	lan 120 129 >"$TMP/added" 2>&1
	has "$(cat "$TMP/added")" "192.0.2.120 is in use by another machine*9 free"
	outside ip addr add 192.0.2.121/24 dev e2e-up
	refused "192.0.2.121 is in use by another machine" site web -p 80:80
	refused "192.0.2.120 is in use by another machine" site named -p 192.0.2.120:80:80
	no_proxies
	outside ip addr del 192.0.2.120/24 dev e2e-up
	docker start web named
	answers 192.0.2.122 "web 192.0.2.2"
	answers 192.0.2.120 "named 192.0.2.2"
	is "$(pool show lan --json | jq -c '.foreign | keys')" '["192.0.2.121"]'
}

test_arp_is_read_by_a_confined_process_that_is_replaced() {
	local pid
	outside ip addr add 192.0.2.240/24 dev e2e-up
	lan 240 243
	pid=$(pgrep -x triton-arp -P "$(role_pid node)")
	grep -q '^Uid:.[1-9]' "/proc/$pid/status"
	is "$(awk '/^(CapPrm|Seccomp):/ { print $2 }' "/proc/$pid/status" | xargs)" "0000000000000000 2"
	is "$(ls -A "/proc/$pid/root")" ""
	kill -KILL "$pid"
	wait_for 20 test ! -e "/proc/$pid"
	refused "192.0.2.240 is in use by another machine" site named -p 192.0.2.240:80:80
	outside ip addr del 192.0.2.240/24 dev e2e-up
}

# Behind the router, which ignores ARP requests from other subnets, is a client at 203.0.113.200.
second_lan() { # ROUTER'S-LINK FLAG...
	outside ip link set "$1" up
	outside ip addr add 198.51.100.1/24 dev "$1"
	outside ip addr add 203.0.113.200/32 dev "$1"
	outside ip addr add 2001:db8:5::1/64 dev "$1" nodad
	outside sh -c "echo 2 >/proc/sys/net/ipv4/conf/$1/arp_ignore"
	pool add far --subnet 198.51.100.0/24 --gateway 198.51.100.1 --range 198.51.100.7-198.51.100.20 \
		--subnet6 2001:db8:5::/64 --gateway6 2001:db8:5::1 --range6 2001:db8:5::a0-2001:db8:5::ff "${@:2}"
	docker network create --ipv6 six
	site web --network six -p 80:80
	docker exec web ping -c 1 -W 5 203.0.113.200
	answers 198.51.100.7 "web 198.51.100.1"
	is "$(who 198.51.100.7 --interface 203.0.113.200)" "web 203.0.113.200"
	answers '[2001:db8:5::a0]' "web 2001:db8:5::1"
	exits 7 who '[2001:db8:5::a0]:81'
	has "$(docker port web)" "198.51.100.7:80*2001:db8:5::a0"

	outside ip neigh replace 2001:db8:5::a0 dev "$1" lladdr 02:00:00:00:00:01 nud reachable
	docker restart -t 0 web
	answers '[2001:db8:5::a0]' "web 2001:db8:5::1"
}

test_ipv6_on_a_link_where_the_node_has_no_address() {
	trap 'pools_clear; ip link del second' EXIT
	ip link add second type veth peer name second netns "$OUT"
	second_lan second --interface second
}

# As systemd-networkd does. The periodic repair comes every 20 s: too seldom to pass twice.
test_deleted_rules_and_tables_come_back_at_once() {
	has_rule() { [ "$(ip rule show priority 7401)" ]; }
	lan 140 140
	for _ in 1 2; do
		wait_for 2 has_rule
		ip rule del priority 7401
		nft delete table ip "$(nft list tables ip | grep -o '[^ ]*[.]lan')"
		wait_for 2 sh -c 'nft list tables ip | grep "[.]lan"'
	done
	ip rule del priority 7401 || true
	wait_for 2 has_rule
}

test_a_vlan() {
	if ! outside ip link add tagged link e2e-up type vlan id 5; then
		refused "no VLAN support" lan 130 139 --interface e2e-up --vlan 5
		skip "this kernel has no 802.1Q"
	fi
	trap 'pools_clear; outside ip link del tagged' EXIT
	second_lan tagged --interface e2e-up --vlan 5
}

# The answer fits into the server's socket, and not into the client's, which reads late.
test_an_answer_is_whole_although_its_container_has_exited() {
	lan 50 50
	docker run -d --name hasty -p 80:80 --sysctl 'net.ipv4.tcp_wmem=4096 4000000 4000000' busybox \
		nc -lp 80 -e head -c 1000000 /dev/zero
	wait_for 10 eval 'docker exec hasty netstat -ltn | grep -q :80'
	is "$(outside python3 -c 'import socket, time
s = socket.create_connection(("192.0.2.50", 80), 5)
time.sleep(1)
print(len(s.makefile("rb").read()))')" 1000000
	is "$(docker wait hasty)" 0
}

test_a_port_of_dockers_choice_is_on_the_node() {
	local name port
	lan 170 173
	site chosen -p 80
	site range -p 18100-18109:80
	site mixed -p 80 -p 81:81
	for name in chosen range mixed; do
		port=$(docker port $name 80 | head -1)
		answers "192.0.2.1:${port#0.0.0.0:}" "$name 192.0.2.2"
	done
	has "$(pool show lan)" "3 of 4 free"
	answers 192.0.2.170:81 "mixed 192.0.2.2"
	site all -P --expose 80
	site labelled -p 80 -l triton.network.public=lan
	site named -p 192.0.2.173::80
	is "$(for name in all labelled named; do docker port $name 80; done | xargs)" "192.0.2.171:80 192.0.2.172:80 192.0.2.173:80"
}

test_a_container_that_is_made_again_under_its_name_keeps_its_address() {
	lan 174 176
	site web -p 80:80
	docker rm -f web
	site other -p 80:80
	site web -p 80:80
	is "$(docker port web 80) $(docker port other 80)" "192.0.2.174:80 192.0.2.175:80"
}
