# shellcheck shell=bash
# The loss of the majority: what status says, and the way back with `triton recover`. Services are
# judged by requests to them.

recover() { on "$1" setsid -w "$TRITON" recover --data-dir "$C/$1/data" "${@:2}" 2>&1; } # NODE FLAG...
status() { "$TRITON" status --run-dir "$RUN/$1" "${@:2}" 2>/dev/null; }                  # NODE FLAG...
states() { status "$1" --json | jq -r '[.nodes[].state] | join(" ")'; }
page() { on "$1" curl -sf -m 2 "http://10.77.0.$1:$2/"; } # NODE PORT
lineage() { cat "$C/$1/data/state/log/lineage"; }

# Serves a token that it writes into its volume once.
stateful() { # NODE PORT
	on_node "$1" "s$2" --restart always -v "v$2:/v" -p "$2:80" bb:1 sh -c \
		'[ -e /v/index.html ] || cat /proc/sys/kernel/random/uuid >/v/index.html; exec httpd -f -h /v'
	until_ok 20 page "$1" "$2"
}

all_rejoined() {
	until_is 30 3 voters "$1"
	until_is 30 "up up up" states "$1"
}

test_a_survivor_keeps_its_data_and_the_old_voters_rejoin() {
	local one three late pid id text
	all_rejoined 1
	is "$(status 2 --json | jq -c '[.quorum, (.nodes[] | select(.memory_free > 0 and
		.disk_free > 0 and (.stale | not)) | .name)]')" '[true,"n1","n2","n3"]'
	docker_at 3 run --rm -e constraint:node==n3 bb:1 true
	stateful 1 8001
	stateful 3 8003
	docker_at 1 run -d --name moves --restart always -e constraint:node==~n2 -p 8002:80 bb:1 \
		sh -c 'echo moves >/tmp/index.html; exec httpd -f -h /tmp' >/dev/null
	one=$(page 1 8001) three=$(page 3 8003) id=$(cat "$C/3/data/node")
	pid=$(docker_at 3 inspect -f '{{.State.Pid}}' s8001)

	link_down 3
	until_ok 20 write_at 1 unseen 3
	stateful 1 8004 # acknowledged, but node 3 never hears of it
	late=$(page 1 8004)
	! text=$(status 3) || fail "status succeeds without a quorum"
	has "${text%%$'\n'*}" "NO QUORUM"
	has "$(grep '^n1 ' <<<"$text")" "? of"
	is "$(status 3 --json | jq -c '[.quorum, (.nodes[] | .state, .stale)]')" \
		'[false,"unreachable",true,"unreachable",true,"up",false]'
	is "$(page 3 8003)" "$three"

	refused "stop it first" recover 3 --yes
	node_stop 3
	has "$(recover 3 --yes)" "n3 is now the only voter"
	serve_start 3
	is "$(status_at 3 | jq -r '"\(.quorum) \(.state.voters) \(.state.node)"')" "true 1 $id"
	docker_at 3 restart -t 0 s8003 >/dev/null
	until_is 20 "$three" page 3 8003
	has "$(docker_at 3 start s8001 2>&1 || true)" "which is lost"
	write_at 3 recovered
	until_is 30 moves page 3 8002

	link_up 3 # the other two have had a leader all along
	all_rejoined 3
	for i in 1 2 3; do
		until_is 20 "$one" page $i 8001
		until_is 20 "$three" page $i 8003
		is "$(volumes_at $i | xargs)" "recovered v8001 v8003"
	done
	is "$(docker_at 1 inspect -f '{{.State.Pid}}' s8001)" "$pid"
	is "$(cat "$C"/1/data/fs/orphans/*/volumes/operator/v8004/_data/index.html)" "$late"
	! page 1 8004 || fail "a container that the state does not know still answers"
	node_stop 3
	until_ok 20 write_at 1 without-the-survivor
}

test_two_recoveries_stay_apart_until_one_yields() {
	local peer said
	all_rejoined 1
	node_stop 1
	refused "the majority is not gone" recover 1 --yes
	node_stop 2
	peer=$(awk '$1 == "peer" { print $2 }' "$RUN/3/roles")
	kill -STOP "$peer" # its port still accepts connections
	said=$(recover 1 --dry-run)
	kill -CONT "$peer"
	is "$(awk '$1 == "n3" { print $NF }' <<<"$said")" no "a hung node responds"
	node_stop 3
	refused "add --yes" recover 1
	has "$(recover 1 --dry-run)" "at revision"
	rm -r "$C/1/data/state/db" # as after a power loss
	for i in 1 2; do has "$(recover $i --yes)" "is now the only voter"; done
	has "$(recover 1 --yes)" "only voter already"
	for i in 1 2; do
		serve_start $i
		write_at $i "from$i"
	done
	has "$(status 1)" "Node n2: it was recovered separately"
	is "$(volumes_at 1) $(volumes_at 2)" "from1 from2"
	node_stop 2
	recover 2 --rejoin --yes
	serve_start 2
	until_is 20 from1 volumes_at 2
	serve_start 3
	all_rejoined 1
}

test_removed_voters_that_return_form_no_data_center() {
	all_rejoined 1
	for i in 2 3 1; do node_stop $i; done
	recover 1 --yes
	serve_start 1
	for i in 2 3; do "$TRITON" node remove n$i --run-dir "$RUN/1"; done
	link_down 1
	serve_start 2 &
	starting=$!
	serve_start 3
	wait $starting
	link_up 1
	for i in 2 3; do until_is 20 "$(lineage 1)" lineage $i; done
	! write_at 2 second || fail "the removed nodes accept changes"
	is "$(states 1)" up
	for i in 2 3; do
		node_stop $i
		node_forget $i
		join $i
	done
	all_rejoined 1
}
