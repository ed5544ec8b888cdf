# shellcheck shell=bash disable=SC1091,SC2016,SC2154
# Part "project" of test/bench/nodes: a project with a busy PostgreSQL, and a site that adds uploads to
# a second volume, on nodes 4 and 5 with ext4. It needs eight times the database's size of disk.
#
#   PROJECT_MIB=10240      PROJECT_THOUSANDS=100   of files, in directories of 1,000
#   PROJECT_RATE_FOR=120   seconds for each measurement of the database's rate
#   PROJECT_WRITES=new     or `old`: the site overwrites its files instead

project_cli() { on 1 env -C "$C/shop" HOME="$C/laptop" "$TRITON" "$@"; }
project_files() { echo "$C/4/data/fs/volumes/ann/shop_$1/_data"; } # VOLUME
project_db() { project_cli service exec shop_db -- "$@" </dev/null; }
project_db_detached() { project_db sh -c "$* >/dev/null 2>&1 &"; }
project_page() { on 1 curl -ksf -m 1 --connect-to ::10.77.0.5: https://shop.example.test/cgi-bin/page; }
project_rate() { project_db pgbench -n -N -c 4 -T "${PROJECT_RATE_FOR:-120}" | awk '$1 == "tps" { printf "%d\n", $3 }'; }
project_failover() { project_cli project failover shop "$1" --yes >/dev/null || fail "failover $1 has failed"; } # on|off

project_write() {
	local pg
	pg=$(printf '%s\n' /usr/lib/postgresql/* | sort -V | tail -n 1)
	database_image "$pg"
	docker_at 4 save pg:1 | as ann load >/dev/null
	mkdir -p "$C"/{shop/www/cgi-bin,laptop/.docker/cli-plugins}
	printf 'FROM pg:1\nRUN busybox mkdir -m 700 /data && busybox chown 65534 /data\nCOPY www /www\n' >"$C/shop/Dockerfile"
	install /dev/stdin "$C/shop/www/cgi-bin/page" <<-END
		#!/bin/sh
		$pg/bin/psql -h db -U nobody -d postgres -qAtc 'select 1' >/dev/null && printf 'Connection: close\\r\\n\\r\\nshop'
	END
	install /dev/stdin "$C/shop/www/upload" <<-'END'
		#!/bin/sh
		while busybox usleep 100000; do
			name=$RANDOM$RANDOM
			[ "$1" = new ] || name=aaa
			echo $RANDOM >"/uploads/$((RANDOM % $2))/$name"
		done
	END
	cat >"$C/shop/compose.yaml" <<-END
		x-app: &app {build: ., deploy: {placement: {constraints: [node.hostname != n1, node.hostname != n2, node.hostname != n3]}}}
		services:
		  db:
		    <<: *app
		    user: "65534"
		    init: true # PostgreSQL would take the death of an orphaned pgbench for a crash
		    mem_limit: 1g
		    stop_signal: SIGINT
		    environment: {PATH: "/bin:$pg/bin", PGDATA: /data, PGDATABASE: postgres, PGOPTIONS: -cjit=off, TZ: UTC}
		    command: sh -ec '[ -e /data/PG_VERSION ] || { initdb; echo host all all all trust >>/data/pg_hba.conf; }; exec postgres -h "*"'
		    expose: [5432]
		    tmpfs: ["/var/run/postgresql:mode=1777"]
		    volumes: [db:/data]
		  web: {<<: *app, init: true, command: httpd -f -h /www, volumes: [uploads:/uploads]}
		volumes: {db: {}, uploads: {}}
	END
}

project_open() {
	local i thousands=${PROJECT_THOUSANDS:-100}
	accounts_begin
	account ann
	"$TRITON" account domain add ann example.test --run-dir "$RUN/1"
	"$TRITON" system add "$(door_image)" --run-dir "$RUN/1"
	project_write
	cp "$A/ann/line" "$A/ann/key.pem.pub"
	ln -s "$ROOT/build/cache/compose2/bin/docker-compose" "$C/laptop/.docker/cli-plugins/"
	project_cli setup -q -y -k "$A/ann/key.pem" https://10.77.0.1:8443
	"$TRITON" door enable --acme none --run-dir "$RUN/1"
	"$TRITON" node drain n5 --run-dir "$RUN/1"
	project_cli deploy --yes --host shop.example.test=web:80 || return
	"$TRITON" node activate n5 --run-dir "$RUN/1"
	until_ok 60 project_page || return
	for ((i = 0; i < thousands; i++)); do
		mkdir "$(project_files uploads)/$i" || return
		head -c 1000000 /dev/urandom | split -a 3 -b 1000 - "$(project_files uploads)/$i/"
	done
	project_db pgbench -i -I dtGp -s $((${PROJECT_MIB:-10240} / 15)) || return
	project_db psql -qc 'alter table pgbench_accounts set (autovacuum_enabled = off)' -c checkpoint
	project_cli project snapshot shop first || return
	project_cli service exec shop_web -- sh -c "/www/upload ${PROJECT_WRITES:-new} $thousands >/dev/null 2>&1 &" </dev/null
}

project_pause_of() { # VOLUME
	on 1 curl -sf --cacert "$A/ca.pem" --cert "$A/ann/cert.pem" --key "$A/ann/key.pem" \
		"https://10.77.0.1:2376/triton/v1/volumes/shop_$1/snapshot" | jq .last_pause_ms
}

project_pauses() {
	local i began
	project_db_detached pgbench -n -N -c 4 -T 100000
	for ((i = 1; i <= ${ROUNDS:-5}; i++)); do
		sleep 5
		began=$SECONDS
		project_cli project snapshot shop "round-$i" >/dev/null || fail "the snapshot has failed"
		[ "$(find "$(project_files uploads)" -type f -newermt '3 seconds ago' -print -quit)" ] || fail "the site writes nothing"
		figure "snapshot $i: pause of the database, of the site, ms (goal 300); s in all" \
			"$(project_pause_of db), $(project_pause_of uploads); $((SECONDS - began))"
	done
	project_db busybox killall pgbench
}

# The rate without the standby is measured before and after that with it. All nodes share the
# machine's CPUs with the database.
project_standby() {
	local without with home standby
	without=$(project_rate)
	[ "$without" ] || fail "pgbench has failed"
	project_failover on
	home=$(database_node_cpu 4) standby=$(database_node_cpu 5)
	with=$(project_rate)
	home=$(($(database_node_cpu 4) - home)) standby=$(($(database_node_cpu 5) - standby))
	project_failover off
	without=$(((without + $(project_rate)) / 2))
	figure "updates a second, without and with a standby; its cost, % (goal 15)" \
		"$without, $with; $(percent $((without - with)) $without)"
	figure ". CPU ms meanwhile: the home, the standby's node" "$home, $standby"
}

# PostgreSQL's log says how long its recovery has taken.
project_death() {
	local cut answered recovery
	project_failover on
	project_db_detached pgbench -n -N -c 4 -T 100000
	sleep $((30 + RANDOM % 10))
	cut=$(now_ms)
	link_down 4
	processes_of 4 | xargs kill -STOP 2>/dev/null || true
	until project_page >/dev/null; do
		(($(now_ms) - cut < 3600000)) || fail "the site stays down"
		sleep 0.1
	done
	answered=$(now_ms)
	recovery=$(as ann logs "$(as ann ps -qf name=shop_db)" 2>&1 | grep -E 'starting PostgreSQL|ready to accept' |
		tail -n 2 | cut -d ' ' -f 1-3 | date -f - +%s%3N | xargs | awk '{ print $2 - $1 }')
	figure "from the server's death to the site's first answer, ms" $((answered - cut))
	figure ". without the database's recovery (goal 30000)" $((answered - cut - recovery))
	figure "acknowledged writes that are lost, ms (goal 20000)" \
		$((cut - $(project_db psql -qAtc 'select (extract(epoch from max(mtime)) * 1000)::bigint from pgbench_history')))
	processes_of 4 | xargs kill -CONT 2>/dev/null || true
	link_up 4
	until_ok 60 none_is_lost
}

part_project() {
	local step
	. test/cluster/lib/door.sh
	. test/cluster/lib/power.sh
	snapshot_node_add ext4
	snapshot_node_add ext4 5
	project_open >"$C/said" 2>&1 || fail "$(tail -n 30 "$C/said")"
	for step in ${PROJECT_STEPS:-pauses standby death}; do "project_$step"; done
	project_cli project remove shop --yes >/dev/null
}
