# shellcheck shell=bash
# A reader of the README or the guide, at the laptop of servers.sh, and what the world has for them.
# shellcheck disable=SC1091,SC2034
. test/cluster/lib/manual.sh
. test/cluster/lib/install.sh

RELEASE_URL=http://$OUTSIDE:8000

dns_points_at() { echo "198.51.100.$1" >"$C/outside/site"; } # I

# Before world_create: puts an image into the default registry.
registry_add() { # NAME:TAG TAR <CONFIGURATION
	install -D "$2" "$C/outside/images/$1.tar"
	cat >"$C/outside/images/$1.json"
}

# Serves the release at RELEASE_URL until the world ends.
release_publish() {
	rm -rf "$C/published"
	cp -rl "$C/release" "$C/published"
	mv "$C/published/triton" "$C/published/triton-linux-$(uname -m)"
	"$ROOT/packaging/installer" "$C/published" "$RELEASE_URL"
	nsenter --net="/run/netns/$NS-8" timeout 3600 busybox httpd -f -p 8000 -h "$C/published" &>/dev/null &
	echo $! >>"$C/outside/pid"
	until_ok 10 on 9 curl -sfI "$RELEASE_URL/install.sh"
}

# Runs a command on a terminal of the laptop, answers its questions with yes, and prints what stays
# on the screen.
on_terminal() { # COMMAND...
	laptop python3 -c 'import os, pty, sys
def show(fd):
    text = os.read(fd, 4096)
    if text.lower().endswith(b"[y/n] "):
        os.write(fd, b"y\n")
    return text
sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:], show)))' "$@" |
		sed 's/\r*$//; s/.*\r//; s/\x1b\[[0-9;?]*[a-zA-Z]//g'
}

page_follow() { # PAGE [SCRIPT OF SED THAT SELECTS A PART]
	sed -e 's/192\.0\.2\./198.51.100./g; s/example\.com/example.test/g' -e "${2:-}" "$ROOT/$1" >"$C/page.md"
	follow_page "$C/page.md"
}

# --- the people ---

# Each has a home, and a shell that begins with nothing but HOME and PATH.
person_create() { # NAME HOME
	HOSTS[$1]=$1
	mkdir -p "$2"
	compose_install "$2"
	printf 'export HOME=%q PATH=%q; cd\n' "$2" "$2/.local/bin:/usr/bin" >"$C/shell-$1"
	echo "cacert $LAPTOP/issuer.crt" >"$2/.curlrc" # in place of Let's Encrypt's root
}

# The shell keeps its variables and its directory from one command to the next. A job has no terminal.
person_types() { # NAME COMMAND
	local run=on_terminal
	[ "$1" != ci ] || run=laptop
	$run env -i bash -c '. "$0"; eval "$1"; status=$?
		{ export -p; printf "cd %q\n" "$PWD"; } >"$0"; exit $status' "$C/shell-$1" "$2"
}

printed_download() { grep -F /--client/ "$C/output"; }
