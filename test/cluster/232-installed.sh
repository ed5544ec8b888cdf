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

# Each builds its release, so CI runs only that of the last one.
test_the_data_center_of_44c8dfe_is_upgraded_and_gets_a_site() { upgrade_from 44c8dfe; }
test_the_data_center_of_b4716d2_is_upgraded_and_gets_a_site() { upgrade_from b4716d2; }
test_the_data_center_of_156f5c1_is_upgraded_and_gets_a_site() { upgrade_from 156f5c1; }
test_the_data_center_of_8c67e3e_is_upgraded_and_gets_a_site() { upgrade_from 8c67e3e; }

test_three_nodes_of_156f5c1_are_upgraded_at_once_in_spite_of_interruptions() {
	local released started i
	released=$("$ROOT/test/compat/build-release" 156f5c1) || skip "it needs the git history"
	world_create 1 2 3
	install -D "$released/triton" "$LAPTOP/old/triton"
	RELEASE=$LAPTOP/old triton_install --yes "$N1" root@198.51.100.2 "$N3"
	deploy run -d --name web busybox sleep 1000
	started=$(deploy inspect -f '{{.State.StartedAt}}' web)
	RELEASE=$(release_bare)
	refused "node n2 runs a release before 0.8.0" triton_install --yes "$N1" "$N3"

	# A run has stopped all, and replaced one program. Then that server and another have restarted.
	for i in 1 2 3; do server $i systemctl stop triton; done
	server 1 sh -c 'cat >/usr/local/bin/new && chmod 755 /usr/local/bin/new && mv /usr/local/bin/new /usr/local/bin/triton' <"$TRITON"
	for i in 1 2; do server $i systemctl start --no-block triton; done
	until_ok 30 eval 'server 1 triton status 2>&1 | grep "n2.*upgrade all nodes at once"'

	has "$(triton_install --yes "$N1" root@198.51.100.2 "$N3")" "stop its node" "no way back"
	for i in 1 2 3; do is "$(running $i)" "$("$TRITON" version)"; done
	is "$(deploy inspect -f '{{.State.StartedAt}}' web)" "$started"
	is "$(triton_install --json "$N1" root@198.51.100.2 "$N3" | jq -c .done)" '[]'
}
