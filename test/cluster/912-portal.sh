# shellcheck shell=bash
# The portal in Chromium. Links and sessions are tested in test/e2e/26-portal.sh.
# nodes 0
. test/portal/lib.sh
. test/cluster/lib/registry.sh

test_a_tenant_and_an_operator_work_in_a_browser() {
	has_browser || skip "chromium or playwright-core is missing; run packaging/deps"
	NODES=2 cluster_create
	place_create 3
	PATIENCE=0 serve_start 3 --join 10.77.0.1:2377 >/dev/null &
	laptop_create
	laptop_account ann
	laptop_account bob
	[ -z "${TEST_LONG:-}" ] || registry_on_node_1
	ssh-keygen -q -t ed25519 -N '' -f "$C/home/dev"
	ssh-keygen -q -t ed25519 -N '' -f "$C/home/cleo"
	browse journey.js
}
