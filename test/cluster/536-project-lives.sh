# shellcheck shell=bash disable=SC2016,SC2154,SC2164
# nodes 0
# The lives of test/projects/life.py, on disks that can be filled. PROJECT_SEEDS and PROJECT_EVENTS
# choose others, and PROJECT_SECONDS shortens the wait for what never comes. The log of each life is
# build/test/project-life-SEED.log.
. test/cluster/lib/people.sh
. test/cluster/lib/door.sh
. test/cluster/lib/power.sh
. test/cluster/lib/small_disk.sh

datacenter_begin() {
	local i
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	[ ! -e "$PEOPLE" ] || return 0
	for i in 1 2 3; do small_disk $i 16384; done
	NODES=3 cluster_create
	place_create 9
	"$ROOT/packaging/backup" >"$C/backup.tar"
	operator system add "$C/backup.tar"
	operator system add "$(door_image)"
	operator door enable --acme none
	echo secret >"$C/key"
	mkdir "$C/dest" "$C/hooks"
	mkfifo "$C/statuses"
	people_begin
	for i in 2 3; do VIA=$i person_add "owner-$i"; done
	by owner alert add http://10.77.0.9:8099/ann --after 5s
}

# --- what a life asks for, besides the functions of the libraries ---

leader_freeze() { kill -STOP "$(role_pid "$1" state)"; } # NODE
leader_thaw() { kill -CONT "$(role_pid "$1" state)"; }   # NODE
another_leads() {                                        # NODE
	{ status_at $(($1 % 3 + 1)); status_at $((($1 + 1) % 3 + 1)); } | jq -se 'any(.state.leader)'
}

transfers_freeze() { kill -STOP "$(role_pid "$1" api)"; } # NODE: until it is powered off

failover_target() { # of one that has begun since $began
	"$TRITON" state dump --json restore/ann/ --run-dir "$RUN/1" |
		jq -er --arg since "$began" 'first(.value | select(.failover and .created > $since)).target_name[1:]' | head -n 1 | grep .
}
failover_disturb() { # ROLE SECONDS: kills it on the target, so long after the next failover has begun
	local began node
	began=$(date -u +%FT%T)
	until node=$(failover_target); do
		(($(date +%s) < $(date -d "${began}Z" +%s) + 60 * PATIENCE)) || fail "no failover has begun"
		sleep 0.1
	done
	sleep "$2"
	kill -KILL "$(role_pid "$node" "$1")"
}

none_has_variable() { ! processes_of "$1" 2>/dev/null | sed 's|.*|/proc/&/environ|' | xargs -r grep -aslF "$2" | grep .; } # NODE NAME=VALUE

orders_follow() { # prints the status of each command on the standard input
	local order
	while read -ra order; do
		if ("${order[@]}") >"$C/answer" 2>&1 </dev/null; then echo 0; else echo 1; fi
	done
}

# --- the lives ---

life_run() { # SEED EVENTS
	local log=$ROOT/build/test/project-life-$1.log
	# shellcheck disable=SC2094
	on 9 env CLUSTER="$C" RUN="$RUN" PEOPLE="$PEOPLE" TRITON="${CLIENT:-$TRITON}" \
		python3 -B test/projects/life.py "$1" "$2" <"$C/statuses" 2>"$log" | orders_follow >"$C/statuses"
	[ "${PIPESTATUS[0]}" != 0 ] || return 0
	sed -n '/^seed [0-9]* has/,$p' "$log" | grep . || tail -n 20 "$log"
	fail "see $log; PROJECT_SEEDS=$1 PROJECT_EVENTS=EVENT:PROJECT,... repeats single events"
}

lives_run() { # SEEDS EVENTS
	local seed
	datacenter_begin
	trap '{ kill $receiver; link clear; ann volume prune -af; } >/dev/null 2>&1' EXIT
	nsenter --net="/run/netns/$NS-9" python3 test/cluster/lib/receiver.py "$C/hooks" &
	receiver=$!
	for seed in ${PROJECT_SEEDS:-$1}; do
		ann import - bb:1 <"$C/busybox.tar"
		life_run "$seed" "${PROJECT_EVENTS:-$2}"
	done
}

test_every_event_once() { lives_run 1 all; }
test_every_event_in_each_project() { lives_run "12 14 16" all; }
test_many_seeded_lives() { lives_run "$(seq 2 11)" 30; }
