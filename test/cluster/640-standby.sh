# shellcheck shell=bash
# The second node of a volume with failover=snapshot.
# shellcheck disable=SC1091
. test/cluster/lib/power.sh

laptop() { on 1 env HOME="$C/laptop" timeout 300 "$TRITON" "$@" --as ann; }
operator() { timeout 300 "$TRITON" "$@" --run-dir "$RUN/1"; }
trees() { python3 -S "$ROOT/test/cluster/lib/trees.py" "$@"; }
files() { echo "$C/$1/data/fs/volumes/ann/$2/_data"; }              # NODE VOLUME
copy() { compgen -G "$C/$1/data/fs/moves/*/volumes/$2/_data"; }     # NODE VOLUME
has_no_copy() { sweep_now && ! copy "$@"; }
listed() { laptop volume list --json | jq -r ".[] | select(.name == \"$1\") | $2"; } # VOLUME FILTER
standby() { listed "$1" '"\(.standby) \(.copies) \(.standby_snapshot)"'; }
lost_writes() { laptop status --json | jq -r ".problems[] | select(.type == \"lost-writes\" and .name == \"$1\").text"; }

tenant() {
	[ ! -d "$C/laptop" ] || return 0
	mkdir -p "$C/laptop/.ssh"
	accounts_begin
	account ann
	install -m 600 "$A/ann/key.pem" "$C/laptop/.ssh/id_ecdsa"
	cp "$A/ann/line" "$C/laptop/.ssh/id_ecdsa.pub"
	on 1 env HOME="$C/laptop" "$TRITON" setup -q -y -k "$C/laptop/.ssh/id_ecdsa" \
		https://10.77.0.1:8443
}

user_of() { # VOLUME FLAG...: a container of that name on n2
	as ann volume create -o snapshot=1h -o failover=snapshot "$1"
	as ann run -d --name "$1" -e constraint:node==n2 -v "$1:/d" "${@:2}" bb:1 \
		sh -c 'trap exit TERM; sleep 1000 & wait'
}

test_it_follows_the_snapshots_leaves_a_drained_node_and_goes_with_the_volume() {
	tenant
	user_of data
	trees make "$(files 2 data)/t"
	rm "$(files 2 data)/t/null" # only operators can restore a device
	operator node drain n1
	laptop volume snapshot data one
	until_is 20 "n3 up to date data@one" standby data
	has "$(laptop volume list | tr -s ' ')" "n3 up to date"
	operator node activate n1

	echo new >"$(files 2 data)/new"
	laptop volume set data snapshot=1s keep=1
	until_is 20 new cat "$(copy 3 data)/new"
	laptop volume set data snapshot=1h
	operator node drain n3
	until_is 20 "n1 up to date" listed data '"\(.standby) \(.copies)"'
	operator node activate n3
	until_ok 20 has_no_copy 3 data

	laptop volume restore data one
	until_is 20 "n1 up to date data@one" standby data
	diff <(trees list "$(files 2 data)") <(trees list "$(copy 1 data)")

	laptop volume move data n1
	laptop volume finalize data
	until_is 20 true listed data '.standby != "n1" and .copies == "up to date"'
	laptop volume set data failover=off
	is "$(listed data .standby)" null
	laptop volume set data failover=snapshot
	until_is 20 "up to date" listed data .copies
	as ann rm -f data
	as ann volume rm data
	until_ok 20 has_no_copy '[23]' data
	is "$(operator state dump standby/)" ""
}

test_it_gets_no_patch_against_the_snapshot_of_another_volume() {
	local volume before
	tenant
	for volume in mine other; do
		user_of $volume -e 'constraint:node!=n1'
		echo same >"$(files 2 $volume)/file"
		laptop volume snapshot $volume one
		until_is 20 "n3 up to date $volume@one" standby $volume
	done
	head -c -32 "$(copy 3 other)/../snapshot" 1<>"$(copy 3 mine)/../snapshot" # its checksum stays
	exec {before}<"$(copy 3 mine)/file"
	echo new >"$(files 2 mine)/new"
	laptop volume snapshot mine two
	until_is 20 "n3 up to date mine@two" standby mine
	is "$(stat -L -c %h "/dev/fd/$before")" 0 "links of the file that a patch would keep"
	exec {before}<&-
	is "$(cat "$(copy 3 mine)"/{file,new} | xargs)" "same new"
	as ann rm -f mine other
	as ann volume rm mine other
}

test_a_failover_takes_its_files_and_never_a_half_finished_update() {
	local volume name inode wanted
	tenant
	for volume in whole torn; do
		user_of $volume -e 'constraint:node!=n1'
		for name in a m z; do head -c 4M /dev/urandom >"$(files 2 $volume)/$name"; done
		laptop volume snapshot $volume one
		until_is 20 "n3 up to date $volume@one" standby $volume
		for name in a m z; do echo more >>"$(files 2 $volume)/$name"; done
	done
	user_of damaged -e 'constraint:node!=n1'
	echo right >"$(files 2 damaged)/file"
	laptop volume snapshot damaged one
	until_is 20 "n3 up to date damaged@one" standby damaged
	echo wrong 1<>"$(copy 3 damaged)/file"
	inode=$(stat -c %i "$(copy 3 whole)/m")
	chattr +i "$(copy 3 torn)/m" || skip "this file system has no immutable files"
	trap 'chattr -i "$(copy 3 torn)/m" 2>/dev/null || true' EXIT
	for volume in whole torn; do laptop volume snapshot $volume two; done
	until_is 20 "n3 up to date whole@two" standby whole
	until_is 20 true listed torn '.copies == "unpacking" and .copies_error != null'
	has "$(operator status 2>&1 || true)" "its standby cannot unpack"
	wanted=$(cat "$(files 2 torn)"/* "$(files 2 whole)"/* | md5sum)

	power_off 2
	until_is 20 unreachable listed torn .state
	has "$(listed torn .problem)" "it fails over by itself if it can"
	chattr -i "$(copy 3 torn)/m"
	has "$(laptop volume restore torn)" "on node n3 from torn@two"
	until_is 40 "n3 running" as ann inspect -f '{{.Node.Name}} {{.State.Status}}' whole
	is "$(cat "$(files 3 torn)"/* "$(files 3 whole)"/* | md5sum)" "$wanted"
	is "$(stat -c %i "$(files 3 whole)/m")" "$inode" "the standby's own file"
	until_is 40 "n3 running" as ann inspect -f '{{.Node.Name}} {{.State.Status}}' damaged
	is "$(cat "$(files 3 damaged)/file")" right
	has "$(listed whole '.copies + .copies_error')" "no standby"
	has "$(lost_writes whole)" "when node n2 was lost. If that node returns, it has them"
	# Of some packs, n2 had the only copy away from their new home.
	until_is 30 0 eval "laptop volume list --json | jq 'map(select(.at_risk == \"everything\")) | length'"

	laptop volume snapshot whole three
	is "$(laptop volume snapshots whole --json | jq '.[-1].added < 1048576')" true "of 12 MiB"
	power_on 2
	until_is 30 "n2 up to date whole@three" standby whole
	has "$(lost_writes whole)" "That node has them"
	laptop volume purge "$(lost_writes whole | sed 's/.* \(.*\)`$/\1/')"
	is "$(lost_writes whole)" ""
	as ann rm -f whole torn damaged
	as ann volume rm whole torn damaged
}

test_a_full_node_is_passed_over_for_a_worker() {
	local small=$C/1/data/fs/moves
	tenant
	operator node demote n3
	until_ok 30 test -e "$C/3/data/worker"
	mkdir -p "$small"
	mke2fs -q -t ext4 -I 256 -O quota,project,^has_journal -E quotatype=prjquota "$C/small.img" 2M
	nsenter -m -t "$(role_pid 1 node)" mount -o loop,prjquota "$C/small.img" "$small" ||
		nsenter -m -t "$(role_pid 1 node)" mount -t tmpfs -o size=2m small "$small"
	trap 'nsenter -m -t "$(role_pid 1 node)" umount -l "$C/1/data/fs/moves"' EXIT
	user_of large
	head -c 3M /dev/urandom >"$(files 2 large)/file"
	operator node drain n3
	laptop volume snapshot large one
	until_is 20 "no other node has room on its disk" listed large .copies_error
	operator node activate n3
	until_is 20 "n3 up to date large@one" standby large
	cmp "$(files 2 large)/file" "$(copy 3 large)/file"
	as ann rm -f large
	as ann volume rm large
	operator node promote n3
}
