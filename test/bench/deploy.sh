# shellcheck shell=bash
# `triton deploy`, beside `docker compose up -d --build --wait` on dockerd and beside the last
# release. Read by test/bench/run, and by test/bench/nodes for the part "driver".

DEPLOY_PORT=18089
DEPLOY_RELEASE=156f5c1 # RELEASED_BINARY spares its optimized build

deploy_project() {
	mkdir -p "$E2E/site/app"
	printf 'FROM busybox\nCOPY index.html /www/\n' >"$E2E/site/app/Dockerfile"
	echo first >"$E2E/site/app/index.html"
	cat >"$E2E/site/compose.yaml" <<-END
		services:
		  web: {build: app, init: true, command: httpd -f -h /www, ports: ["$DEPLOY_PORT:80"], depends_on: [db]}
		  worker: {build: app, init: true, command: sleep 10000, depends_on: [db]}
		  db: {image: busybox, init: true, command: sleep 10000, volumes: [data:/data]}
		volumes: {data: }
	END
}

deploy_on() { # HOST
	if [ "$1" = ours ]; then
		as me "$TRITON" deploy --yes -f "$E2E/site/compose.yaml"
	else
		peer compose -f "$E2E/site/compose.yaml" up -d --build --wait
	fi >"$E2E/deploy.log" 2>&1 || { tail "$E2E/deploy.log" && return 1; }
}

deploy_answer_await() { # HOST TEXT
	local place=inside until=$((SECONDS + 60))
	[ "$1" = ours ] || place=in_peer
	until [ "$($place curl -s -m 1 --noproxy '*' http://127.0.0.1:$DEPLOY_PORT/)" = "$2" ]; do
		((SECONDS < until)) || return 1
		sleep 0.02
	done
}

deploy_timed() { # FIGURE FUNCTION HOST [ARGUMENT]
	local began=${EPOCHREALTIME/./}
	"${@:2}" && echo "$1 $3 $((${EPOCHREALTIME/./} - began)) " >>"$E2E/cli"
}

deploy_change() { # HOST TEXT
	echo "$2" >"$E2E/site/app/index.html"
	deploy_timed deploy-answer deploy_answer_await "$1" "$2" &
	deploy_timed deploy-end deploy_on "$1"
	wait $!
}

# Runs the command with an instance of the last release in place of ours.
as_released() (
	E2E=$E2E/released RUN=$RUN/released NAME=released-$$ NS=$NS-released OUT=$OUT-released
	. test/e2e/lib/instance.sh
	UID_BASE=$((UID_BASE + 8)) HOME=$E2E/home
	"$@"
)

released_begin() { # BINARY
	mkdir -m 711 "$E2E" "$RUN" && mkdir -p "$E2E"/{home,keys,docker} || return 1
	cp -a "$E2E/../docker/cli-plugins" "$E2E/docker" && cp "$1" "$TRITON" || return 1
	networks_create && serve_start && account_create me ed25519 && setup_account me &&
		ours import -c 'CMD ["sh"]' -c 'ENV PATH=/bin:/usr/bin' "$E2E/../busybox.tar" busybox &&
		deploy_project && deploy_on ours
}

deploy_rounds() {
	local host round figure
	rm -f "$E2E/cli"
	for ((round = 0; round < ${ROUNDS:-7}; round++)); do
		for host in ours peer; do
			deploy_change $host $round
			[ $host = peer ] || wc -l <"$E2E/deploy.log" >>"$E2E/deploy.lines"
			deploy_timed deploy-same deploy_on $host
		done
		as_released deploy_change ours $round
	done
	# The release takes dockerd's column.
	sed -n 's/^deploy-answer ours/deploy-former ours/p' "$E2E/cli" >"$E2E/former"
	sed -n 's/^deploy-answer ours/deploy-former peer/p' "$E2E/released/cli" | cat "$E2E/former" - >>"$E2E/cli"
	for figure in same answer end former; do cli_put deploy-$figure "ours peer"; done
	put deploy-lines triton "$(sort -n "$E2E/deploy.lines" | tail -n 1)"
}

# Compose 5 refuses to build with this buildx, which has no version number.
part_deploy() {
	local plugins=("$E2E/docker/cli-plugins" "$HOME/.docker/cli-plugins") dir released
	released=${RELEASED_BINARY:-$(test/compat/build-release --optimized $DEPLOY_RELEASE)/triton} || return 1
	buildx_install || return 1
	for dir in "${plugins[@]}"; do ln -sf "$ROOT/build/cache/compose2/bin/docker-compose" "$dir"; done
	deploy_project
	deploy_on ours && deploy_on peer || return 1
	(
		trap 'as_released instance_destroy' EXIT
		as_released released_begin "$released" >"$E2E/released.out" 2>&1 || { tail "$E2E/released.out" && exit 1; }
		deploy_rounds
	)
	{ ours stack rm site && peer compose -p site down -v; } >/dev/null 2>&1
	rm "${plugins[@]/%//docker-compose}"
	buildx_remove
}

deploy_files_timed() { # WHAT: changes one bound file, and deploys it
	echo "$EPOCHREALTIME" >"$E2E/files/data/changed"
	as me /usr/bin/time -o "$E2E/deploy.time" -f "$1: %e s, the largest process %M KiB" \
		"$TRITON" deploy --yes -f "$E2E/files/compose.yaml" >"$E2E/deploy.log" 2>&1 ||
		{ tail "$E2E/deploy.log" && return 1; }
	cat "$E2E/deploy.time"
}

# What 50,000 bound files, and 2 GB that a container has written, add to a deploy.
part_bound() {
	local plugin=$E2E/docker/cli-plugins/docker-compose i
	mkdir -p "$E2E/files/data" "${plugin%/*}"
	ln -sf "$ROOT/build/cache/compose2/bin/docker-compose" "$plugin"
	echo 'services: {web: {image: busybox, init: true, command: sleep 10000, volumes: [./data:/data]}}' \
		>"$E2E/files/compose.yaml"
	deploy_files_timed "the first deploy" && deploy_files_timed "one file of one" || return 1
	mkdir "$E2E/files/data/"{0..99}
	for i in {1..50000}; do echo "$i" >"$E2E/files/data/$((i % 100))/$i"; done
	as me "$TRITON" service exec files_web -- \
		sh -c 'for i in $(seq 1000); do dd if=/dev/urandom of=/data/upload$i bs=1M count=2 2>/dev/null; done'
	deploy_files_timed "50,000 new files" || return 1
	for i in 1 2 3; do deploy_files_timed "one file of 50,000" || return 1; done
	ours stack rm files >/dev/null
	rm "$plugin"
}

project_timed() { # WHAT ARGUMENT...
	as me /usr/bin/time -o "$E2E/deploy.time" -f "$1: %e s" "$TRITON" "${@:2}" >"$E2E/deploy.log" 2>&1 ||
		{ tail "$E2E/deploy.log" && return 1; }
	cat "$E2E/deploy.time"
}

# A restore and a copy of 100 MB, which each end 5 s after the service is up, and a list of 200.
part_projects() {
	local plugin=$E2E/docker/cli-plugins/docker-compose file=$E2E/whole/compose.yaml i
	mkdir -p "${file%/*}" "${plugin%/*}"
	ln -sf "$ROOT/build/cache/compose2/bin/docker-compose" "$plugin"
	cat >"$file" <<-'END'
		services: {web: {image: busybox, init: true, command: httpd -f, volumes: [data:/data], scale: "${N:-1}"}}
		volumes: {data: }
	END
	project_timed "the first deploy" deploy --yes -f "$file" || return 1
	as me "$TRITON" service exec whole_web -- dd if=/dev/urandom of=/data/file bs=1M count=100 2>/dev/null
	project_timed "a snapshot of 100 MB" project snapshot whole first &&
		project_timed "its restore" project restore whole first --yes &&
		project_timed "a copy" deploy --yes -f "$file" -p whole2 --from whole || return 1
	for i in {3..200}; do
		as me env N=0 "$TRITON" deploy --yes -f "$file" -p "whole$i" >/dev/null &&
			ours run --rm -v "whole${i}_data:/data" busybox true || return 1
	done
	for i in 1 2 3; do project_timed "a list of 200" project list || return 1; done
	for i in '' {2..200}; do as me "$TRITON" project remove "whole$i" --yes >/dev/null; done
	rm "$plugin"
}

# --- on three nodes ---

driver_laptop() { on "$1" env -C "$C/driven" HOME="$C/laptop-$1" "$TRITON" "${@:2}"; } # NODE ARGUMENT...
driver_operation() { driver_laptop 1 project show driven --json | jq -r "$1"; }        # FILTER

# The node that the client talks to drives its deploy, and loses its cable while the migration runs.
part_driver() {
	local node round begin client
	accounts_begin
	account dee
	mkdir "$C/driven"
	cat >"$C/driven/compose.yaml" <<-'END'
		x-code: &code {image: "bb:1", init: true, environment: [VERSION], deploy: {placement: {constraints: [node.hostname == n1]}}}
		services:
		  migrate: {<<: *code, command: sleep 3}
		  web: {<<: *code, command: sleep 10000, depends_on: {migrate: {condition: service_completed_successfully}}}
	END
	cp "$A/dee/line" "$A/dee/key.pem.pub"
	for node in 1 2 3; do
		mkdir -p "$C/laptop-$node/.docker/cli-plugins"
		ln -s "$ROOT/build/cache/compose2/bin/docker-compose" "$C/laptop-$node/.docker/cli-plugins/"
		driver_laptop $node setup -q -y -k "$A/dee/key.pem" "https://10.77.0.$node:8443" >/dev/null
	done
	VERSION=0 driver_laptop 1 deploy --yes >/dev/null
	[ "$(driver_operation .operation.node)" = n1 ] || fail "bench: \`project show\` names no driving node"
	for round in $(seq "${ROUNDS:-3}"); do
		node=$((2 + round % 2))
		nsenter --net="/run/netns/$NS-$node" env -C "$C/driven" HOME="$C/laptop-$node" VERSION="$round" \
			"$TRITON" deploy --yes >/dev/null 2>&1 &
		client=$!
		until_is 20 "n$node rolling-out" driver_operation '.operation | "\(.node) \(.phase)"'
		kill -KILL $client
		begin=$(now_ms)
		link_down $node
		until_is 60 true driver_operation ".operation.node | . != \"n$node\" and . != \"\""
		echo $(($(now_ms) - begin)) >>"$C/took-over"
		driver_laptop 1 project wait driven >/dev/null
		link_up $node
		until_ok 30 none_is_lost
	done
	figure "a deploy's driver is lost, until another goes on, s: worst (goal 30)" \
		"$(sort -n "$C/took-over" | awk 'END { print $1 / 1000 }')"
	driver_laptop 1 project remove driven --yes >/dev/null
}
