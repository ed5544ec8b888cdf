# shellcheck shell=bash
# Registries as they are met in practice: rate limits, redirects, private authorities, mirrors and
# proxies. All are played by quirky-registry.py, on loopback or one hop away.

FAR=192.0.2.2
mocks=()

mocks_end() {
	kill "${mocks[@]}"
	wait "${mocks[@]}" || true
	[ ! -e "$TMP/restarted" ] || serve_restart
	docker images -q | grep -vxFf "$TMP/images" | sort -u | xargs -r docker rmi -f >/dev/null || true
	rm -rf "$TMP" "$DATA"/certs.d/*:256??
}

mock() { # HOST PORT [ARGUMENT...]: its requests are listed in $TMP/PORT
	local namespace=$NS
	[ "$1" != $FAR ] || namespace=$OUT
	[ -e "$TMP/images" ] || docker images -q >"$TMP/images"
	nsenter --net="/run/netns/$namespace" python3 -u test/e2e/lib/quirky-registry.py "$@" \
		>>"$TMP/$2" 2>/dev/null &
	mocks+=($!)
	trap mocks_end EXIT
	wait_for 10 grep -q ready "$TMP/$2"
}

requests() { grep -cE "$2" "$TMP/$1" || true; } # PORT PATTERN

serve_restart() { # FLAG...
	touch "$TMP/restarted"
	serve_stop
	serve_start "$@"
}

self_signed() { # NAME: $TMP/NAME.crt, .key, and both in .pem
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj "/CN=$1" \
		-addext "subjectAltName=IP:$FAR,DNS:registry.test" \
		-keyout "$TMP/$1.key" -out "$TMP/$1.crt" 2>/dev/null
	cat "$TMP/$1.crt" "$TMP/$1.key" >"$TMP/$1.pem"
}

pull_with_password() { # IMAGE
	has "$(api POST "/images/create?fromImage=$1&tag=latest" \
		-H "X-Registry-Auth: $(echo '{"username":"u","password":"p"}' | base64)")" "Status: "
}

test_a_current_image_costs_one_head_request() {
	local image=127.0.0.1:25600/app
	mock 127.0.0.1 25600
	docker pull -q $image
	: >"$TMP/25600"
	has "$(docker pull $image)" "Image is up to date"
	is "$(grep /app/ "$TMP/25600")" "25600 HEAD /v2/app/manifests/latest none"
	docker pull -q --platform linux/s390x $image
	is "$(inspect $image '{{.Architecture}}')" s390x
	curl -sf http://127.0.0.1:25600/publish
	has "$(docker pull --platform linux/s390x $image)" "Downloaded newer image"
}

test_rate_limits_are_waited_out_and_tokens_renewed() {
	local at=127.0.0.1:25600
	mock 127.0.0.1 25600
	docker pull -q $at/auth/busy
	docker tag $at/auth/busy $at/auth/busy/pushed
	docker push -q $at/auth/busy/pushed
	refused toomanyrequests docker pull $at/exhausted
	is "$(requests 25600 exhausted)" 1
	docker pull -q $at/auth/expiring
	[ "$(requests 25600 ' /token.*expiring')" -ge 2 ]
}

test_a_cancelled_pull_stops_waiting() {
	mock 127.0.0.1 25600
	docker pull 127.0.0.1:25600/stuck &
	wait_for 10 grep -q stuck/blobs "$TMP/25600"
	kill $!
	wait_for 5 grep -q "hung up" "$TMP/25600"
}

test_certificates_and_their_errors() {
	local certs=$DATA/certs.d/$FAR:25602
	self_signed server
	self_signed client
	mock 127.0.0.1 25600 "$TMP/server.pem"
	docker pull -q 127.0.0.1:25600/app
	mock $FAR 25602 "$TMP/server.pem" "$TMP/client.crt"
	refused "known authority*certs.d" docker pull $FAR:25602/app
	iconv -t UTF-16 "$TMP/server.crt" | install -D -m 644 /dev/stdin "$certs/company.crt"
	refused "$FAR" docker pull $FAR:25602/app
	openssl x509 -in "$TMP/client.crt" -outform DER | install -m 644 /dev/stdin "$certs/node.cert"
	refused "node.key: No such file" docker pull $FAR:25602/app
	install -m 600 "$TMP/client.key" "$certs/node.key"
	refused "node.key must be readable by user $((UID_BASE + 4))" docker pull $FAR:25602/app
	chown $((UID_BASE + 4)) "$certs/node.key"
	docker pull -q $FAR:25602/app
	mock $FAR 25604 "$TMP/server.pem" tls13
	refused "TLS 1.3*--registry-mirror" docker pull $FAR:25604/app
}

test_rsa_keys_of_4096_bits_work_at_both_ends() {
	local certs=$DATA/certs.d/$FAR:25606
	openssl req -x509 -newkey rsa:4096 -nodes -subj /CN=both -addext "subjectAltName=IP:$FAR" \
		-keyout "$TMP/key" -out "$TMP/cert" 2>/dev/null
	cat "$TMP/key" "$TMP/cert" >"$TMP/both.pem"
	mock $FAR 25606 "$TMP/both.pem" "$TMP/cert"
	install -D -m 644 "$TMP/cert" "$certs/ca.crt"
	install -m 644 "$TMP/cert" "$certs/node.cert"
	install -m 600 -o $((UID_BASE + 4)) "$TMP/key" "$certs/node.key"
	docker pull -q $FAR:25606/app
}

test_insecure_registries_and_redirects() {
	self_signed server
	mock $FAR 25600
	mock $FAR 25602 "$TMP/server.pem"
	refused --insecure-registry docker pull $FAR:25600/app
	serve_restart --insecure-registry $FAR:25600
	has "$(docker info 2>&1)" "Insecure Registries:*$FAR:25600"
	refused "known authority" docker pull $FAR:25602/app
	pull_with_password $FAR:25600/auth/renamed
	is "$(requests 25600 '^25600 GET /token.* Basic')" 1
	pull_with_password $FAR:25600/auth/moved
	pull_with_password $FAR:25600/auth/far
	is "$(requests 25600 '^25601 .*(Basic|from-25600)')" 0 "credentials at the other origin"
}

test_mirrors_come_first_and_get_no_credentials() {
	local cache=http://127.0.0.1:25600/cache/
	self_signed server
	mock 127.0.0.1 25600
	mock $FAR 25602 "$TMP/server.pem"
	serve_restart --registry-mirror http://127.0.0.1:25609 --registry-mirror=$cache \
		--registry-mirror $FAR:25602=$cache --insecure-registry 192.0.2.0/24
	has "$(docker info 2>&1)" "192.0.2.0/24*Registry Mirrors:*$cache"
	docker pull -q mirrored
	is "$(requests 25600 /cache/v2/library/mirrored/manifests/latest)" 1
	pull_with_password $FAR:25602/auth/app
	is "$(requests 25600 Basic) $(requests 25602 /v2/)" "0 0"
	docker pull -q $FAR:25602/uncached
	is "$(requests 25602 uncached/manifests/latest)" 1
	refused "not found*mirror $cache" docker pull $FAR:25602/app:missing
}

test_everything_goes_through_the_proxy() {
	local proxy=user:p%40ss@$FAR:25600 at=registry.test:25602
	self_signed server
	mock $FAR 25600
	mock $FAR 25602 "$TMP/server.pem"
	install -D -m 644 "$TMP/server.crt" "$DATA/certs.d/$at/ca.crt"
	HTTPS_PROXY=http://$proxy http_proxy=$proxy NO_PROXY=$FAR:25601 serve_restart
	has "$(docker info 2>&1)" "HTTPS Proxy: http://xxxxx:xxxxx@$FAR:25600*No Proxy: $FAR:25601"
	has_not "$(api GET /info)" p%40ss
	has "$(api POST /auth -d '{"username":"u","password":"p","serveraddress":"'$at'"}')" Succeeded
	docker pull -q $at/app
	docker tag $at/app $at/pushed
	docker push -q $at/pushed
	DOCKER_BUILDKIT=0 docker build -q - <<<$'FROM scratch\nADD http://files.test/root.tgz /'
	docker import http://$FAR:25601/root.tgz
	is "$(requests 25600 'GET http://files.test/root.tgz|^25601 GET /root.tgz')" 2
	refused "not allowed" docker import http://127.0.0.1:25600/root.tgz
}

test_import_from_a_url() {
	mock $FAR 25600
	docker import http://$FAR:25600/renamed/x/root.tgz from-url
	has "$(docker history --no-trunc from-url)" "Imported from http://$FAR"
	docker create --name from-url from-url true
	has "$(docker export from-url | tar -t)" downloaded
	docker rm from-url
	refused "status 404" docker import http://$FAR:25600/missing.tar
}

published_mock() { # FLAG...: in a container of the account newcomer, at its ports 25600 and 25601
	local pid
	as newcomer docker run -d --name registry "$@" busybox sleep 600
	pid=$(as newcomer docker inspect -f '{{.State.Pid}}' registry)
	: >"$TMP/own"
	nsenter -n -t "$pid" python3 -u test/e2e/lib/quirky-registry.py 0.0.0.0 25600 >>"$TMP/own" 2>/dev/null &
	mocks+=($!)
	wait_for 10 grep -q ready "$TMP/own"
}

localhost_is_only_the_accounts_own() {
	local host
	for host in localhost 127.0.0.1 127.8.9.10; do
		as newcomer docker pull -q $host:25600/app
		refused "no container of this account publishes it" as newcomer docker pull $host:25601/app
	done
	for host in 127.1 0x7f.0.0.1 0.0.0.0; do
		refused "not allowed" as newcomer docker pull $host:25601/app
	done
	as newcomer docker tag localhost:25600/app localhost:25600/pushed
	as newcomer docker push -q localhost:25600/pushed
	as newcomer docker import http://localhost:25600/root.tgz
	as newcomer docker tag localhost:25600/app localhost:25601/pushed
	refused "not allowed" as newcomer docker push localhost:25601/pushed
	refused "not allowed" as newcomer docker login -u u -p p localhost:25601
	refused "not allowed" as newcomer docker import 'http://[::ffff:127.0.0.1]:25601/root.tgz'
	refused "not allowed" as newcomer docker pull localhost:25600/moved/app
	refused "not allowed" as newcomer docker pull localhost:25600/auth/far/app
	refused "not allowed" as newcomer docker pull localhost:25610/app
	is "$(requests 25601 /)" 0
}

test_localhost_leads_a_new_account_only_to_its_published_ports() {
	root() { "$TRITON" "$@" --run-dir "$RUN"; }
	has "$(account_create newcomer ed25519)" \
		"It has no limits and reaches the LAN. To host strangers, run \`triton datacenter set tenants on\`."
	has "$(root account add bounded --containers 1 --memory 1g --disk 1g)" "It reaches the LAN."
	is "$(root account add scripted --json | jq -r .login)" scripted
	setup_account newcomer
	as newcomer docker import "$E2E/busybox.tar" busybox
	mock 127.0.0.1 25601
	trap 'root datacenter set tenants off; docker rm -f neighbour
		for login in newcomer bounded scripted; do root account rm $login --force; done
		root network remove lan || :; mocks_end' EXIT
	docker run -d --name neighbour -p 127.0.0.1:25610:80 busybox httpd -f
	published_mock -p 25600:25600
	localhost_is_only_the_accounts_own
	root datacenter set tenants on
	localhost_is_only_the_accounts_own

	as newcomer docker rm -f registry
	published_mock -p 127.0.0.1:25600:25600
	as newcomer docker pull -q localhost:25600/app
	as newcomer docker rm -f registry
	refused "not allowed" as newcomer docker pull localhost:25600/app
	root network add lan --subnet 192.0.2.0/24 --range 192.0.2.100-192.0.2.109
	published_mock -p 25600:25600 -p 25601:25601
	as newcomer docker pull -q localhost:25600/moved/app
	as newcomer docker pull -q localhost:25600/auth/far/app
	is "$(requests 25601 /)" 0

	root account allow newcomer unfiltered
	as newcomer docker pull -q localhost:25601/app
	[ "$(requests 25601 /)" -gt 0 ]
}
