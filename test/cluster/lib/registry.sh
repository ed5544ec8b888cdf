# shellcheck shell=bash
# A registry at 127.0.0.1:5000 of node 1, which the accounts that exist by then may use.

registry_on_node_1() { # until the test ends
	local login
	for login in $("$TRITON" account list --json --run-dir "$RUN/1" | jq -r '.[] | select(.operator | not).login'); do
		"$TRITON" account allow "$login" unfiltered --run-dir "$RUN/1" >/dev/null
	done
	echo '{ version: 0.1, storage: inmemory, http: { addr: "127.0.0.1:5000" } }' >"$C/registry.yml"
	nsenter --net="/run/netns/$NS-1" docker-registry serve "$C/registry.yml" &>/dev/null &
	registry=$!
	trap 'kill $registry' EXIT
	until_ok 20 on 1 curl -sf --noproxy '*' http://127.0.0.1:5000/v2/
}
