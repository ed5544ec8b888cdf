# shellcheck shell=bash disable=SC2016
# A connection leads to its account. Place 6 is a server that notes the source of each connection in
# $C/seen, as "ADDRESS PORT WORD", when the client has sent a word. It closes none by itself.

operator() { "$TRITON" "$@" --run-dir "$RUN/1"; }

server_start() {
	place_create 6
	on 6 ip addr add 2001:db8:77::6/64 dev e0 nodad
	on 2 ip addr add 2001:db8:77::2/64 dev e0 nodad
	nsenter --net="/run/netns/$NS-6" timeout 300 python3 -uc 'import selectors, socket
ready = selectors.DefaultSelector()
server = socket.create_server(("", 80), family=socket.AF_INET6, dualstack_ipv6=True, backlog=4096)
ready.register(server, selectors.EVENT_READ)
while True:
    for key, _ in ready.select():
        if key.fileobj is server:
            client, source = server.accept()
            ready.register(client, selectors.EVENT_READ, source)
        elif word := key.fileobj.recv(100).strip():
            print(key.data[0].removeprefix("::ffff:"), key.data[1], word.decode())
        else:
            ready.unregister(key.fileobj)
            key.fileobj.close()' >"$C/seen" &
	echo $! >"$C/server"
	trap 'kill "$(cat "$C/server")"; place_remove 6' EXIT
	until_ok 10 on 6 busybox nc 10.77.0.6 80 </dev/null
}

who_said() { # WORD [FLAG...]: the accounts that had the source of its last connection
	local address port
	until_ok 20 grep -q " $1\$" "$C/seen"
	read -r address port _ < <(grep " $1\$" "$C/seen" | tail -n 1)
	operator network who "$address" --port "$port" --json "${@:2}" | jq -r '[.[].account] | join(" ")'
}

in_netns_of() { nsenter -n -t "$(as "$1" inspect -f '{{.State.Pid}}' "$2")" "${@:3}"; } # LOGIN CONTAINER COMMAND...
bob_says_from() { # PORT <WORDS
	in_netns_of bob old timeout 100 python3 -c 'import socket, sys
client = socket.create_connection(("10.77.0.6", 80), source_address=("", int(sys.argv[1])))
for word in sys.stdin.buffer: client.send(word)' "$1"
}

has_blocks() { [ "$(on 2 nft list tables | grep -c -- -nat)" != 0 ] && echo yes || echo no; }

test_a_complaint_about_a_connection_names_its_account() {
	local during
	ulimit -n 4096
	server_start
	rm -f "$C/go"
	accounts_begin
	account ann
	account bob
	operator datacenter set block-outgoing none

	# This one is from before the blocks, and has the port with which the first would begin.
	as bob run -d --init --name old -m 128m -e constraint:node==n2 bb:1 sleep 999
	{ echo early && until_ok 100 test -e "$C/go" && echo late; } | bob_says_from 31744 &
	until_ok 10 grep -q "31744 early" "$C/seen"
	kill -KILL "$(role_pid 2 node)" # it then reports its IPv6 address
	operator datacenter set tenants on

	as ann network create --ipv6 -d overlay six
	as ann service create -d --name mailer --network six --limit-memory 128m --constraint node.hostname==n2 bb:1 \
		sh -c 'echo four | busybox nc 10.77.0.6 80; echo six | busybox nc 2001:db8:77::6 80; exec sleep 999'
	is "$(who_said four) $(who_said six)" "ann ann"
	has "$(operator network who 10.77.0.2 --port "$(awk '/four/ { print $2 }' "$C/seen")")" "ann " "ports " " of n2"
	is "$(who_said four --at 1h)" ""
	refused "give the source port" operator network who 10.77.0.2
	refused "not a port" operator network who 10.77.0.2 --port 70000

	touch "$C/go"
	until_ok 10 grep -q "31744 late" "$C/seen"
	is "$(who_said late)" ""
	echo chosen | bob_says_from "$(awk '/four/ { print $2 }' "$C/seen")"
	is "$(who_said chosen)" bob

	# More connections at once than a first block has ports.
	in_netns_of bob old timeout 60 python3 -c 'import socket
clients = [socket.create_connection(("10.77.0.6", 80)) for _ in range(1500)]
clients[-1].send(b"many")'
	is "$(who_said many)" bob

	has "$(on 2 nft list ruleset)" "map windows"
	on 2 nft flush ruleset
	until_is 10 yes has_blocks
	until_ok 10 as bob exec old sh -c 'echo repaired | busybox timeout 2 busybox nc 10.77.0.6 80'
	is "$(who_said repaired)" bob

	during=$(date -u +%FT%TZ)
	operator datacenter set tenants off
	until_is 10 no has_blocks
	is "$(who_said four --at "$during")" ann
	sleep 1
	is "$(who_said four --at 0s)" ""
	operator datacenter set encryption off
}
