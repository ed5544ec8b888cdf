# shellcheck shell=bash disable=SC2016
# nodes 0
# What becomes of the volumes of a node that is removed.
# shellcheck disable=SC1091
. test/cluster/lib/tenant.sh
# shellcheck disable=SC1091
. test/cluster/lib/power.sh

removal_begin() { # each test removes a node of its own
	[ -e "$C/1" ] || NODES=4 cluster_create
	tenant_begin
}
file_of() { ann run --rm -v "$1:/d" bb:1 cat /d/file; }
in_task() { ann exec "$(ann ps -qf "name=^$1")" "${@:2}"; } # SERVICE COMMAND...

# limit test_a_forced_removal_lets_volumes_fail_over_and_names_those_that_it_deletes 240
test_a_forced_removal_lets_volumes_fail_over_and_names_those_that_it_deletes() {
	local volume said
	removal_begin
	for volume in rows idle; do volume_on n4 $volume -o snapshot=1h -o failover=snapshot; done
	for volume in notes scratch old; do volume_on n4 $volume; done
	ann volume rm old
	for volume in rows idle notes; do laptop volume snapshot $volume s1; done
	for volume in rows notes scratch; do service $volume --mount src=$volume,dst=/d; done
	until_is 30 "n4 n4 n4" eval 'echo $(nodes_of rows) $(nodes_of notes) $(nodes_of scratch)'

	power_off 4
	refused "volume scratch of account ann cannot be saved" operator node remove n4
	has "$out" "deletes 1 volume: ann/scratch; 1 removed volume would go too"

	said=$(operator node remove n4 --force 2>&1)
	until_is 60 rows in_task rows cat /d/file
	is "$(file_of idle)" idle
	has "$said" "failing over to node"
	has "$said" "with the files of rows@"
	has "$said" "Volume ann/scratch is deleted, since it could not be saved: it has no snapshot"
	has "$said" "1 removed volume went with it"
	refused "because their node was removed" laptop volume undelete old
	until_is 30 notes in_task notes cat /d/file
}

test_backups_and_builds_go_on_without_the_node_that_built_an_image() {
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	removal_begin
	place_create 5 && join 5
	mkdir "$C/context"
	printf 'FROM bb:1\nRUN echo one >/one\nCMD ["cat", "/one"]\n' >"$C/context/Dockerfile"
	DOCKER_BUILDKIT=0 docker_at 5 build -q -t built "$C/context"
	until_is 30 0 eval 'operator status --json | jq .images_short_of_copies'
	power_off 5
	until_ok 30 operator node remove n5 --force

	echo secret >"$C/key"
	operator backup --data "$C/dest" --key "$C/key"
	echo 'RUN cat /one' >>"$C/context/Dockerfile"
	DOCKER_BUILDKIT=0 docker_at 1 build -q -t built "$C/context"
	is "$(docker_at 1 run --rm built)" one
}

test_a_node_that_is_up_hands_such_a_volume_over_with_its_last_write() {
	local said
	removal_begin
	volume_on n3 books -o snapshot=1h -o failover=snapshot
	volume_on n3 drafts
	for volume in books drafts; do laptop volume snapshot $volume s1; done
	ann run --rm -v books:/d bb:1 sh -c 'echo later >/d/file'
	refused "cannot remove itself" "$TRITON" node remove n3 --force --run-dir "$RUN/3"
	is "$(laptop volume moves --json | jq length)" 0

	said=$(operator node remove n3 --force --json)
	is "$(file_of books)" later
	is "$(jq -r '.saved_volumes[].name, .deleted_volumes[].name' <<<"$said" | xargs)" "books drafts"
	# shellcheck disable=SC2046
	ann $(jq -r '.deleted_volumes[0].create_command' <<<"$said" | cut -d' ' -f2-)
	is "$(file_of drafts)" drafts
}
