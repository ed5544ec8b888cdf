# shellcheck shell=bash
# Part "database" of test/bench/nodes: snapshots, a restore, a backup and a move of a PostgreSQL that
# does not fit in its memory. Nodes 4 and 5 hold all data, on ext4, and need five times its size of disk.
#
#   DATABASE_MIB=10240    DATABASE_MEMORY=1g
#   DATABASE_RATE=200     random updates a second
#   DATABASE_EVERY=300    seconds between default snapshots
#   DATABASE_FOR=1800     seconds with default snapshots
#   DATABASE_STEPS="snapshots restore check by_hand backup move sparse"   "chain" can replace the first
#
# DATABASE_STEPS=once runs by itself: what a deploy's snapshot and a backup add to the default snapshots.
# So does DATABASE_STEPS=standby: the schedule of a project's failover, and the loss of node 4.

database_plan() { curl -sf --unix-socket "$RUN/4/docker.sock" http://d/triton/v1/volumes/pg/snapshot; }
database_read() { awk '$1 == "read_bytes:" { print $2 }' "/proc/$(role_pid 4 node)/io"; } # with its children
database_load() { docker_at 4 exec -d db pgbench -n -N -c 4 -R "${DATABASE_RATE:-200}" -T 100000; }
database_commits() { in_db psql -qAtc 'select txid_current()'; }
database_copy() { cp -r "$(snapshot_files pg)" "$C/4/data/copy" && sync -f "$C/4/data"; }

database_changed() { # SNAPSHOT SNAPSHOT: bytes of the second's pages of 8 KiB that the first has nowhere
	python3 - <(snapshot_cli get "pg@$1" /) <(snapshot_cli get "pg@$2" /) <<-'END'
		import concurrent.futures, sys, tarfile
		def pages(path):
		    tar, found = tarfile.open(path, "r|"), set()
		    for file in (tar.extractfile(entry) for entry in tar if entry.isfile()):
		        found.update(map(hash, iter(lambda: file.read(8192), b"")))
		    return found
		old, new = concurrent.futures.ThreadPoolExecutor().map(pages, sys.argv[1:])
		print(len(new - old) * 8192)
	END
}

database_snapshots() {
	local names=(none) until=$((SECONDS + ${DATABASE_FOR:-1800})) name pause read added changed before commits began=$SECONDS
	before=$(database_read) commits=$(database_commits)
	default_snapshot "${DATABASE_EVERY:-300}s"
	while ((SECONDS < until)); do
		sleep 2
		read -r name pause < <(database_plan | jq -r '"\(.default.snapshot // "" | sub("^$"; "none")) \(.last_pause_ms)"') || continue
		[ "$name" != "${names[-1]}" ] || continue
		sleep 1
		read=$(($(database_read) - before)) before=$(database_read)
		added=$(snapshot_cli snapshots pg --json | jq '.[-1].added')
		figure "snapshot ${#names[@]} after $((SECONDS - began)) s: pause, ms (goal 300); MiB read, stored; load" \
			"$pause; $((read >> 20)), $((added >> 20)); $(cut -d ' ' -f 1 /proc/loadavg)"
		snapshot_cli list >/dev/null # says if it has read whole files
		names+=("$name")
	done
	default_snapshot 24h
	figure "updates a second meanwhile" $((($(database_commits) - commits) / (SECONDS - began)))
	docker_at 4 rm -f db >/dev/null
	changed=$(database_changed "${names[@]: -2}")
	figure "the last: times its changed pages, read and stored (goal 1.5)" \
		"$(busy_ratio "$read" "$changed"), $(busy_ratio "$added" "$changed")"
}

database_trim() { sync -f "$C"/[45]/data && fstrim "$C/4/data" && fstrim "$C/5/data"; }
database_evict() { find "$C"/[45]/data -xdev -type f -size +64k -exec dd if={} iflag=nocache count=0 status=none \; 2>/dev/null || true; }
database_stored() { du -smcx --exclude fs "$C"/[45]/data 2>/dev/null | awk 'END { print $1 }'; } # MiB

database_forget() { # its snapshots, to make room
	local name
	for name in $(snapshot_cli snapshots pg --json | jq -r '.[].name'); do snapshot_cli remove-snapshot "pg@$name" >/dev/null; done
	until_ok 60 eval '(($(database_stored) < 500))' || true
	database_trim
}

# A deploy takes the same kind.
database_by_hand() {
	local i ms
	for i in 1 2 3; do
		read -r ms _ < <(snapshot_once pg)
		figure "snapshot $i by hand: pause, ms (goal 300); s in all; load" \
			"$(jq .frozen_ms "$C/plan"); $((ms / 1000)); $(cut -d ' ' -f 1 /proc/loadavg)"
	done
	database_forget
}

database_newest() { snapshot_cli snapshots pg --json | jq -r ".[-1].$1 // empty"; } # KEY
database_has_newer() { [ "$(database_newest name)" != "$1" ]; }

database_default() { # takes a default snapshot, and prints its name
	local before
	before=$(database_newest name)
	default_snapshot 1s >&2
	until_ok 3600 database_has_newer "$before" >&2
	default_snapshot off >&2
	sleep 3 # for another one that has begun
	database_newest name
}

# The database rests from the backup on, so that the changed pages can be counted.
database_once() {
	local first before ms added changed size read
	first=$(database_default)
	sleep "${DATABASE_EVERY:-300}"
	before=$(database_default)
	sleep "${DATABASE_EVERY:-300}"
	read -r ms added < <(snapshot_once pg)
	database_newest name >"$C/deploy"
	sleep "${DATABASE_EVERY:-300}"
	docker_at 4 rm -f db >/dev/null
	echo bench >"$C/key"
	"$TRITON" backup --key "$C/key" --data "$C/backup" --run-dir "$RUN/1" --json >"$C/said"
	snapshot_cli snapshot pg last >/dev/null
	size=$(database_newest size)
	figure "the volume, MiB; load" "$((size >> 20)); $(cut -d ' ' -f 1 /proc/loadavg)"
	figure "a deploy's snapshot, ms (goal 15000)" "$ms"
	changed=$(database_changed "$before" "$(<"$C/deploy")")
	figure ". MiB stored; times its changed pages (goal 1.5)" "$((added >> 20)); $(busy_ratio "$added" "$changed")"
	changed=$(database_changed "$first" last)
	read=$(($(jq .bytes "$C/said") - $(docker_at 4 image inspect -f '{{.Size}}' pg:1 bb:1 | paste -sd +)))
	figure "a backup with that snapshot, MiB before compression; times the volume" \
		"$((read >> 20)); $(awk "BEGIN { printf \"%.2f\", $read / $size }")"
	figure ". pages changed since the first default snapshot, MiB" $((changed >> 20))
	figure ". without those, times the volume (goal 1.2)" "$(awk "BEGIN { printf \"%.2f\", ($read - $changed) / $size }")"
	figure ". in the destination, MiB" "$(du -sm "$C/backup" | cut -f 1)"
	rm -r "$C/backup"
	database true
}

database_rate() { in_db pgbench -n -N -c 4 -T "${DATABASE_RATE_FOR:-120}" | awk '$1 == "tps" { printf "%d\n", $3 }'; }
database_standby_is() { snapshot_cli list --json | jq -e ".[] | select(.name == \"pg\") | $1"; } # FILTER
database_runs_on_5() { docker_at 5 inspect -f '{{.State.Running}} {{.Node.Name}}' db | grep -x 'true n5'; }

database_node_cpu() { # NODE: ms of its roles and of the node role's children, ended or not
	local node
	node=$(role_pid "$1" node)
	{ awk '$2 { print $2 }' "$RUN/$1/roles" && cat "/proc/$node/task/$node/children"; } |
		xargs printf '/proc/%s/stat\n' | xargs cat 2>/dev/null |
		awk -v tick="$(getconf CLK_TCK)" '{ sum += $14 + $15 + $16 + $17 } END { print int(sum * 1000 / tick) }'
}

database_cpu() { # ms so far: of the database with pgbench, of its node, and of the standby's
	curl -sf --unix-socket "$RUN/4/docker.sock" 'http://d/containers/db/stats?stream=0&one-shot=1' |
		jq '.cpu_stats.cpu_usage.total_usage / 1e6 | floor'
	database_node_cpu 4
	database_node_cpu 5
}

database_rate_and_cpu() { # the rate, and what those three have used meanwhile
	local before
	before=$(database_cpu)
	database_rate
	paste <(database_cpu) - <<<"$before" | awk '{ print $1 - $2 }'
}

# The rate without the standby is measured before and after that with it. Both nodes share the
# machine's CPUs with the database, so only the CPU times tell which of them costs what.
database_standby() {
	local without with cut own home standby
	default_snapshot off
	without=$(database_rate)
	snapshot_cli set pg snapshot=10s keep=3 failover=snapshot >/dev/null 2>&1
	until_ok 3600 database_standby_is '.standby_snapshot | length > 0'
	read -r with own home standby < <(database_rate_and_cpu | xargs)
	database_standby_is '.copies_error // "" | length == 0' >/dev/null || fail "$(snapshot_cli list)"
	snapshot_cli set pg snapshot=off >/dev/null
	without=$(((without + $(database_rate)) / 2))
	figure "updates a second, without and with a standby; its cost, % (goal 15)" \
		"$without, $with; $(percent $((without - with)) $without)"
	figure ". CPU ms meanwhile: the database, its node, the standby's node" "$own, $home, $standby"
	figure ". those nodes, % of the database's" "$(percent "$home" "$own"), $(percent "$standby" "$own")"
	snapshot_cli set pg snapshot=10s keep=3 failover=snapshot >/dev/null 2>&1
	until_ok 3600 database_standby_is '.standby_snapshot | length > 0'
	sleep $((20 + RANDOM % 10))
	cut=$(now_ms)
	link_down 4
	until_ok 600 database_runs_on_5
	figure "from the loss of its node until the database starts, ms (goal 35000)" $(($(now_ms) - cut))
	until_ok 3600 docker_at 5 exec db pg_isready
	figure ". the writes that are lost, ms (goal 30000)" $((cut - $(docker_at 5 exec db psql -qAtc \
		'select (extract(epoch from max(mtime)) * 1000)::bigint from pgbench_history')))
	link_up 4
	until_ok 60 none_is_lost
}

# The longest there is: one more snapshot would be an audit.
database_chain() {
	local i added
	for i in {1..300}; do
		((i < 300)) || sleep "${DATABASE_EVERY:-300}"
		snapshot_cli snapshot pg "$i" --json | jq .frozen_ms
		((i < 3)) || snapshot_cli remove-snapshot "pg@$((i - 2))" >/dev/null
	done | sort -n >"$C/frozen"
	figure "300 snapshots in a row: pause, ms (p50, p99, worst)" "$(sed -n '150p;297p;300p' "$C/frozen" | xargs)"
	docker_at 4 rm -f db >/dev/null
	added=$(snapshot_cli snapshots pg --json | jq '.[-1].added')
	figure "the last: times its changed pages, stored (goal 1.5)" "$(busy_ratio "$added" "$(database_changed 299 300)")"
}

# Both read from the disk.
database_restore() {
	local copy ms
	default_snapshot off
	find "$(snapshot_files pg)" -mindepth 1 -delete
	database_trim
	database_evict
	ms=$(busy_ms snapshot_cli restore pg "$(snapshot_newest pg)" --json) || exit
	database_forget
	database_evict
	copy=$(busy_ms database_copy)
	rm -r "$C/4/data/copy"
	database_trim
	figure "restore, ms (times cp and sync; goal 3)" "$ms ($(busy_ratio "$ms" "$copy"))"
}

database_check() {
	database true
	in_db pg_amcheck --install-missing --heapallindexed
	is "$(in_db psql -qAtc 'select sum(delta) = (select sum(abalance) from pgbench_accounts) from pgbench_history')" t
	figure ". pg_amcheck, and the sum of the accounts" right
	database_load
}

database_move() {
	local began=$SECONDS
	snapshot_cli move pg --json >"$C/said"
	figure "move: s in all, with its check; load" "$((SECONDS - began)); $(cut -d ' ' -f 1 /proc/loadavg)"
	figure "move: pause with PostgreSQL's stop, ms (goal 1500 without)" "$(jq .downtime_ms "$C/said")"
	figure ". from its stop to the container's start, ms" "$(docker_at 4 inspect -f '{{.State.FinishedAt}}
		{{.State.StartedAt}}' db | date -f - +%s%3N | xargs | awk '{ print $2 - $1 }')"
}

# It reports no pause, so this watches the freezer.
database_backup() {
	echo bench >"$C/key"
	figure "backup: its longest pause, ms (goal 300)" "$(python3 - "$(docker_at 4 inspect -f '{{.Id}}' db)" \
		"$TRITON" backup --key "$C/key" --data "$C/backup" --run-dir "$RUN/1" <<-'END'
			import glob, subprocess, sys, time
			state, = glob.glob(f"/sys/fs/cgroup/freezer/*/{sys.argv[1]}/freezer.state") or glob.glob(f"/sys/fs/cgroup/*/{sys.argv[1]}/cgroup.freeze")
			backup, longest, thawed = subprocess.Popen(sys.argv[2:], stdout=subprocess.DEVNULL), 0, time.monotonic()
			while backup.poll() is None:
			    if open(state).read()[0] in "T0":
			        thawed = time.monotonic()
			    longest = max(longest, time.monotonic() - thawed)
			    time.sleep(0.005)
			print("failed" if backup.returncode else round(longest * 1000))
		END
	)"
	rm -r "$C/backup"
}

database_sparse() {
	docker_at 4 run -d --name sparse -e constraint:node==n4 -v sparse:/d bb:1 \
		sh -c 'while :; do echo >>/d/file; sleep 0.1; done' >/dev/null
	python3 - "$(snapshot_files sparse)/file" <<-'END'
		import os, sys
		fd = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT)
		for at in range(0, 100 << 30, 16 << 20):
		    os.pwrite(fd, os.urandom(64 << 10), at)
	END
	snapshot_once sparse >/dev/null
	snapshot_once sparse >/dev/null
	figure "100 GiB of a sparse file: pause, ms" "$(jq .frozen_ms "$C/plan")"
	docker_at 4 rm -f sparse >/dev/null
}

part_database() {
	local sampler step node DATABASE_MEMORY=${DATABASE_MEMORY:-1g}
	snapshot_node_add ext4
	snapshot_node_add ext4 5
	for node in n1 n2 n3; do "$TRITON" node drain $node --run-dir "$RUN/1" >/dev/null; done
	"$TRITON" datacenter set keep-removed off --run-dir "$RUN/1" >/dev/null
	database_fill "${DATABASE_MIB:-10240}"
	# Its first vacuum would write all of it again.
	in_db psql -qc 'alter table pgbench_accounts set (autovacuum_enabled = off)'
	rm -f "$C/over"
	snapshot_memory 4 >"$C/memory" &
	sampler=$!
	database_load
	for step in ${DATABASE_STEPS:-snapshots restore check by_hand backup move sparse}; do "database_$step"; done
	touch "$C/over"
	wait $sampler
	figure "peak memory, MiB (goal 64)" "$(<"$C/memory")"
	docker_at 4 rm -f db >/dev/null
}
