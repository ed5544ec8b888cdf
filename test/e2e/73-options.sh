# Options of the docker CLI that no other file is about; 74-commands.sh looks that none is forgotten.

test_options_of_run_that_the_client_reads() {
	printf 'a=1\n# no label\nb=two words\n' >"$TMP/labels"
	docker run -d --name opts --label-file "$TMP/labels" --cidfile "$TMP/cid" --disable-content-trust --sig-proxy=false busybox sleep 1000 >/dev/null
	is "$(inspect opts '{{.Config.Labels.a}} {{.Config.Labels.b}}')" "1 two words"
	is "$(cat "$TMP/cid")" "$(inspect opts '{{.Id}}')"
	printf 'ONE=1\n# none\n' >"$TMP/env"
	is "$(docker exec --env-file "$TMP/env" opts sh -c 'echo $ONE')" 1
	is "$(docker container inspect --size -f '{{.SizeRw}}' opts)" 0
	[ "$(docker container inspect --size -f '{{.SizeRootFs}}' opts)" -gt 1000 ]
	timeout -s KILL $((${E2E_SLOW:-1} * 3))e-1 docker attach --sig-proxy=false --no-stdin opts || true
	is "$(inspect opts '{{.State.Running}}')" true
	docker rm -f opts >/dev/null
	docker create --name opts busybox >/dev/null
	docker export --output "$TMP/opts.tar" opts
	has "$(tar -tf "$TMP/opts.tar")" bin/busybox
	refused "for operator accounts only" docker update --cpu-rt-period 1000000 --cpu-rt-runtime 1000 opts
	docker rm opts >/dev/null
	refused "can only be used with unix sockets" docker create --use-api-socket busybox
	for option in "--cpu-count 1" "--cpu-percent 1" "--io-maxiops 1" "--io-maxbandwidth 1m"; do
		refused "is only supported on a Docker daemon running on windows" docker create $option busybox
	done
	refused "invalid isolation 'hyperv' on linux" docker create --isolation hyperv busybox
	refused "is not a block device of this machine" docker run --rm --blkio-weight-device /dev/nosuch:100 busybox
	refused "StartInterval in Healthcheck cannot be less than 1ms" docker create --health-cmd x --health-start-interval 1us busybox
	refused "StartPeriod in Healthcheck cannot be less than 1ms" docker create --health-cmd x --health-start-period 1us busybox
}

test_images_have_one_platform() {
	local arch other
	arch=$(docker image inspect -f '{{.Architecture}}' busybox)
	other=$([ "$arch" = arm64 ] && echo amd64 || echo arm64)
	is "$(docker run --rm --platform "linux/$arch" --pull never busybox echo here)" here
	is "$(docker image inspect --platform "linux/$arch" -f '{{.Os}}' busybox)" linux
	has "$(docker history --platform "linux/$arch" busybox)" "Imported"
	docker save --platform "linux/$arch" -o "$TMP/image.tar" busybox
	has "$(docker load --platform "linux/$arch" -i "$TMP/image.tar")" "Loaded image: busybox:latest"
	for command in "run --rm --pull never --platform linux/$other busybox true" "image inspect --platform linux/$other busybox" "history --platform linux/$other busybox" \
		"save --platform linux/$other -o $TMP/no.tar busybox" "load --platform linux/$other -i $TMP/image.tar" "rmi --platform linux/$other busybox"; do
		refused "does not match the specified platform: wanted linux/$other, actual: linux/$arch" docker $command
	done
	refused "refused" docker pull --platform "linux/$other" 127.0.0.1:9/x
	docker import --platform "linux/$other" "$E2E/busybox.tar" foreign:1 >/dev/null
	is "$(docker image inspect -f '{{.Os}}/{{.Architecture}}' foreign:1)" "linux/$other"
	docker rmi --platform "linux/$other" foreign:1 >/dev/null
	refused '"bogus": unknown operating system or architecture' docker import --platform bogus "$E2E/busybox.tar" foreign:2
	refused "operating system is not supported" docker import --platform windows "$E2E/busybox.tar" foreign:2
	has "$(docker images --tree 2>/dev/null)" busybox:latest
}

test_options_of_a_build() {
	export DOCKER_BUILDKIT=0
	mkdir "$TMP/ctx"
	printf 'FROM busybox\nRUN cat /sys/fs/cgroup/memory/memory.limit_in_bytes /sys/fs/cgroup/memory.max 2>/dev/null; ulimit -n; df -m /dev/shm | tail -1; grep wanted /etc/hosts\n' >"$TMP/ctx/Dockerfile"
	out=$(docker build --no-cache --compress --disable-content-trust --iidfile "$TMP/iid" --memory 64m --memory-swap 128m --cpu-period 50000 --cpu-quota 25000 \
		--cpuset-cpus 0 --cpuset-mems 0 --shm-size 32m --ulimit nofile=77:77 --add-host wanted:192.0.2.9 "$TMP/ctx" 2>/dev/null)
	has "$out" $'\n134217728\n'            # the package
	has "$out" $'\n77\n'
	has "$out" " 32 "
	has "$out" "192.0.2.9*wanted"
	is "$(docker image inspect -f '{{.Id}}' "$(cat "$TMP/iid")")" "$(cat "$TMP/iid")"
	docker rmi "$(cat "$TMP/iid")" >/dev/null
	refused "--cgroup-parent is not supported" docker build --cgroup-parent /x "$TMP/ctx"
	refused "invalid isolation 'hyperv'" docker build --isolation hyperv "$TMP/ctx"
	refused "does not support setting security options on build" docker build --security-opt seccomp=unconfined "$TMP/ctx"
	refused '"bogus": unknown operating system' docker build --platform bogus "$TMP/ctx"
	refused "experimental" docker build --squash "$TMP/ctx"
	printf 'FROM 127.0.0.1:9/nosuch\n' >"$TMP/ctx/Dockerfile"
	refused "127.0.0.1:9" docker build --pull "$TMP/ctx"
	has "$(docker builder prune -f --all --keep-storage 1g --filter until=24h 2>/dev/null)" "0B"
	refused "invalid filter 'bogus'" docker builder prune -f --filter bogus=1
}

test_history_is_told_in_dockers_words() {
	export DOCKER_BUILDKIT=0
	mkdir "$TMP/ctx"
	printf 'FROM busybox\nWORKDIR /w\nENV Q=1\nSHELL ["/bin/ash", "-c"]\nVOLUME ["/v"]\nHEALTHCHECK --interval=90s CMD true\nENTRYPOINT run it\nCMD ["a b", "c"]\n' >"$TMP/ctx/Dockerfile"
	docker build -qt told:1 "$TMP/ctx" >/dev/null 2>&1
	is "$(docker history --no-trunc --human=false --format '{{.CreatedBy}}' told:1 | head -7)" \
'/bin/ash -c #(nop)  CMD ["a b" "c"]
/bin/ash -c #(nop)  ENTRYPOINT ["/bin/ash" "-c" "run it"]
/bin/ash -c #(nop)  HEALTHCHECK &{["CMD-SHELL" "true"] "1m30s" "0s" "0s" "0s" '"'\\x00'"'}
/bin/ash -c #(nop)  VOLUME [/v]
/bin/ash -c #(nop)  SHELL [/bin/ash -c]
/bin/sh -c #(nop)  ENV Q=1
/bin/sh -c #(nop) WORKDIR /w'
	# another interval is another step
	sed -i s/90s/91s/ "$TMP/ctx/Dockerfile"
	docker build -qt told:2 "$TMP/ctx" >/dev/null 2>&1
	is "$(docker image inspect -f '{{.Config.Healthcheck.Interval}}' told:2)" 1m31s
	docker rmi --no-prune told:2 >/dev/null
	docker rmi told:1 >/dev/null
	docker image prune -f --all --filter label=nosuch >/dev/null
	docker image prune -f >/dev/null
}

test_logs_details() {
	docker run --name detailed -l color=red -l size=big -l com.x.y=1 -e WHO=me -e WHERE=here --log-opt labels=color,nosuch --log-opt labels-regex='^com\.x' \
		--log-opt env=WHO --log-opt env-regex=^WHE --log-opt tag='{{.Name}}!' busybox echo said >/dev/null
	is "$(docker logs --details detailed)" "WHERE=here,WHO=me,color=red,com.x.y=1,tag=detailed! said"
	is "$(docker logs detailed)" said
	docker rm detailed >/dev/null
	docker run --name plain -l color=red busybox echo said >/dev/null
	is "$(docker logs --details plain)" " said"
	docker rm plain >/dev/null
	refused "log-opt labels-regex" docker create --log-opt labels-regex='(' busybox
}

test_options_of_networks() {
	local option
	docker network create --subnet 10.77.0.0/24 --ipam-driver default --ipv4 --scope local optnet >/dev/null
	docker run -d --name joins busybox sleep 1000 >/dev/null
	docker network connect --ip 10.77.0.9 --alias also --link joins:self --gw-priority 5 optnet joins
	is "$(inspect joins '{{with index .NetworkSettings.Networks "optnet"}}{{.IPAddress}} {{.GwPriority}} {{.Links}}{{end}}')" "10.77.0.9 5 [joins:self]"
	has "$(docker exec joins ip route)" "default via 10.77.0.1"
	refused "already exists in network optnet" docker network connect optnet joins
	docker network disconnect --force optnet joins
	refused "is not connected to network optnet" docker network disconnect optnet joins
	refused "invalid link-local IP address" docker network connect --link-local-ip 10.0.3.3 optnet joins
	refused "driver option com.docker.network.a of a network endpoint is not supported" docker network connect --driver-opt com.docker.network.a=b optnet joins
	refused "only when connecting to networks with user configured subnets" docker network connect --ip6 fd00::5 optnet joins
	docker rm -f joins >/dev/null
	is "$(docker network ls --no-trunc -q -f name=optnet)" "$(docker network inspect --verbose -f '{{.Id}}' optnet)"
	is "$(docker network ls -q -f 'name=^opt(net|ion)$' | wc -l)" 1
	is "$(docker network ls -q -f name=^net)" ""
	docker network rm optnet >/dev/null
	docker network rm --force optnet
	for option in "--config-only" "--config-from x" "--scope global" "--ipv4=false" "--ingress"; do
		refused " supported" docker network create $option refused
	done
	refused "could not find plugin nosuch" docker network create --ipam-driver nosuch refused
}

test_options_of_volumes() {
	local option
	for option in "--availability drain" "--group g --type block --scope multi --secret a=b --topology-required a=b --topology-preferred a=b" "--sharing all" \
		"--limit-bytes 1g" "--required-bytes 1g"; do
		refused "This node is not a swarm manager" docker volume create $option cluster
	done
	docker volume create -d local --label keep=1 named >/dev/null
	is "$(docker volume ls --cluster -q)" ""
	docker volume prune -f --all --filter label!=keep >/dev/null
	is "$(docker volume ls -q --filter name=named)" named
	is "$(docker volume ls -q --filter name=^nam --filter name=^x)" named
	is "$(docker volume ls -q --filter name=^med)" ""
	docker volume prune -f >/dev/null
	is "$(docker volume ls -q --filter name=named)" named
	docker volume prune -f --all --filter label=keep >/dev/null
	is "$(docker volume ls -q --filter name=named)" ""
	refused "invalid filter 'bogus'" docker volume prune -f --filter bogus=1
}

test_options_that_watch() {
	docker create --name still busybox >/dev/null
	is "$(docker stats --all --no-stream --no-trunc --format '{{.ID}} {{.Name}}' | grep -c "$(inspect still '{{.Id}}') still")" 1
	is "$(docker stats --no-stream --format '{{.Name}}')" ""
	docker rm still >/dev/null
}

# The client shows the status only; the engine's sentence is in the answer.
test_detach_keys_are_checked() {
	docker run -d --name keys busybox sleep 1000 >/dev/null
	api_refused 400 "Invalid detach keys (no-key) provided" POST "/containers/keys/attach?stream=1&stdin=1&detachKeys=no-key"
	refused 400 docker attach --detach-keys no-key keys
	refused "Invalid detach keys (no-key) provided" docker exec --detach-keys no-key keys true
	docker stop -t 0 --signal KILL keys >/dev/null
	refused 400 docker start --detach-keys no-key -a keys
	docker restart -t 0 --signal KILL keys
	docker rm -f keys >/dev/null
}

test_somaxconn_is_set_or_said_to_stay() {
	exits 0 docker run --rm --sysctl net.core.somaxconn=1024 --sysctl net.unix.max_dgram_qlen=512 busybox \
		sh -c 'cat /proc/sys/net/core/somaxconn 2>/dev/null || :'
	[[ $(uname -r) != 6.1.* && $out == *1024* ]] || has "$out" "net.core.somaxconn stays at 4096"
}

# --- what tools do that drive a Docker host ---------------------------------------------------------------

grant() { "$TRITON" account "$1" me "$2" --run-dir "$RUN" >/dev/null; } # allow|deny GRANT

# limit test_a_container_made_from_inspect_is_the_same 120
test_a_container_made_from_inspect_is_the_same() {
	local login
	recreate() { # LOGIN DRAWS
		python3 test/e2e/lib/recreate.py "$DOCKER_ADDR" "$HOME/.triton/docker/$1" busybox "$2" \
			"$TRITON" state dump --json "c/$1/" --run-dir "$RUN"
	}
	trap 'for name in overcommit nesting net-admin; do grant deny $name; done' EXIT
	as boss docker image inspect busybox >/dev/null 2>&1 || docker save busybox | as boss docker load
	for login in me boss; do
		as $login docker network create --subnet 10.77.7.0/24 --ipv6 --subnet fd77::/64 made
		as $login docker run -d --init --name donor -v /given busybox sleep 1000
	done
	recreate me "$(size_for_run 20 500)"
	recreate boss "$(size_for_run 0 200)"
	for name in overcommit nesting net-admin; do grant allow $name; done
	recreate me "$(size_for_run 20 500)"
}

test_a_copy_of_a_running_container_gets_a_mac_of_its_own() {
	docker run -d --init --name original busybox sleep 100
	api POST /containers/create?name=copy -d "$(api GET /containers/original/json |
		jq '.Config + {HostConfig, NetworkingConfig: {EndpointsConfig: .NetworkSettings.Networks}}')"
	docker start copy
	docker exec copy ping -c 1 -W 2 "$(inspect original '{{.NetworkSettings.IPAddress}}')"
}

test_copied_labels_choose_no_package() {
	local copied
	sized() { inspect "$(docker create "$@" busybox true)" '{{index .Config.Labels "com.joyent.package"}} {{.HostConfig.Memory}}'; }
	read -ra copied <<<"$(inspect "$(docker create -m 128m busybox true)" '{{range $k, $v := .Config.Labels}}-l {{$k}}={{$v}} {{end}}')"
	is "$(sized "${copied[@]}")" "t4-standard-1G 0"
	is "$(sized "${copied[@]}" -m 200m)" "t4-standard-256M $((200 << 20))"
	is "$(sized "${copied[@]}" -l com.joyent.package=t4-standard-512M)" "t4-standard-512M $((512 << 20))"
}

test_host_namespaces_of_an_ordinary_account_are_its_own() {
	exits 0 docker run --rm --ipc host --cgroupns host busybox sh -c \
		'dd if=/dev/zero of=/dev/shm/f bs=1M count=100 && readlink /proc/self/ns/ipc && readlink /proc/self/ns/cgroup'
	has "$out" "--ipc=host gives this container a namespace of its own*--cgroupns=host gives*ipc:*cgroup:"
	has_not "$out" "$(readlink /proc/self/ns/ipc | tr -dc 0-9)"
	has_not "$out" "$(readlink /proc/self/ns/cgroup | tr -dc 0-9)"
	docker run -d --init --name browser --ipc host busybox sh -c 'echo mine >/dev/shm/mark; echo ready; sleep 100'
	ready browser
	[ ! -e /dev/shm/mark ] || fail "it has written to the node's /dev/shm"
	is "$(docker run --rm --ipc container:browser busybox cat /dev/shm/mark)" mine
}

test_a_bind_of_a_mountpoint_is_that_volume() {
	local path login
	for login in boss me; do
		as $login docker image inspect busybox >/dev/null 2>&1 || docker save busybox | as $login docker load
		as $login docker create --name owner -v orders:/data -v /anonymous busybox true
		path=$(as $login docker volume inspect -f '{{.Mountpoint}}' orders)
		as $login docker run --rm -v "$path:/tmp" -v "$path/new/:/new" busybox sh -c 'echo tea >/tmp/file; echo below >/new/file'
		is "$(as $login docker run --rm -v orders:/data busybox sh -c 'ls /data; cat /data/new/file' | xargs)" "file new below"
		is "$(as $login docker run --rm --mount "type=bind,src=$path/file,dst=/f" busybox cat /f)" tea
		refused "Read-only" as $login docker run --rm -v "$path:/t:ro" busybox touch /t/file
	done
	docker volume create -o type=none -o o=bind -o "device=$path/new" alias
	is "$(docker run --rm -v alias:/a busybox cat /a/file)" below
	docker volume create -o type=none -o o=bind -o "device=${path/orders/loop}" loop
	refused "name each other's Mountpoint" docker create -v loop:/a busybox true
	refused "as in -v orders:/t" docker create -v "${path%/_data}:/t" busybox true
	refused "not in the Mountpoint of any volume" docker create -v "${path/orders/gone}:/t" busybox true
	is "$(as other docker run --rm -v "$path:/t" busybox ls /t)" ""
	path=$(inspect owner '{{range .Mounts}}{{if eq .Destination "/anonymous"}}{{.Source}}{{end}}{{end}}')
	docker run --rm -v "$path:/t" busybox touch /t/restored
	is "$(docker run --rm --volumes-from owner busybox ls /anonymous)" restored
}

test_a_network_says_where_ports_are_published() {
	local o=com.docker.network.bridge port site=(busybox httpd -f -h /etc)
	refused "must be an IP address" docker network create -o $o.host_binding_ipv4=localhost bad
	docker network create -o $o.host_binding_ipv4=127.0.0.1 -o $o.enable_icc=False -o note=mine careful
	docker run -d --init --name web --network careful -p 80 -p 18090:80 -p 0.0.0.0:18091:80 --expose 81 -P "${site[@]}"
	has "$(docker port web | sed 's/.* //; s/:[3-6][0-9]\{4\}$/:N/' | sort | xargs)" "0.0.0.0:18091 127.0.0.1:18090 127.0.0.1:N 127.0.0.1:N"
	wait_for 5 curl -sf -m 2 127.0.0.1:18090/hosts
	outside curl -sf -m 2 192.0.2.1:18091/hosts
	exits 7 outside curl -sf -m 2 192.0.2.1:18090/hosts
	exits 1 docker run --rm --network careful busybox ping -c 1 -W 1 web
	refused "host_binding_ipv4" docker service create -d --no-resolve-image --network careful -p 18092:80 "${site[@]}"

	docker create --init --name late -p 18093:80 "${site[@]}"
	docker network disconnect bridge late
	docker network connect careful late
	docker start late
	is "$(docker port late 80)" 127.0.0.1:18093

	docker network create -o $o.enable_ip_masquerade=false closed
	docker run -d --init --name closed --network closed -p 18094:80 "${site[@]}"
	wait_for 5 outside curl -sf -m 2 192.0.2.1:18094/hosts
	docker exec late ping -c 1 -W 2 192.0.2.2
	exits 1 docker exec closed ping -c 1 -W 1 192.0.2.2
}

test_the_default_gateway_leads_to_published_ports_from_every_network() {
	docker run -d --init -p 18095:80 busybox httpd -f -h /etc
	wait_for 5 curl -sf -m 2 127.0.0.1:18095/hosts
	docker network create proxy
	docker network create --internal inner
	has "$(docker run --rm --network proxy busybox timeout 5 wget -qO- 172.17.0.1:18095/hosts)" localhost
	refused "refused" docker run --rm --network proxy busybox timeout 5 wget -qO- "172.17.0.1:${DOCKER_ADDR#*:}"
	exits 1 docker run --rm --network inner busybox timeout 5 wget -qO- 172.17.0.1:18095/hosts
}

test_an_archive_may_leave_out_layers_that_the_account_has() {
	local layers
	layers=$(docker image inspect -f '{{json .RootFS.Layers}}' "$(echo secret | docker run -i --name base busybox sh -c 'cat >/base' && docker commit base)")
	for form in docker oci; do
		python3 test/e2e/lib/top-layer.py $form "$layers" "top:$form" >"$TMP/top.tar"
		has "$(docker load -i "$TMP/top.tar")" "Loaded image: top:$form"
		is "$(docker run --rm "top:$form" /bin/cat /base /top | xargs)" "secret $form"
		refused "is not in it, nor in any of your images" as other docker load -i "$TMP/top.tar"
	done
	docker rm base
	docker rmi top:docker top:oci
}
