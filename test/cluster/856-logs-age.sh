# shellcheck shell=bash
# nodes 1
# Kept logs on a node whose clock is set forward by days.

test_lines_are_deleted_after_a_week() {
	kept() { "$TRITON" state dump --json obj/entry/ --run-dir "$RUN/1" | grep -c json.gz || true; }
	on_day() { # DAY: a node that starts deletes old logs at once
		node_stop 1
		clock_set 1 $(($1 * 86400)) 1000
		TRITON=$(clock_of 1) serve_start 1
	}
	job() { docker_at 1 service create -d --no-resolve-image --name "$1" --mode replicated-job bb:1 echo "$1"; }
	job old
	until_is 20 1 kept
	clock_give 1
	on_day 6
	job new
	until_is 20 2 kept
	on_day 8
	until_is 20 1 kept
	docker_at 1 rm "$(docker_at 1 ps -aqf name=^old)" "$(docker_at 1 ps -aqf name=^new)"
	is "$(docker_at 1 service logs --raw old)/$(docker_at 1 service logs --raw new)" /new
}
