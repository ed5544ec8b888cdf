# What a node does for a client beside its containers (os/errand.h): at whose cost, and what the client hears when it breaks off.

errand() { pid=$(pgrep -n -P "$(role_pid node)" -x "$1"); }   # NAME: sets `pid`

too_deep() { docker run --name deep busybox sh -c "mkdir -p /data/$(printf 'd/%.0s' {1..300}); ${1:-}"; } # [COMMAND]

# Between two entries an archive looks whole. A directory takes three blocks, with a whole second as its time one.
test_a_commit_that_cannot_read_all_fails() {
	local dirs
	for dirs in "/data/d /data/d/d" /data/d /nothing; do
		too_deep "touch -c -t 202001010000 $dirs"
		refused "not all files could be read" docker commit deep half
		refused "No such image" docker image inspect half
		docker rm deep >/dev/null
	done
}

test_a_copy_that_cannot_read_all_fails() {
	too_deep
	refused "unexpected EOF" docker cp deep:/data "$TMP/"
	refused "unexpected EOF" docker export -o "$TMP/deep.tar" deep
	wait_for 10 grep -q "256 deep" "$LOG"
	docker rm deep >/dev/null
}

# Zeros are what a whole archive ends with, too.
test_an_archive_whose_maker_is_killed_is_no_success() {
	local pid
	killed() { # NAME COMMAND...
		"${@:2}" | { head -c 1000000; errand "$1"; kill -9 "$pid"; cat; } >/dev/null
	}
	docker run --name large busybox truncate -s 60M /zeros
	refused "unexpected EOF" killed triton-archive docker export large
	refused "unexpected EOF" killed triton-archive docker cp large:/zeros -
	docker commit large large >/dev/null
	refused "unexpected EOF" killed triton-save docker save large
	docker rm large >/dev/null
	docker rmi large >/dev/null
}

# The registry says nothing more when the first line of progress is out.
test_a_push_or_pull_that_ends_with_the_node_role_is_no_success() {
	interrupted() { "$@" | { grep -qE 'refers to|Pulling from'; kill -9 "$(role_pid node)"; cat; }; }
	python3 test/e2e/lib/lying-registry.py 28994 stalls >/dev/null 2>&1 &
	server=$!
	trap 'kill $server; rm -rf "$TMP"' EXIT
	wait_for 10 curl -s -o /dev/null -m 2 http://127.0.0.1:28994/v2/
	docker tag busybox 127.0.0.1:28994/x/y
	for what in push pull; do
		refused "it is not known whether this was done" interrupted docker $what 127.0.0.1:28994/x/y:latest
		wait_for 20 run true
	done
	docker rmi 127.0.0.1:28994/x/y >/dev/null
}

# It is of the account `me`, whose errands have so much together, and goes before any container when the machine has no memory left.
is_errand() { # NAME
	local pid group=triton-$NAME/errands-me kind most
	wait_for 20 eval "errand $1 && grep -qE ':(pids)?:/$group\$' /proc/\$pid/cgroup"
	for kind in cpu memory; do
		grep -qE ":(|$kind|$kind,.*):/$group\$" "/proc/$pid/cgroup" || fail "$kind of $1: $(cat "/proc/$pid/cgroup")"
	done
	most=$(cat "/sys/fs/cgroup/$group/memory.max" 2>/dev/null || cat "/sys/fs/cgroup/memory/$group/memory.limit_in_bytes")
	[ "$most" -le "$(awk '/^MemTotal/ { printf "%.0f", $2 * 64 + 2 ^ 29 }' /proc/meminfo)" ] || fail "errands may have $most bytes"
	is "$(cat "/proc/$pid/oom_score_adj")" 1000 "oom_score_adj of $1"
}

test_errands_are_at_their_accounts_cost() {
	while_unread() { "${@:2}" | { is_errand "$1"; cat >/dev/null; }; }   # NAME COMMAND...
	docker run --name large busybox truncate -s 30M /zeros
	docker commit large large >/dev/null
	docker run -d --name quiet busybox sleep 1000 >/dev/null
	docker logs -f quiet &
	is_errand triton-logs
	docker rm -f quiet >/dev/null
	wait
	while_unread triton-archive docker export large
	while_unread triton-save docker save large
	{ head -c 1500000 "$E2E/busybox.tar"; is_errand triton-pull >&2; is_errand triton-image >&2; tail -c +1500001 "$E2E/busybox.tar"; } | docker import - slow
	docker rmi slow >/dev/null
	docker rm large >/dev/null
	docker rmi large >/dev/null
}

# The limit is set anew by each errand that begins, so it is made small under one that is at work.
test_errands_without_memory_end_and_nothing_else() {
	local group=/sys/fs/cgroup/memory/triton-$NAME/errands-me/memory.limit_in_bytes node
	[ -e /sys/fs/cgroup/memory ] || group=/sys/fs/cgroup/triton-$NAME/errands-me/memory.max
	[ "$(wc -l </proc/swaps)" = 1 ] || skip "this machine has swap"
	node=$(role_pid node)
	docker create --name takes busybox >/dev/null
	deep_names() { # the same directory again and again: its name is kept each time
		python3 -c 'import sys, tarfile
entry = tarfile.TarInfo("/".join(["d" * 250] * 15))
entry.type = tarfile.DIRTYPE
sys.stdout.buffer.write(entry.tobuf() * int(sys.argv[1]))' "$1"
	}
	squeezed() { { deep_names 300; is_errand triton-archive >&2; echo 12M >"$group"; deep_names 10000; } | docker cp - takes:/; }
	refused "ended without a word" squeezed
	docker export takes >/dev/null
	is "$(role_pid node)" "$node"
}

# readdir(3) says the same at a directory's end and when the disk fails.
test_a_directory_that_cannot_be_read_is_not_empty() {
	docker run --name files busybox touch /precious
	strace -f -e trace=getdents64 -e inject=getdents64:error=EIO -p "$(role_pid node)" 2>"$TMP/strace" &
	tracer=$!
	trap 'kill -9 $tracer 2>/dev/null || true; rm -rf "$TMP"' EXIT
	wait_for 10 grep -q attached "$TMP/strace"
	refused "unexpected EOF" docker export -o "$TMP/files.tar" files
	refused "could not be counted" docker inspect -s files
	kill -9 $tracer
	docker rm files >/dev/null
}

# The client would ask for the exit code, and take none for 0.
test_an_exec_whose_stream_ends_with_the_api_role_is_no_success() {
	interrupted() { "$@" | { read -r; kill -9 "$(role_pid api)"; cat; }; }
	docker run -d --name dumps busybox sleep 100 >/dev/null
	refused "connection reset" interrupted docker exec dumps sh -c 'echo half; sleep 100'
	wait_for 20 docker rm -f dumps
	export DOCKER_HOST=unix://$RUN/docker.sock DOCKER_TLS_VERIFY='' DOCKER_CERT_PATH=''
	docker image inspect busybox >/dev/null 2>&1 || tar -C / -c "$(command -v busybox)" | docker import - busybox
	docker run -d --name local busybox busybox sleep 100
	is "$(head -c 3000000 /dev/zero | docker exec -i local busybox wc -c)" 3000000
	refused "connection reset" interrupted docker exec local busybox sh -c 'echo half; busybox sleep 100'
	wait_for 20 docker exec local busybox true
	fed() { docker exec -i local busybox sh -c 'busybox cat; busybox sleep 20' <<<half; }
	refused "connection reset" interrupted fed
	wait_for 20 docker rm -f local
}
