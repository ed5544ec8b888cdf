# shellcheck shell=bash
# nodes 0
# A schedule of snapshots while wall clocks are wrong.

t() { "$TRITON" "$@" --run-dir "$RUN/1"; }
snapshots() { t volume snapshots "$1" --json | jq -r '.[].name'; }
newest() { snapshots often | tail -n 1; }
newest_is_not() { [[ $(newest) == auto-* && $(newest) != "$1" ]]; }
day() { # of the data center's time, counted from now
	local id created
	id=$(docker_at 1 create bb:1 true) || return
	created=$(date -d "$(docker_at 1 inspect -f '{{.Created}}' "$id")" +%s)
	docker_at 1 rm "$id" >/dev/null
	echo $(((created - EPOCHSECONDS + 600 + 864000) / 86400 - 10))
}
goes_on() {
	for _ in 1 2; do until_ok 40 newest_is_not "$(newest)"; done
}
is_unmoved() {
	goes_on
	is "$(day) $(snapshots hourly)" "0 $history"
}

test_no_single_clock_moves_a_schedule() {
	local i history
	NODES=1 cluster_create
	clock_give 1
	docker_at 1 volume create -o snapshot=1s,keep=2 often
	docker_at 1 run --rm -v often:/a -v hourly:/b bb:1 true
	t volume set hourly snapshot=1h keep=1
	until_ok 20 eval 'snapshots hourly | grep auto'
	history=$(snapshots hourly)
	for i in 86400 -86400; do # a node alone
		clock_set 1 $i 1000
		is_unmoved
	done
	clock_set 1 0 1000

	for i in 2 3; do
		place_create $i
		cp "$(clock_of 1)" "$(clock_of $i)"
		clock_set $i 0 1000
		TRITON=$(clock_of $i) join $i
	done
	until_is 30 3 voters 1
	for i in -1800 86400; do # the home, which leads
		clock_set 1 $i 1000
		is_unmoved
	done
	for i in 1 2 3; do node_stop $i; done # it starts with that clock, and only one other node
	for i in 1 2; do TRITON=$(clock_of $i) serve_launch $i; done
	until_ok 30 write_at 1 back
	is_unmoved

	clock_set 2 86400 1000 # a majority is believed, and so is its return
	until_is 20 1 day
	goes_on
	for i in 1 2; do clock_set $i 0 1000; done
	until_is 20 0 day
	goes_on
	goes_on
}
