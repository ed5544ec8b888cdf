# shellcheck shell=bash
# nodes 0
# The kept logs of an ordinary account's services, on two managers and a worker.
# shellcheck disable=SC1091
. test/cluster/lib/tenant.sh
# shellcheck disable=SC1091
. test/cluster/lib/manta.sh

logs() { ann service logs --raw "$@" 2>&1; }
create() { ann service create -d --no-resolve-image --init --restart-delay 0s --name "$@" >/dev/null; }
container_of() { ann ps -q --filter "label=com.docker.swarm.service.name=$1"; }
say() { ann exec "$(container_of "$1")" sh -c "{ $2; } >/proc/1/fd/1"; } # SERVICE COMMAND
objects() { operator state dump --json obj/entry/ann/ | jq -c "select(.key | test(\"json.gz$\")) | .value"; }
used() { objects | jq -s 'map(.size) | add // 0'; }
kept_lines() { objects | jq -s 'map(.meta.headers["m-log"] // "0" | split(" ")[0] | tonumber) | add // 0'; }
directory_of() { echo "/ann/reports/logs/$1.$(ann service inspect -f '{{.ID}}' "$1")"; }
names_in() { manta "$1" -f | jq -r .name; }
make_directory() { manta "$1" -f -X PUT -H 'Content-Type: application/json; type=directory' "${@:2}"; }
set_size() { make_directory /ann/reports/logs -H "m-size: $1"; }
same_as() { cmp <("${@:2}") <(eval "$1") || fail "${*:2} is not $1: $("${@:2}" | sed -n '1,3p;$p')"; }

# An api role collects and deletes when it starts, and otherwise only from time to time.
round_now() {
	kill "$(role_pid 1 api)" "$(role_pid 2 api)"
	until_ok 20 ann version
}
keep_now() { round_now && until_is 20 "$1" kept_lines; } # LINES: that the store then has

logs_begin() {
	if [ ! -e "$C/3" ]; then
		NODES=2 cluster_create
		place_create 3
		serve_start 3 --join 10.77.0.1:2377 --token "$(token 1 --worker)"
	fi
	tenant_begin
	cp "$A/ca.pem" "$C/ca.pem"
	cp "$A/ann/line" "$A/ann/key.pem.pub"
	manta_sign /ann "$A/ann/key.pem" ecdsa-sha256
	if [ "$(objects)" ]; then
		until_is 20 "" ann ps -aq
		set_size 0
		keep_now 0
		set_size 1g
	fi
}

test_a_crashed_task_keeps_its_log_through_a_drain_and_beyond_its_history() {
	local directory
	logs_begin
	create crash --constraint node.hostname==n3 --restart-max-attempts 7 bb:1 sh -c 'echo out; echo "err $$" >&2; exit 3'
	until_is 40 8 eval 'logs crash | grep -c out'
	until_is 20 5 eval 'ann service ps -q crash | wc -l'
	operator node drain n3
	until_is 10 "" ann ps -aq
	operator node activate n3
	is "$(ann service logs --raw crash 2>/dev/null | xargs)" "out out out out out out out out"
	is "$(ann service logs crash 2>&1 | grep -c '^crash\.1\.[a-z0-9]\{12\}@n3 *| err')" 8
	is "$(logs --tail 1 crash | wc -l) $(logs --tail 12 crash | wc -l)" "6 16" "the former tasks share a tail"
	is "$(logs "$(ann service ps -q crash | sed -n 1p)" | wc -l)" 2
	directory=$(directory_of crash)
	is "$(names_in "$directory" | wc -l)" 8
	is "$(manta "$directory/$(names_in "$directory" | tail -1)" | gunzip | jq -r .stream | sort | xargs)" "stderr stdout"
	if [ -d "$MANTA_BIN" ]; then # as in docs/applications/logs.md
		KEY=$C/home/.ssh/id_ecdsa
		install -D -m 600 "$A/ann/key.pem" "$KEY" && cp "$A/ann/line" "$KEY.pub"
		# shellcheck disable=SC2046
		is "$(m mget -q $(m mfind -t o "$directory" | sort) | gunzip | jq -j .log | grep -c out)" 8
		m mmkdir -H 'm-size: 5g' /ann/reports/logs
		has "$(m minfo /ann/reports/logs)" "m-size: 5g"
	fi

	# A task that runs has its last words kept before the drain removes it.
	create polite --constraint 'node.hostname==~n3' bb:1 sh -c 'trap "echo bye; exit" TERM; echo hello; sleep 1000 & wait'
	until_is 20 hello logs polite
	until_is 10 n3 nodes_of polite
	operator node drain n3
	until_is 10 "" eval 'ann ps -a --format "{{.Names}} {{.Label \"com.triton.node\"}}" | sed -n "/n3$/p"'
	operator node activate n3
	is "$(logs polite | sed -n 1,2p | xargs)" "hello bye"
}

test_no_line_is_missing_or_doubled_across_rotations_and_a_dead_node() {
	local since follower
	logs_begin
	create count --constraint 'node.hostname==~n3' --log-driver json-file --log-opt max-size=100k --log-opt max-file=2 bb:1 sleep 1000
	until_ok 20 say count 'seq 1 1000'
	keep_now 1000
	say count 'seq 1001 2000'
	keep_now 2000
	since=$(date +%s.%N)
	say count 'seq 2001 3000'
	keep_now 3000
	say count 'seq 3001 3500'
	until_is 10 3500 logs --tail 1 count
	[ "$(ann logs "$(container_of count)" | sed -n 1p)" -gt 1 ] || fail "the node has all lines"
	same_as 'seq 3500' logs count
	same_as 'seq 2001 3500' logs --since "$since" count
	same_as 'seq 3401 3500' logs --tail 100 count
	is "$(logs --tail 0 count)" ""
	is "$(on 1 curl -s --cacert "$A/ann/ca.pem" --cert "$A/ann/cert.pem" --key "$A/ann/key.pem" \
		"https://127.0.0.1:2376/services/count/logs?stdout=1&match=333" | tr -cd '0-9\n' | xargs)" \
		"$(seq 3500 | grep 333 | xargs)"

	logs -f count >"$C/followed" &
	follower=$!
	until_is 10 3500 tail -1 "$C/followed"
	say count 'seq 3501 3600'
	until_is 10 3600 tail -1 "$C/followed"
	same_as 'seq 3600' cat "$C/followed"
	keep_now 3600
	wait $follower || true

	is "$(objects | wc -l)" 1 "small pieces are joined"

	link_down 3
	until_ok 40 eval 'ann service ps count | grep -q "its node is lost"'
	until_ok 20 say count 'seq 3601 3700'
	until_is 10 3700 eval 'logs count | tail -1'
	same_as 'seq 3700' logs count
	same_as 'seq 3551 3600; seq 3651 3700' logs --tail 50 count
	link_up 3
	until_ok 30 eval '! ann node ls | grep -q Down'
}

test_a_flood_leaves_a_mark_and_a_full_account_only_delays() {
	logs_begin
	create flood --constraint node.hostname==n2 --log-driver json-file --log-opt max-size=100k --log-opt max-file=2 bb:1 sleep 1000
	operator account limit ann --objects 1
	until_ok 20 say flood 'seq 1000'
	round_now
	until_ok 20 grep -q 'logs of services are not kept.*limit' "$C/2/serve.err"
	until_ok 10 says "Service flood of account ann: its logs are not kept: .*limit" laptop status
	same_as 'seq 1000' logs flood
	operator account limit ann --objects none
	keep_now 1000
	has "$(laptop status)" "No problems."

	say flood 'seq 1001 20000'
	until_is 10 20000 logs --tail 1 flood
	marked() { seq 1000 && echo "triton: lines may be missing here" && ann logs "$(container_of flood)"; }
	same_as marked logs flood
	keep_now "$(marked | wc -l)"
	same_as marked logs flood
}

test_the_size_is_kept_and_other_objects_are_neither_trusted_nor_deleted() {
	local i directory forged
	logs_begin
	set_size 1m
	create big --constraint node.hostname==n2 bb:1 sleep 1000
	for i in 1000 2000 3000; do
		until_ok 20 say big "head -c 540000 /dev/urandom | busybox xxd -p | tr -d '\n' | busybox fold -w 1080; echo"
		round_now
		until_ok 20 eval "names_in $(directory_of big) | tail -1 | grep -q 0$((i / 1000)).json.gz"
	done
	until_is 20 1000 kept_lines
	is "$(logs big | wc -l)" 3000 "the node still has all"

	directory=$(directory_of big)
	forged=$directory/1.1.aaaaaaaaaaaaaaaaaaaaaaaaa
	manta "$directory/notes" -f -X PUT -d mine
	make_directory "$forged.0" -H 'm-log: 1 1 1 n'
	manta "$forged.1" -f -X PUT -H 'm-log: 1 1 1 n' -d 'no gzip'
	head -c 200M /dev/zero | gzip -1 | manta "$forged.2" -f -T - -H 'm-log: 1 1 1 n'
	manta "$forged.3" -f -X PUT -H 'm-log: -1 x 99999999999999999999 ' -d x
	is "$(ann service logs big 2>&1 | grep -c 'cannot be read') $(logs big | wc -l)" "2 3002"

	set_size 0
	round_now
	until_is 20 "${forged##*/}.0 ${forged##*/}.3 notes" eval "names_in $directory | xargs"
	say big 'echo more'
	ann service scale -d big=0
	until_is 10 "" ann ps -aq
	is "$(objects)" ""
	set_size 1g
}

test_a_failed_update_shows_its_last_lines_also_when_the_task_is_gone() {
	local said lines="non-zero exit (3); its last lines: 3 | 4 | 5 | 6 | no  database"
	logs_begin
	create api --update-monitor 2s bb:1 sleep 1000
	until_ok 20 says Running tasks api
	refused "$lines" ann service update -q --no-resolve-image --args "sh -c 'seq 6; printf \"no \\033database\\n\"; exit 3'" api
	said=$(grep -o 'task [a-z0-9]\{25\}' <<<"$out" | cut -c6-)
	until_ok 30 eval "! ann inspect --type task $said"
	refused "$lines" laptop service wait api
}

test_a_removed_service_keeps_its_last_lines() {
	logs_begin
	create brief bb:1 sh -c 'trap "echo last; exit" TERM; echo first; sleep 1000 & wait'
	until_is 20 first logs brief
	ann service rm brief
	is "$(kept_lines)" 2
}
