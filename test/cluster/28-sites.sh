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
			printf "HTTP/1.0 200 OK\r\n\r\n$names"'
	until_is 10 200 code ws.example.test
	has "$(get 1 ws.example.test / --http1.1 -H 'Sec-WebSocket-Key: AAECAwQFBgcICQoLDA0ODw==')" " Sec-WebSocket-Key:"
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
		until_ok 10 on 9 openssl s_client -connect 10.77.0.1:443 -servername $name.example.test
		get 1 $name.example.test / -m 60 >"$C/$name" &
		asking+=($!)
	done
	wait "${asking[@]}"
	is "$(cat "$C/slow" "$C/checked" | xargs)" "slow checked"
}
