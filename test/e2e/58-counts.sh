# What the kernel counts for the whole machine: one container takes all that it can get, and another, of another account, still has some.

take_image() {
	if ! cp build/take "$TMP/take" 2>/dev/null; then          # an emulated machine has no compiler (test/vm/run)
		command -v musl-gcc >/dev/null || skip "there is no musl-gcc (packaging/deps build installs it)"
		musl-gcc -static -O1 -idirafter build/uapi -o "$TMP/take" test/e2e/lib/take.c
	fi
	cp "$E2E/busybox.tar" "$TMP/take.tar"
	tar -C "$TMP" --owner=0 --group=0 -rf "$TMP/take.tar" take
	for login in me other; do as $login docker import -c 'ENV PATH=/bin' "$TMP/take.tar" take >/dev/null; done
}

leaves_some() { # KIND N: what the greedy one asks for
	docker run -d --name greedy take /take "$1" "$2" >/dev/null
	ready greedy
	as other docker run -d --name modest take /take "$1" 1 >/dev/null
	wait_for 20 eval 'as other docker logs modest | grep -qx ready'
	is "$(as other docker logs modest | tail -n 1)" 1 "$1 of the other one, while the first has $(docker logs greedy | tail -n 1)"
	docker rm -f greedy >/dev/null
	as other docker rm -f modest >/dev/null
}

test_one_container_does_not_take_the_machines_counts() {
	take_image
	leaves_some aio 1
	leaves_some inotify 1030
	leaves_some terminals 5000
}

# The kernel lets only who has CAP_SYS_RESOURCE raise the limit that they share.
test_one_container_does_not_take_all_queues_and_signals() {
	[ $((0x$(awk '/^CapEff/ { print $2 }' /proc/self/status) >> 24 & 1)) = 1 ] || skip "root has no CAP_SYS_RESOURCE here"
	take_image
	leaves_some queues 100
	leaves_some signals 10000000
}

# 20,000 of them were a GB in who counted.
test_long_names_take_none_of_the_nodes_memory() {
	take_image
	docker run -d --name own -w /tmp take /take names 20000 >/dev/null
	docker run -d --name mounts -v names:/v -w /v take /take names 20000 >/dev/null
	ready own
	ready mounts
	is "$(docker logs own | tail -n 1) $(docker logs mounts | tail -n 1)" "20000 20000" "names made"
	is "$(api GET '/containers/own/json?size=1' | jq .SizeRw)" 5 "bytes of the container"
	is "$(api GET '/system/df?type=volume' | jq '.Volumes[] | select(.Name == "names").UsageData.Size')" 5 "bytes of the volume"
	docker rm -f own mounts >/dev/null
	docker volume rm names >/dev/null
}

# What an exec leaves behind is read for a moment whatever its client takes: that was 3 MiB for each.
test_clients_that_do_not_read_take_little_of_the_nodes_memory() {
	local most
	docker run -d --name unread busybox sleep 100 >/dev/null
	mkfifo "$TMP/full"
	exec 3<>"$TMP/full"
	for _ in {1..24}; do docker exec unread sh -c 'echo >>/began; cat /dev/zero &' >"$TMP/full" 3>&- & done
	wait_for 30 docker exec unread sh -c '[ $(wc -l </began) = 24 ] && ! ps | grep -q "dev/zer[o]"'
	most=$(awk '/^VmHWM/ { print $2 }' "/proc/$(shim_of unread)/status")
	exec 3>&-
	wait
	[ "$most" -lt 45000 ] || fail "the shim had $most KiB"
	docker rm -f unread >/dev/null
}

# --- memory of the kernel that no control group counts: with each of these a container of 128 MiB had a GiB in a second ---

took() { # KIND N [OPTION...]: how many of them a container of 128 MiB got; it holds them until the next one comes
	docker rm -f greedy >/dev/null 2>&1
	docker run -d --name greedy -m 128m "${@:3}" take /take "$1" "$2" >/dev/null
	ready greedy
	docker logs greedy | tail -n 1
}

queue_most() { # bytes that one socket may hold here
	python3 -c 'import socket as S; s = S.socket(); s.setsockopt(S.SOL_SOCKET, S.SO_RCVBUF, 1 << 30); print(s.getsockopt(S.SOL_SOCKET, S.SO_RCVBUF))'
}

test_b28_sockets_hold_no_more_than_the_memory_limit() {
	local kind got most=$(((128 << 20) / $(queue_most)))
	[ $most -ge 18 ] || most=18                     # what everybody may have
	take_image
	for kind in netlink raw hidden pings packets; do
		got=$(took $kind $((most * 2)))
		[ "$got" -ge 8 ] && [ "$got" -le $most ] || fail "$kind: $got sockets, wanted 8 to $most"
	done
	is "$(docker exec greedy sh -c '/take packets 1 & sleep 0.5; kill $!' | tail -n 1)" 0 "sockets of an exec besides"
	is "$(took closed $((most * 3)))" $((most * 3)) "sockets one after the other"
	is "$(took rings 8)" 4 "MiB of the largest ring"
	is "$(took family 1)" 0 "XDP sockets"
	is "$(took between 1)" 0 "netlink sockets between processes"
	docker rm -f greedy >/dev/null
}

test_b28_queues_of_tcp_and_udp_are_counted() {
	local kind before n=$(((256 << 20) / $(queue_most)))
	queued() { awk '/^(TCP|UDP):/ { pages += $NF } END { print int(pages / 256) }' /proc/net/sockstat; } # MiB, of the whole machine
	take_image
	for kind in udp tcp; do
		before=$(queued)
		docker run -d --name greedy -m 128m --ulimit nofile=4000 take /take $kind $n >/dev/null
		wait_for 20 eval 'says_ready greedy || [ "$(inspect greedy {{.State.OOMKilled}})" = true ]' # with version 2 they are its memory
		[ $(($(queued) - before)) -le 192 ] || fail "$kind: $(($(queued) - before)) MiB"
		docker rm -f greedy >/dev/null
	done
}

test_who_administers_a_network_has_all_its_sockets() {
	take_image
	"$TRITON" account allow me net-admin --run-dir "$RUN"
	is "$(took rings 8 --cap-add NET_ADMIN)" 4 "MiB of the largest ring with a mere grant"
	docker rm -f greedy >/dev/null
	"$TRITON" account deny me net-admin --run-dir "$RUN"
	export DOCKER_CERT_PATH=$HOME/.triton/docker/boss
	docker import "$TMP/take.tar" take >/dev/null
	is "$(took rings 8 --cap-add NET_ADMIN)" 8 "MiB of the largest ring"
	is "$(took between 1 --network host)" 1
	docker rm -f greedy >/dev/null
}

# With 30,000 of them each close(2) of such a descriptor took 2 to 10 ms for everybody, and a docker run half a second.
test_no_container_locks_the_inode_that_all_share() {
	local node shim
	take_image
	is "$(took ranges 1) $(took flocks 1)" "0 0" "locks"
	# Nor when the node role that took it has gone, and after that the last container of its time.
	node=$(role_pid node) shim=$(shim_of greedy)
	kill -9 "$node"
	wait_for 10 eval '[ "$(role_pid node)" != "$node" ] && run true'
	sleep 2                                         # its first sweep would take a free one, too
	docker rm -f greedy >/dev/null
	wait_for 10 not_alive "$shim"
	is "$(took ranges 1)" 0 "locks afterwards"
	docker rm -f greedy >/dev/null
}

# A container has the same files of its control group as the node. With locks on them and a hundred `docker stats` another's docker run took 17 s.
test_locks_on_its_control_group_do_not_hold_up_the_node() {
	local node before at used spent file locks
	locks=$(size_for_run 10000 20000)
	take_image
	is "$(took figures "$locks")" "$locks" "locks"
	node=$(role_pid node)
	before=$(ticks_of "$node") at=${EPOCHREALTIME/./}
	(
		curl() { command timeout 4 curl "$@"; }
		api GET "/containers/greedy/stats?stream=0&one-shot=1&n=[1-100000]" -N -Z --parallel-max 8 >"$TMP/stats" 2>/dev/null || true
	)
	used=$(($(ticks_of "$node") - before)) spent=$(((${EPOCHREALTIME/./} - at) / 10000))
	[ $used -le $((spent * 3 / 4)) ] || fail "the node role took $used of $spent hundredths of a second"
	has "$(cat "$TMP/stats")" '"memory_stats"'
	is "$(api GET '/containers/greedy/stats?stream=0&one-shot=1' | jq .memory_stats.limit)" $((128 << 20)) "its turn comes again"
	# What starts, stops and execs need it cannot open.
	for file in $(docker exec greedy sh -c 'cd /sys/fs/cgroup; ls cgroup.procs cgroup.freeze cgroup.events pids/cgroup.procs freezer/freezer.state 2>/dev/null; true'); do
		refused "Permission denied" docker exec greedy cat "/sys/fs/cgroup/$file"
	done
	[ "$file" ] || fail "it has no control group"
	docker rm -f greedy >/dev/null
}

# --low-memory makes the node short of memory while it has plenty, so some 30 MiB are enough.
test_a_node_short_of_memory_kills_who_holds_uncharged_memory() {
	local name i small=(-d -m 12m)
	killed() { [ "$(inspect "$1" '{{.State.Running}}')" = false ]; }
	take_image
	"$TRITON" package add tiny 12m --run-dir "$RUN"
	trap 'serve_stop; serve_start; "$TRITON" package remove tiny --run-dir "$RUN"; rm -rf "$TMP"' EXIT
	docker run "${small[@]}" --name locks take /take locks 160000
	docker run "${small[@]}" --name sockets take /take unfinished 600
	docker run "${small[@]}" --name shared --ipc shareable take sleep 1000
	for i in 1 2; do docker run --rm --ipc container:shared take dd if=/dev/zero of=/dev/shm/$i bs=1M count=15; done
	docker run "${small[@]}" --name modest take /take unfinished 200
	docker run "${small[@]}" --name sidecar --ipc shareable take sleep 1000
	docker run -d --name writer --ipc container:sidecar take sh -c 'dd if=/dev/zero of=/dev/shm/f bs=1M count=40; echo ready; sleep 1000'
	for name in locks sockets modest writer; do ready $name; done
	is "$(docker ps -q | wc -l)" 6 "containers that run while there is no shortage"
	serve_stop
	serve_start --low-memory 1000t
	for name in locks sockets shared; do wait_for 15 killed $name; done
	has "$(inspect locks '{{.State.OOMKilled}} {{.State.ExitCode}} {{.State.Error}}')" "true 137 *the node ran short*29 MiB in file locks*limit of 12 MiB"
	has "$(inspect sockets '{{.State.Error}}')" " 3? MiB in sockets"
	has "$(inspect shared '{{.State.Error}}')" " 30 MiB of shared memory"
	is "$(grep -c '"the node is short of memory.*"account":"me"' "$LOG")" 3
	docker start shared
	is "$(inspect shared '{{.State.Error}}')" ""
	docker start sockets
	wait_for 30 killed sockets                    # by a measurement that saw the others too
	is "$(docker ps --format '{{.Names}}' | sort | xargs)" "modest shared sidecar writer"
}
