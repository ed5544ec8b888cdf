# shellcheck shell=bash
# nodes 0
# `triton install --dns`, as a visitor with a real resolver sees it.
# shellcheck disable=SC1091,SC2154
. test/cluster/lib/install.sh

DOOR=door.dc1.example.test

asked() { on 9 dig -r +time=2 +tries=1 "@198.51.100.$1" "${@:2}"; } # I ARGUMENT...
doors_at() { asked "$1" +short "${2:-$DOOR}" | sort | sed 's/^198.51.100.//' | xargs; } # I [NAME]
port_53_take() { # I UNIT ADDRESS
	server "$1" systemd-run -q --unit "$2" --socket-property "ListenDatagram=$3:53" \
		--socket-property "ListenStream=$3:53" true
}
shop() { visitor curl -sSf -m 3 --cacert "$LAPTOP/issuer.crt" https://shop.example.test/; }

# Prints how many bytes come back for 100 sent, of 5,000 queries for the largest answer.
amplification() { # I
	on 9 python3 - "198.51.100.$1" $DOOR <<-'END'
		import socket, sys
		name = b"".join(bytes([len(l)]) + l.encode() for l in sys.argv[2].split("."))
		query = b"\0\7\0\0\0\1\0\0\0\0\0\0" + name + b"\0\0\2\0\1"
		s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
		s.settimeout(5)
		s.connect((sys.argv[1], 53))
		received = 0
		for _ in range(100):
		    for _ in range(50):
		        s.send(query)
		    received += sum(len(s.recv(4096)) for _ in range(50))
		print(100 * received // (5000 * len(query)))
	END
}

hardly_amplifies() { [ "$(amplification 1)" -lt 200 ]; } # without its limit, over 400

test_a_dead_server_leaves_the_answers_of_a_real_resolver() {
	local out began
	resolver_needs
	world_create 1 2 3
	ufw_enable 3
	port_53_take 1 resolved 127.0.0.53
	port_53_take 2 named 0.0.0.0
	refused "is not a host name" triton_install --dns-name 'a_b.example.test' $N1
	refused "is a whole domain" triton_install --dns-name example.test $N1
	refused "would hide the sites of a.example.test" \
		triton_install --domain a.example.test --dns-name a.example.test $N1
	refused "$N2: the door's name needs port 53, but systemd has it" \
		triton_install --domain example.test --dns --yes $N1 $N2 $N3
	has "$out" "Nothing was changed."
	[[ $out != *"$N1: the door's"* ]] || fail "$out"
	server 2 systemctl stop named.socket

	out=$(triton_install --domain example.test --dns --yes --json $N1 $N2 $N3)
	is "$(jq -c .problems <<<"$out")" '[]'
	has "$(jq -r '.dns_records[]' <<<"$out")" "$DOOR. NS ns-198-51-100-3.dc1.example.test." \
		"*.example.test. CNAME $DOOR."
	jq -r '.dns_records[]' <<<"$out" | resolver_start
	is "$(resolved shop.example.test)" "198.51.100.1 198.51.100.2 198.51.100.3"
	is "$(asked 3 +tcp +noall +answer $DOOR | awk '{ print $2 }' | xargs)" "10 10 10"
	has "$(asked 3 $DOOR AAAA)" "NOERROR" "ANSWER: 0, AUTHORITY: 1"
	for name in . example.test manta.dc1.triton.local; do
		has "$(asked 1 $name)" "status: REFUSED" "flags: qr rd;"
	done
	has "$(asked 1 $DOOR AXFR)" "Transfer failed"
	best_of_three hardly_amplifies
	refused "port 53 is already allocated" deploy run -d -p 53:53/udp busybox true
	is "$(triton_install --json $N1 $N2 $N3 | jq -c '.done + .dns_records')" '[]'
	site_deploy

	# A record below a name would take that name away from the wildcard, as the door's own do.
	server 1 triton account add staging
	server 1 triton account domain add staging staging.shop.example.test
	server 1 triton account domain add staging lab.dc1.example.test
	triton_install --dns --json $N1 $N2 $N3 | jq -r '.dns_records[]' | resolver_start
	for name in shop x.shop staging.shop pr.staging.shop dc1 lab.dc1; do
		is "$(resolved $name.example.test)" "198.51.100.1 198.51.100.2 198.51.100.3" $name
	done
	server 1 triton account domain remove staging lab.dc1.example.test
	until_is 20 hello shop

	began=$(now_ms)
	server_off 1
	until_is 12 "198.51.100.2 198.51.100.3" resolved shop.example.test
	until_is 5 hello shop
	echo "the dead server has left the resolver's answers after $(($(now_ms) - began)) ms"
	server 2 systemctl stop triton
	sleep 4
	is "$(doors_at 3)" "2 3" "without a majority, it names the doors that it last knew"

	# The name stays through a restart, and its port is tried until it is free.
	port_53_take 2 late 198.51.100.2
	server 2 systemctl start triton
	until_ok 20 eval 'server 3 triton status | grep "n2: it does not answer for $DOOR"'
	server 2 systemctl stop late.socket
	until_is 20 "2 3" doors_at 2

	out=$(triton_install --remove n1 --yes --json $N2 $N3)
	is "$(jq -r '.dns_records_to_delete[]' <<<"$out" | xargs)" \
		"$DOOR. NS ns-198-51-100-1.dc1.example.test. ns-198-51-100-1.dc1.example.test. A 198.51.100.1 example.test. A 198.51.100.1"
	jq -r '.dns_records[]' <<<"$out" | resolver_start
	until_is 20 "198.51.100.2 198.51.100.3" resolved shop.example.test

	out=$(triton_install --no-dns --yes --json $N2 $N3)
	has "$(jq -r '.dns_records_to_delete[]' <<<"$out")" "CNAME $DOOR." "NS ns-198-51-100-2."
	has "$(jq -r '.dns_records[]' <<<"$out")" "*.example.test. A 198.51.100.2"
	[[ $(jq '.dns_records + .dns_records_to_delete' <<<"$out") != *staging* ]] || fail "$out"
	until_is 5 '' server 3 ss -Hlntu 'sport = :53'
}
