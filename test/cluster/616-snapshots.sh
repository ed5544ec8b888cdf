# shellcheck shell=bash disable=SC2016
# Snapshots share what is unchanged: what they store, and what survives damage and interruptions.
# shellcheck disable=SC1091
. test/cluster/lib/tenant.sh
# shellcheck disable=SC1091
. test/cluster/lib/s3.sh

MIB=$((1 << 20))
files() { echo "$C/$1/data/fs/volumes/ann/$2/_data"; } # NODE VOLUME
trees() { python3 -S "$ROOT/test/cluster/lib/trees.py" "$@"; }
charged() { operator state dump --json obj/usage/ann | jq '.. | .bytes? // empty'; }
added() { laptop volume snapshots "$1" --json | jq --arg n "$2" '.[] | select(.name == $n).added'; }
blobs() { find "$C"/[123]/data/objects/ -type f -regex '.*/[0-9a-f]+' "$@"; }
no_blobs() { [ -z "$(blobs)" ]; }
scribble() { dd if=/dev/urandom of="$1" bs=4K seek="$2" count=1 conv=notrunc status=none; }

restores_as() { # SNAPSHOT LISTING
	ann volume create -o "from=$1" -o node=n2 restored
	diff <(echo "$2") <(trees list "$(files 2 restored)")
	ann volume rm restored
}

begin() { # VOLUME MIB: on node 1, with the file /big
	tenant_begin
	operator storage set grace 1s
	for old in $(laptop volume snapshots --json | jq -r '.[] | .volume + "@" + .name'); do
		laptop volume remove-snapshot "$old"
	done
	volume_on n1 "$1"
	dir=$(files 1 "$1")
	head -c "$2M" /dev/urandom >"$dir/big"
}

test_only_changes_are_stored_and_any_snapshot_can_go() {
	local dir first second
	begin data 40
	trees make "$dir/t"
	rm "$dir/t/null" # a tenant has no device nodes
	first=$(trees list "$dir")
	laptop volume snapshot data first
	scribble "$dir/big" 1000
	mv "$dir/t" "$dir/renamed"
	second=$(trees list "$dir")
	laptop volume snapshot data second
	is "$(($(added data first) / MIB)) $(($(added data second) >> 18))" "40 1"
	is "$(charged)" "$((2 * ($(added data first) + $(added data second))))"
	until_ok 20 eval 'laptop volume snapshot data && [ "$(laptop volume snapshots --json | jq ".[-1].added")" = 0 ]'

	restores_as data@first "$first"
	laptop volume remove-snapshot data@first
	restores_as data@second "$second"
	laptop volume remove-snapshot data@second
	laptop volume restore data latest
	diff <(echo "$second") <(trees list "$dir")
	laptop volume snapshot data restored # with other inodes
	(($(added data restored) < 20000))

	begin empty 0
	until_ok 40 no_blobs
	is "$(charged)" 0
}

names() { laptop volume snapshots "$1" --json | jq -r '.[].name'; }
sum_of() { laptop volume get "$1" big | tar xO | md5sum; }

take_by_default() { # VOLUME, whose files are in $dir
	local sum
	sum=$(md5sum <"$dir/big") # this changes its access time
	sleep 1.5                 # until the files are at rest
	operator datacenter set default-snapshot 1s >&2
	until_is 30 true eval "laptop volume snapshots $1 --json | jq '.[-1].default'" >&2
	until_is 30 "$sum" sum_of "$1@latest" >&2
	operator datacenter set default-snapshot 24h >&2
	names "$1" | tail -n 1
}

test_all_kinds_form_one_chain_and_go_in_any_order() {
	local dir name kind step=0 left
	local -A sums
	RANDOM=${SEED:-$$}
	echo "SEED=${SEED:-$$}"
	begin chain 8
	for kind in default own default own own default; do
		scribble "$dir/big" $((RANDOM % 2048))
		name=s$((++step))
		if [ $kind = own ]; then laptop volume snapshot chain $name; else name=$(take_by_default chain); fi
		sums[$name]=$(md5sum <"$dir/big")
		((step == 1 || $(added chain "$name") < 300000)) || fail "$name does not build on the one before"
		((step > 1)) || is $(($(charged) + 0)) 0
		((step != 2)) || is $(($(charged) / 2 / MIB)) 8
	done

	laptop volume snapshot chain equal
	left=$(names chain)
	operator datacenter set default-snapshot 1s
	sleep 2.5
	operator datacenter set default-snapshot 24h
	is "$(names chain)" "$left" "the snapshots of a volume that has not changed"
	sums[equal]=$(md5sum <"$dir/big")

	while mapfile -t left < <(names chain) && ((${#left[@]})); do
		for name in "${left[@]}"; do
			[ -z "${sums[$name]:-}" ] || is "$(sum_of "chain@$name")" "${sums[$name]}" "$name"
		done
		laptop volume remove-snapshot "chain@${left[RANDOM % ${#left[@]}]}"
		if names chain | grep -v ^default-; then (($(charged) > 16 * MIB)); else is "$(charged)" 0; fi
	done

	# The packs of a default snapshot may hold more than the account has room for.
	take_by_default chain
	truncate -s 5M "$dir/big"
	operator account limit ann --storage 12m
	laptop volume snapshot chain smaller
	operator account limit ann --storage none
	is $(($(charged) / 2 / MIB)) 5
	for name in $(names chain); do laptop volume remove-snapshot "chain@$name"; done
	until_ok 40 no_blobs
}

test_a_snapshot_downloads_as_one_archive_and_uploads_again() {
	local dir listing object=/volume-snapshots/data/second
	begin data 3
	laptop volume snapshot data first
	scribble "$dir/big" 300
	listing=$(trees list "$dir")
	laptop volume snapshot data second
	eval "$(operator accesskey add --account ann)"
	cp "$A/ca.pem" "$C/ca.pem"
	is "$(s3_curl $object -o "$C/whole")" 200
	is "$(wc -c <"$C/whole")" "$(laptop volume snapshots --json | jq '.[1].size')"
	is "$(s3_curl $object -r 1234567-2345678 -o "$C/part")" 206
	cmp "$C/part" <(tail -c +1234568 "$C/whole" | head -c 1111112)
	if [ -d "$MANTA_BIN" ]; then
		KEY=$C/home/.ssh/id_ecdsa
		install -D -m 600 "$A/ann/key.pem" "$KEY" && cp "$A/ann/line" "$KEY.pub"
		m mget /ann/stor$object | cmp - "$C/whole"
		has "$(m minfo /ann/stor$object)" "content-md5: $(openssl md5 -binary "$C/whole" | base64)"
		m mput -p -f "$C/whole" /ann/stor/volume-snapshots/other/uploaded
	else
		is "$(s3_curl /volume-snapshots/other/uploaded -T "$C/whole")" 200
	fi
	restores_as other@uploaded "$listing"
	cmp "$dir/big" <(laptop volume get other@uploaded big | tar xO)

	is "$(s3_curl /volume-snapshots/data/first -T "$C/whole" -D "$C/head")" 200
	has "$(cat "$C/head")" "This changes a snapshot"
	is "$(s3_curl $object -X DELETE)" 204
	refused "no such snapshot" laptop volume get data@second big
	restores_as data@first "$listing"
	is "$(s3_curl '/volume-snapshots?lifecycle=' -X PUT -D "$C/head" -d '<LifecycleConfiguration><Rule><Prefix/>
		<Status>Enabled</Status><Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>')" 200
	has "$(cat "$C/head")" "last snapshot"
	is "$(s3_curl '/volume-snapshots?lifecycle=' -X DELETE)" 204
	is "$(s3_curl /volume-snapshots/data/no%20snapshot -T "$C/part")" 200
	is "$(s3_curl /volume-snapshots/data/no%20snapshot -X DELETE)" 204

	# As with remove-snapshot, a restored volume keeps the only snapshot of its present files.
	laptop volume set data snapshot=1h
	until_is 20 2 eval 'laptop volume snapshots data --json | jq length'
	laptop volume restore data first
	is "$(s3_curl /volume-snapshots/data/first -X DELETE)" 204
	has "$(laptop volume snapshots data)" restored-
}

test_get_writes_a_file_or_a_directory() {
	local dir out=$C/got
	begin data 1
	trees make "$dir/t"
	rm "$dir/t/null" "$dir/t/socket"
	truncate -s 3M "$dir/t/sparse"
	laptop volume snapshot data first
	mkdir "$out"
	laptop volume get data@first / | tar x -C "$out" --xattrs --xattrs-include='*' --numeric-owner 2>/dev/null
	diff -r --no-dereference -x fifo "$dir" "$out"
	is "$(stat -c '%a %u %h %y' "$out/t/program")" "$(stat -c '%a %u %h %y' "$dir/t/program")"
	is "$(laptop volume get data@latest /file | tar xO file)" data
	is "$(laptop volume get data@first t/acl/ | tar t | sort | xargs)" \
		"acl acl/empty acl/fifo acl/hard acl/inherited acl/plain"
	is "$(laptop volume get data@first t/program | tar xO program)" x # its first name is t/acl/hard
	refused 'data@first has no file "t/ac"' laptop volume get data@first t/ac
	refused "invalid path" laptop volume get data@first ../x
	refused "no such snapshot" laptop volume get data@nosuch file
	refused "no such snapshot" operator volume get data@first file
	is "$(operator volume get data@first file --account ann | tar xO)" data
}

test_get_without_a_label_is_of_one_instant_and_needs_no_room() {
	local dir now=$C/now
	begin data 8
	trap 'operator account limit ann --storage none --disk none >/dev/null' EXIT
	laptop volume set data snapshot=off
	# The first file is never behind the last.
	ann run -d --name writer -v data:/d bb:1 sh -c \
		'cd /d; while :; do i=$((i + 1)); for f in a z; do echo $i >t; mv t $f; done; done'
	until_ok 20 test -e "$dir/z"
	operator account limit ann --storage 1m --disk 9m
	refused "limit" laptop volume snapshot data
	mkdir "$now"
	laptop volume get data | tar x -C "$now"
	cmp "$dir/big" "$now/big"
	[[ $(($(<"$now/a") - $(<"$now/z"))) = [01] ]]
	ann rm -f writer
	echo later >"$dir/a"
	is "$(laptop volume get data a | tar xO)" later
	refused 'data has no file "b"' laptop volume get data b
	refused "no such volume" laptop volume get nosuch
	refused "no such volume" operator volume get data
	laptop volume get data | head -c 1 >/dev/null || true
	is "$(laptop volume snapshots --json | jq length)" 0
	until_ok 40 no_blobs
}

has_snapshot() { [ -n "$(added "$1" "$2")" ]; } # VOLUME LABEL

# Stops the client while it waits, until its snapshot and a later one are taken. Sets $client.
overtake_snapshot() { # VOLUME LABEL
	blobs_signal STOP
	nsenter --net="/run/netns/$NS-1" env HOME="$C/laptop" "$TRITON" volume snapshot "$1" "$2" --as ann >"$C/said" 2>&1 &
	client=$!
	until_ok 20 is_being_taken "$1"
	kill -STOP $client
	blobs_signal CONT
	until_ok 30 has_snapshot "$1" "$2"
	until_ok 30 laptop volume snapshot "$1" "after-$2"
}

test_a_command_reports_its_own_snapshot_when_another_follows() {
	local dir client
	begin data 1
	overtake_snapshot data kept
	kill -CONT $client
	wait $client || fail "$(<"$C/said")"
	is "$(tail -n 1 "$C/said")" data@kept

	scribble "$dir/big" 0
	overtake_snapshot data removed
	laptop volume remove-snapshot data@removed
	kill -CONT $client
	! wait $client || fail "it reports a snapshot that is gone"
	has "$(<"$C/said")" "whether removed was taken"
}

test_damage_is_repaired_or_reported_and_no_later_snapshot_inherits_it() {
	local dir listing packs copy
	begin data 2
	until_ok 40 no_blobs
	laptop volume snapshot data first
	scribble "$dir/big" 0
	laptop volume snapshot data second
	laptop volume remove-snapshot data@first
	listing=$(trees list "$dir")
	mapfile -t packs < <(blobs -size +1M)
	is "${#packs[@]}" 2
	scribble "${packs[0]}" 200
	operator storage scrub
	intact() { [ "$(blobs -size +1M -exec md5sum {} + | cut -c 1-32 | uniq -c | awk '{ print $1 }')" = 2 ]; }
	until_ok 30 intact
	until_ok 30 operator storage check

	for copy in $(blobs -size +1M); do scribble "$copy" 200; done
	refused "no intact copy" ann volume create -o from=data@second restored
	refused "the archive is incomplete" laptop volume get data@second big 2>&1 | tail -c 300
	refused "volume-snapshots/data/second" operator storage check
	laptop volume snapshot data third
	restores_as data@third "$listing"
}

test_an_interrupted_snapshot_or_a_full_account_spoils_nothing() {
	local dir first before client
	begin data 1
	first=$(trees list "$dir")
	laptop volume snapshot data first
	before=$(charged)
	head -c 40M /dev/urandom >"$dir/more"
	operator account limit ann --storage 70m
	refused "limit" laptop volume snapshot data second
	is "$(charged)" "$before"
	operator account limit ann --storage 90m # no room for what an interruption leaves

	link set 1 2 rate=200000
	link set 1 3 rate=200000
	laptop volume snapshot data second &
	client=$!
	until [ "$(charged)" != "$before" ]; do alive $client; done
	kill -9 "$(role_pid 1 api)"
	link clear
	wait $client
	operator account limit ann --storage none
	is "$(charged)" "$((before + 2 * $(added data second)))"
	restores_as data@first "$first"
	restores_as data@second "$(trees list "$dir")"
}
