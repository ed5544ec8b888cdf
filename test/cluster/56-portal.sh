# shellcheck shell=bash
# The portal in Chromium. Links and sessions are tested in test/e2e/26-portal.sh.
# nodes 0
. test/portal/lib.sh

registry_on_node_1() { # until the test ends
	echo '{ version: 0.1, storage: inmemory, http: { addr: "127.0.0.1:5000" } }' >"$C/registry.yml"
	nsenter --net="/run/netns/$NS-1" docker-registry serve "$C/registry.yml" &>/dev/null &
	registry=$!
	trap 'kill $registry' EXIT
	until_ok 20 on 1 curl -sf --noproxy '*' http://127.0.0.1:5000/v2/
}

test_a_tenant_and_an_operator_work_in_a_browser() {
	has_browser || skip "chromium or playwright-core is missing; run packaging/deps"
	NODES=2 cluster_create
	place_create 3
	PATIENCE=0 serve_start 3 --join 10.77.0.1:2377 >/dev/null &
	[ -z "${TEST_LONG:-}" ] || registry_on_node_1
	laptop_create
	laptop_account ann
	laptop_account bob
	ssh-keygen -q -t ed25519 -N '' -f "$C/home/dev"
	browse journey.js
}
