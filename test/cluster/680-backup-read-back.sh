# shellcheck shell=bash
# nodes 1
# The schedule's job reads its backups back from the bucket, and finds what has happened to them.
# shellcheck source=/dev/null
. "$ROOT/test/cluster/lib/s3.sh"

schedule() { # ARGUMENT...
	s3_client env AWS_ENDPOINT_URL="$S3_URL" "${EXTRA:-AWS_REGION=us-east-1}" "$TRITON" backup schedule "$@" --run-dir "$RUN/1"
}
status() { admin status --json | jq -r "$1"; }
checked_after() { [ "$(status .backup.scheduled.checked)" != "$1" ]; } # TIME
problem() { status '.problems[]? | select(.type == "backup") | "\(.severity): \(.text)"'; }
copy() { admin volume list --json | jq -r '.[].newest_copy'; }
backup_with() { # ARGUMENT...
	local before
	before=$(status .backup.scheduled.checked)
	schedule "$@"
	until_ok 120 eval "checked_after $before && checked_after null"
}
largest_pack() { # PREFIX
	s3_curl "/offsite?list-type=2&prefix=$1%2Fdata" | sed 's/<Contents>/\n/g' |
		sed -n 's,.*<Key>\(.*\)</Key>.*<Size>\(.*\)</Size>.*,\2 /offsite/\1,p' | sort -n | sed -n '$s/.* //p'
}
flip() { python3 -c 'import mmap, os, sys; mmap.mmap(os.open(sys.argv[1], os.O_RDWR), 0)[100] ^= 1' "$1"; }

begin() {
	s3_begin
	echo secret >key
	trap 'admin backup schedule --off' EXIT
	docker_at 1 run --rm -v data:/v bb:1 sh -c 'echo rows >/v/table'
	[ -e "$C/backup.tar" ] || "$ROOT/test/online" "$ROOT/packaging/backup" >"$C/backup.tar"
	admin system add "$C/backup.tar"
}

# limit test_a_changed_byte_and_a_missing_file_are_critical 400
test_a_changed_byte_and_a_missing_file_are_critical() {
	local pack
	begin
	s3_versioned_bucket offsite
	EXTRA=AWS_SESSION_TOKEN=t refused "a temporary key would expire" schedule s3://offsite/one --key key
	backup_with s3://offsite/one --key key --every 31d # so seldom that each reads all
	has "$(admin status)" "at $S3_URL have been read back in full since"
	has "$(schedule)" "the bucket keeps versions"
	is "$(copy) $(problem)" "backup "

	pack=$(largest_pack one)
	s3_curl "$pack" -f -o pack
	flip pack
	s3_curl "$pack" -f -T pack
	backup_with --now
	has "$(problem)" "critical: " "triton backup schedule DEST"
	is "$(copy)" none

	backup_with s3://offsite/two --key key
	is "$(copy) $(problem)" "backup "
	s3_curl "$(largest_pack two)" -f -X DELETE
	backup_with --now
	has "$(problem)" "critical: " "does not exist"
}

# limit test_the_part_of_the_day_is_read 400
test_the_part_of_the_day_is_read() {
	local pack part
	begin
	backup_with "$PWD/dest" --key key --every 2d
	pack=$(find dest/data -type f -size +1M -print -quit)
	cp "$pack" good
	flip "$pack"
	part=$((0x$(cut -d/ -f3 <<<"$pack") % 28))
	# As if the other parts had had their days.
	curl -sf --unix-socket "$RUN/1/docker.sock" http://d/triton/v1/backup/status --json "$(status ".backup.scheduled |
		{action: \"read\", name, repository, parts: $(((1 << 28) - 1 - (1 << part)))}")"
	clock_give 1
	node_stop 1
	clock_set 1 86400 1000
	TRITON=$(clock_of 1) serve_start 1
	backup_with --now
	has "$(problem)" "critical: "
	until_ok 20 eval 'docker_at 1 service logs triton-backup 2>&1 | grep "Checking [12] of 28 parts"'

	cat good >"$pack"
	backup_with --now
	is "$(copy) $(problem)" "backup "
}
