# shellcheck shell=bash
# What is not as its spec says is listed for its account, and the remedy that it names ends it.
# shellcheck disable=SC1091
. test/cluster/lib/tenant.sh
# shellcheck disable=SC1091
. test/cluster/lib/shutdown.sh

listed() { laptop status --json | jq -r '[.problems[] | "\(.type):\(.name)"] | sort | join(" ")'; }
last_command() { laptop status --json | jq -r '.problems[0].text | split("`")[-2]'; }
follow_remedy() {
	local words
	read -ra words <<<"$(last_command)"
	case "${words[*]}" in
	"docker "*) ann "${words[@]:1}" ;;
	"triton node "*) operator "${words[@]:1}" ;;
	*) laptop "${words[@]:1}" ;;
	esac
}
home_of() { operator volume list --account ann | awk -v name="$1" '$1 == name { print $2 }'; }

test_a_container_in_a_crash_loop_is_listed() {
	tenant_begin
	ann run -d --name loop --restart always bb:1 sh -c 'exit 3'
	until_is 20 container:loop listed
	has "$(operator status)" "Container loop of account ann: it is in a crash loop"
	follow_remedy
	until_is 10 "" listed
	ann rm loop
}

test_a_failover_and_a_restart_that_could_not_succeed_are_listed_beforehand() {
	tenant_begin
	volume_on n1 data -o snapshot=1h -o failover=snapshot
	laptop volume snapshot data
	service db --mount src=data,dst=/data
	service web --constraint node.hostname==n1
	until_is 20 "n1 n1" eval 'echo $(nodes_of db) $(nodes_of web)'
	is "$(listed)" ""
	operator node drain n2
	operator node drain n3
	is "$(listed)" failover:data
	follow_remedy
	is "$(listed)" ""
	operator node activate n2
	operator node activate n3

	operator account limit ann --containers 1
	is "$(listed)" "restart:db restart:web"
	has "$(laptop status)" "a task would not be able to restart after a crash: account ann has"
	operator account limit ann --containers none
	is "$(listed)" ""
}

test_a_service_without_a_ready_task_is_listed_while_its_tasks_still_start() {
	tenant_begin
	ann service create -d --no-resolve-image --name slow --init --health-cmd false \
		--health-start-period 10m bb:1 sleep 1000
	until_is 15 service:slow listed
	has "$(laptop status)" "0 of 1 tasks run: its new tasks are not ready yet"
	ann service rm slow
}

test_a_timeout_ends_a_run_that_hangs() {
	local job=(ann service create -d --no-resolve-image --name job --init --mode replicated-job)
	tenant_begin
	refused "needs triton.schedule" "${job[@]}" -l triton.schedule.timeout=1m bb:1 true
	refused "such as 30m" "${job[@]}" -l triton.schedule=@daily -l triton.schedule.timeout=soon bb:1 true
	has "$("${job[@]}" -l triton.schedule=@daily -l triton.schedule.timezone=Asia/Tokyo bb:1 true 2>&1)" \
		"triton.schedule.timezone is unknown; did you mean triton.schedule.zone?"
	ann service rm job
	has "$("${job[@]}" -l 'triton.schedule=CRON_TZ=Asia/Tokyo 0 */24 ? * *' -l triton.team=x bb:1 true 2>&1)" \
		"triton.team is unknown and has no effect"
	has "$(laptop status)" "label triton.team is unknown"
	is "$(laptop service list job --json | jq -r '.[0] | "\(.zone) \(.next_run[11:16])"')" "Asia/Tokyo 15:00"
	ann service rm job

	"${job[@]}" -l 'triton.schedule=@every 1s' -l triton.schedule.timeout=3s bb:1 sh -c 'echo began; sleep 1000'
	until_ok 40 eval '[ "$(ann service logs job 2>&1 | grep -c began)" -ge 2 ]'
	has "$(laptop status)" "the run took longer than its triton.schedule.timeout"
}

# It ends when the file /data/go exists.
migrate() { laptop service run db -- sh -c 'echo began >>/data/log; until [ -e /data/go ]; do sleep 0.1; done; exit 7'; }
in_db() { ann exec "$(ann ps -qf name=^db.1)" "$@"; }

test_a_move_waits_for_the_run_of_a_job() {
	local move
	tenant_begin
	volume_on n2 data
	ann service create -d --no-resolve-image --name job --init --mode replicated-job --mount src=data,dst=/data \
		bb:1 sh -c 'echo began >>/data/log; until [ -e /data/go ]; do sleep 0.1; done'
	until_ok 20 eval 'ann exec "$(ann ps -qf name=^job)" busybox ls /data/log'
	operator volume move data n3 --account ann &
	move=$!
	until_ok 20 says "container job.* to finish" operator state dump --json
	ann exec -d "$(ann ps -qf name=^job)" sh -c ': >/data/go'
	wait $move
	is "$(home_of data) $(ann run --rm -v data:/data bb:1 cat /data/log)" "n3 began"
}

test_a_command_of_service_run_begins_once_whatever_happens_to_its_volume() {
	local client status=0
	tenant_begin
	volume_on n2 data -o snapshot=1h -o failover=snapshot
	service db --mount src=data,dst=/data
	until_is 20 n2 nodes_of db
	migrate &
	client=$!
	until_is 20 began in_db cat /data/log
	kill -USR1 "$(serve_pid 2)"
	until_ok 30 says "container db.run.* to finish" operator state dump --json
	in_db sh -c ': >/data/go'
	wait $client || status=$?
	shutdown_await 2
	boot 2
	until_is 30 began in_db cat /data/log
	is "$status $(ann ps -aqf name=^db.run)" "7 "
	[ "$(home_of data)" != n2 ] || fail "the volume has not moved"

	in_db busybox rm /data/go /data/log
	laptop volume snapshot data empty
	migrate &
	client=$!
	until_is 20 began in_db cat /data/log
	laptop volume restore data empty
	wait $client || status=$?
	until_is 20 "" ann ps -aqf name=^db.run
	until_is 20 file in_db busybox ls /data
	is "$status" 143
}

test_without_a_quorum_an_account_is_told_so() {
	tenant_begin
	link_down 1
	until_ok 30 says "no contact with a majority" laptop status
	link clear
	until_ok 30 laptop status
}

test_two_nodes_that_cannot_reach_each_other_are_listed() {
	local first one other
	leading() { "$TRITON" "$@" --run-dir "$RUN/$first"; }
	cut_off() { "$@" --json | jq -r '[.problems[] | select(.type == "connectivity") | .name] | sort | join(" ")'; }
	tenant_begin
	first=$(leader)
	read -r one other <<<"$(seq 3 | grep -vx "$first" | xargs)"
	ann run -d --name far --init -e "constraint:node==n$other" bb:1 sleep 1000
	link set "$one" "$other" cut=1
	until_is 40 "n$one n$other" cut_off leading status
	has "$(leading status)" "Node n$other: node n$one cannot connect to it"
	until_is 10 "n$other" cut_off laptop status
	link clear
	until_is 10 "" cut_off leading status
	ann rm -f far
}
