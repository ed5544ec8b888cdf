# shellcheck shell=bash
# Part "move" of test/bench/nodes: a volume from node 1 to node 2, beside an rsync daemon on the
# same link. rsync neither encrypts nor reads its copy back; both wait for the disk.

move_one() { # LABEL FILES KIB
	local dir=$C/1/data/fs/volumes/operator/moved/_data begin theirs ours said
	docker_at 1 run -d --name user -e constraint:node==n1 -v moved:/d bb:1 \
		sh -c 'trap exit TERM; while :; do echo >>/d/log; sleep 1 & wait; done' >/dev/null
	head -c "$(($2 * $3))K" /dev/urandom | split -a 5 -b "$3K" - "$dir/"
	sync -f "$dir"
	begin=$(now_ms)
	on 1 rsync -aHAX --numeric-ids "$dir/" rsync://10.77.0.2/copy/tree
	sync -f "$C/rsync"
	theirs=$(($(now_ms) - begin)) begin=$(now_ms)
	said=$("$TRITON" volume move moved n2 --json --run-dir "$RUN/1")
	ours=$(($(now_ms) - begin))
	figure "move $2 files of $3 KiB, $1, ms (rsync; speed ratio)" \
		"$ours ($theirs; $(awk "BEGIN { printf \"%.2f\", $theirs / $ours }"))"
	figure ". its container's pause, ms" "$(jq .downtime_ms <<<"$said")"
	"$TRITON" volume finalize moved --run-dir "$RUN/1" >/dev/null
	docker_at 1 rm -f user >/dev/null
	docker_at 1 volume rm moved >/dev/null
	rm -r "$C/rsync/tree"
}

move_all() { # LABEL
	move_one "$1" "$((${MOVE_MIB:-1024} / 16))" 16384
	move_one "$1" "$((${MOVE_MIB:-1024} * 20))" 8
}

part_move() {
	command -v rsync >/dev/null || fail "there is no rsync (packaging/deps bench installs it)"
	mkdir "$C/rsync"
	# There is no DNS server here, and rsync would wait seconds for one.
	printf '%s\n' 'reverse lookup = no' '[copy]' "path = $C/rsync" 'read only = no' \
		'uid = 0' 'gid = 0' >"$C/rsyncd.conf"
	nsenter --net="/run/netns/$NS-2" rsync --daemon --no-detach --config "$C/rsyncd.conf" </dev/null &
	rsync_pid=$!
	trap 'kill $rsync_pid' EXIT
	until_ok 10 on 1 rsync rsync://10.77.0.2/
	move_all veth
	if on 1 tc qdisc add dev e0 root tbf rate 1gbit burst 1m latency 20ms; then
		move_all "1 Gbit/s"
		on 1 tc qdisc del dev e0 root
	fi
}
