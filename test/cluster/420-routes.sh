# shellcheck shell=bash
# Routes of the door, and services that sleep, wake and grow behind it, for ordinary accounts.
# shellcheck disable=SC1091
. test/cluster/lib/door.sh
# shellcheck disable=SC1091
. test/portal/lib.sh

ROOTS=$C/own.crt
SITE=www.example.test

routes_begin() { # FLAG...
	door_prepare
	operator door enable --acme none "$@"
	[ -e "$C/own.crt" ] || self_signed "$C/own" '*.example.test'
	mkdir -p "$C"/{ann,bob}-home && touch "$C/laptop.pids"
	cat "$C/own.crt" "$C/own.key" | as ann secret create tls - 2>/dev/null || :
	"${TRITON_ANN[@]}" status >/dev/null 2>&1 ||
		"${TRITON_ANN[@]}" setup -k "$A/ann/key.pem" "https://10.77.0.1:8443#$(grep -om1 'sha256:.*' "$C/1/serve.out")"
}
TRITON_ANN=(on 9 env "HOME=$C/ann-home" "$TRITON")

site() { # NAME NODE LABEL=VALUE...: a container behind the door
	local label labels=()
	for label in "${@:3}"; do labels+=(-l "triton.http.$label"); done
	app ann "$1" "$2" -l triton.http.host=$SITE -l triton.http.certificate=tls "${labels[@]}"
}
service() { # NAME FLAG...
	as ann service create -d --no-resolve-image --init --name "$1" --network net -l triton.http.host=$SITE \
		-l triton.http.port=8080 -l triton.http.certificate=tls --update-monitor 100ms "${@:2}" bb:1 sh -c "$APP" "$1"
}
code() { get 2 $SITE "$1" --path-as-is -o /dev/null -w '%{http_code}' "${@:2}"; }
version() { get 2 "$1" / -f -o /dev/null -w '%{http_version}'; } # NAME
replicas() { as ann service ls --filter "name=$1" --format '{{.Replicas}}'; }
answered() { operator door log --tail 100000 | grep -c cgi-bin/slow || :; }
more_are_answered() { # than wrk can have open now
	local enough=$(($(answered) + 16))
	until_ok 20 eval '(($(answered) > enough))'
}

test_paths_redirects_and_who_may_enter() {
	local path
	routes_begin
	refused "is not a path" site bad 1 'path=/a b'
	refused "is not a path" site bad 1 path=/a/../b
	refused "is not an address" site bad 1 'allow=10.0.0.0/8;show map'
	refused "there is no secret nobody" site bad 1 users=nobody
	refused "may not claim www.other.test" site bad 1 redirect=www.other.test

	site api 1 path=/API/ strip=true
	until_is 10 api get 2 $SITE /api
	is "$(code /)" 404
	site root 2 redirect=old.example.test
	site deep 3 path=/api/v2 strip=true
	site office 1 path=/office strip=true 'allow=192.0.2.0/24, 10.77.0.8/31, 2001:db8::/32'
	site closed 1 path=/closed strip=true allow=10.77.0.10/31,a4d:9::/32
	{ printf '\xef\xbb\xbf'; htpasswd -nbB ann 'one: two'; htpasswd -nbm bob three; } | sed 's/$/\r/' |
		as ann secret create users -
	site admin 3 path=/admin strip=true users=users
	until_is 10 401 code /admin
	is "$(get 2 $SITE /) $(get 2 $SITE /api/) $(get 2 $SITE /api/v2) $(get 2 $SITE /office)" "root api deep office"
	is "$(get 2 $SITE /cgi-bin/env | grep -c PREFIX)" 0
	has "$(get 2 $SITE '/Api/cgi-bin/env?a=b' -H 'X-Forwarded-Prefix: /x')" \
		"HTTP_X_FORWARDED_PREFIX='/api'" "REQUEST_URI='/cgi-bin/env?a=b'"
	has "$(get 2 $SITE /apiary)" "Not Found" # from the container, not the door
	is "$(get 3 old.example.test '/a?b' -w '%{http_code} %{redirect_url}')" "308 https://$SITE/a?b"

	is "$(code /closed) $(code /CLOSED/) $(code /closed -H 'X-Forwarded-For: 10.77.0.10')" "403 403 403"
	for path in /a/../closed /a/%2e%2E/closed /./closed //closed /%63losed /closed%2fa '/closed;a' \
		'/a/..;/closed' '/a\..\closed' /closed%00 /office/../closed /%zz; do
		is "$path $(code "$path") $(code "$path" --http1.1)" "$path 400 400"
	done
	is "$(code / --http1.1 --request-target closed)" 400
	for path in '/closed#a' '/closed a' $'/closed\ta'; do
		[[ $(code / --request-target "$path")$(code / --request-target "$path" --http1.1) =~ ^([04]00){2}$ ]] ||
			fail "$path gets through"
	done
	is "$(code /a%2fb//c)" 404 # the container's

	is "$(get 2 $SITE /admin -u 'ann:one: two') $(get 2 $SITE /admin -u bob:three)" "admin admin"
	is "$(code /admin -u ann:three) $(code /admin -u eve:three) $(code /admin -u :) $(code /admin -u -n:x)" "401 401 401 401"
	refused "in use as the password file" as ann secret rm users

	# A container that joins the route with a file of its own opens it to nobody.
	{ htpasswd -nbm eve four; htpasswd -nbm bob three; } | as ann secret create others -
	site joined 1 path=/admin strip=true users=others allow=0.0.0.0/0
	until_is 10 401 code /admin -u 'ann:one: two'
	is "$(code /admin -u eve:four) $(code /admin -u bob:three)" "401 200"
	as ann rm -f joined
	until_is 10 admin get 2 $SITE /admin -u 'ann:one: two'
	as ann secret rm others

	as ann exec root wget -qSO- --header "Host: $SITE" http://10.77.0.2/ 2>"$C/own" || :
	as ann exec root wget -qSO- --header "Host: $SITE" http://10.77.0.3/ 2>>"$C/own" || :
	is "$(grep -c '308 Permanent' "$C/own")" 2

	get 1 $SITE '/api/missing?"x"' >/dev/null
	has "$("${TRITON_ANN[@]}" door log $SITE)" " ann $SITE/closed 10.77.0.9 403 " " GET /closed"
	is "$("${TRITON_ANN[@]}" door log --json --tail 1 $SITE | jq -c '[.route, .status, .target]')" \
		"[\"$SITE/api\",404,\"/api/missing?#22x#22\"]"
	is "$("${TRITON_ANN[@]}" door log old.example.test | wc -l)" 1
	on 9 env "HOME=$C/bob-home" "$TRITON" setup -k "$A/bob/key.pem" "https://10.77.0.1:8443#$(grep -om1 'sha256:.*' "$C/1/serve.out")"
	is "$(on 9 env "HOME=$C/bob-home" "$TRITON" door log $SITE)" ""
	laptop_job env "HOME=$C/ann-home" "$TRITON" door log -f --tail 0 $SITE
	until_ok 10 eval "get 3 $SITE /followed >/dev/null; grep -q 'GET /followed' '$C/laptop.out'"
	has "$(operator door status)" "$SITE/api/v2"
	as ann rm -f api root deep office closed admin
	as ann secret rm users
}

test_a_session_stays_with_its_task_and_a_restart_is_a_pause() {
	local wrk
	routes_begin
	site one 1 sticky=true
	site two 3 sticky=true
	until_is 10 "one two" eval "{ get 2 $SITE; get 2 $SITE; } | sort | xargs"
	rm -f "$C/jar"
	local first
	first=$(get 2 $SITE / -c "$C/jar")
	is "$(for node in 1 2 3 1 2 3; do get $node $SITE / -b "$C/jar"; done | sort -u)" "$first"
	as ann rm -f "$first"
	until_ok 10 eval "get 2 $SITE / -b '$C/jar' -f | grep -v $first"
	as ann rm -f one two

	site root 1 host=$SITE,other.example.test
	until_is 10 2 version $SITE
	site upload 3 path=/upload http2=false
	until_is 10 1.1 version $SITE
	is "$(version other.example.test) $(get 2 other.example.test / -H "Host: $SITE" -o /dev/null -w '%{http_code}')" "2 421"
	as ann rm -f upload
	until_is 10 2 version $SITE
	as ann rm -f root

	service only --update-order stop-first
	until_is 20 only get 2 $SITE
	(resolving $SITE 10.77.0.2 wrk -t1 -c8 -d300 --timeout 20 https://$SITE/cgi-bin/slow) >"$C/wrk" &
	wrk=$!
	echo $wrk >>"$C/laptop.pids"
	more_are_answered
	as ann service update -q --force --no-resolve-image only
	more_are_answered
	load_end $wrk
	as ann service update -d --no-resolve-image --restart-delay 1s only
	as ann kill "$(as ann ps -q --filter name=^only)"
	is "$(get 1 $SITE / -d posted -o /dev/null -w '%{http_code}')" 501 # httpd's answer to a POST
	as ann service scale -d only=0
	until_is 10 503 code /
	as ann service rm only
}

test_a_service_sleeps_wakes_grows_and_shrinks() {
	local wrk i pids=()
	routes_begin
	refused "min=0 needs triton.http.host" as ann service create -d --no-resolve-image -l triton.scale.min=0 bb:1 true
	refused "triton.scale.max is missing" service bad -l triton.scale.min=2
	service web
	service lazy -l triton.http.path=/lazy -l triton.http.strip=true -l triton.scale.min=0 \
		-l triton.scale.max=3 -l triton.scale.requests=4 -l triton.scale.idle=3s
	until_is 20 web get 2 $SITE
	until_is 20 0/0 replicas lazy
	until_is 20 "" as ann ps -q --filter name=^lazy
	has "$("${TRITON_ANN[@]}" door status)" asleep
	has "$("${TRITON_ANN[@]}" service list lazy)" sleeping
	is "$("${TRITON_ANN[@]}" status --json | jq -c '[.problems[]? | select(.kind != "certificate")]')" "[]"
	is "$(operator account show ann --json | jq .held.containers)" 1 # only web's is billed
	as ann image prune -af >/dev/null
	as ann service update -d --no-resolve-image --update-monitor 100ms --env-add A=b lazy
	"${TRITON_ANN[@]}" service wait lazy
	is "$(as ann service inspect -f '{{.UpdateStatus.State}}' lazy)" completed
	until_is 20 0/0 replicas lazy
	until_is 20 "" as ann ps -q --filter name=^lazy

	local since
	since=$(date +%s.%N)
	for i in {1..50}; do
		get $((i % 3 + 1)) $SITE /lazy -f >"$C/woken.$i" &
		pids+=($!)
	done
	wait "${pids[@]}"
	is "$(cat "$C"/woken.* | uniq -c | xargs)" "50 lazy"
	is "$(as ann events --since "$since" --until "$(date +%s.%N)" --filter event=start | wc -l)" 1

	(resolving $SITE 10.77.0.1 wrk -t1 -c20 -d300 --timeout 20 https://$SITE/lazy/cgi-bin/slow) >"$C/wrk" &
	wrk=$!
	echo $wrk >>"$C/laptop.pids"
	until_is 20 3/3 replicas lazy
	has "$(as ann service scale -d lazy=1 2>&1)" "follows the load"
	is "$(replicas lazy) $(as ann service inspect -f '{{.Spec.Mode.Replicated.Replicas}}' lazy)" "3/3 3"
	load_end $wrk
	(resolving $SITE 10.77.0.1 wrk -t1 -c2 -d300 --timeout 20 https://$SITE/lazy/cgi-bin/slow) >"$C/wrk" &
	wrk=$!
	echo $wrk >>"$C/laptop.pids"
	until_is 30 1/1 replicas lazy
	load_end $wrk
	if has_browser; then
		laptop_create
		laptop "$TRITON" setup -y -a ann -k "$A/ann/key.pem" https://10.77.0.1:8443 >/dev/null
		browse requests.js
		place_remove 4
	fi
	until_is 30 0/0 replicas lazy
	as ann service rm web lazy
}

test_a_service_without_a_door_follows_its_cpu_within_the_limits() {
	routes_begin
	operator account limit ann --containers 1
	as ann service create -d --no-resolve-image --init --name busy --limit-cpu 0.05 -l triton.scale.max=2 \
		-l triton.scale.idle=3s bb:1 sh -c 'while [ ! -e /tmp/rest ]; do :; done; exec sleep 600'
	until_is 30 1/2 replicas busy
	until_ok 10 eval 'as ann service ps --no-trunc busy | grep limit'
	operator account limit ann --containers none
	until_is 30 2/2 replicas busy
	as ann ps -q --filter name=^busy | while read -r id; do as ann exec "$id" sh -c ': >/tmp/rest'; done
	until_is 30 1/1 replicas busy
	as ann service rm busy
}

test_one_account_cannot_take_all_connections() {
	routes_begin --connections 64
	operator account domain add bob bob.test
	self_signed "$C/bob" www.bob.test
	cat "$C/bob.crt" "$C/bob.key" | as bob secret create tls -
	site mine 1
	app bob theirs 1 -l triton.http.host=www.bob.test -l triton.http.certificate=tls
	until_is 10 mine get 2 $SITE
	ROOTS=$C/bob.crt until_is 10 theirs get 2 www.bob.test
	is "$(on 9 python3 - <<-END
		import socket, ssl
		def served(name):
		    s = ssl._create_unverified_context().wrap_socket(
		        socket.create_connection(("10.77.0.2", 443), 5), server_hostname=name)
		    try:
		        s.sendall(b"GET / HTTP/1.1\r\nHost: %s\r\n\r\n" % name.encode())
		        return s.recv(99).startswith(b"HTTP/1.1 200") and s
		    except OSError:
		        return False
		held = [served("$SITE") for _ in range(80)]
		print(sum(map(bool, held)), bool(served("www.bob.test")))
	END
	)" "48 True"
	as ann rm -f mine && as bob rm -f theirs
	operator door enable --connections none
}
