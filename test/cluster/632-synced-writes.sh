# shellcheck shell=bash disable=SC1091,SC2317
# nodes 0
# Every way in which data moves keeps what a writer has synced. The writer (lib/writer.c) is in the
# middle of a write, which its throttled disk holds up until the copy has been at the file for a
# while. That write is the file's last, so nothing but care tells the copy to read it again.
# SEED=n chooses the ranges, the waits, and whether the writer keeps its descriptor.
. test/cluster/lib/tenant.sh
. test/cluster/lib/dockerd.sh

WRITER=$ROOT/build/harness/writer
COPIES=(snapshot backup move import) # the first also covers the standby and restores
WAYS=(buffered direct async mapped)

disk_at() { # DIRECTORY FILE_SYSTEM
	mkdir -p "$1"
	truncate -s 16G "$C/disk"
	"mkfs.$2" -q "$C/disk" >/dev/null
	mount -o loop "$C/disk" "$1" || skip "this kernel cannot mount $2 from a file"
	rm "$C/disk"
}

begin() { # FILE_SYSTEM
	command -v "mkfs.$1" >/dev/null || skip "there is no mkfs.$1"
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	trap end EXIT
	disk_at "$C/1/data" "$1"
	disk_at "$C/2/data" "$1"
	NODES=2 cluster_create
	tenant_begin >/dev/null
	trap end EXIT
	echo secret >"$C/key"
	FILE_SYSTEM=$1
	seed=$((${SEED:-1} * 100))
}

end() {
	set +e
	[ ! "${limit:-}" ] || throttle off
	dockerd_stop 5 2>/dev/null
	cluster_destroy
	rm -rf "$C"/{1,2,old5,laptop,dest} "$RUN"/{1,2} "${A:-}"
}

files() { echo "$C/$1/data/fs/volumes/ann/$2/_data"; } # NODE VOLUME
holds() { is "$("$WRITER" check "$2" "$seed")" "$1" "$what"; } # ROUND DIRECTORY
in_volume() { ann run --rm -v "$1:/d" bb:1 /d/writer check /d "$seed"; }

# --- the writer ---

throttle() { # BYTES_PER_SECOND|off
	if [[ $limit == */io.max ]]; then
		echo "$disk wbps=${1/off/max}" >"$limit"
	else
		echo "$disk ${1/off/0}" >"$limit"
	fi
}

writer_start() { # DOCKER IMAGE FLAG...: in the volume $name, whose files are at $source
	cp "$WRITER" "$source/writer"
	"$WRITER" create "$source" "$seed"
	"$1" run -d --name "$name" --stop-timeout 60 -v "$name:/d" "${@:3}" "$2" /d/writer run /d "$seed" "$way"
	until_is 20 ready "$1" logs "$name"
	pid=$(pgrep -xf "/d/writer run /d $seed $way" | while read -r it; do
		! grep -q "/triton-cl$$-" "/proc/$it/cgroup" || echo "$it"
	done)
	disk=$(lsblk -dnro MAJ:MIN "$(findmnt -nvo SOURCE -T "$source")")
	limit=/sys/fs/cgroup$(sed -n 's/^0:://p' "/proc/$pid/cgroup")/io.max
	if [ -d /sys/fs/cgroup/blkio ]; then
		limit=/sys/fs/cgroup/blkio/triton-cl$$-slow/blkio.throttle.write_bps_device
		mkdir -p "${limit%/*}"
		echo "$pid" >"${limit%/*}/cgroup.procs"
	fi
	[ -e "$limit" ] || { limit= && skip "this kernel cannot throttle the container's writes"; }
	kill -USR1 "$pid"
	until_is 20 1 synced
}

synced() { echo $((10#$(cat "$source/synced"))); }
has_changed() { [ "$(stat -c %z "$source/table")" != "$1" ]; }

# Runs the command while the writer is in its second round, and waits for it.
during_a_write() { # COMMAND...
	local before copy watcher
	before=$(stat -c %z "$source/table")
	throttle 4096
	kill -USR1 "$pid"
	until_ok 20 has_changed "$before"
	sleep 1.1 # so that the table looks at rest
	timeout 20 "$WRITER" await-open "$source" >"$C/watching" &
	watcher=$!
	until_ok 20 test -s "$C/watching"
	is "$(synced)" 1 "the throttle has not held the write up"
	"$@" &
	copy=$!
	wait $watcher || true # the write may hold up the whole file system, and so the copy's start
	rm "$C/watching"
	sleep "1.$((seed * 7 % 10))"
	throttle off
	wait $copy
}

volume_start() { # FLAG...
	ann volume create "$@" "$name"
	ann run --rm -e constraint:node==n2 -v "$name:/d" bb:1 true
	source=$(files 2 "$name")
	writer_start ann bb:1
}

# --- the copies ---

standby_has() { laptop volume list --json | jq -r ".[] | select(.name == \"$name\") | .standby_snapshot"; }

try_snapshot() {
	local closed
	volume_start -o snapshot=1h -o failover=snapshot
	timeout 300 "$WRITER" await-close "$source" >/dev/null &
	closed=$!
	during_a_write laptop volume snapshot "$name" during
	until_is 20 2 synced
	sleep 1.1
	laptop volume snapshot "$name" after
	until_is 30 "$name@after" standby_has
	holds 2 "$C"/1/data/fs/moves/*/volumes/"$name"/_data
	ann volume create -o "from=$name@during" "$name-during"
	in_volume "$name-during" || fail "$what"
	# A file that stays open is not read again, or this would have a list of files of its own.
	laptop volume snapshot "$name" idle
	is "$(laptop volume snapshots "$name" --json | jq '.[-1].added')" 0 "$what"
	((seed % 2)) || alive $closed || fail "a watcher was told that the table has been closed: $what"
	kill -USR1 "$pid"
	until_is 20 3 synced
	laptop volume restore "$name" after
	holds 2 "$source"
}

backup() { operator backup --data "$C/dest" --key "$C/key" --json; }
restored() { # BACKUP VOLUME
	operator restore --data "$C/dest" --key "$C/key" --backup "$1" --volume "ann/$name" --to "$2" >&2
	in_volume "$2"
}

try_backup() {
	volume_start
	[ -d "$C/dest" ] || backup
	during_a_write eval 'backup >"$C/during"'
	until_is 20 2 synced
	is "$(restored "$(backup | jq -r .name)" "$name-after")" 2 "$what"
	restored "$(jq -r .name "$C/during")" "$name-during" || fail "$what"
}

try_move() {
	volume_start
	during_a_write laptop volume move "$name" n1
	holds 2 "$(files 1 "$name")"
}

try_import() {
	if [ ! -d "$C/old5" ]; then
		disk_at "$C/old5/data" "$FILE_SYSTEM"
		dockerd_start 5 old-host
	fi
	old volume create "$name"
	source=$C/old5/data/volumes/$name/_data
	writer_start old busybox:1
	during_a_write laptop import "$RUN/old5.sock" --yes --only "$name"
	is "$(in_volume "$name")" 2 "$what"
}

try() { # COPY WAY
	local way=$2 name what source pid
	seed=$((seed + 1))
	name=v$seed what="$1 of $way writes on $FILE_SYSTEM, with the writer's seed $seed"
	echo "$what"
	"try_$1"
	ann rm -f "$name"
	ann volume ls -q | while read -r volume; do ann volume rm "$volume"; done
}

try_all() { # FILE_SYSTEM
	local copy way
	begin "$1"
	for copy in "${COPIES[@]}"; do
		for way in "${WAYS[@]}"; do try "$copy" "$way"; done
		seed=$((seed + 1)) # so that each way meets both odd and even seeds
	done
}

test_a_sample_on_ext4() {
	begin ext4
	try move async
	try snapshot async
	try import direct
	try backup direct
}

test_a_sample_on_xfs() {
	begin xfs
	try move direct
	try snapshot mapped
}

test_all_on_ext4() { try_all ext4; }
test_all_on_xfs() { try_all xfs; }
test_all_on_btrfs() { try_all btrfs; }
