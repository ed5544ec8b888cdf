# shellcheck shell=bash
# What becomes of services when a node, the quorum or serve is lost, judged by requests to them.

STOP_LABEL=(-l com.triton.on-partition=stop)

# Container sPORT serves a token that is new with each start. Its init ignores SIGTERM.
service_start() { # NODE PORT IMAGE [FLAG...]
	local i
	until_is 20 0 status_field 1 '[.nodes[] | select(.state == "lost")] | length'
	docker_at "$1" run -d --name "s$2" --restart always -e "constraint:node==~n$1" -p "$2:80" \
		"${@:4}" "$3" sh -c "cat /proc/sys/kernel/random/uuid >/tmp/index.html
			httpd -h /tmp; exec sleep $$$2" >/dev/null
	for i in $(seq "$NODES"); do until_ok 20 token_at "$i" "$2"; done
}
token_at() { on "$1" curl -sf -m "${3:-1}" "http://10.77.0.$1:$2/"; } # NODE PORT [SECONDS]
is_replaced() { # NODE PORT TOKEN
	local now
	now=$(token_at "$1" "$2") && [ "$now" != "$3" ]
}
instances() { pgrep -fc "^sleep $$$1\$" || true; } # PORT
instance_addresses() { # PORT: how many different ones
	pgrep -f "^sleep $$$1\$" | xargs -I{} nsenter -n -t {} ip -4 -br addr show eth0 |
		awk '{ print $3 }' | sort -u | wc -l
}
status_field() { status_at "$1" | jq -r "$2"; } # NODE FILTER
error_of() { docker_at "$1" inspect -f '{{.State.Error}}' "$2"; } # NODE CONTAINER
error_has() { error_of "$1" "$2" | grep -q "$3"; }
datacenter() { "$TRITON" datacenter "$@" --run-dir "$RUN/1" 2>&1; }

unique_image() { # NODE NAME
	echo "$2" >"$C/name"
	tar -c -C "$C/busybox" . -C "$C" name | docker_at "$1" import - "$2" >/dev/null
}

# Leaves 127.0.0.1:5000/NAME pulled on that node alone, and no registry to pull it from.
pulled_images() ( # NODE NAME...
	command -v docker-registry >/dev/null || skip "there is no docker-registry"
	printf 'version: 0.1\nstorage: { inmemory: {} }\nhttp: { addr: "127.0.0.1:5000" }\n' \
		>"$C/registry.yml"
	nsenter --net="/run/netns/$NS-$1" docker-registry serve "$C/registry.yml" >/dev/null 2>&1 &
	registry=$!
	paused=$(for i in $(others "$1"); do role_pid "$i" node; done)
	trap 'kill $registry; xargs kill -CONT <<<"$paused"' EXIT
	until_ok 20 on "$1" curl -sf http://127.0.0.1:5000/v2/
	xargs kill -STOP <<<"$paused" # or they would copy the imported image
	for name in "${@:2}"; do
		unique_image "$1" "127.0.0.1:5000/$name"
		for verb in push rmi pull; do docker_at "$1" $verb "127.0.0.1:5000/$name" >/dev/null; done
	done
	[ "$(status_field "$1" .images_short_of_copies)" -ge $(($# - 1)) ] ||
		fail "status does not count the images that have one copy"
)

test_a_lost_nodes_service_starts_elsewhere_without_its_registry() {
	local token id layer
	pulled_images 3 web assets
	service_start 3 8001 127.0.0.1:5000/web --mount type=image,src=127.0.0.1:5000/assets,dst=/m
	unique_image 3 rare
	service_start 3 8002 rare
	on_node 3 pinned --restart always bb:1 sleep 1000
	until_is 30 0 status_field 1 .images_short_of_copies
	token=$(token_at 1 8001 10)
	read -r id layer < <(docker_at 1 inspect -f '{{.Id}} {{index .RootFS.Layers 0}}' rare)
	link_down 3
	rm -rf "$C"/[12]/data/blobs/sha256/"${id#*:}" "$C"/[12]/data/fs/layers/"${layer#*:}"*

	for i in 1 2; do until_ok 20 is_replaced $i 8001 "$token"; done
	is "$(docker_at 1 exec s8001 cat /m/name)" 127.0.0.1:5000/assets
	is "$(token_at 3 8001 10)" "$token" "behind the partition"
	is "$(instance_addresses 8001)" 2
	until_ok 20 error_has 1 s8002 "no node that has the image rare:latest"
	until_ok 20 error_has 1 pinned "cannot be rescheduled"

	link_up 3
	until_is 10 1 instances 8001
	until_is 10 "$(token_at 1 8001 10)" token_at 3 8001
	until_ok 30 token_at 1 8002
	for name in s8002 pinned; do until_is 10 "" error_of 1 $name; done
	until_is 10 "" curl -s --unix-socket "$RUN/1/docker.sock" 'http://d/triton/v1/state?prefix=O/'
}

test_losing_the_quorum_stops_only_what_asks_for_it() {
	local token deadline
	service_start 1 8003 bb:1 --restart unless-stopped
	service_start 1 8004 bb:1 "${STOP_LABEL[@]}"
	token=$(token_at 1 8003 10)
	for i in 2 3; do node_stop $i; done
	kill -KILL "$(role_pid 1 node)" # its successor finds no leader either
	deadline=$((SECONDS + 60))
	until [ "$(instances 8004)" = 0 ]; do
		[ $SECONDS -lt $deadline ] || fail "on-partition=stop still runs"
		sleep 1
		is "$(token_at 1 8003 10)" "$token"
	done
	for i in 2 3; do serve_start $i; done
	until_ok 20 token_at 1 8004
	until_is 10 "$token" token_at 2 8003
}

test_a_dead_serve_makes_no_second_instance() {
	local kept fenced deadline watchdog
	service_start 2 8005 bb:1
	service_start 2 8006 bb:1 "${STOP_LABEL[@]}"
	service_start 2 8007 bb:1
	watchdog=$(cat "$RUN/2/watchdog.pid")
	node_stop 2
	serve_start 2
	until_is 10 gone eval "alive $watchdog || echo gone"
	service_start 2 8008 bb:1 "${STOP_LABEL[@]}" --restart no
	docker_at 2 pause s8008
	docker_at 2 update --restart always s8008
	until_ok 10 grep -q "$(docker_at 2 inspect -f '{{.Id}}' s8008)" "$RUN/2/watchlist"
	kept=$(token_at 1 8005 10) fenced=$(token_at 1 8006 10)
	awk '{ print $2 }' "$RUN/2/roles" | xargs kill -KILL || true

	has "$(until_ok 20 write_at 1 quorum; docker_at 1 restart s8007 2>&1)" lost
	sleep 3 # by now only its heartbeats keep it from being replaced
	kill -KILL "$(docker_at 1 inspect -f '{{.State.Pid}}' s8007)"
	deadline=$((SECONDS + 90))
	until is_replaced 1 8006 "$fenced"; do
		[ $SECONDS -lt $deadline ] || fail "on-partition=stop does not start elsewhere"
		[ "$(instances 8006)" -le 1 ] || fail "on-partition=stop runs twice"
		is "$(token_at 1 8005 10)" "$kept"
		sleep 0.5
	done
	for port in 8005 8006 8007 8008; do
		until_ok 20 token_at 1 $port
		is "$(instances $port)" 1 "instances of s$port"
	done
	serve_start 2
	for i in 1 2 3; do until_is 10 "$kept" token_at $i 8005; done
}

test_encryption_is_refused_without_wireguard() {
	[ ! -d /sys/module/wireguard ] || skip "this kernel has WireGuard; see test/long/encryption"
	has "$(datacenter set encryption on)" "cannot encrypt: its kernel has no module wireguard"
	has "$(datacenter set encryption maybe)" "use on or off"
	is "$(datacenter set encryption off --json | jq -r .encryption)" off
	has "$("$TRITON" status --run-dir "$RUN/2")" "Encryption   off"
}

test_the_default_policy_is_shown_and_set() {
	trap 'datacenter set on-partition keep' EXIT
	has "$(datacenter show)" "on-partition  keep"
	is "$(datacenter set on-partition stop --json | jq -r .on_partition)" stop
	has "$("$TRITON" status --run-dir "$RUN/2")" "on-partition stop"
	has "$(datacenter set on-partition never)" "use keep or stop"
	has "$(datacenter set colour blue)" 'no setting "colour"'
	has "$(docker_at 1 create -l com.triton.on-partition=halt bb:1 true 2>&1)" "use keep or stop"
	is "$(status_field 3 .on_partition)" stop
}
