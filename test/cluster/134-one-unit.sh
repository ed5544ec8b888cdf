# shellcheck shell=bash disable=SC1091,SC2016,SC2154,SC2164
# nodes 0
# A project is one unit of data, and its defaults are safe: a folder that was written for a laptop
# is deployed as it is, drained, restored, and loses its server, while orders come without a pause.
. test/cluster/lib/people.sh
. test/cluster/lib/door.sh
. test/cluster/lib/power.sh
. test/cluster/shop/images.sh

docker() { ann "$@"; }
visit() { on 9 curl -ksSf -m 10 --resolve shop.example.test:443:10.77.0.1,10.77.0.2,10.77.0.3 "https://shop.example.test/$1"; } # PATH
# With ACME off, the missing certificate is a problem of its own.
messages() { jq -r '.body | select(any(.problems[]; .type != "certificate")).message | split("\n")[0]' "$C/hooks/requests"; }
rows() { inside shop_web '/app/sql -c "SELECT name FROM uploads"' | sort; }
has_rows() { (($(rows | wc -l) >= $1)); } # COUNT

shop_write() {
	mkdir -p "$PEOPLE/owner/shop/app/cgi-bin" && cd "$PEOPLE/owner/shop"
	echo secret >password
	printf 'FROM psql:1\nCOPY . /app\n' >app/Dockerfile
	echo shop >app/index.html
	cat >app/sql <<-'END'
		#!/bin/sh
		PGPASSWORD=secret exec psql -h db -U postgres -v ON_ERROR_STOP=1 -qAt "$@"
	END
	cat >app/cgi-bin/upload <<-'END'
		#!/bin/sh -e
		echo "$QUERY_STRING" >"/uploads/$QUERY_STRING"
		/app/sql -c "INSERT INTO uploads VALUES ('$QUERY_STRING')"
		echo "$QUERY_STRING" >>/app/receipts
		printf 'Content-Length: 6\r\nConnection: close\r\n\r\nstored'
	END
	chmod +x app/sql app/cgi-bin/upload
	cat >compose.yaml <<-'END'
		services:
		  db:
		    image: postgres:17
		    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/password}
		    secrets: [password]
		    volumes: [db:/var/lib/postgresql/data]
		    healthcheck: {test: pg_isready -h 127.0.0.1 -U postgres, interval: 1s, start_period: 5m}
		  migrate:
		    build: app
		    command: /app/sql -c "CREATE TABLE IF NOT EXISTS uploads (name text)"
		    depends_on: {db: {condition: service_healthy}}
		  web:
		    build: app
		    init: true
		    command: busybox httpd -f -h /app
		    ports: ["8000:80"]
		    volumes: [uploads:/uploads]
		    depends_on: {migrate: {condition: service_completed_successfully}}
		volumes: {db: {}, uploads: {}}
		secrets: {password: {file: password}}
	END
	echo 'services: {db: {ports: ["5432:5432"]}}' >compose.override.yaml
}

# It uploads until the file `closed` exists, and notes what was acknowledged.
crowd_start() { # NAME
	rm -f "$C/closed"
	for ((n = 0; n < 5000; n++)); do
		[ ! -e "$C/closed" ] && [ -d "$C" ] || break
		if visit "cgi-bin/upload?$1$n" >/dev/null 2>&1; then echo "$1$n" >>"$C/acknowledged"; else sleep 0.2; fi
	done &
	crowd=$!
	until_ok 20 grep -q "^$1.." "$C/acknowledged"
}
crowd_end() { touch "$C/closed" && wait "$crowd"; }

every_row_has_its_upload() { # PREFIX: of some rows that must be there
	local rows
	rows=$(rows)
	has "$rows" "$1"
	is "$(comm -23 <(echo "$rows") <(inside shop_web 'cd /uploads; grep -h . *' | sort) | xargs)" '' "rows without an upload"
}

only_the_site_is_open() {
	local node port
	is "$(visit '')" shop
	for node in 1 2 3; do
		for port in 5432 8000; do
			! on 9 timeout 2 bash -c ": </dev/tcp/10.77.0.$node/$port" 2>/dev/null || fail "port $port of n$node is open"
		done
	done
}

a_drain_loses_nothing() { # NODE
	crowd_start drain
	operator node drain "$1" --move-data
	barrier
	until_ok 30 visit cgi-bin/upload?last
	crowd_end
	[ "$(home_of shop_db)" != "$1" ] || fail "the data is still on $1"
	is "$(sort "$C/acknowledged" | comm -23 - <(rows) | xargs)" '' "acknowledged rows that are gone"
	is "$(sort "$C/acknowledged" | comm -23 - <(visit receipts | sort) | xargs)" '' "receipts that are gone"
	every_row_has_its_upload drain
}

a_restore_is_of_one_instant() {
	crowd_start restore
	by owner project snapshot shop busy
	crowd_end
	visit cgi-bin/upload?undone
	by owner project restore shop busy --no-snapshot --yes
	every_row_has_its_upload restore
	is "$(rows | grep -c undone)" 0
}

the_death_of_its_server_is_two_messages() { # NODE
	crowd_start death
	by owner project failover on --yes
	power_off "${1#n}"
	crowd_end
	until_ok 60 eval 'messages | grep -q "^shop is up again after .* s, without the writes since 20"'
	is "$(visit cgi-bin/upload?after)" stored
	every_row_has_its_upload death
	is "$(by owner status --json | jq -r '.losses[] | "\(.kind) \(.name)"')" "project shop"
	is "$(messages | sed 's/ after .*//')" "shop is down: its server $1 does not answer (account ann)
shop is up again"
}

test_every_row_keeps_its_upload() {
	local home
	[ -x "$PG/bin/postgres" ] || skip "PostgreSQL is missing; run packaging/deps"
	NODES=3 DEFAULT_SNAPSHOT=5m cluster_create
	people_begin
	place_create 9
	mkdir "$C/hooks"
	laptop_job python3 "$ROOT/test/cluster/lib/receiver.py" "$C/hooks"
	trap 'touch "$C/closed"; as_log by owner status; laptop_jobs_end' EXIT
	by owner alert add http://10.77.0.9:8099/chat
	operator system add "$(door_image)"
	operator door enable --acme none
	H=$C && cd "$H"
	postgres_import postgres:17
	docker import -c "ENV PATH=/bin:$PG/bin" postgres.tar psql:1

	# The clients use node 1, so the data must stay away from it.
	operator node drain n1
	shop_write
	has "$(by owner deploy --yes --host shop.example.test=web:80)" "--publish 5432" "shop is at https://shop.example.test"
	only_the_site_is_open
	home=$(home_of shop_db)
	a_drain_loses_nothing "$home"
	operator node activate "$home" && operator node activate n1
	a_restore_is_of_one_instant
	the_death_of_its_server_is_two_messages "$(home_of shop_db)"
}
