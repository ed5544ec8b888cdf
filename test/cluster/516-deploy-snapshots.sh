# shellcheck shell=bash
# nodes 1
# The snapshots of `triton deploy`, on a node whose clock is set forward.

test_they_are_deleted_after_a_week_and_others_stay() {
	volume() { "$TRITON" volume "$@" --run-dir "$RUN/1"; }
	kept() { volume snapshots --json | jq -r '.[].name' | grep ^before | xargs; }
	docker_at 1 run --rm -v data:/d bb:1 sh -c 'echo >/d/file'
	volume snapshot data before-deploy.20270101120000000
	volume snapshot data before-deploy.mine
	clock_give 1
	node_stop 1
	clock_set 1 $((8 * 86400)) 1000
	TRITON=$(clock_of 1) serve_start 1
	until_is 30 before-deploy.mine kept
}
