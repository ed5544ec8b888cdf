# shellcheck shell=bash disable=SC2016
# Removed volumes on several nodes: after a stack was deployed again, a move, a restore and a failover.
# shellcheck disable=SC1091
. test/cluster/lib/tenant.sh
# shellcheck disable=SC1091
. test/cluster/lib/power.sh

removed() { laptop volume list --removed --json | jq -r --arg n "$1" ".[] | select(.name == \$n) | $2" | xargs; } # NAME FILTER
file_of() { ann run --rm -v "$1:/d" "${@:2}" bb:1 cat /d/file; }
home_of() { laptop volume list --json | jq -r --arg n "$1" '.[] | select(.name == $n).node'; }
kept_on() { sweep_now && find "$C/$1/data/fs/removed" "$C/$1/data/fs/trash" -name file -exec cat {} + | grep -cx "$2" || true; } # NODE TEXT

test_a_stack_that_was_deployed_again_gets_its_old_volume_back() {
	tenant_begin
	cat >"$C/stack.yml" <<-'END'
		services:
		  db:
		    image: bb:1
		    init: true
		    command: [sh, -c, "[ -e /d/file ] || echo empty >/d/file; exec sleep 1000"]
		    volumes: ["data:/d"]
		volumes:
		  data:
	END
	deploy() { ann stack deploy --resolve-image never -c "$C/stack.yml" shop; }
	in_db() { ann exec "$(ann ps -qf name=^shop_db)" "$@"; }
	volume_on n2 shop_data --label com.docker.stack.namespace=shop
	deploy
	until_ok 30 in_db sh -c 'echo rows >/d/file'
	ann stack rm shop
	until_is 30 "" ann ps -aq
	has "$(ann volume prune -af)" shop_data
	until_is 20 "n2 removed kept" removed shop_data '.node, .reason, .state'

	operator node drain n2
	until_ok 30 deploy
	until_is 30 empty in_db cat /d/file
	operator node activate n2
	refused "--to NEW for another name, or --replace" laptop volume undelete shop_data
	has "$(laptop volume undelete shop_data --replace)" "shop_data is back on node n2"
	until_is 30 rows in_db cat /d/file
	until_is 20 "replaced moved" removed shop_data .reason

	laptop volume undelete shop_data --to fresh
	is "$(file_of fresh) $(ann volume inspect -f '{{len .Labels}}' fresh)" "empty 0"
	laptop volume finalize shop_data
	is "$(removed shop_data .id)" ""
	ann stack rm shop
	until_is 30 "" ann ps -aq
}

test_files_on_a_drained_node_are_counted_and_come_back_by_their_id() {
	local id
	tenant_begin
	volume_on n2 ledger
	ann volume rm ledger
	id=$(removed ledger .id)
	says "n2 still keeps the files of [0-9]+ removed volume" operator node drain n2 --move-data
	ann run --rm -e constraint:node==n1 -v ledger:/d bb:1 sh -c 'echo new >/d/file'
	refused 'run `triton node activate n2` first' laptop volume undelete ledger --replace
	operator node activate n2
	has "$(laptop volume undelete "$id" --replace)" "Also kept: ledger"
	is "$(file_of ledger)" ledger
}

test_node_volumes_and_shared_volumes_come_back() {
	local node
	tenant_begin
	ann volume create -o scope=node --label kind=state state
	for node in n1 n3; do
		ann run --rm -e constraint:node==$node -v state:/d bb:1 sh -c "echo $node >/d/file"
	done
	volume_on n2 common -d tritonnfs
	ann volume rm state common
	laptop volume undelete state
	laptop volume undelete common
	is "$(file_of state -e constraint:node==n1) $(file_of state -e constraint:node==n3)" "n1 n3"
	is "$(ann volume inspect -f '{{.Labels.kind}}' state) $(file_of common -e constraint:node==n3)" "state common"

	ann volume rm state
	ann volume create -o scope=node state
	ann run --rm -e constraint:node==n1 -v state:/d bb:1 sh -c "echo new >/d/file"
	refused "state.n1 exists" laptop volume undelete state
	is "$(home_of state.n3)" "" "all or none"
	laptop volume undelete state --replace
	is "$(file_of state -e constraint:node==n1) $(file_of state -e constraint:node==n3)" "n1 n3"
	laptop volume undelete state.n1 --to plain
	is "$(file_of plain) $(ann volume inspect -f '{{len .Options}}' plain)" "new 0"
	ann volume rm state
	laptop volume undelete state --to other
	is "$(file_of other -e constraint:node==n3) $(home_of other.n1)" "n3 n1"
}

test_a_restore_and_a_move_can_be_undone() {
	tenant_begin
	volume_on n1 books
	laptop volume snapshot books first
	ann run -d --name reader --init -v books:/d bb:1 sh -c 'sleep 1000'
	ann exec reader sh -c 'echo later >/d/file'
	refused "name the one to restore" laptop volume restore books
	has "$(laptop volume restore books 2>&1)" "books@first"
	is "$(ann exec reader cat /d/file)" later
	has "$(laptop volume restore books first)" "list --removed"
	is "$(ann exec reader cat /d/file)" books
	has "$(laptop volume undelete books --replace)" "Restarted 1 container"
	is "$(ann exec reader cat /d/file)" later
	laptop volume purge books
	until_is 20 0 kept_on 1 books

	laptop volume move books n2
	until_is 20 "n1 moved kept" removed books '.node, .reason, .state'
	laptop volume undelete books --to books-before
	is "$(file_of books-before) $(home_of books-before)" "later n1"
	ann rm -f reader
}

# limit test_a_node_that_is_down_keeps_what_was_removed_meanwhile 240
test_a_node_that_is_down_keeps_what_was_removed_meanwhile() {
	local volume
	tenant_begin
	for volume in early late purged given-up mended; do volume_on n3 $volume; done
	laptop volume snapshot mended good && laptop volume snapshot mended discarded
	laptop volume restore mended good
	laptop volume remove-snapshot mended@good
	laptop volume snapshot given-up first
	ann run --rm -v given-up:/d bb:1 sh -c 'echo unsaved >/d/file'
	account bob
	as bob run --rm -e constraint:node==n3 -v secret:/d bb:1 sh -c 'echo of-bob >/d/file'
	power_off 3
	ann volume rm early
	operator account rm bob
	rm -r "$A/bob"
	account bob
	until_is 60 unreachable removed early .state
	ann volume rm late purged
	laptop volume purge purged
	refused "n3, which is lost" laptop volume undelete late
	laptop volume restore given-up
	refused "its latest, discarded, is from before its last restore" laptop volume restore mended
	volume_on n1 late

	power_on 3
	until_is 30 "kept kept node lost kept" eval 'echo $(removed early .state) $(removed late .state) $(removed given-up ".reason, .state")'
	laptop volume undelete early
	laptop volume undelete late --to late-old
	laptop volume undelete given-up --to rescued
	is "$(file_of early) $(file_of late-old) $(file_of rescued) $(file_of given-up)" "early late unsaved given-up"
	is "$(operator volume list --removed --account bob --json)" "[]"
	until_is 30 "" eval 'sweep_now; grep -rlx -e of-bob -e purged "$C"/3/data/fs/{volumes,removed,trash} || true'
	[ ! -e "$C/3/data/fs/orphans" ]
}
