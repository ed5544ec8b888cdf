# shellcheck shell=bash
# Nodes that shut down in good order lose no write and fail no request.

# shellcheck source=/dev/null
. test/cluster/lib/power.sh
# shellcheck source=/dev/null
. test/cluster/lib/shutdown.sh

ann() { as ann "$@"; }
operator() { "$TRITON" "$@" --run-dir "$RUN/1"; }
replicas() { ann service ls --format '{{.Name}}={{.Replicas}}' | cut -d' ' -f1 | sort | xargs; }
task_of() { ann ps -qf status=running -f "label=com.docker.swarm.service.name=$1"; }
state_of() { status_at 1 | jq -r --arg name "n$1" '.nodes[] | select(.name == $name) | .planned // .state'; }
volume_row() { operator volume list --account ann | grep "^$1 "; }
home_of() { volume_row "$1" | awk '{ print $2 }'; }
journal() { ann exec "$(task_of "$1")" cat /data/log | xargs; }
failures() { ann service ps --format '{{.CurrentState}}' "$@" | grep -c 'Failed\|Rejected\|Orphaned'; }

shutdown_begin() {
	[ -e "$A/ann" ] || { accounts_begin && account ann; }
	trap 'ann service ls -q | while read -r id; do ann service ps --no-trunc "$id"; ann service rm "$id"; done' EXIT
}

# It writes to its volume when it starts, and again late in its grace period.
writer() { # NAME NODE VOLUME-OPTION...
	ann volume create "${@:3}" "$1"
	ann run --rm -e "constraint:node==n$2" -v "$1:/data" bb:1 true
	operator volume snapshot --account ann "$1" empty
	ann service create -d --no-resolve-image --name "$1" --restart-condition none \
		--mount "src=$1,dst=/data" bb:1 sh -c 'trap "sleep 1; echo stop >>/data/log; exit 1" TERM
			echo start >>/data/log; sleep 1000 & wait'
	until_is 20 start journal "$1"
}

web() { # NAME FLAG...
	ann service create -d --no-resolve-image --name "$1" --network net --init "${@:2}" \
		--health-cmd 'wget -qO- http://127.0.0.1/' --health-interval 300ms --health-retries 30 \
		bb:1 sh -c 'echo ok >/tmp/index.html; exec httpd -f -h /tmp'
}

test_a_node_hands_over_its_tasks_and_volumes() {
	shutdown_begin
	web spread --replicas 3
	web crowded --replicas 3 --replicas-max-per-node 1
	web tied --replicas 3 --mount 'src=own-{{.Task.Slot}},dst=/data'
	writer moves 2 -o snapshot=1h -o failover=snapshot
	writer stays 2 -o snapshot=1h
	writer stuck 2 -o snapshot=1h -o failover=snapshot
	ann run -d --name paused --init -v stuck:/data bb:1 sleep 1000
	ann pause paused # which forbids a move
	ann run -d --name plain --init --restart always -e 'constraint:node==~n2' bb:1 sleep 1000
	until_is 30 "crowded=3/3 moves=1/1 spread=3/3 stays=1/1 stuck=1/1 tied=3/3" replicas
	ann run -d --name client --network net -e constraint:node==n1 --init bb:1 sh -c \
		'while sleep 0.05; do for name in spread crowded tied; do wget -qO- http://$name/; done; done'

	kill -USR1 "$(serve_pid 2)"
	until_is 10 "shutting down" state_of 2
	shutdown_await 2
	until_is 5 "shut down" state_of 2
	has "$(operator node list | grep n2)" "shut down"
	is "$(ann node inspect -f '{{.Status.State}}, {{.Status.Message}}' n2)" "down, shut down"
	has "$(replicas)" "spread=3/3"
	until_is 10 "start stop start" journal moves
	until_is 10 "start stop start" journal stuck
	until_ok 10 eval 'replicas | grep stuck=1/1'
	has "$(volume_row stuck)" stuck@auto-shutdown
	until_ok 10 ann exec plain true
	ann volume create -o from=stays@latest copy
	is "$(ann run --rm -v copy:/data bb:1 cat /data/log | xargs) $(home_of stays)" "start stop n2"

	boot 2
	until_is 30 "crowded=3/3 moves=1/1 spread=3/3 stays=1/1 stuck=1/1 tied=3/3" replicas
	until_is 10 "start stop start" journal stays
	is "$(state_of 2) $(failures crowded moves spread stays stuck tied)" "up 0"
	is "$(ann logs client 2>&1 | sort -u)" ok
	ann rm -f client paused plain
}

# The last node has no quorum to tell, and boots after the time for a failover.
test_a_rack_goes_down_node_by_node_and_boots_in_another_order() {
	shutdown_begin
	writer late 3 -o snapshot=1h -o failover=snapshot
	shut_down 1
	shut_down 2
	shut_down 3
	boot 2 1
	until_ok 30 eval 'volume_row late | grep "n3 was shut down"'
	boot 3
	until_is 20 "start stop start" journal late

	shut_down 1 2 3
	boot 3 2 1
	until_is 20 "start stop start stop start" journal late
	is "$(failures late)" 0
	until_is 10 "" operator state dump --json absence/ # volumes can fail over again
}

test_the_node_that_ends_the_quorum_waits_until_a_moved_task_is_ready() {
	shutdown_begin
	ann volume create -o snapshot=1h -o failover=snapshot slow
	ann run --rm -e constraint:node==n2 -v slow:/data bb:1 true
	ann service create -d --no-resolve-image --name slow --init -p 8080:80 --mount src=slow,dst=/data \
		--health-cmd 'wget -qO- http://127.0.0.1/' --health-interval 300ms --health-retries 100 \
		bb:1 sh -c 'sleep 3; echo ok >/tmp/index.html; exec httpd -f -h /tmp'
	until_is 20 slow=1/1 replicas
	shut_down 3
	shut_down 2
	until_is 3 ok on 1 curl -sf -m 1 --noproxy '*' 10.77.0.1:8080
	boot 2 3
}

# A manager takes the snapshots of a worker.
test_a_worker_leaves_a_last_snapshot_and_survives_a_power_cut_while_it_shuts_down() {
	shutdown_begin
	operator node demote n3
	writer kept 3 -o snapshot=1h,keep=1
	shut_down 3
	boot 3
	until_is 20 "start stop start" journal kept

	ann run -d --name slow --restart on-failure:1 --stop-timeout 50 -e constraint:node==n3 bb:1 sleep 1000
	kill -USR1 "$(serve_pid 3)"
	until_is 20 "" task_of kept
	power_off 3
	power_on 3
	until_is 20 "start stop start stop start" journal kept
	until_is 20 "running 0" ann inspect -f '{{.State.Status}} {{.RestartCount}}' slow
	ann rm -f slow

	shut_down 3
	is "$(operator volume snapshots --account ann kept | grep -c auto-shutdown)" 1
	ann volume create -o from=kept@latest last
	is "$(ann run --rm -v last:/data bb:1 cat /data/log | xargs)" "start stop start stop start stop"
	boot 3
	operator node promote n3
}
