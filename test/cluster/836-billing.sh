# shellcheck shell=bash
# Billed minutes against the client's own clock. Instead of waiting, all clocks are moved ahead.
. test/cluster/lib/billing.sh

client_seconds() { echo $((EPOCHSECONDS + SKIPPED)); }
runs_elsewhere() { # NODE CONTAINER FORMER-NODE
	docker_at "$1" inspect -f '{{.State.Running}} {{.Node.Name}}' "$2" | grep "^true n[^$3]"
}
check_minutes() { # SIZE LEAST-SECONDS MOST-SECONDS
	local i got
	for i in 1 2 3; do
		got=$(billed_minutes "$i" "$1")
		((got >= ($2 + 59) / 60 && got <= ($3 + 59) / 60)) ||
			fail "$1 ran for $2 to $3 s, and node $i bills $got minutes"
	done
}

usage_written() { usage_tell "$1" && [ "$C/$1/data/usage/last" -nt "$C/mark" ]; } # NODE
check_power_failure() { # NODE
	local asked init shim died
	asked=$(client_seconds)
	on_node "$1" unplugged bb:1 sleep 1000
	init=$(docker_at "$1" inspect -f '{{.State.Pid}}' unplugged)
	shim=$(awk '/^PPid:/ { print $2 }' "/proc/$init/status")
	skip_seconds 130
	for _ in 1 2; do # the first record may have been under way
		touch "$C/mark"
		until_ok 20 usage_written "$1"
	done
	node_stop "$1"
	kill -KILL "$shim"
	kill -KILL "$init" 2>/dev/null || true
	died=$(client_seconds)
	skip_seconds 600
	TRITON=$(clock_of "$1") serve_start "$1"
	until_is 20 255 docker_at "$1" inspect -f '{{.State.ExitCode}}' unplugged
	check_minutes 1G 130 $((died - asked + 1))
}

test_no_minute_is_lost_or_doubled_by_a_crash_an_election_or_rescheduling() {
	local i cut via asked started stopping stopped cut_at gap
	SKIPPED=0 FIRST_DAY=$(date -u +%F)
	for i in 1 2 3; do clock_give "$i"; done
	for i in 1 2 3; do until_ok 20 write_at "$i" "up-$i"; done
	cut=$(leader)
	via=$((cut % 3 + 1))
	"$TRITON" package add warm 32m --run-dir "$RUN/$via"
	on_node "$via" warm --rm -l com.joyent.package=warm bb:1 true # the image is on a node that stays
	asked=$(client_seconds)
	on_node "$via" crashes -m 128m bb:1 sleep 1000
	on_node "$cut" stays -m 256m bb:1 sleep 1000
	docker_at "$cut" run -d --name moves -m 512m --restart always \
		-e "constraint:node==~n$cut" bb:1 sleep 1000
	started=$(client_seconds)

	skip_seconds 60
	node_dies "$via"
	TRITON=$(clock_of "$via") serve_start "$via"
	until_ok 20 write_at "$via" back
	cut_at=$SECONDS
	link_down "$cut"
	until_ok 30 runs_elsewhere "$via" moves "$cut"
	gap=$((SECONDS - cut_at))
	skip_seconds 180 # two instances run, one is billed
	link_up "$cut"
	for i in 1 2 3; do until_ok 20 write_at "$i" "healed-$i"; done
	until_is 20 0 lost_nodes "$via"

	skip_seconds $((100 - ($(client_seconds) - started) % 60)) # to 40 s into a minute
	stopping=$(client_seconds)
	docker_at "$via" stop -t 0 crashes stays moves
	stopped=$(client_seconds)
	skip_seconds 120
	check_minutes 128M $((stopping - started - 1)) $((stopped - asked + 1))
	check_minutes 256M $((stopping - started - 1)) $((stopped - asked + 1))
	check_minutes 512M $((stopping - started - gap - 1)) $((stopped - asked + 1))
	check_power_failure "$via"
}
