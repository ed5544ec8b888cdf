# shellcheck shell=bash
# `triton fwrule` on one node. What rules mean is tested in test/cluster/440-firewall.sh.

GUARD=(-l com.triton.firewall=on)
fwrule() { "$TRITON" fwrule "$@" --as me; }
as_root() { "$TRITON" "$@" --run-dir "$RUN"; }
tables() { nsenter --net="$RUN/netns/$(inspect "$1" '{{.Id}}')" nft list tables; } # NETWORK
has_no_filter() { [ "$(tables "$1" | grep -e firewall -e bridge)" = "table bridge triton" ]; }
reaches() { docker exec "$1" nc -w 1 db 5432 -e true; } # CONTAINER
is_blocked() { [[ $(reaches "$1" 2>&1) = *"timed out"* ]]; }

test_a_rule_admits_one_tag() {
	local id
	docker network create shop
	id=$(fwrule add 'FROM tag web TO tag db ALLOW tcp PORT 5432' 'the shop' 2>"$TMP/hint")
	has "$(cat "$TMP/hint")" "names no guarded container yet"
	docker run -d --name web --network shop -l web busybox sleep 300
	docker run -d --name batch --network shop busybox sleep 300
	has_no_filter shop
	docker run -d --name db --network shop -l db "${GUARD[@]}" busybox httpd -f -p 5432
	wait_for 10 reaches web
	is_blocked batch
	has "$(fwrule list)" "${id:0:8}*yes*no*FROM tag \"web\" TO tag \"db\" ALLOW tcp PORT 5432*the shop"
	is "$(fwrule containers "$id" --json | jq -r '.[].name')" db
	fwrule disable "${id:0:8}"
	wait_for 10 is_blocked web
	fwrule enable "$id"
	wait_for 10 reaches web
	fwrule unguard db
	wait_for 10 has_no_filter shop
	reaches batch
	exits 0 fwrule guard db
	has "$out" "remove and make again needs the label"
	wait_for 10 is_blocked batch
	fwrule remove "$id"
	docker rm -f web batch db
	docker network rm shop
	is "$(as_root state dump fg/; as_root state dump fr/)" ""
}

logged() { # JQ-FILTER [RULE]: for each flow
	fwrule log --json "${@:2}" | jq -r "[.flows[] | $1] | sort | join(\", \")"
}
logs() { [ "$(logged "${@:2}")" = "$1" ]; }
cloud() { # A CALL OF A METHOD IN cloudapi.py
	PYTHONPATH=test/e2e/lib python3 -Bc "import cloudapi, sys; print(cloudapi.CloudApi(*sys.argv[1:]).$1)" \
		"$CLOUD_ADDR" "$DOCKER_CERT_PATH" "$TMP/key" /me/keys/logger
}
log_has_room() { [ "$(fwrule log --json | jq -c .full)" = "[]" ]; }
has_rules() { # NETWORK PORT COUNT
	[ "$(nsenter --net="$RUN/netns/$(inspect "$1" '{{.Id}}')" nft list chain ip firewall inbound |
		grep -c "dport $2")" = "$3" ]
}
scan() { # CONTAINER ADDRESS PORTS: a datagram to each
	nsenter -n -t "$(inspect "$1" '{{.State.Pid}}')" python3 -c 'import socket, sys
s = socket.socket(socket.AF_INET6 if ":" in sys.argv[1] else socket.AF_INET, socket.SOCK_DGRAM)
for port in range(1, int(sys.argv[2]) + 1): s.sendto(b"", (sys.argv[1], port))' "$2" "$3"
}

test_a_rule_logs_what_it_decides() {
	local allow block id flow='"\(.action) \(.direction) \(.protocol) \(.source) \(.destination) \(.port)"'
	ssh-keygen -q -t ecdsa -m PEM -N '' -C logger -f "$TMP/key"
	as_root key add me "$TMP/key.pub"
	docker network create --subnet 10.8.0.0/24 --ipv6 --subnet fd08::/64 seen
	id=$(fwrule add 'FROM any TO tag db ALLOW tcp PORT 5432')
	allow=$(cloud 'call("POST", "/fwrules", {"enabled": True, "log": True,
		"rule": "FROM tag web TO tag db ALLOW tcp PORT 5432"})["id"]')
	block=$(fwrule add --log 'FROM any TO tag db BLOCK udp PORT all')
	fwrule add --log 'FROM tag db TO any ALLOW icmp TYPE all'
	docker run -d --name web --network seen --ip 10.8.0.2 --ip6 fd08::2 -l web busybox sleep 300
	docker run -d --name db --network seen --ip 10.8.0.3 --ip6 fd08::3 -l db "${GUARD[@]}" busybox httpd -f -p 5432
	wait_for 10 docker exec web nc -w 1 10.8.0.3 5432 -e true
	docker exec db ping -c 1 10.8.0.2
	scan web fd08::3 1
	wait_for 10 logs "allow in tcp 10.8.0.2 10.8.0.3 5432, allow out icmp 10.8.0.3 10.8.0.2 8:0, \
block in udp fd08::2 fd08::3 1" "$flow"
	has "$(fwrule log "${allow:0:8}")" "$(date -u +%Y)-*${allow:0:8}*allow in*tcp*10.8.0.2*10.8.0.3*5432*seen"
	is "$("$TRITON" fwrule log --json --as other | jq -c .flows)" "[]"
	refused "does not log" fwrule log "$id"
	refused "takes no --log" fwrule list --log

	scan web fd08::3 1
	scan web 10.8.0.3 5000
	has "$(fwrule log 2>&1 >/dev/null)" "network seen is full*only the latest"
	docker exec web nc -w 1 10.8.0.3 5432 -e true
	fwrule disable "$id" # new tables keep the flows
	wait_for 10 has_rules seen 5432 2
	is "$(fwrule log --json | jq -c .full)" '["seen"]'
	is "$(cloud "call('POST', '/fwrules/$block', {'description': 'x'})['log']")" True
	is "$(cloud "call('POST', '/fwrules/$block', {'log': False})['log']")" False
	wait_for 10 log_has_room
	is "$(logged '.packets >= 2' "$allow")" true
	docker rm -f web db
	docker network rm seen
	for id in $(fwrule list --json | jq -r '.[].id'); do fwrule remove "$id"; done
}

hears_broadcast() { # SENDER RECEIVER ADDRESS: prints True or False
	nsenter -n -t "$(inspect "$2" '{{.State.Pid}}')" \
		python3 - "$(inspect "$1" '/proc/{{.State.Pid}}/ns/net')" "$3" <<-'END'
			import ctypes, os, select, socket, sys
			receiver = socket.socket(type=socket.SOCK_DGRAM)
			receiver.bind(("", 9000))
			assert ctypes.CDLL(None).setns(os.open(sys.argv[1], os.O_RDONLY), 0) == 0
			sender = socket.socket(type=socket.SOCK_DGRAM)
			sender.setsockopt(socket.SOL_SOCKET, socket.SO_BROADCAST, 1)
			sender.sendto(b"hello", (sys.argv[2], 9000))
			print(bool(select.select([receiver], [], [], 0.3)[0]))
		END
}

test_broadcasts_do_not_reach_a_guarded_container() {
	local to everyone=(10.9.0.255 255.255.255.255 224.0.0.1) id
	id=$(docker network create --subnet 10.9.0.0/24 cast)
	for to in one two; do docker run -d --name $to --network cast busybox sleep 300; done
	for to in "${everyone[@]}"; do is "$(hears_broadcast one two "$to")" True "$to"; done
	docker run -d --name wall --network cast "${GUARD[@]}" busybox sleep 300
	for to in "${everyone[@]}"; do is "$(hears_broadcast one wall "$to")" False "$to"; done
	has "$(nsenter --net="$RUN/netns/$id" nft list table ip firewall)" "224.0.0.0*chain inbound"
	docker rm -f one two wall
	docker network rm cast
}

from_lan() { # PORT CURL-STATUS
	outside curl -s --connect-timeout 0.5 -m 5 -o /dev/null "http://192.0.2.100:$1/"
	[ $? = "$2" ]
}

test_rules_cover_an_own_address() {
	local id
	as_root network add lan --subnet 192.0.2.0/24 --gateway 192.0.2.2 --range 192.0.2.100
	docker run -d --name site -p 8080:80 "${GUARD[@]}" busybox sh -c 'httpd -p 81; httpd -f'
	wait_for 10 from_lan 8080 0
	from_lan 80 7 || fail "the container's side of a remapped port is not closed"
	from_lan 81 28 || fail "port 81 is not dropped"
	is "$(docker exec site wget -qO- 192.0.2.2)" "hello from outside"
	has "$(run timeout 10 wget -qO- 192.0.2.100:8080 2>&1)" 404
	fwrule add 'FROM all vms TO ip 192.0.2.2 BLOCK tcp PORT all'
	fwrule add 'FROM any TO all vms BLOCK tcp PORT 80 PRIORITY 1'
	fwrule add 'FROM ip 192.0.2.2 TO all vms ALLOW tcp PORT 81'
	wait_for 10 from_lan 81 0
	from_lan 8080 28 || fail "the published port is not blocked"
	has "$(docker exec site nc -w 1 192.0.2.2 80 -e true 2>&1)" "timed out"
	docker rm -f site
	for id in $(fwrule list --json | jq -r '.[].id'); do fwrule remove "$id"; done
	as_root network remove lan
}

test_bad_input_and_other_accounts_are_refused() {
	local id
	refused 'column 21, at "PERMIT*ALLOW or BLOCK' fwrule add 'FROM any TO tag web PERMIT ah'
	refused "at most 255 bytes" fwrule add 'FROM any TO tag a ALLOW ah' "$(printf %0256d 0)"
	refused "use on or off" docker create -l com.triton.firewall=yes busybox
	refused "cannot guard --network host" as boss docker create "${GUARD[@]}" --network host busybox
	refused "No such container" fwrule guard nothing
	refused "only an operator" fwrule list --account other
	refused "no such account" as_root fwrule list --account nobody
	id=$(as_root fwrule add 'FROM any TO all vms ALLOW esp' --account other)
	is "$(fwrule list --json)" "[]"
	refused "no such firewall rule" fwrule remove "$id"
	"$TRITON" fwrule remove "$id" --as other
}

test_an_account_has_at_most_1000_rules_and_they_go_with_it() {
	as_root account add many
	curl -s -Z --unix-socket "$RUN/docker.sock" --json '{"rule": "FROM any TO tag a ALLOW ah"}' \
		"http://d/triton/v1/firewall/rules?account=many#[1-1000]" &>/dev/null
	refused "has 1000 firewall rules" as_root fwrule add 'FROM any TO tag b ALLOW ah' --account many
	refused "give more of the id" as_root fwrule remove a --account many
	as_root account rm many
	is "$(as_root state dump fr/many/)" ""
}

test_the_parser_agrees_with_npm_fwrule() {
	export NODE_PATH=$ROOT/build/cache/npm-fwrule/node_modules
	[ -d "$NODE_PATH/fwrule" ] || skip "npm's fwrule is not installed (packaging/deps test)"
	as_root account add oracle
	node test/e2e/lib/fwrule-oracle.js "$RUN/docker.sock" oracle
	as_root account rm oracle
}
