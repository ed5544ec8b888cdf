# shellcheck shell=bash
# nodes 1
# Nodes of two architectures. Under setarch the second calls itself i686; test/long/arm64 has a real one.

OTHER=386
. test/cluster/lib/architectures.sh

test_images_follow_the_nodes() {
	local key
	[ "$(uname -m)" = x86_64 ] && setarch i686 true || skip "needs x86-64 with setarch i686"
	printf '#!/bin/sh\nexec setarch i686 "%s" "$@"\n' "$TRITON" >"$C/as-i686"
	chmod +x "$C/as-i686"
	place_create 2
	key=$(token 1)
	TRITON=$C/as-i686 serve_start 2 --join 10.77.0.1:2377 --token "$key"
	registry_on_node_1
	publish "$(command -v busybox)"
	until_is 20 i686 docker_1 node inspect -f '{{.Description.Platform.Architecture}}' n2
	a_pull_gets_each_nodes_own_image
	a_node_pulls_what_only_others_run
}
