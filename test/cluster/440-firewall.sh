# shellcheck shell=bash
# Firewall rules across nodes, judged by real connections.
# nodes 2

GUARD=(-l com.triton.firewall=on)
fwrule() { "$TRITON" fwrule "$@" --run-dir "$RUN/1"; }
fw_run() { docker_at 1 run -d --name "$2" -e "constraint:node==~n$1" "${@:3}" >/dev/null; }
fw_server() { # NODE NAME FLAG...
	fw_run "$@" --init bb:1 sh -c 'httpd -p 81 -h /tmp; httpd -f -h /tmp'
}
fw_netns() { docker_at 1 inspect -f '/proc/{{.State.Pid}}/ns/net' "$1"; }
fw_ip() { docker_at 1 inspect -f '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}' "$1"; }
fw_probe() { # NETNS HOST[:PORT]
	local status=0
	nsenter --net="$1" curl -s --noproxy '*' --connect-timeout 0.5 -m 5 -o /dev/null "$2" ||
		status=$?
	case $status in 0) echo open ;; 28) echo dropped ;; *) echo "error $status" ;; esac
}
fw_between() { fw_probe "$(fw_netns "$1")" "$(fw_ip "$2")"; } # CLIENT SERVER

test_random_rules_agree_with_the_model() {
	local idle=(--network dual bb:1 sleep 600) rounds=12
	[ ! "${TEST_LONG:-}" ] || rounds=150
	docker_at 1 network create --ipv6 dual
	fw_run 1 web1 -l role=web -p 8001:80 "${idle[@]}"
	fw_run 1 db1 -l role=db -l live=yes "${idle[@]}"
	fw_run 2 web2 -l role=web -l live=no "${idle[@]}"
	fw_run 2 db2 -l role=db -p 8002:80 "${idle[@]}"
	python3 test/cluster/lib/firewall-model.py "$RUN/1/docker.sock" "${SEED:-1}" $rounds \
		"10.77.0.1=/run/netns/$NS-1" "10.77.0.2=/run/netns/$NS-2"
}

test_rules_follow_containers_and_outlive_serve() {
	local id
	id=$(fwrule add --log 'FROM tag web TO tag db ALLOW tcp PORT 80')
	fw_server 1 db -l db --restart always "${GUARD[@]}"
	fw_server 2 web -l web
	fw_server 2 batch
	until_is 10 open fw_between web db
	is "$(fw_between batch db)" dropped
	is "$("$TRITON" fwrule log --json --run-dir "$RUN/2" | jq -r '.flows[] | .node + " " + .source')" "n1 $(fw_ip web)"
	"$TRITON" node drain n1 --run-dir "$RUN/1"
	until_is 20 "n2 true" docker_at 1 inspect -f '{{.Node.Name}} {{.State.Running}}' db
	"$TRITON" node activate n1 --run-dir "$RUN/1"
	node_stop 2
	until_is 10 open fw_between web db
	is "$(fw_between batch db)" dropped
	is "$(fwrule log --json | jq -c .missing)" '["n2"]'
	fwrule unguard db
	serve_start 2
	until_is 10 open fw_between batch db
	fwrule remove "$id"
}

test_a_guarded_container_keeps_names_and_published_ports() {
	docker_at 1 network create -o com.docker.network.bridge.enable_icc=false apart
	docker_at 1 network create later
	fw_server 2 site --network apart -p 8003:80 "${GUARD[@]}"
	until_is 10 open fw_probe "/run/netns/$NS-2" 10.77.0.1:8003
	fw_server 2 peer --network later
	docker_at 1 network connect later site
	has "$(docker_at 1 exec peer busybox nc -w 1 site 81 2>&1)" "timed out"
	has "$(docker_at 1 exec site wget -qO- peer:81 2>&1)" 404
	has "$(docker_at 1 exec site wget -qO- 10.77.0.2:8003 2>&1)" 404
}

test_a_guarded_container_does_not_run_without_br_netfilter() {
	cat >"$C/without-module" <<-END
		#!/bin/sh
		exec unshare -m --propagation slave "$TRITON" "\$@"
	END
	chmod +x "$C/without-module"
	node_stop 2
	TRITON=$C/without-module serve_start 2
	fw_server 2 early
	nsenter -m -n -t "$(serve_pid 2)" mount -t tmpfs none /proc/sys/net/bridge
	has "$(fw_server 2 late "${GUARD[@]}" 2>&1)" "must load the module br_netfilter"
	fwrule guard early
	until_is 20 "" docker_at 1 ps -q
	node_stop 2
}
