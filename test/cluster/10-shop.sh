# The main job: an ordinary account on a laptop runs a web shop on three nodes, with stock clients.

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

hub_start() {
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
	on $LAPTOP docker-registry serve "$H/registry.yml" >"$H/registry.log" 2>&1 &
	on $LAPTOP python3 test/cluster/shop/hub.py tokens "$H" 5001 >"$H/tokens.log" 2>/dev/null &
	until_ok 20 laptop curl -s --cacert "$H/cert.pem" "https://$HUB/v2/"
}

test_pulled_composed_served_followed_and_copied() {
	local docker follower visits=0
	[ -x "$CLIENTS/docker-compose" ] || skip "no current compose (packaging/deps test needs micromamba)"
	mkdir "$H"
	place_create $LAPTOP
	trap 'ip netns pids "$NS-$LAPTOP" | xargs -r kill; place_remove $LAPTOP' EXIT
	hub_start
	images_publish

	ssh-keygen -q -t ed25519 -N '' -f "$H/id"
	"$TRITON" account add shop --key "$H/id.pub" --run-dir "$RUN/1" >/dev/null
	laptop "$TRITON" setup -q -k "$H/id" "$(grep -o -m 1 'https:[^ ]*' "$C/2/serve.out")" >/dev/null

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
