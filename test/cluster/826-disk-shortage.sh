# shellcheck shell=bash disable=SC2016
# nodes 0
# Disk limits, and who pays when a disk runs short, on a server without quotas. test/debian13 has them.
# shellcheck disable=SC1091
. test/cluster/lib/tenant.sh
# shellcheck disable=SC1091
. test/cluster/lib/small_disk.sh

shortage_begin() {
	if [ ! -e "$C/1" ]; then
		[ -e /dev/loop-control ] || skip "there are no loop devices"
		small_disk 1 2000
		NODES=1 cluster_create
		accounts_begin
		account ann
		account bob
	fi
	trap 'for who in ann bob; do as $who ps -aq | while read -r id; do as $who rm -f "$id"; done; done
		rm -f "$C/1/data/filler"; operator account limit bob --disk none >/dev/null' EXIT
}
bob() { as bob "$@"; }
state_of() { bob inspect -f '{{.State.Status}}' "$1"; }
told() { # LOGIN FILTER
	on 1 curl -sf --cacert "$A/ca.pem" --cert "$A/$1/cert.pem" --key "$A/$1/key.pem" \
		https://127.0.0.1:2376/triton/v1/problems | jq -r "$2" | sort | xargs -r -d '\n'
}
critical() { told "$1" '.problems[]? | select(.severity == "critical") | .type + " " + .name'; }
lost() { told "$1" '.losses[]? | .kind + " " + .name'; }
held_mib() { operator account show bob --json | jq '.held.disk / 1048576 | floor'; }
snapshots() { operator volume snapshots data --account "$1" --json | jq length; }
newest() { operator volume snapshots data --account "$1" --json | jq -r 'map(.name) | max'; }
WRITER='while busybox fallocate -l 8M /d/$((n += 1)); do sleep 0.05; done; sleep 1000'

test_five_services_and_six_volumes_fit_a_new_tenant() {
	local compose=$ROOT/build/cache/debian-clients/usr/libexec/docker/cli-plugins/docker-compose
	local -x DOCKER_CONFIG=$C/wiki
	[ -x "$compose" ] || skip "there is no current Compose"
	shortage_begin
	mkdir -p "$C/wiki/cli-plugins"
	ln -s "$compose" "$C/wiki/cli-plugins"
	account cat
	operator account limit cat --containers 50 --memory 8g --disk 25g --addresses 4
	cat >"$C/wiki/compose.yaml" <<-'END'
		x-box: &box {image: "bb:1", init: true, command: sleep 900}
		services:
		  db: {<<: *box, volumes: [db:/db]}
		  queue: {<<: *box, volumes: [queue:/queue]}
		  search: {<<: *box, volumes: [index:/index]}
		  web: {<<: *box, volumes: [data:/data, media:/media, export:/export]}
		  converter: *box
		volumes: {db: {}, queue: {}, index: {}, data: {}, media: {}, export: {}}
	END
	as cat compose -f "$C/wiki/compose.yaml" up -d
	is "$(as cat ps -q | wc -l)" 5
	operator account rm cat --force --yes
}

test_a_limit_counts_files_and_logs_and_not_ceilings() {
	local i
	shortage_begin
	operator account limit bob --disk 50m
	bob volume create -o size=1t large
	for i in 1 2 3 4 5; do bob create -v "v$i:/d" -v /anonymous bb:1 true; done

	bob run --name chatty --log-opt max-size=500m --log-opt max-file=2 -d bb:1 \
		sh -c 'busybox yes "$(busybox seq -s " " 200)" | busybox head -c 143000000; echo; echo last'
	bob wait chatty
	is "$(bob logs --tail 1 chatty)" last
	i=$(operator node df n1 --json | jq '.[] | select(.name == "chatty").bytes / 1048576 | floor')
	((i > 10 && i <= 50)) || fail "the log has $i MiB"
	bob rm chatty

	bob run -d --name writer -v large:/d bb:1 sh -c "until [ -e /go ]; do sleep 0.1; done; $WRITER"
	for i in idle idle{2..5}; do bob run -d --name "$i" -v large:/d bb:1 sleep 1000; done
	bob exec writer sh -c ': >/go'
	until_is 20 paused state_of writer
	is "$(bob ps -f status=paused --format '{{.Names}}')" writer
	until_is 10 "disk-limit bob no-room writer" critical bob
	(($(held_mib) >= 50)) || fail "it holds $(held_mib) MiB"
	head -c 3M /dev/urandom >"$C/file"
	tar -C "$C" -cf "$C/image.tar" file
	refused "its limit is 50 MiB" bob import "$C/image.tar"
	refused "no space left" bob cp "$C/file" idle:/
	refused "delete files first" operator volume set large size=10m --account bob

	bob exec idle true
	bob run --rm -v large:/d bb:1 sh -c 'rm /d/*; busybox ln -s / /d/$(($(ls /d | wc -l) + 200))'
	until_ok 20 eval 'bob events --since 1m --until 0s -f event=unpause | grep -q writer'
	bob rm -f writer idle{2..5}
	bob run --rm -v large:/d bb:1 sh -c 'rm -f /d/*'
	until_is 20 "" critical bob
	has "$(operator volume set large size=10m --account bob)" "has size=10m, "
	is "$(bob volume inspect -f '{{.Options.size}}' large)" 10m
	bob container prune -f
	bob volume prune -af
}

test_the_account_that_fills_a_disk_pays_and_a_small_one_loses_nothing() {
	local who had
	shortage_begin
	operator datacenter set default-snapshot 1s
	for who in ann bob; do
		as $who run --rm -v old:/d bb:1 sh -c 'echo kept >/d/file'
		as $who volume rm old
		as $who run -d --name diary -v data:/d bb:1 sh -c 'while echo $((n += 1)) >>/d/file; do sleep 0.3; done'
	done
	until_ok 30 eval '(($(snapshots ann) >= 3 && $(snapshots bob) >= 3))'
	operator datacenter set default-snapshot 1h
	had=$(snapshots ann)

	leave_free 1 500
	bob volume create -o snapshot=off debug
	bob run -d --name writer -v debug:/d bb:1 sh -c "$WRITER"
	until_is 30 paused state_of writer
	until_is 10 "no-room n1 no-room writer" critical bob
	until_is 40 "removed volume old snapshots data" eval 'lost bob | grep -oE "removed volume old|snapshots data" | xargs'
	until_is 10 1 snapshots bob
	is "$(state_of diary)" running
	refused "has had its share" bob import "$C/busybox.tar"

	is "$(critical ann)$(lost ann)" ""
	(($(snapshots ann) >= had)) || fail "ann has lost a snapshot"
	operator volume undelete old --account ann
	is "$(ann run --rm -v old:/d bb:1 sh -c 'busybox fallocate -l 20M /d/more && cat /d/file')" kept
	had=$(newest ann)
	operator datacenter set default-snapshot 1s
	until_ok 15 eval '[ "$(newest ann)" != "$had" ]'
	until_ok 15 eval 'operator volume list --account bob --json | grep -q "too full"'
	operator datacenter set default-snapshot 1h

	rm "$C/1/data/filler"
	until_is 20 running state_of writer
}

test_a_removed_volume_keeps_its_newest_snapshot_until_it_goes_itself() {
	shortage_begin
	operator datacenter set default-snapshot 1s
	bob run -d --name gone -v gone:/d bb:1 sh -c 'busybox fallocate -l 100M /d/large
		while echo $((n += 1)) >>/d/file; do sleep 0.3; done'
	until_ok 30 eval '(($(operator volume snapshots gone --account bob --json | jq length) >= 2))'
	operator datacenter set default-snapshot 1h
	bob rm -f gone
	bob volume rm gone
	leave_free 1 "$(df -m --output=size "$C/1/data" | awk 'END { print int($1 * 0.185) }')"
	until_ok 40 eval 'lost bob | grep "snapshots gone"'
	operator volume undelete gone --account bob
	until_is 10 1 eval 'operator volume snapshots gone --account bob --json | jq length'
}
