# shellcheck shell=bash
# Encryption between nodes, on a kernel with WireGuard; test/long/encryption runs it under qemu.
# Managers n1 and n2 and the worker n3 hang on a bridge, and have the containers c1, c2 and c3.
# nodes 0

PAYLOAD="secret payload"

triton_at() { "$TRITON" "${@:2}" --run-dir "$RUN/$1" 2>&1; } # NODE ARGUMENT...
switch() { triton_at 1 datacenter set encryption "$1"; }
setting() { triton_at 1 datacenter show --json | jq -c '[.encryption, .encryption_problems]'; }
settled() { until_is 10 "[\"$1\",null]" setting; }
figure() { echo "# $*" >&3; }

plug() { # NAME I: a namespace at 10.77.0.I, with the strictest reverse path filter
	ip netns add "$NS-$1"
	on wire ip link add "p$2" up master wire type veth peer name e0 netns "$NS-$1"
	on "$1" sh -ec "ip link set lo up; ip address add 10.77.0.$2/24 dev e0; ip link set e0 up
		ip route add default via 10.77.0.254; echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter"
}

run_on() { # I: container cI, and a name for its network namespace
	docker_at 1 run -d --name "c$1" --ip "172.20.0.1$1" --network net -e "constraint:node==n$1" \
		-p "800$1:80" bb:1 httpd -f -h /bin
	ip netns attach "$NS-c$1" "$(docker_at 1 inspect -f '{{.State.Pid}}' "c$1")"
}

rack() {
	[ ! -e "$C/made" ] || { switch on; settled on; return; }
	ip netns add "$NS-wire"
	on wire ip link add wire up type bridge
	for i in 1 2 3 9; do plug $i $i; done
	serve_start 1
	has "$(triton_at 1 status)" "Encryption   on"
	is "$(on 1 ip -o link show type wireguard)" "" "a single node needs no tunnel"
	join 2
	serve_start 3 --join 10.77.0.1:2377 --token "$(token 1 --worker)"
	! grep "does not arrive" "$C"/[23]/serve.{out,err} || fail "the check before a join is wrong"
	busybox_image
	docker_at 1 network create --subnet 172.20.0.0/24 net
	for i in 1 2 3; do run_on $i; done
	settled on
	touch "$C/made"
}

traffic() { # JOB NAMESPACE ARGUMENT...: in the background
	: >"$C/$1.out"
	nsenter --net="/run/netns/$NS-$2" python3 test/vm/traffic.py "${@:3}" >>"$C/$1.out" 2>&1 &
	echo $! >"$C/$1.job"
	trap 'cat "$C"/*.job 2>/dev/null | xargs -r kill; rm -f "$C"/*.job; kill -CONT $(role_pid 2 node)' EXIT
	until_ok 10 grep -q ready "$C/$1.out"
}
finish() { # JOB
	kill "$(cat "$C/$1.job")"
	wait "$(cat "$C/$1.job")"
	rm "$C/$1.job"
}
counted() { tail -1 "$C/${2:-wire}.out" | jq ".$1 // 0"; } # WHAT [JOB]
capture() { traffic wire wire capture any "${1:-$PAYLOAD}"; }
all_was_encrypted() {
	finish wire
	is "$(counted text) $(counted udp4789) $(counted udp2377) $(counted fragments)" "0 0 0 0"
}

stream() { traffic receiver "c$2" receive 5000 && traffic sender "c$1" send "172.20.0.1$2" 5000; } # FROM TO
blocks() { wc -l <"$C/receiver.out"; }
has_more_than() { [ "$(blocks)" -gt "$1" ]; }
flows() { until_ok 10 has_more_than $(($(blocks) + 20)); }
stream_ends_whole() {
	finish sender
	wait "$(cat "$C/receiver.job")"
	rm "$C/receiver.job"
	is "$(tail -1 "$C/receiver.out")" closed
}
reaches() { on "c$1" busybox ping -c 1 -W 3 -s "${3:-56}" "172.20.0.1$2"; } # FROM TO [BYTES]
mtus() { for i in 1 2 3; do on c$i ip -j link show eth0; done | jq -r '.[].mtu' | xargs; }

test_a_new_data_center_encrypts() {
	rack
	is "$(mtus)" "1390 1390 1390"
	capture
	stream 1 3
	flows
	stream_ends_whole
	reaches 2 3 1362
	reaches 3 1 5000
	on 9 curl -sSf -m 60 http://10.77.0.1:8002/busybox | cmp - "$C/busybox/bin/busybox"
	all_was_encrypted
	[ "$(counted udp2378)" -gt 200 ]
	has "$(docker_at 1 network create -o com.docker.network.driver.mtu=1460 wide 2>&1)" "1390 at most"
	docker_at 1 network create -o com.docker.network.driver.mtu=1450 wide
}

test_a_stream_outlasts_the_switch() {
	rack
	has "$(switch off)" "encryption    off"
	is "$(mtus)" "1450 1450 1450"
	is "$(on 3 ip -o link show type wireguard; on 3 ip rule show priority 74; on 3 nft list tables | grep wg)" ""
	stream 2 3
	capture
	flows
	finish wire
	[ "$(counted text)" -gt 0 ]
	has "$(switch on)" "encryption    on"
	capture
	flows
	all_was_encrypted
	is "$(mtus)" "1390 1390 1390"
	switch off
	flows
	stream_ends_whole
	figure "the longest pause of a stream through on and off: $(tail -2 "$C/receiver.out" | awk 'NR == 1 { print $2 }') s"
}

test_a_guest_with_the_old_mtu_learns_the_path() { # as a VM does
	local port
	rack
	for i in 1 2; do
		port=$(on c$i ip -j link show eth0 | jq '.[].link_index')
		nsenter --net="$RUN/$i/netns/$(docker_at 1 network inspect -f "{{.Id}}" net)" \
			ip link set "$(printf v%08x "$port")" mtu 1450
		on c$i ip link set eth0 mtu 1450
	done
	stream 1 2
	flows
	stream_ends_whole
	has "$(on c1 ip route get 172.20.0.12)" "mtu 1390"
	switch off
}

test_a_firewall_holds_up_the_switch_but_no_traffic() {
	local said
	rack
	switch off
	on 3 nft 'add table ip fw; add chain ip fw in { type filter hook input priority 0; }
		add rule ip fw in udp dport 2378 drop'
	said=$(switch on) && fail "$said"
	has "$said" "allow UDP port 2378"
	has "$(triton_at 2 status)" "turning on"
	reaches 1 3
	on 3 nft delete table ip fw
	settled on
	reaches 1 3
}

names_the_port() { [[ $(triton_at 1 status) = *"allow UDP port 2378"* ]]; }

test_a_port_that_is_closed_later_is_reported() {
	rack
	on 3 nft 'add table ip fw; add chain ip fw in { type filter hook input priority 0; }
		add rule ip fw in udp dport 2378 drop'
	PATIENCE=1 until_ok 300 names_the_port
	on 3 nft delete table ip fw
	settled on
	until_ok 10 reaches 1 3
}

shook_hands_since() { # UNIX TIME: node 1, with both peers
	on 1 wg show all latest-handshakes |
		awk -v from="$1" -v now="$EPOCHSECONDS" '$3 >= from && $3 <= now { n++ } END { exit n != 2 }'
}

test_the_tunnel_outlasts_clocks_that_are_set_back() { # the nodes share the guest's clock
	rack
	grep -q /work/test/vm/boot /proc/1/cmdline || fail "only the clock of a guest may be set"
	date -s '-20 minutes'
	trap 'date -s "+20 minutes"' EXIT
	PATIENCE=1 until_ok 300 shook_hands_since "$EPOCHSECONDS"
	until_ok 10 reaches 1 3
	settled on
}

test_handshakes_that_cross_do_not_fail_the_switch() {
	rack
	switch off
	trap 'for i in 1 2 3; do on $i tc qdisc delete dev e0 root; done' EXIT
	for i in 1 2 3; do
		on $i sh -ec "tc qdisc add dev e0 root handle 1: prio bands 4
			tc qdisc add dev e0 parent 1:4 netem delay 600ms
			tc filter add dev e0 parent 1: protocol ip u32 match ip dport 2378 0xffff flowid 1:4"
	done
	switch on
	reaches 1 3
}

test_a_broken_tunnel_leaks_nothing_and_is_repaired() {
	rack
	capture
	stream 2 1
	on 2 ip rule flush priority 74
	flows
	on 2 ip link delete "$(on 2 wg show interfaces)"
	flows
	on 2 nft delete table ip "triton-wg-cl$$-2"
	until_ok 10 on 2 nft list table ip "triton-wg-cl$$-2"
	stream_ends_whole
	all_was_encrypted
}

test_clear_text_is_not_accepted() {
	rack
	kill -STOP "$(role_pid 2 node)"
	traffic inside c1 capture eth0 ZZZZZZZZ
	capture ZZZZZZZZ
	on 2 nft delete table ip "triton-wg-cl$$-2"
	on 2 ip rule flush priority 74
	! on c2 busybox ping -c 2 -W 3 -p 5a 172.20.0.11 || fail "c2 reaches c1"
	kill -CONT "$(role_pid 2 node)"
	finish wire
	finish inside
	[ "$(counted text)" -gt 0 ]
	is "$(counted text inside)" 0
	until_ok 10 reaches 2 1
}

is_lost() { triton_at 1 status --json | jq -e '.nodes[] | select(.name == "n3") | .state == "lost"'; }

test_heartbeats_and_containers_go_on_without_serve() {
	local id key
	rack
	triton_at 1 node drain n1
	triton_at 1 node drain n2
	id=$(docker_at 1 run -d --restart always -e reschedule:on-node-failure bb:1 sleep 9999)
	triton_at 1 node activate n1
	triton_at 1 node activate n2
	key=$(on 3 wg show all public-key)
	capture "$id"
	traffic tunnel 1 capture "$(on 1 wg show interfaces)" "$id"
	node_stop 3
	until_ok 10 is_lost
	sleep 12 # beyond the time at which it would be rescheduled
	reaches 3 1
	finish tunnel
	all_was_encrypted
	[ "$(counted text tunnel)" -gt 0 ]
	serve_start 3
	is "$(docker_at 1 inspect -f '{{.RestartCount}}' "$id")" 0
	is "$(on 3 wg show all public-key)" "$key"
	docker_at 1 rm -f "$id"
}

test_a_served_volume_is_encrypted() {
	rack
	docker_at 1 run -d --name home -e constraint:node==n1 -v data:/v bb:1 sleep 9999
	capture
	docker_at 1 run --rm -e constraint:node==n2 -v data:/v bb:1 sh -c "echo $PAYLOAD >/v/file"
	all_was_encrypted
	is "$(docker_at 1 exec home cat /v/file)" "$PAYLOAD"
}

test_a_machine_that_cannot_encrypt_does_not_join() { # WireGuard's port would be that of VXLAN
	rack
	has "$(on 9 timeout 100 "$TRITON" serve --data-dir "$C/9" --run-dir "$RUN/9" --instance "cl$$-9" \
		--uid-base $((UID_BASE + 144)) --peer 10.77.0.9:4788 --join 10.77.0.1:2377 \
		--token "$(token)" 2>&1)" "this data center encrypts"
}

# Between namespaces h1 and h2, with the links that a container has: veth, bridge, VXLAN, WireGuard.
by_hand() {
	local i other
	for i in 1 2; do plug m$i 2$i && (umask 077 && wg genkey >"$C/m$i.key"); done
	for i in 1 2; do
		other=$((3 - i))
		ip netns add "$NS-h$i"
		on m$i sh -ec "ip link add wg0 mtu 1440 type wireguard
			wg set wg0 private-key $C/m$i.key listen-port 51820 peer $(wg pubkey <"$C/m$other.key") \
				endpoint 10.77.0.2$other:51820 allowed-ips 10.78.0.$other
			ip address add 10.78.0.$i/24 dev wg0; ip link set wg0 up; ip link add br0 up type bridge
			ip link add vx0 up master br0 mtu 1390 type vxlan id 1 dstport 4789 local 10.78.0.$i remote 10.78.0.$other
			ip link add v0 up master br0 mtu 1390 type veth peer name eth0 mtu 1390 netns $NS-h$i"
		on h$i sh -ec "ip address add 172.20.0.1$i/24 dev eth0; ip link set eth0 up"
	done
}
median() { sort -n "$1" | awk '{ v[NR] = $1 } END { print v[(NR + 1) / 2] }'; }

test_throughput() {
	local kind
	rack
	by_hand
	for kind in c h; do traffic sink$kind ${kind}2 sink 5001; done
	for i in $(seq 9); do
		for kind in c h; do on ${kind}1 python3 test/vm/traffic.py flood 172.20.0.12 5001 4 >>"$C/$kind.rates"; done
	done
	figure "Mbit/s: triton $(xargs <"$C/c.rates"); by hand $(xargs <"$C/h.rates")"
	figure "medians: $(median "$C/c.rates") and $(median "$C/h.rates") (target: 0.9 of the second)"
}

peers_of() { on "$1" wg show all peers | wc -l; }

test_a_removed_node_reaches_nobody() {
	rack
	reaches 3 1
	node_stop 3 # so that it does not hear of it
	triton_at 1 node remove n3 --force
	for i in 1 2; do
		until_is 10 1 peers_of $i
		traffic inside c$i capture eth0 ZZZZZZZZ
		! on c3 busybox ping -c 2 -W 3 -p 5a 172.20.0.1$i || fail "c3 reaches c$i"
		finish inside
		is "$(counted text inside)" 0
	done
	is "$(peers_of 3)" 2
	reaches 1 2
}

test_a_node_that_stops_leaves_nothing() {
	local pid
	rack
	pid=$(serve_pid 2)
	kill -USR1 "$pid"
	until_ok 20 test ! -e "/proc/$pid"
	is "$(on 2 ip -o link show type wireguard; on 2 ip rule show priority 74; on 2 nft list tables)" ""
}

test_an_encrypted_network_is_accepted_while_the_nodes_encrypt() {
	rack
	docker_at 1 network create -d overlay -o encrypted safe
	docker_at 1 network rm safe
	switch off
	has "$(docker_at 1 network create -d overlay -o encrypted safe 2>&1 || true)" "set encryption on"
}
