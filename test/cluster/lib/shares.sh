# shellcheck shell=bash
# Two accounts with sites behind one door: ann takes all she can, and bob must not notice.
# shellcheck disable=SC1091
. test/cluster/lib/door.sh

ROOTS=$C/own.crt

shares_begin() { # FLAG... for `triton door enable`
	local login
	door_prepare
	: >>"$C/laptop.pids"
	trap 'as_log operator door status | tail -n 30; shares_end' EXIT
	operator door enable --acme none --connections none --address none "$@"
	[ ! -e "$ROOTS" ] || return 0
	operator account domain add bob bob.test
	self_signed "$C/own" test 'DNS:*.example.test,DNS:*.bob.test'
	for login in ann bob; do cat "$C"/own.{crt,key} | as $login secret create tls - >/dev/null; done
}

shares_end() {
	local login id
	laptop_jobs_end
	for login in ann bob; do
		for id in $(as $login service ls -q); do as $login service rm "$id"; done
		as $login ps -aq | while read -r id; do as $login rm -f "$id"; done
	done >/dev/null 2>&1
	operator door disable >/dev/null
}

host_of() { [ "$1" = ann ] && echo "$2.example.test" || echo "$2.bob.test"; } # LOGIN NAME
site() { # LOGIN NAME LABEL=VALUE...: a container on node 1, which answers with its name
	local label labels=()
	for label in "host=$(host_of "$1" "$2")" certificate=tls "${@:3}"; do labels+=(-l "triton.http.$label"); done
	app "$1" "$2" 1 "${labels[@]}" >/dev/null
}
code() { get 1 "$1" "${2:-/}" -o /dev/null -w '%{http_code}' "${@:3}"; } # NAME [PATH] [FLAG...]

# The statuses go to $C/statuses.NAME, while it runs in the background.
streams() { # NAME PATH CONNECTIONS [USER]
	: >"$C/statuses.$1"
	nsenter --net="/run/netns/$NS-9" timeout 600 python3 test/cluster/lib/door-streams.py 10.77.0.1 "$@" >"$C/statuses.$1" &
	echo $! >>"$C/laptop.pids"
}
answered() { grep -c "${2:-.}" "$C/statuses.$1" || :; } # NAME [STATUS]
has_answered() { (($(answered "$1" "${3:-.}") >= $2)); } # NAME COUNT [STATUS]

never_answer() { # LOGIN CONTAINER: at /cgi-bin/never
	until_ok 10 as "$1" exec "$2" sh -c 'printf "#!/bin/sh\nexec sleep 600" >/tmp/cgi-bin/never && busybox chmod +x /tmp/cgi-bin/never'
}
padded() { { cat; yes '# padding'; } | head -c 32000 || :; } # to nearly the largest secret that the door takes
door_pid() { docker_at 1 inspect -f '{{.State.Pid}}' "$(docker_at 1 ps -q --filter "name=^triton-door.$(head -c 12 "$C/$1/data/node")")"; } # NODE
problems() { operator status --json | jq -r '.problems[]? | select(.type == "'"$1"'") | "\(.name): \(.text)"'; } # TYPE
