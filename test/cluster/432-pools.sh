# shellcheck shell=bash
# Own addresses on three nodes, seen from a laptop on their LAN (place 6).

# shellcheck disable=SC2016
PAGE='echo $(hostname) $(cat /proc/sys/kernel/random/uuid) >/tmp/index.html; exec httpd -f -h /tmp'

lan_begin() {
	[ ! -e "/run/netns/$NS-6" ] || return 0
	place_create 6
	"$TRITON" network add lan --subnet 10.77.0.0/24 --gateway 10.77.0.254 \
		--range 10.77.0.100-10.77.0.229 --run-dir "$RUN/1"
}
page() { on 6 curl -sf -m "${2:-1}" "http://$1/"; } # ADDRESS [SECONDS]
page_changed() { # ADDRESS OLD
	local now
	now=$(page "$1") && [ "$now" != "$2" ]
}
answering() { # ADDRESS: the nodes that answer ARP for it
	local i
	for i in 1 2 3; do ! on $i ip neigh show proxy | grep -qw "$1" || echo $i; done | xargs
}
own_service() { # NODE ADDRESS
	docker_at "$1" run -d --name "at-$2" --restart always --stop-timeout 0 \
		-e "constraint:node==~n$1" -p "$2:80:80" bb:1 sh -c "$PAGE"
	until_ok 10 page "$2"
	is "$(answering "$2")" "$1"
}

test_containers_of_two_accounts_all_answer_on_port_80() {
	local each=6 login k name address
	[ -z "${TEST_LONG:-}" ] || each=50
	lan_begin
	accounts_begin
	for login in ann bob; do
		account $login
		for k in $(seq $each); do
			as $login run -d --name "$login$k" -h "$login$k" -p 80:80 bb:1 sh -c "$PAGE" >/dev/null
		done
		as $login ps --format '{{.Names}} {{.Ports}}' >>"$C/sites"
	done
	is "$(wc -l <"$C/sites")" $((2 * each))
	while IFS=' :' read -r name address _; do
		until_ok 10 page "$address"
		has "$(page "$address" 10)" "$name "
	done <"$C/sites"
	for k in 1 2 3; do
		address=$(on $k ip neigh show proxy | awk 'NR == 1 { print $1 }')
		is "$(as ann exec ann1 wget -qO- "$address")" "$(page "$address" 10)" "on node $k"
	done
	# shellcheck disable=SC2046
	for login in ann bob; do as $login rm -f $(as $login ps -q) >/dev/null; done
}

# As an EVPN switch does, it answers probes from its cache.
switch_answers() { # ADDRESS MAC
	exec nsenter --net="/run/netns/$NS-6" timeout 60 python3 -c '
import socket, sys
address, mac = socket.inet_aton(sys.argv[1]), bytes.fromhex(sys.argv[2].replace(":", ""))
link = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(0x806))
link.bind(("e0", 0))
while frame := link.recv(99):
    if frame[20:22] == b"\0\1" and frame[28:32] == bytes(4) and frame[38:42] == address:
        head = frame[6:12] + link.getsockname()[4] + frame[12:20]
        link.send(head + b"\0\2" + mac + address + frame[22:32])
' "$@"
}

test_the_address_follows_a_drain() {
	local old
	lan_begin
	own_service 2 10.77.0.220
	old=$(page 10.77.0.220 10)
	switch_answers 10.77.0.220 02:00:0a:4d:00:02 &
	# shellcheck disable=SC2064
	trap "kill $!" EXIT
	until_ok 10 eval 'on 6 ss -0H | grep -q arp'
	"$TRITON" node drain n2 --run-dir "$RUN/1"
	until_ok 10 page_changed 10.77.0.220 "$old"
	"$TRITON" node activate n2 --run-dir "$RUN/1"
	[[ $(answering 10.77.0.220) == [13] ]]
	until_is 2 "02:00:0a:4d:00:0$(answering 10.77.0.220)" \
		on 6 sh -c "ip neigh show 10.77.0.220 | cut -d' ' -f5"
}

# Its serve is down and it misses the announcements, so only the watchdog's probes can tell it.
test_a_stale_node_yields_the_address() {
	local old pid
	lan_begin
	own_service 3 10.77.0.221
	old=$(page 10.77.0.221 10)
	pid=$(docker_at 1 inspect -f '{{.State.Pid}}' at-10.77.0.221)
	node_stop 3
	on 6 ip neigh flush all
	is "$(page 10.77.0.221 10)" "$old" "without serve"
	link_down 3
	until_ok 20 page_changed 10.77.0.221 "$old"
	has "$(answering 10.77.0.221)" " 3"
	link_up 3
	until_is 6 "" on 3 ip neigh show proxy
	alive "$pid"
	on 6 ip neigh flush all
	until_ok 5 page_changed 10.77.0.221 "$old"
	serve_start 3
	until_ok 20 test ! -e "/proc/$pid"
	[[ $(answering 10.77.0.221) == [12] ]]
}
