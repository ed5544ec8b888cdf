# shellcheck shell=bash
# nodes 2
# Disk that an account takes without a running container: standbys, and the layers of ended tasks.
# shellcheck disable=SC1091
. test/cluster/lib/door.sh

ann_begin() {
	[ -e "$A/ann" ] || { accounts_begin && account ann; }
	trap 'as ann service ls -q | while read -r id; do as ann service ps --no-trunc "$id"; as ann service rm "$id"; done; operator account limit ann --disk none --containers none >/dev/null' EXIT
}
held_mib() { operator account show ann --json | jq '.held.disk / 1048576 | ceil'; }
running() { as ann ps -q --filter "label=com.docker.swarm.service.name=$1"; }
runs_anew() { [ "$(running "$1")" ] && [ "$(running "$1")" != "$2" ]; } # SERVICE CONTAINER

test_a_standby_counts_and_a_lower_limit_says_what_would_not_start() {
	local before first limit all warnings
	ann_begin
	as ann volume create -o snapshot=1h data
	as ann service create -d --no-resolve-image --init --name db --limit-memory 128m --restart-delay 100ms \
		--update-monitor 100ms --mount src=data,dst=/data bb:1 sleep 600
	# The warning is about tasks that are ready, which is a moment after their containers run.
	until_ok 20 eval "as ann service ps db --format '{{.CurrentState}}' | grep ^Running"
	before=$(held_mib)
	operator volume set data failover=snapshot --account ann
	(($(held_mib) > before)) || fail "the standby does not count"

	# The limit has room for all but the standby.
	limit=$((before + 10)) all=$(held_mib)
	warnings=$(operator account limit ann --disk "${limit}m" 2>&1 >/dev/null)
	has "$warnings" "account ann already has more than its limit of --disk"
	has "$warnings" "Service db of account ann: a task would not be able to restart"
	has "$warnings" "its limit is $limit MiB"
	operator volume snapshot data --account ann
	until_is 20 "up to date" eval "operator volume list --all --json | jq -r '.. | .copies? // empty'"
	first=$(running db)
	as ann kill "$first"
	until_ok 20 eval "as ann service ps --no-trunc db | grep 'its limit is $limit MiB'"
	is "$(operator account limit ann --disk "${all}m" 2>&1 | grep -c 'already has')" 0
	until_ok 20 runs_anew db "$first"
	refused "standbys, and its limit" as ann volume create -o size=5m small

	as ann service rm db
	until_is 20 "" as ann ps -aq
	operator volume set data failover=off --account ann
	operator account limit ann --disk $(($(held_mib) + 10))m >/dev/null
	refused "standbys, and its limit" operator volume set data failover=snapshot --account ann
	refused "standbys, and its limit" as ann service create -d --no-resolve-image --name db \
		--mount src=data,dst=/data,volume-opt=snapshot=1h,volume-opt=failover=snapshot bb:1 sleep 600
	as ann volume rm data
}

layers_with() { sweep_now; find "$C"/[12]/data/fs/containers -name "$1" 2>/dev/null | wc -l; } # FILE

test_ended_tasks_keep_their_files_only_without_a_disk_limit() {
	local ended
	ann_begin
	as ann service create -d --no-resolve-image --name writer --limit-memory 128m --restart-delay 100ms \
		--restart-max-attempts 2 bb:1 sh -c 'echo result >/written; echo said; exit 1'
	until_is 20 3 eval 'as ann ps -aq --filter status=exited | wc -l'
	until_is 10 0 eval 'operator account show ann --json | jq ".held.containers // 0"'
	ended=$(as ann ps -aq | head -n 1)
	is "$(layers_with written) $(as ann cp "$ended:/written" - | tar -xO)" "3 result"

	operator account limit ann --disk 4g >/dev/null
	until_is 10 0 layers_with written
	refused "keeps no files because its account has a disk limit" as ann cp "$ended:/written" -
	refused "keeps no files" as ann cp "$C/busybox.tar" "$ended:/"
	refused "keeps no files" as ann commit "$ended"
	is "$(as ann logs "$ended") $(as ann inspect --size -f '{{.State.ExitCode}}' "$ended")" "said 1"
	as ann system df
	as ann service rm writer
	until_is 20 "" as ann ps -aq
}

test_a_task_that_waits_for_room_does_not_take_that_of_one_that_restarts() {
	local first
	ann_begin
	operator account limit ann --containers 2 >/dev/null
	as ann service create -d --no-resolve-image --name db --init --limit-memory 128m --restart-delay 5s bb:1 sleep 600
	as ann service create -d --no-resolve-image --name web --init --limit-memory 128m --replicas 4 bb:1 sleep 600
	until_is 20 2 eval 'as ann ps -q | wc -l'
	first=$(running db)
	as ann kill "$first"
	until_ok 20 runs_anew db "$first"
	is "$(running web | wc -l)" 1
	as ann service rm db web
	until_is 20 "" as ann ps -aq
}
