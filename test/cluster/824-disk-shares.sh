# shellcheck shell=bash
# nodes 2
# Disk that an account takes without a running container: the layers of ended tasks.
# shellcheck disable=SC1091
. test/cluster/lib/door.sh

ann_begin() {
	[ -e "$A/ann" ] || { accounts_begin && account ann; }
	trap 'as ann service ls -q | while read -r id; do as ann service ps --no-trunc "$id"; as ann service rm "$id"; done; operator account limit ann --disk none --containers none >/dev/null' EXIT
}
running() { as ann ps -q --filter "label=com.docker.swarm.service.name=$1"; }
runs_anew() { [ "$(running "$1")" ] && [ "$(running "$1")" != "$2" ]; } # SERVICE CONTAINER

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
