# shellcheck shell=bash disable=SC1091,SC2016,SC2154,SC2164
# nodes 0
# The data center finishes what it has begun: CI cancels two deploys of a shop with PostgreSQL, and
# its owner's terminal closes in a restore. Nobody types afterwards, except to wait.
. test/cluster/lib/people.sh
. test/cluster/lib/door.sh
. test/cluster/shop/images.sh

docker() { on 1 env DOCKER_HOST=tcp://127.0.0.1:2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$A/ann" docker "$@"; }

# Ann has a second laptop, which talks to another node, and each account has a receiver of alerts.
accounts_open() {
	people_begin
	VIA=2 person_add second
	account bob
	operator account domain add bob bob.test
	mkdir -p "$PEOPLE/bob"
	cp -a "$PEOPLE/owner/.docker" "$PEOPLE/bob" && rm -rf "$PEOPLE/bob/.docker"/{config.json,contexts}
	cp "$A/bob/key.pem" "$PEOPLE/bob/key" && cp "$A/bob/line" "$PEOPLE/bob/key.pub"
	by bob setup -q -y -k "$PEOPLE/bob/key" https://10.77.0.1:8443 >/dev/null
	place_create 9
	mkdir "$C/hooks"
	laptop_job python3 "$ROOT/test/cluster/lib/receiver.py" "$C/hooks"
	trap laptop_jobs_end EXIT
	by owner alert add http://10.77.0.9:8099/ann --after 5s
	by bob alert add http://10.77.0.9:8099/bob --after 5s
	operator system add "$(door_image)"
	operator door enable --acme none
}

visit() { on 9 curl -ksS -m 10 -w ' %{http_code}' --connect-to ::10.77.0.1: "https://$1"; } # HOST/PATH
alerts_of() { jq -c --arg to "$1" 'select(.to == $to) | .body.problems[]' "$C/hooks/requests"; } # LOGIN

# --- the neighbours: another project of ann's, and one of bob's that is also called shop ---

neighbour_deploy() { # PERSON PROJECT HOST
	mkdir "$PEOPLE/$1/$2" && cd "$PEOPLE/$1/$2"
	cat >compose.yaml <<-END
		services:
		  web:
		    image: bb:1
		    command: sh -c 'hostname >>/tmp/index.html; exec httpd -f -h /tmp'
		    deploy: {update_config: {monitor: 100ms}}
	END
	by "$1" deploy --yes --host "$3=web:80" >/dev/null
}
neighbours() { visit wiki.example.test && visit shop.bob.test; } # their containers, and each start

# --- the shop ---

# A request for /?ITEM orders it, and each request lists the orders.
shop_write() {
	mkdir -p "$PEOPLE/owner/shop/app/cgi-bin" && cd "$PEOPLE/owner/shop"
	openssl rand -hex 16 >password
	printf 'FROM psql:1\nCOPY . /app\n' >app/Dockerfile
	cat >app/sql <<-'END'
		#!/bin/sh
		PGPASSWORD=$(cat /run/secrets/password) exec psql -h db -U postgres -v ON_ERROR_STOP=1 -qAt "$@"
	END
	cat >app/cgi-bin/index.cgi <<-'END'
		#!/bin/sh
		. /app/version
		status=200
		page=$(/app/sql ${QUERY_STRING:+-c "INSERT INTO orders VALUES ($values)"} -c "$list" 2>&1) || status=500
		printf 'Status: %s So\r\nConnection: close\r\n\r\n%s: %s' $status "$version" "$page"
	END
	chmod +x app/sql app/cgi-bin/index.cgi
	cat >compose.yaml <<-'END'
		x-quick: &quick {deploy: {update_config: {monitor: 1s}, rollback_config: {monitor: 1s}}}
		services:
		  db:
		    <<: *quick
		    image: postgres:17
		    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/password}
		    secrets: [password]
		    volumes: [pgdata:/var/lib/postgresql/data]
		    healthcheck: {test: pg_isready -h 127.0.0.1 -U postgres, interval: 1s, start_period: 5m}
		  migrate:
		    build: app
		    command: /app/sql -1 -f /app/schema.sql
		    secrets: [password]
		    depends_on: {db: {condition: service_healthy}}
		  web:
		    <<: *quick
		    build: app
		    init: true
		    command: busybox httpd -f -h /app
		    secrets: [password]
		    depends_on: {migrate: {condition: service_completed_successfully}}
		volumes: {pgdata: {}}
		secrets: {password: {file: password}}
	END
}

version_write() { # NAME VALUES COLUMN: what an order inserts, and what the list shows of it
	echo "version=$1 values=\"$2\" list=\"SELECT string_agg($3, ' ' ORDER BY item) FROM orders\"" >app/version
}

order() { is "$(visit "shop.example.test/?$1")" "$2 200" "the answer to an order"; } # ITEM TEXT

# --- operations ---

killed_at_the_hand_over() { # PERSON ARGUMENT...
	local client line said='' status=0
	mkfifo "$C/said"
	nsenter --net="/run/netns/$NS-1" env HOME="$PEOPLE/$1" "${CLIENT:-$TRITON}" "${@:2}" >"$C/said" 2>&1 &
	client=$!
	while read -r -t 120 line && said+=$line$'\n' && [[ $line != "Operation "[0-9]* ]]; do :; done <"$C/said"
	kill -KILL $client 2>/dev/null || :
	wait $client 2>/dev/null || status=$?
	rm "$C/said"
	[[ $line == "Operation "* ]] || fail "expected a line \"Operation N\" from \`triton ${*:2}\`, saw: $said"
	is $status 137 "the status of the killed \`triton ${*:2}\`, which has said: $said"
	NUMBER=$(grep -o '[0-9]\+' <<<"$line" | head -n 1)
}

it_ends() { # STATUS KIND PHASE
	local status=0
	out=$(by second project wait shop 2>&1) || status=$?
	is $status "$1" "the status of \`triton project wait\`, which has said: $out"
	is "$(by second project show shop --json | jq -r '"\(.health) \(.operation | "\(.number) \(.kind) \(.phase)")"')" \
		"running $NUMBER $2 $3" "the shop's health and last operation; \`project wait\` has said: $out"
}

test_deploys_and_a_restore_end_without_their_clients() {
	local before
	[ -x "$PG/bin/postgres" ] || skip "PostgreSQL is missing; run packaging/deps"
	NODES=3 cluster_create
	accounts_open
	neighbour_deploy owner wiki wiki.example.test
	neighbour_deploy bob shop shop.bob.test
	before=$(neighbours)
	is "$(grep -c '^ 200' <<<"$before")" 2 "neighbours that answer: $before"
	H=$C && cd "$H"
	postgres_import postgres:17
	docker import -c "ENV PATH=/bin:$PG/bin" postgres.tar psql:1

	shop_write
	echo 'CREATE TABLE IF NOT EXISTS orders (item text);' >app/schema.sql
	version_write one "'\$QUERY_STRING'" item
	out=$(by owner deploy --yes --host shop.example.test=web:80) || fail "the first deploy has failed: $out"
	has "$out" "migrate: done (" "web: ready (" "shop is at https://shop.example.test"
	order apple "one: apple"
	by owner project snapshot shop early

	# The old code can write nothing once this migration has run.
	cat >>app/schema.sql <<-'END'
		ALTER TABLE orders ADD IF NOT EXISTS buyer text NOT NULL DEFAULT 'somebody';
		ALTER TABLE orders ALTER buyer DROP DEFAULT;
	END
	version_write two "'\$QUERY_STRING', 'ann'" "item || '/' || buyer"
	killed_at_the_hand_over ci deploy --yes
	it_ends 0 deploy "done"
	order bread "two: apple/somebody bread/ann"

	version_write three "'\$QUERY_STRING', 'ann'" mistyped
	killed_at_the_hand_over ci deploy --yes
	it_ends 1 deploy gone-back
	has "$out" 500
	order cheese "two: apple/somebody bread/ann cheese/ann"
	until_ok 30 says 'shop has failed, and release [0-9]+ runs again' alerts_of ann ||
		fail "expected an alert that shop has gone back, saw: $(alerts_of ann)"

	killed_at_the_hand_over owner project restore shop early --yes
	it_ends 0 restore "done"
	order dates "one: apple dates"

	is "$(neighbours)" "$before" "the neighbours' containers"
	is "$(alerts_of bob | grep 'runs again')" "" "bob's alerts"
	by bob project wait shop
}
