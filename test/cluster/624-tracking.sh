# shellcheck shell=bash disable=SC1091,SC2016
# nodes 0
# Snapshots, backups and moves of large, busy volumes, which read only the pages that were written.
. test/cluster/lib/tracking.sh

judge() { # WANTED_STATUS FILE_SYSTEM ROUNDS [EVENT...]
	local status=0
	needs_tracepoints "$2"
	test/tracking/run "$2" "${SEED:-1}" "${@:3}" || status=$?
	is $status "$1" "the judge's exit status"
}

test_the_judge_on_ext4() { judge 0 ext4 0; }
test_the_judge_on_xfs() { judge 0 xfs 0; }
test_the_judge_fails_without_the_barrier() { JUDGE_WITHOUT=barrier judge 1 ext4 20 throttle; }
test_the_judge_fails_without_the_devices_count() { JUDGE_WITHOUT=count judge 1 ext4 20 hide; }

test_a_partition_of_a_disk_with_multipath_is_tracked() { JUDGE_MULTIPATH=6.2 judge 0 ext4 0 plain hide move-hide; }

test_the_note_names_what_rules_tracking_out_and_the_remedy() {
	needs_tracepoints ext4
	JUDGE_MULTIPATH=6.1 refused "or boot with nvme_core.multipath=N" test/tracking/run ext4 1 1 plain
	JUDGE_WITHOUT=exchange refused "refuses the call EXT4_IOC_MOVE_EXT; an operator can" test/tracking/run ext4 1 1 plain
}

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
	tracked_disk 1
	trap nodes_remove EXIT
	NODES=2 cluster_create
	operator datacenter set default-snapshot off
	docker_at 1 volume create -o snapshot=24h -o failover=snapshot db
	docker_at 1 run --rm -e constraint:node==n1 -v db:/d bb:1 sh -c ': >/d/log'
	head -c 16M /dev/urandom | tee "$C/table" >"$(files 1 db)/table"
	fallocate -n -l 256M "$(files 1 db)/table" # so the volume counts as large
	docker_at 1 run -d --name writer -v db:/d bb:1 sh -c "$WRITER"
}

# A pack of 32 MiB is sent between two patches.
patches_fill_more_than_a_pack() {
	local wide
	wide=$(files 1 db)/wide
	head -c 48M /dev/urandom >"$wide"
	operator volume snapshot db narrow
	python3 - "$wide" <<-'END'
		import mmap, os, sys
		fd = os.open(sys.argv[1], os.O_WRONLY | os.O_DIRECT)
		pages = mmap.mmap(-1, 46 << 12)
		for at in range(0, 48 << 20, 256 << 10):
		    pages[:] = os.urandom(len(pages))
		    os.pwrite(fd, pages, at)
	END
	operator volume snapshot db wide
	operator volume snapshots db --json | jq -e '.[] | select(.name == "wide").added < 40e6'
	operator volume get db@wide wide | tar -xO | cmp - "$wide"
	rm "$wide"
	operator volume remove-snapshot db@narrow
	operator volume remove-snapshot db@wide
}

is_stopping() { operator volume moves | grep -q stopping; }

# The change goes to the device below the disk, and to the page that the writer reaches last.
a_move_finds_an_untracked_change() {
	local page=$((4095 * 67 % 4096)) move place
	fallocate -l 256M "$(files 1 db)/ballast"
	docker_at 1 run -d --stop-timeout 60 -v db:/d bb:1 \
		sh -c 'trap "until [ -e /d/go ]; do sleep 0.1; done; exit" TERM; while :; do sleep 0.1; done'
	refused "after the move, ./table is wrong near byte $((page * 4096)), so its containers are paused" operator volume move db n2 &
	move=$!
	until_ok 60 is_stopping
	place=$(filefrag -e "$(files 1 db)/table" |
		awk -F '[ .:]+' -v page=$page '$2 ~ /^[0-9]+$/ && $3 <= page && page <= $4 { print $5 + page - $3 }')
	dd if=/dev/urandom of="$BELOW" bs=4096 seek="$place" count=1 oflag=direct
	sync "$(files 1 db)/table"
	dd if="$(files 1 db)/table" iflag=nocache count=0
	touch "$(files 1 db)/go"
	wait $move
	until_ok 20 test -e "$C/1/data/tracking-failed"
	until_is 20 paused docker_at 1 inspect -f '{{.State.Status}}' writer
	docker_at 1 unpause writer
	operator volume finalize db
	has "$(operator volume list --removed)" moved
	has "$(operator status 2>&1)" "old copy of db, and stays"
	has "$(operator status --json | jq -r '.losses[] | "\(.name) \(.effect): \(.text)"')" "db damaged: after the move"
}

test_a_busy_volume_is_copied_by_pages_and_whole_in_any_doubt() {
	local before name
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
	docker_at 1 volume rm copy-first copy-second
	until_ok 20 eval '(($(writes) > 70))' # by then every block has changed
	# The table comes once for db with its snapshots, and once for copy-third.
	is "$(operator backup --key "$C/key" --data "$C/dest" --json | jq '.read / 16777216 | round')" 2
	operator backup --key "$C/key" --data "$C/dest" --json | jq -e '.read < 4e6'
	operator restore --key "$C/key" --data "$C/dest" --volume operator/db --to saved
	is_of_one_instant "$(compgen -G "$(files '?' saved)")"
	snapshot fourth
	is "$(listed .whole_files)" null
	patches_fill_more_than_a_pack

	kill -9 "$(serve_pid 1)"
	serve_start 1
	snapshot restarted
	has "$(operator volume list 2>&1)" "the last snapshot of db read whole files, because its node had no record"

	refused "track-writes is on or off" operator datacenter set track-writes maybe
	has "$(operator datacenter set track-writes off)" "track-writes  off"
	snapshot off
	is "$(listed .whole_files)" "the setting track-writes is off"
	until_ok 20 eval '! tracker'
	operator datacenter set track-writes on

	docker_at 1 volume create -o from=db@fourth -o node=n1 idle
	fallocate -n -l 256M "$(files 1 idle)/table"
	docker_at 1 run -d --name brief -v idle:/d bb:1 sh -c "$WRITER"
	for name in whole paged; do operator volume snapshot idle $name; done
	docker_at 1 rm -f brief

	touch "$C/1/data/tracking-failed"
	snapshot distrusted
	refused "snapshot idle@paged may be wrong" operator volume restore idle paged
	has "$(operator status)" "an audit found a change that its node had not tracked"
	is "$(operator volume snapshots db --json | jq -r 'map(select(.suspect).name) | join(" ")')" "second third fourth restarted"
	has "$(operator volume snapshots db 2>&1)" "warning: snapshot db@third may be wrong"
	refused "snapshot db@third may be wrong" operator volume restore db third
	operator volume get db@third table | tar -xO | cmp - "$(files 1 copy-third)/table"
	rm "$C/1/data/tracking-failed"

	a_move_finds_an_untracked_change
	docker_at 1 stop writer
	is_of_one_instant "$(files 2 db)"
}

throttle() { # BYTES_PER_SECOND|off
	if [ -e "$slow/io.max" ]; then
		echo "$(lsblk -dnro MAJ:MIN "$BELOW") wbps=${1/off/max}" >"$slow/io.max"
	else
		echo "$(lsblk -dnro MAJ:MIN "$BELOW") ${1/off/0}" >"$slow/blkio.throttle.write_bps_device"
	fi
}

# A neighbour's write is in flight all the time. Each copy waits 30 s for a moment without one.
test_a_disk_at_its_limit_still_gets_snapshots_and_backups() {
	local backup
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	database_start
	snapshot first
	slow=/sys/fs/cgroup/triton-cl$$-slow
	[ ! -d /sys/fs/cgroup/blkio ] || slow=/sys/fs/cgroup/blkio/triton-cl$$-slow
	mkdir "$slow"
	dd if=/dev/zero of="$C/1/data/neighbour" bs=1M count=1 conv=fsync
	throttle 1024 || skip "this kernel cannot throttle writes"
	trap 'throttle off; nodes_remove' EXIT
	sh -c 'echo $$ >"$0/cgroup.procs" && exec dd if=/dev/zero of="$1" bs=1M count=1 oflag=direct conv=notrunc' \
		"$slow" "$C/1/data/neighbour" &
	echo secret >"$C/key"
	operator backup --key "$C/key" --data "$C/busy" &
	backup=$!
	snapshot busy
	is "$(listed .whole_files)" "its disk was too busy to confirm the tracked writes"
	wait $backup
	operator restore --key "$C/key" --data "$C/busy" --volume operator/db --to saved
	is_of_one_instant "$(compgen -G "$(files '?' saved)")"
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
