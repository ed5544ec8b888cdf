# shellcheck shell=bash
# What a user types on the laptop of servers.sh, and what to look at afterwards.
# shellcheck disable=SC1091,SC2034
. test/cluster/lib/servers.sh

N1=root@198.51.100.1 N2=ann@198.51.100.2 N3=root@198.51.100.3 N4=bob@198.51.100.4
FORMER_RELEASE=8c67e3e

former_program() { echo "$("$ROOT/test/compat/build-release" $FORMER_RELEASE)/triton"; }
triton_install() { laptop setsid -w "${RELEASE:-$C/release}/triton" install "$@"; }
deploy() { laptop docker --context triton-deploy "$@"; }
running() { server "$1" sh -c '/proc/$(cat /run/triton/serve.pid)/exe version'; } # I
traces() { server "$1" find /usr/local /etc /var/lib/triton -path '*triton*' ! -path /var/lib/triton; }
logins() { server "$1" journalctl -q -u ssh -g '^Accepted ' | wc -l; } # I
nodes() { server 1 triton node list --json | jq -r '[.[].node | "\(.name) \(.address)"] | sort | join(", ")'; }

DEBIAN_PLUGINS=$ROOT/build/cache/debian-clients/usr/libexec/docker/cli-plugins

# By default the newest Compose and buildx, or without micromamba those of Debian 13.
compose_install() { # HOME [DIRECTORY]
	local from=${2:-$ROOT/build/cache/clients/bin}
	[ -x "$from/docker-compose" ] || from=$DEBIAN_PLUGINS
	[ -x "$from/docker-compose" ] || skip "no current Compose; run packaging/deps"
	mkdir -p "$1/.docker/cli-plugins"
	ln -s "$from"/docker-{compose,buildx} "$1/.docker/cli-plugins"
}

# Prints a value for RELEASE. It lacks the images, which are slow to send and to load.
release_bare() { install -D "$TRITON" "$LAPTOP/bare/triton" && echo "$LAPTOP/bare"; }

site() { # I [PATH] [FLAG OF CURL...]
	[ -s "$LAPTOP/issuer.crt" ] || on 8 curl -skf -o "$LAPTOP/issuer.crt" https://127.0.0.1:15000/roots/0
	on 9 curl -sSf -m 40 --cacert "$LAPTOP/issuer.crt" --connect-to "::198.51.100.$1:" \
		"https://shop.example.test${2:-/}" "${@:3}"
}

site_deploy() { # [SECONDS]
	echo 198.51.100.1 >"$C/outside/site"
	cat >"$LAPTOP/compose.yaml" <<-'END'
		version: "3.8"
		services:
		  web:
		    image: busybox
		    init: true
		    command: sh -c 'echo hello >/tmp/index.html; exec httpd -f -p 8080 -h /tmp'
		    deploy:
		      replicas: 2
		      labels: {triton.http.host: shop.example.test, triton.http.port: 8080}
	END
	deploy stack deploy -c compose.yaml shop
	until_is "${1:-60}" hello site 1
}

certificate() { on 9 openssl s_client -connect 198.51.100.1:443 -servername shop.example.test </dev/null | openssl x509; }
is_renewed() { local now; now=$(certificate) && [ "$now" != "$1" ]; } # FORMER

door_add() { server 1 sh -ec 'cat >/tmp/door.tar; triton system add /tmp/door.tar'; } # <IMAGE

ufw_enable() { server "$1" sh -c 'ufw allow 22/tcp && ufw --force enable' >/dev/null; } # I

api() { curl -sf --unix-socket "/proc/$(server_pid 1)/root/run/triton/docker.sock" "http://d$1"; } # PATH
release_of() { api "/images/$1/json" | jq -r '.Config.Labels["org.opencontainers.image.version"]'; } # IMAGE
door_releases() { api /containers/json | jq -r '.[].Labels | select(has("com.triton.door"))["org.opencontainers.image.version"]' | sort -u; }

# Runs `triton install` on a terminal, and answers each question with the next word.
install_typing() { # "ANSWER..." ARGUMENT...
	laptop python3 -c 'import os, pty, sys
answers = sys.argv[1].split()
def show(fd):
    text = os.read(fd, 4096)
    if text.endswith((b": ", b"] ")):
        os.write(fd, answers.pop(0).encode() + b"\n")
    return text
sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[2:], show)))' "$1" "${RELEASE:-$C/release}/triton" install "${@:2}"
}
