# shellcheck shell=bash disable=SC2016
# nodes 0
# Long work ends even if the client or the node that began it dies.
. test/cluster/lib/tenant.sh

at() { "$TRITON" "${@:2}" --run-dir "$RUN/$1"; } # NODE ARGUMENT...
intents() { at 1 state dump --json intent/ | jq -r .value.name; }
is_suspended() { operator account list --json | jq -r '.[] | select(.login == "ann").suspended'; }
running() { as "$1" ps --format '{{.Names}}' | sort | xargs; }

intents_begin() {
	[ -e "$C/1" ] || NODES=3 cluster_create
	tenant_begin
}

# Its resumption waits for `first`, which never becomes healthy.
slow_to_resume() {
	ann run -d --name first --init -e constraint:node==n1 --health-cmd 'exit 1' --health-start-period 1h bb:1 sleep 1000
	ann run -d --name second --init --network container:first bb:1 sleep 1000
	operator account suspend ann
}

test_a_suspension_overtakes_a_resumption() {
	intents_begin
	slow_to_resume
	at 2 account resume ann >"$C/resume" 2>&1 &
	until_is 20 first running ann
	operator account suspend ann
	if wait $!; then fail "the resumption has succeeded"; fi
	grep -E "has been suspended meanwhile|has taken the place of this one" "$C/resume"
	is "$(is_suspended) $(intents)" "true "
	at 2 account resume ann &
	until_ok 20 ann rm -f second first
	wait $!
}

test_another_manager_finishes_a_removal() {
	intents_begin
	account bob
	as bob run -d --name stubborn -e constraint:node==n1 --stop-timeout 3 bb:1 sh -c 'trap "" TERM; sleep 1000'
	kill -STOP "$(role_pid 1 node)"
	at 3 account rm bob --force --yes &
	until_is 20 bob intents
	kill -9 "$(role_pid 3 api)" "$(serve_pid 3)"
	kill -CONT "$(role_pid 1 node)"
	until_is 60 "" intents
	refused "no account bob" operator account show bob
	serve_start 3
	until_ok 30 none_is_lost
}

test_a_gathering_goes_on_after_its_first_request() {
	local node
	intents_begin
	for node in n1 n2 n3; do volume_on $node "split_$node" --label com.docker.stack.namespace=split; done
	service split_web --label com.docker.stack.namespace=split --replicas 0 \
		--mount src=split_n1,dst=/1 --mount src=split_n2,dst=/2 --mount src=split_n3,dst=/3
	on 1 curl -sf --cacert "$A/ca.pem" --cert "$A/ann/cert.pem" --key "$A/ann/key.pem" -X POST \
		"https://10.77.0.1:2376/triton/v1/projects/split/gather?node=n1"
	until_is 60 "" intents
	is "$(laptop volume list --json | jq -r 'map(.node) | unique | join(" ")')" n1
}

# The container takes its time to stop, and the volume moves only after that.
test_a_node_is_removed_after_its_client_was_killed() {
	local client
	intents_begin
	volume_on n3 books -o snapshot=1h -o failover=snapshot
	laptop volume snapshot books first
	ann run -d --name reader --restart always --stop-timeout 5 -v books:/d bb:1 sh -c 'trap "" TERM; sleep 1000'
	"$TRITON" node remove n3 --force --run-dir "$RUN/1" 2>"$C/said" &
	client=$!
	until_is 20 n3 intents
	kill $client
	until_is 60 "" intents
	grep "the data center finishes" "$C/said"
	is "$(operator node list --json | jq -r 'map(.node.name) | sort | join(" ")')" "n1 n2"
	is "$(ann run --rm -v books:/d bb:1 cat /d/file)" books
}
