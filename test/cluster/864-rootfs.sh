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
