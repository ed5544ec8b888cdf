# shellcheck shell=bash
# nodes 0
# A data center that `triton install` of a release has made (test/compat/make-installed).
# shellcheck disable=SC1091
. test/cluster/lib/install.sh
LAPTOP=/run/laptop # as in the stored profiles

upgrade_from() { # COMMIT
	local released started page=(on 9 curl -sf -m 5 http://198.51.100.1:8080/)
	local stored=test/compat/$1/installed.tar.xz
	released=$("$ROOT/test/compat/build-release" "$1") || skip "it needs the git history"
	world_create
	tar -C "$C" --xattrs --xattrs-include '*' --numeric-owner -xf "$stored" server1
	tar -C /run -xf "$stored" laptop
	install -D "$released/triton" "$C/server1/upper/usr/local/bin/triton"
	servers_create 1
	until_is 60 "in the volume" "${page[@]}"
	started=$(deploy inspect -f '{{.State.StartedAt}}' web)

	triton_install --domain example.test --yes "$N1"
	is "$(running 1)" "$("$TRITON" version)"
	is "$(deploy inspect -f '{{.State.StartedAt}}' web) $("${page[@]}")" "$started in the volume"
	has "$(laptop "$TRITON" account list --as admin)" deploy
	site_deploy
	is "$(triton_install --domain example.test --json "$N1" | jq -c .done)" '[]'
}

# Each builds its release. CI runs only that of 0.6.0, whose client other tests need anyway.
test_the_data_center_of_44c8dfe_is_upgraded_and_gets_a_site() { upgrade_from 44c8dfe; }
test_the_data_center_of_b4716d2_is_upgraded_and_gets_a_site() { upgrade_from b4716d2; }
test_the_data_center_of_156f5c1_is_upgraded_and_gets_a_site() { upgrade_from 156f5c1; }
