# shellcheck shell=bash
# The grant overcommit, and what the accounts without it are told. test/long/memory exhausts a guest.

account() { "$TRITON" account "$@" --run-dir "$RUN"; }
overcommit() { # [COMMANDS FOR THE END]
	# shellcheck disable=SC2064
	trap "${1:-:}; account deny me overcommit; rm -rf '$TMP'" EXIT
	account allow me overcommit
}
offer_mib() { local_api GET /triton/v1/nodes | jq '.[0].room.has.memory / 1048576 | floor'; }
reserved_mib() { "$TRITON" status --json --run-dir "$RUN" | jq '.nodes[0].memory_given / 1048576'; }
has_ended() { [ "$(inspect "$1" '{{.State.Running}}')" = false ]; }

TOTAL_MIB=(awk '/^MemTotal/ { print int($2 / 1024) }' /proc/meminfo)
CPU_QUOTA=(sh -c 'cd /sys/fs/cgroup; cat cpu.max 2>/dev/null || cat cpu/cpu.cfs_quota_us')
PIDS=(sh -c 'cd /sys/fs/cgroup; cat pids.max 2>/dev/null || cat pids/pids.max')
HOLD='dd if=/dev/zero bs=$0M count=1 | { head -c 1 >/dev/null; echo ready; sleep 1000; }'

test_a_container_gets_what_its_node_offers() {
	local offer
	offer=$(offer_mib)
	docker create --name before busybox "${TOTAL_MIB[@]}"
	is "$(docker start -a before)" 1024
	overcommit
	has "$(account show me)" "Grants*overcommit"
	is "$(docker start -a before)" "$offer"
	is "$(docker run --rm -m 150m busybox "${TOTAL_MIB[@]}")" 256
	is "$(docker run --rm -m "$((offer - 1))m" busybox "${TOTAL_MIB[@]}" 2>&1)" "$offer"
	has "$(docker run --rm -m "$((offer + 9))m" busybox true 2>&1)" "limited to*all that the node offers"
	is "$(docker run --rm -m 128m --cpus 1 busybox "${CPU_QUOTA[@]}" | cut -d' ' -f1)" 100000
	is "$(docker run --rm -m 128m --pids-limit 5000 busybox "${PIDS[@]}" 2>&1)" 5001
	[ "$(run "${PIDS[@]}")" -gt 2049 ] || fail "it has the default package's processes"

	docker run -d --name db --memory-reservation 300m busybox sleep 1000
	is "$(reserved_mib)" 300
	docker update -m 512m db
	is "$(docker exec db "${TOTAL_MIB[@]}")" 512
	has "$(account deny me overcommit)" "keep it until*: db"
	docker stop -t 0 db
	is "$(reserved_mib)" 0
	is "$(docker start -a before)" 1024
}

test_no_option_is_cut_without_a_warning() {
	local said option
	said=$(docker create --name small -m 128m --cpus 1 --pids-limit 5000 --memory-swap 9g \
		--cpu-shares 2048 --blkio-weight 900 busybox true 2>&1)
	for option in "cpus*0.50" "pids-limit*512" "memory-swap*640" cpu-shares blkio-weight; do
		has "$said" "WARNING: --$option*t4-standard-128M"
	done
	has "$(docker update --pids-limit 600 small 2>&1)" "--pids-limit is limited to 512"
	has_not "$(docker create -m 128m --cpus 0.5 --pids-limit 512 busybox true 2>&1)" WARNING
	said=$(docker service create -d --name small --replicas 0 --no-resolve-image \
		--limit-memory 128m --limit-cpu 1 busybox true 2>&1)
	docker service rm small
	has "$said" "--cpus is limited to 0.50"
	refused "package t4-standard-1G*triton account allow me overcommit" \
		run dd if=/dev/zero of=/dev/null bs=1100M count=1
}

# With this --low-memory the node believes that it has run out.
test_the_node_kills_who_is_furthest_above_its_reservation() {
	local name
	overcommit "serve_stop; serve_start"
	docker run -d --name within --memory-reservation 100m busybox sh -c "$HOLD" 80
	docker run -d --name above --memory-reservation 40m busybox sh -c "$HOLD" 70
	docker run -d --name furthest busybox sh -c "$HOLD" 60
	as other docker run -d --name customer -m 128m busybox sh -c "$HOLD" 100
	for name in within above furthest; do ready $name; done
	serve_stop
	serve_start --low-memory 1000t
	wait_for 30 has_ended above
	is "$(grep 'above its reservation' "$LOG" | jq -r .container | xargs)" "furthest above"
	has "$(inspect above '{{.State.OOMKilled}} {{.State.ExitCode}} {{.State.Error}}')" \
		"true 137 *the node ran short*used 7? MiB and had reserved 40 MiB"
	refused "triton: out of memory: the node ran short" run sh -c "$HOLD" 30
	is "$(docker ps --format '{{.Names}}')" within
	is "$(as other docker ps --format '{{.Names}}')" customer
}

test_a_default_package_dies_before_a_neighbour_that_has_reserved() {
	local size
	size=$(($(offer_mib) - 40))m
	"$TRITON" package add nearly-all "$size" --disk 1g --cpus 1 --run-dir "$RUN"
	trap 'serve_stop; serve_start; as other docker rm -f database
		"$TRITON" package remove nearly-all --run-dir "$RUN"; rm -rf "$TMP"' EXIT
	as other docker run -d --name database -m "$size" busybox sh -c "$HOLD" 100
	docker run -d --name idle busybox sleep 1000
	docker run -d --name hungry busybox sh -c "$HOLD" 60
	ready hungry
	serve_stop
	serve_start --low-memory 1000t
	wait_for 20 has_ended hungry
	has "$(inspect hungry '{{.State.OOMKilled}} {{.State.Error}}')" \
		"true *used 6? MiB and had reserved 20 MiB*protect it with -m"
	is "$(docker ps --format '{{.Names}}')" idle
	is "$(as other docker ps --format '{{.Names}}')" database
}

test_compose_replaces_a_container_that_fills_most_of_its_node() {
	local compose release size
	unset REQUESTS_CA_BUNDLE CURL_CA_BUNDLE
	size=$(($(offer_mib) * 2 / 3))m
	"$TRITON" package add most "$size" --disk 1g --cpus 1 --run-dir "$RUN"
	trap '"$TRITON" package remove most --run-dir "$RUN"; rm -rf "$TMP"' EXIT
	cat >"$TMP/compose.yaml" <<-END
		version: "2.4"
		services:
		  db: {image: busybox, command: sleep 300, stop_signal: KILL, mem_limit: $size, environment: [RELEASE]}
	END
	for compose in docker-compose "$ROOT/build/cache/clients/bin/docker-compose"; do
		command -v "$compose" || skip "there is no $compose (packaging/deps test installs it)"
		for release in 1 2; do
			RELEASE=$release "$compose" -p most -f "$TMP/compose.yaml" up -d
			is "$(docker exec "$(docker ps -aq)" sh -c 'echo $RELEASE')" $release
		done
		refused "no node has room*allow me overcommit" docker create -m "$size" busybox true
		"$compose" -p most -f "$TMP/compose.yaml" down
	done
}
