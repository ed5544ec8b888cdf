# shellcheck shell=bash
# What stack files and clients that were written for Swarm rely on, as an ordinary account.
# shellcheck disable=SC2016

ann() { as ann "$@"; }
api() { # PATH [CURL FLAG...]
	on 1 curl -sS -m 20 --cacert "$A/ca.pem" --cert "$A/ann/cert.pem" --key "$A/ann/key.pem" \
		"https://127.0.0.1:2376$1" "${@:2}"
}
create() { # NAME FLAG...: a web server that answers with the name
	ann service create -d --no-resolve-image --name "$1" --stop-grace-period 0s \
		--update-monitor 100ms --restart-delay 100ms "${@:2}" bb:1 \
		sh -c "echo $1 >/tmp/index.html; exec httpd -f -h /tmp"
}
nodes_of() { # SERVICE: the node of each running task
	ann service ps -f desired-state=running --format '{{.Node}} {{.CurrentState}}' "$1" |
		awk '$2 == "Running" { print $1 }' | sort | xargs
}
errors_of() { ann service ps --no-trunc --format '{{.Error}}' "$1"; }
fails_with() { errors_of "$1" | grep -F "$2"; } # SERVICE WORDS
task_of() { ann ps -q -f "label=com.docker.swarm.service.name=$1" | grep .; }
page() { on 1 curl -sf -m 2 "http://10.77.0.$1:8080/"; } # NODE

begin() {
	[ -e "$A/ann" ] || { accounts_begin && account ann; }
	ann service ls -q | while read -r id; do ann service rm "$id" </dev/null; done
}

test_tasks_are_spread_over_racks_and_constraints_are_swarms() {
	begin
	docker_at 1 node update --label-add rack=a --label-add db=true n1
	docker_at 1 node update --label-add rack=a n2
	docker_at 1 node update --label-add rack=b n3
	create racks --replicas 4 --placement-pref spread=node.labels.rack
	create capitals --mode global --constraint 'node.labels.db != True' --constraint 'node.hostname!=N2'
	create address --replicas 2 --constraint node.ip==10.77.0.2/31 --constraint node.ip!=10.77.0.3
	has "$(create zones --replicas 3 --placement-pref spread=node.labels.zone \
		--placement-pref spread=node.id 2>&1)" "spread=node.id has no effect"
	until_is 30 "n1 n2 n3 n3" nodes_of racks
	until_is 30 n3 nodes_of capitals
	until_is 30 "n2 n2" nodes_of address
	until_is 30 "n1 n2 n3" nodes_of zones
	ann service update -d --force --update-parallelism 0 --update-order start-first racks
	until_is 30 completed ann service inspect -f '{{.UpdateStatus.State}}' racks
	is "$(nodes_of racks)" "n1 n2 n3 n3"
}

test_services_share_a_host_port_on_different_nodes() {
	local port=mode=host,published=8080,target=80
	begin
	account eve
	create one -p $port --constraint node.hostname==n1
	create two -p $port --mode global --constraint node.hostname!=n3
	create late --constraint node.hostname==n2
	until_is 30 one page 1
	until_is 30 two page 2
	until_ok 30 fails_with two "host port in use by another service"
	until_is 30 n2 nodes_of late
	refused "already in use on a node of this service" ann service update -d --publish-add $port late
	refused "already in use" create ingress -p 8080:80
	refused "already in use" ann service update -d --publish-rm 80 --publish-add 8080:80 one
	refused "already in use" as eve service create -d --no-resolve-image -p $port bb:1 true

	ann service rm one
	until_is 30 two page 1
	create three -p $port --constraint node.hostname==n3
	until_is 30 three page 3
	ann service rm three
	refused "already in use" as eve service create -d --no-resolve-image -p $port bb:1 true
	ann service rm two
	create ingress -p 8080:80
	until_is 30 ingress page 3
}

deploy() {
	ann stack deploy --resolve-image never --detach -c - shop <<END
version: "3.8"
services:
  web:
    image: bb:1
    command: sleep 1000
    stop_grace_period: 0s
    hostname: '{{index .Service.Labels "com.docker.stack.namespace"}}-{{.Task.Slot}}'
    environment: {ROLE: '{{if eq .Task.Slot "1"}}primary{{else}}replica{{end}}'}
    secrets: [word, {source: url, target: /etc/url}]
    configs: [settings, dashboard]
    volumes: ["data:/data"]
    deploy:
      placement: {constraints: [node.hostname == n2], preferences: [spread: node.labels.rack]}
      update_config: {monitor: 100ms}
volumes: {data: {name: '{{index .Service.Labels "com.docker.stack.namespace"}}_{{.Task.Slot}}'}}
secrets:
  word: {file: $C/word}
  url: {file: $C/url, template_driver: golang}
configs:
  settings: {file: $C/settings, template_driver: golang}
  dashboard: {file: $C/dashboard}
END
}
rendered() { ann exec "$(task_of shop_web)" sh -c 'hostname; cat /etc/url /settings' | xargs; }
state() { ann service inspect shop_web | jq '.[] | del(.Version)' && ann ps -aq; }
version() { ann service inspect -f '{{.Version.Index}}' shop_web; }

test_templates_are_rendered_for_the_task_alone() {
	local before version
	begin
	printf hunter2 >"$C/word"
	echo 'db://{{secret "word"}}@{{.Node.Hostname}}' >"$C/url"
	echo '{{env "ROLE"}} {{.Service.Name}} {{secret "word"}}' >"$C/settings"
	head -c 1024000 /dev/zero >"$C/dashboard"
	deploy
	until_is 30 "shop-1 db://hunter2@n2 primary shop_web hunter2" rendered
	ann volume inspect shop_1
	is "$(ann exec "$(task_of shop_web)" busybox wc -c /dashboard)" "1024000 /dashboard"
	is "$(ann config inspect -f '{{.Spec.Templating.Name}}' shop_settings)" golang

	printf hunter3 >"$C/word"
	deploy
	until_is 30 "shop-1 db://hunter3@n2 primary shop_web hunter3" rendered
	until_is 30 completed ann service inspect -f '{{.UpdateStatus.State}}' shop_web
	before=$(state) version=$(version)
	deploy
	is "$(version)" $((version + 1))
	is "$(state)" "$before" "an unchanged file has changed something"

	echo '{{secret (secret "word")}}' | ann config create --template-driver golang wrong -
	create wrong --config wrong --secret source=shop_word,target=word
	until_ok 30 fails_with wrong "/wrong: line 1 of the template: the service has no secret"
	{
		api /services && api /tasks && api /secrets && api /configs | jq '.[].Spec.Data | @base64d'
		ann inspect "$(task_of shop_web)" && ann export "$(task_of shop_web)"
		ann events --since 0 --until "$EPOCHSECONDS"
	} >"$C/visible"
	is "$(grep -rlsD skip 'hunter[23]' "$C/visible" "$C"/[123] "$RUN")" ""

	refused "line 2 of the template" ann secret create --template-driver golang bad - <<<$'a\n{{b}}'
	refused "must have 1 to 1024000" ann config create large - < <(head -c 1024001 /dev/zero)
	refused "must have 1 to 512000" ann secret create large "$C/dashboard"
}

test_nodes_networks_and_the_swarm_have_what_clients_read() {
	begin
	is "$(api /nodes | jq -r '.[] | .Status.Addr, .ManagerStatus.Addr' | sort | xargs)" \
		"10.77.0.1 10.77.0.1:2377 10.77.0.2 10.77.0.2:2377 10.77.0.3 10.77.0.3:2377"
	is "$(ann node ls --format '{{.ManagerStatus}}' | sort | xargs)" "Leader Reachable Reachable"
	api /swarm | jq -e '.Spec | .TaskDefaults and .Raft and .Dispatcher and .CAConfig and .EncryptionConfig'

	scopes() { ann network inspect -f '{{.Scope}}' bridge net wide | xargs; }
	ann network create --scope swarm wide
	is "$(scopes)" "local local swarm"
	create plain --replicas 0
	create joined --replicas 0 --network net --endpoint-mode dnsrr
	is "$(scopes)" "swarm swarm swarm"
	is "$(ann info -f '{{.Swarm.NodeAddr}} {{len .Swarm.RemoteManagers}}')" "10.77.0.1 3"

	refused "triton datacenter set encryption on" ann network create -d overlay -o encrypted safe
}

# docker-py's update and scale read with insertDefaults, and write the result back.
test_a_client_that_writes_the_defaults_back_keeps_tasks_off_one_volume() {
	begin
	ann service create -d --no-resolve-image --name db --stop-grace-period 0s bb:1 sleep 1000
	until_ok 30 task_of db
	on 1 env -i DOCKER_HOST=tcp://127.0.0.1:2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$A/ann" \
		/usr/bin/python3 -W ignore - <<'END'
import docker
client = docker.from_env()
def order(): return client.api.inspect_service("db", insert_defaults=True)["Spec"]["UpdateConfig"]["Order"]
client.services.get("db").scale(1)
assert order() == "start-first"
client.services.get("db").update(mounts=["rows:/data:rw"])
assert order() == "stop-first"
END
}
