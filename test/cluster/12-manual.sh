# shellcheck shell=bash
# nodes 0
# Types the commands of the quickstart and the tutorial, and compares the output with the page.
# shellcheck disable=SC1091
. test/cluster/lib/manual.sh
. test/cluster/lib/servers.sh

MANTA_BIN=$ROOT/build/cache/manta/node_modules/manta/bin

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
	cp "$ROOT"/packaging/{up,down} packaging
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

test_quickstart() {
	machines_create "$C/checkout" server
	checkout_create
	make() { on_host make "$@"; }
	docker() { on_host docker "$@"; }
	busybox() { on_host busybox "$@"; }
	follow_page "$ROOT/docs/quickstart.md"
}

switch_off() { link_down "$1" && server_off "$1"; } # SERVER
switch_on() { server_boot "$1" && link_up "$1"; }

test_tutorial() {
	local compose=$ROOT/build/cache/clients/bin/docker-compose
	[ -x "$compose" ] || skip "no current compose (packaging/deps test needs micromamba)"
	[ -d "$MANTA_BIN" ] || skip "npm's manta is missing; run packaging/deps"
	world_create 1 2 3
	export HOME=$LAPTOP
	unset NODE_EXTRA_CA_CERTS
	cd "$HOME" || return 1
	set -o pipefail
	mkdir -p .docker/cli-plugins
	ln -s "$compose" .docker/cli-plugins
	triton() { laptop "$C/release/triton" "$@"; }
	docker() { laptop docker "$@"; }
	mput() { laptop node "$MANTA_BIN/mput" "$@"; }
	curl() { laptop curl "$@"; }
	follow_page "$ROOT/docs/tutorial.md"
}
