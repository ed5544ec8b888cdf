# shellcheck shell=bash
# nodes 0
# The object store through kills, power loss, a full disk, lost nodes, recover and restore. It is one
# test, since each stage leaves fewer nodes.
# shellcheck source=/dev/null
. "$ROOT/test/cluster/lib/manta.sh"

DISK=$C/2/data/objects
THREE=(-H 'Durability-Level: 3')

dead() { ! alive "$1"; }
node_kill() { # NODE: all its roles at once
	local pid
	for pid in $(awk '$2 { print $2 }' "$RUN/$1/roles" | xargs); do kill -9 "$pid" 2>/dev/null || true; done
	until_ok 10 dead "$(role_pid "$1" state)"
}
disk_sums() { blob_files 2 | sort | xargs -r md5sum; }

# Node 2 keeps its objects on a loop device. Its image has what reached the disk, and nothing of what
# only the page cache has: a copy of it is the disk after a power loss.
disk_power_cycle() {
	local blob
	kill -STOP "$(serve_pid 2)"
	blob=$(pgrep -P "$(serve_pid 2)" -x triton-blob || true)
	[ -z "$blob" ] || { kill -9 "$blob" && until_ok 10 dead "$blob"; }
	cp --sparse=always disk.img next.img
	! mountpoint -q "$DISK" || umount -l "$DISK"
	mv next.img disk.img
	mount -o loop,commit=600,noinit_itable,noauto_da_alloc disk.img "$DISK"
	kill -CONT "$(serve_pid 2)"
	on_new_disk() { [ "/proc/$(role_pid 2 blob)/root" -ef "$DISK" ]; }
	until_ok 20 on_new_disk
}

kill_blob_at() { # CALL:N
	victim=$(role_pid 2 blob)
	: >strace.err
	timeout 120 strace -f -o /dev/null -p "$victim" -e "trace=${1%:*}" \
		-e "inject=${1%:*}:signal=KILL:when=${1#*:}" 2>strace.err &
	until_ok 10 grep -q attached strace.err
}

power_loss_at_each_step() {
	local step before steps=(write:3 renameat:1 fsync:2)
	[ -z "${TEST_LONG:-}" ] || steps+=(openat:1 write:1 write:2 write:5 write:6 fsync:1)
	for step in "${steps[@]}"; do
		manta_sign /ann "$KEY" rsa-sha256
		random_file f 300000
		put f "${THREE[@]}"
		before=$(disk_sums)
		disk_power_cycle
		is "$(disk_sums)" "$before" "an acknowledged copy"

		kill_blob_at "$step"
		is "$(outcome /ann/stor/f -T other "${THREE[@]}")" "ServiceUnavailable 503" "killed at $step"
		disk_power_cycle
		until_ok 20 intact f

		# These would kill the read that finds the copy missing, and no repair would begin.
		[[ $step != @(openat|write):1 ]] || continue
		blob_files 2 | xargs rm # the same in a repair
		sync -f "$DISK"
		kill_blob_at "$step"
		repair_was_killed() { AT=2 intact f && dead "$victim"; }
		until_ok 30 repair_was_killed
		disk_power_cycle
		until_is 30 "0 0 0" health
		before=$(disk_sums)
		disk_power_cycle
		is "$(disk_sums)" "${before:-a file}" "a repaired copy, killed at $step"
	done
}

a_full_disk() {
	truncate -s 20M large
	until_is 20 "NotEnoughSpace 507" outcome /ann/stor/f -T large "${THREE[@]}"
	is "$(AT=2 outcome /ann/stor/f -T - "${THREE[@]}" <large)" "NotEnoughSpace 507"
	intact f
	AT=2 put large # other nodes have room
	manta /ann/stor/large -f -X DELETE
	is "$(ls "$DISK/tmp")" ""
}

all_nodes_die_amid_writes() {
	local i writer starts=()
	manta '/ann/stor/w[1-2000]' -T other --fail-early -f -H 'Durability-Level: 1' --rate 50/s \
		-w '%{stderr}%{http_code} %{url}\n' 2>written &
	writer=$!
	until_ok 30 grep -q '^204.*w5$' written
	for i in 1 2 3; do node_kill $i; done
	wait $writer || true
	rm -r "$C"/[123]/data/state/db
	for i in 1 2 3; do serve_start $i & starts+=($!); done
	wait "${starts[@]}"
	for i in $(sed -n 's|^204.*/||p' written | tail -5); do AT=3 until_ok 30 intact other "$i"; done
	removed() {
		manta "/ann/stor/w[1-$(wc -l <written)]" -X DELETE
		[[ $(manta /ann/stor -I) = *$'Result-Set-Size: 1\r'* ]]
	}
	until_ok 30 removed
}

a_lost_node() {
	random_file g 200000
	random_file only 2000
	until_is 30 "0 0 0" health
	AT=3 put g
	AT=3 put only -H 'Durability-Level: 1'
	has "$(admin node remove n3 2>&1)" "has the only copy of 1 objects"
	node_kill 3
	until_ok 30 intact g
	until_is 30 "2 1 0" health
	is "$(outcome /ann/stor/only)" "ServiceUnavailable 503"
	admin storage set repair-after 1s >/dev/null
	until_is 30 "1 1 0" health # f wants three nodes
	serve_start 3
	copies() { admin storage status --json | jq '[.nodes[].copies] | add'; }
	until_is 30 6 copies # the surplus copy of g goes
	admin node drain n3 >/dev/null
	only_copies() { admin storage status --json | jq '.nodes[2].only_copies'; }
	until_is 30 0 only_copies
}

found() { # FILE: it is in lost+found
	intact "$1" "lost+found/stor/$(manta /ann/stor/lost+found/stor | grep -om1 "$1\.[0-9a-f]*")"
}

# Node 3 recovers without ever having heard of `late`.
recover_and_restore() {
	local name
	admin backup backup >/dev/null
	node_kill 3
	random_file late 5000
	put late
	node_kill 1
	node_kill 2
	on 3 setsid -w "$TRITON" recover --data-dir "$C/3/data" --yes >/dev/null
	serve_start 3
	AT=3 until_ok 30 intact f
	serve_start 1
	AT=3 until_ok 60 found late

	node_kill 1
	node_kill 3
	mv "$C/1/data" old
	"$TRITON" restore --data-dir "$C/1/data" backup
	NAME=restored serve_start 1
	until_is 20 "0 0 3" health
	for name in old "$C/2/data" "$C/3/data"; do admin storage adopt "$name" >/dev/null; done
	for name in f g only; do intact $name; done
	found late
	admin storage check --all
}

test_nothing_acknowledged_is_lost() {
	local stage
	[ -e /dev/loop-control ] || skip "there are no loop devices"
	NODES=3
	cluster_create
	manta_begin
	admin storage set grace 1h >/dev/null
	random_file other 300000
	mkfs.ext4 -q -E lazy_itable_init=0 disk.img 16M >/dev/null
	disk_power_cycle
	admin storage scrub >/dev/null # from now on only uploads and repairs make system calls
	for stage in power_loss_at_each_step a_full_disk all_nodes_die_amid_writes a_lost_node \
		recover_and_restore; do
		echo "$stage, after $SECONDS s"
		manta_sign /ann "$KEY" rsa-sha256
		$stage
	done
}
