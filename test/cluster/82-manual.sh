# shellcheck shell=bash
# nodes 0
# Types the commands of the quickstart and the tutorial, and compares the output with the page.
#
# In a `console` block, "HOST# " or "HOST$ " starts a command. The lines below it must appear in its
# output, in order. "..." matches anything; <NAME> matches a word, which later commands may use.
# A command with the comment "# repeat until" is retried. A `yaml` block becomes compose.yaml.

MANTA_BIN=$ROOT/build/cache/manta/node_modules/manta/bin
declare -A HOSTS=([n1]=1 [n2]=2 [n3]=3 [server]=4 [laptop]=9) VALUES=()

output_has() { # LINE...: in stdin
	local want line pattern name
	for want; do
		[ "$want" != ... ] || continue
		name=
		[[ ! $want =~ \<[A-Z]+\> ]] || name=${BASH_REMATCH[0]}
		pattern=$(sed -E 's/[][\\.*+?(){}|^$]/\\&/g; s/(\\\.){3}/.*/g; s/<[A-Z]+>/([^ ]+)/
			s/  +/ +/g' <<<"$want")
		while :; do
			IFS= read -r line || return 1
			[[ ! $line =~ ^$pattern$ ]] || break
		done
		[ -z "$name" ] || VALUES[$name]=${BASH_REMATCH[1]}
	done
}

type_command() { # "PROMPT COMMAND" LINE...
	local typed=${1#* } HOST=${HOSTS[${1%%[#\$]*}]} deadline=$((SECONDS + 30 * PATIENCE)) name
	for name in "${!VALUES[@]}"; do typed=${typed//"$name"/${VALUES[$name]}}; done
	until eval "$typed" >"$C/output" 2>&1 </dev/null && output_has "${@:2}" <"$C/output"; do
		[[ $typed == *'# repeat until'* && $SECONDS -lt $deadline ]] ||
			fail "$(tail -n 25 "$C/output"; printf '%s\n' '--- the page says:' "$@")"
		sleep 0.5
	done
}

follow_page() { # FILE
	local prompt='^[a-z0-9]+[#$] ' block='' step=() count=0 lines line
	mapfile -t lines < <(sed -z 's/\\\n//g; s/192\.0\.2\./10.77.0./g' "$1")
	for line in "${lines[@]}"; do
		if [[ ${#step[@]} != 0 && ($line == '```' || $line =~ $prompt) ]]; then
			type_command "${step[@]}"
			step=() count=$((count + 1))
		fi
		case $block:$line in
		*:'```'*) block=${line:3} ;;
		console:*) step+=("$line") ;;
		':<!-- test: switch off n3 -->') link_down 3 && kill -KILL "$(serve_pid 3)" ;;
		yaml:*) echo "$line" >>compose.yaml ;;
		esac
	done
	is "$count" "$(grep -E -c "$prompt" "$1")" "commands typed"
	[ "$count" -gt 0 ]
}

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

tutorial_triton() {
	case $HOST:$1 in
	*:serve) link_up "$HOST" && NAME='' serve_start "$HOST" "${@:2}" && cat "$C/$HOST/serve.out" ;;
	9:setup | 9:env | 9:metrics) on_host "$TRITON" "$@" ;;
	9:*) on_host "$TRITON" "$@" --as me ;; # as root, it would prefer a node on this machine
	*) on_host "$TRITON" "$@" --run-dir "$RUN/$HOST" ;;
	esac
}

# The nodes cannot reach Docker Hub, so the image is imported before its first use.
tutorial_docker() {
	if [ ! -d "$C/busybox" ]; then
		busybox_image && tar -C "$C/busybox" -c . | on_host docker import - busybox || return 1
	fi
	on_host docker "$@"
}

test_tutorial() {
	local compose=$ROOT/build/cache/clients/bin/docker-compose
	[ -x "$compose" ] || skip "no current compose (packaging/deps test needs micromamba)"
	[ -d "$MANTA_BIN" ] || skip "npm's manta is missing; run packaging/deps"
	machines_create "$C/laptop" n1 n2 n3 laptop
	mkdir -p .docker/cli-plugins
	ln -s "$compose" .docker/cli-plugins
	triton() { tutorial_triton "$@"; }
	docker() { tutorial_docker "$@"; }
	mput() { on_host node "$MANTA_BIN/mput" "$@"; }
	curl() { on_host curl "$@"; }
	follow_page "$ROOT/docs/tutorial.md"
}
