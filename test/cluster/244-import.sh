# shellcheck shell=bash
# nodes 2
# `triton import` from Debian's dockerd, as the ordinary account ann.
# shellcheck disable=SC1091,SC2016,SC2317
. test/cluster/lib/tenant.sh
. test/cluster/lib/dockerd.sh
. test/cluster/lib/manual.sh
. test/cluster/lib/registry.sh

SOURCE=$RUN/old5.sock
FOREVER=(--init --stop-timeout 5 busybox:1 sleep 1000)

import_begin() {
	tenant_begin >/dev/null
	trap import_end EXIT
	dockerd_start 5 old-host
}
import_end() {
	set +e
	dockerd_stop 6
	dockerd_stop 5
	{
		ann service ls -q | while read -r id; do ann service rm "$id"; done
		ann ps -aq | while read -r id; do ann rm -f "$id"; done
		ann volume ls -q | while read -r id; do ann volume rm "$id"; done
		ann network prune -f
		ann rmi busybox:1 postgres:1
	} >/dev/null 2>&1
}
swarm_begin() { old swarm init --advertise-addr 10.77.0.5 >/dev/null; }
state_of() { "$1" inspect -f '{{.State.Status}}' "$2"; } # HOST CONTAINER
replicas() { "$1" service ls --filter "name=$2" --format '{{.Replicas}}'; }
inventory() { { old ps -a --format '{{.Names}}' | grep -v '\.' ; old images -aq; old volume ls -q; } | sort; }
no_helpers() {
	local host
	for host in old ann; do
		is "$($host ps -aq -f label=com.triton.import.helper)$($host images -aq -f label=com.triton.import.helper)" ""
	done
}

# --- the story ---

story_files() {
	mkdir shop site
	cat >shop/compose.yaml <<-END
		services:
		  db:
		    image: postgres:1
		    restart: always
		    stop_signal: SIGINT
		    volumes: ["data:/var/lib/postgresql/data"]
		    ports: ["5432:5432"]
		    healthcheck: {test: "psql -h 127.0.0.1 -U postgres -c ''", interval: 300ms, retries: 200}
		volumes: {data: {}}
	END
	printf 'hunter2\0\377\n' >site/password
	echo welcome >site/page
	cat >site/stack.yaml <<-END
		version: "3.8"
		services:
		  web:
		    image: busybox:1
		    command: sleep 1000
		    init: true
		    secrets: [password]
		    configs: [page]
		    environment: {A: b}
		    volumes: ["files:/files:ro"]
		    healthcheck: {test: "true", interval: 300ms}
		    stop_grace_period: 3s
		    ports: ["8080:80"]
		    deploy:
		      replicas: 2
		      restart_policy: {delay: 1s}
		      update_config: {parallelism: 2}
		      placement: {constraints: [node.role == manager]}
		      resources: {limits: {memory: 100M}}
		volumes: {files: {}}
		secrets: {password: {file: password}}
		configs: {page: {file: page}}
	END
}
sql() { "$1" exec shop-db-1 psql -h 127.0.0.1 -U postgres -Atc "$2"; }

# The page's ssh is a script here, which runs the command as sshd would on the old host.
test_the_page_moves_a_database_and_a_stack() {
	local compose=$ROOT/build/cache/clients/bin/docker-compose before writer acknowledged
	[ -x "$compose" ] || skip "no current compose (packaging/deps test needs micromamba)"
	import_begin
	postgres_image
	swarm_begin
	mkdir -p "$C/story/bin" && cd "$C/story" && story_files
	printf '#!/bin/sh\n[ "$2" = ssh://root@old-host ] && DOCKER_HOST=unix://%s exec sh -c "$3"\n' "$SOURCE" >bin/ssh
	chmod +x bin/ssh
	old stack deploy -c site/stack.yaml --resolve-image never --detach site
	DOCKER_HOST=unix://$SOURCE "$compose" -p shop -f shop/compose.yaml up -d --wait
	sql old 'create table orders as select g as id, md5(g::text) as item from generate_series(1, 50000) g'
	sql old 'create table late (id serial)'
	until_is 30 2/2 replicas old site_web
	before=$(inventory)
	old exec shop-db-1 sh -c 'while :; do echo "insert into late default values returning id; select pg_sleep(0.02);"; done |
		psql -h 127.0.0.1 -U postgres -Atq' >acknowledged 2>/dev/null &
	writer=$!

	triton() { PATH=$PWD/bin:$PATH laptop "$@"; }
	docker() {
		[ "$1" = compose ] || { ann "$@"; return; }
		ann ps --format '{{.ID}} {{.Names}}' | sort >containers
		on 1 env DOCKER_HOST=tcp://127.0.0.1:2376 DOCKER_TLS_VERIFY=1 DOCKER_CERT_PATH="$A/ann" "$compose" "${@:2}"
	}
	follow_page "$ROOT/docs/setup/moving.md"
	unset -f docker
	is "$(ann service inspect -f '{{.UpdateStatus}}' site_web)" "<nil>" "$(ann service inspect site_web | jq -c '.[] | .PreviousSpec, .Spec')"

	wait "$writer" || true
	acknowledged=$(grep . acknowledged | tail -n 1)
	[ "$acknowledged" -gt 1 ]
	is "$(sql ann "select count(*) from late where id <= $acknowledged")" "$acknowledged"
	is "$(sql ann 'select count(*) from orders where item = md5(id::text)')" 50000
	on 2 bash -c ': </dev/tcp/10.77.0.1/5432'
	ann exec "$(ann ps -q -f name=^site_web.1)" cat /run/secrets/password /page | cmp - <(cat site/password site/page)
	is "$(ann ps -a --format '{{.ID}} {{.Names}}' | sort)" "$(cat containers)"
	is "$(state_of old shop-db-1) $(replicas old site_web)" "exited 0/0"
	is "$(old inspect -f '{{.HostConfig.RestartPolicy.Name}}' shop-db-1)" unless-stopped
	is "$(ann inspect -f '{{.HostConfig.RestartPolicy.Name}}' shop-db-1)" always
	is "$(inventory)" "$before"
	no_helpers

	sql ann 'delete from orders where id > 7'
	laptop import "$SOURCE" --yes
	is "$(sql ann 'select count(*) from orders')" 7
	is "$(ann ps -a --format '{{.ID}} {{.Names}}' | sort)" "$(cat containers)"
}

# --- containers ---

LISTING='cd /data && busybox find . -exec busybox stat -c "%N %u:%g %a %h %F %Y" {} + | busybox sort'

test_the_portable_client_brings_all_files_of_a_container() {
	local before data
	import_begin
	mkdir -p "$C/project/conf/deep"
	echo one >"$C/project/conf/deep/file"
	echo two >"$C/project/single"
	old network create --subnet 10.99.0.0/24 back
	old run -d --name web --network back --ip 10.99.0.7 --network-alias www -m 100m --restart unless-stopped \
		-v data:/data -v /anonymous -v /above/mount -v "$C/project/conf:/conf:ro" -v "$C/project/conf/deep:/deep" \
		--mount "type=bind,source=$C/project/conf/deep/file,target=/nested" \
		--mount "type=bind,source=$C/project/single,target=/single" "${FOREVER[@]}"
	old run -d --name sidecar --network container:web --volumes-from web:ro "${FOREVER[@]}"
	old create --name idle --link web:w --network back busybox:1 true
	old exec web busybox sh -ec 'cd /data; mkdir d; echo a >d/a; ln d/a b; ln -s d/a c; mkfifo p
		chown -R 999:998 . ; chmod 4750 b; chmod 2710 .; touch -t 200102030405 d/a d .
		echo three >/anonymous/file; mkdir /made; echo four >/made/file; chown 7:8 /made/file; echo five >/etc/own; echo six >/above/file'
	old volume create unused
	data=$(old volume inspect -f '{{.Mountpoint}}' data)
	python3 -c 'import os, sys; os.setxattr(sys.argv[1], "user.kept", b"yes")' "$data/b"
	before=$(old exec web sh -c "$LISTING")
	HOME=$C/laptop docker context create old --docker "host=unix://$SOURCE"

	TRITON=$ROOT/build/client/triton-linux refused "name that file of the release with --helper" laptop import old --dry-run
	TRITON=$ROOT/build/client/triton-linux laptop import old --yes --helper "$C/triton"
	is "$(ann exec web sh -c "$LISTING")" "$before"
	python3 -c 'import os, sys; assert os.getxattr(sys.argv[1], "user.kept") == b"yes"' "$C"/[12]/data/fs/volumes/ann/data/_data/b
	is "$(ann exec web cat /conf/deep/file /nested /deep/file /single /anonymous/file /made/file /etc/own /above/file | xargs)" "one one one two three four five six"
	is "$(ann exec web busybox stat -c %u:%g /made/file)" 7:8
	is "$(ann exec sidecar cat /anonymous/file)" three
	has "$(ann exec sidecar ping -c 1 www)" 10.99.0.7
	is "$(state_of ann idle)" created
	ann volume inspect unused
	no_helpers
}

# Only Docker gives a container an MTU of 1500.
test_what_does_not_start_here_runs_at_the_source_again() {
	import_begin
	old run -d --name picky -v data:/data --init busybox:1 sh -c '
		ip link show eth0 | busybox grep -q "mtu 1500" || [ -e /data/fine ] || { echo no such luck; exit 3; }
		echo run >>/data/runs; exec sleep 1000'
	refused "picky | no such luck" laptop import "$SOURCE" --yes
	has "$out" "picky runs at the source again."
	has "$out" "container picky exited with status 3"
	is "$(state_of old picky) $(ann ps -aq)" "running "
	no_helpers

	old exec picky sh -c ': >/data/fine'
	ann run --rm -v data:/data bb:1 sh -c 'echo mine >/data/runs'
	refused "the volume data has been used here, and is not overwritten" laptop import "$SOURCE" --yes
	is "$(state_of old picky) $(ann run --rm -v data:/data bb:1 cat /data/runs)" "running mine"
	ann run --rm -v data:/data bb:1 busybox rm /data/runs
	is "$(laptop import "$SOURCE" --yes --json --only picky | jq -r '.name + " " + .result')" "picky imported"
	is "$(ann exec picky cat /data/runs | xargs)" "run run run"
}

test_neighbours_can_move_one_after_the_other() {
	local name
	import_begin
	old network create common
	for name in first second; do
		old create --name $name --network common -v $name:/data busybox:1 sh -c "echo $name >/data/name"
		old start -a $name
	done
	laptop import "$SOURCE" --yes --only first
	ann start -a first
	laptop import "$SOURCE" --yes
	is "$(ann run --rm -v second:/data bb:1 cat /data/name)" second
}

test_a_lying_source_replaces_no_image_and_moves_no_cursor() {
	local before
	[ "$(uname -m)" = x86_64 ] || skip "the source must have another CPU"
	tenant_begin >/dev/null
	before=$(ann image inspect -f '{{.Id}}' bb:1)
	python3 test/cluster/lib/lying-docker.py "$RUN/liar.sock" &
	liar=$!
	trap 'kill $liar' EXIT
	until_ok 10 test -S "$RUN/liar.sock"
	refused "its name or id is invalid" laptop import "$RUN/liar.sock" --yes
	has "$out" "it is for arm64, and no node has that CPU"
	has "$out" "copying needs triton for Linux on arm64"
	[[ $out != *$'\e'* ]] || fail "it printed an escape"
	ann rmi gift:1
	is "$(ann image inspect -f '{{.Id}}' bb:1)" "$before"
}

problems_of() { jq -r --arg n "$1" 'select(.name == $n) | .objects[].problems[]' "$C/plan"; }

test_the_plan_says_what_would_not_work() {
	import_begin
	swarm_begin
	ann run -d -p 8080:80 bb:1 sleep 1000
	ann create --name twin bb:1 true
	old network create -o com.docker.network.host_ipv4=10.77.0.5 lan
	old create --name root --privileged busybox:1 true
	old create --name spy -v /proc:/host busybox:1 true
	old create --name twin busybox:1 true
	old create --name lan --network lan busybox:1 true
	old create --name brief --rm busybox:1 true
	old create --name fine busybox:1 true
	old run -d --name port -p 8080:80 "${FOREVER[@]}"
	old service create -d --no-resolve-image --name pinned --constraint node.hostname==old-host --init busybox:1 sleep 1000
	old service create -d --no-resolve-image --name strong --cap-add SYS_ADMIN --replicas 0 busybox:1 true
	until_is 30 1/1 replicas old pinned
	refused "the source has no project" laptop import "$SOURCE" --only nothing
	refused "add --yes" setsid -w nsenter --net="/run/netns/$NS-1" env HOME="$C/laptop" "$TRITON" import "$SOURCE"
	! laptop import "$SOURCE" --yes --json >"$C/plan" || fail "it says that all is here"
	has "$(problems_of root)" "--privileged"
	has "$(problems_of spy)" "a part of the host itself"
	has "$(problems_of twin)" "another container has this name here"
	has "$(problems_of lan)" host_ipv4
	has "$(problems_of brief)" "stopping it would delete it"
	has "$(problems_of port)" "the port 8080/tcp is taken here"
	has "$(problems_of pinned)" "no node here has node.hostname==old-host"
	has "$(problems_of strong)" SYS_ADMIN
	is "$(jq -r 'select(.result != "blocked") | .name' "$C/plan")" fine
	is "$(state_of old port) $(state_of ann fine) $(replicas old pinned)" "running created 1/1"

	operator account add boss --operator --key <(certificate "$A/boss" boss && cat "$A/boss/line")
	boss() { on 1 env HOME="$C/boss" "$TRITON" "$@"; }
	mkdir "$C/boss"
	boss setup -q -y -k "$A/boss/key.pem" https://10.77.0.1:8443
	refused "an operator can add --privileged" boss import "$SOURCE" --yes --only root
	refused "an operator's binds are paths of a node" boss import "$SOURCE" --yes --only spy
	boss import "$SOURCE" --yes --only root --privileged
	is "$(as boss inspect -f '{{.HostConfig.Privileged}}' root)" true
	as boss rm root
}

test_the_plan_finds_what_the_account_cannot_see() {
	local before
	import_begin
	"$ROOT/test/online" "$ROOT/packaging/door" "$TRITON" >"$C/door.tar"
	operator system add "$C/door.tar"
	operator door enable --acme none
	trap 'operator door disable; docker_at 1 rm -f neighbour; import_end' EXIT
	docker_at 1 run -d --name neighbour -p 8081:80 bb:1 sleep 1000
	old run -d --name web -p 80:80 "${FOREVER[@]}"
	old run -d --name other -p 8081:80 "${FOREVER[@]}"
	old run -d --name fine -p 8082:80 -v fine:/data "${FOREVER[@]}"
	old run --name device -v device:/data busybox:1 busybox sh -c 'mkdir /data/dev; mknod /data/dev/null c 1 3'
	old run --name owner -v "$C/owned:/data" busybox:1 busybox sh -c ': >/data/file; chown 70000 /data/file'
	before=$(inventory)
	! laptop import "$SOURCE" --dry-run --json >"$C/plan" || fail "it says that all would work"
	has "$(problems_of web)" "the door has it"
	has "$(problems_of other)" "the port 8081/tcp is taken here"
	has "$(problems_of device)" "./dev/null is a device file"
	has "$(problems_of owner)" "./file belongs to 70000:0"
	is "$(jq -r 'select(.result != "blocked") | .name' "$C/plan")" fine
	is "$(inventory)" "$before"
}

test_docker_29_gives_its_mac_address_and_an_image_that_it_cannot_save() {
	local name=127.0.0.1:5000/licensed
	command -v docker-registry >/dev/null || skip "there is no docker-registry"
	tenant_begin >/dev/null
	registry_on_node_1
	tar -C "$C/busybox" -c bin | docker_at 1 import - $name
	docker_at 1 push -q $name
	python3 test/cluster/lib/docker-29.py "$RUN/29.sock" "$(docker_at 1 image inspect -f '{{index .RepoDigests 0}}' $name)" &
	mock=$!
	trap 'kill $mock $registry; ann rm -f licensed; ann rmi licensed:1' EXIT
	until_ok 10 test -S "$RUN/29.sock"
	laptop import "$RUN/29.sock" --yes
	ann start licensed
	has "$(ann exec licensed ip link show eth0)" 02:00:00:aa:bb:cc
}

# ssh starts an sshd for each login, which talks through a pipe.
test_it_logs_in_once() {
	local dir=$C/ssh
	[ -x /usr/sbin/sshd ] || skip "there is no sshd (packaging/deps test installs it)"
	import_begin
	mkdir -p "$dir" /run/sshd
	ssh-keygen -q -t ed25519 -N '' -f "$dir/key"
	printf '%s\n' "HostKey $dir/key" "AuthorizedKeysFile $dir/key.pub" "StrictModes no" "UsePAM no" \
		"ForceCommand $(command -v docker) -H unix://$SOURCE system dial-stdio" >"$dir/server"
	printf '%s\n' "IdentityFile $dir/key" "UserKnownHostsFile $dir/known" "StrictHostKeyChecking no" "BatchMode yes" \
		"ProxyCommand sh -c 'echo >>$dir/logins; exec /usr/sbin/sshd -i -f $dir/server'" >"$dir/client"
	printf '#!/bin/sh\nexec %s -F %s "$@"\n' "$(command -v ssh)" "$dir/client" >"$dir/ssh"
	chmod +x "$dir/ssh"
	old run -d --name busy -v busy:/data "${FOREVER[@]}"
	old exec busy sh -c 'for i in 1 2 3 4 5 6 7 8 9; do echo $i >/etc/$i; done'
	PATH=$dir:$PATH laptop import ssh://root@old-host --yes
	is "$(ann exec busy cat /etc/9) $(wc -l <"$dir/logins")" "9 1"
	until_ok 10 eval "! pgrep -f -- '-F $dir/client'"
}

# --- interruptions ---

counter() { "$1" exec "$2" cat /data/count; }
COUNT='n=$(cat /data/count || echo 0); trap "echo \$((n + 1)) >/data/count; exit" TERM; sleep 1000 & wait'

# Each stop adds one to a counter in the volume, so a copy from before the last stop shows.
interrupt_once() { # SIGNAL N: the import gets the signal at its Nth request to the source
	local name=c$1$2 status=0 there
	old run -d --name "$name" -m 100m -v "$name:/data" --init busybox:1 sh -c "$COUNT" >/dev/null
	on 1 env HOME="$C/laptop" strace -o "$C/trace" -e trace=sendmsg -e "inject=sendmsg:signal=$1:when=$2" \
		"$TRITON" import "$SOURCE" --yes --only "$name" || status=$?
	[ "$1" = KILL ] || [ "$(state_of ann "$name" 2>/dev/null)" = running ] || is "$(state_of old "$name")" running "after signal $1 at $2"
	until_ok 10 laptop import "$SOURCE" --yes --only "$name" || laptop import "$SOURCE" --yes --only "$name"
	there=$(cat "$(old volume inspect -f '{{.Mountpoint}}' "$name")/count")
	is "$(state_of old "$name") $(state_of ann "$name") $(counter ann "$name")" "exited running $there" "signal $1 at $2"
	no_helpers
	ann rm -f "$name" && old rm "$name"
	LAST_STATUS=$status
}

test_an_import_goes_on_after_an_interruption_at_each_step() {
	local signal n
	import_begin
	for signal in KILL INT; do
		for ((n = ${FIRST:-12}, LAST_STATUS = 1; LAST_STATUS && n < 200; n += ${STEP:-1})); do interrupt_once $signal $n; done
	done
}

is_stopping() { old exec slow busybox test -e /data/stopping; }

test_an_import_that_is_killed_in_the_pause_goes_on() {
	local pid
	import_begin
	old run -d --name slow -v data:/data --init busybox:1 sh -c \
		'trap ": >/data/stopping; until [ -e /tmp/go ]; do sleep 0.05; done; echo last >/data/word; exit" TERM; sleep 1000 & wait'
	nsenter --net="/run/netns/$NS-1" env HOME="$C/laptop" "$TRITON" import "$SOURCE" --yes &
	pid=$!
	until_ok 30 is_stopping
	refused "another import is using" laptop import "$SOURCE" --yes
	kill -KILL $pid
	old exec slow sh -c ': >/tmp/go' || true
	until_is 10 exited state_of old slow
	until_ok 10 laptop import "$SOURCE" --yes
	is "$(ann exec slow cat /data/word)" last
	no_helpers
}

# --- several nodes ---

test_volumes_of_several_nodes_become_scope_node() {
	local both=("$SOURCE" "$RUN/old6.sock") volumes
	import_begin
	dockerd_start 6 n2
	swarm_begin
	OLD=6 old swarm join --token "$(old swarm join-token -q worker)" 10.77.0.5
	old service create -d --no-resolve-image --name agent --mode global --init -e 'NODE={{.Node.Hostname}}' \
		--mount source=state,target=/state --mount target=/anonymous busybox:1 sh -c 'echo $NODE >>/state/nodes; exec sleep 1000'
	until_is 60 2/2 replicas old agent
	volumes=$(old volume ls -q)
	refused "it has files on the node n2; name that node as a further source" laptop import "$SOURCE" --yes
	refused "choose one with --node old-host=NODE" laptop import "${both[@]}" --yes
	laptop import "${both[@]}" --yes --node old-host=n1
	until_is 20 "n1 n2" nodes_of agent
	is "$(ann exec "$(task_on agent n1)" cat /state/nodes | xargs)" "old-host n1"
	is "$(ann exec "$(task_on agent n2)" cat /state/nodes | xargs)" "n2 n2"
	is "$(old ps -q)$(OLD=6 old ps -q)" ""
	is "$(old volume ls -q)" "$volumes"
	laptop import "${both[@]}" --yes --node old-host=n1
}
