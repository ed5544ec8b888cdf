# The main job: an ordinary account on a laptop runs a web shop on three nodes, with stock clients.

. test/cluster/lib/door.sh
. test/cluster/lib/shutdown.sh
. test/cluster/shop/images.sh

LAPTOP=9
HUB=10.77.0.9:5000
H=$C/hub
CLIENTS=$ROOT/build/cache/clients/bin

laptop() { # COMMAND...: in the environment that `triton env` prints
	on $LAPTOP env -i HOME="$H" PATH="$PATH" HUB=$HUB DNS=10.77.0.9 \
		sh -c 'eval "$("$0" env sh 2>/dev/null)"; exec timeout -k 5 240 "$@"' "$TRITON" "$@"
}

compose() { laptop "$CLIENTS/docker-compose" --progress quiet -f test/cluster/shop/compose.yaml "$@"; }

hub_configure() {
	local i
	openssl req -x509 -newkey rsa:2048 -nodes -keyout "$H/key.pem" -out "$H/cert.pem" -days 2 \
		-subj /CN=hub -addext subjectAltName=IP:10.77.0.9 2>/dev/null
	for i in 1 2 3; do install -D -m 644 "$H/cert.pem" "$C/$i/data/certs.d/$HUB/hub.crt"; done
	cat >"$H/registry.yml" <<END
version: 0.1
storage: { filesystem: { rootdirectory: $H/store } }
http: { addr: "$HUB", tls: { certificate: $H/cert.pem, key: $H/key.pem } }
auth:
  token: { realm: "https://10.77.0.9:5001/", service: hub, issuer: hub, rootcertbundle: $H/cert.pem }
END
}

hub_start() {
	on $LAPTOP docker-registry serve "$H/registry.yml" >"$H/registry.log" 2>&1 &
	on $LAPTOP python3 test/cluster/shop/hub.py tokens "$H" 5001 >"$H/tokens.log" 2>/dev/null &
	until_ok 20 laptop curl -s --cacert "$H/cert.pem" "https://$HUB/v2/"
}

# The laptop, its registry with the images, and the account. All but the registry's processes
# stay for the next test.
shop_begin() {
	[ -x "$CLIENTS/docker-compose" ] || skip "no current compose (packaging/deps test needs micromamba)"
	trap 'ip netns pids "$NS-$LAPTOP" | xargs -r kill' EXIT
	if [ -e "$H" ]; then
		hub_start
		return
	fi
	mkdir "$H"
	place_create $LAPTOP
	hub_configure
	hub_start
	images_publish

	ssh-keygen -q -t ed25519 -N '' -f "$H/id"
	"$TRITON" account add shop --key "$H/id.pub" --run-dir "$RUN/1" >/dev/null
	laptop "$TRITON" setup -q -k "$H/id" "$(grep -o -m 1 'https:[^ ]*' "$C/2/serve.out")" >/dev/null
}

test_pulled_composed_served_followed_and_copied() {
	local docker follower visits=0
	shop_begin

	laptop /usr/bin/docker pull -q $HUB/redis
	is "$(head -n 2 "$H/tokens.log" | xargs)" "429 200"
	compose up --detach --wait || fail "$(compose logs --tail 8)"
	[ "$(laptop docker ps --format '{{.Label "com.triton.node"}}' | sort -u | wc -l)" -gt 1 ] ||
		fail "all services run on one node"
	compose exec -T db psql -U postgres -c "create table goods as select 'tea' as name"

	for docker in /usr/bin/docker "$CLIENTS/docker"; do
		visits=$((visits + 1))
		laptop "$docker" logs -f shop-proxy-1 >"$H/log.$visits" 2>&1 &
		follower[visits]=$!
		is "$(laptop curl -sS "http://10.77.0.$visits:8080/?visit=$visits")" $'tea\n'$visits
		until_ok 10 grep -q "visit=$visits.* 200" "$H/log.$visits"
		laptop "$docker" cp shop-proxy-1:/usr/sbin/nginx "$H/nginx.$visits"
		cmp /usr/sbin/nginx "$H/nginx.$visits"
		is "$(laptop "$docker" exec shop-cache-1 redis-cli save)" OK
		has "$(laptop "$docker" commit shop-proxy-1)" sha256:
	done

	compose run --rm -T backup ls /from/db/PG_VERSION /from/cache/dump.rdb
	compose down --volumes
	for visits in 1 2; do wait "${follower[visits]}"; done
	is "$(laptop docker ps -aq && laptop docker volume ls -q)" ''
}

# --- an application that keeps its data while the operator works ---

orders() { # ARGUMENT...: Compose, for shop/orders.yaml
	laptop env TRITON_CA="$(cat "$C/1/data/ca/cert.pem")" S3_KEY="${S3_KEY:-}" \
		"$CLIENTS/docker-compose" --progress quiet -f test/cluster/shop/orders.yaml "$@"
}

# Until $H/stop exists, through every node in turn. A line of $H/acknowledged is "N STORE...".
orders_write() {
	local n reply
	for n in $(seq 5000); do
		[ ! -e "$H/stop" ] || break
		reply=$(on $LAPTOP curl -sf -m 3 "http://10.77.0.$((n % 3 + 1)):8081/cgi-bin/order?$n") &&
			[[ $reply == "$n "* ]] && echo "$reply" >>"$H/acknowledged"
		sleep 0.05
	done
}

acknowledged() { grep -w "$1" "$H/acknowledged" | cut -d' ' -f1 | sort; } # STORE
acknowledged_over() { [ "$(acknowledged "$1" | wc -l)" -gt "$2" ]; }      # STORE COUNT
more_orders() { until_ok 20 acknowledged_over sqlite $(($(acknowledged sqlite | wc -l) + 2)); }
missing_from() { sort | comm -13 - <(acknowledged "$1") | xargs; }        # STORE <its orders
node_running() { laptop docker ps -f "name=^orders-$1-1\$" --format '{{.Label "com.triton.node"}}'; }
runs_elsewhere() { [[ $(node_running "$1") == n[!$2] ]]; }                # SERVICE NODE

test_acknowledged_rows_and_uploads_survive_a_drain_and_a_restart() {
	local S3_KEY drained other writer service
	shop_begin
	eval "$(laptop "$TRITON" accesskey add)"
	S3_KEY=${AWS_ACCESS_KEY_ID:?}:${AWS_SECRET_ACCESS_KEY:?}
	orders up --detach --wait || fail "$(orders logs --tail 8)"
	orders exec -T db psql -U postgres -c "create table orders (n int)"
	orders exec -T app2 s3 "" -X PUT

	: >"$H/acknowledged"
	orders_write &
	writer=$!
	more_orders
	drained=$(node_running worker)
	drained=${drained#n} other=$((${drained#n} % 3 + 1))
	"$TRITON" node drain "n$drained" --move-data --run-dir "$RUN/$drained"
	for service in proxy app1 app2 worker db; do until_ok 20 runs_elsewhere $service "$drained"; done
	more_orders
	node_stop $other
	serve_start $other
	more_orders
	touch "$H/stop"
	wait $writer

	is "$(orders exec -T db psql -U postgres -Atc 'select n from orders' | missing_from postgres)" ""
	is "$(orders exec -T worker sqlite3 -cmd '.timeout 9000' /queue/db 'select n from orders' |
		missing_from sqlite)" ""
	is "$(orders exec -T worker sqlite3 -cmd '.timeout 9000' /queue/db 'pragma integrity_check')" ok
	until_is 10 0 orders exec -T app1 sqlite3 /queue/db 'select count(*) from orders where not done'
	is "$(orders exec -T app2 s3 "/{$(acknowledged s3 | paste -sd,)}" | missing_from s3)" ""

	"$TRITON" node activate "n$drained" --run-dir "$RUN/1"
	orders down --volumes
}

# --- a stack behind the door, through a reboot of every node ---

operator() { "$TRITON" "$@" --run-dir "$RUN/1"; }
replicas() { laptop docker stack services store --format '{{.Replicas}}' | cut -d' ' -f1 | xargs; }
tasks_of() { laptop docker ps -f status=running -f "name=^store_$1" --format "$2" | sort; } # SERVICE FORMAT
in_task() { laptop docker exec "$(tasks_of "$1" '{{.ID}}' | head -n 1)" "${@:2}"; }
more_rows() { until_ok 20 acknowledged_over postgres $(($(acknowledged postgres | wc -l) + 4)); }

# As a browser does, it tries the name's next address if one refuses the connection.
receipt() { # N
	local addresses=10.77.0.$(($1 % 3 + 1)),10.77.0.$((($1 + 1) % 3 + 1))
	on $LAPTOP curl -sSf -m 60 --cacert "$H/tls.crt" --resolve "shop.example.test:443:$addresses" \
		"https://shop.example.test/cgi-bin/receipt?$1"
}

receipts_write() { # until $H/stop exists
	local n reply
	for n in $(seq 5000); do
		[ ! -e "$H/stop" ] || break
		if reply=$(receipt "$n" 2>&1) && [[ $reply == "$n files"* ]]; then
			echo "$reply" >>"$H/acknowledged"
		else
			echo "$(date +%T.%3N) $n $reply" >>"$H/failed"
		fi
		sleep 0.1
	done
}

store_deploy() {
	operator system add "$(door_image)"
	operator account domain add shop example.test
	operator door enable --acme none
	self_signed "$H/tls" shop.example.test
	cat "$H"/tls.{key,crt} | laptop docker secret create tls -
	laptop docker stack deploy --detach -c test/cluster/shop/stack.yaml store
	until_is 60 "1/1 3/3" replicas
	in_task db psql -U postgres -c "create table orders (n int)"
	laptop "$TRITON" volume snapshot store_data empty # which a failover must not go back to
	until_ok 20 receipt 0
}

test_no_row_is_lost_and_no_request_fails_while_every_node_reboots() {
	local writer node
	door_needs
	shop_begin
	store_deploy
	rm -f "$H/stop"
	truncate -s 0 "$H/acknowledged" "$H/failed"
	receipts_write &
	writer=$!
	trap 'touch "$H/stop"; ip netns pids "$NS-$LAPTOP" | xargs -r kill' EXIT
	more_rows
	for node in 1 2 3; do
		shut_down $node
		more_rows
		boot $node
		until_is 30 "1/1 3/3" replicas
		is "$(tasks_of web '{{.Label "com.triton.node"}}' | xargs)" "n1 n2 n3"
		until_is 20 3/3 docker_at 1 service ls --format '{{.Replicas}}' -f name=triton-door
	done
	touch "$H/stop"
	wait $writer

	is "$(in_task db psql -U postgres -Atc 'select n from orders' | missing_from postgres)" ""
	is "$(in_task web sh -c 'cat /www/receipts/*' | missing_from files)" ""
	is "$(cat "$H/failed")" ""
	laptop docker stack rm store
	operator door disable
	until_is 20 "" laptop docker ps -aq
}
