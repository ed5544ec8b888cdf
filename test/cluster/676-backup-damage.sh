# shellcheck shell=bash
# nodes 1
# Backups do not build on damage, and do not delete by a list that may lack something.

backup() { "$TRITON" backup --key key "$@" --run-dir "$RUN/1"; }
heads() { restic --no-cache --repo dest --password-file key snapshots --json --path /triton.tar | jq -r '.[].id'; }
flip() { printf '\377\0\377' | dd of="$1" bs=1 seek=100 conv=notrunc status=none; } # FILE
begin() {
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	cd "$(mktemp -d "$C/backup.XXXXXX")" || return
	echo secret >key
}

# Damages the layer of bb:1 until the test ends.
decay() {
	layer=$(find "$C/1/data/blobs/sha256" -type f -size +100k | head -n 1)
	cp "$layer" good
	trap mend EXIT
	flip "$layer"
}
mend() { cat good >"$layer"; }

test_a_decayed_layer_is_in_no_backup() {
	begin
	decay
	refused "is damaged on its node" backup --data dest
	refused "is damaged on its node" backup --data dest
	mend
	backup --data dest
	backup verify dest
}

# --full gives each backup archives of its own, which look unused without its head.
test_nothing_is_deleted_while_a_backup_cannot_be_listed() {
	local first head
	begin
	first=$(backup --data dest --json | jq -r .name)
	head=dest/snapshots/$(heads)
	cp "$head" good
	flip "$head"
	refused "old ones were not deleted: part of dest cannot be read" backup --data dest --full --keep 5
	has "$(backup list dest 2>&1)" "warning: part of dest cannot be read"
	has "$("$TRITON" restore dest --key key --data-dir restored 2>&1)" "even the latest, may be left out"
	cat good >"$head"
	backup verify dest --backup "$first"
	is "$(backup list dest --json 2>&1 | jq -c '[.[].complete]')" "[true,true]"
}
