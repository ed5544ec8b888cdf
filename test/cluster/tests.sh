# Three nodes: what one data center promises. Names carry the ids of the faults they play.

joining() { # FLAG...: a fourth machine that must be refused; prints what it says
	[ -e "/run/netns/$NS-4" ] || place_create 4
	rm -rf "$C/4"
	mkdir -p "$C/4"
	! on 4 timeout 30 "$TRITON" serve --data-dir "$C/4/data" --run-dir "$RUN/4" --peer 10.77.0.4:2377 --instance "cl$$-4" \
		--uid-base $((UID_BASE + 64)) "$@" 2>&1 | head -c 1000
}

test_three_join_and_vote() {
	for i in 1 2 3; do until_is 10 3 voters $i; done
	is "$(for i in 1 2 3; do status_at $i | jq -r .state.leader_server; done | sort -u | wc -l)" 1 "one leader for all"
	is "$(for i in 1 2 3; do status_at $i | jq -r '.nodes | length'; done | tr '\n' ' ')" "3 3 3 "
}

# Anybody may ask, and only the leader knows whether the token is good.
test_who_has_no_token_takes_little_of_a_node() {
	asks() { on 1 curl -sk --no-progress-meter --max-time 30 -o /dev/null -w '%{http_code}\n' -H 'Content-Type: application/json' "$@"; }
	head -c 100000 /dev/zero | tr '\0' ' ' >"$C/long"
	is "$(asks -d @"$C/long" https://10.77.0.1:2377/join)" 413
	jq -nc --arg now "$(date -u +%FT%TZ)" '{protocol: 1, token: "x", id: ("1" * 32), name: "x", address: "", point: ("04" * 65), $now}' >"$C/asks"
	kill -STOP "$(role_pid 1 state)"
	asks -Z --parallel-immediate -d @"$C/asks" 'https://10.77.0.1:2377/join?[1-40]' >"$C/answers" & asking=$!
	sleep 5
	kill -CONT "$(role_pid 1 state)"
	wait $asking
	[ "$(grep -c 503 "$C/answers")" -ge 32 ] || fail "the state was asked for more than eight: $(sort "$C/answers" | uniq -c | xargs)"
}

test_a_token_is_good_once_and_for_one_data_center() {
	t=$(token 1)
	has "$(joining --join 10.77.0.1:2377 --token "${t%?}")" "the token is not whole"
	has "$(joining --join 10.77.0.1:2377 --token "${t%????}0000")" "knows no such token"
	has "$(joining --join 10.77.0.1:2377 --token "$(echo "$t" | sed 's/^triton-..../triton-0000/')")" "another authority"
	has "$(joining --join 10.77.0.9:2377 --token "$t")" "10.77.0.9"
	has "$(joining --join 10.77.0.1:8443 --token "$t")" "cannot join"
	t=$(token 2 --expires 1s)
	sleep 1.2
	has "$(joining --join 10.77.0.3:2377 --token "$t")" "has expired"
	has "$(joining --join 10.77.0.3:2377 --token x)" "no token"
	t=$(token 3)
	has "$(joining --join 10.77.0.3:2377 --token "$t" --name n2)" "another node is called n2; choose another --name"
	has "$(joining --join 10.77.0.3:2377 --token "$t" --name 'a b')" 'a node cannot be called "a b"'
	has "$(joining --join 10.77.0.3:2377 --token "${t%????}0000" --name n2)" "knows no such token"
	place_remove 4
	has "$("$TRITON" serve --token x 2>&1 || true)" "needs --join"
}

# Its first link, which has the default route, leads to no other node.
test_a_machine_with_two_links_joins_by_the_right_one() {
	local t flags=(--join 10.77.0.1:2377 --peer 0.0.0.0:2377)
	verdict() { on 4 "$TRITON" check --json --data-dir "$C/4/data" --run-dir "$RUN/4" "$@" | jq -r '.checks[] | select(.name == "join") | .result + " " + .detail'; }
	address() { "$TRITON" node list --json --run-dir "$RUN/1" | jq -r '.[].node | select(.name == "n4").address'; }
	[ -e "/run/netns/$NS-4" ] || place_create 4
	probe() { on 4 curl -sk -m 20 -H 'Content-Type: application/json' -d "{\"address\":\"$1\"}" https://10.77.0.1:2377/probe; }
	is "$(probe 10.77.0.2:9 | jq -r '.seen + .problem')" 10.77.0.4 "a third machine is not dialled"
	has "$(probe 10.77.0.4:9)" "Connection refused"
	has "$(probe localhost:9)" "must be an IPv4 address"
	on 4 ip addr add 192.168.77.4/32 dev lo
	on 4 ip route replace default via 10.77.0.254 src 192.168.77.4
	t=$(token 1)
	on 4 nft 'table ip host { chain in { type filter hook input priority 0; tcp dport 2377 reject with tcp reset; }; }'
	has "$(joining --token "$t" "${flags[@]}")" "cannot join: 10.77.0.1:2377 cannot reach this machine"
	on 4 nft 'flush chain ip host in; add rule ip host in udp dport 4789 drop'
	has "$(verdict "${flags[@]}")" "warning VXLAN from 10.77.0.1:2377 does not arrive"
	on 4 nft 'flush ruleset; table ip host { chain out { type nat hook postrouting priority 0; snat to 10.77.0.4; }; }'
	has "$(joining --token "$t" "${flags[@]}" --peer 192.168.77.4:2377)" "sees this machine as 10.77.0.4, not as 192.168.77.4"
	on 4 nft flush ruleset
	is "$(verdict "${flags[@]}")" "ok 10.77.0.1:2377 answers, and reaches this machine at 10.77.0.4:2377"
	serve_start 4 --token "$t" "${flags[@]}"
	is "$(address)" 10.77.0.4:2377
	node_stop 4
	serve_start 4 --peer 0.0.0.0:2377
	until_ok 10 write_at 4 back
	is "$(address)" 10.77.0.4:2377
	kill -USR1 "$(serve_pid 4)"
	until_ok 20 test ! -e "$RUN/4/serve.pid"
}

# A node that was removed still has the authority's key. It answers where another one should, under that one's name.
test_nothing_is_told_to_an_impostor() {
	id=$(cat "$C/3/data/node")
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout "$C/impostor.key" -out "$C/impostor.crt" -subj "/OU=node/CN=$id" \
		-CA "$C/2/data/ca/cert.pem" -CAkey "$C/2/data/ca/key.pem" -addext "subjectAltName=DNS:$id" -addext basicConstraints=CA:FALSE 2>/dev/null
	node_stop 3
	told=$(on 3 timeout 30 python3 - "$C/impostor" <<-'END'
		import socket, ssl, sys
		tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
		tls.load_cert_chain(sys.argv[1] + ".crt", sys.argv[1] + ".key")
		node = tls.wrap_socket(socket.create_server(("10.77.0.3", 2377)).accept()[0], server_side=True)
		asked = node.recv(4096).split()[1].decode()
		node.send(b"HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n")
		print(asked, len(node.recv(4096)))
	END
	)
	is "$told" "/link 0" "what was asked, and how many bytes came then"
}

test_a_stream_that_breaks_between_nodes_is_no_success() {
	interrupted() { # NODE ARGUMENT...: when the first of it has come, that node's peer role dies
		local status=0
		until_ok 20 as dora exec far true
		(set -o pipefail; as dora "${@:2}" | { head -c 1; kill -9 "$(role_pid "$1" peer)"; cat; }) >/dev/null 2>&1 || status=$?
		is $status 1 "status of docker ${*:2}"
	}
	local exec
	accounts_begin
	account dora
	as dora run -d --name far -e constraint:node==n3 bb:1 sh -c 'truncate -s 200M /zeros; echo half; exec sleep 1000'
	interrupted 3 exec far sh -c 'echo half; sleep 100'
	interrupted 1 logs -f far
	interrupted 3 export far
	until_ok 20 as dora exec far true
	exec=$(on 1 curl -sSf --cacert "$A/ca.pem" --cert "$A/dora/cert.pem" --key "$A/dora/key.pem" \
		https://127.0.0.1:2376/containers/far/exec -H 'Content-Type: application/json' \
		-d '{"Cmd": ["sh", "-c", "echo; sleep 100"], "AttachStdout": true}' | jq -r .Id)
	is "$(on 1 python3 test/e2e/lib/websocket.py 127.0.0.1:2376 "$A/dora" "/exec/$exec/start/ws" '' |
		{ read -r; kill -9 "$(role_pid 3 peer)"; cat; })" "-- 1011" "the close of a WebSocket"
	until_ok 20 as dora rm -f far
	as dora network rm net
}

test_every_node_does_everything_with_every_container() {
	for i in 1 2 3; do docker_at $i run -d --name "c$i" bb:1 sh -c "echo from c$i; exec sleep 1000"; done
	for i in 1 2 3; do
		is "$(docker_at $i ps --format '{{.Names}}' | sort | tr '\n' ' ')" "c1 c2 c3 "
		for k in 1 2 3; do
			is "$(docker_at $i logs "c$k")" "from c$k" "logs of c$k through node $i"
			is "$(docker_at $i exec "c$k" echo "x$i$k")" "x$i$k"
			is "$(echo data | docker_at $i exec -i "c$k" cat)" data
		done
	done
	docker_at 1 exec c3 sh -c 'exit 7' && fail "no exit code" || is $? 7
	echo hello >"$C/file"
	docker_at 2 cp "$C/file" c1:/tmp/file
	docker_at 3 cp c1:/tmp/file - | tar -xO | grep -q hello
	is "$(docker_at 1 stats --no-stream --format '{{.Name}}' c1 c2 c3 | sort | tr '\n' ' ')" "c1 c2 c3 "
	has "$(docker_at 2 top c3)" sleep
	is "$(docker_at 1 run --rm bb:1 echo one)" one
	docker_at 3 stop -t 0 c1 c2 c3
	for i in 1 2 3; do is "$(docker_at $i ps -q)" "" "seen by node $i at once"; done
}

test_an_image_is_at_hand_on_every_node() {
	docker_at 2 run --name made bb:1 sh -c 'echo made >/tmp/made' >/dev/null
	for i in 1 2 3; do
		docker_at $i commit made "com:$i" >/dev/null
		is "$(docker_at $((i % 3 + 1)) save "com:$i" | tar -t | grep -c manifest.json)" 1 "saved by another node than committed it"
		is "$(printf 'FROM com:%s\nCOPY f /f\nRUN cat /tmp/made /f >/both\n' $i | cat - >"$C/Dockerfile"; echo file >"$C/f"
			tar -C "$C" -c Dockerfile f | DOCKER_BUILDKIT=0 docker_at $((i % 3 + 1)) build -q -t "built:$i" - >/dev/null
			docker_at "$i" run --rm "built:$i" cat /both | tr '\n' ' ')" "made file "
		n=$(docker_at 1 inspect -f '{{.Node.ID}}' made)
		is "$(docker_at "$i" run --rm -e "constraint:node!=$n" --mount type=image,src=com:$i,dst=/m bb:1 cat /m/tmp/made)" made "mounted on another node"
	done
	docker_at 1 rm made >/dev/null
	docker_at 1 rmi built:1 built:2 built:3 com:1 com:2 com:3 >/dev/null
}

test_what_was_made_here_is_kept_on_two_nodes() {
	docker_at 3 run --name made bb:1 sh -c 'echo made >/made' >/dev/null
	docker_at 2 commit made kept:1 >/dev/null
	docker_at 3 rm made >/dev/null
	top=$(docker_at 1 image inspect kept:1 -f '{{json .RootFS.Layers}}' | jq -r '.[-1]' | cut -d: -f2)
	holders() { ls -d "$C"/[123]/data/fs/layers/*"$top"* 2>/dev/null | sed "s|^$C/||" | cut -d/ -f1 | sort -u | wc -l; }
	until_is 20 2 holders
	for i in 1 2 3; do ls -d "$C/$i"/data/fs/layers/*"$top"* >/dev/null 2>&1 || without=$i; done
	gone=$((without % 3 + 1))                         # one of those that have it is lost: the third takes its place
	kill -9 "$(serve_pid $gone)"
	until_is 40 3 holders
	serve_start $gone
	until_ok 20 docker_at $gone rmi kept:1
	sweep_now
	until_is 45 0 holders
}

# A node takes one a second.
test_many_images_of_one_account_do_not_hold_up_the_copy_of_anothers() {
	trap 'touch "$C/tags.stop"; wait; "$TRITON" account rm cid --run-dir "$RUN/1"; docker_at 1 rmi -f precious' EXIT
	accounts_begin
	account cid
	python3 "$ROOT/test/e2e/lib/images.py" many small 600 1 1 | as cid load >/dev/null
	until [ -e "$C/tags.stop" ]; do as cid tag bb:1 again; sleep 0.2; done &
	id=$(tar -C "$A" -c ca.pem | docker_at 1 import - precious)
	until_ok 15 eval '[ "$(ls "$C"/[123]/data/blobs/sha256/"${id#sha256:}" 2>/dev/null | wc -l)" = 2 ]'
}

test_containers_are_spread() {
	for k in 1 2 3 4 5 6; do docker_at 1 run -d --name "s$k" bb:1 sleep 1000 >/dev/null; done
	is "$(docker_at 1 inspect -f '{{.Config.Hostname}}' s1 | wc -l)" 1
	is "$("$TRITON" state dump --run-dir "$RUN/1" | sed -n 's/^    node  *"\([0-9a-f]*\)"$/\1/p' | sort | uniq -c | awk '{ print $1 }' | sort -u | wc -l)" 1 "as many on each"
}

test_published_ports_answer_on_every_node() {
	docker_at 1 run -d --name web -p 8080:80 bb:1 sh -c 'echo hi >/tmp/x; exec httpd -f -p 80 -h /tmp' >/dev/null
	for i in 1 2 3; do
		for from in 1 2 3; do until_is 10 hi on $from curl -s --max-time 2 "http://10.77.0.$i:8080/x"; done
	done
	docker_at 2 rm -f web >/dev/null
	for i in 1 2 3; do until_ok 10 sh -c "! nsenter --net=/run/netns/$NS-1 curl -s --max-time 1 http://10.77.0.$i:8080/x" || fail "node $i still answers"; done
}

# Its own node refuses an address that it does not have, but the others hear of the port before that. Here it is a server on node 3.
test_a_published_address_that_is_anothers_stays_his() {
	refused "lack the address that -p names" docker_at 1 create -e constraint:node==n1 -p 10.77.0.3:8090:80 bb:1 sleep 1000
	docker_at 1 create --name thief -e constraint:node==n1 -p 10.77.0.33:8090:80 bb:1 sleep 1000 >/dev/null
	on 3 ip addr add 10.77.0.33/24 dev e0
	mkdir -p "$C/www" && echo real >"$C/www/x"
	nsenter --net="/run/netns/$NS-3" timeout 60 busybox httpd -f -p 10.77.0.33:8090 -h "$C/www" >/dev/null 2>&1 &
	server=$!
	until_is 10 real on 2 curl -s --max-time 2 http://10.77.0.33:8090/x
	kill -STOP "$(role_pid 1 node)"
	docker_at 2 start thief >/dev/null 2>&1 &
	heard() { docker_at 2 rm -f "$(docker_at 2 create -e constraint:node==n2 bb:1 true)" && on 2 nft list ruleset | grep 8090; }
	until_ok 10 heard
	kill -CONT "$(role_pid 1 node)"
	is "$(on 2 curl -s --max-time 2 http://10.77.0.33:8090/x)" real
	docker_at 1 rm -f thief >/dev/null
	kill $server
	on 3 ip addr del 10.77.0.33/24 dev e0
}

test_C01_the_leader_is_killed() {
	acked= best=100000
	for round in 1 2 3; do
		l=$(leader)
		other=$((l % 3 + 1))
		write_at $other "before$round" && acked="$acked before$round"
		kill -9 "$(role_pid "$l" state)"
		begin=$(now_ms)
		until_ok 20 write_at $other "after$round" 4
		took=$(($(now_ms) - begin))
		echo "took $took ms"
		[ $took -ge $best ] || best=$took
		acked="$acked after$round"
	done
	[ $best -lt 4000 ] || fail "writes were back after $best ms at best"
	for i in 1 2 3; do
		until_ok 30 write_at $i "last$i"      # what a leader was asked that is no more is given up after 10 s
		for v in $acked; do volumes_at $i | grep -qx "$v" || fail "$v was acknowledged and is not on node $i"; done
	done
}

test_C02_a_follower_is_killed_and_catches_up() {
	l=$(leader)
	f=$((l % 3 + 1))
	kill -9 "$(serve_pid $f)"
	for k in $(seq 20); do steady_write "$l" "w$k" || fail "a write failed while one of three was down"; done
	serve_start $f
	until_is 10 "$(volumes_at "$l" | tr '\n' ' ')" sh -c "DOCKER_HOST=unix://$RUN/$f/docker.sock docker volume ls -q | sort | tr '\n' ' '"
}

test_C03_all_are_killed_at_once() {
	for k in $(seq 30); do steady_write $((k % 3 + 1)) "v$k"; done
	kill -9 "$(serve_pid 1)" "$(serve_pid 2)" "$(serve_pid 3)"
	for i in 3 1 2; do serve_start $i & done
	wait
	for i in 1 2 3; do
		until_ok 20 write_at $i "again$i"
		is "$(volumes_at $i | grep -c '^v')" 30 "on node $i"
	done
}

# The disks are intact, but what no sync has promised is gone: the databases, and with them what nodes knew of each other.
test_C03_all_lose_their_power_at_once() {
	until_is 20 3 voters 1
	for k in $(seq 30); do steady_write $((k % 3 + 1)) "v$k"; done
	kill -9 "$(serve_pid 1)" "$(serve_pid 2)" "$(serve_pid 3)"
	for i in 1 2 3; do until_ok 10 sh -c "! [ -e /proc/$(role_pid $i state) ]"; done
	rm -rf "$C"/[123]/data/state/db
	for i in 3 1 2; do serve_start $i & done
	wait
	for i in 1 2 3; do
		until_ok 20 write_at $i "again$i"
		is "$(volumes_at $i | grep -c '^v')" 30 "on node $i"
	done
}

# The power of one node goes, and when it is back it finds no leader for some seconds. All that it knows then is old, or nothing: no reason to throw
# images away, nor to forget what ran there.
test_C03_one_loses_its_power_and_finds_no_leader_at_once() {
	local init
	docker_at 1 run -d --name kept --restart always -v kept:/data -e constraint:node==n1 bb:1 sleep 1000 >/dev/null
	init=$(docker_at 1 inspect -f '{{.State.Pid}}' kept)
	kill -9 $(awk '$2 { print $2 }' "$RUN/1/roles") "$(awk '/^PPid:/ { print $2 }' "/proc/$init/status")" "$init"
	until_ok 10 sh -c "! [ -e /proc/$(role_pid 1 state) ]"
	rm -rf "$C/1/data/state/db" "$RUN/1/lease"
	link_down 1
	serve_start 1 &
	sleep 6
	[ "$(ls "$C/1/data/fs/layers")" ] || fail "its images are gone"
	link_up 1
	wait $!
	until_is 20 alive docker_at 2 exec kept echo alive
}

refused_in_time() { # NODE TRY
	local code begin
	begin=$(now_ms)
	code=$(curl -s --max-time 30 -o /dev/null -w '%{http_code}' --unix-socket "$RUN/$1/docker.sock" -X POST -H 'Content-Type: application/json' \
		-d '{"Name":"lost"}' http://d/volumes/create)
	is "$code" 503
	[ $(($(now_ms) - begin)) -lt 6000 ] || fail "the minority took $(($(now_ms) - begin)) ms to answer"
}
test_C05_a_minority_answers_503_and_keeps_its_containers() {
	l=$(leader)
	others=$(seq 3 | grep -v "^$l\$")
	set -- $others
	docker_at "$l" run -d --name kept bb:1 sleep 1000 >/dev/null
	steady_write "$l" before
	link_down "$l"
	until_ok 10 write_at "$1" during || fail "the majority does not go on"
	best_of_three refused_in_time "$l"
	has "$(curl -s -D - -o /dev/null --max-time 30 --unix-socket "$RUN/$l/docker.sock" http://d/volumes)" "Triton-Stale"
	has "$("$TRITON" backup --run-dir "$RUN/$l" "$C/old" 2>&1)" "may be old"
	for i in "$1" "$2"; do volumes_at "$i" | grep -qx during; done
	# Nor does it say who may come in: the key may be removed, or added, where it does not see it.
	mkdir -p "$C/home"
	ssh-keygen -q -t ed25519 -N '' -f "$C/kim"
	"$TRITON" account add kim --key "$C/kim.pub" --run-dir "$RUN/$1" >/dev/null
	setup_at() { on "$1" env HOME="$C/home" SSH_AUTH_SOCK= "$TRITON" setup -k "$C/kim" --account kim \
		"$(sed -n 's/.*CloudAPI *\(https:[^ ]*\).*/\1/p' "$C/$1/serve.out" | sed -n 1p)" </dev/null 2>&1; }
	has "$(setup_at "$l")" "majority"
	has "$(setup_at "$1")" Success
	link_up "$l"
	until_ok 20 write_at "$l" healed
	volumes_at "$l" | grep -qx during || fail "what the majority did is not on node $l"
	has "$(setup_at "$l")" Success
	! volumes_at "$1" | grep -qx lost || fail "the refused change was done"
}

test_C19_a_leader_that_slept_serves_nothing_old() {
	l=$(leader)
	other=$((l % 3 + 1))
	pid=$(role_pid "$l" state)
	kill -STOP "$pid"
	until_ok 20 write_at $other while-asleep 4
	kill -CONT "$pid"
	until_ok 10 docker_at "$l" volume inspect while-asleep || fail "node $l does not know it"
	docker_at "$l" volume ls -q | grep -qx while-asleep
}

stop_planned() { # TRY
	local l other k failed=
	l=$(leader)
	other=$((l % 3 + 1))
	kill -TERM "$(serve_pid "$l")"
	for k in $(seq 10); do write_at $other "stop$1-$k" || failed="$failed $k"; done
	until_ok 10 sh -c "! [ -e /proc/$(serve_pid "$l" || echo none) ]"
	serve_start "$l"
	[ -z "$failed" ] || fail "writes$failed of 10 failed during a planned stop"
}
test_a_planned_stop_hands_the_office_over() {
	best_of_three stop_planned
}

test_a_start_whose_node_is_lost_meanwhile_says_so() {
	l=$(leader)
	v=$((l % 3 + 1)) o=$(((l + 1) % 3 + 1))
	kill -9 "$(serve_pid "$v")"
	has "$(docker_at "$o" run -d --name late -e "constraint:node==n$v" bb:1 sleep 1000 2>&1 || true)" "node n$v was lost before"
	serve_start "$v"
	until_is 20 true docker_at "$o" inspect -f '{{.State.Running}}' late
	until_is 20 up sh -c "'$TRITON' node list --json --run-dir '$RUN/$o' | jq -r '.[].node | select(.name == \"n$v\") | .state'"
}

test_a_stop_whose_node_is_lost_meanwhile_says_so() {
	l=$(leader)
	v=$((l % 3 + 1)) o=$(((l + 1) % 3 + 1))
	for name in stays goes; do docker_at "$o" run -d --name $name -e "constraint:node==n$v" bb:1 sleep 1000; done
	kill -9 "$(serve_pid "$v")"
	docker_at "$o" rm -f goes >"$C/goes" 2>&1 & removal=$!
	has "$(docker_at "$o" stop -t 1 stays 2>&1 || true)" "node n$v was lost before"
	! wait $removal || fail "it was removed by a node that is lost"
	has "$(cat "$C/goes")" "the change was made"
	serve_start "$v"
	until_is 20 false docker_at "$o" inspect -f '{{.State.Running}}' stays
	until_is 20 "" docker_at "$o" ps -aqf name=^goes
	until_is 20 up sh -c "'$TRITON' node list --json --run-dir '$RUN/$o' | jq -r '.[].node | select(.name == \"n$v\") | .state'"
	docker_at "$o" rm stays
}

test_a_node_that_is_behind_finds_what_was_just_made() {
	l=$(leader)
	v=$((l % 3 + 1)) o=$(((l + 1) % 3 + 1))
	pid=$(role_pid "$v" state)
	kill -STOP "$pid"
	(sleep 1; kill -CONT "$pid") &
	is "$(docker_at "$o" run --rm -e "constraint:node==n$v" bb:1 echo here)" here
	wait
}

test_a_node_that_is_behind_sets_the_limits_of_the_update() {
	l=$(leader)
	v=$((l % 3 + 1)) o=$(((l + 1) % 3 + 1))
	docker_at "$o" run -d --name shrinks -m 1g -e "constraint:node==n$v" bb:1 sleep 100
	pid=$(role_pid "$v" state)
	kill -STOP "$pid"
	(sleep 3; kill -CONT "$pid") &                # longer than its peer role waits for it
	docker_at "$o" update -m 128m --memory-swap 128m shrinks
	is "$(docker_at "$o" exec shrinks sh -c 'cd /sys/fs/cgroup; cat memory.max 2>/dev/null || cat memory/memory.limit_in_bytes')" $((128 << 20))
	wait
}

leaves() { # NODE: stopped, and removed for good
	id=$(cat "$C/$1/data/node" 2>/dev/null || echo none)
	kill -USR1 "$(serve_pid "$1")"
	until_ok 20 sh -c "! [ -e /proc/$(serve_pid "$1" || echo none) ]"
	until_ok 20 "$TRITON" node remove "$id" --force --run-dir "$RUN/1"
	place_remove "$1"
	rm -rf "$RUN/$1" "$C/$1"
}

test_five_nodes_have_five_voters_and_three_again() {
	for i in 4 5; do                                      # machines that were made from one image
		place_create $i
		NAME='' join $i 2
	done
	NODES=5
	until_is 30 5 voters 1
	host=$(hostname | tr -c 'a-zA-Z0-9._\n-' -)
	called() { "$TRITON" node show "$(cat "$C/$1/data/node")" --json --run-dir "$RUN/$2" | jq -r .node.name; }
	is "$(called 4 1) $(called 5 3)" "$host $host-2"
	has "$(cat "$C/5/serve.out")" "joined data center dc1 as node $host-2"
	node_stop 5
	NAME='' serve_start 5
	is "$(called 5 1)" "$host-2"
	node_stop 5
	NAME=five serve_start 5
	is "$(called 5 4)" five
	is "$("$TRITON" node show five --json --run-dir "$RUN/1" | jq -r .node.id)" "$(cat "$C/5/data/node")"
	is "$(docker_at 2 run --rm -e constraint:node==five bb:1 echo hi)" hi
	docker_at 5 run --rm bb:1 echo hello | grep -q hello
	for i in 4 5; do leaves $i; done
	until_is 30 3 voters 1
	is "$(status_at 1 | jq -r '.nodes | length')" 3
}

# Seven take part in the log; the eighth and ninth follow it and are nodes like the others.
test_nodes_beyond_the_seventh_are_nodes_like_the_others() {
	for i in 4 5 6 7 8 9; do
		place_create $i
		join $i $((i % 3 + 1))
	done
	NODES=9
	until_is 30 "7 5" sh -c "'$TRITON' status --json --run-dir '$RUN/1' | jq -r '\"\(.state.members) \(.state.voters)\"'"
	for i in 8 9; do
		until_ok 20 write_at $i "by$i"
		volumes_at $i | grep -qx "by$i" || fail "node $i does not see what it wrote"
		for k in 1 2 3; do
			until_ok 20 write_at $k "r$k$i"
			volumes_at $i | grep -qx "r$k$i" || fail "node $i does not see at once what node $k wrote"
		done
	done
	n=$(cat "$C/9/data/node")
	docker_at 1 run -d --name far -e "constraint:node==$n" bb:1 sleep 1000 >/dev/null
	is "$(docker_at 1 inspect -f '{{.Node.ID}}' far)" "$n"
	is "$(docker_at 9 exec far echo here)" here
	is "$(docker_at 8 exec far echo there)" there
	docker_at 8 rm -f far >/dev/null
	for i in 8 9; do kill -9 "$(role_pid $i state)"; done # and are there again
	until_ok 20 write_at 1 while-away
	for i in 8 9; do until_ok 20 sh -c "DOCKER_HOST=unix://$RUN/$i/docker.sock docker volume ls -q | grep -qx while-away"; done
	until_ok 20 sh -c "! '$TRITON' node list --run-dir '$RUN/1' | grep -q lost"
	for i in 9 8 7 6 5 4; do leaves $i; done
	until_is 30 "3 3" sh -c "'$TRITON' status --json --run-dir '$RUN/1' | jq -r '\"\(.state.members) \(.state.voters)\"'"
}

node_of() { docker_at "$1" inspect -f '{{.Node.ID}}' "$2"; }
holder() { grep -lx "$(node_of 1 "$1")" "$C"/*/data/node | sed 's|.*/\([0-9]*\)/data/node|\1|'; } # CONTAINER: which of the nodes has it
copies() { pgrep -fc '^sleep 47110815$' || true; }

test_C20_a_lost_nodes_containers_run_elsewhere_and_never_twice() {
	docker_at 1 run -d --name moves --restart always -l com.triton.on-partition=stop bb:1 sleep 47110815 >/dev/null
	docker_at 1 run -d --name stays bb:1 sleep 1000 >/dev/null
	n=$(holder moves)
	o=$((n % 3 + 1))
	begin=$(now_ms)
	link_down "$n"
	until_ok 15 sh -c "'$TRITON' node list --run-dir '$RUN/$o' | grep -q lost"
	echo "lost after $(($(now_ms) - begin)) ms"
	old=$(cat "$C/$n/data/node")
	until_ok 60 sh -c "[ \"\$(DOCKER_HOST=unix://$RUN/$o/docker.sock docker inspect -f '{{.Node.ID}} {{.State.Running}}' moves)\" != '$old true' ] &&
		DOCKER_HOST=unix://$RUN/$o/docker.sock docker inspect -f '{{.State.Running}}' moves | grep -q true"
	echo "elsewhere after $(($(now_ms) - begin)) ms"
	for k in $(seq 20); do [ "$(copies)" -le 1 ] || fail "it runs $(copies) times"; sleep 0.05; done
	link_up "$n"
	until_ok 20 write_at "$n" back
	until_is 15 1 copies
	is "$(docker_at "$n" ps -a --filter name=^moves -q | wc -l)" 1
}

# The scheduler asked for the first 128 that are to move, in the order of their accounts, and for the same again when they could not.
test_containers_that_cannot_leave_a_node_keep_nobody_on_it() {
	"$TRITON" package add tiny 8m --run-dir "$RUN/1" >/dev/null
	trap '"$TRITON" node activate n3 --run-dir "$RUN/1"; "$TRITON" package remove tiny --run-dir "$RUN/1"; as abe rm -f $(as abe ps -aq) >/dev/null' EXIT
	accounts_begin
	account abe
	abe() { on 1 curl -sSf --cacert "$A/ca.pem" --cert "$A/abe/cert.pem" --key "$A/abe/key.pem" -H 'Content-Type: application/json' "$@"; }
	abe -d '{"Image":"bb:1","Cmd":["sleep","1000"],"Env":["constraint:node==n3"],"HostConfig":{"Memory":8388608,"NetworkMode":"none","RestartPolicy":{"Name":"always"}}}' \
		'https://127.0.0.1:2376/containers/create?name=stuck[1-140]' >/dev/null
	abe -X POST 'https://127.0.0.1:2376/containers/stuck[1-140]/start'
	docker_at 1 run -d --name moves --restart always --stop-timeout 0 -e constraint:node==~n3 bb:1 sleep 1000 >/dev/null
	is "$(holder moves)" 3
	"$TRITON" node drain n3 --run-dir "$RUN/1" >/dev/null
	until_ok 30 eval '[ "$(holder moves)" != 3 ]'
}

# The others go on beside it: they do not know the new node, and it does not know them any more.
test_a_backup_becomes_a_data_center_of_its_own() {
	docker_at 1 network create --subnet 10.99.0.0/24 kept >/dev/null
	docker_at 1 create --name kept --network kept bb:1 sleep 1000 >/dev/null
	steady_write 3 acknowledged
	"$TRITON" backup --run-dir "$RUN/2" "$C/backup"
	is "$(stat -c %a "$C/backup")" 600
	has "$("$TRITON" backup --run-dir "$RUN/2" "$C/backup" 2>&1 || true)" "is there already"
	steady_write 3 later
	for i in 7 8; do place_create $i; rm -rf "$C/$i"; mkdir -p "$C/$i"; done
	has "$("$TRITON" restore --data-dir "$C/7/data" "$ROOT/test/cluster/tests.sh" 2>&1 || true)" "is no whole backup"
	head -c -9 "$C/backup" >"$C/cut"
	has "$("$TRITON" restore --data-dir "$C/7/data" "$C/cut" 2>&1 || true)" "is no whole backup"
	cp "$C/backup" "$C/bent"
	printf x | dd of="$C/bent" bs=1 seek=$(($(stat -c %s "$C/backup") / 2)) conv=notrunc status=none
	has "$("$TRITON" restore --data-dir "$C/7/data" "$C/bent" 2>&1 || true)" "is no whole backup"
	[ ! -e "$C/7/data" ] || fail "a refused file left something behind"
	has "$("$TRITON" restore --data-dir "$C/1/data" "$C/backup" 2>&1 || true)" "is not empty"
	mkdir "$C/disc"                               # from where nothing can be written
	mount -t tmpfs none "$C/disc"
	cp "$C/backup" "$C/disc/backup"
	mount -o remount,ro "$C/disc"
	"$TRITON" restore --data-dir "$C/7/data" "$C/disc/backup"
	umount "$C/disc"
	serve_start 7
	is "$(status_at 7 | jq -r '"\(.datacenter) \(.state.members)"')" "dc1 1"
	volumes_at 7 | grep -qx acknowledged || fail "what was acknowledged before the backup is not in it"
	! volumes_at 7 | grep -qx later || fail "what came later is in it"
	is "$(docker_at 7 network inspect -f '{{(index .IPAM.Config 0).Subnet}}' kept)" 10.99.0.0/24
	is "$(docker_at 7 ps -a --filter name=^kept --format '{{.Names}}')" kept
	is "$("$TRITON" node list --run-dir "$RUN/7" | grep -c lost)" 3
	until_ok 10 write_at 7 mine
	docker_at 7 pull bb:1 2>/dev/null && fail "an image came from nowhere"
	tar -C "$C/busybox" -c . | docker_at 7 import - bb:2 >/dev/null
	is "$(docker_at 7 run --rm bb:2 echo works)" works
	join 8 7
	until_is 10 2 sh -c "'$TRITON' status --json --run-dir '$RUN/8' | jq -r .state.members"
	volumes_at 8 | grep -qx mine || fail "node 8 did not join the restored one"
	for n in $("$TRITON" node list --json --run-dir "$RUN/7" | jq -r '.[].node | select(.state == "lost") | .id'); do
		"$TRITON" node remove --force --run-dir "$RUN/7" "$n"
	done
	is "$("$TRITON" node list --run-dir "$RUN/8" | grep -c lost)" 0 "$("$TRITON" node list --run-dir "$RUN/8")"
	! volumes_at 1 | grep -qx mine || fail "the two are one"
	for i in 8 7; do
		kill -USR1 "$(serve_pid $i)"
		until_ok 20 sh -c "! [ -e /proc/$(serve_pid $i || echo none) ]"
		place_remove $i
		rm -rf "$RUN/$i" "$C/$i"
	done
}

records_at() { status_at "$1" | jq -r .records; }

# Clients that try again, until load.stop is there; how many were acknowledged is in load.
writes_through_7_8_9() {
	local k=0 tries
	rm -f "$C/load.stop"
	while [ ! -e "$C/load.stop" ]; do
		k=$((k + 1)) tries=0
		until write_at $(((k + tries) % 3 + 7)) "load-$k" 15; do
			tries=$((tries + 1))
			[ $tries -lt 100 ] || { echo "write $k failed $tries times" >"$C/load"; return 1; }
			sleep 0.1
		done
		echo $k >"$C/load"
		sleep 0.05
	done
}

# What nodes say of usage is counted once, whoever is killed while it is told, and none of it is lost.
usage_tell() { # all nodes write records and tell the state; one that is just starting does not
	local i pid
	for i in "$@"; do
		pid=$(role_pid "$i" node)
		[ "${pid:-0}" = 0 ] || kill -USR1 "$pid" 2>/dev/null || true
	done
}
usage_at() { "$TRITON" usage --account "$2" --last 24h --json --run-dir "$RUN/$1" | jq -c '[.totals | map(.container_seconds, .received_bytes)[]]'; } # NODE LOGIN
usage_records() { # LOGIN NODE...: what the records of these nodes add up to, as usage_at has it
	local login=$1 dirs=
	shift
	for i in "$@"; do dirs="$dirs $C/$i/data/usage"; done
	{ find $dirs -name '*.log' -exec cat {} +; find $dirs -name '*.log.gz' -exec zcat {} +; } | jq -cs --arg login "$login" \
		'map(select(.account == $login)) | [(map(.running_ms) | (add // 0) / 1000 + 0.5 | floor), (map(.network[]?.received) | add // 0)]'
}
usage_counted() { # NODE LOGIN SECONDS: at least these are counted, of nodes 7, 8 and 9
	usage_tell 7 8 9
	[ "$(usage_at "$1" "$2" | jq '.[0] // 0')" -ge "$3" ]
}
usage_recorded() { usage_tell "${@:2}"; [ "$(usage_records "$@" | jq '.[0]')" -gt 0 ]; } # LOGIN NODE...
usage_is_whole() { # LOGIN NODE...: each node's totals are what all records say
	local login=$1 want i
	shift
	usage_tell "$@"
	want=$(usage_records "$login" "$@")
	for i in "$@"; do [ "$(usage_at "$i" "$login")" = "$want" ] || return 1; done
}
test_usage_is_counted_once_whoever_is_killed() {
	accounts_begin
	account pay
	for k in 1 2 3 4 5 6; do as pay run -d --name "u$k" --network net bb:1 sleep 1000 >/dev/null; done
	for k in 1 2 3 4 5 6; do
		l=$(leader)
		usage_tell 1 2 3
		sleep 0.0$k
		case $k in
		1 | 4) kill -9 "$(role_pid "$l" state)" ;;
		2 | 5) kill -9 "$(role_pid $((l % 3 + 1)) node)" ;;
		*) kill -9 "$(serve_pid "$l")"; serve_start "$l" ;;
		esac
		for i in 1 2 3; do until_ok 20 write_at $i "told-$k"; done
		until_ok 20 as pay exec "u$k" ping -c 3 -W 2 "u$((k % 6 + 1))"
	done
	for k in 1 2 3 4 5 6; do until_ok 20 as pay kill "u$k"; done
	as pay wait u1 u2 u3 u4 u5 u6 >/dev/null
	ran=$(as pay inspect -f '{{.State.StartedAt}} {{.State.FinishedAt}}' u1 u2 u3 u4 u5 u6 | tr ' ' '\n' | xargs -n1 date +%s%3N -d | awk 'NR % 2 { s -= $1; next } { s += $1 } END { printf "%d", s / 1000 }')
	as pay rm u1 u2 u3 u4 u5 u6 >/dev/null
	as pay network rm net >/dev/null
	until_ok 60 usage_is_whole pay 1 2 3 || fail "records: $(usage_records pay 1 2 3), totals: $(for i in 1 2 3; do usage_at $i pay; done)"
	counted=$(usage_at 1 pay | jq '.[0]')
	[ "$counted" -ge $((ran - 1)) ] && [ "$counted" -le $((ran + 1)) ] || fail "they ran $ran s, $counted s were counted"
}

# Two builds with different kinds of records, side by side in a data center of their own.
test_C15_two_builds_side_by_side_under_load_and_containers() {
	new=$TRITON
	old=$C/triton-old
	cp "$ROOT/build/triton-records-14" "$old"
	for i in 7 8 9; do place_create $i; rm -rf "$C/$i"; done
	TRITON=$old
	serve_start 7
	join 8 7
	join 9 7
	TRITON=$new
	is "$(records_at 8)" 14
	tar -C "$C/busybox" -c . | docker_at 7 import - bb:2 >/dev/null
	for i in 7 8 9; do docker_at $i run -d --name "u$i" bb:2 sleep 1000 >/dev/null; done
	before=$(for i in 7 8 9; do docker_at 7 inspect -f '{{.State.Pid}} {{.State.StartedAt}}' "u$i"; done)
	until_ok 20 usage_recorded operator 7 8 9
	used=$(usage_records operator 7 8 9 | jq '.[0]')
	writes_through_7_8_9 & load=$!
	for i in 7 8 9; do
		is "$(records_at 8)" 14 "while node $i is old"
		for k in 7 8 9; do until_ok 20 write_at $k "before-$i-$k"; done
		pid=$(serve_pid $i)
		kill -TERM "$pid"
		until_ok 20 sh -c "! [ -e /proc/$pid ]"
		serve_start $i
		for k in 7 8 9; do
			until_ok 20 write_at $k "after-$i-$k"
			until_ok 20 docker_at $k exec "u$i" true
		done
	done
	now=$(sed -n 's/^RECORDS *?= *//p' "$ROOT/Makefile")
	until_is 20 "$now" records_at 8
	touch "$C/load.stop"
	wait $load || fail "$(cat "$C/load")"
	for k in 7 8 9; do is "$(volumes_at $k | grep -c '^load-')" "$(cat "$C/load")" "acknowledged under load, on node $k"; done
	until_ok 30 usage_counted 7 operator "$used"
	is "$(for i in 7 8 9; do docker_at 7 inspect -f '{{.State.Pid}} {{.State.StartedAt}}' "u$i"; done)" "$before" "containers run through"
	for k in 7 8 9; do is "$(volumes_at $k | grep -c '^before-\|^after-')" 18; done
	t=$(token 7)
	TRITON=$old
	has "$(joining --join 10.77.0.7:2377 --token "$t")" "knows records up to version 14, but this data center uses version $now"
	TRITON=$new
	place_remove 4 2>/dev/null || ip netns del "$NS-4"
	for i in 7 8 9; do kill -USR1 "$(serve_pid $i)"; done
	for i in 7 8 9; do
		until_ok 30 sh -c "! [ -e /proc/$(serve_pid $i || echo none) ]"
		place_remove $i
		rm -rf "$RUN/$i" "$C/$i"
	done
}
