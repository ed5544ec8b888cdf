# shellcheck shell=bash
# nodes 2
# Disk that an account takes without a running container: standbys, and the layers of ended tasks.
# shellcheck disable=SC1091
. test/cluster/lib/door.sh

ann_begin() {
	[ -e "$A/ann" ] || { accounts_begin && account ann; }
	trap 'as ann service ls -q | while read -r id; do as ann service rm "$id"; done; operator account limit ann --disk none' EXIT
}
held_mib() { operator account show ann --json | jq '.held.disk / 1048576 | ceil'; }
running() { as ann ps -q --filter "label=com.docker.swarm.service.name=$1"; }
runs_anew() { [ "$(running "$1")" ] && [ "$(running "$1")" != "$2" ]; } # SERVICE CONTAINER

test_a_standby_counts_but_stops_nothing_that_ran() {
	local before first
	ann_begin
	before=$(held_mib)
	as ann volume create -o size=1g,snapshot=1h,failover=snapshot data
	is $(($(held_mib) - before)) 2048
	as ann service create -q --no-resolve-image --init --name db --limit-memory 128m --restart-delay 100ms \
		--update-monitor 100ms --mount src=data,dst=/data bb:1 sleep 600

	# As after an upgrade: the limit has room for all but the standby.
	operator account limit ann --disk $(($(held_mib) - 1024 + 10))m
	operator volume snapshot data --account ann
	until_is 20 "up to date" eval "operator volume list --json | jq -r '.. | .copies? // empty'"
	first=$(running db)
	as ann kill "$first"
	until_ok 20 runs_anew db "$first"
	first=$(running db)
	as ann service update -d --no-resolve-image --env-add A=b db
	until_ok 20 runs_anew db "$first"
	is "$(operator volume list --json | jq -r '.. | .copies? // empty')" "up to date"
	refused "standbys, and its limit" as ann volume create -o size=5m small

	as ann service rm db
	until_is 20 "" as ann ps -aq
	operator volume set data failover=off --account ann
	operator account limit ann --disk $(($(held_mib) + 10))m
	refused "standbys, and its limit" operator volume set data failover=snapshot --account ann
	as ann volume rm data
}
