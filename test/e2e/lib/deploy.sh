# shellcheck shell=bash
# A Compose folder, and `triton deploy` with today's Compose.

folder_begin() { # PROJECT [COMPOSE]: enters a directory of that name
	local compose=$ROOT/build/cache/${2:-clients}/bin/docker-compose
	[ -x "$compose" ] || skip "no current Compose (packaging/deps test needs micromamba)"
	export DOCKER_CONFIG=$TMP/docker
	mkdir -p "$TMP/$1" "$DOCKER_CONFIG/cli-plugins"
	ln -sf "$compose" "$DOCKER_CONFIG/cli-plugins/"
	cd "$TMP/$1" || return
	PROJECT=$1
	trap 'docker stack rm "$PROJECT" >/dev/null 2>&1' EXIT
}

# Writes compose.yaml. A service with `<<: *idle` is a busybox that rolls out quickly.
compose_file() {
	cat - /dev/fd/3 3<&0 >compose.yaml <<-'END'
		x-idle: &idle
		  image: busybox
		  command: sleep 1000
		  stop_signal: SIGKILL
		  deploy: {update_config: {monitor: 200ms}}
	END
}

deploy() { "$TRITON" deploy --yes "$@"; }
in_service() { "$TRITON" service exec "$1" -- sh -c "$2"; } # SERVICE SCRIPT
planned() { deploy --dry-run --json "$@" | jq -r '[.services[] | .name + " " + .action] | join(", ")'; }
