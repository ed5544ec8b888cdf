# shellcheck shell=bash disable=SC1091,SC2016,SC2154
# nodes 0
# The files that a plain container writes outside its volumes are data.
. test/cluster/lib/tenant.sh
. test/cluster/lib/power.sh
. test/cluster/lib/shutdown.sh
. test/cluster/lib/small_disk.sh

node_of() { ann ps -a -f "name=^$1$" --format '{{.Label "com.triton.node"}}'; }
has_left() { [ "$(node_of "$1")" != "$2" ]; } # NAME NODE
diary_run() { # NAME CONSTRAINT: it notes each of its starts in its own root and in its log
	ann run -d --name "$1" --init --restart always -e "constraint:node==$2" bb:1 \
		sh -c 'echo start >>/diary && echo start && exec sleep 900'
}
diary_of() { echo "$(ann exec "$1" cat /diary | wc -l) $(ann logs "$1" | wc -l)"; } # NAME: its starts, by both
losses() { laptop status --json | jq -r '.losses[] | "\(.name) \(.effect)"' | xargs; }

files_begin() {
	[ -e "$A/ann" ] || { small_disk 3 512 && cluster_create; }
	tenant_begin
	trap 'as_log ann ps -a; as_log laptop status; ann rm -f $(ann ps -aq)' EXIT
}

test_they_move_in_a_drain_or_a_reboot_or_else_wait_for_their_node() {
	local name
	files_begin
	diary_run moves '~n2'
	diary_run waits n2
	operator node drain n2
	until_ok 20 has_left moves n2
	until_is 10 "2 2" diary_of moves
	is "$(node_of waits) $(diary_of waits)" "n2 1 1"
	operator node activate n2

	diary_run reboots '~n2'
	ann run -d --name paused --init --restart always -e 'constraint:node==~n2' bb:1 sh -c 'echo start >>/diary; echo start; exec sleep 900'
	until_is 10 "1 1" diary_of paused
	ann pause paused # which forbids a move
	shut_down 2
	until_is 10 "2 2" diary_of reboots
	sleep 12 # a lost node's containers are rescheduled after 9 s
	has "$(laptop status)" "Container paused of account ann: its node is shut down"
	boot 2
	for name in waits paused; do
		until_is 20 "2 2" diary_of $name
		is "$(node_of $name)" n2
	done
	is "$(losses)" ""
}

test_a_node_that_returns_keeps_them_as_a_removed_volume() {
	local recovery
	files_begin
	diary_run kept '~n2'
	diary_run removed '~n2'
	ann exec kept sh -c 'echo order >/tmp/order'
	power_off 2
	until_ok 30 has_left kept n2
	until_ok 10 has_left removed n2
	until_is 10 "1 1" diary_of kept
	ann rm -f removed
	has "$(losses)" "kept emptied" "removed emptied"
	has "$(laptop status)" "If that node returns, you have a day"

	power_on 2
	until_is 30 "kept kept" eval 'laptop volume list --removed --json | jq -r ".[].state" | xargs'
	recovery=$(laptop status --json | jq -r '.losses[] | select(.name == "kept").recovery')
	# shellcheck disable=SC2086
	laptop ${recovery#triton }
	is "$(ann run --rm -v "${recovery##* }:/old" bb:1 cat /old/tmp/order /old/diary | xargs)" "order start"
	has "$(operator node remove n2 --dry-run)" "Removed volume ann/files-of-removed" "the only copy of writes"
}

test_a_full_disk_fails_a_start_and_never_leaves_a_read_only_root() {
	local filler=$C/3/data/filler
	files_begin
	diary_run victim n3
	ann run -d --name stopped --init -e constraint:node==n3 bb:1 sleep 900
	ann stop stopped
	# overlayfs falls back to read-only whenever it cannot make its work directory.
	chattr +i "$C"/3/data/fs/containers/*/work
	refused "cannot get a writable root" ann start stopped
	ann exec victim sh -c "kill 1"
	until_ok 20 says "victim.*fails to start.*cannot get a writable root" laptop status
	chattr -i "$C"/3/data/fs/containers/*/work
	until_ok 30 ann exec victim sh -c 'echo again >/tmp/file'
	chattr +i "$C"/3/data/fs/containers/*/work
	refused "cannot get a writable root" ann restart -t 0 victim
	chattr -i "$C"/3/data/fs/containers/*/work
	until_ok 30 ann exec victim true
	# A start deletes these, and would find their blocks free.
	rm -rf "$C"/3/data/{fs/containers/*/work/work,containers/*/exit}
	leave_free 3 1
	for _ in 1 2; do
		cat /dev/zero >>"$filler.rest" || sync -f "$filler"
		while mkdir "$filler.$SRANDOM" 2>/dev/null; do :; done
	done
	refused "the disk of node n3 is full" ann start stopped
	rm -r "$filler"*
	ann start stopped
	ann exec stopped sh -c 'echo again >/tmp/file'
}
