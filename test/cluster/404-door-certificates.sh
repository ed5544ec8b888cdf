# shellcheck shell=bash
# nodes 2
# The door's account at its CA, and how its certificates are ordered and replaced.
# shellcheck disable=SC1091
. test/cluster/400-door.sh

serial() { # NAME
	on 9 openssl s_client -connect 10.77.0.1:443 -servername "$1" </dev/null 2>/dev/null |
		openssl x509 -noout -serial | cut -d= -f2
}
is_replaced() { local now; now=$(serial "$1") && [ "$now" ] && [ "$now" != "$2" ]; } # NAME SERIAL
challenge() { on 9 curl -sS "10.77.0.$1/.well-known/acme-challenge/x"; }             # NODE
ca_requests() { grep -c "POST $1" "$C/laptop.out" || true; }                         # PATH

renew() { # LOGIN NAME
	mkdir -p "$C/home-$1"
	HOME=$C/home-$1 on 9 "$TRITON" setup -q -y -a "$1" -k "$A/$1/key.pem" https://10.77.0.1:8443 >/dev/null
	HOME=$C/home-$1 on 9 "$TRITON" door renew "$2"
}

test_a_rotation_replaces_the_bound_account_and_its_certificates() {
	local key answer before
	key=$(openssl rand 32 | basenc --base64url)
	PEBBLE_MORE=', "externalAccountBindingRequired": true, "externalAccountMACKeys": {"kid-1": "'${key%=}'"}' door_begin
	app ann bound 1 -l triton.http.host=bound.example.test
	until_is 20 "the CA needs an external account binding; give --acme-eab" problem bound.example.test
	refused "KEYID:KEY" operator door enable --acme-eab - <<<"$key"
	refused "is empty" operator door enable --acme-eab /dev/null
	printf 'kid-1:%s\r\n' "$key" | operator door enable --acme-eab -
	until_is 30 bound get 2 bound.example.test
	is "$(operator state dump | grep -cF -- "${key%=}")" 0

	answer=$(challenge 1) before=$(serial bound.example.test)
	[[ $answer =~ ^x\.[-_a-zA-Z0-9]{43}$ ]] || fail "the door answers $answer"
	operator datacenter rotate
	has "$(operator door status)" "not deactivated yet"
	has "$(operator state dump)" "(authority-keys)" "(node)" # the former are binary
	cp "$C/1/data/ca/cert.pem" "$A/ca.pem"
	for login in ann bob; do cp "$A/ca.pem" "$A/$login/ca.pem"; done
	until_ok 10 eval '[[ $(challenge 1) != "$answer" && $(challenge 2) == "$(challenge 1)" ]]'
	until_ok 60 is_replaced bound.example.test "$before"
	is "$(get 1 bound.example.test) $(ca_requests /my-account/)" "bound 1"
	is "$(operator door status --json | jq .former_accounts)" null

	before=$(serial bound.example.test)
	refused "orders no certificate for bound.example.test" renew bob bound.example.test
	is "$(renew ann Bound.example.test.)" "bound.example.test has a new certificate."
	until_ok 10 is_replaced bound.example.test "$before"
	laptop_jobs_end && : >"$C/laptop.pids"
	refused "it keeps its old certificate" operator door renew bound.example.test
	has "$(operator door status)" "; the next order is at 2"
	has "$(operator status)" "its renewal has failed" "; the next order is at 2"
	is "$(get 1 bound.example.test)" bound
	operator door enable --acme-eab none
	is "$(operator state dump door/sealed/)" ""
	as ann rm -f bound
}

firewall_warning() { operator status --json | jq -r '.nodes[] | select(.name == "n2").warnings[]?' | grep firewall; }

test_the_status_names_a_firewall_that_closes_the_door() {
	door_prepare
	: >>"$C/laptop.pids"
	operator door enable --acme none
	on 2 nft 'table inet host { chain in { type filter hook input priority 0; tcp dport 80 drop; }; }'
	until_ok 30 firewall_warning
	has "$(firewall_warning)" "closes TCP 80 (door-http) to"
	on 2 sh -c "$(firewall_warning | sed 's/.*remedy: //')"
	has "$(challenge 2)" x.
	until_ok 30 eval '! firewall_warning'
	on 2 nft delete table inet host
}

names_in() { # NAME: those of its certificate
	on 9 openssl s_client -connect 10.77.0.1:443 -servername "$1" </dev/null 2>/dev/null |
		openssl x509 -noout -ext subjectAltName | grep -oP 'DNS:\K[^,]+' | xargs
}
lookup() { on 9 dig -r +short @10.77.0.2 "$@" | sort | xargs; }

test_preview_sites_share_a_wildcard_once_the_domain_is_delegated() {
	local orders before
	command -v dig >/dev/null || skip "there is no dig"
	node_stop 2
	serve_start 2 --dns 10.77.0.2:53
	until_ok 20 eval 'operator state dump | grep -q 10.77.0.2:53'
	door_begin # its CA asks another DNS server
	app ann pr1 1 -l triton.http.host=pr1.ann.apps.test
	until_ok 20 eval '[ "$(lookup _acme-challenge.ann.apps.test TXT)" ]'
	is "$(lookup ann.apps.test), $(lookup a.b.ann.apps.test)" "10.77.0.1 10.77.0.2, 10.77.0.1 10.77.0.2"
	until_is 40 pr1 get 1 pr1.ann.apps.test
	is "$(names_in pr1.ann.apps.test)" pr1.ann.apps.test
	has "$(operator door status)" "No wildcard certificate: No TXT records"

	laptop_jobs_end
	until_ok 10 eval '[ -z "$(on 9 ss -Hltn)" ]'
	PEBBLE_DNS=10.77.0.2:53 pebble_start 10.77.0.2
	operator door enable
	until_is 40 '*.ann.apps.test' names_in pr1.ann.apps.test
	is "$(lookup _acme-challenge.ann.apps.test TXT)$(operator door status | grep wildcard)" ""
	orders=$(ca_requests /order-plz)
	app ann pr2 2 -l triton.http.host=pr2.ann.apps.test,pr3.ann.apps.test
	until_is 10 pr2 get 2 pr3.ann.apps.test
	is "$(ca_requests /order-plz)" "$orders"
	is "$(status_of 2 pr2.ann.apps.test --http1.1 -H 'Host: pr1.ann.apps.test')" 200 # as browsers ask
	refused "(60)" get 2 pr4.ann.apps.test # no trusted certificate
	app ann any 1 -l 'triton.http.host=*.ann.apps.test'
	until_is 10 any get 2 pr4.ann.apps.test
	is "$(ca_requests /order-plz)" "$orders"
	as ann rm -f any

	app bob home 1 -l triton.http.host=bob.apps.test # by HTTP-01, at the address that triton gives
	until_is 30 home get 1 bob.apps.test
	is "$(names_in bob.apps.test)" bob.apps.test

	if [ "${TEST_LONG:-}" ]; then
		before=$(serial pr1.ann.apps.test)
		renew ann pr2.ann.apps.test
		until_ok 10 is_replaced pr1.ann.apps.test "$before"
		app ann deep 1 -l triton.http.host=api.pr1.ann.apps.test
		until_is 40 '*.pr1.ann.apps.test' names_in api.pr1.ann.apps.test
		as ann rm -f deep
	fi
	as ann rm -f pr1 pr2 && as bob rm -f home
}

# Node 1 opens the port by itself, and node 2 has it from --dns.
test_the_doors_name_has_only_public_addresses_behind_nat() {
	local i
	command -v dig >/dev/null || skip "there is no dig"
	grep -q 'DNS  ' "$C/2/serve.out" || { node_stop 2 && serve_start 2 --dns 10.77.0.2:53; }
	door_prepare
	: >>"$C/laptop.pids"
	operator door enable --acme none --dns door.dc1.nat.test
	has "$(operator status)" "none has a public IPv4 address"
	for i in 1 2; do operator node label n$i triton.public-ip=192.0.2.$i; done
	until_is 10 "192.0.2.1 192.0.2.2" lookup door.dc1.nat.test
	until_ok 10 on 9 dig -r +time=1 @10.77.0.1 door.dc1.nat.test
	has "$(operator door status)" "door.dc1.nat.test. NS ns-192-0-2-2.dc1.nat.test."
	has "$(lookup dc1.triton.local SOA)" nobody.invalid
	operator node drain n2
	until_is 5 192.0.2.1 lookup door.dc1.nat.test
	operator node activate n2
	operator door enable --dns none
	for i in 1 2; do operator node label n$i triton.public-ip; done
	until_is 5 '' on 1 ss -Hlntu 'sport = :53'
}
