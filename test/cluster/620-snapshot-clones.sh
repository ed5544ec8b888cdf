# shellcheck shell=bash disable=SC2016
# nodes 0
# Snapshots of busy files on the file systems that clone files.

# Whenever it is frozen, the number at the start of /d/a equals that at the end of /d/z, or is one more.
WRITER='cd /d; for f in a z; do dd if=/dev/urandom of=$f bs=1000 count=8001; done
	put() { printf %10d $n | dd of=$1 bs=10 seek=$2 conv=notrunc 2>/dev/null; }
	n=0; while :; do n=$((n + 1)); put a 0; put z 800099; : >>ready; done'

node_on() { # FILE_SYSTEM
	local data=$C/1/data
	command -v "mkfs.$1" >/dev/null || skip "there is no mkfs.$1"
	mkdir -p "$data"
	truncate -s 64G "$C/disk"
	"mkfs.$1" -q "$C/disk" >/dev/null
	mount -o loop "$C/disk" "$data" || skip "this kernel cannot mount $1 from a file"
	rm "$C/disk"
	trap 'cluster_destroy; rm -rf "$RUN/1"' EXIT # it also unmounts
	NODES=1 cluster_create
}

busy_files_on() { # FILE_SYSTEM
	local volumes=$C/1/data/fs/volumes/operator round first last said
	node_on "$1"
	docker_at 1 run -d -v busy:/d bb:1 sh -c "$WRITER"
	until_ok 20 test -e "$volumes/busy/_data/ready"
	for round in 1 2 3; do
		"$TRITON" volume snapshot busy $round --run-dir "$RUN/1"
		docker_at 1 volume create -o from=busy@$round "copy$round"
		first=$(head -c 10 "$volumes/copy$round/_data/a") last=$(tail -c 10 "$volumes/copy$round/_data/z")
		[[ $((first - last)) == [01] ]] || fail "a has $first and z has $last"
		cmp -i 10 "$volumes"/{busy,copy$round}/_data/a
		cmp -n 8000990 "$volumes"/{busy,copy$round}/_data/z
	done
	# Without clones, the two busy blocks would also have been read and stored before the freeze.
	said=$("$TRITON" volume snapshots --json --run-dir "$RUN/1" | jq -c '[.[].added / 10000 | floor]')
	is "$said" "[1600,40,40]"
}

test_xfs() { busy_files_on xfs; }
test_btrfs() { busy_files_on btrfs; }

test_busy_files_with_one_inode_number_in_two_subvolumes_stay_apart() {
	local volumes=$C/1/data/fs/volumes/operator file
	node_on btrfs
	docker_at 1 run --rm -v busy:/d bb:1 true
	for file in a/file b/file; do
		btrfs subvolume create "$volumes/busy/_data/${file%/*}"
		head -c 3000000 /dev/urandom >"$volumes/busy/_data/$file"
	done
	is "$(stat -c %i "$volumes/busy/_data/a/file")" "$(stat -c %i "$volumes/busy/_data/b/file")"
	docker_at 1 run -d -v busy:/d bb:1 sh -c 'while :; do busybox touch /d/a/file /d/b/file /d/ready; done'
	until_ok 20 test -e "$volumes/busy/_data/ready"
	"$TRITON" volume snapshot busy one --run-dir "$RUN/1"
	docker_at 1 volume create -o from=busy@one copy
	for file in a/file b/file; do cmp "$volumes"/{busy,copy}/_data/$file; done
}
