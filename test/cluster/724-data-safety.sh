# shellcheck shell=bash disable=SC2016
# nodes 0
# Data for which nobody has set an option outlives its node.
# shellcheck disable=SC1091
. test/cluster/lib/tenant.sh
# shellcheck disable=SC1091
. test/cluster/lib/power.sh
# shellcheck disable=SC1091
. test/cluster/lib/small_disk.sh
# shellcheck disable=SC1091
. test/cluster/shop/images.sh

safety_begin() { # NODES: each test has a data center of its own
	NODES=$1 cluster_create
	tenant_begin
	trap safety_end EXIT
}
safety_end() {
	# shellcheck disable=SC2181
	[ $? = 0 ] || log_tail
	set +e
	[ -z "${receiver:-}" ] || kill "$receiver"
	cluster_destroy
	rm -rf "${RUN:?}"/[1-9] "${C:?}"/[1-9] "$A" "$C/laptop"
}
listed() { laptop volume list --json | jq -r ".[] | select(.name == \"$1\") | $2"; } # VOLUME FILTER
copies() { laptop volume list --json | jq -r '[.[].newest_copy] | join(" ")'; }
count() { laptop volume snapshots "$1" --json | jq length; }
file_of() { ann run --rm -v "$1:/d" bb:1 cat /d/file; }
stored_kib() { operator storage status --json | jq '[.nodes[].bytes] | add / 1024 | ceil'; }

lose() { # NODE
	power_off "$1"
	until_ok 40 says "n$1 .* lost" operator node list
}

compose() {
	local program=$ROOT/build/cache/clients/bin/docker-compose
	[ -x "$program" ] || program=docker-compose
	on 1 env -i PATH="$PATH" HOME="$A/ann" DOCKER_CERT_PATH="$A/ann" DOCKER_TLS_VERIFY=1 \
		DOCKER_HOST=tcp://127.0.0.1:2376 "$program" -p blog -f "$ROOT/test/cluster/shop/blog.yaml" "$@"
}
visit() { on 1 curl -sf -m 10 "http://10.77.0.1:8080/cgi-bin/posts?${1:-}"; } # [NEW POST]

blog_image_import() (
	H=$C/image
	mkdir -p "$H/postgres/bin" && cd "$H" || exit
	install -D -t postgres/www/cgi-bin "$ROOT/test/cluster/shop/posts"
	# shellcheck disable=SC2317
	docker() { ann "$@"; }
	postgres_import blog
)

# As after `triton install`: docker uses an ordinary account, and there is also one for operators.
operator_profile_add() {
	certificate "$A/admin" admin
	operator account add admin --operator --key "$A/admin/line"
	on 1 env HOME="$C/laptop" "$TRITON" setup -q -y -a admin -k "$A/admin/key.pem" https://10.77.0.1:8443
}
paste() { # COMMAND
	on 1 env HOME="$C/laptop" DOCKER_CERT_PATH="$C/laptop/.triton/docker/ann" \
		DOCKER_HOST=tcp://10.77.0.1:2376 bash -c 'triton() { "$0" "$@"; }; eval "$1"' "$TRITON" "$1"
}
alerted_command() { # [RECEIVER]
	jq -r --arg to "${1:-hook}" 'select(.to == $to).body.problems[] |
		select(.type == "node" and .severity == "critical").text | split("`")[1]' "$C/hooks/requests" | grep .
}

# limit test_a_site_returns_with_the_command_of_the_alert 300
test_a_site_returns_with_the_command_of_the_alert() {
	local node said
	[ -x "$PG/bin/postgres" ] || skip "PostgreSQL is missing; run packaging/deps"
	DEFAULT_SNAPSHOT=5m safety_begin 3
	operator_profile_add
	place_create 9
	mkdir "$C/hooks"
	nsenter --net="/run/netns/$NS-9" timeout 300 python3 test/cluster/lib/receiver.py "$C/hooks" >&2 &
	receiver=$!
	blog_image_import
	operator alert add http://10.77.0.9:8099/hook --after 5s
	paste "triton alert add http://10.77.0.9:8099/admin --after 5s --as admin"
	has "$(operator datacenter show)" "default-snapshot 5m"

	for node in n1 n2; do operator node drain $node; done
	compose up -d
	for node in n1 n2; do operator node activate $node; done
	until_ok 60 visit
	is "$(visit 1)" "rows: 1 uploads: 1 sessions: 1"
	until_is 20 "snapshot snapshot snapshot" copies # the first come at once
	said=$(date -u +%FT%T.%NZ)
	operator datacenter set default-snapshot 1s # five minutes pass
	until_is 60 true eval "laptop volume list --json | jq 'all(.newest_copy_time > \"$said\")'"
	operator datacenter set default-snapshot 5m
	says "blog_db +n3 +ready +[0-9]+ (second|minute)" laptop volume list
	barrier
	is "$(only_copies_total)" 0
	visit 2

	power_off 3
	until_ok 60 alerted_command
	if [[ $(compose version --short) != 1.* ]]; then # Compose 1 starts nothing, so nothing is refused
		refused 'is on node n3, which is lost; `triton status`' compose up -d
	fi
	until_ok 60 alerted_command admin
	is "$(alerted_command admin | head -n 1)" "triton node remove n3 --as admin"
	said=$(paste "$(alerted_command | head -n 1)")
	says "ann/blog_db is now on node n[12], with the files of blog_db@default-.* old" echo "$said"
	is "$(grep -c deleted <<<"$said")" 0
	until_ok 60 says "^rows: 1( 2)? uploads: 1( 2)? sessions: 1( 2)?$" visit
	has "$(laptop status)" "No problems."
}

test_a_laptop_leaves_the_lost_node_that_it_has_removed() {
	local far=(on 2 env HOME="$C/laptop" "$TRITON") said
	safety_begin 3
	operator_profile_add
	has "$("${far[@]}" alert add http://10.77.0.2:8099/hook --name chat --as admin)" \
		'`triton alert test chat --as admin`'
	power_off 1
	until_ok 60 says "n1: .*without the writes since" "${far[@]}" status --as admin
	said=$("${far[@]}" node remove n1 --as admin)
	has "$said" "only one votes"
	says "DOCKER_HOST=.*10.77.0.[23]:2376" "${far[@]}" env -a ann
}

test_default_snapshots_follow_changes_cost_nothing_and_go_with_the_volume() {
	local since kept
	safety_begin 2
	operator account limit ann --storage 1m --objects 1
	volume_on n2 data
	volume_on n2 cache -o snapshot=off
	volume_on n2 own -o snapshot=1h
	ann run -v /scratch -v data:/d bb:1 dd if=/dev/urandom of=/d/large bs=1M count=2
	refused "from 1s to 24h" operator datacenter set default-snapshot soon
	sleep 1.5 # until the files are at rest
	operator datacenter set default-snapshot 1s
	until_is 30 snapshot listed data .newest_copy
	since=$(listed data .newest_copy_time)
	until_is 30 true listed data ".newest_copy_time > \"$since\""
	is "$(laptop volume snapshots --json | jq -c 'map([.volume, .default])')" '[["data",true]]'
	is "$(operator state dump obj/usage/ann)" ""
	is "$(operator bill --json | grep -c _snapshots)" 0

	operator datacenter set default-snapshot off
	ann run --rm -v data:/d bb:1 sh -c 'echo later >/d/file'
	sleep 1.5
	operator datacenter set default-snapshot 1s
	until_ok 30 says later eval 'laptop volume get data@latest file | tar xO'
	laptop volume restore data "$(laptop volume snapshots data --json | jq -r '.[0].name')"
	is "$(file_of data)" data

	operator datacenter set default-snapshot off
	ann container prune -f
	ann volume rm data
	(($(count data) >= 2)) || fail "the snapshots went before the volume could no longer be undeleted"
	kept=$(count data)
	volume_on n2 data
	laptop volume undelete "$(laptop volume list --removed --json | jq -r '.[] | select(.reason == "removed").id')" --replace
	ann volume rm data
	laptop volume undelete data
	laptop volume purge data
	is "$(count data)" "$kept"
	ann volume rm data
	laptop volume purge data
	is "$(count data)" 0
	operator datacenter set default-snapshot 1s
	until_is 30 true eval 'stored_kib | jq ". < 2048"'
}

test_on_one_server_they_keep_to_their_share_and_give_way() {
	small_disk 1 512
	safety_begin 1
	ann run --rm -v small:/s -v large:/l bb:1 sh -c 'dd if=/dev/urandom of=/s/file bs=1M count=8
		dd if=/dev/urandom of=/l/file bs=1M count=100'
	sleep 1.5
	operator datacenter set default-snapshot 1s
	until_ok 40 says "more than a quarter of the free disk" listed large .snapshot_error
	until_is 30 1 count small
	has "$(laptop status)" "its last default snapshot failed"
	is "$(listed small .at_risk)" everything

	ann service create -d --no-resolve-image --name once --restart-max-attempts 1 --restart-delay 1ms \
		bb:1 sh -c 'echo litter >/litter'
	until_is 30 2 eval 'ann ps -aq -f status=exited | wc -l'
	leave_free 1 45
	until_ok 30 says "its node needed the room" eval 'sweep_now; ann cp "$(ann ps -aq | tail -n 1):/litter" - | cat -v'
	is "$(count small)" 1 "the newest snapshot stays"
}

test_the_largest_account_gives_way_first() {
	local round
	small_disk 1 512
	safety_begin 1
	operator datacenter set default-snapshot 1s
	for round in 1 2; do
		ann run --rm -v tiny:/d bb:1 sh -c "echo $round >/d/file"
		until_ok 30 says $round eval 'laptop volume get tiny@latest file | tar xO'
	done
	docker_at 1 run --rm -v large:/d bb:1 sh -c ': >/d/empty'
	until_ok 30 says large@ operator volume snapshots
	# Seven eighths of the allowance, which is a fifth of what then stays free above the reserve.
	round=$((($(df -m --output=avail "$C/1/data" | tail -n 1) - 24) * 7 / 47))
	operator datacenter set default-snapshot off
	docker_at 1 run --rm -v large:/d bb:1 dd if=/dev/urandom of=/d/file bs=1M count=$round
	sleep 1.5
	operator datacenter set default-snapshot 1s
	until_is 60 true eval 'operator volume snapshots --json | jq "length == 1 and .[0].size > 1e7"'
	(($(count tiny) >= 2)) || fail "the small account has lost its history"
}

test_a_full_disk_gives_up_only_its_own_copy() {
	small_disk 2 512
	safety_begin 2
	volume_on n2 data
	laptop volume snapshot data good
	ann run --rm -v data:/d bb:1 dd if=/dev/urandom of=/d/file bs=1M count=2
	sleep 1.5
	operator datacenter set default-snapshot 1s
	until_is 30 2 count data
	operator datacenter set default-snapshot 5m
	has "$(laptop volume restore data 2>&1)" "data@good" "data@default-" "name the one to restore"

	leave_free 2 40
	until_is 60 true eval 'stored_kib | jq ". < 3000"'
	is "$(count data)" 2
	rm "$C/2/data/filler"
	has "$(laptop volume restore data latest)" "from data@default-"
}

# limit test_a_removal_restores_from_each_kind_of_copy 300
test_a_removal_restores_from_each_kind_of_copy() {
	local said announced
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	safety_begin 3
	operator datacenter set default-snapshot off
	"$ROOT/packaging/backup" >"$C/backup.tar"
	operator system add "$C/backup.tar"
	echo secret >"$C/key"
	mkdir "$C/dest"
	volume_on n3 archived
	laptop volume snapshot archived outdated
	ann run --rm -v archived:/d bb:1 sh -c 'echo newer >/d/file'
	volume_on n3 racing -o snapshot=1h -o failover=snapshot
	laptop volume snapshot racing
	operator backup schedule "$C/dest" --key "$C/key"
	until_is 90 backup listed archived .newest_copy
	announced=$(listed archived .newest_copy_time)
	operator backup --data "$C/1/elsewhere" --key "$C/key"
	is "$(listed archived .newest_copy_time)" "$announced"
	volume_on n2 moved
	laptop volume move moved n3
	volume_on n3 broken
	ann run --rm -v broken:/d bb:1 sh -c 'echo to-be-damaged >/d/file'
	laptop volume snapshot broken
	(($(date +%s%N -d "$(listed broken .newest_copy_time)") <
		$(date +%s%N -d "$(laptop volume snapshots broken --json | jq -r '.[0].created')"))) ||
		fail "the copy is dated by the end of the snapshot"
	ann run -d --name cache -e constraint:node==n3 -v cache:/d bb:1 sleep 1000
	is "$(copies)" "backup snapshot none move snapshot"

	lose 3
	grep -rl to-be-damaged "$C"/[12]/data/objects | xargs sed -i s/to-be-damaged/was-destroyed/
	has "$(listed archived .problem)" "the writes since the backup of"
	is "$(operator node remove n3 --dry-run --json | jq -c '[.saved_volumes[].copy, .deleted_volumes[].name,
		.deleted_containers[]]')" '["backup","snapshot","move","snapshot","cache","ann/cache"]'
	refused "--force deletes 1 volume: ann/cache" operator node remove n3
	refused "volume broken of account ann cannot be saved after all" operator node remove n3 --force
	is "$(file_of archived) $(file_of moved) $(listed broken .node)" "newer moved n3"
	said=$(operator node remove n3 --force --json)
	is "$(jq -c '[.deleted_volumes[] | .name, .restore_command]' <<<"$said")" '["broken",null,"cache",null]'
	is "$(count triton-backup)" 0
}

test_without_a_quorum_no_snapshot_is_named_whose_copies_are_gone() {
	safety_begin 3
	operator node drain n1
	volume_on n3 data
	ann run -d --restart always -v data:/d bb:1 sleep 1000
	laptop volume snapshot data
	lose 3
	until_ok 20 says "since the snapshot of" operator status
	power_off 2
	until_ok 40 says "the volume has no snapshot" operator status
	is "$(operator volume list --all --json | jq -r '.[].at_risk')" everything
}

test_a_backup_names_what_is_lost_for_good() {
	local image said
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	safety_begin 2
	until_is 60 0 eval 'operator status --json | jq .images_short_of_copies'
	operator node drain n1
	image=$(tar -C "$ROOT/test/year" -c app | docker_at 2 import - lonely)
	lose 2
	operator node activate n1
	operator node remove n2 --force
	echo secret >"$C/key"
	said=$(operator backup --data "$C/1/dest" --key "$C/key" 2>&1)
	has "$said" "image operator/$image is not in the backup" "is stored." "It lacks 1 image"
	has "$(operator status)" "it lacks 1 image"
	docker_at 1 rmi lonely
	is "$(operator backup --data "$C/1/dest" --key "$C/key" --json | jq .lost_images)" null
	is "$(operator status | grep -c lacks)" 0
}

test_a_removed_snapshot_is_not_missed_with_its_node() {
	safety_begin 2
	operator node drain n1
	volume_on n2 data
	laptop volume snapshot data removed
	laptop volume remove-snapshot data@removed
	lose 2
	operator node remove n2 --force
	is "$(operator status --json | jq .storage.lost)" 0
}

test_a_failed_failover_leaves_no_remark_once_its_node_is_back() {
	safety_begin 3
	volume_on n3 broken -o snapshot=1h -o failover=snapshot
	ann run -d --restart always -v broken:/d bb:1 sh -c 'echo to-be-damaged >/d/file; sleep 1000'
	until_is 30 to-be-damaged file_of broken
	laptop volume snapshot broken
	until_ok 30 grep -rq to-be-damaged "$C"/[12]/data/fs
	until_is 30 "up to date" listed broken .copies
	power_off 3
	grep -rl to-be-damaged "$C"/[12]/data/{objects,fs/moves} | xargs sed -i s/to-be-damaged/was-destroyed/
	until_ok 90 says "failover failed" listed broken .last_restore
	power_on 3
	until_is 60 "ready n3 " listed broken '"\(.state) \(.node) \(.last_restore // "")"'
}

writer() { # NAME FLAG...: on n3, with a volume that fails over
	volume_on n3 "$1" -o snapshot=1h -o failover=snapshot
	laptop volume snapshot "$1"
	ann run -d --name "$1" -v "$1:/d" "${@:2}" bb:1 sh -c 'while :; do echo >>/d/log; sleep 0.1; done'
}
writes_on_n3() { # NAME
	local log=$C/3/data/fs/volumes/ann/$1/_data/log before
	before=$(wc -c <"$log")
	sleep 1
	if (($(wc -c <"$log") > before)); then echo yes; else echo no; fi
}
place_of() { ann inspect -f '{{.Node.Name}} {{.State.Status}} {{.State.Pid}}' "$1"; }

# limit test_the_old_copy_is_fenced_but_not_by_a_restart_of_serve 300
test_the_old_copy_is_fenced_but_not_by_a_restart_of_serve() {
	local before
	safety_begin 3
	writer fenced
	writer kept -l com.triton.on-partition=keep
	before=$(place_of fenced)
	node_stop 3
	sleep 19 # the lease and its grace period
	serve_start 3
	until_ok 30 none_is_lost
	is "$(writes_on_n3 fenced) $(place_of fenced)" "yes $before"

	link_down 1
	link_down 2
	until_is 40 no writes_on_n3 fenced
	link clear
	until_is 40 yes writes_on_n3 fenced

	link_down 3
	until_ok 60 says "^n[12] running" place_of fenced
	is "$(writes_on_n3 fenced) $(writes_on_n3 kept)" "no yes"
}

# limit test_the_old_copy_is_fenced_while_serve_is_down 300
test_the_old_copy_is_fenced_while_serve_is_down() {
	local before
	safety_begin 3
	writer fenced
	before=$(place_of fenced)
	node_stop 3
	sleep 25 # a failover would have begun
	is "$(writes_on_n3 fenced) $(place_of fenced)" "yes $before"

	link_down 1
	link_down 2
	until_is 40 no writes_on_n3 fenced
	link clear
	serve_start 3
	until_is 60 yes writes_on_n3 fenced

	node_stop 3
	sleep 10 # by now it runs on the leader's answers
	link_down 3
	until_ok 90 says "^n[12] running" place_of fenced
	is "$(writes_on_n3 fenced)" no
}

test_a_volume_moves_off_a_disk_that_is_full() {
	local filled=0
	small_disk 2 512
	safety_begin 2
	volume_on n2 data
	sweep_now
	leave_free 2 2
	cat /dev/zero >"$C/2/data/rest" || true
	while mkdir "$C/2/data/last$((++filled))"; do :; done
	service user --mount src=data,dst=/d
	until_ok 30 says "is full" ann service ps --no-trunc user
	laptop volume move data n1
	until_is 30 n1 nodes_of user
	rm "$C/2/data/filler"
	is "$(file_of data)" data
}

unprotected() { operator status --json | jq -r '.problems[] | select(.type == "unprotected") | "\(.name): \(.text)"'; }

test_an_hour_without_a_copy_is_a_warning_whose_remedy_is_a_backup() {
	safety_begin 1
	volume_on n1 data
	volume_on n1 cache -o snapshot=off
	is "$(unprotected)" ""
	clock_give 1
	node_stop 1
	clock_set 1 3700 1000
	TRITON=$(clock_of 1) serve_start 1
	until_ok 20 says "^data: .* would cost everything; .*triton backup schedule" unprotected
	is "$(unprotected | wc -l)" 1
	command -v restic >/dev/null || skip "restic is missing; run packaging/deps"
	until_ok 20 says data@default- operator volume snapshots --account ann
	echo secret >"$C/key"
	has "$(operator backup --data "$C/1/dest" --key "$C/key")" "Objects: 0"
	until_is 20 "" unprotected
}

frozen() { grep -qsxE 'FROZEN|1' /sys/fs/cgroup{,/freezer}/triton-cl$$-1/"$1"/{freezer.state,cgroup.freeze}; }

test_a_default_snapshot_fails_rather_than_pause_for_long() {
	local id api deadline=$((SECONDS + 90))
	small_disk 1 2048
	safety_begin 1
	api=$(role_pid 1 api)
	id=$(ann run -d -v busy:/d bb:1 sh -c 'dd if=/dev/urandom of=/d/file bs=1M count=200
		while :; do echo >>/d/file; : >>/d/ready; sleep 0.1; done')
	until_ok 60 ann exec "$id" sh -c 'test -e /d/ready'
	operator datacenter set default-snapshot 1s
	until frozen "$id"; do ((SECONDS < deadline)) || fail "nothing was frozen"; done
	kill -STOP "$api"
	until_ok 10 eval "! frozen $id"
	kill -CONT "$api"
	until_ok 20 says "more than 5 s" listed busy .snapshot_error
	(($(date -d "$(listed busy .next_snapshot)" +%s) > EPOCHSECONDS + 500)) || fail "the interval is not stretched"
	has "$(laptop status)" "its last default snapshot failed"
	is "$(count busy)" 0
	ann rm -f "$id"
	laptop volume snapshot busy own
	until_is 30 2 count busy
	is "$(laptop volume snapshots busy --json | jq '.[1] | .default and .added < 1e7')" true
	is "$(laptop volume get busy@latest file | tar xO | md5sum)" "$(file_of busy | md5sum)"
	has "$(laptop status)" "No problems."
}

test_a_default_snapshot_that_a_restore_overtakes_has_not_failed() {
	local node copy deadline=$((SECONDS + 90))
	small_disk 1 2048
	safety_begin 1
	node=$(role_pid 1 node)
	volume_on n1 data
	laptop volume snapshot data own
	ann run --rm -v data:/d bb:1 dd if=/dev/urandom of=/d/file bs=1M count=30
	operator datacenter set default-snapshot 1s
	until copy=$(pgrep -o -P "$node" -x triton-copy) && kill -STOP "$copy"; do
		((SECONDS < deadline)) || fail "no snapshot began"
	done
	laptop volume restore data own
	kill -CONT "$copy" || true
	until_ok 60 eval '[ "$(count data)" -gt 1 ] && [ "$(laptop volume get data@latest file | tar xO | head -c 9)" = data ]'
	is "$(grep 'default snapshot was not taken' "$C/1/serve.err")" ""
	is "$(listed data '.snapshot_error // ""')" ""
}

# Lets the node's copy workers run for under a hundredth of the time, as a slow disk would.
copies_throttle() {
	python3 - "$(serve_pid 1)" <<-'END'
		import glob, os, signal, sys, time
		def workers(pid):
		    for path in glob.glob(f"/proc/{pid}/task/*/children"):
		        for child in open(path).read().split():
		            if open(f"/proc/{child}/comm").read() == "triton-copy\n":
		                yield int(child)
		            yield from workers(child)
		seen, end = False, time.time() + 500
		while time.time() < end:
		    try:
		        pids = list(workers(sys.argv[1]))
		        if seen and not pids:
		            break
		        for pid in pids:
		            seen = True
		            os.kill(pid, signal.SIGSTOP)
		            time.sleep(0.8)
		            os.kill(pid, signal.SIGCONT)
		    except OSError:
		        pass
		    time.sleep(0.002)
	END
}

# limit test_nothing_is_frozen_for_a_pass_that_cannot_finish 700
test_nothing_is_frozen_for_a_pass_that_cannot_finish() {
	small_disk 1 4096
	safety_begin 1
	operator datacenter set track-writes off
	ann run --rm -v busy:/d bb:1 dd if=/dev/urandom of=/d/file bs=1M count=500
	operator datacenter set default-snapshot 1s
	until_is 120 1 count busy
	operator datacenter set default-snapshot off
	ann run -d --name writer -v busy:/d bb:1 sh -c 'while :; do echo >>/d/file; sleep 0.1; done'
	sleep 2
	copies_throttle &
	operator datacenter set default-snapshot 1s
	wait $!
	until_ok 20 says "\(about [0-9]+ s\)" laptop status
	ann rm -f writer
}
