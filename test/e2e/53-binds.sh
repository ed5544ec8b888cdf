# shellcheck shell=bash disable=SC2154
# Bind mounts of ordinary accounts, `triton sync`, and the API socket in a container.
. test/e2e/lib/user.sh

SOCKET=/var/run/docker.sock

synced() { "$TRITON" sync --json "$@" | tr -cs '0-9' ' ' | xargs; } # FILES BYTES DELETED UNCHANGED
prints() { [ "$("${@:2}" 2>&1)" = "$1" ]; }                         # TEXT COMMAND...
in_tree() { echo "$DATA/fs/volumes/me/triton-binds/_data$TMP/$1"; }

need_curl_image() {
	! docker image inspect curl >/dev/null 2>&1 || return 0
	cp "$E2E/busybox.tar" "$TMP/curl.tar"
	{ echo /usr/bin/curl; ldd /usr/bin/curl | grep -o '/[^ ]*'; } | cut -c2- |
		tar -C / -rhf "$TMP/curl.tar" -T - -C "$ROOT/test/e2e/sdk" reaper.sh
	docker import -c 'CMD ["sh", "/reaper.sh"]' "$TMP/curl.tar" curl >/dev/null
}

ask_socket() { # CONTAINER PATH CURL-OPTION...
	docker exec -u 1000 "$1" curl -sS -m 30 --unix-socket $SOCKET "http://d$2" "${@:3}"
}

test_a_bind_is_a_directory_of_the_account() {
	mkdir "$TMP/data"
	echo node >"$TMP/data/private"
	is "$("$TRITON" bind list --json)" "[]"
	refused "no such path" "$TRITON" bind list "$TMP/data"
	exits 0 docker run --name writer -v "$TMP/data:/bin/data" busybox sh -c 'echo kept >/bin/data/f'
	has "$out" "WARNING: $TMP/data is a new, empty directory*triton sync"
	is "$(inspect writer '{{range .Mounts}}{{.Type}} {{.Source}}{{.Name}}{{end}}')" "bind $TMP/data"
	is "$(docker cp writer:/bin/data/f - | tar -xO)" kept
	refused "binds $TMP/data" "$TRITON" bind remove "$TMP"
	docker rm -v writer
	api POST /v1.41/volumes/prune
	is "$(docker run --rm -v "$TMP/x/..:/t:ro" busybox sh -c 'cat /t/data/*' 2>&1)" kept
	is "$(as other docker run --rm -v "$TMP/data:/d" busybox ls /d 2>&1)" ""
	is "$("$TRITON" bind list --json "$TMP")" \
		"[{\"path\":\"$TMP/data\",\"type\":\"directory\",\"files\":1,\"bytes\":5}]"
	"$TRITON" bind remove "$TMP/data"
	refused "no such path" "$TRITON" bind list "$TMP/data"
	is "$(ls "$TMP/data")" private
}

test_paths_that_every_linux_has_can_be_bound() {
	mkdir "$TMP/app"
	echo secret >"$TMP/app/.env"
	"$TRITON" sync "$TMP/app"
	exits 0 docker run --name devices -u 1200 -v "$TMP/app:/app" -v /dev/null:/app/.env \
		-v /dev/urandom:/dev/random:ro -v /dev/zero:/jail/dev/zero -v /dev/null:/dev/null:ro busybox \
		sh -ec 'cat /app/.env; od -N4 /jail/dev/zero >/dev/null; stat -c %t:%T /dev/random'
	is "$out" 1:9
	has "$(inspect devices '{{range .Mounts}}{{.Type}}={{.Source}} {{end}}')" bind=/dev/urandom
	is "$(docker cp devices:/app/.env - | tar -xO)" secret
	docker rm devices
	docker run --rm -u 1200 -v /dev/shm:/dev/shm -v /var/tmp:/scratch busybox \
		sh -ec 'dd if=/dev/zero of=/dev/shm/large bs=1M count=65; touch /scratch/mine'
	docker run --rm -v /dev/shm:/dev/shm busybox rm /dev/shm/large # containers share it
	exits 0 docker run --rm -v /etc/passwd:/etc/passwd:ro -v /dev:/dev busybox sh -c 'whoami 2>/dev/null'
	has "$out" "keeps its own /etc/passwd*root" # the docker command sends binds in any order
	has "$out" "keeps its own /dev*root"
}

test_a_volume_can_name_a_bind() {
	local options=volume-opt=type=none,volume-opt=o=bind,volume-opt=device
	mkdir "$TMP/site"
	echo synced >"$TMP/site/page"
	"$TRITON" sync "$TMP/site"
	echo "of the node" >"$TMP/site/page"
	docker volume create -o type=none -o o=bind,ro -o "device=$TMP/site" site
	is "$(docker volume inspect -f '{{.Options.device}}' site)" "$TMP/site"
	is "$(docker run --rm -v site:/s busybox cat /s/page)" synced
	refused "Read-only" docker run --rm -v site:/s busybox touch /s/new
	docker volume rm site
	is "$(docker run --rm --mount "source=site,target=/s,$options=$TMP/site" busybox cat /s/page)" synced

	docker run --rm --mount "target=/etc,$options=$TMP/filled" busybox true
	[ -s "$(in_tree filled/passwd)" ]
	timeout 60 docker service create -q --no-resolve-image --name slots --mode replicated-job \
		--mount "source=slot,target=/s,$options=$TMP/slot-{{.Service.Name}}" busybox touch /s/ran
	docker service rm slots
	[ -e "$(in_tree slot-slots/ran)" ]

	docker volume create plain
	refused "exists without o=bind" docker create --mount "source=plain,target=/s,$options=/x" busybox
	docker volume rm plain
	refused "cannot have a type" docker volume create -o type=none -o o=bind -o device=/x triton-binds
}

test_a_bind_for_a_monitor_says_what_works() {
	local remedy="an operator's account, or triton's own metrics"
	refused "$remedy" docker create --mount type=bind,source=/var/lib/docker/containers,target=/d busybox
	has "$(docker create -v /sys:/host/sys:ro busybox 2>&1)" "$remedy"
	has "$(docker create --mount type=bind,source=/,target=/host,ro busybox 2>&1)" "$remedy"
	refused "triton sync" docker create --mount type=bind,source=/system,target=/d busybox
}

test_links_in_binds_stay_in_the_tree() {
	mkdir "$TMP/node" "$TMP/links"
	echo node >"$TMP/node/private"
	ln -s "$TMP/node" "$TMP/links/absolute"
	ln -s "../../../../../../../../../../../../../../../..$TMP/node" "$TMP/links/relative"
	"$TRITON" sync "$TMP/links"
	is "$(docker run --rm -v "$TMP/links/absolute:/a" -v "$TMP/links/relative:/r" busybox \
		sh -c 'touch /a/made; ls /r')" made
	refused "no such path" "$TRITON" bind remove "$TMP/links/relative/private"
	is "$(ls "$TMP/node")" private
}

test_binds_of_the_time_zone_are_copies() {
	exits 0 docker run --name zone -v /etc/localtime:/etc/localtime:ro -v /etc/timezone:/etc/timezone:ro \
		busybox sh -c 'head -c 4 /etc/localtime; wc -l </etc/timezone; date +%z'
	is "$out" "TZif1"$'\n'"$(env -u TZ date +%z)"
	docker cp zone:/bin/sh - >/dev/null
}

test_a_missing_bind_names_its_path_and_sync() {
	echo secret >"$TMP/pw"
	chmod 600 "$TMP/pw"
	chown 1000 "$TMP/pw"
	refused "$TMP/pw*triton sync" docker create --mount "type=bind,src=$TMP/pw,dst=/pw" busybox
	refused "onto a file*$TMP/pw*triton sync" docker run --rm -v "$TMP/pw:/etc/hosts" busybox true
	is "$(synced "$TMP/pw")" "1 7 0 0"
	is "$(docker run --rm -u 1000 --mount "type=bind,src=$TMP/pw,dst=/pw" busybox cat /pw)" secret
	refused "cannot read $TMP/typo" "$TRITON" sync --delete "$TMP/typo"
	refused "is an operator" "$TRITON" sync --as boss "$TMP/pw"
}

test_sync_sends_changes_into_running_binds() {
	cd "$TMP" || return
	mkdir src cache
	echo first version | tee app.conf src/old cache/x a.log b.tmp keep.log >/dev/null
	printf '\xef\xbb\xbf*.log\r\n!keep.log\r\n.*\r\n' >.tritonignore
	set -- --exclude cache --exclude='*.tmp' .
	is "$(synced "$@")" "3 42 0 0"
	docker run -d --name app -v "$TMP/app.conf:/conf:ro" -v "$TMP/src:/src" busybox sleep 100
	docker exec app touch /src/database
	echo second >new && mv new app.conf && rm src/old
	is "$(synced "$@")" "1 7 0 1"
	is "$(docker exec app sh -c 'cat /conf; ls /src' | xargs)" "second database old"
	is "$(synced --delete "$@")" "0 0 1 2"
	is "$(docker exec app ls /src)" database

	command timeout 100 "$TRITON" sync --watch --delete "$@" >watch.log 2>&1 &
	wait_for 20 grep -q Sent watch.log
	echo third >app.conf && rm keep.log
	wait_for 20 prints third docker exec app cat /conf
	wait_for 20 test ! -e "$(in_tree keep.log)"
	kill $!
}

# limit test_the_bound_socket_speaks_as_the_account 120
test_the_bound_socket_speaks_as_the_account() {
	local role pid
	need_curl_image
	as other docker create --name foreign busybox
	docker run -d --name agent --network none -v $SOCKET:$SOCKET:ro curl sleep 200
	is "$(ask_socket agent '/containers/json?all=1' | jq -c 'map(.Names[0])')" '["/agent"]'
	"$TRITON" account operator me on --run-dir "$RUN"
	out=$(ask_socket agent /triton/v1/accounts
		ask_socket agent /containers/create --json '{"Image":"busybox","HostConfig":{"PidMode":"host"}}')
	"$TRITON" account operator me off --run-dir "$RUN"
	has "$out" "only the Docker API*operator accounts only"
	for role in api node; do
		pid=$(role_pid $role)
		kill -9 "$pid"
		wait_for 20 not_alive "$pid"
		wait_for 40 prints OK ask_socket agent /_ping
	done
	docker restart -t 0 agent
	is "$(ask_socket agent /_ping)" OK
}

# limit test_testcontainers_and_its_reaper 120
test_testcontainers_and_its_reaper() {
	local modules=$ROOT/build/cache/testcontainers/node_modules
	[ -d "$modules" ] || skip "npm's testcontainers is missing; run packaging/deps"
	need_curl_image
	# The libraries for Java and .NET ask for a privileged reaper by default.
	NODE_PATH=$modules TMPDIR=$TMP RYUK_CONTAINER_IMAGE=curl:latest TESTCONTAINERS_RYUK_PRIVILEGED=true \
		node test/e2e/sdk/testcontainers.js
	wait_for 40 prints "" docker ps -aq --filter name=abandoned
}

test_binds_and_sockets_of_a_user_follow_its_rules() {
	local user=(docker --tlscert "$TMP/cert.pem" --tlskey "$TMP/ci")
	need_curl_image
	user_create '"CAN *machine* *"'
	refused "may not bindfiles" "${user[@]}" create -v /src:/src busybox
	has "$(api POST /triton/binds/sync --cert "$TMP/cert.pem" --key "$TMP/ci")" "may not syncfiles"
	docker create --name owners -v $SOCKET:$SOCKET busybox
	"${user[@]}" run -d --name runner --volumes-from owners curl sleep 100
	has "$(ask_socket runner /containers/json)" /runner
	has "$(ask_socket runner /volumes)" "user ci may not listvolumes"
	signed_request POST /policies/ci '{"rules":["CAN *machine* *","CAN bindfiles"]}'
	"${user[@]}" create -v /src:/src busybox
	user_remove
	is "$(ask_socket runner /containers/json -o /dev/null -w '%{http_code}')" 401
}
