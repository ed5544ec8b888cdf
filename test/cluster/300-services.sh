# shellcheck shell=bash
# Services of an ordinary account on three nodes: a stack through its updates, a drain and a failure.

ann() { as ann "$@"; }
operator() { "$TRITON" "$@" --run-dir "$RUN/1"; }
replicas() { ann service ls --format '{{.Name}}={{.Replicas}}' | sort | xargs; }
update_state() { ann service inspect -f '{{with .UpdateStatus}}{{.State}}{{end}}' "$1"; }
nodes_of() { ann ps --filter "label=com.docker.swarm.service.name=$1" --format '{{.Label "com.triton.node"}}' | sort | xargs; }
page() { ann exec client wget -qO- "http://$1/"; }

services_begin() {
	[ -e "$A/ann" ] || { accounts_begin && account ann; }
	trap 'ann service ls -q | xargs -r -n1 | while read -r id; do ann service rm "$id"; done' EXIT
}

deploy() { # COMMAND: what a task does before it serves
	cat >"$C/stack.yaml" <<END
version: "3.8"
services:
  web:
    image: bb:1
    init: true
    command: sh -c 'echo slot \$\$SLOT; $1 >/tmp/index.html; exec httpd -f -h /tmp'
    environment: {SLOT: "{{.Task.Slot}}"}
    networks: {default: {aliases: [www]}}
    healthcheck: {test: "wget -qO- http://127.0.0.1/", interval: 200ms, retries: 10}
    deploy:
      replicas: 3
      endpoint_mode: dnsrr
      update_config: {monitor: 300ms, failure_action: rollback}
      rollback_config: {monitor: 100ms}
  agent:
    image: bb:1
    init: true
    command: sleep 1000
    deploy: {mode: global}
END
	ann stack deploy --resolve-image never --detach -c - shop <"$C/stack.yaml" >/dev/null
}

test_a_stack_is_updated_rolled_back_drained_and_healed() {
	local began
	services_begin
	deploy "echo one"
	barrier
	is "$(replicas)" "shop_agent=3/3 shop_web=3/3"
	is "$(nodes_of shop_web) $(nodes_of shop_agent)" "n1 n2 n3 n1 n2 n3"
	is "$(ann stack ls --format '{{.Name}} {{.Services}}')" "shop 2"
	is "$(ann service logs shop_web | sed 's/^shop_web\.\(.\)\..*@n. *| /\1 /' | sort | xargs)" \
		"1 slot 1 2 slot 2 3 slot 3"
	ann run -d --name client --network shop_default -e constraint:node==n1 --init bb:1 sleep 1000
	is "$(page web) $(page www) $(page shop_web)" "one one one"
	is "$(ann exec client nslookup -type=a tasks.shop_web. | grep -c '^Address: ')" 3
	refused "in use by service" ann network rm shop_default
	refused "still has services" operator account remove ann

	deploy "echo one"
	is "$(ann stack ps -q shop | wc -l) $(update_state shop_web)" "6 " "the same file changes nothing"
	deploy "echo two"
	until_is 30 completed update_state shop_web
	is "$(page web)" two
	deploy "exit 3"
	until_is 30 rollback_completed update_state shop_web
	has "$(ann service ps --no-trunc shop_web)" "non-zero exit (3)"
	is "$(page web) $(replicas)" "two shop_agent=3/3 shop_web=3/3"

	ann service create -d --no-resolve-image --name db --init --constraint 'node.hostname==~n2' \
		--mount 'src=data-{{.Task.Slot}},dst=/data' bb:1 sh -c 'echo run >>/data/log; cat /data/log; exec sleep 1000'
	until_is 30 run ann service logs --raw db
	operator node drain n2 --move-data
	barrier
	has "$(replicas)" db=1/1
	is "$(ann exec "$(ann ps -qf name=^db.1)" cat /data/log | xargs) $(ann volume ls -q)" "run run data-1"
	ann service rm db
	ann volume rm data-1
	barrier
	is "$(nodes_of shop_agent)" "n1 n3"
	[[ $(nodes_of shop_web) == n[13]\ n[13]\ n[13] ]] || fail "shop_web runs on $(nodes_of shop_web)"
	operator node activate n2
	barrier
	is "$(replicas)" "shop_agent=3/3 shop_web=3/3"

	began=$(now_ms)
	link_down 3
	until_ok 40 eval '[[ $(nodes_of shop_web) == n[12]\ n[12]\ n[12] && $(replicas) == *web=3/3 ]]'
	echo "whole again after $(($(now_ms) - began)) ms"
	has "$(ann node ls --format '{{.Hostname}} {{.Status}}')" "n3 Down"
	has "$(ann service ps shop_web)" "its node is lost"
	is "$(page web)" two

	ann rm -f client
	ann stack rm shop
	is "$(ann ps -aq)$(operator state dump --json | grep -E '"key":"(service|task|template|due|draining)/')" ""
}

test_jobs_run_to_completion_and_limits_hold_tasks_back() {
	services_begin
	barrier # the test before cut one off
	is "$(ann node ls --format '{{.Status}}' | xargs)" "Ready Ready Ready"
	ann service create -q --no-resolve-image --name job --mode replicated-job --replicas 3 --max-concurrent 2 bb:1 echo 'done'
	echo n | ann secret create letter - # which each node can open
	ann service create -q --no-resolve-image --name each --mode global-job -e 'ON={{.Node.Hostname}}' \
		--secret letter bb:1 sh -c 'echo $(cat /run/secrets/letter)${ON#n}'
	is "$(ann service logs --raw job | xargs) $(ann service logs --raw each | sort | xargs)" "done done done n1 n2 n3"

	operator account limit ann --containers 2 # which the six ended tasks do not count against
	ann service create -d --no-resolve-image --name idle --replicas 3 --rollback-monitor 100ms --init bb:1 sleep 1000
	barrier
	has "$(replicas)" idle=2/3
	has "$(ann service ps --no-trunc idle)" "its limit is 2"
	ann service scale -d idle=2
	ann service update -d --no-resolve-image --force --update-monitor 100ms --update-order start-first idle
	until_is 30 completed update_state idle # without room for one more, the old task stops first
	operator account limit ann --containers none

	ann service rollback -d idle
	until_is 30 rollback_completed update_state idle
	{ ann service logs -f --raw idle >"$C/followed" && echo end >>"$C/followed"; } &
	ann service update -q --no-resolve-image --update-monitor 100ms --args 'sh -c "echo new; exec sleep 1000"' idle
	until_is 10 completed update_state idle # docker waits for the tasks, not for this
	has "$(ann service inspect --pretty idle)" "update completed"
	has "$(ann node ps n1 n2 n3)" idle.1

	ann service create -d --no-resolve-image --name late -p 8480:80 --init bb:1 \
		sh -c 'until [ -e /tmp/go ]; do sleep 0.1; done; exec httpd -f'
	until_ok 20 eval 'ann exec "$(ann ps -qf name=^late.1)" sh -c ": >/tmp/go"'
	until_ok 20 eval 'operator state dump --json task/ | grep -q "\"listens\":true"'

	refused "already exists" ann service create -d --no-resolve-image --name idle bb:1 true
	refused "allow ann nesting" ann service create -d --no-resolve-image --cap-add SYS_ADMIN bb:1 true
	refused "is a task of a service" ann restart "$(ann ps -q | sed -n 1p)"
	refused "no such service" docker_at 1 service inspect idle
	ann service rm idle
	until_is 10 "new new end" xargs -a "$C/followed"
}
