# shellcheck shell=bash
# nodes 0
# Types the five pages of the guide and runs the example workflow, with only the addresses and the
# domain replaced. The test does by itself only what the pages' prose asks for.
# shellcheck disable=SC1091,SC2016
. test/cluster/lib/reader.sh
. test/cluster/shop/images.sh

MANTA_BIN=$ROOT/build/cache/manta/node_modules/manta/bin
LOCAL_SECTION='/^## Try it without a server/,$'

# --- without a server ---

machines_create() { # HOME HOST...
	local host
	[ -e "$C/link.pid" ] || link_start 1
	for host in "${@:2}"; do place_create "${HOSTS[$host]}"; done
	export HOME=$1
	unset "${!DOCKER_@}" "${!TRITON_@}" MAKEFLAGS MAKELEVEL NODE_EXTRA_CA_CERTS SSH_AUTH_SOCK
	set -o pipefail
	mkdir "$HOME" && cd "$HOME" || return 1
}

on_host() { on "$HOST" timeout -k 5 120 "$@"; }

# A checkout with nothing left to install or compile; test/long/debian13 covers those steps.
checkout_create() {
	mkdir build packaging "$C/4"
	cp "$ROOT"/packaging/{up,down,compose} packaging
	ln -s "$ROOT"/{docs,src} .
	printf '#!/bin/sh\n[ ! -e offline ] && cp -rs %q "$1"\n' "${DEBIAN_PLUGINS%/libexec/*}" |
		install /dev/stdin packaging/unpack-debian
	export TRITON_PLUGINS=$HOME/.docker/cli-plugins
	ln -s /bin/true packaging/deps
	{ echo all: && sed -En '/^(up|down):/,/^$/p' "$ROOT/Makefile"; } >Makefile
	export TRITON_DATA=$C/4/data TRITON_RUN=$RUN/4 TRITON_INSTANCE=cl$$-4
	cat >build/triton <<-END
		#!/bin/sh
		case \$* in
		serve*) set -- "\$@" --uid-base $((UID_BASE + 64)) ;;
		status) set -- status --run-dir "$RUN/4" ;;
		esac
		exec "$TRITON" "\$@"
	END
	chmod +x build/triton
}

port_occupy() { # PORT
	nsenter --net="/run/netns/$NS-4" timeout 600 busybox httpd -f -p "$1" &>/dev/null &
	echo $! >>"$HOME/occupiers"
	until_ok 10 on 4 bash -c "</dev/tcp/127.0.0.1/$1"
}

test_make_up() {
	[ -d "$DEBIAN_PLUGINS" ] || skip "Debian 13's Compose is missing; run packaging/deps"
	machines_create "$C/checkout" server
	trap 'xargs kill <"$HOME/occupiers"; place_remove "${HOSTS[server]}"' EXIT
	checkout_create
	make() { on_host make "$@"; }
	docker() { on_host docker "$@"; }
	busybox() { on_host busybox "$@"; }
	triton() { on_host triton "$@"; }
	PATH=/usr/bin:$PATH # the distribution's own docker
	port_occupy 8000
	page_follow docs/guide/1-install.md "$LOCAL_SECTION!d"

	local HOST=${HOSTS[server]}
	is "$(busybox wget -qO- http://127.0.0.1:8001/)" changed "while triton is stopped"
	port_occupy 8443
	rm -f "$TRITON_PLUGINS/docker-buildx"
	install -D /bin/false "$TRITON_PLUGINS/docker-compose" # the user's own, which does not work
	touch offline
	has "$(make up)" "Hello from container" "Install Compose 2.20" "Portal  https://10.77.0.4:8445/"
	cmp /bin/false "$TRITON_PLUGINS/docker-compose"
	has "$(build/triton status)" "Data center  dc1, up "
	is "$(docker run --rm -m 128m busybox grep MemTotal /proc/meminfo | xargs)" "MemTotal: 131072 kB"
	TRITON_AS=nobody refused nobody triton portal
	docker stack rm hello
	has "$(packaging/down --stop-containers)" "triton serve has stopped."
}

# --- what the prose asks for ---

triton_get() { person_types "$1" "curl -fsS $RELEASE_URL/install.sh | sh"; } # NAME

switch_off() { # I...
	local i
	for i; do link_down "$i" && server_off "$i"; done
}

switch_on() { # I
	plain_project_has_failed_over
	server_boot "$1" && link_up "$1"
	plain_project_stays
}

joe_sends_his_key() {
	person_create joe "$LAPTOP/joe"
	person_types joe "ssh-keygen -q -t ed25519 -N '' -f ~/key && mkdir .ssh && mv key .ssh/id_ed25519"
	cp "$LAPTOP/joe/key.pub" "$LAPTOP/joe.pub"
}

ci_checks_out() {
	person_create ci "$LAPTOP/ci"
	GET_TRITON=$(printed_download)
	person_types ci "$GET_TRITON"
	cp "$LAPTOP/deploy-key" "$LAPTOP/ci"
	cp -r "$LAPTOP/shop" "$LAPTOP/ci/checkout"
	person_types ci 'cd checkout'
}

# Runs each `run:` of the workflow on a fresh runner, with the settings that its first lines name.
workflow_runs() {
	local home=$LAPTOP/runner step
	person_create ci "$home"
	cp -r "$LAPTOP/shop" "$home/repository" && mkdir "$home/temp"
	rm "$home/repository/.env"
	sed -i 's/VERSION = 2/VERSION = 3/' "$home/repository/app/web.py"
	awk -v steps="$home/step" '/^      - / { file = steps (++n) }
		match($0, /^          [A-Z_]+: \$\{\{ (secrets|vars)\./) {
			sub(/:$/, "", $1); sub(/\./, "_", $3); print "export " $1 "=\"$" $3 "\"" >file; next }
		/^          / { print >file }' "$ROOT/docs/examples/deploy-workflow.yml"
	for step in "$home"/step*; do
		laptop env -i -C "$home/repository" HOME="$home" PATH="$(paste -sd: "$home/path" 2>/dev/null):/usr/bin" \
			RUNNER_TEMP="$home/temp" GITHUB_PATH="$home/path" \
			secrets_DEPLOY_KEY="$(<"$LAPTOP/deploy-key")" \
			secrets_DB_PASSWORD="$(cut -d= -f2 "$LAPTOP/shop/.env")" \
			vars_DATA_CENTER="${VALUES['<URL>']}" vars_GET_TRITON="$GET_TRITON" bash -e "$step"
	done
	is "$(owner 'curl https://shop.example.test')" "Poster Shop, version 3"
}

newest_server_uninstalls() {
	local i=4
	[ ! -d "$C/server5" ] || i=5
	server $i bash -ec "$(sed -n '/^systemctl disable/,/^rm -rf .var/p' "$ROOT/docs/guide/5-work-with-others.md" |
		sed 's,/var/lib/triton,&/*,')" # which is a mount here
	is "$(traces $i)$(server $i pgrep -l 'triton|haproxy|postgres')" ''
}

# --- beside the guide: other features, on servers as `triton install` leaves them ---

owner() { person_types laptop "$1"; } # COMMAND
plain() { deploy compose -f "$C/plain.yaml" "$@"; }
plain_nodes() { deploy ps -f name=^plain --format '{{.Names}} {{.Label "com.triton.node"}}' | sort | xargs; }
plain_page() { on 9 curl -sS -m 2 "http://198.51.100.$1:8080/"; } # I

plain_project_starts() {
	cat >"$C/plain.yaml" <<-'END'
		name: plain
		services:
		  web:
		    image: busybox
		    command: sh -c 'echo hello >/tmp/index.html; httpd -f -h /tmp'
		    init: true
		    restart: always
		    ports: ["8080:80"]
		    environment: ["constraint:node==~n1"]
		  client: {image: busybox, command: sleep 86400, init: true, environment: ["constraint:node==n2"]}
	END
	plain up -d
	is "$(plain_nodes)" "plain-client-1 n2 plain-web-1 n1"
	until_is 30 hello plain_page 3
	is "$(plain exec -T client wget -qO- http://web/)" hello
}

plain_project_has_failed_over() { until_is 30 hello plain_page 3; }

node_is_up() { owner "triton node show $1 --as admin" | grep "$1 (up, active)"; } # NAME

plain_project_stays() {
	until_ok 30 node_is_up n1
	[[ $(plain_nodes) != *n1 ]] || fail "web has gone back to n1"
	plain down
}

a_volume_moves_and_is_copied() {
	deploy run --rm -v data:/d -e constraint:node==n2 busybox sh -c 'echo precious >/d/file'
	owner 'triton volume move data n3 && triton volume snapshot data first'
	deploy volume create -o from=data@first copy
	is "$(deploy run --rm -v copy:/d busybox cat /d/file)" precious
	deploy volume rm data copy
}

an_object_is_public() {
	has "$(owner "(eval \"\$(triton env sh)\" &&
		$(command -v node) $MANTA_BIN/mput -q -f shop.ini /deploy/public/shop.ini &&
		curl --cacert \$DOCKER_CERT_PATH/ca.pem https://198.51.100.2:8444/deploy/public/shop.ini)")" Poster
}

bill_has_a_total() { owner 'triton bill' | grep -Pzo '(?s)\ndeploy +t4-standard-1G +running .*\nTotal from [^\n]* EUR'; }

metrics_and_bills_are_set_up() {
	has "$(owner '(cd && triton metrics setup -k ~/.ssh/id_ed25519 -a admin)')" \
		"Wrote triton-metrics for account admin."
	owner 'triton billing currency EUR --as admin'
	owner 'triton package price t4-standard-1G 0.60 --from today --as admin'
	until_ok 30 bill_has_a_total
}

test_five_pages() {
	skip_unless_shop_packages
	[ -d "$MANTA_BIN" ] || skip "npm's manta is missing; run packaging/deps"
	shop_images_publish
	[ ! -e "$C/link.pid" ] || link clear # of the servers that an earlier test has switched off
	world_create 1
	set -o pipefail
	release_publish
	on 8 curl -skf --retry 5 --retry-all-errors -o "$LAPTOP/issuer.crt" https://127.0.0.1:15000/roots/0
	person_create laptop "$LAPTOP"
	triton_get laptop
	owner "cd $(printf %q "$ROOT")"
	shell_run() { person_types "$HOST" "$1"; }

	page_follow docs/guide/1-install.md "${LOCAL_SECTION}d"
	page_follow docs/guide/2-deploy.md
	page_follow docs/guide/3-look-after-it.md
	grep -q '^POST hooks.slack.com' "$C/outside/log"
	has "$(owner 'triton status --as admin')" "3 of 3 nodes vote"
	a_volume_moves_and_is_copied
	an_object_is_public
	metrics_and_bills_are_set_up
	plain_project_starts
	page_follow docs/guide/4-when-a-server-fails.md
	page_follow docs/guide/5-work-with-others.md
	workflow_runs
	newest_server_uninstalls
}
