# shellcheck shell=bash disable=SC1091,SC2154
# `triton status --wait`. These tests never poll: each reads once, directly after the barrier.
. test/cluster/lib/people.sh

settle() { laptop status --wait >"$C/status"; }
replicas() { ann service ls --format '{{.Name}}={{.Replicas}}' | sort | xargs; }
node_of() { ann ps -f "name=^$1$" --format '{{.Label "com.triton.node"}}'; }
holds_network() { grep -c "$RUN/[123]/.*${1:0:12}" /proc/self/mountinfo || true; } # ID
node_signal() { awk '$2 { print $2 }' "$RUN/$2/roles" | xargs kill "-$1"; }        # SIGNAL NODE

test_what_was_asked_for_is_done() {
	local id
	tenant_begin
	id=$(ann network create back)
	ann run -d --name web --network back -e constraint:node==n2 --init bb:1 sleep 1000
	ann run -d --rm --name brief --network back -e constraint:node==n3 --init bb:1 sleep 1000
	ann kill brief
	settle
	is "$(ann ps -a --format '{{.Names}} {{.State}}')" "web running"
	has "$(cat "$C/status")" "Account      ann"
	[ "$(holds_network "$id")" -gt 0 ]
	ann rm -f web
	ann network rm back
	settle
	is "$(holds_network "$id")" 0

	service app --replicas 3
	ann run -d --name mover --restart always -e 'constraint:node==~n3' --init bb:1 sleep 1000
	settle
	is "$(nodes_of app) $(node_of mover)" "n1 n2 n3 n3"
	operator node drain n3
	settle
	is "$(nodes_of app | tr 2 1) $(node_of mover | tr 2 1)" "n1 n1 n1 n1"
	ann rm -f mover

	operator node drain n2
	volume_on n1 data
	laptop volume snapshot data one
	barrier
	is "$(only_copies_total)" 0 "objects without their copy on a drained node"
	echo new >"$C/new" && tar -C "$C" -c new | ann import - new:1
	operator node activate n2
	operator node activate n3
	is "$(operator status --wait --json | jq -c '[.busy, .quorum]') $(only_copies_total)" "[[],true] 0"
	is "$(operator state dump --json H/ | grep -c "/ann/$(ann inspect -f '{{.Id}}' new:1)")" 2
}

test_a_deploy_ends_without_its_client() {
	people_begin
	mkdir -p "$PEOPLE/owner/shop" && cd "$PEOPLE/owner/shop" || exit
	echo 'services: {web: {image: "bb:1", init: true, command: httpd -f, deploy: {replicas: 2}}}' >compose.yaml
	coproc { exec nsenter --net="/run/netns/$NS-1" env HOME="$PEOPLE/owner" "$TRITON" deploy -y 2>&1; }
	sed "/has begun/q" <&"${COPROC[0]}"
	kill -KILL "$COPROC_PID"
	settle
	is "$(replicas)" shop_web=2/2
	has "$(laptop project list --json)" '"release":1'
}

test_an_account_waits_only_for_its_own_and_not_for_crashes() {
	tenant_begin
	account bob
	as bob service create -d --no-resolve-image --name slow --init --health-cmd true --health-interval 1h bb:1 sleep 1000
	ann run -d --name crashes --restart always bb:1 sh -c 'exit 1'
	ann service create -d --no-resolve-image --name fails --restart-delay 1ms bb:1 sh -c 'exit 1'
	is "$(laptop status --wait --json | jq -c '[.account, .busy]')" '["ann",[]]'
	refused "Service slow of account bob is busy: a task is" operator status --wait --timeout 100ms
	has "$out" "Data center" "still busy after 100ms"
	as bob service rm slow
	ann rm -f crashes

	refused "--timeout limits --wait" operator status --timeout 1s
	refused "--timeout 2h is no time between" operator status --wait --timeout 2h
}

test_a_frozen_node_is_named_until_it_is_lost() {
	local frozen=3 leads
	tenant_begin
	barrier
	leads=$(leader)
	[ "$leads" != 3 ] || frozen=2
	kill -STOP "$(role_pid "$leads" scheduler)"
	refused "Node n$leads is busy: its scheduler" laptop status --wait --timeout 1ms
	kill -CONT "$(role_pid "$leads" scheduler)"

	kill -STOP "$(role_pid $frozen node)"
	refused "Node n$frozen is busy: it does not respond" operator status --wait --timeout 100ms
	settle # ann has nothing there

	node_signal STOP $frozen
	barrier
	is "$(ann node inspect -f '{{.Status.State}}' "n$frozen")" down
	service app --replicas 2
	settle
	is "$(replicas)" app=2/2
	node_signal CONT $frozen
}
