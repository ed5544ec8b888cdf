# shellcheck shell=bash
# nodes 0
# The objects whose only copy has gone with a node.
# shellcheck source=/dev/null
. "$ROOT/test/cluster/lib/manta.sh"
# shellcheck source=/dev/null
. "$ROOT/test/cluster/lib/power.sh"

test_objects_are_given_up_without_force_and_backups_are_complete_again() {
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	NODES=2 cluster_create
	manta_begin
	echo secret >key
	random_file only 2000
	AT=2 put only -H 'Durability-Level: 1'
	is "$(blob_count 1) $(blob_count 2)" "0 1"
	until_is 60 0 eval 'status_at 1 | jq .images_short_of_copies'
	power_off 2
	until_is 40 lost eval 'status_at 1 | jq -r ".nodes[1].state"'
	refused "/only is not in the backup" admin backup --data dest --key key

	refused "has the only copy of 1 objects" admin node remove n2
	is "$(admin node remove n2 --dry-run --json | jq .refused_only_for_objects)" true
	refused "takes no --give-up-objects" admin node drain n2 --give-up-objects
	has "$(admin node remove n2 --give-up-objects)" "Node n2 is gone."
	admin backup --data dest --key key
	is "$(admin backup list dest --key key --json | jq -c '[.[].complete] | sort')" "[false,true]"
	admin storage prune
	refused "/ann/stor/only" admin storage check # only its owner may delete it
}
