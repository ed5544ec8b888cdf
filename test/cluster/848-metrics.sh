# shellcheck shell=bash
# Metrics, through Debian's Prometheus.
. test/cluster/lib/registry.sh

metrics_setup() { # LOGIN [FLAG...]: writes $C/metrics-LOGIN
	on 1 env -u SSH_AUTH_SOCK HOME="$C" "$TRITON" metrics setup -y -k "$A/$1/key.pem" \
		--dir "$C/metrics-$1" https://10.77.0.1:8443 "${@:2}"
}

metrics_accounts() {
	[ ! -d "$C/metrics-boss" ] || return 0
	accounts_begin
	account ann
	account boss
	"$TRITON" account operator boss on --run-dir "$RUN/1"
	metrics_setup ann
	is "$(metrics_setup boss --json | jq -c '[.account, .operator, .config]')" \
		"[\"boss\",true,\"$C/metrics-boss/prometheus.yml\"]"
}

scrape() { # LOGIN PATH [CURL-ARGUMENT...]
	local dir=$C/metrics-$1
	on 1 curl -sS -m 30 --noproxy '*' --cacert "$dir/ca.pem" --cert "$dir/cert.pem" \
		--key "$dir/key.pem" "https://10.77.0.1:${PORT:-9163}$2" "${@:3}"
}

promql() { # EXPRESSION: the first value
	on 1 curl -sf --noproxy '*' http://127.0.0.1:9090/api/v1/query --data-urlencode "query=$1" |
		jq -r '.data.result[0].value[1]'
}
has_samples() { [[ $(promql "count($1)") == [1-9]* ]]; }

test_an_account_reads_its_own_containers_and_no_more() {
	local id node
	metrics_accounts
	as ann run -d --name web -m 128m --cpus 0.25 -l triton.cmon.groups=a,b \
		-e constraint:node==n3 bb:1 sleep 999
	as ann create --name idle bb:1 true
	is "$(scrape ann /v1/discover | jq -c '[.containers[] | .vm_alias, .groups]')" '["web",["a","b"]]'
	is "$(scrape ann '/v1/discover?groups=c')" '{"containers":[]}'
	is "$(scrape boss /v1/discover)" '{"containers":[]}'
	read -r id node < <(scrape ann '/v1/discover?groups=c%2Cb' |
		jq -r '.containers[] | "\(.vm_uuid) \(.server_uuid)"')
	is "$(scrape ann "/metrics?id=$id" | grep -E '^(mem_limit|cpucap_limit|triton_.*tasks)' | xargs)" \
		"mem_limit 134217728 triton_container_tasks 1 cpucap_limit_percentage 25"
	has "$(scrape ann /metrics -H "Host: $id.cmon.example:9163")" 'net_agg_bytes_in{interface="eth0"}'
	has "$(scrape ann /metrics?id=idle)" "error 404"
	has "$(scrape boss "/metrics?id=$id")" "error 404"
	has "$(scrape ann "/metrics?id=$node")" "error 404"
	has "$(scrape boss "/metrics?id=$node")" triton_node_memory_bytes
	has "$(scrape boss /v1/gz/discover)" "\"$node\",\"server_hostname\":\"n3\""
	for path in /metrics /v1/gz/discover /v1/gz/targets; do has "$(scrape ann $path)" "error 403"; done
	has "$(on 1 curl -sk --noproxy '*' https://10.77.0.1:9163/metrics)" "error 401"
	has "$(PORT=2376 scrape ann /containers/json)" "not for Docker"
	has "$(PORT=2376 scrape boss /triton/v1/status)" "not for Docker"

	as ann service create -d --no-resolve-image --name shop --replicas 0 bb:1 true
	as boss service create -d --no-resolve-image --name own --replicas 0 bb:1 true
	is "$(scrape ann /metrics/services | grep desired)" \
		'triton_service_tasks{account="ann",stack="",service="shop",state="desired"} 0'
	is "$(scrape boss /metrics/services | grep -c desired)" 2 "an operator sees all accounts"
	as ann service rm shop
	as boss service rm own

	echo "# edited" >>"$C/metrics-ann/prometheus.yml"
	has "$(metrics_setup ann)" "Kept prometheus.yml"
	grep -q edited "$C/metrics-ann/prometheus.yml"
	as ann rm -f web idle
	"$TRITON" account disable ann --run-dir "$RUN/1"
	has "$(scrape ann /v1/discover)" "error 401"
}

node_metric() { scrape boss /metrics | sed -n "s/^triton_$1 //p"; } # NAME

test_a_node_counts_pulled_bytes_and_flushes() {
	local image=127.0.0.1:5000/app flushes size
	command -v docker-registry >/dev/null || skip "docker-registry is missing; run packaging/deps"
	metrics_accounts
	registry_on_node_1
	flushes=$(node_metric state_fsync_seconds_count)
	tar -c README.md | docker_at 1 import - $image
	docker_at 1 push $image
	is "$(node_metric pull_bytes_total)" 0
	as boss pull $image
	as boss pull $image
	size=$(on 1 curl -sf --noproxy '*' http://127.0.0.1:5000/v2/app/manifests/latest \
		-H 'Accept: application/vnd.docker.distribution.manifest.v2+json' \
		-H 'Accept: application/vnd.oci.image.manifest.v1+json' | jq '.layers[0].size')
	is "$(node_metric pull_bytes_total)" "$size"
	[ "$(node_metric state_fsync_seconds_count)" -gt "$flushes" ]
}

test_the_npm_client_makes_a_certificate_for_metrics() {
	local client=$ROOT/build/cache/cloudapi/node_modules/triton/bin/triton dir=$C/metrics-npm
	[ -e "$client" ] || skip "npm's triton is missing; run packaging/deps"
	metrics_accounts
	mkdir -p "$dir/.ssh"
	cd "$dir" || return
	cp "$A/ca.pem" .
	ssh-keygen -q -t ecdsa -N '' -C npm -f id
	"$TRITON" key add boss id.pub --run-dir "$RUN/1"
	on 1 env HOME="$dir" NODE_EXTRA_CA_CERTS=ca.pem NO_PROXY='*' no_proxy='*' SDC_ACCOUNT=boss \
		SDC_URL=https://10.77.0.1:8443 SDC_KEY_ID="$(ssh-keygen -lf id | cut -d' ' -f2)" \
		ssh-agent -a "$RUN/.agent" sh -c "trap 'ssh-agent -k' EXIT
			ssh-add id && timeout 120 node '$client' profile cmon-certgen -y"
	mv cmon-boss-cert.pem cert.pem
	mv cmon-boss-key.pem key.pem
	has "$(scrape npm /v1/discover)" '{"containers":['
	has "$(PORT=2376 scrape npm /containers/json)" "not for Docker"
}

test_prometheus_scrapes_three_nodes_and_raises_alerts() {
	local dir=$C/metrics-boss expression
	command -v promtool >/dev/null || skip "Prometheus is missing; run packaging/deps"
	metrics_accounts
	promtool check config "$dir/prometheus.yml" "$C/metrics-ann/prometheus.yml"
	promtool test rules test/cluster/lib/alerts-test.yml
	as boss run -d --name db -m 128m -e constraint:node==n2 bb:1 sleep 999
	as boss service create -d --no-resolve-image --name nowhere --constraint node.labels.gpu==yes bb:1 true
	scrape boss /metrics | promtool check metrics
	scrape boss /metrics/services | promtool check metrics

	sed 's/15s/4s/g' "$dir/prometheus.yml" >"$dir/quick.yml"
	nsenter --net="/run/netns/$NS-1" timeout 600 prometheus --config.file="$dir/quick.yml" \
		--storage.tsdb.path="$dir/data" --web.listen-address=127.0.0.1:9090 --log.level=warn &
	# shellcheck disable=SC2064
	trap "kill $!" EXIT
	until_is 40 5 promql 'sum(up)'
	until_is 20 134217728 promql 'mem_limit{instance="db"}'
	until_is 20 1 promql 'sum(triton_state_leader)'
	until_is 20 1 promql 'triton_containers{state="running"}'
	until_ok 20 has_samples 'ALERTS{alertname="TritonServiceShortOfTasks",service="nowhere"}'
	until_ok 20 has_samples 'triton_problem{type="service",severity="critical",account="boss",name="nowhere"}'
	while read -r expression; do
		until_ok 20 has_samples "${expression//\$__rate_interval/1m}"
	done < <(jq -r '.panels[].targets[].expr' "$dir/grafana-dashboard.json")

	link_down 3
	until_ok 40 has_samples 'ALERTS{alertname="TritonNodeLost",node="n3"}'
	link_down 2
	until_ok 40 has_samples 'ALERTS{alertname="TritonNoLeader"}'
	has "$(scrape boss /metrics)" 'triton_node_up{node="n3"} 0'
}
