# shellcheck shell=bash
# serve --dns, as dig and a Knot secondary on node 2 see it.

DNS_ZONE=dc1.triton.local
DNS_INST=inst.operator.$DNS_ZONE
DNS_SVC=svc.operator.$DNS_ZONE

dns_serve() { # NODE HOST:PORT
	command -v dig >/dev/null || skip "there is no dig"
	if grep -q "zone $DNS_ZONE" "$C/$1/serve.out"; then return; fi
	node_stop "$1"
	serve_start "$1" --dns "$2" --dns-ns 10.77.0.1 --dns-ns 10.77.0.3 \
		--dns-transfer 10.77.0.2:5353
	until_ok 20 write_at "$1" dns
}
dig_at() { on 2 dig -r +time=3 "@10.77.0.$1" "${@:2}"; } # NODE ARGUMENT...
dns_short() { dig_at "$@" +short | sort | xargs; }
dns_status() { dig_at "$@" | sed -n 's/.*status: \([A-Z]*\).*/\1/p'; }
dns_ports() { dig_at "$@" SRV +short | cut -d' ' -f3 | sort | xargs; }
dns_inside() { in_net "$1" dig -r +short @127.0.0.11 "${@:2}" | sort | xargs; } # CONTAINER ...

knot_start() { # ZONE...: secondary of node 1, on port 5353 of node 2, until the test ends
	local dir
	[ -x /usr/sbin/knotd ] || skip "there is no knotd"
	dir=$(mktemp -d "$RUN/2/knot.XXX")
	cat >"$dir/conf" <<-END
		server:
		  rundir: $dir
		  listen: 10.77.0.2@5353
		database:
		  storage: $dir
		remote:
		  - id: triton
		    address: 10.77.0.1
		acl:
		  - id: triton
		    address: 10.77.0.1
		    action: notify
		template:
		  - id: default
		    storage: $dir
		    master: triton
		    acl: triton
		    refresh-min-interval: 3600
		zone:
		$(printf '  - domain: %s\n' "$@")
	END
	nsenter --net="/run/netns/$NS-2" /usr/sbin/knotd -c "$dir/conf" &
	knot=$!
	trap 'kill $knot; wait $knot' EXIT
}

test_dns_is_authoritative_for_published_containers_only() {
	local uuid zone nodes="10.77.0.1 10.77.0.2 10.77.0.3"
	dns_serve 1 0.0.0.0:53
	has "$(cat "$C/1/serve.err")" "multicast DNS"
	on_node 2 My_Web.1 -p 8080:80 -l 'triton.cns.services=www:80:weight=5,*,a b' bb:1 sleep 1000
	on_node 2 pinned -p 10.77.0.2:8081:80 bb:1 sleep 1000
	on_node 2 hidden1 -l triton.cns.services=hidden bb:1 sleep 1000
	on_node 2 hidden2 -p 127.0.0.1:8082:80 bb:1 sleep 1000
	on_node 2 hidden3 -p 8083:80 -l triton.cns.disable=true bb:1 sleep 1000
	until_is 20 "$nodes" dns_short 1 "MY-web-1.$DNS_INST"
	is "$(dns_short 1 "pinned.$DNS_INST" +tcp)" 10.77.0.2
	uuid=$(dns_short 1 "my-web-1.$DNS_INST" TXT)
	is "${uuid//-/}" "$(docker_at 1 inspect -f '{{.Id}}' My_Web.1 | cut -c -32)"
	is "$(dns_short 1 "www.$DNS_SVC" SRV)" "0 5 8080 $uuid.$DNS_INST."
	is "$(dns_short 1 "$uuid.$DNS_INST" +noedns)" "$nodes"
	is "$(dns_short 1 $DNS_ZONE NS)" "ns-10-77-0-1.$DNS_ZONE. ns-10-77-0-3.$DNS_ZONE."
	is "$(on 1 dig -r +short @127.0.0.2 "ns-10-77-0-3.$DNS_ZONE")" 10.77.0.3
	has "$(dig_at 1 "www.$DNS_SVC" AAAA)" "qr aa rd; QUERY: 1, ANSWER: 0, AUTHORITY: 1"
	is "$(dns_status 1 "$DNS_SVC")" NOERROR
	is "$(dns_status 1 "hidden.$DNS_SVC")" NXDOMAIN
	is "$(dns_status 1 example.test)" REFUSED
	is "$(dns_status 1 $DNS_ZONE +edns=1 +noednsnegotiation)" BADVERS
	zone=$(dig_at 1 $DNS_ZONE AXFR)
	is "$(grep -c '^pinned\.inst\.[0-9a-f-]\{36\}\.' <<<"$zone")" 2 "under the account's UUID"
	is "$(grep -e hidden -e '\s172\.' -e '^\*\.svc' <<<"$zone")" ""
	has "$(on 3 dig -r @10.77.0.1 $DNS_ZONE AXFR)" "Transfer failed"
	has "$(on 3 dig -r @10.77.0.1 $DNS_ZONE IXFR=1)" "Transfer failed"
	"$TRITON" node label n3 triton.cns.address=192.0.2.3 --run-dir "$RUN/1"
	until_is 1 "10.77.0.1 10.77.0.2 192.0.2.3" dns_short 1 "www.$DNS_SVC"
	"$TRITON" node label n3 triton.cns.address --run-dir "$RUN/1"

	accounts_begin
	account nora
	for i in 1 2; do
		as nora run --rm --network net -e "constraint:node==n$i" bb:1 \
			nslookup -type=a "pinned.$DNS_INST" >"$C/seen-$i" || true
	done
	has "$(cat "$C/seen-1")" 10.77.0.2
	has "$(cat "$C/seen-2")" NXDOMAIN # a node without the flags tells no other account's names
	docker_at 1 rm -f My_Web.1 pinned hidden{1,2,3} >/dev/null
}

dns_members_are() { # NUMBER...: outside, inside and at the secondary
	local i ports=${*/#/800}
	until_is 2 "$ports" dns_ports 1 "shop.$DNS_SVC"
	until_is 1 "$(for i; do echo "172.30.0.1$i"; done | xargs)" dns_inside m3 "shop.$DNS_SVC"
	until_is 5 "$ports" dns_ports 2 -p 5353 "shop.$DNS_SVC"
}

test_dns_services_follow_health_inside_outside_and_at_a_secondary() {
	local i status=(- up up down)
	dns_serve 1 0.0.0.0:53
	knot_start $DNS_ZONE
	docker_at 1 network create --subnet 172.30.0.0/24 shop >/dev/null
	for i in 1 2 3; do
		on_node $i m$i --network shop --ip 172.30.0.1$i -p 800$i:80 \
			-l triton.cns.services=shop:80 -l "triton.cns.status=${status[i]}" \
			--health-cmd '[ ! -s /sick ]' --health-interval 200ms --health-retries 1 \
			bb:1 sleep 1000
	done
	dns_members_are 1 2
	docker_at 1 exec m2 sh -c 'echo >/sick'
	dns_members_are 1
	is "$(dns_inside m3 "m2.$DNS_INST")" 172.30.0.12
	docker_at 1 exec m1 sh -c 'echo >/sick'
	dns_members_are 1 2 # nobody is healthy
	docker_at 1 exec m2 sh -c ': >/sick'
	dns_members_are 2
	docker_at 1 pause m2 >/dev/null
	dns_members_are 1
	docker_at 1 rm -f m1 m2 m3 >/dev/null
	until_is 1 NXDOMAIN dns_status 1 "shop.$DNS_SVC"
	docker_at 1 network rm shop >/dev/null
}

test_dns_drops_a_lost_node_and_that_node_stops_answering() {
	dns_serve 1 0.0.0.0:53
	dns_serve 3 '[::]:53'
	docker_at 1 network create far >/dev/null
	on_node 1 near --network far -p 8001:80 -l triton.cns.services=both:80 bb:1 sleep 1000
	on_node 3 far --network far -p 8003:80 -l triton.cns.services=both:80 bb:1 sleep 1000
	until_is 20 "8001 8003" dns_ports 3 "both.$DNS_SVC"
	has "$(dig_at 3 $DNS_ZONE AXFR)" "far.$DNS_INST"
	link_down 3
	until_is 30 8001 dns_ports 1 "both.$DNS_SVC"
	is "$(dns_short 1 "both.$DNS_SVC")" "10.77.0.1 10.77.0.2"
	is "$(dns_inside near "both.$DNS_SVC")" "$(of_net near far IPAddress)"
	[ -z "${TEST_LONG:-}" ] || until_ok 20 on 3 sh -c "dig -r @::1 $DNS_ZONE SOA | grep SERVFAIL"
	link_up 3
	until_is 20 "8001 8003" dns_ports 3 "both.$DNS_SVC"
	docker_at 1 rm -f near far >/dev/null
	docker_at 1 network rm far >/dev/null
}

test_dns_names_pool_addresses_forward_and_reverse() {
	local ip6 reverse6=0.0.0.0.0.0.0.0.0.0.0.0.7.7.d.f.ip6.arpa
	dns_serve 1 0.0.0.0:53
	"$TRITON" network add named --subnet 10.77.0.0/24 --gateway 10.77.0.254 \
		--range 10.77.0.100-10.77.0.109 --subnet6 fd77::/63 --gateway6 fd77::fe \
		--range6 fd77::100-fd77::109 --run-dir "$RUN/1"
	knot_start $DNS_ZONE 0.77.10.in-addr.arpa $reverse6
	docker_at 1 network create --ipv6 six >/dev/null
	on_node 3 mail -p 10.77.0.105:25:25 -l triton.cns.reverse_ptr=Mx.example.test. \
		bb:1 sleep 1000
	on_node 3 web --network six -p 8080:80 -l triton.cns.services=www:80 \
		bb:1 sh -c 'echo hello >/tmp/index.html; exec httpd -f -h /tmp'
	until_is 5 8080 dns_ports 1 "www.$DNS_SVC"
	until_is 10 hello on 2 curl -s -m 2 "http://$(dns_short 1 "www.$DNS_SVC"):8080/"
	ip6=$(dns_short 1 "web.$DNS_INST" AAAA)
	has "$(docker_at 1 port web)" "${ip6:-none}"
	until_is 10 "web.$DNS_INST." dns_short 2 -p 5353 -x "$ip6"
	until_is 10 mx.example.test. dns_short 2 -p 5353 -x 10.77.0.105
	is "$(dns_status 1 -x fd77:0:0:1::1) $(dns_status 1 -x fd77:0:0:2::1)" "NXDOMAIN REFUSED"
	is "$(dns_inside web "mail.$DNS_INST")" 10.77.0.105 "from another network"
	docker_at 1 stop -t 0 web >/dev/null
	until_is 1 NXDOMAIN dns_status 1 "www.$DNS_SVC"
	is "$(dns_short 1 "web.$DNS_INST" AAAA)" "$ip6" "while it is stopped"
	docker_at 1 rm -f web mail >/dev/null
	until_is 1 NXDOMAIN dns_status 1 -x 10.77.0.105
	docker_at 1 network rm six >/dev/null
	"$TRITON" network remove named --run-dir "$RUN/1"
}

dns_rejected() {
	on 1 timeout 10 "$TRITON" serve --data-dir "$C/rejected" --run-dir "$C/rejected-run" "$@" 2>&1
}

test_dns_flags_are_checked() {
	dns_serve 1 0.0.0.0:53
	has "$(dns_rejected --dns 10.77.0.1)" "--dns: 10.77.0.1 is not HOST:PORT"
	has "$(dns_rejected --dns :53)" "--dns 0.0.0.0:53: cannot listen there"
	has "$(dns_rejected --dns-transfer 10.77.0.2)" "needs --dns"
	has "$(dns_rejected --dns :54 --suffix example.test.)" "no final dot"
}
