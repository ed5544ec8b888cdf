# shellcheck shell=bash
# The door on three nodes, for ordinary accounts and seen from a laptop.
# shellcheck disable=SC1091
. test/cluster/lib/door.sh
# shellcheck disable=SC1091
. test/cluster/lib/manual.sh
# shellcheck disable=SC1091
. test/portal/lib.sh

status_of() { get "$1" "$2" / -o /dev/null -w '%{http_code}' "${@:3}"; }
problem() { operator door status --json | jq -r --arg n "$1" '.routes[] | select(.name == $n).problem'; }
update_state() { as ann service inspect -f '{{with .UpdateStatus}}{{.State}}{{end}}' shop_web; }
nodes_of_web() { as ann ps --filter label=com.docker.swarm.service.name=shop_web --format '{{.Label "com.triton.node"}}' | sort | xargs; }

door_begin() { # FLAG...
	door_prepare
	pebble_start "10.77.0.${DOOR:-2}"
	operator door enable --domain apps.test --acme "$ACME" --acme-ca "$C/pebble.crt" "$@"
}

own_certificates_and_protocols() {
	local ROOTS=$C/own.crt
	self_signed "$C/own" '*.own.example.test'
	printf '\xef\xbb\xbf%s%s' "$(<"$C/own.key")" "$(<"$C/own.crt")" | as ann secret create tls -
	as ann secret create junk "$C/own.crt"
	nginx_tar | as ann import - nginx:1
	refused "there is no secret tls" app bob thief 1 -l triton.http.host=bob.apps.test -l triton.http.certificate=tls
	as ann run -d --name h2 -l triton.http.host=h2.own.example.test -l triton.http.port=7001 \
		-l triton.http.protocol=h2c -l triton.http.certificate=tls nginx:1 "${NGINX[@]}"
	as ann run -d --name ws -l triton.http.host=ws.own.example.test -l triton.http.certificate=tls bb:1 \
		busybox nc -ll -p 80 -e sh -c 'while read -r line && [ ${#line} -gt 1 ]; do :; done
			printf "HTTP/1.1 101 Switching\r\nConnection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Accept: ICX+Yqv66kxgM0FcWaLWlFLwTAI=\r\n\r\n"
			read -r line; echo "you said $line"'
	app ann junk 1 -l triton.http.host=junk.example.test -l triton.http.certificate=junk
	until_is 10 HTTP/2.0 get 3 h2.own.example.test
	as ann service create -d --no-resolve-image --name asleep --replicas 0 -l triton.scale.min=0 \
		-l triton.http.host=h2.own.example.test -l triton.http.path=/asleep -l triton.http.port=7001 \
		-l triton.http.protocol=h2c nginx:1 "${NGINX[@]}"
	until_is 10 "HTTP/2.0 1/1" eval 'echo "$(get 3 h2.own.example.test /asleep) $(as ann service ls --format "{{.Replicas}}")"'
	as ann service rm asleep
	is "$(h2_upload_window)" 8388608
	until_is 10 "you said hello" websocket_echo
	until_is 10 "it has no key; put the chain and the key into one secret" problem junk.example.test
	refused "in use as the certificate" as ann secret rm tls
	as ann rm -f h2 ws junk && as ann secret rm tls junk
}

routes_in_the_portal() {
	has_browser || return 0
	laptop_create
	laptop "$TRITON" setup -y -a ann -k "$A/ann/key.pem" https://10.77.0.1:8443 >/dev/null
	browse routes.js
	place_remove 4
}

# Unlike httpd, nginx leaves the door idle connections, which an update must not trip over.
backends_that_keep_connections_alive() {
	as ann service create -d --no-resolve-image --name alive --replicas 2 --network net \
		-l triton.http.host=alive.example.test -l triton.http.port=7000 nginx:1 "${NGINX[@]}"
	until_is 20 HTTP/1.1 get 1 alive.example.test / --http1.1
	(resolving alive.example.test 10.77.0.1 wrk -t1 -c4 -d300 --timeout 20 https://alive.example.test/) >"$C/wrk" &
	echo $! >>"$C/laptop.pids"
	as ann service update -d --force --no-resolve-image --update-order start-first --update-monitor 200ms alive
	until_is 30 completed as ann service inspect -f '{{with .UpdateStatus}}{{.State}}{{end}}' alive
	load_end $!
	as ann service rm alive
}

h2_upload_window() { # from the door's first SETTINGS frame
	on 9 python3 - <<-'END'
		import socket, ssl, struct
		context = ssl._create_unverified_context()
		context.set_alpn_protocols(["h2"])
		s = context.wrap_socket(socket.create_connection(("10.77.0.2", 443), 5),
		                        server_hostname="h2.own.example.test").makefile("rwb")
		s.write(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0")
		s.flush()
		length = int.from_bytes(s.read(9)[:3], "big")
		print(dict(struct.iter_unpack(">HI", s.read(length))).get(4, 65535))
	END
}

websocket_echo() {
	on 9 python3 - <<-'END'
		import socket, ssl
		s = ssl._create_unverified_context().wrap_socket(
		    socket.create_connection(("10.77.0.2", 443), 5), server_hostname="ws.own.example.test")
		s.sendall(b"GET / HTTP/1.1\r\nHost: ws.own.example.test\r\nConnection: upgrade\r\n"
		          b"Upgrade: websocket\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n\r\n")
		assert s.recv(999).startswith(b"HTTP/1.1 101")
		s.sendall(b"hello\n")
		print(s.recv(999).decode().strip())
	END
}

test_containers_are_served_under_names_that_their_accounts_own() {
	local node
	door_begin
	refused "overlaps example.test, a domain of account ann" operator account domain add bob example.test
	refused "all accounts share" operator account domain add bob ann.apps.test
	refused "may not claim www.example.test" app bob thief 1 -l triton.http.host=www.example.test
	refused "may not claim x.ann.apps.test" app bob thief 1 -l triton.http.host=x.ann.apps.test
	refused "is not a host name" app ann bad 1 -l 'triton.http.host=a b.example.test'
	refused "the door has it" app ann taken 1 -p 443:8080
	as ann rm taken
	refused "the door has it" as ann service create -d --no-resolve-image -p 80:8080 bb:1 true

	app ann red 1 -l triton.http.host=www.example.test
	app bob blue 3 -l triton.http.host=www.bob.apps.test
	for node in 1 2 3; do
		until_is 20 red get $node www.example.test
		until_is 20 blue get $node www.bob.apps.test
	done
	is "$(get 2 www.example.test / --tlsv1.3 -o /dev/null -w '%{http_version}')" 2
	has "$(get 2 www.example.test /cgi-bin/env -H 'X-Forwarded-For: 192.0.2.1')" "HTTP_X_FORWARDED_FOR='10.77.0.9'"
	is "$(on 9 curl -s -H 'Host: www.example.test' -w '%{redirect_url}' 10.77.0.3/a?b)" "https://www.example.test/a?b"
	is "$(status_of 2 www.example.test --http1.1 -H 'Host: www.bob.apps.test')" 421
	is "$(status_of 2 www.example.test --http1.1 -H 'Host: www.bob.apps.test' -H "Cookie: $(printf %020000d 0)")" 421
	refused "(60)" get 2 other.example.test # no trusted certificate
	is "$(status_of 2 other.example.test -k)" 404
	is "$(operator state dump | grep -c 'PRIVATE KEY')" 0

	refused "account ann serves www.example.test" operator account domain add bob www.example.test
	operator account domain add bob lent.example.test
	app bob green 3 -l triton.http.host=lent.example.test
	until_is 20 green get 2 lent.example.test
	as bob rm -f green
	operator account domain remove bob lent.example.test

	# Only the door's uplink leads to a backend.
	local port
	port=$(operator state dump door/port/ --json | grep -oP 'door/port/\K\d+' | sed -n 1p)
	refused "Connection refused" as bob exec blue wget -qO- "http://198.18.255.254:$port/"

	routes_in_the_portal
	own_certificates_and_protocols
	backends_that_keep_connections_alive

	operator datacenter set certificate api.apps.test
	until_ok 10 get 3 api.apps.test :8443/
	until_ok 10 get 3 api.apps.test :8444/

	# Neither a restart of triton nor a new door interrupts it.
	node_stop 2
	is "$(get 2 www.example.test)" red
	serve_start 2
	(resolving www.example.test 10.77.0.2 wrk -t1 -c4 -d300 --timeout 20 -H 'Connection: close' https://www.example.test/cgi-bin/slow) >"$C/wrk" &
	echo $! >>"$C/laptop.pids"
	docker_at 1 service update -q --force --no-resolve-image --update-parallelism 0 triton-door
	load_end $!

	as ann stop red
	until_is 10 503 status_of 3 www.example.test
	as ann start red
	until_is 10 red get 3 www.example.test
	operator account domain remove ann example.test
	until_is 10 000 status_of 3 www.example.test
	is "$(problem www.example.test)" "the account no longer has this domain"
	has "$(operator status)" "Route www.example.test of account ann: it is not served"
	operator account domain add ann example.test
	until_is 10 red get 3 www.example.test
	as ann rm -f red && as bob rm -f blue
	is "$(operator state dump backend/)$(operator state dump door/port/)" ""
}

deploy() { # VERSION [COMMAND before it serves]
	cat >"$C/stack.yaml" <<END
version: "3.8"
services:
  web:
    image: bb:1
    init: true
    command: [sh, -c, $(jq -n --arg s "${2:-}${APP//\$/\$\$}" '$s'), $1]
    secrets: [password]
    deploy:
      replicas: 3
      labels: {triton.http.host: shop.example.test, triton.http.port: "8080"}
      update_config: {monitor: 300ms, failure_action: rollback}
      rollback_config: {monitor: 100ms}
secrets:
  password: {file: $C/password}
END
	as ann stack deploy --resolve-image never --detach -c - shop <"$C/stack.yaml" >/dev/null
}

test_no_request_fails_while_a_stack_is_deployed_and_drained() {
	local wrk began
	door_begin
	echo old >"$C/password"
	deploy one
	until_is 30 one get 1 shop.example.test
	until_is 30 "n1 n2 n3" nodes_of_web
	(resolving shop.example.test 10.77.0.1 wrk -t1 -c12 -d300 --timeout 20 https://shop.example.test/cgi-bin/slow) >"$C/wrk" &
	wrk=$!
	echo $wrk >>"$C/laptop.pids"

	deploy two
	until_is 30 completed update_state
	deploy broken "exit 3;"
	until_is 30 rollback_completed update_state
	is "$(get 1 shop.example.test)" two
	echo new >"$C/password"
	deploy two
	until_is 30 completed update_state
	is "$(get 1 shop.example.test /password)" new
	operator node drain n2
	until_ok 30 eval '[[ $(nodes_of_web) == n[13]\ n[13]\ n[13] ]]'
	load_end $wrk
	operator node activate n2

	began=$(now_ms)
	link_down 3
	until_ok 15 eval '[[ $(nodes_of_web) == n[12]\ n[12]\ n[12] && $(operator door status) == *" 3/"* ]]'
	echo "whole again after $(($(now_ms) - began)) ms"
	is "$(get 1 shop.example.test) $(get 2 shop.example.test)" "two two"
	link_up 3
	as ann stack rm shop
}

test_the_status_says_why_the_ca_refuses_an_account() {
	door_begin --email ops@
	is "$(operator account show operator --json | jq -c '[.running, .held.containers, .held.memory]')" "[0,0,0]" "the doors count"
	is "$(operator bill --account operator --json | jq '[.lines[] | select(.package == "t4-standard-1G")] | length')" 0 "the doors are billed"
	app ann early 1 -l triton.http.host=early.example.test
	until_ok 20 eval 'problem early.example.test | grep -i "contact.*ops@"'
	operator door enable --acme "$ACME" --acme-ca none # the image's public CAs do not vouch for pebble
	until_ok 20 eval 'problem early.example.test | grep "SSL peer certificate"'
	operator door enable --email none --acme-ca "$C/pebble.crt"
	until_is 20 early get 2 early.example.test
	as ann rm -f early
}

test_the_manual_page() {
	door_prepare
	pebble_start 10.77.0.2
	as ann tag bb:1 busybox
	mkdir -p "$C/page" && cd "$C/page" || return 1
	triton() {
		case $HOST:$2 in
		9:*) HOME=$C/page on 9 "$TRITON" "$@" --as ann ;;
		*:enable) operator "$@" --acme "$ACME" --acme-ca "$C/pebble.crt" ;;
		*) operator "$@" ;;
		esac
	}
	docker() { # the nodes reach no registry
		[ "$2" != deploy ] || set -- "$@" --resolve-image never
		as ann "$@"
	}
	curl() { on 9 curl --cacert "$C/issuer.crt" --connect-to ::10.77.0.3: "$@"; }
	HOME=$C/page on 9 "$TRITON" setup -k "$A/ann/key.pem" \
		"https://10.77.0.1:8443#$(grep -om1 'sha256:.*' "$C/1/serve.out")"
	follow_part "$ROOT/docs/networking/serving.md" '1,/^## Routes/p'
}

# The door's namespace gives up on a silent task after 13 s, but not on a silent client.
a_download_survives_a_pause() {
	local node
	for node in 1 2 3; do as ann exec "at$node" busybox truncate -s 10M /tmp/large; done
	link set '*' 9 rate=2000
	get 100 float.example.test /large -m 120 -o /dev/null -w '%{size_download}' >"$C/size" &
	sleep 1
	link_down 9
	sleep 30
	link_up 9
	wait $!
	link clear
	is "$(<"$C/size")" $((10 << 20))
}

test_a_floating_address_follows_the_door() {
	local node
	[ "${TEST_LONG:-}" ] || skip "only in make test-long"
	operator network add lan --subnet 10.77.0.0/24 --gateway 10.77.0.254 --range 10.77.0.100-10.77.0.109
	DOOR=100 door_begin --address 10.77.0.100
	for node in 1 2 3; do app ann "at$node" $node -l triton.http.host=float.example.test; done
	until_ok 20 get 100 float.example.test
	has "$(get 100 float.example.test /cgi-bin/env)" "HTTP_X_FORWARDED_FOR='10.77.0.9'"
	a_download_survives_a_pause
	node=$(operator door status --json | jq -r '.nodes[0].name[1:]')
	link_down "$node"
	until_ok 30 get 100 float.example.test / -m 2
	link_up "$node"
	until_ok 30 as ann rm -f at1 at2 at3
}
