# shellcheck shell=bash
# Part "busy" of test/bench/nodes: snapshots and a move of four large files that a container keeps
# writing to, beside `cp` and restic. The nodes' disk is that of the build directory.
#
#   BUSY_MIB=1024   the size of each file
#   BUSY_RESTIC=1   empty: leave restic out

busy_files() { echo "$C/1/data/fs/volumes/operator/busy/_data"; }
busy_cli() { "$TRITON" volume "$@" --run-dir "$RUN/1"; }
busy_ms() { # COMMAND...
	local begin
	begin=$(now_ms)
	"$@" >"$C/said" || return
	echo $(($(now_ms) - begin))
}
busy_copy() { cp -r --reflink=never "$(busy_files)" "$C/copy" && sync -f "$C/copy"; }
busy_restic() { RESTIC_PASSWORD=bench restic -r "$C/restic" --no-cache -q "$@"; }
busy_ratio() { awk "BEGIN { printf \"%.1f\", $1 / $2 }"; }

# A busy database is in memory. What is not must be read from the disk during the pause.
busy_warm() { cat "$(busy_files)"/* >/dev/null; }
busy_cached() { fincore -nb -o RES,SIZE "$1"/* | awk '{ r += $1; s += $2 } END { printf "%d\n", 100 * r / s }'; } # DIRECTORY

# Writes a page to a random place of each file, four times a second.
busy_start() { # MIB
	# shellcheck disable=SC2016
	docker_at 1 run -d --name writer -e constraint:node==n1 -v busy:/d bb:1 sh -c 'trap exit TERM
		while :; do
			for file in /d/*; do
				busybox dd if=/dev/urandom of=$file bs=8k count=1 conv=notrunc \
					seek=$(((RANDOM << 15 | RANDOM) % ($0 * 128))) 2>/dev/null
			done
			sleep 0.25 & wait
		done' "$1" >/dev/null
}

part_busy() {
	local mib=${BUSY_MIB:-1024} copy ms i sampler
	"$TRITON" datacenter set default-snapshot off --run-dir "$RUN/1" >/dev/null
	docker_at 1 run --rm -e constraint:node==n1 -v busy:/d bb:1 true
	openssl enc -aes-128-ctr -pbkdf2 -k bench </dev/zero 2>/dev/null | head -c "$((4 * mib))M" |
		split -b "${mib}M" - "$(busy_files)/"
	sync -f "$(busy_files)"
	busy_start "$mib"

	busy_warm
	copy=$(busy_ms busy_copy)
	rm -r "$C/copy"
	figure "cp and sync of 4 files of $mib MiB, ms" "$copy"

	rm -f "$C/over"
	snapshot_memory 1 >"$C/memory" &
	sampler=$!
	for i in 1 2 3; do
		busy_warm
		ms=$(busy_ms busy_cli snapshot busy --json)
		figure "snapshot $i with two copies, ms (times cp; goal 4)" "$ms ($(busy_ratio "$ms" "$copy"))"
		figure ". its pause, ms (goal 1000); % of the files in memory afterwards" \
			"$(jq .frozen_ms "$C/said"); $(busy_cached "$(busy_files)")"
	done

	busy_warm
	ms=$(busy_ms busy_cli move busy n2 --json)
	figure "move, ms (times cp; goal 3)" "$ms ($(busy_ratio "$ms" "$copy"))"
	figure ". its pause, ms (goal 1500)" "$(jq .downtime_ms "$C/said")"
	touch "$C/over"
	wait $sampler
	figure "peak memory of both, MiB (goal 64)" "$(<"$C/memory")"

	if [ "${BUSY_RESTIC-1}" ]; then
		busy_restic init
		figure "restic's first backup of the same files, with one copy, ms" \
			"$(busy_ms busy_restic backup "$C/2/data/fs/volumes/operator/busy/_data")"
		rm -r "$C/restic"
	fi
	docker_at 1 rm -f writer >/dev/null
}
