# shellcheck shell=bash disable=SC2016,SC2154,SC2164
# nodes 0
# The lives of test/projects/life.py, on disks that can be filled. PROJECT_SEEDS and PROJECT_EVENTS
# choose others.
. test/cluster/lib/people.sh
. test/cluster/lib/small_disk.sh

datacenter_begin() {
	local i
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	[ ! -e "$PEOPLE" ] || return 0
	for i in 1 2 3; do small_disk $i 16384; done
	NODES=3 cluster_create
	"$ROOT/packaging/backup" >"$C/backup.tar"
	operator system add "$C/backup.tar"
	echo secret >"$C/key"
	mkdir "$C/dest"
}

lives_run() { # SEEDS EVENTS
	local seed
	datacenter_begin
	people_begin
	older_need
	for seed in ${PROJECT_SEEDS:-$1}; do
		ann import - bb:1 <"$C/busybox.tar"
		on 1 env CLUSTER="$C" RUN="$RUN" PEOPLE="$PEOPLE" TRITON="$TRITON" OLDER="$OLDER" LINK="$ROOT/build/harness/link"$'\n'"$C/link.sock" \
			python3 -B test/projects/life.py "$seed" "${PROJECT_EVENTS:-$2}"
	done
}
test_one_seeded_life() { lives_run 1 12; }
test_restores_and_copies_meet_each_fault() {
	lives_run 20 volumes_move,restore_is_interrupted,disk_is_full,backup_is_restored,copy_is_interrupted,guest_tries,node_is_lost
	lives_run 6 deploy_fails_without_a_deleted_file,containers_are_left_behind,mount_is_mistyped,ci_lacks_the_variables,bad_migration_is_interrupted
	lives_run 7 checkout_is_stale,stack_is_removed_and_comes_back,copy_goes_back
}
test_many_seeded_lives() { lives_run "$(seq 2 11)" 30; }
