# shellcheck shell=bash
# nodes 1
# What browsers and applications expect of the door, although no standard promises it.
# shellcheck disable=SC1091
. test/cluster/lib/shares.sh

test_names_and_paths_as_browsers_send_them() {
	local www=www.example.test path
	shares_begin
	site ann www
	site ann admin host=$www path=/admin strip=true
	site ann docs
	site bob other
	until_is 10 admin get 1 $www /admin
	until_is 10 docs get 1 docs.example.test
	until_is 10 other get 1 other.bob.test

	is "$(get 1 $www / -H "Host: $www.") $(get 1 $www /admin/ -H "Host: $www.:443")" "www admin"
	is "$(get 1 $www / -H 'Host: docs.example.test') $(code $www / -H 'Host: other.bob.test')" "docs 421"

	as ann exec www sh -c 'echo text >"/tmp/Admin guide.pdf"'
	is "$(get 1 $www /Admin%20guide.pdf)" text
	for path in /admin%20 /admin%20%20/a /%20admin /%20/admin /admin%09a /a/..%20/admin; do
		is "$path $(code $www $path --path-as-is)" "$path 400"
	done

	is "$(get 1 $www '/admin?a=b' -H 'Accept: text/html' -w '%{http_code} %{redirect_url}')" "307 https://$www/admin/?a=b"
	is "$(get 1 $www /admin -L -H 'Accept: text/html' -w '%{url_effective}' | xargs)" "admin https://$www/admin/"

	path=/.well-known/acme-challenge/token
	as ann exec www sh -c "busybox mkdir -p /tmp${path%/*}; echo own >/tmp$path"
	is "$(on 9 curl -sSL --cacert "$ROOTS" --connect-to ::10.77.0.1: "http://$www$path")" own
}

test_a_websocket_server_gets_its_headers_as_browsers_spell_them() {
	shares_begin
	# shellcheck disable=SC2016
	as ann run -d --init --network net -l triton.http.host=ws.example.test -l triton.http.certificate=tls bb:1 \
		busybox nc -ll -p 80 -e sh -c 'while read -r name value && [ "$value" ]; do names="$names $name"; done
			printf "HTTP/1.0 200 OK\r\n"; printf "Set-Cookie: c%s=1\r\n" $(busybox seq 300); printf "\r\n$names"'
	until_is 10 200 code ws.example.test
	has "$(get 1 ws.example.test / --http1.1 -H 'Sec-WebSocket-Key: AAECAwQFBgcICQoLDA0ODw==')" " Sec-WebSocket-Key:"
	is "$(get 1 ws.example.test / --http1.1 -i | grep -ci ^set-cookie) $(get 1 ws.example.test / --http2 -i | grep -ci ^set-cookie)" "300 300"
}

sleeper() { # NAME DELAY FLAG...: its port opens after so many seconds
	as ann service create -d --no-resolve-image --init --name "$1" --replicas 0 -l triton.scale.min=0 \
		-l "triton.http.host=$1.example.test" -l triton.http.port=8080 -l triton.http.certificate=tls \
		"${@:3}" bb:1 sh -c "sleep $2; $APP" "$1"
}

test_a_request_waits_for_a_slow_start_but_not_for_a_rare_health_check() {
	local name asking=()
	shares_begin
	sleeper slow 10
	sleeper checked 2 --health-cmd 'wget -qO- 127.0.0.1:8080' --health-interval 10m --health-retries 1
	for name in slow checked; do
		until_ok 10 on 9 openssl s_client -connect 10.77.0.1:443 -servername $name.example.test \
			-CAfile "$ROOTS" -verify_return_error
		get 1 $name.example.test / -m 60 >"$C/$name" &
		asking+=($!)
	done
	wait "${asking[@]}"
	is "$(cat "$C/slow" "$C/checked" | xargs)" "slow checked"
}

api_name() { curl -sf -X PUT --unix-socket "$RUN/1/docker.sock" "http://d/triton/v1/door/certificate/$1"; }

test_a_wildcard_gets_the_names_that_have_no_route() {
	local host
	shares_begin
	refused "may not claim *.example.test" site bob bad 'host=*.example.test'
	refused "is not a host name" site ann bad 'host=*.test'
	has "$(app ann bare 1 -l 'triton.http.host=*.bare.example.test' 2>&1)" "cannot order a certificate for *.bare.example.test"
	has "$(operator door status)" "cannot order this wildcard"

	# One container has the wildcard, a guarded path of it, and a guarded name below it.
	site ann any 'host=*.example.test' {admin.host=admin,ops.host=\*}.example.test {admin,ops}.allow=192.0.2.1 ops.path=/ops
	site ann api path=/v1 strip=true
	until_is 10 any get 1 customer.example.test
	until_is 10 api get 1 api.example.test /v1
	is "$(code api.example.test) $(code admin.example.test) $(code customer.example.test /ops)" "404 403 403"
	is "$(code customer.example.test //ops --path-as-is) $(get 1 a.example.test / -H 'Host: B.example.test.:443')" "400 any"
	for host in admin.example.test. ADMIN.example.test:443 x@admin.example.test %61dmin.example.test \
		admin.example.test,a.example.test a.example.test/x a.b.example.test '*.example.test'; do
		[[ $(code a.example.test / --http1.1 -H "Host: $host") = 4?? ]] || fail "$host gets through"
	done
	is "$(on 9 curl -s -o /dev/null -w '%{http_code}' -H 'Host: a.example.test' http://10.77.0.1/)" 308
	until_ok 10 eval 'operator door log "*.example.test" | grep -F " ann *.example.test/ops 10.77.0.9 403 "'

	# The door keeps the APIs' name, and its challenges. Nothing listens at this CA's address.
	operator door enable --acme https://127.0.0.1:1/dir
	api_name portal.example.test
	until_is 10 421 code a.example.test / -H 'Host: portal.example.test'
	has "$(on 9 curl -s -H 'Host: portal.example.test' http://10.77.0.1/.well-known/acme-challenge/token)" token.
	api_name none
}

test_one_container_has_several_routes_and_may_speak_only_https() {
	local name labels=()
	shares_begin
	nginx_tar >/dev/null
	cp "$C"/own.{crt,key} "$C/nginx"
	# shellcheck disable=SC2016
	sed -i 's|server {|server { listen 7443 ssl; listen 7444 ssl http2; ssl_certificate /own.crt; ssl_certificate_key /own.key;\
		return 200 "$server_protocol $ssl_server_name"; }\n&|' "$C/nginx/nginx.conf"
	tar -C "$C/nginx" -c . | as ann import - nginx:tls >/dev/null
	for name in plain.port=7000 grpc.{port=7001,protocol=h2c} tls.{port=7443,protocol=https} h2.{port=7444,protocol=https} \
		{plain.host=plain,grpc.host=grpc,tls.host=tls,h2.host=h2}.example.test {plain,grpc,tls,h2}.certificate=tls; do
		labels+=(-l "triton.http.$name")
	done
	as ann service create -d --no-resolve-image --name many "${labels[@]}" nginx:tls "${NGINX[@]}"
	until_is 20 HTTP/1.1 get 1 plain.example.test
	until_is 10 HTTP/2.0 get 1 grpc.example.test
	until_is 10 "HTTP/1.1 tls.example.test" get 1 tls.example.test
	until_is 10 "HTTP/2.0 h2.example.test" get 1 h2.example.test
	as ann service rm many
	until_is 20 "" operator state dump backend/
	is "$(operator state dump door/port/)" ""
}

test_a_timeout_ends_silence_and_waiting() {
	shares_begin
	site ann brief timeout=1s
	never_answer ann brief
	until_is 10 504 code brief.example.test /cgi-bin/never
	is "$(docker_at 1 logs "$(docker_at 1 ps -q --filter name=^triton-door)" 2>&1 | grep -m1 "WARNING.*config")" ""
	sleeper never 600 -l triton.http.timeout=1s --health-cmd false --health-start-period 10m
	until_is 10 503 code never.example.test # curl gives up long before the default
}

client_of() { get 1 www.example.test /cgi-bin/env "$@" | sed -n "s/^HTTP_X_FORWARDED_FOR='\(.*\)'/\1/p"; } # FLAG...
office() { code office.example.test / -H "X-Forwarded-For: $1"; }
port_80() { on 9 curl -s -m 10 -o /dev/null -w '%{http_code}' -H 'Host: www.example.test' "$@" http://10.77.0.1/; } # FLAG...

test_only_a_trusted_proxy_names_the_client() {
	local https='X-Forwarded-Proto: https' for=X-Forwarded-For
	shares_begin --trusted-proxy 10.77.0.10
	refused '"cdn" is not an address' operator door enable --trusted-proxy 10.0.0.1,cdn
	refused "containers of any account" operator door enable --trusted-proxy 198.19.0.0/24
	refused "any client" operator door enable --trusted-proxy 0.0.0.0/0
	site ann www
	site ann office allow=192.0.2.0/24,10.77.0.0/29
	until_is 10 www get 1 www.example.test
	until_is 10 403 office 192.0.2.7
	is "$(client_of -H "$for: 192.0.2.7") $(port_80 -H "$https")" "10.77.0.9 308"
	is "$(get 1 www.example.test /cgi-bin/env -H 'X_Forwarded_Host: forged' -H 'X.Real_IP: forged' \
		-H 'x-forwarded_for: forged' -H 'X-Forwarded-Port: forged' -H 'X-Real-Name: kept' | grep -oE 'forged|kept')" kept

	operator door enable --trusted-proxy $'10.77.0.0/24,\n198.18.0.0/15\n'
	is "$(operator door status --json | jq -c .trusted_proxies)" '["10.77.0.0/24","198.18.0.0/15"]'
	until_is 10 200 office 192.0.2.7
	is "$(client_of) $(client_of -H "$for: unknown, 2001:DB8::1") $(client_of -H "$for: 192.0.2.7:4711" -H "$for: 10.77.0.20")" \
		"10.77.0.9 2001:db8::1 192.0.2.7"
	is "$(office '192.0.2.7, 203.0.113.1') $(office '192.0.2.7 ", 203.0.113.1') $(office '192.0.2.7, unknown')" "403 400 400"
	is "$(port_80) $(port_80 -H "$https") $(port_80 -H "$https, http")" "308 200 308"
	until_ok 10 eval 'operator door log office.example.test | grep " 203.0.113.1 403 "'

	# A container is no proxy and no node, whether it connects itself or through a proxy.
	is "$(office 10.77.0.1) $(office '192.0.2.7, 10.77.0.1')" "403 403"
	has "$(as ann exec www wget -S --header 'Host: office.example.test' --header "$for: 192.0.2.7" --header "$https" \
		http://10.77.0.1/ 2>&1)" "308 Permanent"

	operator door enable --trusted-proxy none
	until_is 10 403 office 192.0.2.7
}
