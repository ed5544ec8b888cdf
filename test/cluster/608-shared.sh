# shellcheck shell=bash disable=SC2016
# Volumes that containers use from other nodes. SHARED_SEED chooses the random operations.

# shellcheck disable=SC1091
. test/cluster/lib/shared.sh

test_a_served_volume_behaves_like_a_local_one() {
	local seed=${SHARED_SEED:-1}
	d volume create --driver tritonnfs -o size=10G far
	d create --name first -e constraint:node==n1 -v far:/v bb:1 true
	with_python py 2 -v far:/v -v /near
	has "$(sh_in py 'cat /proc/mounts')" " /v fuse.triton "
	python_in 2 py posix /near "$seed" "$(steps)" >"$C/near"
	python_in 2 py posix /v "$seed" "$(steps)" >"$C/far"
	diff "$C/near" "$C/far"
	python_in 2 py exercise /v/file "$seed" "$(steps)" >"$C/model"
	cmp "$C/model" "$(files 1 far)/file"
	is "$(d inspect -f '{{range .Mounts}}{{.Driver}}{{end}}' first)" tritonnfs

	python_in 2 py lost_write /v/cut >"$C/lost" &
	until_is 30 ready cat "$C/lost"
	servers 1 | xargs kill -STOP
	sh_in py ': >/tmp/stopped'
	until_ok 30 grep -qx 4 "$C/lost"
	servers 1 | xargs -r kill -9
	wait $!
	is "$(tail -n 1 "$C/lost")" "EIO EIO EIO EIO"
	d rm -fv first py
}

test_a_container_has_volumes_of_several_nodes() {
	local word
	idle one 1 -v one:/v
	idle two 2 -v two:/v
	sh_in one 'echo 1 >/v/f; busybox ln -s /etc/hostname /v/link'
	sh_in two 'echo 2 >/v/f'
	is "$(d run --rm -v one:/1:ro -v two:/2:ro bb:1 cat /1/f /2/f 2>"$C/warning")" $'1\n2'
	has "$(cat "$C/warning")" "Sockets, FIFOs, inotify and shared mappings"
	t node drain n1
	word=$(idle both 3 --hostname own -v one:/1:ro -v two:/2 2>&1)
	t node activate n1
	has "$word" "volume one is served over the network from node n1, which is drained"
	has "$word" "triton volume move two n3"
	is "$(d inspect both one | jq -Sc 'map(.ServedVolumes)')" '[{"one":"n1","two":"n2"},null]'
	is "$(sh_in both 'cat /1/link')" own
	refused "Read-only" sh_in both 'echo >/1/f'
	for word in old new; do # the same size and time, in a directory that is replaced
		sh_in two "busybox rm -rf /v/d; busybox mkdir /v/d; echo $word >/v/d/f; echo $word >/v/f
			busybox touch -d 2020-01-01 /v/f"
		is "$(sh_in both 'cat /2/f /2/d/f' | xargs)" "$word $word"
	done
	sh_in both 'exec >>/2/log; for i in $(busybox seq 300); do echo b$i; done' &
	sh_in two 'exec >>/v/log; for i in $(busybox seq 300); do echo t$i; busybox usleep 99; done'
	wait $!
	is "$(sort -u "$(files 2 two)/log" | wc -l)" 600
	is "$(d cp both:/1/f - | tar -xO)" 1
	d kill both
	d wait both
	d cp "$C/busybox/bin/busybox" both:/2
	cmp "$C/busybox/bin/busybox" "$(files 2 two)/busybox"
	[ ! -e "$(files 3 two)" ]
	until_is 40 "" servers 2

	d create --name unfilled -e constraint:node==n1 -v bin:/v bb:1 true
	is "$(d run --rm -e constraint:node==n2 -v bin:/bin bb:1 echo filled)" filled
	d rm -f one two both unfilled
}

test_sync_reaches_the_disk_of_the_home() {
	local name tracer
	synced() { grep -c 'syncfs.* = 0' "$C/calls"; }
	until_is 40 "" servers 1
	idle home 1 -v far:/v
	idle closed 2 -v far:/v
	idle open 2 -v far:/v --uts host # its agent stays outside
	for name in closed open; do sh_in $name 'echo written >/v/f'; done
	timeout 60 strace -f -A -o "$C/calls" -e trace=syncfs -p "$(servers 1 | xargs)" 2>"$C/strace" &
	tracer=$!
	until_is 10 2 grep -c attached "$C/strace"
	for name in closed open; do
		: >"$C/calls"
		d exec -u 1000 $name busybox sync
		is "$(synced)" 1 "after sync in $name"
		sh_in $name 'busybox sync -f /v/f; busybox sync -f /tmp'
		is "$(synced)" 2 "after syncfs in $name"
	done
	kill $tracer
	d rm -f home closed open
}

test_a_shared_mapping_is_coherent_or_fails() {
	local c
	for c in at-home:1 away:2 next-door:2; do obedient "${c%:*}" "${c#*:}" -v mapped:/v; done
	says at-home '[put("/v/" + name, b"-" * 9) for name in "abcd"]' ok
	for c in at-home next-door; do
		says $c '(f := rw("a"))' ok # the other is first
		says away '(f := rw("a"), mmap.mmap(f, 0))' ENODEV
		says away 'os.pwrite(f, b"w", 0), os.close(f)' ok
		says $c 'os.close(f), os.stat("/v/a")' ok

		says away '(f := rw("b"), m := mmap.mmap(f, 0), m.write(b"away"))' ok
		says $c 'rw("b")' EPERM
		says $c 'get("/v/b")' EPERM
		says away 'm.write(b"!"), m.close(), os.close(f), os.stat("/v/b")' ok
		says $c 'get("/v/b")' "b'away!----'"

		says away '(f := rw("c"))' ok # the mapping comes last
		says $c '(f := rw("c"), os.pwrite(f, b"other", 0))' ok
		says away '(m := mmap.mmap(f, 0), m.write(b"lost"), m.flush())' EIO
		says away 'fcntl.lockf(f, fcntl.LOCK_EX)' EIO
		says away 'm.close(), outcome(os.close, f), os.stat("/v/c")' ok
		says $c 'os.close(f) or get("/v/c")' "b'other----'"
	done
	says away '(f := rw("db-shm"))' ok
	says at-home 'rw("db-shm")' EPERM
	says at-home '(log := rw("db-wal"))' ok # as SQLite finds the commits of the one before it
	says away '(log := rw("db-wal"), os.fstat(log))' ok
	says at-home 'os.write(log, b"row")' ok
	says away 'fcntl.lockf(f, fcntl.LOCK_SH) or str(os.fstat(log).st_size)' 3

	# Neither the mount's own reader, nor one that has left, nor a snapshot is in the way.
	says away '(r := open("/v/d"), f := rw("d"))' ok
	says at-home 'get("/v/d")' "b'---------'"
	t volume snapshot mapped
	says away '(m := mmap.mmap(f, 0), m.write(b"mine"), m.flush()) and r.read()' mine-----
	t volume snapshot mapped
	says away 'm.write(b"!"), m.flush()' ok
	d rm -f at-home away next-door
	wait
}

together() { # CONTAINER...: nothing is served, and all write to one file
	local c
	is "$(d inspect "$@" | jq -c 'map(.ServedVolumes) | unique')" "[null]"
	for c; do sh_in "$c" "busybox grep -qx kept /v/f; echo $c >>/v/f"; done
}

test_the_users_of_a_local_volume_come_together() {
	local c
	d run --rm -e constraint:node==n1 -v db:/v bb:1 sh -c 'echo kept >/v/f'
	is "$(d run --rm -e constraint:node==n2 -v db:/v bb:1 cat /v/f 2>&1)" kept # it is idle
	is "$(cat "$(files 2 db)/f")" kept

	# As Compose recreates two services after their node was drained.
	d run -d --name old -v db:/v bb:1 sleep 1000
	t node drain n2
	for c in web worker; do d create --name $c --stop-timeout 0 -v db:/v bb:1 sleep 1000; done
	is "$(d inspect web worker | jq -c 'map(.ServedVolumes) | unique')" '[{"db":"n2"}]'
	d rm -f old
	d start web &
	d start worker
	wait $!
	t node activate n2
	together web worker

	# A move that chooses its target ends beside the user that was served.
	idle apart 2 --stop-timeout 0 -v db:/v
	t volume move db
	together web worker apart
	is "$(xargs <"$(files 2 db)/f")" "kept web worker web worker apart"
	d rm -f web worker apart
}

test_moves_and_snapshots_include_remote_users() {
	d create --name beside -e constraint:node==n1 -v journal:/v bb:1 true
	d run -d --name writer -e constraint:node==n2 -v journal:/v bb:1 sh -c \
		'trap "sleep 1; echo down >>/v/f; exit" TERM; echo up >>/v/f; sleep 1000 & wait'
	until_is 30 up cat "$(files 1 journal)/f"
	t volume snapshot journal
	t volume move journal n3
	until_is 30 "up down up" xargs -a "$(files 3 journal)/f"
	t volume move journal n2
	until_is 30 "up down up down up" xargs -a "$(files 2 journal)/f"
	is "$(sh_in writer 'cat /proc/mounts' | grep -c fuse.triton)" 0
	d rm -f beside writer
}

test_a_lock_survives_restarts_and_a_lost_one_stops_the_mount() {
	idle home 1 -v guarded:/v
	with_python holder 2 -v guarded:/v
	sh_in holder 'busybox mkdir /v/d; echo 0 >/v/d/f'
	d exec -d -w /v/d holder sh -c 'step() { until [ -e /tmp/$1 ]; do sleep 0.1; done; }
		exec 8>>f 9>lock; /usr/bin/flock 9; echo locked >f
		until [ -e go ]; do sleep 0.1; done; echo kept >&8; step close
		exec 9>&-; until echo again >f; do sleep 0.1; done; echo late >&8 || echo refused >>f'
	until_is 30 locked cat "$(files 1 guarded)/d/f"
	node_stop 1
	kill -9 "$(serve_pid 2)"
	touch "$(files 1 guarded)/d/go"
	until_is 30 "locked kept" xargs -a "$(files 1 guarded)/d/f"
	serve_start 1
	serve_start 2
	until_ok 60 sh_in home true
	until_ok 60 sh_in holder 'cat /v/d/f'
	refused "" flock -n "$(files 1 guarded)/d/lock" true
	is "$out" ""

	servers 1 | xargs kill -9
	flock -w 60 "$(files 1 guarded)/d/lock" true
	refused "Input/output error" sh_in holder 'cat /v/d/f'
	refused "Input/output error" sh_in holder 'echo x >/v/d/f'
	sh_in holder ': >/tmp/close'
	until_is 60 "again refused" xargs -a "$(files 1 guarded)/d/f"
	d rm -f home holder
}

test_a_counter_under_a_lock_is_right_while_links_are_cut() {
	local i how values last
	for i in 1 2 3; do
		with_python "c$i" "$i" -v counter:/v
		touch "$(files 1 counter)/flock"
		for how in flock lockf; do
			: >"$C/count.$how.$i"
			python_in "$i" "c$i" count $how >"$C/count.$how.$i" &
		done
	done
	all_count
	link_down 2 && sleep 1 && link_up 2
	all_count
	for i in 2 ${TEST_LONG:+3}; do
		link_down "$i"
		until_ok 60 grep -q EIO "$C/count.flock.$i"
		until_ok 60 counted_beyond "$C/count.flock.1" "$(counted "$C/count.flock.1")"
		link_up "$i"
		all_count
	done
	for i in 1 2 3; do until_ok 60 sh_in "c$i" ': >/tmp/stop'; done
	wait
	for how in flock lockf; do # a write that failed may have happened
		values=$(grep -hv EIO "$C"/count.$how.* | sort -n)
		last=$((10#$(cat "$(files 1 counter)/$how")))
		is "$(uniq -d <<<"$values")$(tr -d '0-9\n' <<<"$values")" "" "written twice, or another error"
		[ "$last" -ge "$(tail -n 1 <<<"$values")" ]
		[ "$last" -le "$(cat "$C"/count.$how.* | wc -l)" ]
	done
	d rm -f c1 c2 c3
}
