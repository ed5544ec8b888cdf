# shellcheck shell=bash disable=SC2016
# nodes 0
# Snapshots, backups and moves of large, busy volumes, which read only the pages that were written.

judge() { # WANTED_STATUS FILE_SYSTEM ROUNDS [EVENT...]
	local status=0
	needs_tracepoints "$2"
	test/tracking/run "$2" "${SEED:-1}" "${@:3}" || status=$?
	is $status "$1" "the judge's exit status"
}

needs_tracepoints() { # FILE_SYSTEM
	[ -e /dev/loop-control ] && command -v "mkfs.$1" >/dev/null || skip "needs loop devices and mkfs.$1"
	unshare -m sh -c 'mount -t tracefs none /mnt && test -d /mnt/events/block' || skip "needs the kernel's tracepoints"
}

test_the_judge_on_ext4() { judge 0 ext4 0; }
test_the_judge_on_xfs() { judge 0 xfs 0; }
test_the_judge_fails_without_the_barrier() { JUDGE_WITHOUT=barrier judge 1 ext4 20 throttle; }
test_the_judge_fails_without_the_devices_count() { JUDGE_WITHOUT=count judge 1 ext4 20 hide; }

# limit test_the_judge_at_length 1800
test_the_judge_at_length() {
	judge 0 ext4 200
	judge 0 xfs 200
	JUDGE_MOUNT=data=journal judge 3 ext4 2 plain
}

# Writes its count to one page after another of /d/table, and then notes it.
WRITER='cd /d; trap exit TERM; n=$(busybox wc -l <log)
	while :; do
		printf %8d $n | dd of=table bs=4096 seek=$((n * 67 % 4096)) conv=notrunc 2>/dev/null
		echo >>log; n=$((n + 1)); sleep 0.1
	done'

operator() { timeout 300 "$TRITON" "$@" --run-dir "$RUN/1"; }
files() { echo "$C/$1/data/fs/volumes/operator/$2/_data"; } # NODE VOLUME
listed() { operator volume list --json | jq -r ".[] | select(.name == \"db\") | $1"; } # FILTER
writes() { wc -l <"$(files 1 db)/log"; }
tracker() { pgrep -P "$(role_pid 1 node)" -x triton-tracker; }

is_of_one_instant() { # DIRECTORY
	python3 - "$C/table" "$1" <<-'END'
		import os, sys
		table, got = bytearray(open(sys.argv[1], "rb").read()), open(sys.argv[2] + "/table", "rb").read()
		count = os.path.getsize(sys.argv[2] + "/log")
		for n in range(count + 1):
		    if n == count and table == got:
		        break
		    at = n * 67 % 4096 * 4096
		    table[at:at + 8] = b"%8d" % n
		assert count and table == got, f"{sys.argv[2]} is not the table after {count} writes"
	END
}

snapshot() { # NAME
	until_ok 20 eval "((\$(writes) > $(writes) + 3))"
	operator volume snapshot db "$1"
	docker_at 1 volume create -o "from=db@$1" -o node=n1 "copy-$1"
	is_of_one_instant "$(files 1 "copy-$1")"
}

database_start() {
	needs_tracepoints ext4
	mkdir -p "$C/1/data"
	truncate -s 64G "$C/disk"
	mkfs.ext4 -q -J size=16 "$C/disk"
	mount -o loop,noinit_itable "$C/disk" "$C/1/data"
	rm "$C/disk"
	trap 'cluster_destroy; rm -rf "$RUN"/[12]' EXIT # it also unmounts
	NODES=2 cluster_create
	operator datacenter set default-snapshot off
	docker_at 1 volume create -o snapshot=24h -o failover=snapshot db
	docker_at 1 run --rm -e constraint:node==n1 -v db:/d bb:1 sh -c ': >/d/log'
	head -c 16M /dev/urandom | tee "$C/table" >"$(files 1 db)/table"
	fallocate -n -l 256M "$(files 1 db)/table" # so the volume counts as large
	docker_at 1 run -d --name writer -v db:/d bb:1 sh -c "$WRITER"
}

test_a_busy_volume_is_copied_by_pages_and_whole_in_any_doubt() {
	local before
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	database_start
	before=$(writes)
	snapshot first
	has "$(<"/proc/$(tracker)/status")" $'CapEff:\t0000000000000000' $'Seccomp:\t2'
	snapshot second
	is "$(listed .whole_files)" null
	operator volume snapshots db --json |
		jq -e ".[] | select(.name == \"second\").added < 30000 + 8192 * $(($(writes) - before))"
	operator volume remove-snapshot db@first
	snapshot third
	operator volume get db@third table | tar -xO | cmp - "$(files 1 copy-third)/table"
	until_is 60 db@third listed .standby_snapshot
	cmp "$C"/2/data/fs/moves/*/volumes/db/_data/table "$(files 1 copy-third)/table"

	echo secret >"$C/key"
	operator backup --key "$C/key" --data "$C/dest"
	operator backup --key "$C/key" --data "$C/dest"
	operator restore --key "$C/key" --data "$C/dest" --volume operator/db --to saved
	is_of_one_instant "$(compgen -G "$(files '?' saved)")"

	kill -9 "$(serve_pid 1)"
	serve_start 1
	snapshot restarted
	has "$(operator volume list 2>&1)" "the last snapshot of db read whole files, because its node had no record"

	refused "track-writes is on or off" operator datacenter set track-writes no
	has "$(operator datacenter set track-writes off)" "track-writes  off"
	snapshot off
	is "$(listed .whole_files)" "the setting track-writes is off"
	until_ok 20 eval '! tracker'
	operator datacenter set track-writes on

	touch "$C/1/data/tracking-failed"
	snapshot distrusted
	has "$(operator status)" "an audit found a change that its node had not tracked"
	is "$(operator volume snapshots db --json | jq -r 'map(select(.suspect).name) | join(" ")')" "second third restarted"
	has "$(operator volume snapshots db 2>&1)" "warning: snapshot db@third may be wrong"
	refused "snapshot db@third may be wrong" operator volume restore db third
	operator volume get db@third table | tar -xO | cmp - "$(files 1 copy-third)/table"
	rm "$C/1/data/tracking-failed"

	operator volume move db n2
	docker_at 1 stop writer
	is_of_one_instant "$(files 2 db)"
}

# limit test_the_longest_chain_is_restored_and_ends_in_an_audit 1200
test_the_longest_chain_is_restored_and_ends_in_an_audit() {
	local i
	database_start
	operator volume set db failover=off
	for i in {1..299}; do operator volume snapshot db "$i"; done
	snapshot last
	is "$(listed .whole_files)" null
	snapshot audit
	is "$(listed .whole_files)" "it was the daily audit"
}
