# shellcheck shell=bash disable=SC2016
# The users of a shared volume through an upgrade, crashes, a new address and lost nodes.
# test/long/shared runs this file; the first test makes the cluster.
# nodes 0
# shellcheck disable=SC1091
. test/cluster/612-handover.sh
# shellcheck disable=SC1091
. test/cluster/lib/power.sh

is_lost() { t node list | grep -w "$1" | grep -qw lost; } # NAME
home_of() { t volume list --json | jq -r ".[] | select(.name == \"$1\") | .node[1:]"; }
start_of() { d inspect -f '{{.State.StartedAt}}' "$1"; }
upgrade() { node_stop "$1" && serve_start "$1"; }
cluster_ready() { if [ -e "$C/1" ]; then cluster_heal; else cluster_create; fi; }

test_a_mount_of_the_last_release_follows_a_move() {
	local old new
	old=$(test/compat/build-release 8c67e3e) || skip "the release cannot be built"
	TRITON=$old/triton cluster_create
	shared_on 1 aged
	ticking old 2 aged
	upgrade 3
	ticking mixed 3 aged # a new client of an old server
	upgrade 1
	upgrade 2
	until_ok 60 eval 't status --json | jq -e ".records > 14"'
	ticking new 2 aged
	old=$(start_of old) new=$(start_of new)
	has "$(t volume move aged n3)" "3 of its users kept running"
	is "$(start_of old) $(start_of new)" "$old $new"
	for new in old mixed new; do
		ticks "$(files 3 aged)/$new"
		is "$(d logs $new 2>&1)" ""
	done
	d rm -f old mixed new
}

test_sessions_survive_crashes_during_the_switch() {
	local stopped move victim
	cluster_ready
	for victim in 1 2; do
		shared_on 1 crash$victim
		until_is 30 "" servers 1
		idle slow 3 -v crash$victim:/v
		stopped=$(servers 1)
		state_build crash$victim
		kill -STOP "$stopped"
		t volume move crash$victim n2 &
		move=$!
		until_ok 30 compgen -G "$C/1/data/fs/checkpoints/operator/crash$victim/*"
		kill -9 "$(role_pid $victim node)" "$(role_pid $victim peer)" "$(role_pid 1 api)"
		kill -CONT "$stopped"
		wait $move
		d rm -f slow
		state_check crash$victim 2
	done
}

test_sqlite_keeps_its_database_open_through_moves() {
	local node
	cluster_ready
	shared_on 1 db
	obedient sql 3 -v db:/v
	says sql '(db := __import__("sqlite3").connect("/v/db")).executescript("pragma journal_mode=wal; create table t(x)")' ok
	for node in n2 n1 n3; do
		says sql 'db.execute("insert into t values (1)")' ok
		t volume move db $node
		says sql 'db.commit()' ok
	done
	says sql 'str(db.execute("select count(*) from t").fetchone())' "(3,)"
	says sql 'db.execute("pragma integrity_check").fetchone()[0] + "!"' "ok!"
	d rm -f sql
}

test_users_outlast_a_new_address_a_lost_user_and_a_failover() {
	cluster_ready
	shared_on 1 far -o snapshot=1h -o failover=snapshot
	ticking near 3 far
	readdress 1 21
	ticks "$(files 1 far)/near"
	readdress 1 1
	ticks "$(files 1 far)/near"

	ticking cut 2 far
	link_down 2
	t volume snapshot far
	until_ok 60 is_lost n2
	t volume move far n3
	ticks "$(files 3 far)/near"
	link_up 2
	ticks "$(files 3 far)/cut"
	d rm -f near

	t volume move far n1
	t volume snapshot far
	power_off 1
	until_ok 90 eval '[[ $(home_of far) == [23] ]]'
	until_ok 30 test -s "$(files "$(home_of far)" far)/cut"
	ticks "$(files "$(home_of far)" far)/cut"
}
