# shellcheck shell=bash
# nodes 0
# A service restarts its tasks when the record of their container changes, also by a new field.

ann() { as ann "$@"; }
tasks() { ann ps -q --no-trunc | sort; }
count() { tasks | wc -l; }

deploy() {
	echo word >"$C/word"
	ann stack deploy --resolve-image never --detach -c - shop <<END
version: "3.9"
x-app: &app {image: "bb:1", command: httpd -f, stop_grace_period: 0s}
services:
  db:
    <<: *app
    hostname: "db-{{ .Task.Slot }}"
    environment: {NODE: "{{.Node.Hostname}}", BRACES: "{{ open"}
    volumes: ["rows:/rows", "slot:/slot", /anonymous, {type: tmpfs, target: /scratch}]
    secrets: [{source: word, target: other, uid: "5", mode: 0400}]
    configs: [word]
    healthcheck: {test: "true", interval: 1s}
    ulimits: {nofile: 4096}
    sysctls: {net.core.somaxconn: 1024}
    cap_drop: [NET_RAW]
    extra_hosts: ["old:10.0.0.1"]
    logging: {driver: json-file, options: {max-size: 1m}}
    deploy:
      resources: {limits: {memory: 100M, cpus: "0.5"}}
      placement: {constraints: [node.role == manager, node.labels.x != y]}
  web:
    <<: *app
    ports: ["8000:80", {mode: host, published: 8001, target: 80}]
    networks: {default: {aliases: [www]}, back: {}}
    volumes: ["shared:/shared:ro", "/var/run/docker.sock:/var/run/docker.sock"]
    labels: {a: b}
    deploy: {mode: global, labels: {c: d}, update_config: {order: start-first}}
networks: {back: {internal: true}}
volumes:
  rows: {driver_opts: {snapshot: 1h, keep: 3}}
  slot: {name: "slot-{{.Task.Slot}}"}
  shared: {driver: tritonnfs}
secrets: {word: {file: $C/word}}
configs: {word: {file: $C/word}}
END
}

test_a_stack_of_the_last_release_stays_as_it_is() {
	local released before
	released=$("$ROOT/test/compat/build-release" 8c67e3e) || skip "it needs the git history"
	cp "$released/triton" "$TRITON-released"
	NODES=1 TRITON=$TRITON-released cluster_create
	accounts_begin
	account ann
	deploy
	until_is 30 2 count
	node_stop 1
	serve_start 1
	before=$(tasks && ann service inspect shop_db shop_web | jq '.[] | del(.Version)')
	until_ok 20 deploy
	diff <(echo "$before") <(tasks && ann service inspect shop_db shop_web | jq '.[] | del(.Version)')
}
