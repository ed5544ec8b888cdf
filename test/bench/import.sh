# shellcheck shell=bash
# Part `import` of test/bench/run: the pause of a PostgreSQL database of IMPORT_MIB under load when it
# moves from dockerd, beside `docker stop`, `tar | tar` through the same two APIs, and `docker run`.
# A pause lasts from the last commit there to "ready to accept connections" here.

IMPORT_DB=(--name db -m 512m --stop-signal SIGINT -v db:/var/lib/postgresql/data postgres:1)

import_sql() { "$1" exec db psql -h 127.0.0.1 -U postgres -Atqc "$2"; }

import_by_triton() { as me "$TRITON" import "$RUN/dockerd.sock" --yes --only db; }
import_by_tar() {
	peer stop db &&
		peer run --rm --network none --log-driver none -v db:/d busybox busybox tar -C /d -c . |
		ours run --rm -i -v db:/d busybox busybox tar -C /d -x &&
		ours run -d "${IMPORT_DB[@]}"
}

import_once() { # WAY STATEMENT: prints seconds
	local ready last
	peer start db >/dev/null && until_ok 60 import_sql peer '' || return 1
	import_sql peer checkpoint
	peer exec -d db sh -c "while :; do echo \"$2; insert into beats values (now()); select pg_sleep(0.02);\"; done |
		psql -h 127.0.0.1 -U postgres >/dev/null"
	sleep 2
	"import_by_$1" >"$E2E/import.out" 2>&1 || { cat "$E2E/import.out" >&2; return 1; }
	until_ok 60 import_sql ours '' || return 1
	ready=$(ours logs -t db 2>&1 | awk '/ready to accept/ { print $1; exit }')
	last=$(import_sql ours 'select extract(epoch from max(at)) from beats')
	mega "$(date -d "$ready" +%s.%N) - $last"
	ours rm -f db >/dev/null && ours volume rm db >/dev/null
}

# shellcheck disable=SC1091,SC2034,SC2317
part_import() {
	local rows=$((${IMPORT_MIB:-1024} * 896)) load way seconds
	local -A loads=([updates]="update big set n = n + 1 where id = (select (random() * $rows)::int)" [inserts]="select 1")
	(C=$E2E && . test/cluster/lib/dockerd.sh && old() { peer "$@"; } && postgres_image) || return 1
	peer run -d "${IMPORT_DB[@]}" >/dev/null && until_ok 60 import_sql peer '' || return 1
	import_sql peer "create table beats (at timestamptz);
		create unlogged table big (id int primary key, n int, filler text) with (fillfactor = 95);
		insert into big select g, 0, repeat(md5(g::text), 32) from generate_series(1, $rows) g"
	import_sql peer 'vacuum freeze'
	peer save postgres:1 | ours load -q >/dev/null
	for load in updates inserts; do
		for way in triton:triton tar:dockerd; do
			seconds=$(import_once "${way%:*}" "${loads[$load]}") && put "import-$load" "${way#*:}" "$seconds"
		done
	done
	peer rm -f db >/dev/null && peer volume rm db >/dev/null
}
