# shellcheck shell=bash
# Part "snapshot" of test/bench/nodes: what a snapshot costs on a fourth node, whose disk is a loop
# device, beside restic on the same directory. restic keeps one copy, and triton two.
#
#   SNAPSHOT_MIB="1024 10240"   the sizes of the volume
#   SNAPSHOT_THOUSANDS=500      small files in a further volume
#   SNAPSHOT_FS=xfs             or btrfs or ext4
#
# The parts "default_idle" and "default_pgbench" compare default snapshots with none. Each runs only
# by itself, and measures for DEFAULT_SECONDS (900) at DEFAULT_INTERVAL (300). Their disk is ext4. The
# second runs a database without snapshots on a fifth node meanwhile, each with DEFAULT_CLIENTS (1).

snapshot_files() { echo "$C/4/data/fs/volumes/operator/$1/_data"; }
snapshot_cli() { "$TRITON" volume "$@" --run-dir "$RUN/4"; }
snapshot_newest() { snapshot_cli snapshots "$1" --json | jq -r '.[-1].name'; } # VOLUME: its label
percent() { awk "BEGIN { printf \"%.1f\", 100 * $1 / $2 }"; }

snapshot_once() { # VOLUME: prints its ms, and the bytes that it added
	local begin
	begin=$(now_ms)
	snapshot_cli snapshot "$1" --json >"$C/plan"
	echo "$(($(now_ms) - begin)) $(snapshot_cli snapshots "$1" --json | jq '.[-1].added')"
}

snapshot_restic() { # VOLUME: the same, and its peak MiB
	local begin
	begin=$(now_ms)
	RESTIC_PASSWORD=bench python3 -c 'import resource, subprocess, sys
subprocess.run(sys.argv[1:], check=True)
print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss // 1024, file=sys.stderr)' \
		restic -r "$C/restic" --cache-dir "$C/restic-cache" backup -q --json "$(snapshot_files "$1")" \
		>"$C/said" 2>"$C/peak"
	echo "$(($(now_ms) - begin)) $(tail -n 1 "$C/said" | jq .data_added) $(<"$C/peak")"
}

snapshot_memory() { # NODE; until $C/over exists: the peak MiB of the copy process, the tracker and the api role together
	python3 - "$C/over" "$(role_pid "$1" node)" "$(role_pid "$1" api)" <<-'END'
		import os, sys, time
		def kib(pid):
		    try:
		        return int(open(f"/proc/{pid}/status").read().partition("RssAnon:")[2].split()[0])
		    except (OSError, IndexError):
		        return 0
		def is_copy(pid):
		    try:
		        return open(f"/proc/{pid}/comm").read() in ("triton-copy\n", "triton-tracker\n")
		    except OSError:
		        return False
		over, node, api = sys.argv[1:]
		peak = 0
		while not os.path.exists(over):
		    children = open(f"/proc/{node}/task/{node}/children").read().split()
		    peak = max(peak, sum(map(kib, [api, *filter(is_copy, children)])))
		    time.sleep(0.05)
		print(round(peak / 1024))
	END
}

snapshot_drop() { # VOLUME
	docker_at 4 volume rm "$1" >/dev/null
	snapshot_cli snapshots "$1" --json | jq -r '.[].name' | while read -r name; do
		snapshot_cli remove-snapshot "$1@$name" >/dev/null
	done
}

snapshot_costs() { # MIB: in files of up to 1 GiB, as a database has them
	local bytes=$(($1 << 20)) files first ms added their_first theirs their_added peak i file kib sampler
	docker_at 4 run --rm -e constraint:node==n4 -v sized:/d bb:1 true
	head -c "$1M" /dev/urandom | split -b 1G - "$(snapshot_files sized)/"
	sync -f "$C/4/data"
	files=("$(snapshot_files sized)"/*)
	RESTIC_PASSWORD=bench restic -r "$C/restic" --no-cache init -q
	rm -f "$C/over"
	snapshot_memory 4 >"$C/memory" &
	sampler=$!
	read -r first _ < <(snapshot_once sized)
	read -r their_first _ peak < <(snapshot_restic sized)
	figure "first snapshot of $1 MiB, ms (restic)" "$first ($their_first)"
	for i in 1 2 3 4 5; do sleep 1 && snapshot_once sized; done | sort -n | sed -n 3p >"$C/median"
	read -r ms _ <"$C/median"
	read -r theirs _ < <(snapshot_restic sized)
	figure ". unchanged, ms; % of the first, goal 2 (restic)" \
		"$ms; $(percent "$ms" "$first") ($theirs; $(percent "$theirs" "$their_first"))"
	kib=$((bytes / 10000 / 1024))
	for ((i = 0; i < 100; i++)); do
		file=${files[i % ${#files[@]}]}
		dd if=/dev/urandom of="$file" bs=1K count=$kib conv=notrunc status=none \
			seek=$(((RANDOM << 15 | RANDOM) % ($(stat -c %s "$file") / 1024 - kib)))
	done
	read -r ms added < <(snapshot_once sized)
	read -r theirs their_added _ < <(snapshot_restic sized)
	figure ". 1% changed in 100 places, ms; % stored, goal 5 (restic)" \
		"$ms; $(percent "$added" $bytes) ($theirs; $(percent "$their_added" $bytes))"
	touch "$C/over"
	wait $sampler
	figure ". peak memory, MiB, goal 64 (restic)" "$(<"$C/memory") ($peak)"
	snapshot_drop sized
	rm -r "$C/restic" "$C/restic-cache"
}

snapshot_many() { # THOUSANDS of files of 100 bytes
	local first ms i sampler
	docker_at 4 run --rm -e constraint:node==n4 -v many:/d bb:1 true
	for ((i = 0; i < $1; i++)); do
		mkdir "$(snapshot_files many)/$i"
		head -c 100000 /dev/urandom | split -a 3 -b 100 - "$(snapshot_files many)/$i/"
	done
	sync -f "$C/4/data"
	sleep 1
	rm -f "$C/over"
	snapshot_memory 4 >"$C/memory" &
	sampler=$!
	read -r first _ < <(snapshot_once many)
	read -r ms _ < <(snapshot_once many)
	touch "$C/over"
	wait $sampler
	figure "$1,000 small files: first, ms; unchanged, ms; peak MiB" "$first; $ms; $(<"$C/memory")"
	snapshot_drop many
}

DB_NODE='' # set for a second database, on that node
database_image() { # DIRECTORY: of this machine's PostgreSQL. With bind mounts it could not move.
	{
		"$ROOT/packaging/libraries" "$1"/bin/*
		printf '%s\n' "$1" /usr/share/{postgresql,zoneinfo/UTC} /etc/passwd
	} | cut -c 2- | tar -ch --exclude bitcode -C "$C/busybox" . -C / -T - | docker_at 4 import - pg:1 >/dev/null
}

database() { # SCRIPT
	local pg
	pg=$(printf '%s\n' /usr/lib/postgresql/* | sort -V | tail -n 1)
	docker_at 4 image inspect pg:1 >/dev/null 2>&1 || database_image "$pg"
	docker_at 4 run -d --name "db$DB_NODE" -v "pg$DB_NODE:/data" -u 65534 -e PGOPTIONS=-cjit=off \
		-m "${DATABASE_MEMORY:-2g}" --stop-signal INT --stop-timeout 120 \
		--tmpfs /var/run/postgresql:mode=1777 -e "PATH=/bin:$pg/bin" -e PGDATA=/data \
		-e PGDATABASE=postgres -e TZ=UTC pg:1 sh -ec "$1; exec postgres" >/dev/null
	until_ok 600 docker_at 4 exec "db$DB_NODE" pg_isready
}
in_db() { DOCKER_HOST=unix://$RUN/4/docker.sock docker exec "db$DB_NODE" "$@"; }

database_fill() { # MIB
	docker_at 4 run --rm -e "constraint:node==n${DB_NODE:-4}" -v "pg$DB_NODE:/d" bb:1 busybox chown 65534 /d
	database '[ -e /data/PG_VERSION ] || initdb' # a move starts it again
	in_db pgbench -i -I dtGp -s $(($1 / 15)) 2>/dev/null
	in_db psql -qc checkpoint
}

snapshot_freeze() { # MIB; and the restore recovers
	local i
	database_fill "$1"
	snapshot_once pg >/dev/null
	docker_at 4 exec -d db pgbench -c 4 -T 100000
	for ((i = 0; i < ${ROUNDS:-5}; i++)); do
		sleep 5
		snapshot_once pg >/dev/null
		jq .frozen_ms "$C/plan"
	done >"$C/frozen"
	figure "freeze under pgbench, $1 MiB, each round's ms (goal 500)" "$(xargs <"$C/frozen")"
	docker_at 4 rm -f db >/dev/null
	snapshot_cli restore pg "$(snapshot_newest pg)" --json >/dev/null || exit
	database true
	is "$(in_db psql -qAtc 'select count(*) > 0 and sum(delta) = (select sum(abalance) from pgbench_accounts)
		from pgbench_history')" t "the restored accounts add up"
	docker_at 4 rm -f db >/dev/null
	snapshot_drop pg
}

default_snapshot() { "$TRITON" datacenter set default-snapshot "$1" --run-dir "$RUN/1" >/dev/null; }

snapshot_nodes_remove() {
	local node
	touch "$C/over"
	for node in $snapshot_nodes; do
		"$TRITON" node remove "n$node" --force --run-dir "$RUN/1" >/dev/null
		kill -USR1 "$(serve_pid "$node")"
	done
}

snapshot_node_add() { # FILE_SYSTEM [NODE]
	local loop node=${2:-4}
	mkdir -p "$C/$node/data"
	truncate -s 256G "$C/disk"
	"mkfs.$1" -q "$C/disk"
	# Direct I/O keeps each page from being cached twice.
	loop=$(losetup --find --show --direct-io=on "$C/disk")
	mount "$loop" "$C/$node/data"
	losetup -d "$loop" # when it is unmounted
	rm "$C/disk"
	snapshot_nodes+=" $node"
	trap snapshot_nodes_remove EXIT
	place_create "$node"
	join "$node"
	"$TRITON" storage set grace 1s --run-dir "$RUN/1" >/dev/null
	default_snapshot off
}

part_snapshot() {
	local mib
	command -v restic >/dev/null || fail "there is no restic (packaging/deps installs it)"
	snapshot_node_add "${SNAPSHOT_FS:-xfs}"
	snapshot_many "${SNAPSHOT_THOUSANDS:-500}"
	for mib in ${SNAPSHOT_MIB-1024 10240}; do
		snapshot_costs "$mib"
		snapshot_freeze "$mib"
	done
}

roles_cpu_ms() { # of all nodes, with the children that have ended
	awk '$2 { print "/proc/" $2 "/stat" }' "$RUN"/*/roles | xargs cat |
		awk -v tick="$(getconf CLK_TCK)" '{ sum += $14 + $15 + $16 + $17 } END { print int(sum * 1000 / tick) }'
}

idle_cpu_percent() {
	local before seconds=${DEFAULT_SECONDS:-900}
	before=$(roles_cpu_ms)
	sleep "$seconds"
	awk "BEGIN { printf \"%.2f\", ($(roles_cpu_ms) - $before) / $seconds / 10 }"
}
volumes_with_copy() { snapshot_cli list --json | jq 'map(select(.newest_copy == "snapshot")) | length'; }

part_default_idle() {
	local i with mounts=()
	snapshot_node_add "${SNAPSHOT_FS:-ext4}"
	for i in {1..100}; do mounts+=(-v "idle$i:/d$i"); done
	docker_at 4 run -d -e constraint:node==n4 "${mounts[@]}" bb:1 sleep 100000 >/dev/null
	for i in {1..100}; do head -c 100000 /dev/urandom | split -b 1000 - "$(snapshot_files "idle$i")/"; done
	sleep 2
	default_snapshot 1s
	until_is 300 100 volumes_with_copy
	default_snapshot "${DEFAULT_INTERVAL:-300}s"
	with=$(idle_cpu_percent)
	default_snapshot off
	figure "100 idle volumes of 100 files: % of a CPU on all nodes, goal 1 more (without)" \
		"$with ($(idle_cpu_percent))"
}

pgbench_on() { # DB_NODE SECONDS: prints the transactions per second
	DB_NODE=$1 in_db pgbench -c "${DEFAULT_CLIENTS:-1}" -T "$2" 2>/dev/null | awk '$1 == "tps" { print $3 }'
}

pgbench_pair() { # SECONDS: both at once, so that other load on the machine slows them alike
	local control
	pgbench_on 5 "$1" >"$C/control" &
	control=$!
	pgbench_on "" "$1" >"$C/subject"
	wait $control
	printf '%s; %.0f (%.0f)' "$(percent "$(<"$C/subject")" "$(<"$C/control")")" "$(<"$C/subject")" "$(<"$C/control")"
}

# The CPU time of the snapshots slows both databases, so it is a figure of its own.
part_default_pgbench() {
	local before mib=${SNAPSHOT_MIB:-1024} seconds=${DEFAULT_SECONDS:-900}
	snapshot_node_add "${SNAPSHOT_FS:-ext4}"
	snapshot_node_add "${SNAPSHOT_FS:-ext4}" 5
	database_fill "$mib"
	DB_NODE=5 database_fill "$mib"
	snapshot_cli set pg5 snapshot=off >/dev/null
	figure "pgbench on $mib MiB, neither with snapshots: % of the other's rate; tps (the other)" \
		"$(pgbench_pair $((seconds / 7)))"
	default_snapshot 1s
	until_is 600 1 volumes_with_copy # the first stores everything
	default_snapshot "${DEFAULT_INTERVAL:-300}s"
	before=$(roles_cpu_ms)
	figure ". with default snapshots, goal 95; tps (without)" "$(pgbench_pair "$seconds")"
	figure ". % of a CPU for the roles of all nodes" "$(percent $(($(roles_cpu_ms) - before)) $((seconds * 1000)))"
	figure ". snapshots; at risk in the end; the last error" "$(snapshot_cli snapshots pg --json | jq length); $(
		snapshot_cli list --json | jq -r '.[] | select(.name == "pg") | "\(.at_risk); \(.snapshot_error // "none")"')"
	docker_at 4 rm -f db db5 >/dev/null
}
