# shellcheck shell=bash disable=SC2034
# All servers fail at once, and one stays off.
. test/cluster/lib/billing.sh

test_the_time_in_which_all_servers_were_off_is_not_billed() {
	local i
	SKIPPED=0 FIRST_DAY=$(date -u +%F)
	for i in 1 2 3; do clock_give "$i"; done
	for i in 1 2 3; do until_ok 20 write_at "$i" "on-$i"; done
	on_node 3 brief -m 128m bb:1 sleep 1000
	docker_at 1 create --name idle -m 256m -e constraint:node==n1 bb:1 true
	for i in 1 2 3; do node_dies "$i"; done
	skip_seconds 600
	for i in 1 2; do TRITON=$(clock_of "$i") serve_launch "$i"; done
	for i in 1 2; do serve_await "$i"; done
	until_is 40 1 lost_nodes 1
	docker_at 1 rm -f brief
	TRITON=$(clock_of 3) serve_start 3
	until_is 20 0 lost_nodes 1
	is "$(billed_minutes 1 128M)" 1
	is "$(billed_minutes 1 256M stopped)" null
}
