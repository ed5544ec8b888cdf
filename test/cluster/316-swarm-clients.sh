# shellcheck shell=bash
# nodes 2
# Programs that were written for Swarm, as an ordinary account. Each gets that account's address and
# certificate, and nothing else of the environment.

CLIENTS=$ROOT/build/cache/swarm-clients
FILES=$ROOT/test/cluster/swarm-clients
ENVIRONMENT=(env -i PATH="$CLIENTS/bin:$PATH" LC_ALL=C.UTF-8 DOCKER_HOST=tcp://127.0.0.1:2376
	DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$A/ann")

ann() { as ann "$@"; }
client() { on 1 "${ENVIRONMENT[@]}" HOME="$PWD" timeout 300 "$@" </dev/null; }
get() { on 1 curl -sf -m 5 --noproxy '*' "$@"; }

begin() { # PROGRAM
	PATH=$CLIENTS/bin:$PATH command -v "$1" >/dev/null || skip "$1 is missing; run packaging/deps"
	[ -e "$A/ann" ] || { accounts_begin && account ann; }
	ann service ls -q | while read -r id; do ann service rm "$id" </dev/null; done
	cd "$(mktemp -d "$C/client.XXXXXX")" || return
}

in_background() { # PROGRAM ARGUMENT...: until the test ends
	nsenter --net="/run/netns/$NS-1" "${ENVIRONMENT[@]}" HOME="$PWD" timeout 300 "$@" >log 2>&1 </dev/null &
	# shellcheck disable=SC2064
	trap "kill $!; tail -5 log" EXIT
}

web() { # NAME FLAG...: it answers with its name, also at /metrics
	ann service create -d --no-resolve-image --name "$1" --stop-grace-period 0s "${@:2}" bb:1 \
		sh -c "echo $1 >/tmp/index.html; echo '$1 1' >/tmp/metrics; exec httpd -f -h /tmp"
}

# Traefik runs as a task, in a network with the others, as it does in a Swarm.
test_traefik_routes_to_services_on_any_network() {
	local name network
	begin traefik
	mkdir image && cp "$CLIENTS/bin/traefik" image
	cp -L --parents "$(readelf -l image/traefik | grep -o '/lib.*/ld-[^]]*')" image # it needs only the loader
	tar -C image -c . | ann import - traefik
	ann network create -d overlay wide
	for name in wide:wide plain:net usual:bridge; do
		network=${name#*:} name=${name%:*}
		[ "$network" != bridge ] || network=
		web "$name" --replicas 2 ${network:+--network "$network"} \
			-l "traefik.http.routers.$name.rule=Host(\`$name\`)" \
			-l "traefik.http.services.$name.loadbalancer.server.port=80"
	done
	ann service create -d --no-resolve-image --name proxy --stop-grace-period 0s -p 8000:80 -p 8080:8080 \
		--network wide --network net --network bridge \
		--mount type=bind,src=/var/run/docker.sock,dst=/var/run/docker.sock \
		traefik /traefik --global.checkNewVersion=false --global.sendAnonymousUsage=false \
		--api.insecure --entrypoints.web.address=:80 --providers.swarm.refreshSeconds=1
	servers() {
		get http://10.77.0.2:8080/api/http/services |
			jq -r '.[] | select(.provider == "swarm") | "\(.name):\(.loadBalancer.servers | length)"' | xargs
	}
	trap 'ann service ps --no-trunc proxy; ann service logs -n 5 proxy' EXIT
	until_is 40 "plain@swarm:2 usual@swarm:2 wide@swarm:2" servers
	for name in wide plain usual; do until_is 20 "$name" get -H "Host: $name" http://10.77.0.2:8000/; done
	ann service scale -d wide=3
	ann service rm plain
	until_is 40 "usual@swarm:2 wide@swarm:3" servers
}

test_prometheus_finds_nodes_services_and_tasks() {
	local role
	begin prometheus
	web agent --mode global -p mode=host,published=9100,target=80
	web shop -p 8000:80 --network net
	echo "{global: {scrape_interval: 1s}, scrape_configs: [" >prometheus.yml
	for role in nodes services tasks; do
		echo "{job_name: $role, dockerswarm_sd_configs: [{host: 'https://127.0.0.1:2376', role: $role,
			port: 9100, refresh_interval: 1s, tls_config:
			{ca_file: $A/ca.pem, cert_file: $A/ann/cert.pem, key_file: $A/ann/key.pem}}]},"
	done | tr -d '\t' >>prometheus.yml
	echo "]}" >>prometheus.yml
	in_background prometheus --config.file=prometheus.yml --storage.tsdb.path=data \
		--web.listen-address=127.0.0.1:9090
	targets() { # JOB FILTER
		get http://127.0.0.1:9090/api/v1/targets |
			jq -r "[.data.activeTargets[] | select(.labels.job == \"$1\") | $2] | sort | join(\" \")"
	}
	until_is 40 "10.77.0.1:9100=up 10.77.0.2:9100=up" targets nodes '.labels.instance + "=" + .health'
	is "$(targets nodes '.discoveredLabels.__meta_dockerswarm_node_manager_leader // empty')" "false true"
	until_is 40 "10.77.0.1:9100 10.77.0.2:9100" targets tasks \
		'select(.health == "up") | .labels.instance'
	has "$(targets tasks '.discoveredLabels | .__meta_dockerswarm_service_name + "@" + .__meta_dockerswarm_network_name')" shop@net
	until_is 40 "shop@net:8000" targets services '.discoveredLabels | select(.__meta_dockerswarm_service_name == "shop") |
		"shop@" + .__meta_dockerswarm_network_name + ":" + (.__address__ | split(":")[1])'
}

changes() { # VARIABLE=VALUE...: the tasks of the playbook that have changed something
	client ansible-playbook -i localhost, -c local -e "ansible_python_interpreter=/usr/bin/python3 $*" \
		-v --diff "$FILES/${PLAYBOOK:-playbook}.yml" >log 2>&1 || { tail -5 log | cut -c1-2000; return; }
	awk -F'[][]' '/^TASK/ { task = $2 } /^changed/ { print task }' log | xargs
}

test_ansible_leaves_its_containers_alone() {
	begin ansible-playbook
	is "$(PLAYBOOK=containers changes)" "network volume image usual capped"
	is "$(PLAYBOOK=containers changes)" "" "$(grep '^[-+]' log)"
	ann rm -f usual capped
}

test_ansible_makes_each_change_once() {
	begin ansible-playbook
	is "$(changes release=1 state=present)" "network secret config service"
	is "$(changes release=1 state=present)" "" "$(grep ^changed log | cut -c1-1000)"
	until_is 30 "1 word" get http://10.77.0.2:8000/
	is "$(changes release=2 state=present)" service
	until_is 30 "2 word" get http://10.77.0.2:8000/
	is "$(changes release=2 state=present)" ""
	is "$(changes release=2 state=absent)" service
}

test_opentofu_creates_updates_and_destroys() {
	begin tofu
	cp "$FILES/main.tf" .
	ann tag bb:1 127.0.0.1:1/bb:1
	apply() { # RELEASE
		client tofu apply -no-color -auto-approve -var "release=$1"
		until_is 30 "$1 word" get http://10.77.0.2:8000/
		client tofu plan -no-color -detailed-exitcode -var "release=$1"
	}
	client tofu init -no-color -plugin-dir="$CLIENTS/plugins"
	apply 1
	apply 2
	client tofu destroy -no-color -auto-approve -var release=2
	is "$(ann service ls -q)$(ann secret ls -qf name=tofu)$(ann config ls -qf name=tofu)" ""
	is "$(ann network ls -qf name=tofu)$(ann volume ls -qf name=tofu)$(ann ps -aq)" ""
}
