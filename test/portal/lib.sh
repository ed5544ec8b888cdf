# shellcheck shell=bash
# A browser for a cluster of test/cluster/lib/lib.sh. It has a machine of its own, number 4, from which
# only the nodes can be reached. On a node, each new interface would abort its requests.

BROWSER_MODULES=$ROOT/build/cache/npm-browser/node_modules

has_browser() { command -v chromium >/dev/null && [ -d "$BROWSER_MODULES" ]; }

laptop_create() {
	place_create 4
	on 4 sysctl -qew net.ipv6.conf.all.disable_ipv6=1
	on 4 ip route del default
	accounts_begin
	mkdir -p "$C/home" "$RUN/.tmp"
}

laptop() { on 4 env -u SSH_AUTH_SOCK HOME="$C/home" NO_PROXY='*' no_proxy='*' "$@"; }

laptop_account() { # LOGIN
	account "$1"
	laptop "$TRITON" setup -y -a "$1" -k "$A/$1/key.pem" https://10.77.0.1:8443 >/dev/null
}

browse() { # SCRIPT ARGUMENT...
	laptop env NODE_PATH="$BROWSER_MODULES" TRITON="$TRITON" RUN="$RUN" TMPDIR="$RUN/.tmp" \
		LINK="$ROOT/build/harness/link" LINK_SOCKET="$C/link.sock" \
		timeout --foreground 900 node "$ROOT/test/portal/$1" "${@:2}"
}
