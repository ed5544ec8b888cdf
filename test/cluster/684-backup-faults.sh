# shellcheck shell=bash
# nodes 1
# Backups with data: buckets, schedules, and destinations and runs that fail.
# shellcheck source=/dev/null
. "$ROOT/test/cluster/lib/s3.sh"

backup() { admin backup --key key "$@"; }
stored() { backup list "$1" --json | jq -c '[.[].complete]'; }
begin() {
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	s3_begin
	echo secret >key
}

in_dest() { restic --no-cache --repo dest --password-file key "$@"; }
archives() { in_dest snapshots --json | jq -r '.[] | select(.paths == ["/data.tar"]).id'; }
in_volume() { docker_at 1 run --rm -v "$1:/v" -w /v bb:1 sh -c "$2"; } # NAME SCRIPT

# This one comes first, because the others leave runs that count as running.
test_archives_stay_while_a_backup_needs_them_and_no_longer() {
	local night sums
	begin
	random_file large 30000000
	put large
	in_volume log 'head -c 3000000 /dev/urandom >0'
	backup --data dest --keep 1
	manta /ann/stor/large -f -X DELETE
	for night in $(seq 11); do
		in_volume log "head -c 100000 /dev/urandom >$night"
		backup --data dest --keep 1
	done
	[ "$(archives | wc -l)" -le 9 ] || fail "there are $(archives | wc -l) archives"
	[ "$(du -sm dest | cut -f1)" -lt 15 ] || fail "the deleted object is still in dest"
	sums=$(in_volume log 'md5sum *')
	admin restore --key key --data dest --volume operator/log --to first
	is "$(in_volume first 'md5sum *')" "$sums"

	in_dest forget "$(archives | tail -1)"
	has "$(backup list dest)" damaged
	refused "was deleted from dest" \
		backup verify dest --backup "$(backup list dest --json | jq -r '.[0].name')"
	docker_at 1 volume rm first
	backup --data dest --keep 1
	backup verify dest
	admin restore --key key --data dest --volume operator/log --to second
	is "$(in_volume second 'md5sum *')" "$sums"
	backup --data dest --full --json | jq -e '.read >= .bytes'

	find dest/data -type f -size +1000k -exec dd if=/dev/zero of={} bs=1k seek=100 count=900 conv=notrunc \;
	refused "cannot be read" admin restore --key key --data dest --volume operator/log --force
	is "$(in_volume log 'md5sum *')" "$sums"
	is "$(admin volume snapshots --json)" '[]'
	docker_at 1 volume rm log second
}

test_a_full_or_damaged_destination_and_a_wrong_key_are_named() {
	begin
	mkdir dest
	mount -t tmpfs -o size=12m tmpfs dest
	trap 'umount dest' EXIT
	backup --data dest
	random_file big 40000000
	put big
	refused "dest is full" backup --data dest
	has "$(admin status)" "the last one failed: dest is full"
	is "$(stored dest)" "[true]"
	backup verify dest
	echo other >other
	refused "other is not the key of dest" admin backup --data dest --key other
	refused "there are no backups in nowhere" backup verify nowhere
	PATH=/none refused "restic is missing" backup verify dest
	find dest/data -type f -size +100k -exec dd if=/dev/zero of={} bs=1 seek=5000 count=9 conv=notrunc \;
	refused "dest: restic:" backup verify dest
}

test_a_killed_backup_is_none_and_the_next_resumes() {
	local pid sent
	begin
	random_file big 200000000
	put big
	"$TRITON" backup --run-dir "$RUN/1" --key key --data dest &
	pid=$!
	until_ok 120 sh -c "[ \$(find dest/data -type f ! -name '*tmp*' | wc -l) -ge 3 ]"
	kill -9 $pid
	until_ok 20 sh -c "! pgrep -f '^restic .*local:dest .*--stdin'"
	is "$(stored dest)" "[]"
	sent=$(backup --data dest --json | jq .sent)
	[ "$sent" -lt 170000000 ] || fail "it sent $sent bytes"
	backup verify dest
}

test_a_schedule_keeps_good_backups_in_place_of_incomplete_ones() {
	begin
	"$TRITON" backup --run-dir "$RUN/1" --key key --data dest --every 1s --keep 2 >log &
	schedule=$!
	trap 'kill $schedule' EXIT
	until_ok 120 sh -c "[ \$(grep -c 'is stored' log) -ge 3 ]"
	kill $schedule
	trap - EXIT
	backup --data dest --keep 2
	is "$(stored dest)" "[true,true]"
	random_file lost 5000
	put lost
	blob_files | xargs rm
	refused "/lost is not in the backup" backup --data dest --keep 1
	is "$(stored dest)" "[true,true,false]"
}

test_a_bucket_is_a_destination() {
	local remote=(s3_client env AWS_ENDPOINT_URL="$S3_URL" "$TRITON" backup --key key)
	begin
	"${remote[@]}" --run-dir "$RUN/1" --data s3://offsite/dc1
	has "$("${remote[@]}" verify s3://offsite/dc1)" "is intact"
	remote[2]=AWS_ENDPOINT_URL=http://127.0.0.1:9
	refused "connection refused" "${remote[@]}" --run-dir "$RUN/1" --data s3://offsite/dc1
}

test_a_backup_that_is_killed_before_its_head_is_none() {
	begin
	mkdir bin
	printf '#!/bin/sh\ncase "$*" in *" triton.tar "*) kill -9 $PPID; exit 1 ;; esac\nexec %s "$@"\n' \
		"$(command -v restic)" >bin/restic
	chmod +x bin/restic
	PATH=$PWD/bin:$PATH refused "" backup --data dest
	is "$(stored dest)" "[]"
}
