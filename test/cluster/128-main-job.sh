# shellcheck shell=bash
# The main job: an ordinary account runs a database, a site that sleeps and a scheduled dump, and
# keeps every row and file through what an ordinary year brings.
# nodes 0
# shellcheck disable=SC1091
. test/cluster/lib/door.sh
. test/cluster/lib/power.sh
. test/cluster/lib/shutdown.sh
. test/cluster/shop/images.sh

SITE=notes.main.test
VOLUMES=(shop_pgdata shop_notes shop_dumps)

stack_file() {
	cat <<-'END'
		version: "3.8"
		services:
		  db:
		    image: postgres:17
		    environment: {POSTGRES_PASSWORD_FILE: /run/secrets/password}
		    secrets: [password]
		    volumes: ["pgdata:/var/lib/postgresql/data"]
		    healthcheck: {test: pg_isready -h 127.0.0.1 -U postgres, interval: 1s, start_period: 5m}
		    deploy: {restart_policy: {delay: 1s}}
		  notes:
		    image: notes:1
		    init: true
		    command: [httpd, -f, -p, "8080", -h, /www]
		    volumes: ["notes:/notes"]
		    deploy:
		      labels:
		        triton.http.host: notes.main.test
		        triton.http.port: "8080"
		        triton.http.certificate: tls
		        triton.scale.min: "0"
		        triton.scale.idle: 1s
		  dump:
		    image: postgres:17
		    secrets: [password]
		    volumes: ["dumps:/dumps"]
		    command:
		      - sh
		      - -ec
		      - |
		        PGPASSWORD=$$(busybox cat /run/secrets/password) pg_dump -h db -U postgres -f /dumps/new
		        busybox mv /dumps/new /dumps/$$(busybox date +%s)-$$(busybox hostname).sql
		    deploy:
		      mode: replicated-job
		      restart_policy: {condition: on-failure, delay: 1s}
		      labels: {triton.schedule: "@every 5s"}
		volumes:
		  pgdata: &protected
		    driver_opts: {snapshot: 1h, failover: snapshot}
		  notes: *protected
		  dumps: *protected
		secrets:
		  password: {external: true}
	END
}

# A request for /cgi-bin/note?NAME adds the file NAME, and each request lists all with their content.
notes_import() {
	local applet
	mkdir -p notes/{bin,www/cgi-bin}
	cp "$(command -v busybox)" notes/bin
	for applet in sh cat grep httpd md5sum sync; do ln -s busybox "notes/bin/$applet"; done
	cat >notes/www/cgi-bin/note <<-'END'
		#!/bin/sh
		printf 'Content-Type: text/plain\r\nConnection: close\r\n\r\n'
		[ -z "$QUERY_STRING" ] || { echo "$QUERY_STRING" >"/notes/$QUERY_STRING" && sync /notes/*; }
		cat /notes/*
	END
	chmod +x notes/www/cgi-bin/note
	tar -C notes -c . | docker import - notes:1
}

# --- the account's laptop, which talks to the node $VIA ---

docker() { on 9 timeout -k 5 120 docker "$@"; }
triton() { on 9 timeout -k 5 120 "$TRITON" "$@" --as shop; }
operator() { "$TRITON" "$@" --run-dir "$RUN/$VIA"; }

connect() { # NODE
	VIA=$1
	until_ok 20 on 9 "$TRITON" setup -q -y -k id "$(grep -om1 'https:[^ ]*' "$C/$1/serve.out")"
	eval "$("$TRITON" env sh)"
}

open_shop() {
	H=$C/shop VIA=1
	export HOME=$H
	unset "${!DOCKER_@}" SSH_AUTH_SOCK
	place_create 9
	mkdir "$H" && cd "$H" || return 1
	ssh-keygen -q -t ed25519 -N '' -f id
	operator account add shop --key id.pub
	operator account domain add shop main.test
	operator system add "$(cd "$ROOT" && door_image)"
	operator door enable --acme none
	connect 1
	DAYS=90 self_signed site "$SITE"
	cat site.key site.crt | docker secret create tls -
	openssl rand -hex 16 | docker secret create password -
	postgres_import postgres:17
	notes_import
	stack_file >stack.yaml
}

deploy() { docker stack deploy --detach --resolve-image never -c stack.yaml shop; }
home_of() { triton volume list | awk -v name="$1" '$1 == name { print substr($2, 2) }'; }
problems() { operator status --json | jq -r '.problems[]? | select(.severity != "notice") | .text'; }
replicas() { docker service ls --filter "name=$1" --format '{{.Replicas}}'; }

# --- the data ---

sql() { docker exec "$(docker ps -q --filter name=^shop_db)" psql -U postgres -qAtc "$1"; }
rows() { sql 'select step from steps order by 1' | xargs; }
notes() { ROOTS=site.crt get "$VIA" "$SITE" "/cgi-bin/note${1:+?$1}" -f -m 60 | xargs; }
in_dumps() { docker run --rm --network none -v shop_dumps:/dumps:ro notes:1 sh -c "$1"; }

# Each service stores the step's name: the database as a row, the site as a file, and the job in
# its next dump. Then the site falls asleep.
record() { # STEP
	STEPS+=("$1")
	until_ok 60 sql "insert into steps values ('$1') on conflict do nothing"
	until_is 60 "${STEPS[*]}" notes "$1"
	until_ok 60 in_dumps "grep -qx $1 /dumps/*.sql"
	in_dumps 'md5sum /dumps/*.sql' >>dumps.md5
	until_is 60 0/0 replicas shop_notes
}

everything_is_there() {
	until_is 90 "${STEPS[*]}" rows
	until_is 60 "${STEPS[*]}" notes
	until_ok 30 in_dumps 'md5sum /dumps/*.sql' >/dev/null
	in_dumps 'md5sum /dumps/*.sql' >now.md5
	is "$(grep -vxFf now.md5 dumps.md5)" "" "dumps that are gone or changed"
}

# --- the events ---

prune() {
	docker system prune --force "$@"
	docker volume prune --all --force
}

reboot() { # NODE
	connect $(($1 % 3 + 1))
	shut_down "$1"
	boot "$1"
	until_ok 30 none_is_lost
}

# The worst node to lose has all three volumes. Their snapshots have everything that was recorded.
lose_and_remove_a_node() {
	local lost volume
	lost=$(home_of shop_notes)
	connect $((lost % 3 + 1))
	for volume in "${VOLUMES[@]}"; do
		[ "$(home_of "$volume")" = "$lost" ] || until_ok 60 triton volume move "$volume" "n$lost"
		triton volume snapshot "$volume" before-the-loss
	done
	until_is 60 "" problems
	is "$(replicas shop_notes)" 0/0
	power_off "$lost"
	until_is 90 "${STEPS[*]}" rows
	until_ok 90 operator node remove "n$lost"
}

remove_the_stack_by_mistake() {
	local volume
	docker stack rm shop
	until_is 60 "" docker ps -aq
	prune
	is "$(docker volume ls -q)" ""
	for volume in "${VOLUMES[@]}"; do
		has "$(triton volume list --removed)" "$volume"
		triton volume undelete "$volume"
	done
	deploy
}

test_every_row_and_file_survives() {
	local node
	door_needs
	[ -x "$PG/bin/postgres" ] || skip "PostgreSQL is missing; run packaging/deps"
	STEPS=() NODES=3
	cluster_create
	open_shop
	deploy
	until_ok 90 sql 'create table if not exists steps (step text primary key)'
	record 1-deployed

	prune --all --volumes
	everything_is_there
	record 2-pruned

	for node in 1 2 3; do
		reboot "$node"
		everything_is_there
		record "3-rebooted-n$node"
	done

	lose_and_remove_a_node
	everything_is_there
	record 4-lost-a-node

	remove_the_stack_by_mistake
	everything_is_there
	record 5-undeleted
}
