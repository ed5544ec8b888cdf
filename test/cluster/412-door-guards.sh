# shellcheck shell=bash
# nodes 2
# The door's guards hold on both of its ports, and in both IP families.
# shellcheck disable=SC1091
. test/cluster/lib/shares.sh

guards_begin() { # FLAG... for `triton door enable`
	local i
	door_prepare
	for i in 1 2 9; do on $i ip addr replace "fd77::$i/48" dev e0 nodad; done
	shares_begin "$@"
}

served_beside() { # MOST ADDRESS PORT SOURCES: the door keeps at most MOST of their idle connections
	local page kept
	read -r page kept < <(on 9 python3 test/cluster/lib/door-idle.py "${@:2}" \
		curl -sS -m 5 --cacert "$ROOTS" --connect-to ::10.77.0.1: https://mine.bob.test/ | xargs)
	is "$page" mine "the page beside idle connections to $2 port $3"
	((kept > 0 && kept <= $1)) || fail "the door has kept $kept idle connections to $2 port $3"
}

# Over IPv6, those of all accounts come from one subnet, which must not count as one client.
containers_have_a_limit_each() { # MOST
	local who pids=() page kept
	for who in ann bob; do
		as $who network create --ipv6 six
		pids+=("$(as $who inspect -f '{{.State.Pid}}' \
			"$(as $who run -d --init --network six -e constraint:node==n1 bb:1 sleep 600)")")
		until_ok 20 nsenter -n -t "${pids[-1]}" curl -s -m 2 'http://[fd77::1]/'
	done
	read -r page kept < <(nsenter -n -t "${pids[0]}" python3 test/cluster/lib/door-idle.py fd77::1 443 :: \
		nsenter -n -t "${pids[1]}" curl -sS -m 5 --cacert "$ROOTS" --connect-to '::[fd77::1]:' https://mine.bob.test/ | xargs)
	is "$page" mine "the page beside the idle connections of another account's container"
	((kept > 0 && kept <= $1)) || fail "the door has kept $kept idle connections of a container"
}

test_connections_that_name_no_site_leave_room_for_those_that_do() {
	local i port half_and_a_few=$((64 / 2 + 64 / 16))
	guards_begin --connections 64
	for i in {20..29}; do on 9 ip addr add "10.77.0.$i/24" dev e0; done
	for i in 1 2; do on 9 ip addr add "fd77:0:0:1::$i/48" dev e0 nodad; done
	site bob mine
	until_is 10 mine get 1 mine.bob.test
	until_ok 10 on 9 curl -s -m 2 'http://[fd77::1]/'
	for port in 80 443; do
		served_beside $half_and_a_few 10.77.0.1 $port 10.77.0.20
		served_beside $half_and_a_few fd77::1 $port fd77:0:0:1::1,fd77:0:0:1::2
	done
	served_beside $half_and_a_few 10.77.0.1 80 10.77.0.9
	served_beside $((64 * 3 / 4)) 10.77.0.1 80 "$(seq -s, -f 10.77.0.%g 20 29)"
	is "$(on 9 curl -s -w '%{http_code} %{num_connects} ' --connect-to ::10.77.0.1: http://mine.bob.test/{a,b})" \
		"308 1 308 1 " "a redirect ends its connection"
	containers_have_a_limit_each $half_and_a_few
}

as_proxy() { # ADDRESS COMMAND...: prints the statuses on port 80 and on port 443
	"${@:2}" curl -s -m 10 --cacert "$ROOTS" --connect-to "::$1:" -o /dev/null -o /dev/null -w '%{http_code}\n' \
		-H 'X-Forwarded-For: 192.0.2.7' -H 'X-Forwarded-Proto: https' {http,https}://office.example.test/ | xargs
}

test_a_container_is_no_proxy_although_its_node_is() {
	local door inside
	guards_begin --trusted-proxy 10.77.0.0/24,fd77::/64
	site ann office allow=192.0.2.0/24
	as bob network create --ipv6 both
	as bob run -d --init --name visitor --network both -e constraint:node==n1 bb:1 sleep 600
	inside=(nsenter -n -t "$(as bob inspect -f '{{.State.Pid}}' visitor)")
	for door in 10.77.0.1 10.77.0.2; do
		until_is 10 "200 200" as_proxy "$door" on 1
	done
	for door in 10.77.0.1 10.77.0.2 '[fd77::1]' '[fd77::2]'; do
		until_is 20 "308 403" as_proxy "$door" "${inside[@]}"
	done
}

status_at_door() { # ADDRESS NAME COMMAND...
	"${@:3}" curl -s -m 10 --cacert "$ROOTS" --connect-to "::$1:" -o /dev/null -w '%{http_code}' "https://$2.example.test/"
}

# Under the name that a deploy uses for a site without a certificate.
as_check() { # NAME FLAG...
	on 9 curl -sk -m 10 --connect-to ::10.77.0.1: -o /dev/null -w '%{http_code}' -H "Host: $1.example.test" "${@:2}" https://invalid/
}

test_lists_and_passwords_judge_a_container_alike_in_both_families() {
	local door inside
	guards_begin --trusted-proxy none
	refused "containers of any account" operator door enable --trusted-proxy fd74:7269:746f:6e00::/96
	htpasswd -nbm ann word | as ann secret create staff -
	site ann private allow=10.0.0.0/8,fc00::/7
	site ann containers allow=198.19.0.0/16
	site ann staff users=staff
	as bob network create --ipv6 dual
	as bob run -d --init --name visitor --network dual -e constraint:node==n1 bb:1 sleep 600
	inside=(nsenter -n -t "$(as bob inspect -f '{{.State.Pid}}' visitor)")
	sweep_now
	for door in 10.77.0.1 10.77.0.2 '[fd77::1]' '[fd77::2]'; do
		until_is 20 200 status_at_door "$door" private on 9
		until_is 20 200 status_at_door "$door" containers "${inside[@]}"
		is "$(status_at_door "$door" private "${inside[@]}") $(status_at_door "$door" containers on 9)" "403 403" "$door"
		until_is 20 401 status_at_door "$door" staff "${inside[@]}"
		until_is 20 200 status_at_door "$door" ann:word@staff "${inside[@]}"
	done

	is "$(as_check private) $(as_check containers) $(as_check staff) $(as_check staff -u ann:word)" "200 403 401 200"
	is "$(as_check containers -H 'X-Forwarded-For: 198.19.0.9') $(as_check staff -I)" "403 401"
	is "$(as_check private -d x) $(as_check private -X DELETE) $(as_check unknown)" "421 421 404"
}

forwarding_headers() { get 1 www.example.test "$@" | grep -E '^HTTP_(X_)?(FORWARDED|REAL)' | sort | xargs; } # PATH FLAG...
status_of_name() { # NAME: in the handshake and in the request, although it may be no valid name
	printf 'GET / HTTP/1.0\r\nHost: %s\r\n\r\n' "$1" |
		on 9 timeout 10 openssl s_client -quiet -connect 10.77.0.1:443 -servername "$1" 2>/dev/null | awk 'NR == 1 { print $2 }'
}

# The usual request has rules of its own (src/door/haproxy.cfg).
test_unusual_requests_get_the_headers_and_the_share_of_usual_ones() {
	local header wanted='HTTP_X_FORWARDED_FOR=10.77.0.9 HTTP_X_FORWARDED_PROTO=https HTTP_X_REAL_IP=10.77.0.9'
	guards_begin --connections 64 --trusted-proxy none
	site ann www
	site ann any 'host=*.example.test'
	until_is 10 www get 1 www.example.test
	until_is 10 200 status_of_name other.example.test
	is "$(status_of_name '*.example.test')" 421
	is "$(forwarding_headers /cgi-bin/env/%41)" "$wanted"
	for header in 'Accept: */*' 'Host: WWW.example.test:443' {Forwarded,X-Forwarded-{For,Proto},X-REAL-IP,X_Real_IP}': 192.0.2.7'; do
		is "$(forwarding_headers /cgi-bin/env -H "$header" --http1.1)" "$wanted" "$header"
		is "$(forwarding_headers /cgi-bin/env -H "$header" --http2)" "$wanted" "$header"
	done
	never_answer ann www
	streams www.example.test /cgi-bin/never/%41 1
	until_ok 10 has_answered www.example.test $((100 - 64 * 3 / 4)) 503
	is "$(code www.example.test)" 503 "a usual request beside them"
}
