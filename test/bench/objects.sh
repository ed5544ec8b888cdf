# shellcheck shell=bash
# Parts of test/bench/nodes: the object store beside SeaweedFS (a master, a filer and three volume
# servers), both with two copies and syncing, ours over TLS; and what many objects do to the rest.
# shellcheck source=/dev/null
. test/cluster/manta.sh

WEED=$ROOT/build/cache/seaweedfs/bin/weed

weed_start() { # NODE SERVER FLAG...
	mkdir -p "weed/$2$1"
	nsenter --net="/run/netns/$NS-$1" env -i -C "weed/$2$1" "$WEED" -logdir=. "$2" "-ip=10.77.0.$1" \
		"${@:3}" >/dev/null 2>&1 &
	weeds+=($!)
}
store_url() { # STORE NAME
	case $1 in
	triton) echo "https://127.0.0.1:8444/ann/stor/$2" ;;
	weed) echo "http://10.77.0.1:8888/bench/$2?fsync=true" ;;
	esac
}
store_curl() { anonymous -f -H "Date: $SIGNED_AT" -H "Authorization: $SIGNATURE" "$(store_url "$1" "$2")" "${@:3}"; }
store_wrk() { # STORE PREFIX CLIENTS METHOD BYTES NAMES: requests per second
	on 1 wrk -t 1 -c "$3" -d "${OBJECT_SECONDS:-3}" --timeout 30 -s "$ROOT/test/bench/objects.lua" \
		-H "Date: $SIGNED_AT" -H "Authorization: $SIGNATURE" "$(store_url "$1" "$2-NAME")" -- "${@:4}" |
		awk '$1 == "result" { print $2; if ($3) print $3 " requests failed" >"/dev/stderr" }'
}
store_large() { # STORE ARGUMENT...: MiB/s
	store_curl "$1" large -o /dev/null -w '%{time_total}' "${@:2}" |
		awk -v mib="${OBJECT_MIB:-512}" '{ printf "%.0f\n", mib / $1 }'
}
memory_mib() { # PID...: the sum of their proportional set sizes
	printf '/proc/%s/smaps_rollup\n' "$@" | xargs cat | awk '$1 == "Pss:" { kib += $2 } END { printf "%.0f\n", kib / 1024 }'
}
roles_mib() {
	local pids
	mapfile -t pids < <(cut -d' ' -f2 "$RUN"/[123]/roles)
	memory_mib "${pids[@]}"
}
compared() { # TEXT FIGURE OTHER GOAL
	figure "$1" "$(awk -v a="$(median "$2")" -v b="$(median "$3")" -v goal="$4" \
		'BEGIN { printf "%s against %s: %.2f (goal %s)", a, b, a / b, goal }')"
}

objects_round() { # STORE ROUND
	local bytes
	manta_sign /ann "$KEY" rsa-sha256
	sync -f .
	echo "put-$1 $(store_large "$1" -T large)"
	sync -f .
	echo "get-$1 $(store_large "$1")"
	for bytes in 1024 4096; do
		echo "put$bytes-$1 $(store_wrk "$1" "$2-$bytes" 16 PUT $bytes 1000000000)"
		random_file small $bytes
		store_curl "$1" "read$bytes-[0-99]" -T small >/dev/null
		echo "get$bytes-$1 $(store_wrk "$1" "read$bytes" 16 GET 0 100)"
	done
}

part_objects() {
	local i store verb peak=()
	[ -x "$WEED" ] || fail "there is no SeaweedFS (packaging/deps test installs it)"
	manta_begin
	weeds=()
	trap 'kill -9 "${weeds[@]}"' EXIT
	weed_start 1 master -mdir=. -peers=none -defaultReplication=001 -telemetry=false
	for i in 1 2 3; do weed_start $i volume -dir=. -mserver=10.77.0.1:9333; done
	weed_start 1 filer -master=10.77.0.1:9333 -defaultReplicaPlacement=001
	random_file large "${OBJECT_MIB:-512}M"
	random_file small 8M
	until_ok 60 store_curl weed first -T small
	for i in small large; do
		put $i
		AT=3 manta /ann/stor/$i -f -o /dev/null
		peak+=("$(awk '{ print "/proc/" $2 "/status" }' "$RUN"/[123]/roles | xargs cat |
			awk '$1 == "VmHWM:" { kib += $2 } END { printf "%.0f", kib / 1024 }')")
	done
	for i in $(seq "${ROUNDS:-3}"); do
		for store in triton weed; do objects_round $store "$i"; done
		echo "memory-triton $(roles_mib)"
		echo "memory-weed $(memory_mib "${weeds[@]}")"
	done >>"$C/fetched"
	for verb in put get; do
		compared "${verb^^} of ${OBJECT_MIB:-512} MiB beside SeaweedFS, MiB/s" $verb-{triton,weed} ">= 0.8"
		for i in 1024 4096; do
			compared "${verb^^} of $i bytes, 16 clients, per second" "$verb$i"-{triton,weed} ">= 1"
		done
	done
	compared "memory of all processes on three nodes (PSS), MiB" memory-{triton,weed} "<= 0.2"
	figure "sum of peak RSS after an object of 8 MiB, and the large one, MiB" "${peak[*]}"
	admin account rm ann >/dev/null
}

timed_runs() { # FIGURE
	local begin
	sync -f .
	for _ in $(seq "${RUNS:-31}"); do
		begin=$(now_ms)
		docker_at 1 run --rm -e constraint:node==n2 bb:1 true
		echo "$1 $(($(now_ms) - begin))"
	done >>"$C/fetched"
}

# An object of 400 bytes lies in its entry, and takes about as much of the state as one with files.
# OBJECT_BYTES=2000 makes those, which takes longer.
part_million() {
	local count=0 before begin
	manta_begin
	timed_runs run-empty
	while [ "$count" -lt "${OBJECTS:-1000000}" ]; do
		manta_sign /ann "$KEY" rsa-sha256
		store_wrk triton "$count" 64 PUT "${OBJECT_BYTES:-400}" 1000000000 >/dev/null
		before=$count
		count=$(status_at 1 | jq .storage.objects)
		[ "$count" -gt "$before" ] || fail "no more objects are stored"
	done
	timed_runs run-full
	compared "docker run with $count objects and with none, ms" run-full run-empty "<= 1.2"
	figure ". the database of one node, MiB" "$(du -m "$C/1/data/state/db" | cut -f1)"
	place_create 4
	begin=$(now_ms)
	PATIENCE=30 join 4
	AT=4 until_ok 200 manta /ann/stor -fI
	figure ". until a new node serves them, s (goal <= 60)" "$((($(now_ms) - begin + 999) / 1000))"
}
