# shellcheck shell=bash
# Volumes, files, ports and builds of an ordinary account, on other nodes than the one that it talks to.

test_volumes_and_high_ids_across_nodes() {
	accounts_begin
	account rita
	as rita run --name made bb:1 \
		sh -c 'mkdir /data; touch /data/f; chown 1000680000:200513 /data/f'
	as rita commit made data:1
	for node in n1 n2 n3; do # one of them has no copy of the image yet
		as rita create --name new -e constraint:node==$node data:1 true
		has "$(as rita cp new:/data/f - | tar --numeric-owner -tv)" 1000680000/200513
		as rita rm new
	done
	as rita create --name data -e constraint:node==n3 -v /data data:1 true
	is "$(as rita run --rm --volumes-from data bb:1 sh -c 'stat -c %u:%g /data/f')" \
		1000680000:200513
	as rita rm -v made data
	as rita rmi data:1
	as rita network rm net
}

test_a_tmpfs_volume_outlives_the_node_role() {
	printf '6.3\n%s\n' "$(uname -r)" | sort -CV || skip "sharing a tmpfs needs Linux 6.3"
	accounts_begin
	account tim
	as tim volume create -o type=tmpfs -o device=tmpfs mem
	as tim run -d --name holder -e constraint:node==n2 -v mem:/s bb:1 sleep 1000
	as tim exec holder sh -c 'echo shared >/s/f'
	kill -9 "$(role_pid 2 node)"
	until_ok 30 as tim exec holder true
	is "$(as tim run --rm -v mem:/s bb:1 cat /s/f)" shared
	as tim rm -f holder
	as tim volume rm mem
	as tim network rm net
}

node_of() { as "$1" inspect -f '{{.Node.Name}}' "${@:2}" | xargs; } # LOGIN CONTAINER...

test_plain_volumes_gather_while_their_node_has_room() {
	local name home
	accounts_begin
	account vera
	for name in db cache queue; do
		as vera run -d --init --name $name -v $name:/run/$name bb:1 sh -c "busybox mkfifo /run/$name/in; exec cat <>/run/$name/in"
	done
	as vera create --name anonymous -v /data bb:1 true
	as vera create --name binder -v /srv/files:/files bb:1 true
	home=$(node_of vera db)
	is "$(node_of vera cache queue anonymous binder)" "$home $home $home $home"
	as vera run --rm --volumes-from db --volumes-from cache --volumes-from queue bb:1 \
		sh -c 'for fifo in /run/*/in; do echo hello >$fifo; done'
	for name in db cache queue; do until_is 5 hello as vera logs $name; done

	as vera create --name apart -e 'affinity:container!=~db' -v apart:/data bb:1 true
	[ "$(node_of vera apart)" != "$home" ] || fail "a preference counts for less than the volumes"
	"$TRITON" node drain "$home" --run-dir "$RUN/1" >/dev/null 2>&1 || true
	as vera create --name later -v later:/data bb:1 true
	is "$(node_of vera later)" "$(node_of vera apart)"
	nodes_activate
}

test_a_port_on_a_nodes_address_places_the_container_there() {
	local i
	accounts_begin
	account hugo
	as hugo run --rm -e constraint:node==n3 -v home:/home bb:1 sh -c 'echo mine >/home/page'
	for i in 1 2 3; do as hugo create --init --name "user$i" -p 10.77.0.2::80 bb:1 true; done
	as hugo run -d --init --name served -p 10.77.0.2::80 -v home:/home bb:1 httpd -f -h /home
	is "$(node_of hugo user1 user2 user3 served)" "n2 n2 n2 n2"
	until_is 10 mine on 1 curl -sf -m 2 "$(as hugo port served 80)/page"
	refused "2 lack the address that -p names" as hugo create -p 10.77.0.2::80 -e constraint:node==n1 bb:1 true
	as hugo rm -f served
}

test_a_load_fetches_the_layers_that_its_archive_leaves_out() {
	local i mark=only-on-two-nodes lacking=
	docker_at 2 run --name base -e constraint:node==n2 bb:1 sh -c "echo base >/$mark"
	docker_at 2 commit base base:1
	barrier
	for i in 1 3; do [ "$(find "$C/$i/data" -name $mark)" ] || lacking=$i; done
	python3 test/e2e/lib/top-layer.py docker "$(docker_at 1 inspect -f '{{json .RootFS.Layers}}' base:1)" top:1 |
		docker_at "${lacking:?every node has the image}" load
	is "$(docker_at 1 run --rm top:1 /bin/cat /$mark /top | xargs)" "base docker"
}

test_a_prune_at_another_node_spares_a_running_build() {
	local building
	printf '%s\n' '# syntax=docker/dockerfile:1' 'FROM bb:1 AS first' 'RUN echo kept >/first' 'FROM bb:1' \
		'COPY --from=first /first /early' 'RUN echo waiting-$((6 * 7)); until [ -e /go ]; do sleep 0.1; done' \
		'COPY --from=first /first /' | DOCKER_BUILDKIT=0 docker_at 2 build -t spared - >"$C/build.out" 2>&1 &
	building=$!
	until_ok 20 grep -q waiting-42 "$C/build.out"
	docker_at 1 image prune -f
	curl_local -X POST http://d/build/prune
	docker_at 1 exec "$(docker_at 1 ps -qf label=com.triton.build)" sh -c ': >/go'
	wait $building || fail "$(cat "$C/build.out")"
	is "$(docker_at 1 run --rm spared cat /first)" kept
}

test_a_sidecar_may_be_created_before_the_container_whose_network_it_joins() {
	accounts_begin
	account sid
	as sid create --name first --network container:app -e constraint:node==~n1 -v notes:/notes bb:1 \
		sh -c 'wget -qO /dev/null 127.0.0.1/sh && hostname'
	as sid create --name second --network container:app -e constraint:node==~n3 bb:1 hostname
	as sid create --name pinned --network container:app -e constraint:node==n1 bb:1 true
	is "$(as sid inspect -f '{{.HostConfig.NetworkMode}}' first)" container:app
	refused "No such container: app" as sid start first
	as sid create --init --name app -h main -e constraint:node==n2 bb:1 httpd -f -h /bin
	refused "non running container: app" as sid start first
	as sid start app
	until_ok 10 as sid exec app wget -qO /dev/null 127.0.0.1/sh
	is "$(as sid start -a first)" main
	as sid start second
	until_is 10 main as sid logs second
	is "$(node_of sid first second)" "n2 n2"
	refused "cannot move to the node of app" as sid start pinned
	as sid rm -f app
}

test_only_an_accounts_own_containers_reach_its_ports_from_a_private_address() {
	local node port login
	local who='busybox mkdir /tmp/cgi-bin; echo -e "#!/bin/sh\necho; echo \$REMOTE_ADDR" >/tmp/cgi-bin/who
		busybox chmod +x /tmp/cgi-bin/who; exec httpd -f -h /tmp'
	peer() { # LOGIN NETWORK NODE PORT: how the client's address begins
		as "$1" run --rm --network "$2" -e "constraint:node==$3" bb:1 wget -qO- "172.17.0.1:$4/cgi-bin/who" |
			grep -oE '[0-9]+[.][0-9]+' | sed -n 1p
	}
	accounts_begin
	for login in pia quin; do account $login; done
	as pia run -d --init --name site --network net -e constraint:node==n2 -p 18100:80 bb:1 sh -c "$who"
	as pia service create -d --no-resolve-image --init --name tasks --network net --constraint node.hostname==n2 -p 18101:80 bb:1 sh -c "$who"
	for port in 18100 18101; do
		for node in n1 n2; do
			until_ok 20 on "${node#n}" curl -sf -m 2 "10.77.0.${node#n}:$port/cgi-bin/who"
			is "$(peer pia bridge $node $port) $(peer pia net $node $port)" "172.18 172.18" "$node:$port"
			is "$(peer quin net $node $port)" 198.19 "another account"
		done
	done
	is "$(on 1 nft list ruleset 2>&1 >/dev/null)" ""
	as pia rm -f site
	as pia service rm tasks
}
