# Networks over three nodes: rows N07 to N09 of the reliability plan, and IPv6.

test_one_network_over_all_nodes() {
	docker_at 1 network create n1 >/dev/null
	for i in 1 2 3; do docker_at $i run -d --name "n$i" --network n1 bb:1 sh -c 'dd if=/dev/urandom of=/tmp/big bs=1M count=2 2>/dev/null; httpd -f -p 80 -h /tmp' >/dev/null; done
	for i in 1 2 3; do
		until_ok 10 docker_at 1 exec n1 wget -q -O /dev/null "http://n$i/big" || fail "n1 gets nothing from n$i"
		until_ok 10 docker_at 2 exec n3 ping -c 1 -W 2 "n$i" || fail "n3 does not reach n$i"
	done
	is "$(docker_at 3 exec n1 wget -q -O - http://n2/big | md5sum)" "$(docker_at 1 exec n2 cat /tmp/big | md5sum)" "2 MB in full packets"
}

# The same subnet and, container by container, the same addresses; the second account has one more.
test_N07_two_accounts_with_one_subnet_do_not_meet() {
	trap 'for who in ann ben; do as $who rm -f s1 s2 s3 s4 b1 b2 && as $who network rm same net; done >/dev/null' EXIT
	accounts_begin
	for who in ann ben; do
		account $who
		as $who network create --subnet 10.98.0.0/24 same >/dev/null
		for k in 1 2 3; do as $who run -d --name "s$k" --network same bb:1 sh -c "echo $who >/tmp/x; exec httpd -f -p 80 -h /tmp" >/dev/null; done
	done
	as ben run -d --name s4 --network same bb:1 sh -c "echo ben >/tmp/x; exec httpd -f -p 80 -h /tmp" >/dev/null
	address() { as $1 inspect -f '{{.NetworkSettings.Networks.same.IPAddress}}' "$2"; }
	for k in 1 2 3; do is "$(address ann s$k)" "$(address ben s$k)"; done
	for who in ann ben; do
		for k in 1 2 3; do until_is 20 $who as $who exec s$((k % 3 + 1)) wget -q -O - "http://$(address $who s$k)/x"; done
	done
	only=$(address ben s4)
	until_is 20 ben as ben exec s1 wget -q -O - "http://$only/x"
	for k in 1 2 3; do
		! as ann exec s$k busybox timeout 2 wget -q -O - "http://$only/x" || fail "ann's s$k reaches a server of ben's"
		! as ann exec s$k ping -c 2 -W 1 "$only" || fail "ann's s$k reaches a container of ben's"
	done
	net_of() { nsenter --net="/proc/$(as $1 inspect -f '{{.State.Pid}}' $2)/ns/net" -- "${@:3}"; }
	for who in ann ben; do                                        # broadcasts: hers are heard by her own, and by nobody else
		for k in 1 2; do as $who run -d --name "b$k" -e constraint:node==n$k --network same bb:1 sleep 1000 >/dev/null; done
		net_of $who b2 timeout 100 python3 -c 'import socket; s = socket.socket(2, 2); s.bind(("", 9999)); print("ready", flush=True); print(s.recv(9).decode(), flush=True)' >"$C/heard.$who" 2>/dev/null &
	done
	for who in ann ben; do until_ok 10 grep -q ready "$C/heard.$who"; done
	says() { # WHO: until it is heard
		net_of $1 b1 python3 -c 'import socket, sys; s = socket.socket(2, 2); s.setsockopt(1, 6, 1); s.sendto(sys.argv[1].encode(), ("255.255.255.255", 9999))' "$1"
		sleep 0.2
		[ "$(wc -l <"$C/heard.$1")" = 2 ]
	}
	until_ok 10 says ann
	until_ok 10 says ben                                          # the first that his hears, if not ann's
	wait
	is "$(cat "$C/heard.ann" "$C/heard.ben" | xargs)" "ready ann ready ben" "who hears a broadcast of ann's"
}

on_node() { docker_at 1 run -d --name "$2" -e "constraint:node==n$1" "${@:3}" >/dev/null; } # NODE NAME ARGUMENT...
in_net() { nsenter --net="/proc/$(docker_at 1 inspect -f '{{.State.Pid}}' "$1")/ns/net" -- "${@:2}"; } # CONTAINER COMMAND...
of_net() { docker_at 1 inspect -f "{{with index .NetworkSettings.Networks \"$2\"}}{{.$3}}{{end}}" "$1"; } # CONTAINER NETWORK MEMBER
dropped() { # NODE CHAIN: packets for the overlay's port that its rules have dropped
	on "$1" nft list chain ip "triton-cl$$-$1" "$2" | sed -n 's/.*udp dport 4789.* counter packets \([0-9]*\) bytes.* drop$/\1/p' | sed -n 1p
}

# Behind NAT a container would come with its node's address, which firewalls let in.
test_N06_other_nodes_show_a_container_their_published_ports_and_no_more() {
	on_node 1 probe bb:1 sleep 1000
	on_node 3 web -p 8080:80 -p 10.77.0.3:8081:80 bb:1 sh -c 'echo hi >/tmp/x; exec httpd -f -p 80 -h /tmp'
	for at in 1:8080 2:8080 3:8080 3:8081; do until_is 10 hi in_net probe curl -s --max-time 2 "http://10.77.0.$at/x"; done
	for at in {2,3}:{2376,2377,8443}; do
		on 1 curl -sk --max-time 5 "https://10.77.0.$at" >/dev/null || fail "nothing listens at 10.77.0.$at"
		is "$(in_net probe curl -sk --max-time 5 -o /dev/null -w '%{exitcode}' "https://10.77.0.$at")" 7 "no connection to 10.77.0.$at"
	done
}

test_containers_reach_the_store_by_address_and_by_name() {
	local name=manta.dc1.triton.local at
	store() { in_net "$1" curl -s --noproxy '*' --max-time 5 --cacert "$C/1/data/ca/cert.pem" -o /dev/null -w '%{exitcode}' "${@:2}"; }
	addresses() { docker_at 1 exec "$1" nslookup -type=a $name | sed -n 's/^Address: \([0-9.]*\)$/\1/p' | xargs; }
	admitted_from() ( # SUBNET
		local curl=(curl -s --noproxy '*' --max-time 5 --cacert "$C/1/data/ca/cert.pem" -o /dev/null -w '%{http_code}\n') url=https://10.77.0.1:8444/near
		eval "$("$TRITON" accesskey add --account operator --run-dir "$RUN/1")"
		put() { on 1 "${curl[@]}" -f -X PUT --aws-sigv4 aws:amz:us-east-1:s3 -u "$AWS_ACCESS_KEY_ID:$AWS_SECRET_ACCESS_KEY" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' "$@" >/dev/null; }
		put $url || true
		put "$url?policy=" -d '{"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:ListBucket",
			"Resource": "arn:aws:s3:::near", "Condition": {"IpAddress": {"aws:SourceIp": "'"$1"'"}}}]}'
		{ on 2 "${curl[@]}" $url; in_net probe "${curl[@]}" $url; in_net probe "${curl[@]}" ${url/0.1:/0.2:}; } | xargs
	)
	docker_at 1 network create --internal inner >/dev/null
	on_node 2 probe bb:1 sleep 1000
	on_node 2 shut --network inner bb:1 sleep 1000
	for at in 1 2 3; do until_is 10 0 store probe "https://10.77.0.$at:8444"; done
	[[ $(addresses probe) == "172.17.0.1 10.77.0."[13]" 10.77.0."[13] ]] || fail "$name is $(addresses probe)"
	for at in $(addresses probe); do is "$(store probe --resolve "$name:8444:$at" https://$name:8444)" 0 "at $at"; done
	for at in {172.17.0.1,10.77.0.2,10.77.0.3}:{8443,9163}; do is "$(store probe "https://$at")" 7 "$at"; done
	is "$(name=bucket.$name addresses probe | cut -d' ' -f1)" 172.17.0.1
	is "$(addresses shut)" ""
	is "$(admitted_from 10.77.0.0/24)" "200 403 403" "a node, and a container at another node's store and at its own"
	is "$(admitted_from 198.19.0.0/16)" "403 200 200"
	[ "$(store shut --max-time 0.3 https://10.77.0.2:8444)" != 0 ] || fail "an internal network reaches the store"
	has "$(on_node 2 clash -p 8443:80 bb:1 true 2>&1)" "CloudAPI; choose another, or have an operator move it with"
}

test_broadcast_and_multicast_reach_other_nodes_at_a_limited_rate() {
	local i
	docker_at 1 network create --ipv6 --subnet 10.97.0.0/24 cast >/dev/null
	for i in 1 2 3; do on_node $i "c$i" --network cast bb:1 sleep 1000; done
	for i in 2 3; do
		until_ok 10 docker_at 1 exec c1 ping -c 1 -W 1 "c$i"
		in_net "c$i" timeout 60 python3 "$ROOT/test/cluster/lib/cast.py" hear >"$C/heard.$i" &
	done
	for i in 2 3; do until_ok 10 grep -q ready "$C/heard.$i"; done
	in_net c1 python3 "$ROOT/test/cluster/lib/cast.py" say
	wait
	for i in 2 3; do is "$(xargs <"$C/heard.$i")" "ready 10.97.0.255 239.1.2.3 255.255.255.255 ff02::123"; done
	in_net c1 python3 "$ROOT/test/cluster/lib/cast.py" flood
	nsenter --net="$RUN/1/netns/$(of_net c1 cast NetworkID)" nft list chain bridge triton forward |
		grep -q 'limit rate over .* counter packets [1-9]' || fail "nothing was dropped"
}

test_cloudapi_moves_and_frees_its_port() {
	local i home=$C/mover
	move() { "$TRITON" datacenter set cloudapi-port "$1" --run-dir "$RUN/1" 2>&1; }
	setup() { on 1 env -i HOME="$home" "$TRITON" setup -y -k "$home/key" "$@"; }
	mkdir "$home" && ssh-keygen -q -t ed25519 -N '' -f "$home/key"
	"$TRITON" account add mover --key "$home/key.pub" --run-dir "$RUN/1" >/dev/null
	has "$(move 8444)" "in use by triton's object store"
	has "$(move 70000)" "from 1 to 65535"
	is "$(move 9443 | tail -1)" "cloudapi-port 9443"
	on_node 2 web -p 8443:80 bb:1 sh -c 'echo hi >/tmp/x; exec httpd -f -p 80 -h /tmp'
	for i in 1 2 3; do
		until_is 10 hi on 1 curl -s --max-time 2 "http://10.77.0.$i:8443/x"
		has "$(on 1 curl -sk "https://10.77.0.$i:9443/--ping")" pong
	done
	has "$(setup 10.77.0.3)" "CloudAPI has moved to https://10.77.0.3:9443"
	has "$(on 1 env -i HOME="$home" "$TRITON" portal 2>&1)" https://10.77.0.3:9443/
	node_stop 3 && serve_start 3
	has "$(cat "$C/3/serve.out")" :9443
	has "$(move 8443)" "a container publishes port 8443"
	docker_at 1 rm -f web >/dev/null
	is "$(move 8443 | tail -1)" "cloudapi-port 8443"
	has "$(setup)" "CloudAPI has moved to https://10.77.0.3:8443"
	"$TRITON" account rm mover --run-dir "$RUN/1" >/dev/null
}

# A server has several: one for the rack, one for the world, some of IPv6.
test_N06_other_nodes_are_closed_at_all_their_addresses() {
	docker_at 1 network create --ipv6 both >/dev/null
	on_node 1 probe --network both bb:1 sleep 1000
	on_node 3 web --network both -p 8080:80 bb:1 sh -c 'echo hi >/tmp/x; exec httpd -f -p "[::]:80" -h /tmp'
	mkdir -p "$C/www" && echo secret >"$C/www/x"
	nsenter --net="/run/netns/$NS-3" timeout 100 busybox httpd -f -p '[::]:8090' -h "$C/www" >/dev/null 2>&1 & server=$!
	further() { for i in 1 3; do on $i ip addr "$1" "10.78.0.$i/24" dev e0 && on $i ip addr "$1" "fd00:78::$i/64" dev e0 $2; done; }
	sweep_now
	sleep 1 # the next sweep is now far off
	further add nodad
	for at in 10.78.0.3 '[fd00:78::3]'; do
		until_is 10 secret on 1 curl -gs --max-time 2 "http://$at:8090/x"
		until_is 5 7 in_net probe curl -gs --max-time 2 -o /dev/null -w '%{exitcode}' "http://$at:8090/x"
		until_is 10 hi in_net probe curl -gs --max-time 2 "http://$at:8080/x"
		has "$(build_add "$at")" "not allowed"
	done
	has "$("$TRITON" node show n3 --run-dir "$RUN/1")" "Other IPs     10.78.0.3"
	kill $server
	further del ''
}

build_add() { printf 'FROM bb:1\nADD http://%s:8090/x /\nRUN cat /x\n' "$1" | DOCKER_BUILDKIT=0 docker_at 1 build --no-cache --force-rm - 2>&1 || true; } # HOST

# What a node fetches for an account comes with its address, too.
test_N06_builds_and_pulls_do_not_get_to_other_nodes() {
	mkdir -p "$C/www" && echo secret >"$C/www/x"
	place_create 4
	servers=
	for i in 1 2 3 4; do
		nsenter --net="/run/netns/$NS-$i" timeout 60 busybox httpd -f -p 8090 -h "$C/www" >/dev/null 2>&1 & servers="$servers $!"
		until_is 10 secret on 1 curl -s --max-time 2 "http://10.77.0.$i:8090/x"
	done
	has "$(build_add 10.77.0.4)" secret                   # a machine outside
	for i in 1 2 3; do has "$(build_add 10.77.0.$i)" "not allowed"; done
	for i in 1 2 3; do node_stop $i; serve_start $i --public-registries-only; done
	until_ok 30 write_at 1 back
	has "$(build_add 10.77.0.4)" "not allowed"
	has "$(docker_at 1 pull 10.77.0.4:8090/x 2>&1 || true)" "not allowed"
	kill $servers
	place_remove 4
	for i in 1 2 3; do node_stop $i; serve_start $i; done
	until_ok 30 docker_at 1 image prune -f
}

test_H19_a_stranger_does_not_keep_nodes_from_each_other() {
	place_create 4
	nsenter --net="/run/netns/$NS-4" timeout 60 python3 "$ROOT/test/e2e/lib/flood.py" 10.77.0.3:2377 10.77.0.4 4200 silence >"$C/flood" & flood=$!
	until_ok 30 grep -q flooding "$C/flood"
	said=$(docker_at 1 run --rm -e constraint:node==n3 bb:1 echo served 2>&1)
	kill $flood
	wait $flood || true
	place_remove 4
	is "$said" served
}

# What is refused is whole: from a node's own address it arrives, before and after.
test_N08_forged_overlay_packets_are_dropped_and_counted() {
	docker_at 1 network create n8 >/dev/null
	on_node 1 friend --network n8 bb:1 sleep 1000
	on_node 2 victim --network n8 bb:1 sleep 1000
	on_node 3 mallory bb:1 sleep 1000
	vni=$("$TRITON" state dump N/ --json --run-dir "$RUN/1" | jq -r 'select(.value.Name == "n8") | .value.vni')
	nsenter --net="$(docker_at 1 inspect -f '/proc/{{.State.Pid}}/ns/net' victim)" timeout 600 python3 -c 'import socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.bind(("", 9999))
print("ready", flush=True)
while True: print(s.recv(100).decode(), flush=True)' >"$C/victim" & listening=$!
	until_ok 10 grep -q ready "$C/victim"
	set -- "$vni" "$(of_net friend n8 MacAddress)" "$(of_net friend n8 IPAddress)" "$(of_net victim n8 MacAddress)" "$(of_net victim n8 IPAddress)"
	forge() { python3 "$ROOT/test/cluster/lib/forged.py" "$@"; }
	until_ok 20 sh -c "nsenter --net=/run/netns/$NS-1 python3 '$ROOT/test/cluster/lib/forged.py' 10.77.0.2 $* honest; sleep 0.1; grep -q honest '$C/victim'"

	place_create 4                                        # a machine outside
	before=$(dropped 2 input)
	on 4 python3 "$ROOT/test/cluster/lib/forged.py" 10.77.0.2 "$@" outside
	until_is 10 $((before + 1)) dropped 2 input
	place_remove 4

	before=$(dropped 3 forward)                           # a container: to another node, to its own, in the name of a node
	in_net mallory python3 "$ROOT/test/cluster/lib/forged.py" 10.77.0.2 "$@" other
	until_is 10 $((before + 1)) dropped 3 forward
	in_net mallory python3 "$ROOT/test/cluster/lib/forged.py" 10.77.0.3 "$@" own
	in_net mallory python3 "$ROOT/test/cluster/lib/forged.py" 10.77.0.2 "$@" named 10.77.0.1

	until_ok 20 sh -c "nsenter --net=/run/netns/$NS-1 python3 '$ROOT/test/cluster/lib/forged.py' 10.77.0.2 $* again; sleep 0.1; grep -q again '$C/victim'"
	kill $listening
	is "$(sort -u "$C/victim" | tr '\n' ' ')" "again honest ready "
}

# Containers f<FROM> to f<TO>, through each node in turn, six at a time; who hears that it cannot be now tries again.
n9_create() {
	export -f n9_one
	seq "$1" "$2" | RUN=$RUN xargs -P 6 -I K bash -c 'n9_one K'
}
n9_one() {
	local said tries
	for tries in $(seq 50); do
		said=$(curl -s --max-time 60 -w ' %{http_code}' --unix-socket "$RUN/$(($1 % 3 + 1))/docker.sock" -X POST -H 'Content-Type: application/json' \
			-d '{"Image":"bb:1","Cmd":["sleep","1000"],"HostConfig":{"NetworkMode":"n9"}}' "http://d/containers/create?name=f$1")
		case $said in *' 201') return ;; *' 409') [ $tries -gt 1 ] && return ;; esac
		[ $tries = 1 ] && echo "f$1: $said" >&2
		sleep 0.2
	done
	echo "f$1: $said"
}
n9_addresses() { "$TRITON" state dump "A/$n9" --json --run-dir "$RUN/$1" | jq -r '"\(.key) \(.value)"' | sort; } # NODE
test_N09_addresses_of_200_containers() {
	n9=$(docker_at 2 network create --subnet 10.97.0.0/23 n9)
	is "$(n9_create 1 200)" ""
	for i in 1 2 3; do until_is 20 200 sh -c "'$TRITON' state dump A/$n9 --json --run-dir '$RUN/$i' | wc -l"; done
	n9_addresses 1 >"$C/n9"
	is "$(cut -d' ' -f2 "$C/n9" | sort -u | wc -l)" 200 "holders"
	seq 5 5 100 | sed 's/^/f/' | xargs docker -H "unix://$RUN/1/docker.sock" start >/dev/null
	for k in 5 50 100; do is "$(docker_at 2 exec f$k hostname -i | tr -d ' ')" "$(of_net f$k n9 IPAddress)"; done

	begin=$(now_ms)                                       # what is free again is given to nobody for a minute
	seq 101 160 | sed 's/^/f/' | xargs docker -H "unix://$RUN/3/docker.sock" rm >/dev/null
	until_is 20 140 sh -c "'$TRITON' state dump A/$n9 --json --run-dir '$RUN/1' | wc -l"
	n9_addresses 1 >"$C/n9.left"
	is "$(n9_create 201 260)" ""
	until_is 20 200 sh -c "'$TRITON' state dump A/$n9 --json --run-dir '$RUN/1' | wc -l"
	n9_addresses 1 >"$C/n9.now"
	if [ $(($(now_ms) - begin)) -lt 60000 ]; then
		comm -23 <(cut -d' ' -f1 "$C/n9") <(cut -d' ' -f1 "$C/n9.left") >"$C/n9.freed"
		is "$(wc -l <"$C/n9.freed")" 60
		is "$(cut -d' ' -f1 "$C/n9.now" | comm -12 - "$C/n9.freed")" "" "given again"
	fi
	for i in 1 2 3; do kill -9 "$(serve_pid $i)"; done
	for i in 1 2 3; do serve_start $i & done
	wait
	for i in 1 2 3; do
		until_ok 20 write_at $i "after-$i"
		n9_addresses $i | cmp - "$C/n9.now" || fail "node $i has other addresses after a restart"
	done
	for k in 5 50 100; do until_is 20 "$(of_net f$k n9 IPAddress)" sh -c "DOCKER_HOST=unix://$RUN/2/docker.sock docker exec f$k hostname -i | tr -d ' '"; done
	for i in 1 2 3; do docker_at $i ps -aq | awk -v i=$i 'NR % 3 == i - 1' >"$C/n9.ids.$i"; done
	for i in 1 2 3; do xargs -a "$C/n9.ids.$i" docker -H "unix://$RUN/$i/docker.sock" rm -f >/dev/null & done
	wait
	until_is 20 0 sh -c "'$TRITON' state dump A/$n9 --json --run-dir '$RUN/1' | wc -l"
}

test_a_container_sees_the_client_through_every_node() {
	trap 'place_remove 4; for i in 1 2 3; do on $i ip addr del "fd00:77::$i/64" dev e0; done' EXIT
	place_create 4
	for i in 1 2 3 4; do on $i ip addr add "fd00:77::$i/64" dev e0 nodad; done
	docker_at 1 network create --ipv6 seen >/dev/null
	on_node 2 web --network seen -p 8080:80 -p 8080:80/udp bb:1 sleep 1000
	sees() {
		python3 "$ROOT/test/cluster/lib/client-address.py" "/proc/$(docker_at 1 inspect -f '{{.State.Pid}}' web)/ns/net" \
			"/run/netns/$NS-4" 8080 "$1"{4,1,2,3}
	}
	until_ok 15 sees 10.77.0. || sees 10.77.0.
	sees fd00:77::
}

# Two streams to another node through a link of 20 Mbit/s, from packages of 1 : 4.
test_a_busy_link_is_divided_by_package() {
	local small large
	restart_3() { node_stop 3; serve_start 3 "$@"; until_ok 20 write_at 3 "back-$#"; }
	restart_3 --link-speed 20
	on_node 1 sink bb:1 sh -c 'for p in 1 2; do busybox nc -l -p $p -e sh -c "cat >/dev/null" & done; sleep 1000'
	for size in small:1g:1 large:4g:2; do
		on_node 3 "${size%%:*}" -m "$(cut -d: -f2 <<<"$size")" bb:1 sh -c "while :; do busybox nc sink ${size##*:} </dev/zero; sleep 0.2; done"
	done
	sent() { docker_at 3 exec "$1" cat /sys/class/net/eth0/statistics/tx_bytes; }
	divided() { on 3 tc qdisc show dev e0 | grep -q htb; }
	one_to_four() {
		small=$(sent small) large=$(sent large)
		sleep 2
		small=$(($(sent small) - small)) large=$(($(sent large) - large))
		echo "$small to $large bytes"
		((large > 3 * small && large < 6 * small))
	}
	until_ok 20 divided
	until_ok 30 one_to_four || fail "$small to $large bytes"
	docker_at 1 rm -f sink small large >/dev/null
	restart_3
	! divided || fail "the shares outlive --link-speed"
}

test_the_port_of_a_stopped_container_is_closed_on_all_nodes() {
	on_node 1 web -p 8080:80 bb:1 sh -c 'echo hi >/tmp/x; exec httpd -f -p 80 -h /tmp'
	until_is 10 hi on 3 curl -s -m 1 http://10.77.0.3:8080/x
	docker_at 1 kill web >/dev/null
	taken() { on 3 nft list table ip "triton-cl$$-3" | grep -c 'tcp \. 8080'; }
	until_is 3 0 taken
	docker_at 1 start web >/dev/null
	until_is 10 hi on 3 curl -s -m 1 http://10.77.0.3:8080/x
	is "$(taken)" 1
}

# A service's containers on every node, as its other containers are told: by UDP and by TCP, and no more within two seconds of a stop.
test_names_of_services_over_all_nodes() {
	docker_at 1 network create svc >/dev/null
	for i in 1 2 3; do on_node $i "s$i" --network svc -l "triton.cns.services=shop:8080:priority=$i" bb:1 sleep 1000; done
	on_node 2 asker --network svc bb:1 sleep 1000
	service=shop.svc.operator.$(docker_at 1 info -f '{{.Name}}').triton.local
	server=$(docker_at 1 exec asker cat /etc/resolv.conf | awk '$1 == "nameserver" { print $2; exit }')
	asked() { in_net asker python3 "$ROOT/test/cluster/lib/ask-dns.py" "$server" "$service" "$@"; } # udp|tcp TYPE
	all=$(for i in 1 2 3; do of_net "s$i" svc IPAddress; done | sort | sed 's/^/30 /')
	for how in udp tcp; do
		until_is 10 "$all" asked $how A
		is "$(asked $how SRV)" "$(for i in 1 2 3; do echo "30 $i 0 8080 s$i.svc"; done)"
	done
	docker_at 3 exec asker ping -c 1 -W 2 s1.svc >/dev/null
	docker_at 1 stop -t 0 s3 >/dev/null
	at=$(now_ms)
	until_is 2 "$(for i in 1 2; do of_net "s$i" svc IPAddress; done | sort | sed 's/^/30 /')" asked udp A
	echo "gone after $(($(now_ms) - at)) ms"
	docker_at 1 rm -f s1 s2 s3 asker >/dev/null
	docker_at 1 network rm svc >/dev/null
}

test_a_network_with_IPv6_over_all_nodes() {
	docker_at 2 network create --ipv6 --subnet 10.96.0.0/24 --subnet fd00:96::/64 six >/dev/null
	for i in 1 2 3; do
		on_node $i "six$i" --network six bb:1 sh -c 'dd if=/dev/urandom of=/tmp/big bs=1M count=2 2>/dev/null; httpd -f -p "[::]:80" -h /tmp'
	done
	six() { of_net "six$1" six GlobalIPv6Address; }
	is "$(for i in 1 2 3; do six $i; done | sort -u | grep -c '^fd00:96::')" 3
	for i in 1 2 3; do
		for k in 1 2 3; do
			is "$(docker_at $((k % 3 + 1)) inspect -f '{{.NetworkSettings.Networks.six.GlobalIPv6Address}}' "six$i")" "$(six $i)" "through another node"
			until_ok 10 sh -c "DOCKER_HOST=unix://$RUN/$i/docker.sock docker exec six$k nslookup -type=aaaa six$i | grep -q '$(six $i)'" || fail "six$k does not find six$i"
			until_ok 20 docker_at 1 exec "six$k" ping -6 -c 1 -W 2 "$(six $i)" || fail "six$k does not reach six$i"
		done
	done
	is "$(docker_at 3 exec six1 wget -q -O - "http://[$(six 2)]/big" | md5sum)" "$(docker_at 1 exec six2 cat /tmp/big | md5sum)" "2 MB in full packets"
	for i in 1 2 3; do                                    # one holder, whoever is asked
		has "$(docker_at $i run --rm --network six --ip6 "$(six 2)" bb:1 true 2>&1 || true)" "Address already in use"
	done
	l=$(leader)
	kill -9 "$(serve_pid "$l")"
	o=$((l % 3 + 1))
	until_ok 30 docker_at $o create --name six4 --network six bb:1 true
	docker_at $o run -d --name six5 -e "constraint:node==n$o" --network six --ip6 fd00:96::99 bb:1 sleep 1000
	serve_start "$l"
	until_ok 20 docker_at "$l" inspect six4
	is "$("$TRITON" state dump A/ --json --run-dir "$RUN/$l" | jq -r .key | grep -c '/fd00:96::')" 5
	has "$(docker_at "$l" run --rm --network six --ip6 fd00:96::99 bb:1 true 2>&1 || true)" "Address already in use"
	until_ok 20 docker_at "$l" exec six1 ping -6 -c 1 -W 2 "$(six 3)"
}

# A node role that comes back finds networks that nobody here uses any more: there is nothing to do for them, and nothing to complain of.
test_unused_networks_after_a_restart_of_the_node_role() {
	docker_at 1 network create left >/dev/null
	on_node 1 l1 --network left bb:1 sleep 1000
	docker_at 1 rm -f l1 >/dev/null
	kill -9 "$(awk '$1 == "node" { print $2 }' "$RUN/1/roles")"
	sleep 2
	on_node 2 l2 --network left bb:1 sleep 1000
	! tail -c "+$(($(cat "$C/1/serve.err.mark") + 1))" "$C/1/serve.err" | grep 'containers on other nodes cannot be reached' || fail "it complains"
	on_node 1 l1 --network left bb:1 sleep 1000
	docker_at 1 exec l1 ping -c 1 -W 2 l2 >/dev/null
	docker_at 1 exec l2 ping -c 1 -W 2 l1 >/dev/null
	docker_at 1 rm -f l1 l2 >/dev/null
	docker_at 1 network rm left >/dev/null
}

# A node whose address changes is the node that it was, and so are its containers' networks.
test_a_node_gets_another_address() {
	move() { # FROM TO: of node 3
		node_stop 3
		on 3 ip addr add "10.77.0.$2/24" dev e0
		on 3 ip addr del "10.77.0.$1/24" dev e0
		on 3 ip addr show dev e0 | grep -q "10.77.0.$2/24" || on 3 ip addr add "10.77.0.$2/24" dev e0 # it went with the first of its subnet
		on 3 ip route replace default via 10.77.0.254
		serve_start 3 --peer "10.77.0.$2:2377" || fail "it does not serve with another address"
		until_is 20 "up 10.77.0.$2:2377" state_of_3
		until_ok 20 docker_at 1 exec here ping -c 1 -W 1 there
		until_ok 20 docker_at 3 exec there ping -c 1 -W 1 here
	}
	state_of_3() { "$TRITON" node list --run-dir "$RUN/1" | awk '$1 == "n3" { for (i = 1; i <= NF; i++) if ($i ~ /:/) print $3, $i }'; }
	docker_at 1 network create moved >/dev/null
	on_node 1 here --network moved bb:1 sleep 1000
	on_node 3 there --network moved bb:1 sleep 1000
	move 3 33
	move 33 3
}

test_dns_option_and_host_gateway_across_nodes() {
	trap 'kill $server; as gwen rm -f web asker >/dev/null; as gwen network rm net >/dev/null' EXIT
	of() { as gwen inspect -f "{{$2}}" "$1"; }
	accounts_begin
	account gwen
	as gwen run -d --name web -h web -e constraint:node==n2 --network net -p 8080:80 bb:1 httpd -f -h /etc >/dev/null
	nsenter --net="/proc/$(of web .State.Pid)/ns/net" python3 "$ROOT/test/e2e/lib/name-server.py" 0.0.0.0 >/dev/null & server=$!
	web=$(of web .NetworkSettings.Networks.net.IPAddress)
	as gwen run -d --name asker -e constraint:node==n3 --network net --dns "$web" --add-host host:host-gateway bb:1 sleep 1000 >/dev/null
	until_is 10 web as gwen exec asker wget -qO- http://host:8080/hostname
	until_ok 10 as gwen exec asker nslookup -type=a far.test.
	has "$(as gwen exec asker nslookup -type=a web. 127.0.0.11)" "Address: $web"
}

test_the_mtu_follows_the_peer_link() {
	wire() { node_stop 3; on 3 ip link set e0 mtu "$1"; serve_start 3; }
	trap 'wire 1500' EXIT
	on_node 1 running bb:1 sleep 1000
	wire 1420
	until_is 20 1370 docker_at 1 exec running cat /sys/class/net/eth0/mtu
	until_is 20 1370 docker_at 1 run --rm -e constraint:node==n3 bb:1 cat /sys/class/net/eth0/mtu
	has "$(docker_at 1 network create -o com.docker.network.driver.mtu=1400 wide 2>&1)" "node n3 can have an MTU of 1370 at most"
	docker_at 1 network create -o com.docker.network.driver.mtu=1370 fits >/dev/null
	has "$(curl -s --unix-socket "$RUN/1/docker.sock" --json '{"Name":"usual","Options":{"com.docker.network.driver.mtu":"1500"}}' \
		http://d/networks/create)" "lowered to 1370"
}

test_links_and_link_local_addresses_across_nodes() {
	on_node 2 db -e A=1 --link-local-ip 169.254.8.8 bb:1 sleep 1000
	on_node 3 app --link db:sql --link-local-ip 169.254.8.9 bb:1 sleep 1000
	is "$(docker_at 1 exec app sh -c 'echo $SQL_ENV_A')" 1
	for to in sql 169.254.8.8; do until_ok 10 docker_at 1 exec app ping -c 1 -W 1 $to; done
}
