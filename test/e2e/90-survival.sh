# Kill -9 of whatever is ours, at any step of anything: afterwards state and reality agree, nothing is left over and the
# next command works (reliability.md 3.7, D01 to D10).
#
# Usually one step of every third row is walked. SURVIVE=all walks all steps of all rows (an hour); SURVIVE_SEED chooses other
# rows and steps; SURVIVE_ROWS is a regular expression of the rows to walk ("start node renameat").

# A process and all that descend from it.
descent() { # PID
	local child
	echo "$1"
	# One that is gone by now has none; without `true` the words of the trap for errors would be taken for some.
	for child in $(cat "/proc/$1/task/"*/children 2>/dev/null || true); do descent "$child"; done
}

tracer=
# Every process below these that makes its N-th CALL from now on is killed at its door.
kill_at() { # CALL N PID...; $harm in place of the kill
	local call=$1 n=$2 pid args=() i
	shift 2
	for pid in "$@"; do args+=(-p "$pid"); done
	strace -f -e "trace=$call" -e "inject=$call:${harm:-signal=KILL}:when=$n" -o "$TMP/trace" "${args[@]}" 2>"$TMP/strace" &
	tracer=$!
	for i in $(seq 200); do
		[ "$(grep -c attached "$TMP/strace")" -lt $# ] || return 0
		! not_alive $tracer || break
		sleep 0.02
	done
	return 0                                          # one of them (a zygote) may have ended meanwhile
}

# strace can wait for ever for a process whose other thread it has to reap first: asked twice.
kill_at_end() { # CALL N: 1: nobody got there
	kill -INT "$tracer" 2>/dev/null || true
	until_ok 2 not_alive "$tracer" || kill -KILL "$tracer"
	wait "$tracer" 2>/dev/null || true
	awk -v call="$1(" -v n="$2" 'index($2, call) == 1 { made[$1]++ } /killed by SIGKILL|\(INJECTED\)/ && made[$1] == n { met = 1 } END { exit !met }' "$TMP/trace"
}

# Writes too: what was in the log when the state role died is applied before its next command.
answers() { docker volume create kx-probe >/dev/null 2>&1 && docker volume rm kx-probe >/dev/null 2>&1 && docker info >/dev/null 2>&1; }

# The state says that it runs or that it does not, and that is so. One that is on its way may take a moment.
agrees() { # NAME
	case $(inspect "$1" '{{.State.Status}}' 2>&1) in
	running) [ "$(timeout 10 docker exec "$1" echo alive 2>/dev/null)" = alive ] ;;
	created | exited) [ -z "$(pids_in_group "$1")" ] ;;
	*"No such object"*) return 0 ;;
	*) return 1 ;;
	esac
}

pids_in_group() { # NAME
	local id
	id=$(inspect "$1" '{{.Id}}')
	grep -ls "triton-$NAME/$id" /proc/[0-9]*/cgroup | cut -d/ -f3 || true
}

# --- D04: one step of one operation ("kx": no id begins with this) -------------------------------------------------------------------------

# A layer that is nowhere yet.
unique_tar() {
	cp "$E2E/busybox.tar" "$TMP/dd.tar"
	head -c 16 /dev/urandom >"$TMP/unique"
	tar -rf "$TMP/dd.tar" -C "$TMP" unique
}

before() { # OPERATION: what it needs
	case $1 in
	create) ;;
	import) unique_tar ;;
	pull)
		unique_tar
		python3 test/e2e/lib/images.py push "https://$REGISTRY" "$E2E/registry/ca.crt" pusher:secret "$TMP/dd.tar" docker test/dd:1 >/dev/null ;;
	start) docker create --name kx -p 0:80 -v ddv:/v busybox sleep 1000 >/dev/null ;;
	end) docker run -d --rm --name kx -v ddv:/v busybox sh -c 'trap "exit 7" TERM; while :; do sleep 0.05; done' >/dev/null ;;
	*) docker run -d --name kx -p 0:80 -v ddv:/v busybox sleep 1000 >/dev/null ;;
	esac
}

operation() { # OPERATION
	case $1 in
	create) docker create --name kx -v ddv:/v busybox sleep 1000 ;;
	start) docker start kx ;;
	exec) docker exec kx true ;;
	stop) docker stop -t 0 kx ;;
	rm) docker rm -f kx ;;
	commit) docker commit kx kx-image ;;
	end) for _ in 1 2 3 4 5; do sleep 0.3; docker kill -s TERM kx && break; done >/dev/null 2>&1 & docker wait kx ;;
	cp) docker cp "$TRITON" kx:/program ;;
	pull) docker pull "$REGISTRY/test/dd:1" ;;
	import) docker import "$TMP/dd.tar" kx-image ;;
	esac
}

victims() { # ROLE
	case $1 in
	shim) descent "$(shim_of kx)" ;;
	node-alone) role_pid node ;;                      # without the shims and zygotes that it made
	*) descent "$(role_pid "$1")" ;;
	esac
}

# After the fall: whole or absent, and the same again works.
after() { # OPERATION
	local image
	wait_for 30 answers
	wait_for 20 agrees kx
	case $1 in
	create)
		docker inspect kx >/dev/null 2>&1 || docker create --name kx busybox sleep 1000 >/dev/null
		docker start kx >/dev/null ;;
	start) docker start kx >/dev/null; is "$(docker exec kx echo yes)" yes ;;
	end) is "$(cat "$TMP/said")" 7 "the exit code of a container that went with its end" ;;
	exec | cp)
		[ "$(inspect kx '{{.State.Status}}')" = running ] || docker start kx >/dev/null
		operation "$1" >/dev/null 2>&1 || fail "$1 does not work again: $(operation "$1" 2>&1)" ;;
	stop) docker stop -t 0 kx >/dev/null ;;
	rm) ! docker inspect kx >/dev/null 2>&1 || docker rm -f kx >/dev/null ;;
	pull | import)
		image=kx-image
		[ "$1" = import ] || image=$REGISTRY/test/dd:1
		if docker image inspect $image >/dev/null 2>&1; then is "$(docker run --rm $image echo yes)" yes; fi
		timeout 20 docker image rm -f $image >/dev/null 2>&1 || true
		operation "$1" >/dev/null
		is "$(docker run --rm $image echo yes)" yes
		docker image rm -f $image >/dev/null
		return ;;
	commit)
		if docker image inspect kx-image >/dev/null 2>&1; then is "$(docker run --rm kx-image echo yes)" yes; fi
		[ "$(inspect kx '{{.State.Status}}')" = running ] || docker start kx >/dev/null
		operation "$1" >/dev/null
		is "$(docker run --rm kx-image echo yes)" yes ;;
	esac
	docker rm -f kx >/dev/null 2>&1 || [ "$1" = rm ] || fail "kx cannot be removed"
	docker image rm -f kx-image >/dev/null 2>&1 || true
	docker volume rm ddv >/dev/null 2>&1 || true
}

step() { # OPERATION ROLE CALL N: whether a process got there is in $met
	before "$1"
	kill_at "$3" "$4" $(victims "$2")
	operation_status=0
	timeout 20 bash -c '. test/e2e/lib/instance.sh; '"$(declare -f operation)"'; operation "$1"' operation "$1" >"$TMP/said" 2>&1 || operation_status=$?
	met=yes
	kill_at_end "$3" "$4" || met=no
	echo "$* -> status $operation_status, killed: $met: $(tail -1 "$TMP/said")"
	[ "$1 $operation_status" != "import 0" ] || until_ok 20 docker image inspect kx-image >/dev/null 2>&1 ||
		fail "import says that it succeeded, but there is no image"
	after "$1"
}

# Per operation: role, system call, and how many of it one process makes at most.
steps() { # OPERATION
	case $1 in
	create) echo "state pwrite64 2;state fdatasync 1;state sendmsg 6;state writev 1;api sendmsg 2;api write 1" ;;
	start) echo "node sendmsg 4;node renameat 6;node mkdirat 12;node unlinkat 6;node move_mount 20;node fsmount 6;node open_tree 9;node clone3 1;node fork 2;
		node sendto 15;node write 12;node setns 6;node unshare 1;node pivot_root 1;node execve 1;node seccomp 1;node listen 1;node mount_setattr 9;node umount2 2;
		node epoll_create1 1;state pwrite64 3;state fdatasync 2;state sendmsg 4;api sendmsg 1" ;;
	exec) echo "node sendmsg 3;shim sendmsg 4;shim recvmsg 6;state pwrite64 2;state fdatasync 2;api sendmsg 2" ;;
	stop) echo "node sendmsg 3;node write 3;shim pwrite64 1;shim sendmsg 2;shim unlinkat 4;shim pidfd_send_signal 1;shim wait4 2;shim renameat 1;state pwrite64 2;state fdatasync 2" ;;
	rm) echo "node sendmsg 3;node renameat 2;node unlinkat 4;shim pwrite64 1;shim sendmsg 1;shim unlinkat 3;state pwrite64 3;state fdatasync 2;state sendmsg 4" ;;
	commit) echo "node sendmsg 3;node clone3 2;node mkdirat 5;node renameat 4;node unlinkat 8;node write 6;node fchmod 3;node mount_setattr 2;node syncfs 1;node fsync 1;state pwrite64 3" ;;
	pull) echo "node kill 1;node sendmsg 7;node renameat 3;node mkdirat 11;node unlinkat 14;node openat2 31;node clone3 5;node fork 1;node fchmod 16;node pipe2 5;
		node wait4 4;node write 13;node setns 1;node unshare 1;node execve 1;node seccomp 1;node syncfs 1;node fsync 1;node open_tree 1;node mount_setattr 2;
		node utimensat 280;node recvfrom 60;node sendto 8;node connect 1;state pwrite64 4;state fdatasync 1;state sendmsg 7;api sendmsg 1;api sendto 5" ;;
	import) echo "node wait4 4;node kill 1;node sendmsg 6;node renameat 3;node mkdirat 11;node unlinkat 14;node openat2 31;node clone3 5;node fork 1;node fchmod 16;
		node pipe2 5;node write 50;node setns 1;node unshare 1;node execve 1;node syncfs 1;node fsync 1;node symlinkat 260;
		state pwrite64 4;state fdatasync 1;state sendmsg 7;api sendmsg 1;api write 200;api recvfrom 100" ;;
	end) echo "node-alone sendmsg 4;node-alone renameat 2;node-alone unlinkat 2;state pwrite64 2;state fdatasync 2;state sendmsg 4" ;;
	cp) echo "node sendmsg 2;node clone3 2;node write 5;node mkdirat 3;node setns 1;node fchownat 1;api write 3;api sendmsg 2" ;;
	esac | tr ';' '\n' | awk 'NF == 3'
}

# A new node role, as an earlier test may have left, takes up an idle network only at its next use.
counts_begin() {
	docker run --rm busybox true
	counts_take >"$TMP/counts"
}

walk() { # OPERATION
	local role call most n left row=0
	need_strace
	counts_begin
	RANDOM=${SURVIVE_SEED:-1}
	while read -r role call most <&3; do
		[[ "$1 $role $call" =~ ${SURVIVE_ROWS:-.} ]] || continue
		if [ "${SURVIVE:-}" = all ]; then
			for n in $(seq 60); do step "$1" "$role" "$call" "$n"; [ $met = yes ] || break; done
		elif [ "${SURVIVE_ROWS:-}" ] || [ $((row++ % 3)) = $((${SURVIVE_SEED:-1} % 3)) ]; then
			step "$1" "$role" "$call" $((1 + RANDOM % most))
		fi
	done 3< <(steps "$1")
	removed_purge
	left=$(counts_compare "$TMP/counts")
	[ -z "$left" ] || fail "left behind: $left"
}

# limit test_d04_killed_in_create 60
test_d04_killed_in_create() { walk create; }
# limit test_d04_killed_in_start 200
test_d04_killed_in_start() { walk start; }
# limit test_d04_killed_in_exec 90
test_d04_killed_in_exec() { walk exec; }
# limit test_d04_killed_in_stop 90
test_d04_killed_in_stop() { walk stop; }
# limit test_d04_killed_in_rm 90
test_d04_killed_in_rm() { walk rm; }
# limit test_d04_killed_in_an_end_with_rm 90
test_d04_killed_in_an_end_with_rm() { walk end; }
# limit test_d04_killed_in_pull 120
test_d04_killed_in_pull() {
	need_registry
	export TMP DOCKER_CONFIG=$TMP/config
	mkdir "$TMP/config"
	printf '{"auths":{"%s":{"auth":"%s"}}}' "$REGISTRY" "$(printf pusher:secret | base64)" >"$TMP/config/config.json"
	walk pull
}

# The next node role deletes its files, so it must not live to put the rest of them into place.
test_d04_an_unpacker_ends_with_its_node() {
	local node unpacker
	node=$(role_pid node)
	unique_tar
	{ head -c 1000000 "$TMP/dd.tar"; until [ -e "$TMP/end" ]; do sleep 0.1; done; } | docker import - kx-image >/dev/null 2>&1 &
	wait_for 10 pgrep -P "$node" -x triton-image
	unpacker=$(pgrep -P "$node" -x triton-image)
	wait_for 10 pgrep -P "$unpacker"
	kill -STOP "$unpacker"
	kill -KILL "$node"
	touch "$TMP/end"
	until_ok 5 not_alive "$unpacker" || { kill -KILL "$unpacker"; fail "it has outlived the node role"; }
	wait_for 30 answers
}

# limit test_d04_killed_in_import 120
test_d04_killed_in_import() { export TMP; walk import; }
# limit test_d04_killed_in_commit 90
test_d04_killed_in_commit() { walk commit; }
# limit test_d04_killed_in_cp 90
test_d04_killed_in_cp() { walk cp; }

# limit test_d04_a_disk_that_fails 300
test_d04_a_disk_that_fails() {
	local harm operation call most left came=0
	need_strace
	export TMP
	counts_begin
	RANDOM=${SURVIVE_SEED:-1}
	for harm in error=EIO error=ENOSPC; do
		while read -r operation call most <&3; do
			step "$operation" node "$call" $((1 + RANDOM % most))
			[ $met = no ] || came=$((came + 1))
		done 3<<-END
			start renameat 6
			start mkdirat 12
			commit write 6
			commit syncfs 1
			import write 50
			import fsync 1
			import mkdirat 11
			cp write 5
		END
	done
	[ $came -ge 10 ] || fail "only $came of 16 faults came"
	removed_purge
	left=$(counts_compare "$TMP/counts")
	[ -z "$left" ] || fail "left behind: $left"
}

# --- D03: the processes of a container --------------------------------------------------------------------

# limit test_d03_shim_killed 60
test_d03_shim_killed() {
	local init
	docker run -d --name kx busybox sleep 1000 >/dev/null
	kill -KILL "$(shim_of kx)"
	is "$(docker wait kx)" 137
	wait_for 10 agrees kx
	docker start kx >/dev/null
	init=$(inspect kx '{{.State.Pid}}')
	# And while the node role is away: nobody is left to see it, but the workload must not go on unseen.
	kill -KILL "$(role_pid node)" "$(shim_of kx)"
	wait_for 20 not_alive "$init"
	wait_for 20 answers
	is "$(docker wait kx)" 255
	docker start kx >/dev/null
	is "$(docker exec kx echo yes)" yes
	docker rm -f kx >/dev/null
}

# The node role is away while an exec ends: docker exec has its exit code all the same.
test_d02_exec_ends_without_the_node_role() {
	local node slow=$((${E2E_SLOW:-1} > 1 ? 8 : 1))
	docker run -d --name kx busybox sleep 1000 >/dev/null
	node=$(role_pid node)
	{ sleep $((slow * 6))e-1; kill -STOP "$node"; sleep $((slow * 8))e-1; kill -KILL "$node"; } &
	exits 7 docker exec kx sh -c "sleep $slow; exit 7"
	is "$(inspect kx '{{json .ExecIDs}}')" null "execs that are said to run"
	docker rm -f kx >/dev/null
}

# Starts a container whose shim is slow to tell $node, the node role, that it runs; so until $tracer ends.
start_untold() {
	local pid args=()
	node=$(role_pid node)
	for pid in $(descent "$node"); do ! grep -qx triton-zygote "/proc/$pid/comm" || args+=(-p "$pid"); done
	strace -f -e trace=epoll_create1 -e inject=epoll_create1:delay_enter=1500000 -o "$TMP/trace" "${args[@]}" 2>"$TMP/strace" & # the shim's first
	tracer=$!
	attached() { [ "$(grep -c attached "$TMP/strace")" -ge 1 ]; }
	wait_for 5 attached
	docker start "$1" >/dev/null 2>&1 &
}

# It is killed before it heard that a container runs: that goes on.
test_d03_node_role_killed_before_it_knows_of_a_start() {
	local node tracer
	need_strace
	docker create --name kx busybox sh -c 'echo began; exec sleep 1000' >/dev/null
	start_untold kx
	begun() { [ "$(pids_in_group kx | wc -l)" -ge 2 ] && grep -qsx sleep $(pids_in_group kx | sed 's|.*|/proc/&/comm|'); }
	wait_for 10 begun
	kill -STOP "$node"
	sleep 2
	kill -INT $tracer
	kill -KILL "$node"
	wait_for 20 answers
	sleep 1
	is "$(inspect kx '{{.State.Status}}')" running
	is "$(docker logs kx)" began "what it wrote: it was started once"
	docker rm -f kx >/dev/null
}

# The same, and it has ended meanwhile: it is not run a second time.
test_d03_node_role_killed_before_it_knows_of_a_start_that_is_over() {
	local node tracer
	need_strace
	docker create --name kx busybox sh -c 'echo began; exec sleep 0.7' >/dev/null
	start_untold kx
	begun() { [ "$(pids_in_group kx | wc -l)" -ge 2 ]; }
	wait_for 10 begun
	sleep 0.5
	kill -STOP "$node"
	sleep 2.5
	kill -INT $tracer
	kill -KILL "$node"
	wait_for 20 answers
	is "$(docker wait kx)" 0
	sleep 2
	is "$(inspect kx '{{.State.Status}}')" exited
	is "$(docker logs kx)" began "what it wrote"
	docker rm kx >/dev/null
}

# A shim that does not answer, whatever holds it, holds up its own container only; what was asked of it is done when it can.
test_d03_shim_that_hangs_holds_up_nobody() {
	local shim ask
	docker run -d --name kx busybox sh -c 'trap "echo got it" USR1; echo ready; while :; do sleep 0.05; done' >/dev/null
	ready kx
	shim=$(shim_of kx)
	trap 'kill -CONT '"$shim"' 2>/dev/null || true; rm -rf "$TMP"' EXIT
	kill -STOP "$shim"
	docker exec kx echo late >"$TMP/late" 2>&1 &
	ask=$!
	docker kill -s USR1 kx >/dev/null &
	for i in 1 2 3; do
		is "$(docker run --rm busybox echo "other $i")" "other $i"
	done
	is "$(cat "$TMP/late")" ''
	kill -CONT "$shim"
	wait $ask
	is "$(cat "$TMP/late")" late
	wait
	got() { docker logs kx 2>&1 | grep -q 'got it'; }
	wait_for 20 got
	docker rm -f kx >/dev/null
}

# What reads a file of the container's view waits for the shim, and cannot be frozen meanwhile.
test_d03_pause_waits_for_what_cannot_be_frozen() {
	local shim
	[ -e /dev/fuse ] || skip "there is no /dev/fuse"
	docker run -d --name kx busybox sh -c 'echo ready; while :; do cat /proc/meminfo >/dev/null; done' >/dev/null
	ready kx
	shim=$(shim_of kx)
	trap 'kill -CONT '"$shim"' 2>/dev/null || true; rm -rf "$TMP"' EXIT
	kill -STOP "$shim"
	reads() { grep -qs '^cat$' "/proc/$(pids_in_group kx | tail -1)/comm"; }
	wait_for 20 reads
	docker pause kx >"$TMP/paused" 2>&1 &
	is "$(docker run --rm busybox echo other)" other
	is "$(inspect kx '{{.State.Status}}')" running
	kill -CONT "$shim"
	wait $!
	is "$(cat "$TMP/paused")" kx
	is "$(inspect kx '{{.State.Status}}')" paused
	docker unpause kx >/dev/null
	docker rm -f kx >/dev/null
}

# A process has to run to be frozen, and these may for 10 ms of each second. The node does not wait for them.
test_pause_of_what_seldom_runs() {
	docker run -d --name kx busybox sh -c 'for i in 1 2 3 4 5 6; do yes >/dev/null & done; echo ready; wait' >/dev/null
	ready kx
	docker update --cpu-period 1000000 --cpu-quota 10000 kx >/dev/null
	for _ in 1 2; do
		timeout 3 docker pause kx >/dev/null
		docker unpause kx >/dev/null
	done
}

test_a_pause_that_is_given_up_leaves_nothing_frozen() {
	local shim with
	[ -e /dev/fuse ] || skip "there is no /dev/fuse"
	docker run -d --name kx busybox sh -c 'echo ready; while :; do cat /proc/meminfo >/dev/null; done' >/dev/null
	ready kx
	shim=$(shim_of kx)
	trap 'kill -CONT '"$shim"' 2>/dev/null || true; rm -rf "$TMP"' EXIT
	for with in CONT KILL; do
		kill -STOP "$shim"
		timeout 1 docker pause kx >/dev/null || true
		kill -STOP "$(role_pid node)"
		timeout 1 docker unpause kx >/dev/null || true
		kill -$with "$(role_pid node)"
		kill -CONT "$shim"
		until_ok 10 docker exec kx true
	done
}

# What an exec is inside: its rights, namespaces, groups, limits, environment.
exec_is() { # NAME
	docker exec "$1" sh -c 'grep -E "^(Uid|Gid|Groups|NoNewPrivs|Seccomp|Cap)" /proc/self/status
		for ns in cgroup ipc mnt net pid time user uts; do readlink /proc/self/ns/$ns; done
		cat /proc/self/cgroup /proc/self/oom_score_adj /proc/self/limits; umask; pwd; env | sort; ls /proc/self/fd | wc -l'
}

# One: what waits for an exec of before has gone.
helper_kill() { # INIT
	local group
	group=$(sed -n 's/.*\(triton-.*\)/\1/p' "/proc/$1/cgroup" | sed -n 1p)
	helper() { helper=$(grep -ls "$group\$" /proc/[0-9]*/cgroup | cut -d/ -f3 | while read -r pid; do
		if grep -qx triton-agent "/proc/$pid/comm" 2>/dev/null; then echo "$pid"; fi; done); [[ $helper =~ ^[0-9]+$ ]]; }
	wait_for 10 helper
	kill -KILL "$helper"
}

# As many arguments as a program may have.
test_init_sees_an_end_that_comes_at_once() {
	need_strace
	harm=delay_exit=300000 kill_at clone3 1+ $(descent "$(role_pid node)")
	trap 'kill -9 $tracer; rm -rf "$TMP"' EXIT
	exits 3 timeout -s KILL $((5 * PATIENCE)) docker run --rm --init busybox sh -c 'exit 3'
}

test_exec_with_many_arguments() {
	docker run -d --name kx busybox sleep 1000 >/dev/null
	is "$(docker exec kx sh -c 'echo $#' x $(seq 50000))" 50000
	docker rm -f kx >/dev/null
}

# The shim may not make processes any more: the node makes another helper, as often as one is killed.
test_d03_helper_of_execs_killed() {
	local before round init
	docker run -d --name kx --cap-drop NET_RAW --ulimit nofile=500 --oom-score-adj 55 busybox sleep 1000 >/dev/null
	init=$(inspect kx '{{.State.Pid}}')
	before=$(exec_is kx)
	has "$before" 55
	has "$(grep 'Max open files' <<<"$before" | xargs)" "500 500"
	alone() { [ "$(docker exec kx ps -o comm | xargs)" = "COMMAND sleep ps" ]; }
	for round in 1 2 3; do
		helper_kill "$init"
		is "$(exec_is kx)" "$before" "an exec by helper $round"
		exits 7 docker exec kx sh -c 'exit 7'
		exits 143 docker exec kx sh -c 'kill -TERM $$'
		exits 127 docker exec kx nothing
		is "$(echo in | docker exec -i kx cat)" in "input of an exec by helper $round"
		wait_for 10 alone                                          # nothing of them is left, not even dead
	done
	docker exec -d kx sleep 2000
	has "$(docker top kx -o args)" "sleep 2000"
	has_not "$(docker top kx -o comm)" triton
	kill -KILL "$(role_pid node)"                                      # helper and exec live on
	executes() { docker exec kx true; }
	wait_for 20 executes
	has "$(docker exec kx ps -o args)" "sleep 2000"
	kill "$(docker top kx -o pid,args | awk '/sleep 2000/ { print $1 }')"
	settled() { [ "$(pids_in_group kx | wc -l)" = 2 ]; }               # its workload and the helper
	wait_for 10 settled
	is "$(inspect kx '{{.State.Pid}}')" "$init"
	docker restart -t 0 kx >/dev/null
	is "$(docker exec kx echo yes)" yes
	docker rm -f kx >/dev/null
}

test_d03_helper_of_probes_killed() {
	docker run -d --name kx --health-cmd 'echo >>/probes' --health-interval 0.3s busybox sleep 1000 >/dev/null
	probes() { [ "$(docker exec kx sh -c 'cat /probes 2>/dev/null | wc -l')" -gt "$1" ]; }
	wait_for 10 probes 0
	helper_kill "$(inspect kx '{{.State.Pid}}')"
	wait_for 10 probes "$(($(docker exec kx cat /probes | wc -l) + 2))"
	is "$(inspect kx '{{.State.Health.Status}} {{.State.Health.FailingStreak}}')" "healthy 0"
	docker rm -f kx >/dev/null
}

test_d03_helper_of_a_privileged_container_killed() {
	local before
	as boss docker run -d --name kx --privileged busybox sleep 1000 >/dev/null
	before=$(as boss docker exec --privileged kx grep -E '^(Cap|Uid|Seccomp)' /proc/self/status)
	helper_kill "$(as boss docker inspect -f '{{.State.Pid}}' kx)"
	is "$(as boss docker exec --privileged kx grep -E '^(Cap|Uid|Seccomp)' /proc/self/status)" "$before" "an exec by another helper"
	as boss docker rm -f kx >/dev/null
}

# --- D05: another build of the program ---------------------------------------------------------------------

upgrade_to() { # BINARY: as an operator does: the file is replaced, serve restarted
	cp "$1" "$TRITON.new"
	mv "$TRITON.new" "$TRITON"
	serve_stop
	serve_start
}

# What a container printed is 0, 1, 2... up to at least this.
counted_to() { # NAME NUMBER
	docker logs "$1" >"$TMP/counted"
	[ "$(tail -1 "$TMP/counted")" -ge "$2" ] || return 1
	awk '$1 != NR - 1 { exit 1 }' "$TMP/counted" || fail "lines of $1 are missing: $(awk '$1 != NR - 1 { print NR ": " $0 }' "$TMP/counted" | head -3)"
}

# Many containers that do something each so many milliseconds leave a machine time for others: a slow one more rarely.
beat() { awk -v ms="$1" -v slow="${E2E_SLOW:-1}" 'BEGIN { print ms * slow / 1000 }'; }

states() { docker inspect -f '{{.Name}} {{.State.Pid}} {{.State.StartedAt}} {{.RestartCount}}' $(seq -f up%g 50); }
reached() { [ "$(curl -s -m $((5 * ${E2E_SLOW:-1})) "http://192.0.2.1:$1/")" = hello ]; }

# limit test_d05_upgrade_under_50_containers 120
test_d05_upgrade_under_50_containers() {
	local count='i=0; while :; do echo $i; i=$((i + 1)); sleep '$(beat 500)'; done' i port version last
	[ -x build/next/triton ] || skip "there is no second build (make build/next/triton)"
	cp "$TRITON" "$TMP/first"
	trap 'trap - ERR; upgrade_to "$TMP/first"; rm -rf "$TMP"' EXIT      # what the other tests are about
	version=$(docker version -f '{{.Server.Version}}')
	for i in $(seq 49); do docker run -d --name "up$i" --restart always busybox sh -c "$count" >/dev/null; done
	docker run -d --name up50 -p 0:80 busybox sh -c 'mkdir /www; echo hello >/www/index.html; exec httpd -f -h /www' >/dev/null
	port=$(docker port up50 80 | head -1 | sed 's/.*://')
	wait_for 10 reached "$port"
	docker exec -d up1 sh -c "($count) >/counted"
	docker run -d --name up-ends busybox sh -c 'until [ -e /end ]; do sleep 0.1; done; echo last; exit 7' >/dev/null
	states >"$TMP/states"
	while [ ! -e "$TMP/over" ]; do reached "$port" || echo missed; sleep 0.1; done >"$TMP/missed" &
	local client=$!

	upgrade_to build/next/triton
	is "$(docker version -f '{{.Server.Version}}')" "$version.next"
	is "$(states)" "$(cat "$TMP/states")" "processes, start times and restarts"
	# The new program with what the old one started: its shims and helpers.
	last=$(docker logs --tail 1 up2)
	for i in $(seq 49); do wait_for 10 counted_to "up$i" $((last + 2)); done
	last=$(docker exec up1 tail -n 1 /counted)
	wait_for 20 eval '[ "$(docker exec up1 tail -n 1 /counted)" -gt '"$last"' ]'      # the process of an exec goes on
	docker exec up-ends touch /end
	is "$(docker wait up-ends)" 7
	is "$(docker logs up-ends)" last
	docker restart -t 0 up3 >/dev/null
	is "$(docker run --rm busybox echo new)" new
	docker rm -f up3 up4 >/dev/null
	docker run -d --name up3 busybox sleep 1000 >/dev/null
	docker run -d --name up4 busybox sleep 1000 >/dev/null
	states >"$TMP/states"

	# And back, while one ends.
	docker run -d --name up-away busybox sh -c 'sleep 0.5; echo last; exit 8' >/dev/null
	upgrade_to "$TMP/first"
	is "$(docker version -f '{{.Server.Version}}')" "$version"
	is "$(states)" "$(cat "$TMP/states")" "processes, start times and restarts"
	is "$(docker wait up-away)" 8
	is "$(docker logs up-away)" last
	is "$(docker exec up4 echo yes)" yes
	touch "$TMP/over"
	wait $client
	is "$(cat "$TMP/missed")" "" "requests to a published port"
	echo up-ends up-away $(seq -f up%g 50) | xargs -n 10 docker rm -f >/dev/null     # each is a connection of its own, with 10 s for its handshake
}

# --- D01, D02, D10: clients and exits while our processes come and go ----------------------------------------

# 0, 1, 2... without a gap, from the first line on, up to more than before.
gapless() { awk 'NR == 1 { at = $1 } $1 != at++ { exit 1 } END { exit NR == 0 }' "$1" || fail "lines are missing in ${1##*/}: $(head -c 300 "$1")"; }
grows() { local before; touch "$1"; before=$(wc -l <"$1"); more() { [ "$(wc -l <"$1")" -gt $((before + 3)) ]; }; wait_for 10 more "$1"; }

# limit test_d10_clients_go_on_or_come_back 60
test_d10_clients_go_on_or_come_back() {
	local role began
	began=$(date +%s)
	docker run -d --name kx busybox sh -c 'i=0; while :; do echo $i; i=$((i + 1)); sleep 0.05; done' >/dev/null
	docker logs -f kx >"$TMP/followed" 2>/dev/null & followed=$!
	docker attach --no-stdin kx >"$TMP/attached" 2>/dev/null & attached=$!
	docker wait kx >"$TMP/waited" 2>&1 & waited=$!
	grows "$TMP/followed"; grows "$TMP/attached"
	for role in state node scheduler dns peer; do
		kill -KILL "$(role_pid $role)"
		wait_for 20 answers
		grows "$TMP/followed"
		grows "$TMP/attached"                                      # these bytes flow past the roles
	done
	gapless "$TMP/followed"
	gapless "$TMP/attached"
	kill -0 $waited || fail "wait ended: $(cat "$TMP/waited")"
	# Only what holds the connection ends it.
	kill -KILL "$(role_pid api)"
	wait $followed || true
	wait $attached || true
	wait $waited || true
	wait_for 20 answers
	docker logs -f kx >"$TMP/followed" & followed=$!
	docker wait kx >"$TMP/waited" & waited=$!
	grows "$TMP/followed"
	docker kill kx >/dev/null
	wait $waited $followed
	is "$(cat "$TMP/waited")" 137
	gapless "$TMP/followed"
	is "$(head -1 "$TMP/followed")" 0
	has "$(docker events --since "$began" --until "$(($(date +%s) + 1))" --filter container=kx --format '{{.Action}}' | xargs)" "start * die"
	docker rm kx >/dev/null
}

# Any of our processes, again and again (SURVIVE=all: 100 times): the containers and all they write go on.
# limit test_d01_killed_under_20_containers 600
test_d01_killed_under_20_containers() {
	local count='i=0; while :; do echo $i; i=$((i + 1)); sleep '$(beat 200)'; done' roles=(state node api scheduler dns peer serve)
	local rounds=${#roles[@]} i role last attached before
	[ "${SURVIVE:-}" != all ] || rounds=100
	of_all() { docker inspect -f '{{.Name}} {{.State.Status}} {{.State.Pid}} {{.State.StartedAt}} {{.RestartCount}}' $(seq -f kx%g 20); }
	attach() { : >"$TMP/attached"; docker attach --no-stdin kx1 >"$TMP/attached" 2>/dev/null & attached=$!; grows "$TMP/attached"; }
	for i in $(seq 20); do docker run -d --name "kx$i" busybox sh -c "$count" >/dev/null; done
	before=$(of_all)
	attach
	for ((i = 0; i < rounds; i++)); do
		role=${roles[i % ${#roles[@]}]}
		if [ $role = serve ]; then
			serve_stop KILL
			serve_start
		else
			kill -KILL "$(role_pid $role)"
		fi
		wait_for 20 answers
		case $role in
		api | serve)                                               # who hold the connection
			wait $attached || true
			attach
			;;
		*) grows "$TMP/attached" ;;
		esac
		gapless "$TMP/attached"
		is "$(of_all)" "$before" "the containers after the end of $role, round $i"
	done
	last=$(docker logs --tail 1 kx20)
	for i in $(seq 20); do wait_for 10 counted_to "kx$i" $((last + 2)); done
	docker rm -f $(seq -f kx%g 20) >/dev/null
	wait $attached || true
}

# Everything ends while a new volume takes the image's files, as when the power fails: the next container finds all of them.
test_a_volume_is_filled_whole() {
	need_debian
	docker volume create kx-filled >/dev/null
	local place i
	place=$(docker volume inspect -f '{{.Mountpoint}}' kx-filled)
	docker run --name kx -v kx-filled:/usr debian true >/dev/null 2>&1 &
	for ((i = 0; i < 1000000; i++)); do [ "$(echo "$place"/*)" = "$place/*" ] || break; done
	kill -KILL "$(role_pid node)" $(pids_in_group kx)
	wait $! || true
	wait_for 20 answers
	docker rm -f kx >/dev/null
	is "$(docker run --rm -v kx-filled:/usr debian find /usr -printf '%m %y %n %p\n' | sort | sha256sum)" \
		"$(docker run --rm debian find /usr -printf '%m %y %n %p\n' | sort | sha256sum)"
	docker volume rm kx-filled >/dev/null
}

# Whoever is away when it ends: the exit is recorded once, with its time.
test_d02_exits_while_serve_is_away() {
	local ended pid
	docker run -d --name kx busybox sh -c 'echo first; sleep 1; echo last; exit 9' >/dev/null
	pid=$(inspect kx '{{.State.Pid}}')
	serve_stop KILL
	wait_for 20 not_alive "$pid"
	sleep 1
	ended=$(date +%s)
	serve_start
	is "$(docker wait kx)" 9
	is "$(docker logs kx | xargs)" "first last"
	[ "$(date -d "$(inspect kx '{{.State.FinishedAt}}')" +%s)" -le "$ended" ] || fail "the time of the end is that of the restart"
	ended=$(inspect kx '{{.State.FinishedAt}}')
	kill -KILL "$(role_pid node)"
	wait_for 20 answers
	is "$(inspect kx '{{.State.ExitCode}} {{.State.FinishedAt}}')" "9 $ended"
	docker rm kx >/dev/null
}

# With much to look at it serves again in 2 s, in the best of three rounds: the machine is not ours alone. SURVIVE=all: 1,000 containers.
# limit test_d09_restart_with_many_containers 300
test_d09_restart_with_many_containers() {
	local all=100 run=20 round at to took best=
	[ "${SURVIVE:-}" != all ] || all=1000 run=200
	root_docker import "$E2E/busybox.tar" busybox >/dev/null
	python3 - "$RUN/docker.sock" $all $run <<-'END'
		import http.client, json, socket, sys
		c = http.client.HTTPConnection("d")
		c.sock = socket.socket(socket.AF_UNIX)
		c.sock.connect(sys.argv[1])
		def ask(method, path, body=None, want=(201, 204)):
		    c.request(method, path, json.dumps(body) if body else None, {"Content-Type": "application/json"})
		    r = c.getresponse()
		    text = r.read()
		    assert r.status in want, (path, r.status, text)
		    return text
		ids = [json.loads(ask("POST", "/containers/create?name=kx%d" % i, {"Image": "busybox", "Cmd": ["/bin/sleep", "1000"],
		    "HostConfig": {"NetworkMode": "none"}}))["Id"] for i in range(int(sys.argv[2]))]
		for i in ids[:int(sys.argv[3])]:
		    ask("POST", "/containers/%s/start" % i)
	END
	count() { root_docker ps -q "$@" | wc -l; }
	is "$(count -a) $(count)" "$all $run"
	serves() { [ "$(count)" = $run ] && root_docker exec kx0 /bin/true; }
	for round in 1 2 3; do
		serve_stop KILL
		at=${EPOCHREALTIME/./}
		serve_start
		wait_for 20 serves
		to=${EPOCHREALTIME/./}
		took=$(((to - at) / 1000))
		echo "served again after $took ms"
		[ "$best" ] && [ "$best" -lt $took ] || best=$took
	done
	[ "$best" -lt $((2000 * ${E2E_SLOW:-1})) ] || fail "it served again after $best ms at best"
	is "$(count -a) $(count)" "$all $run"
	root_docker rm -f $(root_docker ps -aq) >/dev/null
	root_docker rmi busybox >/dev/null
}

# --- D08: the whole of it is `make leaks` ----------------------------------------------------------------

# limit test_d08_cycles_leave_nothing 80
test_d08_cycles_leave_nothing() {
	local i left pids=
	cycles() { # NUMBER
		for i in $(seq "$2"); do
			docker run -d --name "cycle-$1" -p 0:80 -v "cycle-$1:/v" busybox sleep 1000 >/dev/null
			docker exec "cycle-$1" true
			docker rm -f "cycle-$1" >/dev/null
			docker volume rm "cycle-$1" >/dev/null
			docker run --rm --network none busybox true
		done
	}
	cycles 1 2                                                         # what is kept for the next time is there now
	removed_purge
	holds_take >"$TMP/holds"
	for i in 1 2 3; do cycles $i 8 & pids+=" $!"; done
	for i in $pids; do wait "$i"; done
	removed_purge                                                      # they would stay for a day
	left=$(counts_compare "$TMP/holds" holds_take)
	[ -z "$left" ] || fail "left behind: $left"
}

# --- the rest -------------------------------------------------------------------------------------------

# limit test_another_uid_base_is_refused 60
test_another_uid_base_is_refused() {
	serve_stop
	refused "start with --uid-base $UID_BASE as before" timeout 10 "$TRITON" serve --data-dir "$DATA" --run-dir "$RUN" --docker $DOCKER_ADDR \
		--cloudapi $CLOUD_ADDR --peer "" --datacenter e2e --instance "$NAME" --uid-base $((UID_BASE + 100))
	serve_start
	docker ps >/dev/null
}

# --- what nobody knows any more -----------------------------------------------------------------------------

# limit test_files_of_no_container_go 60
test_files_of_no_container_go() {
	local id
	id=$(printf '%064x' 0xdd)
	mkdir "$DATA/containers/$id" "$DATA/fs/containers/$id"
	kill -KILL "$(role_pid node)"
	no_files() { [ ! -e "$DATA/containers/$id" ] && [ ! -e "$DATA/fs/containers/$id" ]; }
	wait_for 20 no_files
}

# The state does not know it any more, here because it is an older one: nothing of it stays.
# limit test_a_container_that_the_state_has_forgotten 90
test_a_container_that_the_state_has_forgotten() {
	local init shim
	serve_stop
	cp -a "$DATA/state" "$TMP/state"
	serve_start
	docker run -d --name kx busybox sleep 1000 >/dev/null
	init=$(inspect kx '{{.State.Pid}}')
	shim=$(shim_of kx)
	serve_stop
	rm -rf "$DATA/state"
	mv "$TMP/state" "$DATA/state"
	serve_start
	wait_for 30 not_alive "$init"
	wait_for 5 not_alive "$shim"
}

# limit test_a_volume_that_went_while_the_node_role_was_away 60
test_a_volume_that_went_while_the_node_role_was_away() {
	docker run --rm -v gonevol:/d busybox touch /d/old
	kill -STOP "$(role_pid node)"                         # it hears nothing of the removal
	docker volume rm gonevol >/dev/null
	kill -KILL "$(role_pid node)"
	wait_for 20 [ ! -e "$DATA/fs/volumes/me/gonevol" ]
	is "$(docker run --rm -v gonevol:/d busybox ls /d)" "" "a new volume of the same name"
	docker volume rm gonevol >/dev/null
}

# And another of that name was made before it came back.
test_a_volume_that_was_made_anew_while_the_node_role_was_away() {
	docker run --rm -v gonevol:/d busybox touch /d/old
	kill -STOP "$(role_pid node)"
	docker volume rm gonevol >/dev/null
	docker create --name kx -v gonevol:/d busybox sh -c 'ls /d; touch /d/new' >/dev/null
	kill -KILL "$(role_pid node)"
	wait_for 20 docker start kx
	is "$(docker wait kx) $(docker logs kx)" "0 " "a new volume of the same name"
	kill -KILL "$(role_pid node)"                         # what is in that one stays
	wait_for 20 docker start kx
	is "$(docker wait kx) $(docker logs kx)" "0 new"
	docker rm kx >/dev/null
	docker volume rm gonevol >/dev/null
}

# Who has put files there by hand wants them, whichever volume they were made for.
test_a_volume_that_was_moved_by_hand_keeps_its_files() {
	local v=$DATA/fs/volumes/me
	docker run --rm -v handa:/d -v handb:/e busybox touch /d/a /e/b
	cp -a "$v/handb" "$TMP/handb"
	docker volume rm handb >/dev/null
	docker create --name kx -v handb:/e -v handc:/d busybox ls /d/a /e/b >/dev/null
	wait_for 10 [ ! -e "$v/handb" ]
	cp -a "$TMP/handb" "$v/handb"
	mv "$v/handa" "$v/handc"
	kill -KILL "$(role_pid node)"
	wait_for 20 docker start kx
	is "$(docker wait kx)" 0 "$(docker logs kx 2>&1)"
	docker rm kx >/dev/null
	docker volume rm handa handb handc >/dev/null
}

# limit test_a_volume_does_not_begin_with_files_that_could_not_be_removed 90
test_a_volume_does_not_begin_with_files_that_could_not_be_removed() {
	local old=$DATA/fs/volumes/me/stuck
	docker run --rm -v stuck:/d busybox touch /d/old
	mount --bind "$old" "$old"                            # a mount point cannot be renamed
	docker volume rm stuck >/dev/null
	docker create --name kx -v stuck:/d busybox ls /d >/dev/null
	docker start kx >"$TMP/said" 2>&1 || true
	umount "$old"
	has "$(cat "$TMP/said")" "an earlier volume of this name"
	wait_for 40 docker start kx
	is "$(docker wait kx) $(docker logs kx)" "0 "
	docker rm kx >/dev/null
	docker volume rm stuck >/dev/null
}

# --- waits and streams -------------------------------------------------------------------------------------

# The api role looks late, when the next run has begun: the code is that of the one that ended.
test_wait_tells_the_end_that_was_waited_for() {
	local waits api
	docker run -d --name kx --restart always busybox sh -c 'sleep 1; exit 3' >/dev/null
	docker wait kx >"$TMP/code" & waits=$!
	sleep 0.3
	api=$(role_pid api)
	kill -STOP "$api"
	sleep 2
	kill -CONT "$api"
	wait $waits
	is "$(cat "$TMP/code")" 3
	docker rm -f kx >/dev/null
}

# Stopped before its node had begun with it: the client hears so, and it is removed.
test_run_with_rm_that_is_stopped_before_its_start() {
	local node run
	node=$(role_pid node)
	kill -STOP "$node"
	timeout 15 docker run -d --rm --name kx busybox sleep 1000 >"$TMP/run" 2>&1 & run=$!
	wanted() { "$TRITON" state dump w/ --run-dir "$RUN" | grep -q .; }
	wait_for 5 wanted || { kill -CONT "$node"; fail "nothing was to be done"; }
	docker stop kx >/dev/null || true
	kill -CONT "$node"
	! wait $run || fail "it was started: $(cat "$TMP/run")"
	gone() { [ -z "$(docker ps -aq --filter name=kx)" ]; }
	wait_for 5 gone
}

# The node role hears of both at once: neither takes the other's place.
test_signals_of_two_clients_both_arrive() {
	local node
	docker run -d --name kx busybox sh -c 'trap "echo one" USR1; trap "echo two" USR2; echo ready; while :; do sleep 0.05; done' >/dev/null
	ready kx
	node=$(role_pid node)
	kill -STOP "$node"
	docker kill -s USR1 kx >/dev/null &
	docker kill -s USR2 kx >/dev/null &
	sleep 1
	kill -CONT "$node"
	wait
	both() { [ "$(docker logs kx | sort | xargs)" = "one ready two" ]; }
	wait_for 10 both
	docker rm -f kx >/dev/null
}

# Two clients begin one start, which takes a while: both have what it says. A third one's container is not held up by it.
test_clients_that_attach_during_a_start() {
	local a b other held
	docker create --name kx busybox sh -c 'sleep 1; echo hello' >/dev/null
	docker create --name other busybox echo hello >/dev/null
	held=$(zygotes)
	kill -STOP $held
	timeout 20 docker start -a kx >"$TMP/a" 2>&1 & a=$!
	sleep 0.5
	timeout 20 docker start -a kx >"$TMP/b" 2>&1 & b=$!
	sleep 0.5
	kill -CONT $held
	wait $a
	wait $b
	is "$(cat "$TMP/a" "$TMP/b" | xargs)" "hello hello"
	docker rm kx other >/dev/null
}

# Stopped while it starts, it has given its port back and runs on all the same: who takes the port has it, and everybody else's go on.
test_a_port_of_one_that_was_stopped_while_it_started() {
	local held web='mkdir /www; echo hello >/www/index.html; exec httpd -f -h /www'
	docker create --name kx -p 18310:80 busybox sh -c 'trap "" TERM; while :; do sleep 0.1; done' >/dev/null
	held=$(zygotes)
	kill -STOP $held
	docker start kx >/dev/null 2>&1 &
	sleep 1
	docker stop -t 30 kx >/dev/null
	kill -CONT $held
	runs() { [ "$(inspect kx '{{.State.Status}}')" = running ]; }
	wait_for 10 runs
	docker run -d --name next -p 18310:80 busybox sh -c "$web" >/dev/null
	docker run -d --name other -p 18311:80 busybox sh -c "$web" >/dev/null
	wait_for 10 reached 18310
	wait_for 10 reached 18311
	docker rm -f kx next other >/dev/null
}

# A frozen one would hear of its end when its time is over.
test_paused_containers_hear_that_they_are_to_stop() {
	local node
	docker run -d --name kx busybox sh -c 'trap "exit 5" TERM; echo ready; while :; do sleep 0.05; done' >/dev/null
	ready kx
	node=$(role_pid node)
	kill -STOP "$node"                                # so that it hears of both at once
	docker pause kx >/dev/null &
	sleep 0.5
	docker stop -t 30 kx >/dev/null &
	sleep 0.5
	kill -CONT "$node"
	is "$(timeout 15 docker wait kx)" 5
	wait
	docker start kx >/dev/null
	again() { [ "$(docker logs kx | grep -c ready)" = 2 ]; }
	wait_for 20 again
	docker pause kx >/dev/null
	serve_stop USR1
	serve_start
	is "$(inspect kx '{{.State.ExitCode}}')" 5
	docker rm kx >/dev/null
}

test_serve_that_stops_containers_gives_them_their_own_time() {
	docker run -d --name kx --stop-timeout 1 busybox sh -c 'trap "sleep 5; exit 5" TERM; echo ready; while :; do sleep 0.1; done' >/dev/null
	ready kx
	serve_stop USR1
	serve_start
	is "$(inspect kx '{{.State.ExitCode}}')" 137
	docker rm kx >/dev/null
}

# SIGTERM does not end docker run, which passes it on.
all_roles_work() { timeout -k 1 $((5 * ${E2E_SLOW:-1})) docker run --rm --name asks busybox nslookup -type=a asks || { docker rm -f asks; false; }; }

# Both live on, as when one did not read for long and the other gave it up.
test_roles_whose_channel_broke_get_another() {
	local role pid
	for role in state node; do
		pid=$(role_pid $role)
		python3 - "$pid" "$(serve_pid)" $(ss -Hxp | awk "/pid=$(serve_pid),/ {print \$8}") <<-'END' || skip "root may not take another's descriptors here"
			import ctypes, os, socket, struct, sys
			role, serve, *to_serve = map(int, sys.argv[1:])
			for number in os.listdir(f"/proc/{role}/fd"):
			    fd = ctypes.CDLL(None).syscall(438, os.pidfd_open(role), int(number), 0) # pidfd_getfd
			    if fd < 0 or not os.readlink(f"/proc/self/fd/{fd}").startswith("socket:") or os.fstat(fd).st_ino in to_serve:
			        continue
			    end = socket.socket(fileno=fd)
			    if struct.unpack("i", end.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 4))[0] == serve:
			        end.shutdown(socket.SHUT_RDWR)
			        broken = True
			assert broken
		END
		until_ok 15 all_roles_work
		is "$(role_pid $role)" "$pid" "the $role role"
	done
}

test_a_role_without_a_descriptor_for_a_new_channel() {
	local pid files
	pid=$(role_pid api)
	files=$(awk '/open files/ {print $4}' "/proc/$pid/limits")
	allow() { setpriv --reuid "$(ps -o uid= "$pid" | xargs)" --regid "$(ps -o gid= "$pid" | xargs)" --clear-groups prlimit --pid "$pid" --nofile="$1:"; }
	allow 3
	kill -KILL "$(role_pid node)"
	sleep 1
	allow "$files" 2>/dev/null || true
	until_ok 15 all_roles_work
}

# The state role makes its database anew from the log when it has a doubt. The others have the old file open.
test_roles_follow_a_database_that_is_made_anew() {
	rm "$DATA/state/db/ready"
	kill -KILL "$(role_pid state)"
	has_none_deleted() { ! grep -q 'data.mdb (deleted)' $(pgrep -P "$(serve_pid)" | sed 's|.*|/proc/&/maps|'); }
	until_ok 10 test -e "$DATA/state/db/ready"
	until_ok 10 has_none_deleted
	until_ok 10 all_roles_work
}
