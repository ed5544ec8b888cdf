# Disk quotas, and what a greedy container may not do to its neighbours.

need_quotas() {
	docker info -f '{{json .DriverStatus}}' | grep -q '"Disk quotas","project"' || skip "the data directory's file system has no project quotas"
}

test_status_and_info_say_whether_quotas_are_on() {
	local status
	status=$("$TRITON" status --run-dir "$RUN")
	has "$status" 'disk quotas'
	if [ "$("$TRITON" status --json --run-dir "$RUN" | jq '.nodes[0].quotas')" = true ]; then
		has "$(docker info -f '{{json .DriverStatus}}')" '"Disk quotas","project"'
		has_not "$(docker info -f '{{json .Warnings}}')" 'No disk quotas'
	else
		has "$status" 'no disk quotas'
		has "$(docker info -f '{{json .Warnings}}')" 'No disk quotas'
		grep -q 'no disk quotas: the disk of a package is not held' "$LOG"
		refused 'supported only where the data directory lies on' docker create --storage-opt size=1g busybox
	fi
}

test_status_shows_what_a_stopped_container_reserves() {
	reserved() { "$TRITON" status --json --run-dir "$RUN" | jq '.nodes[0].memory_given'; }
	local before
	before=$(reserved)
	docker create --name stopped -m 512m busybox
	is "$(($(reserved) - before))" $((512 << 20))
	docker rm stopped

	docker service create -d --no-resolve-image --name ended --restart-condition none busybox true
	wait_for 20 sh -c 'docker service ps ended | grep -q Complete'
	wait_for 20 eval '[ "$(reserved)" = "$before" ]'
	docker service rm ended
}

test_packages_are_what_an_operator_makes_them() {
	package() { "$TRITON" package "$@" --run-dir "$RUN" 2>&1; }
	has "$(package list)" "t4-standard-64G"
	has "$(package add tiny 64m --cpus 0.5 --pids 99)" "Package tiny is there."
	is "$(package list | awk '$1 == "tiny" { print $2, $3, $4, $5, $6, $7 }')" "64M 256M 0.5 1.6G 99 20"
	is "$(docker run --rm -m 64m busybox free -k | awk '/^Mem:/ { print $2 }')" 65536
	docker run -d --name kept --label com.joyent.package=tiny busybox sleep 1000 >/dev/null
	refused "package tiny exists" package add tiny 1g
	refused "invalid size: 'much'" package add other much
	refused "takes no --cpus" package remove tiny --cpus 1
	refused "stays" package remove t4-standard-1G
	has "$(package remove tiny)" "Package tiny is gone."
	refused "package=tiny" docker run --rm --label com.joyent.package=tiny busybox true
	docker restart -t 0 kept >/dev/null
	is "$(docker exec kept free -k | awk '/^Mem:/ { print $2 }')" 65536
	docker rm -f kept >/dev/null
}

test_storage_options_are_checked() {
	refused 'unknown option color' docker create --storage-opt color=red busybox
	refused "invalid size: 'much'" docker create --storage-opt size=much busybox
	refused 'at least 1m' docker create --storage-opt size=100 busybox
}

test_a_container_fills_its_own_disk_only() {
	need_quotas
	docker run -d --name full --storage-opt size=20m busybox sleep 1000
	docker run -d --name neighbour busybox sleep 1000
	exits 1 docker exec full dd if=/dev/zero of=/etc/hosts bs=1M count=40 # not the image's, but the container's own
	docker exec full dd if=/dev/null of=/etc/hosts
	exits 1 docker exec full dd if=/dev/zero of=/fill bs=1M count=40
	case $out in *'No space left'* | *'uota exceeded'*) ;; *) fail "dd said: $out" ;; esac
	exits 1 docker exec full sh -c 'echo more >/more && dd if=/dev/zero of=/more bs=1M count=1'
	docker exec neighbour sh -c 'dd if=/dev/zero of=/fine bs=1M count=4 2>/dev/null && rm /fine'
	docker exec full rm /fill                       # there is room again
	docker exec full dd if=/dev/zero of=/fill bs=1M count=8
	docker restart -t 0 full                        # and it is the same disk afterwards
	exits 1 docker exec full dd if=/dev/zero of=/again bs=1M count=20
	docker rm -f full neighbour
}

test_files_are_counted_as_well() { # 16 MiB have room for 1024 files
	need_quotas
	exits 1 docker run --rm --storage-opt size=16m busybox sh -c 'mkdir /d && i=0; while [ $i -lt 1200 ]; do : >/d/$i || exit 1; i=$((i+1)); done'
	case $out in *'No space left'* | *'uota exceeded'*) ;; *) fail "it said: $out" ;; esac
}

test_a_volume_holds_what_its_container_may() {
	need_quotas
	docker volume create data >/dev/null
	exits 1 docker run --rm --storage-opt size=10m -v data:/data busybox dd if=/dev/zero of=/data/fill bs=1M count=20
	docker run --rm --storage-opt size=30m -v data:/data busybox dd if=/dev/zero of=/data/fill bs=1M count=20
	exits 1 docker run --rm --storage-opt size=10m -v data:/data busybox dd if=/dev/zero of=/data/more bs=1M count=20
	docker volume rm data
}

# While the greedy one does its worst, a neighbour's write and the API answer within a second, in the best of three rounds: the machine is not
# ours alone.
b33_neighbour() {
	local begin took asked=1000000 wrote=1000000 limit=$((1000 * ${E2E_SLOW:-1}))
	for i in 1 2 3; do
		begin=$(date +%s%N)
		[ "$(api_status GET /containers/json)" = 200 ] || fail "the API does not answer"
		took=$((($(date +%s%N) - begin) / 1000000))
		[ $took -ge $asked ] || asked=$took
		begin=$(date +%s%N)
		docker exec neighbour sh -c 'echo fine >/file && sync /file && cat /file' >"$TMP/fine"
		took=$((($(date +%s%N) - begin) / 1000000))
		is "$(cat "$TMP/fine")" fine
		[ $took -ge $wrote ] || wrote=$took
	done
	[ $asked -lt $limit ] || fail "the API took $asked ms"
	[ $wrote -lt $limit ] || fail "the neighbour's write took $wrote ms"
}

# limit test_b33_what_a_container_exhausts_is_its_own 60
test_b33_what_a_container_exhausts_is_its_own() {
	docker run -d --name neighbour busybox sleep 1000
	docker run -d --name greedy --log-opt max-size=1m busybox sh -c 'while :; do echo flood flood flood flood flood flood; done'
	b33_neighbour
	docker rm -f greedy
	docker run -d --name greedy busybox sh -c 'n=10; while :; do eval "exec $n</etc/passwd" || break; n=$((n+1)); done; sleep 1000'
	b33_neighbour
	docker rm -f greedy
	if "$TRITON" status --json --run-dir "$RUN" | jq -e '.nodes[0].quotas' >/dev/null; then
		docker run -d --name greedy --storage-opt size=40m busybox sh -c 'while :; do dd if=/dev/zero of=/fill bs=64k; rm /fill; done'
		b33_neighbour
		docker rm -f greedy
		docker run -d --name greedy --storage-opt size=40m busybox sh -c 'while :; do i=0; while : >/f$i; do i=$((i+1)); done; rm -f /f*; done'
		b33_neighbour
		docker rm -f greedy
	fi
	docker rm -f neighbour
}

# limit test_b33_ten_thousand_sockets 60
test_b33_ten_thousand_sockets() {
	need_debian
	docker run -d --name neighbour busybox sleep 1000
	docker run -d --name greedy --ulimit nofile=20000 debian perl -e \
		'for (1..10000) { socket($s[$_], 2, 2, 0) or last } print "made ", scalar(@s) - 1, "\n"; $| = 1; print ""; sleep 1000'
	wait_for 20 sh -c 'docker logs greedy | grep -q made'
	b33_neighbour
	docker rm -f greedy neighbour
}

test_a_container_does_not_leave_its_quota() {
	need_quotas
	need_debian
	# FS_IOC_FSGETXATTR and FS_IOC_FSSETXATTR: project 0, no inheritance
	exits 1 docker run --rm debian perl -e 'open(F, ">/file"); $x = "\0" x 28; ioctl(F, 0x801c581f, $x) or die "read: $!";
		@v = unpack("L5", $x); $v[3] or die "it has no project"; $v[3] = 0; ioctl(F, 0x401c5820, pack("L5x8", @v)) or exit 1'
	is "$out" ''
}

test_two_greedy_neighbours_have_their_packages_parts() {        # 1/8 and 1/2 of a CPU
	local s l s2 l2 ratio
	used() { api GET "/containers/$1/stats?stream=0&one-shot=1" | jq .cpu_stats.cpu_usage.total_usage; }
	docker run -d --name small -m 256m --cpuset-cpus 0 busybox sh -c 'while :; do :; done' >/dev/null
	docker run -d --name large -m 1g --cpuset-cpus 0 busybox sh -c 'while :; do :; done' >/dev/null
	s=$(used small) l=$(used large)
	sleep 5
	s2=$(used small) l2=$(used large)                          # in the same order: each has as long between its two figures
	ratio=$(((l2 - l) * 10 / (s2 - s)))
	[ $ratio -ge 30 ] && [ $ratio -le 55 ] || fail "the larger one had $ratio tenths of the smaller one's time, not 40"
	docker rm -f small large >/dev/null
}

test_an_update_to_another_package_is_one_of_the_disk_too() {
	need_quotas
	docker run -d --name grows -m 128m busybox sleep 1000 >/dev/null
	is "$(docker exec grows df -k / | awk 'END { print $2 }')" $((3 << 20))
	docker update -m 256m --memory-swap 512m grows >/dev/null
	is "$(docker exec grows df -k / | awk 'END { print $2 }')" $((6 << 20))
	docker update -m 128m --memory-swap 256m grows >/dev/null
	is "$(docker exec grows df -k / | awk 'END { print $2 }')" $((6 << 20))      # what runs keeps what it may be using
	docker restart -t 0 grows >/dev/null
	is "$(docker exec grows df -k / | awk 'END { print $2 }')" $((3 << 20))
	docker rm -f grows >/dev/null
}

# --- limits of an account ---

account() { "$TRITON" account "$@" --run-dir "$RUN" 2>&1; }
holds() { account show small --json | jq ".held.$1"; }

small_account() { # FLAG...: docker is that account's from now on
	account_create small ed25519 "$@" >/dev/null
	setup_account small >/dev/null 2>&1
	export DOCKER_CERT_PATH=$HOME/.triton/docker/small
	trap 'docker ps -aq | xargs -r docker rm -f >/dev/null; account rm small >/dev/null; rm -rf "$TMP" "$E2E"/keys/small* "$DOCKER_CERT_PATH"' EXIT
	docker import -c 'CMD ["sh"]' "$E2E/busybox.tar" busybox >/dev/null
}

# Stopped containers cost nothing, and a few of them had all memory of the data center.
test_an_account_has_no_more_containers_and_memory_than_its_limits() {
	small_account --containers 2 --memory 512m
	refused "would have 1024 MiB of memory, with the stopped containers that keep theirs, and its limit is 512 MiB" docker create busybox
	docker create --name one -m 256m busybox >/dev/null
	docker create --name two -m 128m busybox >/dev/null
	refused "has 2 containers, stopped ones included, and its limit is 2" docker run --rm -m 128m busybox true
	refused "would have 640 MiB" docker update -m 512m --memory-swap 1g one
	is "$(inspect one '{{.HostConfig.Memory}}')" $((256 << 20))
	as me docker run --rm busybox true
	out=$(account limit small --containers none --memory 128m)
	has "$out" "Containers  2, 0 of them running; no limit"
	has "$out" "Memory      384M; limit 128M"
	docker start one >/dev/null                     # what it has it keeps, and may make smaller
	docker update -m 128m --memory-swap 256m one >/dev/null
	docker rm -f one two >/dev/null
	docker run --rm -m 128m busybox true
	for size in 1k 1K 1kb 1KiB; do has "$(account limit small --storage $size)" "Storage *; limit 1.0K"; done
	has "$(account limit small --storage 1.5g)" "Storage *; limit 1.5G"
	refused "memory: 512 has no unit" account limit small --memory 512
	refused "memory: a limit must be above 0" account limit small --memory 0
	refused "disk: invalid size: 'much'" account limit small --disk much
	refused "containers: 'many' is neither a number" account limit small --containers many
	refused "say --containers, --memory or --disk" account limit small
	refused "show takes no --disk" account show small --disk 1g
	refused "no account nobody" account limit nobody --disk 1g
	is "$(curl_as small -o /dev/null -w '%{http_code}' -d '{"memory":"none"}' "https://$DOCKER_ADDR/triton/v1/accounts/small/limits")" 403
	is "$(account show small --json | jq .account.limits.memory)" $((128 << 20))
}

test_an_account_has_no_more_disk_than_its_limit() {
	local image id
	small_account --disk 10g
	image=$(holds disk)
	docker run --name one -m 128m -v /a -v /b -v /c -v data:/data busybox touch /file # each may hold 3 GiB
	docker commit one two >/dev/null
	is "$(($(holds disk) >> 20))" $((image >> 20)) "MiB with a second image of the same layer"
	docker rm -v one >/dev/null
	docker volume rm data >/dev/null
	account limit small --disk 20m >/dev/null
	head -c 30m /dev/urandom >"$TMP/file"
	tar -C "$TMP" -cf "$TMP/large.tar" file
	refused "its limit is 20 MiB" docker import "$TMP/large.tar" large
	sweep_now
	wait_for 30 eval '[ -z "$(find_data -name file -size +20M)" ]'
	is "$(($(holds disk) >> 20))" $((image >> 20))

	truncate -s 8m "$TMP/file" && tar -C "$TMP" -cf "$TMP/large.tar" file
	id=$(docker import "$TMP/large.tar" large)
	docker create --name user large true
	is "$(docker rmi -f "$id")" "Untagged: large:latest"
	refused "cannot be forced*remove the container first" docker rmi -f "$id"
	(($(holds disk) - image >= 8 << 20)) || fail "the layer of a container does not count"
	docker rm user
	docker rmi "$id"
}

# In the order of their coming the neighbour would wait for 32 of them each time. A measure of time would be one of the machine.
test_changes_that_are_much_work_let_those_of_a_neighbour_pass() {
	small_account --disk 100g
	python3 test/e2e/lib/images.py many long 100 4000 1 | docker load >/dev/null
	docker tag busybox deep                         # with so many parents, its removal reads all images
	for _ in $(seq 9); do docker commit "$(docker create deep)" deep >/dev/null; done
	docker create deep >/dev/null
	out=$(python3 test/e2e/lib/turns.py "$DOCKER_ADDR" "$HOME/.triton/docker" small other)
	[ "$out" -lt 800 ] || fail "the leader did $out of them for 100 of the neighbour's"
}

# Five bytes of a history are eighty when it is read. Root read all images of the data center so, on every node.
test_the_node_does_not_read_what_it_does_not_need_of_an_image() {
	local old node stray=$DATA/blobs/sha256/$(printf '%064d' 1)
	most() { awk '/^VmHWM:/ { print $2 }' "/proc/$node/status"; } # KiB
	small_account
	python3 test/e2e/lib/images.py many 127.0.0.1:1/long 100 4000 1 | docker load >/dev/null
	touch -d '1 day ago' "$stray"
	old=$(role_pid node)
	kill -9 "$old"                                  # a new one looks at all images soon
	wait_for 30 eval '[ "$(role_pid node)" != "$old" ] && [ ! -e "$stray" ]'
	node=$(role_pid node)
	[ "$(most)" -lt 24000 ] || fail "$(most) KiB after a sweep"
	docker save 127.0.0.1:1/long >/dev/null
	[ "$(most)" -lt 24000 ] || fail "$(most) KiB after a save"
	refused "127.0.0.1" docker push -a 127.0.0.1:1/long
	[ "$(most)" -lt 24000 ] || fail "$(most) KiB after a push"
}

# One volume with 60,000 labels, mounted a hundred times, kept the leader for 2.6 s: the others would have elected another, and sent him the same.
test_what_a_create_reads_many_times_is_small() {
	labels() { jq -nc --argjson n "$1" --argjson size "$2" '{ Name: "large", Labels: ([range($n) | { (tostring): ("x" * $size) }] | add) }'; }
	for kind in volume network; do
		labels 1001 1 >"$TMP/many"
		labels 2 40000 >"$TMP/long"
		api_refused 400 "1001 labels of a $kind are too many, at most 1000" POST /${kind}s/create -d @"$TMP/many"
		api_refused 400 "80002 bytes of labels of a $kind are too many" POST /${kind}s/create -d @"$TMP/long"
		labels 1000 60 | api POST /${kind}s/create -d @- >/dev/null
		is "$(docker $kind inspect -f '{{len .Labels}}' large)" 1000
		docker $kind rm large >/dev/null
	done
	refused "1001 labels of a volume" docker create --mount "src=large,dst=/v$(printf ',volume-label=%d=' $(seq 1001))" busybox
}

# One change has 8 MiB, its answer one. An account with more could neither prune nor be removed.
# limit test_an_account_has_some_100000_things_and_they_can_be_removed 120
test_an_account_has_some_100000_things_and_they_can_be_removed() {
	tags() { python3 test/e2e/lib/images.py many "$1" "$2" 1 250 | docker load 2>&1 | tail -n 1; } # NAME IMAGES
	small_account
	tags "$(printf 'first%0200d' 0)" 24 >/dev/null
	is "$(docker image prune -af | grep -c '^untagged: first')" 6000
	is "$(docker images -q)" ""
	has "$(tags second 420 || true)" "in the state already (each counts as 2.5 KiB at least"
	has "$("$TRITON" state dump t/small/second:0-0 --run-dir "$RUN")" second
	account rm small >/dev/null
	is "$(for kind in a b i t N; do "$TRITON" state dump $kind/small --run-dir "$RUN"; done)" ""
	trap 'rm -rf "$TMP" "$E2E"/keys/small* "$DOCKER_CERT_PATH"' EXIT
}

# The node role looks at each container that waits for something whenever anything has changed.
test_large_containers_that_wait_are_no_work_for_a_neighbours_changes() {
	local node before after i
	work_for_changes() { # ms of the node role
		local was
		was=$(cut -d' ' -f1 "/proc/$node/schedstat")
		api POST '/volumes/create?[1-60]' -fd '{}' >/dev/null
		echo $((($(cut -d' ' -f1 "/proc/$node/schedstat") - was) / 1000000))
	}
	node=$(role_pid node)
	python3 -c 'import json; print(json.dumps({"Image": "busybox", "Cmd": ["sleep", "1000"], "Env": ["V%d=" % i + "x" * 100000 for i in range(5)], "Labels": {"l": "x" * 250000}}))' >"$TMP/large"
	api POST '/containers/create?name=large[1-16]' -fd @"$TMP/large" >/dev/null
	api POST '/containers/large[1-16]/start' -f
	before=$(work_for_changes)
	for i in $(seq 16); do api POST "/containers/large$i/stop?t=1000" >/dev/null 2>&1 & done
	wait_for 20 eval '[ "$("$TRITON" state dump w/ --run-dir "$RUN" | grep -c ^w/)" = 16 ]'
	work_for_changes >/dev/null
	after=$(work_for_changes)
	docker rm -f $(seq -f large%g 16) >/dev/null
	wait
	docker volume prune -f >/dev/null
	[ "$after" -lt $((2 * before + 50 * ${E2E_SLOW:-1})) ] || fail "60 changes took the node role $after ms, and $before before"
}

package() { "$BINARY" package "$@" --run-dir "$RUN"; }

test_the_node_keeps_a_reserve_of_memory() {
	local node all
	node=$("$BINARY" node list --json --run-dir "$RUN" | jq -c '.[0].node')
	all=$(jq '(.memory - .memory_reserve / 2) / 1048576 | floor' <<<"$node")
	package add all "${all}m" --cpus 1 --disk 1g >/dev/null
	refused "too little memory left" docker create --label com.joyent.package=all busybox
	package remove all >/dev/null
	has "$("$BINARY" node show "$(jq -r .name <<<"$node")" --run-dir "$RUN")" "is the node's own reserve"
}

# test/long/io-shares has a node that owns its machine.
test_a_node_says_whether_io_weights_have_an_effect() {
	local status
	status=$("$BINARY" status --run-dir "$RUN")
	[ ! -e "$RUN/tuning" ] || fail "from a network namespace it changed $(cat "$RUN/tuning")"
	is "$(package list 2>"$TMP/said" | awk '/-[14]G / { print $7 }' | xargs)" "50 200"
	if [ "$("$BINARY" status --json --run-dir "$RUN" | jq -r '.nodes[0].io_controller')" = none ]; then
		has "$status" "I/O weights have no effect on *: "
		has "$(cat "$TMP/said")" "I/O weights have no effect on *: "
	else
		has_not "$status$(cat "$TMP/said")" "no effect"
	fi
}

test_a_long_list_of_cpus_is_not_cut() {
	[ "$(nproc)" -gt 1 ] || skip "needs two CPUs"
	is "$(docker run --rm --cpuset-cpus "$(printf '0,%.0s' {1..140})1" busybox nproc)" 2
}
