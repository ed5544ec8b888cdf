# shellcheck shell=bash disable=SC2016
# Removed volumes: what is kept, for whom and for how long.
# shellcheck disable=SC1091
. test/e2e/lib/user.sh

volume() { "$TRITON" volume "$@" --account "${OWNER:-me}" --run-dir "$RUN"; }
setting() { "$TRITON" datacenter set keep-removed "$1" --run-dir "$RUN"; }
fill() { docker run --rm -v "$1:/d" busybox sh -c "echo $2 >/d/file"; } # VOLUME TEXT
file_of() { docker run --rm -v "$1:/d" busybox cat /d/file; }
listed() { volume list --removed --json | jq -r ".[] | $1" | xargs; }
lists() { [ "$(listed "$1")" = "$2" ]; }
on_disk() { find "$DATA/fs" -name file -path '*/_data/*' -exec cat {} + 2>/dev/null | grep -qx "$1"; }
is_gone() { sweep_now && ! on_disk "$1"; }
as_user() { curl -s --cacert "$DATA/ca/cert.pem" --cert "$TMP/cert.pem" --key "$TMP/ci" -X "$1" "https://$DOCKER_ADDR$2" "${@:3}"; }
begin() {
	docker volume prune -af
	removed_purge
	setting 24h
}

test_a_removed_volume_comes_back_as_it_was() {
	begin
	docker volume create --label tier=1 -o snapshot=1h data
	docker run --rm -v data:/d busybox sh -c 'echo rows >/d/file; chown 999:998 /d /d/file; chmod 750 /d'
	docker volume rm data
	is "$(docker volume ls -q)" ""
	has "$(volume list --removed)" data
	has "$(volume undelete data)" "Volume data is back"
	is "$(docker run --rm -v data:/d busybox stat -c '%u:%g %a' /d) $(file_of data)" "999:998 750 rows"
	is "$(docker volume inspect -f '{{.Labels.tier}} {{.Options.snapshot}}' data)" "1 1h"
	is "$(listed .name)" ""
	kill -KILL "$(role_pid node)" # the next one must not take the files for an earlier volume's
	wait_for 20 file_of data
	is "$(file_of data)" rows

	docker volume prune -af
	refused "no files of a volume nosuch" volume undelete nosuch
	refused "invalid characters" volume undelete data --to a/b
	refused "is empty" volume undelete data --to ""
	refused "takes no --to" volume purge data --to x
	is "$(volume undelete data --to copy --json | jq -r '.[] | "\(.volume) \(.state)"')" "copy successful"
	is "$(file_of copy)" rows
	docker volume rm copy
	has "$(volume purge copy)" "Purged copy"
	wait_for 20 is_gone rows
	refused "no files of a volume copy" volume undelete copy
}

test_of_several_with_one_name_each_can_be_chosen() {
	local text oldest
	begin
	for text in first second third; do
		fill data $text
		docker volume rm data
	done
	oldest=$(volume list --removed | awk 'END { print $2 }')
	has "$(volume undelete data)" "with the id $oldest"
	is "$(file_of data)" third
	refused "volume data exists" volume undelete "$oldest"
	volume undelete "$oldest" --replace
	is "$(file_of data)" first
	is "$(volume purge data | wc -l) $(file_of data)" "2 first"
	docker volume rm data
}

test_only_the_anonymous_volumes_of_a_removed_container_go_at_once() {
	local anonymous
	begin
	docker run --rm -v /d busybox sh -c 'echo of-rm >/d/file'
	docker run --name one -v /d busybox sh -c 'echo of-rm-v >/d/file'
	docker rm -v one
	docker volume create unused
	docker volume rm unused
	is "$(listed .name)" ""
	docker run --name two -v /d busybox sh -c 'echo pruned >/d/file'
	docker rm two
	anonymous=$(docker volume ls -q)
	docker volume prune -f
	volume undelete "$anonymous" --to named
	is "$(file_of named)" pruned
	wait_for 20 is_gone of-rm
	wait_for 20 is_gone of-rm-v
	docker volume rm named
}

test_an_orphan_of_an_earlier_release_is_found_and_does_not_expire() {
	local orphans=$DATA/fs/orphans/1700000000/volumes
	begin
	fill data orphaned
	mkdir -p "$orphans"/{me,nobody}
	cp -a "$DATA/fs/volumes/me/data" "$orphans/me/"
	cp -a "$DATA/fs/volumes/me/data" "$orphans/nobody/"
	mkdir -p "$orphans/me/unmarked/_data"
	fill data present
	setting 1s
	sweep_now
	wait_for 20 lists '.name, .state, .expires' "data kept null"
	is "$(cat "$orphans/me/data/_data/file")" orphaned "where the manual said that it is"
	volume undelete data --to found
	is "$(file_of found) $(file_of data)" "orphaned present"
	wait_for 20 eval 'sweep_now; [ ! -L "$orphans/me/data" ]'
	[ -d "$orphans/me/unmarked" ] && [ -d "$orphans/nobody/data" ] || fail "an orphan was deleted"
	rm -r "$DATA/fs/orphans"
	begin
}

test_the_setting_says_how_long_they_are_kept() {
	begin
	refused "keep-removed is off, or a time" setting 0
	refused "keep-removed is off, or a time" setting forever
	fill data expires
	docker volume rm data
	wait_for 20 lists .state kept
	is "$(listed '[.expires, .removed] | map(sub("\\.[0-9]+"; "") | fromdate) | (.[0] - .[1]) / 3600 | round')" 24
	has "$(setting 1s)" "keep-removed  1s"
	wait_for 30 is_gone expires
	setting off
	fill data at-once
	docker volume rm data
	is "$(listed .name)" ""
	wait_for 20 is_gone at-once
	setting 24h
}

test_they_stay_within_the_disk_limit_and_an_account_at_its_limit_can_undelete() {
	local OWNER=tight name
	small() { as tight docker "$@"; }
	limit() { "$TRITON" account limit tight --disk "$1" --run-dir "$RUN"; }
	begin
	account_create tight ed25519 && setup_account tight
	busybox_tar | small import - busybox
	for name in old new; do
		small run --rm -m 128m -v $name:/d busybox sh -c "echo of-tight >/d/file; dd if=/dev/zero of=/d/data bs=1M count=8"
		small volume rm $name
	done
	wait_for 20 lists .state "kept kept"
	limit 12m
	is "$(listed .name)" new
	has "$("$TRITON" status --run-dir "$RUN")" "old*cannot be undeleted"
	volume undelete new
	small volume rm new
	wait_for 20 lists .state kept

	is "$(OWNER=me listed .name)" ""
	OWNER=me refused "no files of a volume" volume undelete "$(listed .id)"
	"$TRITON" account rm tight --run-dir "$RUN"
	"$TRITON" account add tight --key "$E2E/keys/tight.pub" --run-dir "$RUN"
	is "$(listed .name)" ""
	wait_for 20 is_gone of-tight
	"$TRITON" account rm tight --run-dir "$RUN"
}

test_a_user_brings_back_only_what_its_roles_reached() {
	local removed=/triton/v1/removed-volumes
	begin
	user_create '"CAN createvolume /me/volumes","CAN getvolume and deletevolume"'
	has "$(as_user POST /volumes/create --json '{"Name":"ours"}')" '"Name":"ours"'
	fill ours of-ci
	fill theirs of-me
	is "$(as_user DELETE /volumes/ours)" ""
	docker volume rm theirs
	has "$(as_user GET $removed)" "may not listvolumes"
	has "$(as_user POST "$removed/theirs/undelete?to=mine")" "may not getvolume"
	has "$(as_user DELETE $removed/ours)" "may not purgevolume"
	has "$(as_user POST "$removed/ours/undelete?to=theirs&replace=1")" "only the account itself"
	has "$(as_user POST $removed/ours/undelete)" '"volume":"ours"'
	barrier
	has "$(as_user GET /triton/v1/volumes/ours/restore)" successful
	is "$(file_of ours)" of-ci
	is "$(as_user DELETE /volumes/ours)" "" "it has its role tags again"
	volume undelete ours
	has "$(as_user GET /volumes/ours)" '"Name":"ours"'
	docker volume rm ours
	user_remove
}
