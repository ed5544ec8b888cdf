# shellcheck shell=bash
# Part "failover" of test/bench/nodes: a volume with failover=snapshot and an interval of 10 s, whose
# node is cut off while its container writes. FAILOVER_MIB has the sizes.

failover_field() { # FILTER
	"$TRITON" volume list --json --run-dir "$RUN/1" | jq -r ".[] | select(.name == \"failing\") | $1"
}

failover_one() { # MIB: sets `took`
	local dir=$C/2/data/fs/volumes/operator/failing/_data begin restore
	docker_at 1 volume create -o snapshot=1h -o failover=snapshot failing >/dev/null
	docker_at 1 run -d --name writer -e constraint:node==n2 -v failing:/d bb:1 \
		sh -c 'trap exit TERM; while :; do echo >>/d/log; sleep 1 & wait; done' >/dev/null
	head -c "$1M" /dev/urandom | split -a 5 -b 16M - "$dir/"
	"$TRITON" volume snapshot failing first --run-dir "$RUN/1" >/dev/null
	until_is 1200 failing@first failover_field .standby_snapshot
	sync
	"$TRITON" volume set failing snapshot=10s --run-dir "$RUN/1" >/dev/null
	until_is 600 true failover_field '.standby_snapshot | startswith("failing@auto")'

	begin=$(now_ms)
	link_down 2
	until_is 600 true failover_field '.last_restore | startswith("failover from")'
	took=$(($(now_ms) - begin))
	restore=$("$TRITON" state dump --json restore/operator/failing --run-dir "$RUN/1" |
		jq -r '.value | .created, .finished' | date -f - +%s%3N | paste -s)
	figure "failover of $1 MiB, from the cut to the start, ms" "$took"
	figure ". of that, the restore and the start" "$(awk '{ print $2 - $1 }' <<<"$restore")"
	link_up 2
	until_ok 30 none_is_lost
	docker_at 1 rm -f writer >/dev/null
	docker_at 1 volume rm failing >/dev/null
	"$TRITON" volume snapshots failing --json --run-dir "$RUN/1" | jq -r '.[].name' |
		xargs -I{} "$TRITON" volume remove-snapshot failing@{} --run-dir "$RUN/1" >/dev/null
	sweep_now
}

part_failover() {
	local mib took first
	for mib in ${FAILOVER_MIB:-1024 10240}; do
		failover_one "$mib"
		first=${first:-$took}
	done
	figure "failover of the largest against the smallest (at most 1.3)" \
		"$(awk "BEGIN { printf \"%.2f\", $took / $first }")"
}
