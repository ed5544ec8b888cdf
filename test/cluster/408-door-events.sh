# shellcheck shell=bash
# nodes 2
# The door while its backends, its node's roles or the door itself come and go.
# shellcheck disable=SC1091
. test/cluster/400-door.sh

ROOTS=$C/own.crt
LABELS=(-l triton.http.port=8080 -l triton.http.certificate=tls)

door_open() {
	door_prepare
	: >>"$C/laptop.pids"
	operator door enable --acme none
	[ ! -e "$ROOTS" ] || return 0
	self_signed "$C/own" '*.example.test'
	cat "$C"/own.{key,crt} | as ann secret create tls -
}

# Serves its first argument. /cgi-bin/long sends one line, and another when /tmp/go exists.
# shellcheck disable=SC2016
SITE='mkdir /tmp/cgi-bin; cd /tmp; echo "$0" >index.html
echo "#!/bin/sh
echo; echo first; until [ -e /tmp/go ]; do sleep 0.2; done; echo last" >cgi-bin/long
busybox chmod +x cgi-bin/long; exec httpd -f -p 8080'

site() { # NAME FLAG...
	as ann service create -d --init --no-resolve-image --name "$1" --network net "${LABELS[@]}" \
		-l "triton.http.host=$1.example.test" "${@:2}" bb:1 sh -c "$SITE" "$1"
}
container_of() { as ann ps -q --filter "label=com.docker.swarm.service.name=$1"; }
routes() { operator door status --json | jq -r '.routes[]? | "\(.name) \(.ready)/\(.backends)"' | xargs; }

clients_begin() { # NAME ADDRESS...
	rm -f "$C/stop" "$C/outcomes"
	on 9 timeout 300 python3 test/cluster/lib/door-client.py "$1" "$C/stop" "${@:2}" >"$C/outcomes" &
	clients=$!
	trap 'touch "$C/stop"; operator door disable >/dev/null' EXIT
	until_ok 10 test -s "$C/outcomes"
}
clients_saw() { touch "$C/stop" && wait $clients && is "$(sort "$C/outcomes" | xargs)" "$1"; }

download_begin() { # NODE NAME
	rm -f "$C/download"
	get "$1" "$2.example.test" /cgi-bin/long -N -m 100 >"$C/download" &
	download=$!
	until_is 10 first cat "$C/download"
}
download_ends() { # CONTAINER
	as ann exec "$1" sh -c ': >/tmp/go' || true # the container may be stopped at once
	wait $download
	is "$(xargs <"$C/download")" "first last"
}

test_a_service_without_a_ready_task_keeps_its_name() {
	local name held=()
	door_open
	site crashed --restart-delay 1h
	site idle --replicas 0
	site pending --constraint node.hostname==nowhere
	until_is 20 crashed get 1 crashed.example.test
	until_ok 10 eval 'operator status | grep "^critical .*idle.example.test of account ann: it expires on .* secret tls"'
	as ann kill "$(container_of crashed)"
	until_is 10 "crashed.example.test 0/0 idle.example.test 0/0 pending.example.test 0/0" routes
	until_is 10 503 status_of 2 idle.example.test
	for name in crashed pending; do # a task may come, so the door waits for it
		get 2 $name.example.test / -m 90 -o /dev/null -w '%{http_code} %{time_total}' >"$C/$name" &
		held+=($!)
	done
	wait "${held[@]}"
	for name in crashed pending; do is "$(awk '{ print $1, ($2 >= 30) }' "$C/$name")" "503 1"; done
	refused "in use as the certificate" as ann secret rm tls

	as ann service rm crashed pending
	as ann service update -d --no-resolve-image --label-add triton.http.host=new.example.test idle
	is "$(routes)" "new.example.test 0/0"
	as ann service rm idle
	is "$(operator state dump backend/)" ""
}

test_the_status_names_a_door_that_keeps_crashing() {
	local id='' round
	door_on_1() { docker_at 1 ps -q -f label=com.triton.node=n1 -f name=^triton-door -f status=running | grep -vx "$id"; }
	door_open
	for round in 1 2 3; do
		until_ok 30 door_on_1
		id=$(door_on_1)
		kill -KILL "$(docker_at 1 inspect -f '{{.State.Pid}}' "$id")"
	done
	until_ok 30 door_on_1
	has "$(operator door status | grep ^n1)" "it is in a crash loop: task: non-zero exit (137)"
	is "$(operator door status --json | jq -r '.nodes[] | select(.name == "n2").problem // ""')" "" "after $round crashes"
}

test_no_request_fails_while_the_roles_restart() {
	door_open
	site steady --constraint node.hostname==n1
	app ann published 1 -p 8081:8080
	until_is 20 published on 9 curl -s 10.77.0.2:8081
	until_is 20 steady get 2 steady.example.test
	clients_begin steady.example.test 10.77.0.2
	# The gap would be too short for a client to meet each time, so the kernel is asked too.
	nsenter --net="/run/netns/$NS-2" timeout 300 stdbuf -oL nft monitor >"$C/changes" &
	local monitor=$!
	operator datacenter rotate --keep-old
	node_stop 2 && serve_start 2
	docker_at 2 run --rm -e constraint:node==n2 bb:1 true
	kill $monitor
	is "$(awk '/element .* ports(_ip)? / { last[$5] = $1 }
		/^# new generation/ { for (set in last) print set, last[set] }' "$C/changes" | sort -u | xargs)" \
		"ports add ports_ip add" "a transaction left a port closed"
	clients_saw 10.77.0.2:200
	as ann service rm steady && as ann rm -f published
}

test_a_door_that_stops_finishes_its_requests() {
	local backend
	door_open
	site files --replicas 2 --stop-grace-period 1m
	site near --constraint node.hostname==n2 --stop-grace-period 1m
	until_is 20 near get 2 near.example.test
	until_is 20 files get 1 files.example.test
	backend=$(container_of near)
	clients_begin files.example.test 10.77.0.{2,1}
	download_begin 2 near
	operator node drain n2 &
	until_ok 10 grep -qx 10.77.0.1:200 "$C/outcomes"
	as ann service scale -d near=0
	sleep 11 # longer than other containers get

	download_ends "$backend"
	wait $!
	operator node activate n2
	until_is 20 files get 2 files.example.test
	clients_saw "10.77.0.1:200 10.77.0.2:200"

	# A new door takes the ports over, and then the last one closes them.
	as ann service scale -d near=1
	until_is 20 near get 2 near.example.test
	download_begin 2 near
	clients_begin files.example.test 10.77.0.2
	docker_at 1 service update -d --force --no-resolve-image --update-parallelism 0 triton-door
	until_ok 20 eval 'docker_at 1 ps -aq -f status=exited -f label=com.triton.door -f label=com.triton.node=n1 | grep .'
	clients_saw 10.77.0.2:200
	clients_begin files.example.test 10.77.0.2
	operator door disable &
	until_ok 20 grep -qx refused "$C/outcomes"
	download_ends "$(container_of near)"
	wait $!
	clients_saw "10.77.0.2:200 refused"
	refused "the door is off, but other accounts have sites" as bob run --rm -p 443:80 bb:1 true
	refused "the door is off" as bob service create -d --no-resolve-image -p 80:80 bb:1 sleep 9
	as ann service rm files near
}

test_an_overdue_renewal_is_a_problem() {
	LIFE=170 DOOR=1 door_begin
	as ann run -d --name renewed --network net -l triton.http.port=8080 -l triton.http.host=renewed.example.test bb:1 sh -c "$SITE" up
	ROOTS=$C/issuer.crt until_is 30 up get 1 renewed.example.test
	is "$(operator status --json | jq -c '[.problems[] | select(.name == "renewed.example.test")]')" "[]"
	laptop_jobs_end && : >"$C/laptop.pids"
	until_ok 90 eval 'operator status | grep "renewed.example.test of account ann: it expire.*its renewal has failed"'
}
