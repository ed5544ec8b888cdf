# shellcheck shell=bash disable=SC1091,SC2016
# nodes 0
# A real Redis and a real PostgreSQL move back and forth, by pages, while a client writes to each.
# The clients note every write that was acknowledged, and none may be missing.
. test/cluster/shop/images.sh
. test/cluster/lib/tracking.sh

REDIS='exec redis-server --dir /data --protected-mode no --appendonly yes --appendfsync always --save ""'
POSTGRES='[ -e /data/pg ] || { initdb -k --no-sync --wal-segsize 2 && busybox rm -r /data/pg/base/[2-9]* &&
	echo "host all all all trust" >>/data/pg/pg_hba.conf; }; exec postgres -h "*" -k /tmp'
REDIS_CLIENT='redis-cli -h redis -r -1 -i 0.0005 incr count'
POSTGRES_CLIENT='busybox yes "insert into t default values returning n;" | psql -qAt -v ON_ERROR_STOP=1'

image_make() (
	H=$C/images
	rm -rf "$H"
	mkdir -p "$H"/db/{bin,etc} && mkdir -m 1777 "$H/db/tmp"
	cp "$(command -v busybox)" "$H/db/bin"
	ln -s busybox "$H/db/bin/sh"
	echo db:x:999:999::/:/bin/sh >"$H/db/etc/passwd"
	layer db /usr/bin/redis-{server,cli} "$PG"/bin/{postgres,initdb,psql} "$PG"/lib/{plpgsql,dict_snowball}.so \
		"${PG/lib/share}"/{*.*,timezonesets,tsearch_data/english.stop,extension/plpgsql*} /usr/share/zoneinfo/UTC
	docker_at 1 import -c "ENV PATH=/bin:/usr/bin:$PG/bin PGDATA=/data/pg TZ=UTC" \
		-c 'ENV PGHOST=postgres PGDATABASE=template1 PGCONNECT_TIMEOUT=2' -c 'USER db' "$H/db.tar" db:1
)

start() { # NAME SCRIPT: with a volume of that name
	docker_at 1 run --rm -e constraint:node==n1 -v "$1:/data" bb:1 busybox chown 999 /data
	docker_at 1 run -d --name "$1" --network inner --stop-signal INT -v "$1:/data" db:1 sh -ec "$2"
}

client_start() { # DATABASE COMMAND
	docker_at 1 exec -d clients sh -c "while :; do $2 >>/data/$1 2>/dev/null; busybox sleep 0.1; done"
}

sql() { docker_at 1 exec clients psql -qAt -c "$1"; }
acknowledged() { grep -x '[0-9]\+' "$(files 1 clients)/$1"; } # DATABASE
count() { acknowledged "$1" | wc -l; }
has_more() { (($(count "$1") > $2 + 100)); } # DATABASE COUNT
takes_writes() { until_ok 60 has_more "$1" "$(count "$1")" || fail "$1: $(docker_at 1 logs --tail 5 "$1" 2>&1)"; }

databases_start() { # [PROGRAM OF NODE 1]
	[ -x "$PG/bin/postgres" ] && command -v redis-server >/dev/null || skip "PostgreSQL or Redis is missing; run packaging/deps"
	tracked_disk 1
	tracked_disk 2
	trap nodes_remove EXIT
	TRITON=${1:-$TRITON} NODES=1 cluster_create
	place_create 2
	join 2
	operator datacenter set default-snapshot off
	image_make
	docker_at 1 network create inner
	start redis "$REDIS"
	start postgres "$POSTGRES"
	start clients 'exec busybox sleep 100000'
	until_ok 120 sql 'create table t (n bigserial primary key, filler text default repeat(md5(random()::text), 8))'
	head -c 2M /dev/zero | tr '\0' x | docker_at 1 exec -i clients redis-cli -h redis -x set filler # a small log is not tracked
	client_start redis "$REDIS_CLIENT"
	client_start postgres "$POSTGRES_CLIENT"
}

moves() { # DATABASE COUNT
	local i from=1
	for ((i = 0; i < $2; i++, from = 3 - from)); do
		takes_writes "$1"
		fallocate -l 256M "$(files $from "$1")/ballast" # so the volume counts as large
		operator volume move "$1" "n$((3 - from))"
		operator volume finalize "$1"
	done
	takes_writes "$1"
}

# A lost write would be acknowledged a second time, or be missing at the end.
move_both() { # COUNT
	local redis
	moves redis "$1" &
	redis=$!
	moves postgres "$1"
	wait $redis
	acknowledged redis | sort -cnu
	acknowledged postgres | sort >"$C/acknowledged"
	sql 'select n from t' | sort >"$C/stored"
	is "$(comm -23 "$C/acknowledged" "$C/stored")" '' "these rows are missing"
}

checked_moves() { cat "$C"/[12]/serve.err | grep 'data moved to another node' | grep -c '"checked":1'; }

test_no_acknowledged_write_is_missing() {
	databases_start
	move_both 3
	is "$(checked_moves)" 6 "moves that went by pages and were checked"
	is "$("$TRITON" state dump --json removed/ --run-dir "$RUN/1" | grep -c '"unchecked":true')" 0
}

# limit test_nor_after_a_hundred_moves 3600
test_nor_after_a_hundred_moves() {
	databases_start
	move_both 100
	is "$(checked_moves)" 200 "moves that went by pages and were checked"
}

# limit test_nor_to_and_from_release_0_8_0 3600
test_nor_to_and_from_release_0_8_0() {
	local former
	former=$(test/compat/build-release 8c67e3e) || skip "it needs the git history"
	databases_start "$former/triton"
	move_both "${MOVES:-40}"
}
